//! The [`ShareConsumer`]: members of a share group take records from the same partitions, as from a queue, and
//! acknowledge each record (KIP-932).
//!
//! ```text
//! caller --next(), acknowledge()--> ShareConsumer
//!                                        |
//!                                   ShareState        (assignment, acquired records, acknowledgements)
//!                                    |      |
//!                           member task    session task               background tasks
//!                           (heartbeats)   (ShareFetch, ShareAcknowledge)
//! ```
//!
//! `state`, `leaders`, `session`, `held_records` and `decode` decide, without I/O; the tasks send requests. A slow
//! caller delays no heartbeat, and a cancelled call cancels no request.

mod config;
mod decode;
mod held_records;
mod leaders;
mod member_task;
mod record;
mod requests;
mod session;
mod session_task;
mod state;
mod state_lock;

use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{Instant, timeout, timeout_at};

use crate::{Client, GroupError, Outcomes, TopicPartition};
use state_lock::{SharedShareState, WaitingGuard};

pub use config::ShareConfig;
pub use record::{Acknowledgement, ShareRecord};

/// A consumer that is a member of a share group. Each record is locked for one member at a time, and is delivered again
/// unless that member accepts or rejects it before the lock expires.
///
/// The consumer acquires records only while the caller asks for them and none is left to return, because their locks
/// run from then on. It sends heartbeats in the background, however slow the caller is.
///
/// All methods are safe to cancel. A dropped consumer does in the background what [`ShareConsumer::close`] does.
pub struct ShareConsumer {
    shared: Arc<SharedShareState>,
    tasks: JoinSet<()>,
}

impl Client {
    /// Creates a consumer that is a member of a share group. It joins the group with its first subscription.
    pub fn share_consumer(&self, config: ShareConfig) -> ShareConsumer {
        let shared = Arc::new(SharedShareState::new(self.clone(), config));
        let mut tasks = JoinSet::new();
        tasks.spawn(member_task::run(Arc::clone(&shared)));
        tasks.spawn(session_task::run(Arc::clone(&shared)));
        ShareConsumer { shared, tasks }
    }
}

impl ShareConsumer {
    /// Subscribes the member to these topics instead of the earlier ones, and releases the records of other topics that
    /// were not returned yet. Without topics the member leaves the group. The topics may be created later.
    pub fn subscribe(&mut self, topics: &[&str]) {
        let topics = topics.iter().map(|&topic| topic.to_owned()).collect();
        self.shared.state().subscribe(topics, Instant::now());
        self.shared.wake_tasks();
    }

    /// Replaces [`ShareConfig::max_records`] for later fetches, for example by the number of idle workers.
    pub fn set_max_records(&mut self, max_records: u32) {
        self.shared.state().max_records = max_records;
    }

    /// Waits for the next record.
    ///
    /// # Errors
    /// - [`GroupError::Poll`]: records cannot be read. The next call tries again. The records of a damaged batch are
    ///   released.
    /// - [`GroupError::Group`]: the member cannot stay in the group. All later calls return the same error.
    pub async fn next(&mut self) -> Result<ShareRecord, GroupError> {
        if let Some(record) = self.next_now() {
            return Ok(record);
        }
        let _waiting = WaitingGuard::begin(&self.shared);
        loop {
            if let Some(result) = self.shared.take_or_ask() {
                return result;
            }
            self.shared.caller.notified().await;
        }
    }

    /// Returns the next record if it has arrived already. Skips records whose locks have expired meanwhile.
    pub fn next_now(&mut self) -> Option<ShareRecord> {
        self.shared.state().take_record(Instant::now())
    }

    /// Waits for a record for at most `wait`, and returns all that have arrived by then. [`ShareConfig::max_records`]
    /// limits their number.
    ///
    /// # Errors
    /// - [`GroupError::Poll`]: records cannot be read. The next call tries again.
    /// - [`GroupError::Group`]: the member cannot stay in the group. All later calls return the same error.
    pub async fn poll(&mut self, wait: Duration) -> Result<Vec<ShareRecord>, GroupError> {
        let Ok(first) = timeout(wait, self.next()).await else { return Ok(Vec::new()) };
        let mut records = vec![first?];
        let (mut state, now) = (self.shared.state(), Instant::now());
        records.extend(std::iter::from_fn(|| state.take_record(now)));
        Ok(records)
    }

    /// Acknowledges a record. The next fetch or commit carries the acknowledgement; without one it leaves after 100 ms.
    /// A renewal leaves at once.
    ///
    /// Returns `false` if the consumer does not hold the record: it was acknowledged before, its lock has expired, or
    /// its leader was lost. The next commit reports that too.
    pub fn acknowledge(&mut self, record: &ShareRecord, acknowledgement: Acknowledgement) -> bool {
        self.shared.acknowledge(record, acknowledgement)
    }

    /// Sends all acknowledgements and waits for the brokers' responses. Returns a result for each partition with
    /// acknowledgements since the last commit that returned, including those that fetches have carried.
    ///
    /// `Ok` means that all of them are stored. After an error, each of these records may be delivered again.
    pub async fn commit(&mut self) -> Outcomes<TopicPartition, ()> {
        self.shared.state().send_acknowledgements(Instant::now());
        self.shared.sessions.notify_one();
        while !self.shared.state().is_settled() {
            self.shared.caller.notified().await;
        }
        self.shared.state().take_results()
    }

    /// Returns the partitions from which the group lets this member take records, as far as their names are known.
    /// Other members may have the same ones.
    pub fn assignment(&self) -> Vec<TopicPartition> {
        self.shared.state().leaders.assignment()
    }

    /// Returns whether the last fetch of a partition has failed, so that a lack of records says nothing about it.
    pub fn is_retrying(&self) -> bool {
        self.shared.state().leaders.is_retrying()
    }

    /// Returns the id of the member, which stays the same for the life of the consumer.
    pub fn member_id(&self) -> &str {
        &self.shared.member_id
    }

    /// Commits, releases all records that are not acknowledged, and leaves the group. Returns the results as
    /// [`ShareConsumer::commit`] does. Waits for at most `timeout`.
    /// Unfinished steps continue in the background, as long as the Tokio runtime runs.
    pub async fn close(mut self, timeout: Duration) -> Outcomes<TopicPartition, ()> {
        let deadline = Instant::now() + timeout;
        self.shared.close();
        while let Ok(Some(_)) = timeout_at(deadline, self.tasks.join_next()).await {}
        self.shared.state().take_results()
    }
}

impl Drop for ShareConsumer {
    fn drop(&mut self) {
        self.shared.close();
        self.tasks.detach_all();
    }
}
