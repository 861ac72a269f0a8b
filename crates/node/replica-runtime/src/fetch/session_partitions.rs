//! Keeps the partitions of one fetch session: the client's request for each, the offsets that it knows, and the
//! partitions that may have changed.
//!
//! A partition is *queued* when the next read attempt has to read it. Otherwise the client knows everything about it,
//! and the partition adds itself to the [`ChangedPartitions`] at its next change. Invariant: for every partition that
//! is not queued, either its registration with the partition's waiters is active, or its number is among the changes.
//!
//! Read attempts take the partitions in the order of the queue. A partition that returned records moves to the end, so
//! that one with many records doesn't delay the others.

use std::collections::VecDeque;
use std::mem::size_of;
use std::sync::{Arc, Weak};
use std::task::Context;

use foldhash::HashMap;
use record::planted::{self, Bug};
use record::{Offset, PartitionIndex};
use smallvec::SmallVec;
use storage::{LogPosition, ReadMode};
use wire::ErrorCode;
use wire::messages::fetch::FetchRequest;

use super::limits::FetchLimits;
use super::partition_read::{
    FetchReadTotals, FetchedTopic, PartitionFetchRequest, PartitionRead, ReadAttemptOptions, TopicNameOrId,
};
use super::requester::{FetchRequester, is_from_follower};
use crate::partition::{ChangedPartitions, OffsetWaiterId, Partition, PartitionChangeKind, ReadUpperBound};
use crate::view::View;

/// A partition of the fetch request that opens a session. The session keeps the partition, so that later requests need
/// not name it.
pub struct NewSessionPartition {
    /// The topic of the partition, as the fetch request names it.
    pub topic: FetchedTopic,
    /// The client's request for the partition: the offset, the limit and the epochs.
    pub request: PartitionFetchRequest,
    /// The partition to read, or the error code that the client gets instead.
    pub partition: Result<Arc<Partition>, ErrorCode>,
    /// The partition's part of the first response, from which the client knows the partition's offsets.
    pub read: PartitionRead,
}

/// The memory that one partition of a fetch session takes, in bytes. Its registration for changes takes about 64 bytes
/// of it.
const PARTITION_BYTES: usize =
    size_of::<SessionPartition>() + 2 * size_of::<(TopicNameOrId, PartitionIndex, u32)>() + 64;

/// The size of a fetch session, which counts against the limits on sessions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FetchSessionSize {
    /// The number of partitions in the fetch session.
    pub partitions: usize,
    /// An upper estimate of the fetch session's memory, in bytes.
    pub bytes: usize,
}

/// The partitions of one fetch session. Each partition has a number within the session. Another partition may get the
/// number after the client has removed the first one.
#[derive(Default)]
pub struct SessionPartitions {
    /// The partitions of the fetch session, indexed by their number within the session; `None` for a free number.
    by_number: Vec<Option<SessionPartition>>,
    free_numbers: Vec<u32>,
    numbers: HashMap<(TopicNameOrId, PartitionIndex), u32>,
    queue: VecDeque<u32>,
    /// The partitions of the fetch session that have changed since its latest read attempt, by their number within the
    /// session.
    changes: Arc<ChangedPartitions>,
    name_bytes: usize,
    /// `true` from the arrival of a request until its first complete read attempt. Only then is the client known to be
    /// alive.
    is_new_request: bool,
}

struct SessionPartition {
    topic: FetchedTopic,
    request: PartitionFetchRequest,
    /// The partition, or the error that the client gets instead. The reference is weak, so that an idle fetch session
    /// doesn't keep the log of a deleted topic.
    partition: Result<Weak<Partition>, ErrorCode>,
    known: LastReportedOffsets,
    /// The file position at which the partition's next record will be written, if an earlier read attempt reached the
    /// end of the partition. It saves a lookup in the offset index. With `None`, the next read makes that lookup.
    next_position: Option<LogPosition>,
    /// The registration that reports the partition's next change to the session; `None` when there is none.
    registration: Option<OffsetWaiterId>,
    is_queued: bool,
    /// `true` until a read attempt has succeeded for the client's latest request for the partition.
    is_first: bool,
}

