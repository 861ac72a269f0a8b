//! Orders the work for each share group, so that a deletion never overtakes an initialization or the reverse.

use std::collections::HashMap;
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, Weak};

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;

/// The work that is under way for one share group. It exists while a task or a heartbeat refers to it.
pub struct GroupWork {
    pub group: Arc<str>,
    /// Held from the step that decides on a change of states until the step that stores its result.
    pub exclusive: tokio::sync::Mutex<()>,
    /// The number of times that the initialization was requested since its task began; 0 without such a task.
    pub requests: AtomicUsize,
    /// Ends the pause between two tries of the initialization.
    pub requested: Notify,
    /// Wakes the heartbeats that wait for partitions.
    pub progressed: Notify,
    all: Arc<WorkByGroup>,
}

/// The work that is under way, by the name of the group.
#[derive(Default)]
pub struct WorkByGroup(Mutex<HashMap<Arc<str>, Weak<GroupWork>>>);

impl WorkByGroup {
    /// Returns the work of a group, which all callers share.
    pub fn of(self: &Arc<Self>, group: &str) -> Arc<GroupWork> {
        let mut all = self.lock();
        if let Some(work) = all.get(group).and_then(Weak::upgrade) {
            return work;
        }
        let work = Arc::new(GroupWork {
            group: group.into(),
            exclusive: tokio::sync::Mutex::new(()),
            requests: AtomicUsize::new(0),
            requested: Notify::new(),
            progressed: Notify::new(),
            all: Arc::clone(self),
        });
        all.insert(Arc::clone(&work.group), Arc::downgrade(&work));
        work
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<Arc<str>, Weak<GroupWork>>> {
        self.0.lock()
    }
}

impl Drop for GroupWork {
    fn drop(&mut self) {
        let mut all = self.all.lock();
        // Another thread may have replaced the entry since the last reference was dropped.
        if all.get(&self.group).is_some_and(|work| work.strong_count() == 0) {
            all.remove(&self.group);
        }
    }
}
