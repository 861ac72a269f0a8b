//! The [`GroupConsumer`]: members of a group share partitions between them and commit how far each is read.
//!
//! ```text
//! caller --next()--> GroupConsumer --> Consumer                  records
//!                         |
//!                    MemberState       (changes of the assignment, offsets to commit)
//!                     |        |
//!              member task   committer                           background tasks
//!   (joins, heartbeats, leaves)
//! ```
//!
//! `member_state`, `assignor`, `assignment_diff` and `poll_interval` decide, without I/O; the tasks send requests. A
//! slow caller delays no heartbeat, and a cancelled call cancels no request.

mod assignment_diff;
mod assignor;
mod classic_member;
mod config;
mod consumer_member;
mod coordinator_connection;
mod error;
mod member_state;
mod member_state_lock;
mod member_task;
mod offset_committer;
mod pending_work;
pub(crate) mod poll_interval;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use record::Offset;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout_at};

use crate::coordinator::{CommitMemberIdentity, CommittedOffset, CoordinatorClient, offsets};
use crate::{Client, Consumer, ConsumerRecord, RequestError, Start, TopicPartition};
use config::Subscription;
use member_state::RebalanceStep;
use member_state_lock::{PollInProgressGuard, SharedMemberState};

pub use config::{Assignor, GroupConfig, GroupProtocol};
pub use error::GroupError;

/// An event that [`GroupConsumer::next`] returns: a record, or a change of the member's partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupEvent {
    /// A record of an assigned partition.
    Record(ConsumerRecord),
    /// The member now reads these partitions, in addition to the earlier ones.
    Assigned(Vec<TopicPartition>),
    /// The member gives these partitions up with the next call of [`GroupConsumer::next`]. Until then their offsets can
    /// be committed; with `auto_commit` the member commits them.
    Revoked(Vec<TopicPartition>),
    /// The member has lost these partitions, because the group did not hear from it in time. Another member may read
    /// them already, from the last committed offsets on.
    Lost(Vec<TopicPartition>),
}

/// A consumer that is a member of a group, which shares the partitions between its members. It sends heartbeats in the
/// background, however slow the caller is. If the caller does not ask for records for
/// [`GroupConfig::max_poll_interval`], the member leaves the group, and joins again with the next call.
///
/// All methods are safe to cancel. A dropped consumer leaves the group without a commit; [`GroupConsumer::close`]
/// commits first.
pub struct GroupConsumer {
    consumer: Consumer,
    config: GroupConfig,
    shared: Arc<SharedMemberState>,
    /// The last offset of each partition that was queued for a commit or was committed before. A position that has not
    /// changed since is not committed again, unless its commit has failed
    /// ([`MemberState::is_uncommitted`](member_state::MemberState::is_uncommitted)).
    queued: BTreeMap<TopicPartition, Offset>,
    /// The revoked partitions that return no records, but whose offsets can still be committed.
    held: Vec<TopicPartition>,
    /// The offset of the first record that the caller has not finished, for each partition that has one.
    commit_limits: BTreeMap<TopicPartition, Offset>,
    member: Option<JoinHandle<()>>,
}

impl Client {
    /// Creates a consumer that is a member of a group. It joins the group with its first subscription.
    pub fn group_consumer(&self, config: GroupConfig) -> GroupConsumer {
        GroupConsumer::new(self.clone(), config)
    }
}

impl GroupConsumer {
    pub(crate) fn new(client: Client, config: GroupConfig) -> GroupConsumer {
        let shared = Arc::new(SharedMemberState::new(client.clone(), &config));
        let member = tokio::spawn(member_task::run(Arc::clone(&shared), config.clone()));
        tokio::spawn(offset_committer::run(Arc::clone(&shared)));
        if let Some(interval) = config.auto_commit {
            tokio::spawn(offset_committer::remind(Arc::clone(&shared), interval));
        }
        let consumer = client.consumer(config.consumer.clone());
        let (queued, commit_limits) = (BTreeMap::new(), BTreeMap::new());
        GroupConsumer { consumer, config, shared, queued, held: Vec::new(), commit_limits, member: Some(member) }
    }

    /// Subscribes the member to these topics instead of the earlier ones. Without topics the member leaves the group.
    /// The topics may be created later.
    pub fn subscribe(&mut self, topics: &[&str]) {
        let mut topics: Vec<String> = topics.iter().map(|&topic| topic.to_owned()).collect();
        topics.sort_unstable();
        topics.dedup();
        let subscription = if topics.is_empty() { Subscription::Nothing } else { Subscription::Topics(topics) };
        self.shared.update(|state| state.subscribe(subscription));
    }