/// The offsets of a partition that the client knows from earlier responses. A response repeats them only after a
/// change.
#[derive(Clone, Copy, PartialEq, Eq)]
struct LastReportedOffsets {
    high_watermark: Offset,
    log_start_offset: Offset,
}

/// The result of one attempt to read the partitions of a fetch session that may have changed.
pub struct FetchSessionRead {
    parts: Vec<(u32, PartitionRead)>,
    pub totals: FetchReadTotals,
    /// `true` when the attempt ended at a partition whose read would have blocked on the disk. The next attempt begins
    /// with that partition.
    pub needs_disk: bool,
}

/// One partition's part of the response to a fetch of a session, which contains only changed partitions.
pub struct SessionPartitionChange {
    /// The topic of the changed partition.
    pub topic: FetchedTopic,
    /// The index of the changed partition in its topic.
    pub index: PartitionIndex,
    /// The result of reading the partition: the records, offsets or error that are new for the client.
    pub read: PartitionRead,
}

impl FetchSessionRead {
    /// Returns whether the fetch of the session must respond before its deadline: enough bytes are available, or a
    /// partition has an error.
    pub fn is_response_due(&self, limits: &FetchLimits) -> bool {
        self.totals.is_response_due(limits)
    }

    /// Returns whether the response has nothing but offsets for a follower, which can wait for a moment.
    pub fn has_only_offsets(&self, limits: &FetchLimits) -> bool {
        self.totals.has_only_offsets(limits)
    }
}

impl LastReportedOffsets {
    /// The offsets for a client that knows none. They differ from those of every partition.
    const NONE: LastReportedOffsets = LastReportedOffsets { high_watermark: Offset(-1), log_start_offset: Offset(-1) };

    /// Returns the offsets that a client knows after a response that contains `read`, the result for the partition. An
    /// error makes it forget the offsets, so the next response repeats them.
    fn after(read: &PartitionRead) -> LastReportedOffsets {
        match read.error_code {
            ErrorCode::NONE => {
                LastReportedOffsets { high_watermark: read.high_watermark, log_start_offset: read.log_start_offset }
            }
            _ => LastReportedOffsets::NONE,
        }
    }
}

impl SessionPartitions {
    /// Creates the partitions of a new fetch session from those of the fetch request that opens it.
    pub fn new(partitions: impl Iterator<Item = NewSessionPartition>) -> SessionPartitions {
        let mut new = SessionPartitions::default();
        for NewSessionPartition { topic, request, partition, read } in partitions {
            let partition = partition.as_ref().map(Arc::downgrade).map_err(|code| *code);
            let number = new.add_or_change(topic, request, partition);
            let added = new.by_number[number as usize].as_mut().expect("the partition was just added");
            added.answered(&read);
            added.is_first = !read.has_succeeded();
            added.next_position = read.next_position(request.fetch_offset);
            // A follower may have left the ISR while its fetch waited. The next read attempt finds that out.
            let is_follower = request.end == ReadUpperBound::LogEnd;
            if added.is_unchanged(&read) && added.register_unchanged(number, &new.changes) && !is_follower {
                added.is_queued = false;
            }
        }
        // The queue is built last, because a request may name a partition twice.
        let is_queued =
            |partition: &Option<SessionPartition>| partition.as_ref().is_some_and(|partition| partition.is_queued);
        let queued = (0..).zip(&new.by_number).filter(|(_, partition)| is_queued(partition));
        new.queue = queued.map(|(number, _)| number).collect();
        new
    }

    /// Returns whether the fetch session has no partitions.
    pub fn is_empty(&self) -> bool {
        self.numbers.is_empty()
    }

    /// Returns the number of partitions in the fetch session, and the memory that they take.
    pub fn size(&self) -> FetchSessionSize {
        let bytes = self.by_number.len() * PARTITION_BYTES + self.name_bytes;
        FetchSessionSize { partitions: self.numbers.len(), bytes }
    }

    /// Returns the largest size that a new fetch session with these partitions can have.
    pub fn size_of_new(partitions: impl Iterator<Item = NewSessionPartition>) -> FetchSessionSize {
        partitions.fold(FetchSessionSize { partitions: 0, bytes: 0 }, |size, partition| FetchSessionSize {
            partitions: size.partitions + 1,
            bytes: size.bytes + PARTITION_BYTES + partition.topic.name_bytes(),
        })
    }

