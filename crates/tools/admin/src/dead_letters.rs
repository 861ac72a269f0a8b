//! The dead letters of a queue: the check of their topic, and the redrive, which sends their jobs back.

mod error;
mod letter;
mod originals;
mod progress;
mod progress_group;
mod redrive;
mod tally;
mod topic_check;

pub use error::RedriveError;
pub use letter::{HEADER_PREFIX, LetterId, RedriveDecision, origin_of};
pub use progress_group::{ProgressLossError, queue_of_progress, refuse_progress_loss};
pub use redrive::{HandledLetter, Redrive};
pub use tally::RedriveTally;
pub use topic_check::{ENABLE_KEY, TOPIC_KEY, topic_prefix, topic_warning};
