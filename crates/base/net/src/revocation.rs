//! [`Revocation`]: ends the connections of a client that has lost its right to them.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

/// A flag that any thread may set. Event loops then close each connection that has it, even an idle one or one whose
/// request waits. A clone is another handle to the same flag.
#[derive(Clone, Debug, Default)]
pub struct Revocation(Arc<AtomicBool>);

impl Revocation {
    /// Has the connections closed at the next check of their deadlines ([`Config::sweep`](crate::Config)).
    pub fn revoke(&self) {
        self.0.store(true, Relaxed);
    }

    /// Returns whether [`Revocation::revoke`] was called.
    pub fn is_revoked(&self) -> bool {
        self.0.load(Relaxed)
    }
}