    /// Applies the changes of a fetch request to the session: first adds or changes partitions, then removes others.
    pub fn update(&mut self, view: &View, version: i16, request: &FetchRequest<'_>) {
        let is_follower = is_from_follower(version, request);
        self.is_new_request = true;
        for topic in request.topics.iter() {
            let fetched = FetchedTopic::of_request(view, version, &topic);
            for partition in topic.partitions.iter() {
                // The next read attempt finds the partition.
                let unresolved = Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
                let request = PartitionFetchRequest::new(&partition, version, is_follower);
                self.add_or_change(fetched.clone(), request, unresolved);
            }
        }
        let mut removed = Vec::new();
        for topic in request.forgotten_topics_data.iter() {
            let fetched = FetchedTopic::new(view, version, topic.topic, topic.topic_id);
            let indexes = topic.partitions.iter().map(PartitionIndex);
            removed.extend(indexes.filter_map(|index| self.numbers.remove(&(fetched.key.clone(), index))));
        }
        self.remove(removed);
    }

    /// Adds a partition to the session and to its queue for the next read attempt, or replaces the client's request for
    /// a partition that the session has already. Returns the partition's number within the session.
    fn add_or_change(
        &mut self,
        topic: FetchedTopic,
        request: PartitionFetchRequest,
        partition: Result<Weak<Partition>, ErrorCode>,
    ) -> u32 {
        let key = (topic.key.clone(), request.index);
        if let Some(&number) = self.numbers.get(&key) {
            let known = self.by_number[number as usize].as_mut().expect("`numbers` has only numbers in use");
            known.change_request(request);
            enqueue(&mut self.queue, number, known);
            return number;
        }
        self.name_bytes += topic.name_bytes();
        let added = SessionPartition {
            topic,
            request,
            partition,
            known: LastReportedOffsets::NONE,
            next_position: None,
            registration: None,
            is_queued: true,
            is_first: true,
        };
        let number = self.free_numbers.pop().unwrap_or_else(|| {
            self.by_number.push(None);
            u32::try_from(self.by_number.len() - 1).expect("the memory of a session is bounded")
        });
        self.by_number[number as usize] = Some(added);
        self.numbers.insert(key, number);
        self.queue.push_back(number);
        number
    }

    fn remove(&mut self, numbers: Vec<u32>) {
        if numbers.is_empty() {
            return;
        }
        for &number in &numbers {
            if let Some(mut removed) = self.by_number[number as usize].take() {
                removed.withdraw();
                self.name_bytes -= removed.topic.name_bytes().min(self.name_bytes);
            }
        }
        self.queue.retain(|&number| self.by_number[number as usize].is_some());
        // Takes the removed partitions out of `changes`, before other partitions get their numbers.
        self.enqueue_changed();
        self.free_numbers.extend(numbers);
    }

    /// Adds the partitions that have reported a change to the queue for the next read attempt.
    fn enqueue_changed(&mut self) {
        self.changes.take(|number, change| {
            let Some(changed) = &mut self.by_number[number as usize] else { return };
            if change == PartitionChangeKind::Any {
                changed.registration = None;
            }
            enqueue(&mut self.queue, number, changed);
        });
    }

    /// Returns whether a follower's parked fetch has no news since its latest read attempt but higher high watermarks,
    /// for which it waits. They need not be read before the response is due.
    pub fn has_only_high_watermarks(&self) -> bool {
        let risen = || self.by_number[self.changes.only_high_watermarks()? as usize].as_ref();
        !self.is_new_request && risen().is_some_and(|risen| risen.request.waits_for_high_watermark())
    }

    /// Makes one attempt to read the partitions in the queue, those that may have changed. An unchanged partition
    /// leaves the queue if it will report its next change.
    pub fn read(
        &mut self,
        view: &View,
        sender: &FetchRequester,
        limits: &FetchLimits,
        mode: ReadMode,
    ) -> FetchSessionRead {
        let first = self.read_from(FetchReadTotals::default(), view, sender, limits, mode);
        let Some(totals) = first.totals.insisting().filter(|_| !first.needs_disk) else { return first };
        self.read_from(totals, view, sender, limits, mode)
    }

