//! The input of commands: values of arguments, files, confirmations and signals.

pub mod confirmation;
pub(crate) mod cut_choice;
pub mod file;
pub mod key_value;
pub(crate) mod named_value;
pub mod progress_loss;
pub mod schema_loss;
pub mod signals;
