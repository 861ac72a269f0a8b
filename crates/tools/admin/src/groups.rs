//! Changes of groups: the checks before them, the plan of an offset reset, and the requests that carry them out.

mod change_error;
pub mod new_queue;
pub mod removal;
pub mod reset;
pub mod reset_plan;
mod stored_offsets;

pub use change_error::GroupChangeError;
pub use stored_offsets::{CommitResults, OffsetKind, StoredOffsets, check_readable};
