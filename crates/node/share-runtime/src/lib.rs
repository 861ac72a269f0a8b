//! Serves share groups from the partitions that this node leads (KIP-932). Crate `share` decides without I/O.
//!
//! - `sessions` has the share sessions. A request acknowledges records through its session, and then `fetch` waits
//!   until it has acquired some.
//! - `table` has the share partitions that are loaded, and `hosted` runs one of them: it reads the log, calls the share
//!   coordinator and keeps the timer.
//! - `waiting` chooses the one fetch that new records wake.
//! - `discovery` loads the share partitions of groups without workers, for their metrics.
//! - [`dead_letters`] writes the records that a group gives up to another topic.
//! - `dropped_jobs` remembers those for which a group has no such topic.
//!
//! The order of locks is: a session, the table of share partitions, a share partition, the waiters of its log, its
//! waiting fetchers, the signal of a session. None is held while a thread blocks or the share coordinator is called.

mod context;
mod damage_pause;
pub mod dead_letters;
mod discovery;
mod dropped_jobs;
mod fetch;
mod hosted;
mod sessions;
mod table;
mod waiting;

use std::sync::Arc;
use std::time::Duration;

use metadata::Image;
use replica_runtime::view::View;
use share::{GroupSettings, SessionError};
use tokio::sync::Notify;

pub use context::QueuesContext;
pub use dropped_jobs::{DroppedJobs, QueueDrops};
pub use fetch::{FetchLimits, FetchedPartition, RequestTimers, ShareFetchError};
pub use hosted::{AcquiredRecords, PendingAcknowledgements, SharePartitionReport};
use sessions::Sessions;
pub use sessions::{ConnectionSessions, SessionRequest};
pub use table::PartitionId;
use table::SharePartitionTable;

/// The share partitions and share sessions of a node. A clone is another handle to the same ones.
#[derive(Clone)]
pub struct Queues {
    context: Arc<QueuesContext>,
    partitions: Arc<SharePartitionTable>,
    sessions: Arc<Sessions>,
    scraped: Arc<Notify>,
}

impl Queues {
    /// Creates the queues of a node, which has no share sessions yet.
    pub fn new(context: QueuesContext) -> Queues {
        let context = Arc::new(context);
        let partitions = SharePartitionTable::start(&context);
        let sessions = Arc::new(Sessions::new(context.settings.sessions_max, Arc::clone(&partitions)));
        Queues { scraped: discovery::start(&partitions), context, partitions, sessions }
    }

    /// Returns whether the cluster has switched share groups on, with the feature `share.version`.
    pub fn are_enabled(image: &Image) -> bool {
        image.feature(metadata::features::SHARE_VERSION) > 0
    }

    /// Returns the time for which the members of `group` hold a record.
    pub fn lock_duration(&self, group: &str, image: &Image) -> Duration {
        GroupSettings::of(group, image, &self.context.settings).lock_duration
    }

    /// Returns the delivery count from which `group` drops a released record; `None` if it writes dead letters.
    pub fn dropping_delivery_count(&self, group: &str, image: &Image) -> Option<i16> {
        let settings = GroupSettings::of(group, image, &self.context.settings);
        settings.dead_letters.is_none().then_some(settings.delivery_count_limit)
    }

    /// Opens a member's share session, which lasts at most as long as `connection`, and begins its first request. The
    /// member keeps the records that it holds from an earlier session.
    ///
    /// # Errors
    /// The node has `group.share.max.share.sessions` sessions.
    pub fn open_session(
        &self,
        group: &str,
        member: &str,
        connection: &ConnectionSessions,
    ) -> Result<SessionRequest, SessionError> {
        self.sessions.open(group, member, connection)
    }

    /// Begins the request with `epoch` in a member's share session.
    ///
    /// # Errors
    /// The member has no session, or the session expects another epoch.
    pub fn resume_session(&self, group: &str, member: &str, epoch: i32) -> Result<SessionRequest, SessionError> {
        self.sessions.resume(group, member, epoch)
    }

    /// Returns the number of open share sessions.
    pub fn session_count(&self) -> usize {
        self.sessions.count()
    }

    /// Returns the figures of all loaded share partitions that their share coordinators confirm within a second.
    /// Those that are not loaded are searched, for later reports.
    pub async fn report(&self) -> Vec<SharePartitionReport> {
        self.scraped.notify_one();
        hosted::report(self.partitions.all()).await
    }

    /// Returns the queues that have dropped jobs lately, and still have no dead-letter topic in `image`.
    pub fn dropped_jobs(&self, image: &Image) -> Vec<QueueDrops> {
        let mut recent = self.context.dropped_jobs.recent(self.context.clock.monotonic());
        recent.retain(|drops| GroupSettings::of(&drops.queue, image, &self.context.settings).dead_letters.is_none());
        recent
    }

    /// Adapts the share partitions to a new view of the cluster: applies the settings of their groups, and drops those
    /// that this node no longer leads. The thread `hosting` calls it after the partitions have their new leaders.
    pub fn published(&self, view: &View) {
        match Queues::are_enabled(view.image()) {
            true => self.partitions.follow(view),
            false => self.stop(),
        }
    }

    /// Drops all share sessions and share partitions, without a further write.
    pub fn stop(&self) {
        self.partitions.close_all();
        self.sessions.close_all();
    }
}