    fn read_from(
        &mut self,
        totals: FetchReadTotals,
        view: &View,
        sender: &FetchRequester,
        limits: &FetchLimits,
        mode: ReadMode,
    ) -> FetchSessionRead {
        self.enqueue_changed();
        let parts = Vec::with_capacity(self.queue.len());
        let mut result = FetchSessionRead { parts, totals, needs_disk: false };
        // Bounded by the present length, because partitions return to the end of the queue.
        for _ in 0..self.queue.len() {
            let Some(number) = self.queue.pop_front() else { break };
            let Some(queued) = &mut self.by_number[number as usize] else { continue };
            let max_bytes = limits.remaining(result.totals.bytes, queued.request.max_bytes());
            // Each request of a session repeats the offsets that it doesn't change.
            queued.is_first = queued.is_first || self.is_new_request && queued.is_awaited(sender);
            let read = match queued.topic.check_sender(sender).and_then(|()| queued.partition(view)) {
                Ok(partition) => {
                    // Before the read, so that no change after it is missed.
                    queued.register(&partition, number, &self.changes);
                    queued.read(&partition, sender, max_bytes, &result.totals, mode).within(limits)
                }
                Err(code) => PartitionRead::failed(code),
            };
            if read.needs_disk {
                self.queue.push_front(number);
                result.needs_disk = true;
                break;
            }
            if queued.may_leave_queue(&read, sender) {
                queued.is_queued = false;
                continue;
            }
            self.queue.push_back(number);
            result.totals.add(&queued.request, &read, max_bytes);
            result.parts.push((number, read));
        }
        // An attempt that stopped for the disk has not reached all partitions, so the request stays new for the next
        // one.
        self.is_new_request &= result.needs_disk;
        result
    }

    /// Returns those partitions in `result`, the latest read attempt, that have something new for the client, to be
    /// sent in the response to `sender`. Records that the client knows their offsets from now on.
    pub fn take_changes(&mut self, result: FetchSessionRead, sender: &FetchRequester) -> Vec<SessionPartitionChange> {
        let mut changes = Vec::with_capacity(result.parts.len());
        let mut with_records = SmallVec::<u32, 16>::new();
        self.queue.clear();
        for (number, read) in result.parts {
            let Some(queued) = &mut self.by_number[number as usize] else { continue };
            let is_changed =
                read.records.is_some() || read.has_updates() || LastReportedOffsets::after(&read) != queued.known;
            queued.answered(&read);
            match &read.records {
                Some(records) => {
                    queued.count_sent(sender, records.len.into());
                    with_records.push(number);
                }
                None if queued.may_leave_queue(&read, sender) => queued.is_queued = false,
                None => self.queue.push_back(number),
            }
            if is_changed {
                changes.push(SessionPartitionChange { topic: queued.topic.clone(), index: queued.request.index, read });
            }
        }
        // Last in the queue, so that partitions with many records don't use up the limit of every response.
        self.queue.extend(with_records);
        changes
    }

    /// Has the task of `cx` woken as soon as a partition has changed since the latest read attempt. See
    /// [`ChangedPartitions::wake_on_change`].
    pub fn wake_on_change(&self, cx: &Context<'_>, responds_soon: bool) {
        self.changes.wake_on_change(cx, responds_soon);
    }
}

impl Drop for SessionPartitions {
    fn drop(&mut self) {
        self.by_number.iter_mut().flatten().for_each(SessionPartition::withdraw);
    }
}

fn enqueue(queue: &mut VecDeque<u32>, number: u32, partition: &mut SessionPartition) {
    if !std::mem::replace(&mut partition.is_queued, true) {
        queue.push_back(number);
    }
}

impl SessionPartition {
    fn change_request(&mut self, request: PartitionFetchRequest) {
        self.next_position = self.next_position.filter(|known| request.continues_at(known, &self.request));
        self.is_first = true;
        if !self.request.has_same_access(&request) {
            // The next read attempt checks the access again.
            self.withdraw();
            self.partition = Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        }
        self.request = request;
    }