    /// Subscribes the member to all topics whose whole name matches a regular expression. The broker evaluates it (RE2
    /// syntax).
    ///
    /// # Errors
    /// The member uses the classic protocol, in which members subscribe by name.
    pub fn subscribe_pattern(&mut self, pattern: &str) -> Result<(), GroupError> {
        if self.config.protocol == GroupProtocol::Classic {
            return Err(GroupError::PatternNeedsConsumerProtocol);
        }
        self.shared.update(|state| state.subscribe(Subscription::Pattern(pattern.to_owned())));
        Ok(())
    }

    /// Waits for the next record or change of the member's partitions. They come in order: no record of a partition
    /// follows after the partition was revoked or lost.
    ///
    /// # Errors
    /// Records cannot be read, or the member cannot stay in the group. In the second case all later calls return the
    /// same error.
    pub async fn next(&mut self) -> Result<GroupEvent, GroupError> {
        if let Some(record) = self.next_now() {
            return Ok(GroupEvent::Record(record));
        }
        let _polling = PollInProgressGuard::begin(Arc::clone(&self.shared));
        loop {
            if let Some(event) = self.take_news()? {
                return Ok(event);
            }
            let shared = Arc::clone(&self.shared);
            let news = shared.until(|state| state.has_updates().then_some(()));
            // Biased: a change of the assignment goes before records, which may belong to a revoked partition.
            tokio::select! {
                biased;
                () = news => {}
                record = self.consumer.next(), if self.consumer.has_wanted() => {
                    // `None` means that all partitions are paused or at the end at which to stop.
                    if let Some(record) = record? {
                        return Ok(GroupEvent::Record(record));
                    }
                }
            }
        }
    }

    /// Returns the next record if it has arrived already and no change of the member's partitions comes first.
    pub fn next_now(&mut self) -> Option<ConsumerRecord> {
        // Only atomics here: this runs for each record, and takes neither a lock nor the time.
        self.shared.polls.fetch_add(1, Ordering::Relaxed);
        if self.shared.has_updates.load(Ordering::Acquire) { None } else { self.consumer.next_now() }
    }

    /// Returns up to `max` records (`max.poll.records`). Waits for the first one for at most `wait`, and adds those
    /// that have arrived by then. Changes of the assignment are handled but not returned.
    ///
    /// # Errors
    /// Records cannot be read, or the member cannot stay in the group, as with [`GroupConsumer::next`].
    pub async fn poll(&mut self, max: usize, wait: Duration) -> Result<Vec<ConsumerRecord>, GroupError> {
        let deadline = Instant::now() + wait;
        let mut records = Vec::new();
        while records.is_empty() {
            match timeout_at(deadline, self.next()).await {
                Ok(Ok(GroupEvent::Record(record))) => records.push(record),
                Ok(Ok(_)) => {}
                Ok(Err(error)) => return Err(error),
                Err(_) => return Ok(records),
            }
        }
        while records.len() < max {
            let Some(record) = self.next_now() else { break };
            records.push(record);
        }
        Ok(records)
    }

    /// Handles the changes that the background tasks have for the caller, such as new or revoked partitions. Returns
    /// the first event that the caller must see.
    fn take_news(&mut self) -> Result<Option<GroupEvent>, GroupError> {
        // Cleared before the state is read, so that a change in between sets the flag again.
        self.shared.has_updates.store(false, Ordering::Release);
        loop {
            let (step, auto_commit, over) = self.shared.with_state(|state| {
                let auto_commit = std::mem::take(&mut state.auto_commit_due);
                (state.next_step(), auto_commit, (state.ended, state.failed.clone()))
            });
            if auto_commit {
                self.queue_positions(None);
            }
            match step {
                Some(RebalanceStep::Add(partitions)) => return Ok(Some(self.add(partitions))),
                Some(RebalanceStep::Announce(partitions)) => {
                    partitions.iter().for_each(|partition| {
                        self.consumer.pause(partition);
                    });
                    self.held.clone_from(&partitions);
                    // The next call gives the partitions up.
                    self.shared.has_updates.store(true, Ordering::Release);
                    return Ok(Some(GroupEvent::Revoked(partitions)));
                }
                Some(RebalanceStep::GiveUp(partitions)) => {
                    if self.config.auto_commit.is_some() {
                        // Before `remove`, which drops the positions.
                        self.queue_positions(Some(&partitions));
                    }
                    self.remove(&partitions);
                    self.shared.update(member_state::MemberState::give_up);
                }
                // No commit: another member may have read on already.
                Some(RebalanceStep::Drop(partitions)) => {
                    self.remove(&partitions);
                    self.shared.update(|_| ());
                    return Ok(Some(GroupEvent::Lost(partitions)));
                }
                None => {
                    return match over {
                        (_, Some(error)) => Err(GroupError::Group(error)),
                        (true, None) => Err(GroupError::Closed),
                        (false, None) => Ok(None),
                    };
                }
            }
        }
    }

