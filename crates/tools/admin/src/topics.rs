//! The decisions and warnings about topics that `ottla topic` and the console share.

pub mod adoption;
pub mod configs;
pub mod copy;
pub mod deletion;
pub mod fork_end;
pub mod internal;
pub mod registry_topic;
pub mod replication;
pub mod rules;
pub mod stray_survey;
pub mod tiering_survey;
