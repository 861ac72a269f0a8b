//! The actions that create, change, copy and delete topics.

pub mod add_partitions;
pub mod alter;
pub mod copy;
pub mod create;
pub mod delete;
pub mod delete_records;
pub mod discard;
mod new_partitions;
pub mod schema_loss;
mod settings_field;
