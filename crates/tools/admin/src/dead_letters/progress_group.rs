//! The group in which redrives store their progress. It reads nothing, and has no lag that anybody should mend.

/// The beginning of the group's name, which the name of the queue follows.
pub(super) const PREFIX: &str = "ottla-redrive.";

/// The refusal to change the offsets of such a group without the user's consent.
#[derive(Debug, thiserror::Error)]
#[error(
    "Ottla's own group `{PREFIX}{0}` stores which dead letters of the queue `{0}` were sent back: without its offsets, \
     the next redrive runs their finished jobs again"
)]
pub struct ProgressLossError(String);

/// Returns the queue whose redrives store their progress in `group`; `None` for any other group.
pub fn queue_of_progress(group: &str) -> Option<&str> {
    group.strip_prefix(PREFIX)
}

/// Refuses a change of the offsets of `group` if they are the progress of redrives.
///
/// # Errors
/// The group is Ottla's own.
pub fn refuse_progress_loss(group: &str) -> Result<(), ProgressLossError> {
    queue_of_progress(group).map_or(Ok(()), |queue| Err(ProgressLossError(queue.to_owned())))
}