    fn add(&mut self, partitions: Vec<(TopicPartition, Option<CommittedOffset>)>) -> GroupEvent {
        self.consumer.add(&partitions);
        let known = partitions.iter().filter_map(|(partition, at)| Some((partition.clone(), at.as_ref()?.offset)));
        self.queued.extend(known);
        let names = partitions.into_iter().map(|(partition, _)| partition).collect();
        self.shared.update(|_| ());
        GroupEvent::Assigned(names)
    }

    fn remove(&mut self, partitions: &[TopicPartition]) {
        self.consumer.remove(partitions);
        partitions.iter().for_each(|partition| {
            self.queued.remove(partition);
            self.commit_limits.remove(partition);
        });
        self.held.clear();
    }

    /// Queues a commit of all positions that have changed since the last commit, or only of those of the partitions
    /// `of`.
    fn queue_positions(&mut self, of: Option<&[TopicPartition]>) {
        let changed = self.take_changed_positions(of);
        if !changed.is_empty() {
            self.shared.update(|state| state.queue_commit(changed, None));
        }
    }

    /// Returns the positions that need a commit, and notes them as queued.
    fn take_changed_positions(&mut self, of: Option<&[TopicPartition]>) -> Vec<(TopicPartition, CommittedOffset)> {
        let wanted: Option<std::collections::HashSet<&TopicPartition>> = of.map(|of| of.iter().collect());
        let is_wanted = |partition: &TopicPartition| wanted.as_ref().is_none_or(|wanted| wanted.contains(partition));
        let known = self.consumer.known_positions();
        let known = known.filter(|(partition, _)| is_wanted(partition)).map(|(partition, at)| {
            let offset = self.commit_limits.get(&partition).map_or(at.offset, |&limit| at.offset.min(limit));
            (partition, CommittedOffset { offset, ..at })
        });
        let changed: Vec<_> = self.shared.with_state(|state| {
            let is_changed = |(partition, at): &(TopicPartition, CommittedOffset)| {
                self.queued.get(partition) != Some(&at.offset) || state.is_uncommitted(partition)
            };
            known.filter(is_changed).collect()
        });
        self.queued.extend(changed.iter().map(|(partition, at)| (partition.clone(), at.offset)));
        changed
    }

    /// Keeps later commits of positions from passing records that were returned but are not finished. `limits` has the
    /// offset of the first such record of each partition, and replaces the earlier limits.
    ///
    /// A change of the limits shows that the caller makes progress, so it counts as a call for
    /// [`GroupConfig::max_poll_interval`].
    pub fn limit_commits(&mut self, limits: BTreeMap<TopicPartition, Offset>) {
        if limits != self.commit_limits {
            self.shared.polls.fetch_add(1, Ordering::Relaxed);
            self.commit_limits = limits;
        }
    }

    /// Commits the positions of all partitions, which are the offsets of the next records to return, and waits until
    /// they are stored. A cancelled call still commits.
    ///
    /// # Errors
    /// The broker refused or did not respond, or a partition was given up meanwhile. The next call commits again what
    /// was not stored.
    pub async fn commit(&mut self) -> Result<(), GroupError> {
        let changed = self.take_changed_positions(None);
        self.commit_and_wait(changed.into_iter(), true).await
    }

    /// Commits the positions of all partitions in the background, in order with all other commits.
    pub fn commit_async(&mut self) {
        self.queue_positions(None);
    }

    /// Commits `offsets`, each that of the next record to read in its partition, and waits until they are stored. A
    /// cancelled call still commits.
    ///
    /// # Errors
    /// The broker refused or did not respond, or a partition was given up meanwhile.
    pub async fn commit_offsets(&mut self, offsets: &[(TopicPartition, CommittedOffset)]) -> Result<(), GroupError> {
        let position =
            |(partition, committed): &(TopicPartition, CommittedOffset)| (partition.clone(), committed.offset);
        self.queued.extend(offsets.iter().map(position));
        self.commit_and_wait(offsets.iter().cloned(), false).await
    }

    async fn commit_and_wait(
        &self,
        offsets: impl Iterator<Item = (TopicPartition, CommittedOffset)>,
        of_all: bool,
    ) -> Result<(), GroupError> {
        let (waiter, done) = member_state::CommitWaiter::new(of_all);
        self.shared.update(|state| state.queue_commit(offsets, Some(waiter)));
        done.await.unwrap_or(Err(GroupError::Closed))
    }

