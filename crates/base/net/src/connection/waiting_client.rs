//! Tells the work for a parked request whether its client still waits.

tokio::task_local! {
    /// Is set only while the work for a client that has left is polled.
    static HAS_LEFT: ();
}

/// Returns whether the caller works for a parked request whose client has closed its side of the connection. Such a
/// client may have given the request up, and gone on as if it had failed.
pub fn has_client_left() -> bool {
    HAS_LEFT.try_with(|()| ()).is_ok()
}

/// Calls `poll`, during which [`has_client_left`] returns `has_left`.
pub(super) fn polling_for_client<T>(has_left: bool, poll: impl FnOnce() -> T) -> T {
    // Nearly all clients wait, and their requests pay nothing for this.
    if has_left { HAS_LEFT.sync_scope((), poll) } else { poll() }
}
