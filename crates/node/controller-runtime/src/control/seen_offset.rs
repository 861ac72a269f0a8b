//! Passes the metadata offset in the header of another node's request from the task that serves the request to the
//! controller, which recognizes a late request by it (ADR 57).

use std::cell::Cell;

use record::Offset;

use super::error::ControllerCommandError;
use super::reply::ControllerAnswer;

tokio::task_local! {
    static REQUEST: ServedRequest;
}

/// The request of another node that a task serves.
struct ServedRequest {
    /// The end of the metadata log as the sender has seen it; `None` once the controller has taken the request.
    seen: Cell<Option<Offset>>,
    is_late: Cell<bool>,
}

/// Runs `work`, which serves a request whose sender has `seen` the metadata log end at this offset. The controller
/// refuses a change of `work` with [`ControllerCommandError::Late`] if its subjects have changed since.
pub async fn unless_late<T>(seen: Offset, work: impl Future<Output = T>) -> T {
    REQUEST.scope(ServedRequest { seen: Cell::new(Some(seen)), is_late: Cell::new(false) }, work).await
}

/// Returns whether the controller has refused the request that the present task serves, because it came late.
pub fn is_late() -> bool {
    REQUEST.try_with(|request| request.is_late.get()).unwrap_or(false)
}

/// Returns the offset for the next order of the present task; `None` if the order needs no check.
pub(super) fn seen_offset() -> Option<Offset> {
    REQUEST.try_with(|request| request.seen.get()).ok()?
}

/// Notes the controller's answer to an order of the present task.
pub(super) fn note_answer(answer: &ControllerAnswer) {
    let _ = REQUEST.try_with(|request| match answer {
        // The further steps of the request would take its own change for somebody else's.
        Ok(_) => request.seen.set(None),
        Err(ControllerCommandError::Late) => request.is_late.set(true),
        Err(_) => {}
    });
}