    /// Returns the partition, or the error code for the client. A partition that was missing or is retired is looked up
    /// in the view again.
    fn partition(&mut self, view: &View) -> Result<Arc<Partition>, ErrorCode> {
        let known = self.partition.as_ref().ok().and_then(Weak::upgrade).filter(|partition| !partition.is_retired());
        if let Some(partition) = known {
            return Ok(partition);
        }
        // A partition that retires ends all registrations.
        (self.registration, self.next_position) = (None, None);
        // The one in its place may not know how far a follower has got, and an idle follower doesn't say it again.
        self.is_first |= !planted::is(Bug::MovedLogsForgetFollowers);
        let found = self.topic.partition(view, &self.request).map(Arc::clone);
        self.partition = found.as_ref().map(Arc::downgrade).map_err(|code| *code);
        found
    }

    fn read(
        &mut self,
        partition: &Arc<Partition>,
        sender: &FetchRequester,
        max_bytes: u32,
        before: &FetchReadTotals,
        mode: ReadMode,
    ) -> PartitionRead {
        let (is_first, position) = (self.is_first, self.next_position);
        let options = ReadAttemptOptions { sender, is_first, position, max_bytes, before, mode };
        let read = PartitionRead::new(partition, &self.request, options);
        self.next_position = read.next_position(self.request.fetch_offset);
        self.is_first &= !read.has_succeeded();
        read
    }

    /// Returns whether no read attempt needs the partition until it reports a change, after this `read` of it.
    fn may_leave_queue(&self, read: &PartitionRead, sender: &FetchRequester) -> bool {
        self.registration.is_some() && self.is_unchanged(read) && !self.is_awaited(sender)
    }

    /// Returns whether `sender` is a follower whose next request the partition must hear of, even if it has all
    /// records.
    fn is_awaited(&self, sender: &FetchRequester) -> bool {
        let FetchRequester::Follower(follower) = sender else { return false };
        self.partition.as_ref().ok().and_then(Weak::upgrade).is_some_and(|one| one.awaits_fetch(follower.id))
    }

    /// Notes what the client learns from a response that contains `read`.
    fn answered(&mut self, read: &PartitionRead) {
        self.known = LastReportedOffsets::after(read);
        self.request.learned(read);
    }

    /// Returns whether the client has all records up to `end`.
    fn has_all_up_to(&self, end: LogPosition) -> bool {
        end.offset <= self.request.fetch_offset
    }

    /// Returns whether the response can leave the partition out: `read` has nothing that the client doesn't know, and
    /// the client has all records.
    fn is_unchanged(&self, read: &PartitionRead) -> bool {
        let has_all_records = read.end.is_some_and(|end| self.has_all_up_to(end));
        !read.has_updates()
            && read.records.is_none()
            && has_all_records
            && LastReportedOffsets::after(read) == self.known
    }

    /// Registers the session for the partition's next change, unless it is registered already.
    fn register(&mut self, partition: &Partition, number: u32, changes: &Arc<ChangedPartitions>) {
        if self.registration.is_none() {
            self.registration = partition.report_next_change(self.request.end, changes, number);
        }
    }

    /// Registers the session for a partition that was read before. Returns whether it is registered and the client
    /// still knows the partition's offsets.
    fn register_unchanged(&mut self, number: u32, changes: &Arc<ChangedPartitions>) -> bool {
        let Some(partition) = self.partition.as_ref().ok().and_then(Weak::upgrade) else { return false };
        self.register(&partition, number, changes);
        // Read after the registration: a change before it shows here, and a later one wakes the session.
        let now = LastReportedOffsets {
            high_watermark: partition.high_watermark().offset,
            log_start_offset: partition.log_start_offset(),
        };
        let is_known = self.has_all_up_to(partition.read_end(self.request.end)) && now == self.known;
        let is_served = self.request.check_served(&partition).is_ok();
        self.registration.is_some()
            && is_known
            && is_served
            && partition.follower_status().leader_while_out_of_sync.is_none()
    }

    fn count_sent(&self, sender: &FetchRequester, bytes: u64) {
        if let Some(partition) = self.partition.as_ref().ok().and_then(Weak::upgrade) {
            sender.count_sent(&partition, bytes);
        }
    }

    fn withdraw(&mut self) {
        if let (Some(registration), Ok(partition)) = (self.registration.take(), &self.partition)
            && let Some(partition) = partition.upgrade()
            && let Some(waiters) = partition.waiters(self.request.end)
        {
            waiters.withdraw(registration);
        }
    }
}

#[cfg(test)]
mod tests;
