//! Lets a node that is stopping wait for the members of groups to leave.
//!
//! Operators often stop consumers together with their broker, with Ctrl-C or through a container runtime. Each consumer
//! then commits its offsets and leaves its group. If the coordinator were gone by then, the commit would be lost, and
//! Java's client would wait for a coordinator for 30 s.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use host::Clock;
use parking_lot::{Condvar, Mutex};

/// The longest time for which a stopping node waits for group members to leave. It waits that long for members that
/// keep consuming, and for those whose process was killed.
const WAIT_MAX: Duration = Duration::from_secs(2);

/// A signal from the consumer groups to a stopping node, which waits until their members have left.
#[derive(Default)]
pub struct MembersLeftSignal {
    is_awaited: AtomicBool,
    /// The number of changes to consumer groups since the node began to wait for their members to leave.
    changes: Mutex<u64>,
    changed: Condvar,
}

impl MembersLeftSignal {
    /// Tells a node that is stopping that members may have left their groups; does nothing on other nodes. The caller
    /// holds the lock of the shard.
    pub fn groups_changed(&self) {
        // Counting members takes the lock of the shard too. So if the flag is not set yet, the count sees this change.
        if self.is_awaited.load(Ordering::SeqCst) {
            *self.changes.lock() += 1;
            self.changed.notify_one();
        }
    }

    /// Waits until no group has members, for at most [`WAIT_MAX`]. `members` returns the present number of members.
    pub fn wait(&self, clock: &Clock, members: impl Fn() -> usize) {
        self.is_awaited.store(true, Ordering::SeqCst);
        let deadline = clock.monotonic() + WAIT_MAX;
        loop {
            // Read before the members are counted, so that a change in between ends the wait below at once.
            let seen = *self.changes.lock();
            let left = deadline.saturating_sub(clock.monotonic());
            // `members` locks shards, so it must run without the lock on `changes`: a thread that holds a shard may
            // wait for that one.
            if left.is_zero() || members() == 0 {
                return;
            }
            self.changed.wait_while_for(&mut self.changes.lock(), |changes| *changes == seen, left);
        }
    }
}