    /// Returns the committed offsets of the group for these partitions; `None` for a partition without one.
    ///
    /// # Errors
    /// The broker refused or did not respond.
    pub async fn committed(
        &self,
        partitions: &[TopicPartition],
    ) -> Result<Vec<(TopicPartition, Option<CommittedOffset>)>, RequestError> {
        let found = offsets::fetch(&self.shared.coordinator, Some(partitions)).await?;
        let mut found: BTreeMap<_, _> = found.into_iter().collect();
        let one = |partition: &TopicPartition| Ok((partition.clone(), found.remove(partition).transpose()?));
        partitions.iter().map(one).collect()
    }

    /// Moves all partitions back to their committed offsets, as after an aborted transaction. Without a committed
    /// offset, [`ConsumerConfig::reset`](crate::ConsumerConfig::reset) decides where the partition is read from.
    ///
    /// # Errors
    /// The broker refused or did not respond. No position has changed.
    pub async fn rewind(&mut self) -> Result<(), RequestError> {
        let committed = self.committed(&self.assignment()).await?;
        self.consumer.add(&committed);
        Ok(())
    }

    /// Returns the offset of the next record of each partition whose start is known.
    pub(crate) fn positions(&self) -> Vec<(TopicPartition, CommittedOffset)> {
        self.consumer.known_positions().collect()
    }

    /// Returns the coordinator of the group and the member's present identity; `None` while the consumer is not a
    /// member.
    pub(crate) fn member(&self) -> Option<(&CoordinatorClient, CommitMemberIdentity)> {
        let membership = self.shared.with_state(|state| state.membership.clone())?;
        Some((&self.shared.coordinator, membership))
    }

    /// Returns the name of the group as error messages have it.
    pub(crate) fn subject(&self) -> String {
        self.shared.coordinator.subject()
    }

    /// Returns the partitions that this member reads.
    pub fn assignment(&self) -> Vec<TopicPartition> {
        self.consumer.assignment()
    }

    /// Returns the offset of the next record of a partition, as [`Consumer::position`] does; also `None` while the
    /// start of the partition is not known.
    pub fn position(&self, partition: &TopicPartition) -> Option<Offset> {
        self.consumer.position(partition).filter(|offset| offset.0 >= 0)
    }

    /// Moves the position of a partition, as [`Consumer::seek`] does.
    ///
    /// # Errors
    /// The partition is not assigned, a broker did not respond, or the offset lies beyond the end at which to stop.
    pub async fn seek(&mut self, partition: &TopicPartition, start: Start) -> Result<(), RequestError> {
        self.consumer.seek(partition, start).await
    }

    /// Pauses a partition, as [`Consumer::pause`] does, until it is resumed or given up.
    pub fn pause(&mut self, partition: &TopicPartition) -> bool {
        self.consumer.pause(partition)
    }

    /// Resumes a paused partition, as [`Consumer::resume`] does.
    pub fn resume(&mut self, partition: &TopicPartition) -> bool {
        !self.held.contains(partition) && self.consumer.resume(partition)
    }

    /// Returns the number of records that are left to read, as [`Consumer::lag`] does.
    pub fn lag(&self) -> i64 {
        self.consumer.lag()
    }

    /// Returns the member id together with the generation (classic protocol) or the member epoch (consumer protocol);
    /// `None` while the consumer is not a member.
    pub fn membership(&self) -> Option<(String, i32)> {
        let pair = |membership: &CommitMemberIdentity| (membership.member_id.clone(), membership.generation);
        self.shared.with_state(|state| state.membership.as_ref().map(pair))
    }

    /// Commits the positions if `auto_commit` is set, and leaves the group. A static member of a classic group does not
    /// leave, because it is expected back within the session timeout. Waits for at most `timeout`; the rest continues
    /// in the background, as long as the runtime lives.
    ///
    /// # Errors
    /// The last positions were not committed.
    pub async fn close(mut self, timeout: Duration) -> Result<(), GroupError> {
        let deadline = Instant::now() + timeout;
        // The commit comes before `closing`, because the broker takes it only from a member.
        let is_member = self.shared.with_state(|state| state.membership.is_some());
        let mut committed = Ok(());
        if self.config.auto_commit.is_some() && is_member {
            committed = timeout_at(deadline, self.commit()).await.unwrap_or(Err(GroupError::Closed));
        }
        self.shared.update(|state| state.closing = true);
        if let Some(member) = self.member.take() {
            // After the timeout the task continues by itself.
            let _ = timeout_at(deadline, member).await;
        }
        committed
    }
}

impl Drop for GroupConsumer {
    fn drop(&mut self) {
        self.shared.update(|state| state.closing = true);
    }
}
