//! Keeps the partitions that the full fetches of one connection name, so that a fetch costs what has changed (ADR 23).
//!
//! A client without fetch sessions, such as librdkafka, names all its partitions in each request, and most of them have
//! no news. The same request for an unchanged partition has the same result. So the connection keeps that result, and
//! stays registered with the partition, which reports its next change. Until then no fetch touches the partition.

use std::sync::{Arc, Weak};
use std::task::Context;

use foldhash::HashMap;
use record::PartitionIndex;
use smallvec::SmallVec;
use storage::{LogPosition, ReadMode};
use wire::ErrorCode;
use wire::messages::fetch::{FetchRequest, FetchTopic, PartitionData};

use super::limits::FetchLimits;
use super::partition_read::{
    FetchReadTotals, FetchedTopic, IdleRead, PartitionFetchRequest, PartitionRead, ReadAttemptOptions,
};
use super::requester::FetchRequester;
use super::session_partitions::NewSessionPartition;
use crate::partition::{ChangedPartitions, OffsetWaiterId, Partition, PartitionChangeKind};
use crate::view::{HostedTopic, View};

/// The number of partitions that a connection keeps although its last fetch didn't name most of them. Clients leave
/// partitions out while their queues are full.
const KEPT_ANYWAY: usize = 1024;

/// The partitions of the present full fetch of a connection, and what earlier ones have found out about them.
#[derive(Default)]
pub struct FullFetchPartitions {
    /// The topics of the present fetch, in the order of the request.
    topics: Vec<FullFetchTopic>,
    /// The partitions of the present fetch, in the order of the request. An index in here is a *place*.
    named: Vec<FullFetchPartition>,
    /// The places that the next read attempt has to read: all whose partition is not idle.
    unsettled: Vec<u32>,
    /// The partitions that this fetch and earlier ones have named. An index in here is a *number*.
    watched: Vec<WatchedFetchPartition>,
    /// The numbers of the partitions by their addresses, which the weak references in `watched` keep unique.
    numbers: HashMap<usize, u32>,
    changes: Arc<ChangedPartitions>,
    /// The isolation level with which the idle partitions were read.
    read_committed: bool,
    /// The number of fetches before the present one. It may wrap around.
    serial: u32,
}

struct FullFetchTopic {
    topic: FetchedTopic,
    /// The topic as it was when the request arrived; `None` if it didn't exist.
    hosted: Option<Arc<HostedTopic>>,
    /// The number of partitions that the request names in this topic.
    len: usize,
}

struct FullFetchPartition {
    /// The index of the partition's topic in [`FullFetchPartitions::topics`].
    topic: u32,
    index: PartitionIndex,
    /// The number of the partition, or the error code that the client gets instead, with its request.
    number: Result<u32, Box<(ErrorCode, PartitionFetchRequest)>>,
}

struct WatchedFetchPartition {
    /// Weak, so that an idle connection doesn't keep the log of a deleted topic.
    partition: Weak<Partition>,
    request: PartitionFetchRequest,
    /// The result of `request`, if it has nothing for the client and the partition has not changed since.
    idle: Option<IdleRead>,
    /// The registration that reports the partition's next change. An idle partition always has one.
    registration: Option<OffsetWaiterId>,
    /// The place of the partition in the last fetch that has named it.
    place: u32,
    /// The [`FullFetchPartitions::serial`] of that fetch.
    named_in: u32,
    /// The position of the next record, if a read has reached the end of the partition and each fetch since has named
    /// it. It saves a lookup, and shows that the client keeps up.
    next_position: Option<LogPosition>,
    /// `true` until a read attempt has succeeded for `request`.
    is_first: bool,
}

/// The result of one attempt to read the partitions of a full fetch that are not idle.
pub struct FullFetchRead {
    /// The results with their places, in ascending order.
    parts: SmallVec<(u32, PartitionRead), 1>,
    /// The bytes and errors of all partitions, which decide whether the response is due.
    pub totals: FetchReadTotals,
}

/// The result for one partition of a fetch: that of the latest read attempt, or an earlier one that still holds.
enum PartitionFetchResult<'r> {
    Read(&'r PartitionRead),
    Idle(&'r IdleRead),
}

impl FullFetchRead {
    /// Returns the results of the partitions that were not idle, in the order of the request.
    pub fn reads(&self) -> impl Iterator<Item = &PartitionRead> {
        self.parts.iter().map(|(_, read)| read)
    }
}

impl FullFetchPartitions {
    /// Begins a fetch: looks up the partitions of `request`, which has this `version`, in `view`.
    pub fn begin(&mut self, view: &View, version: i16, request: &FetchRequest<'_>, sender: &FetchRequester) {
        if std::mem::replace(&mut self.read_committed, sender.reads_committed()) != self.read_committed {
            self.watched.iter_mut().for_each(|watched| watched.idle = None);
        }
        self.take_changes();
        for topic in request.topics.iter() {
            self.add_topic(view, version, &topic, sender);
        }
    }

    fn add_topic(&mut self, view: &View, version: i16, topic: &FetchTopic<'_>, sender: &FetchRequester) {
        let (fetched, hosted) = FetchedTopic::with_hosted(view, version, topic.topic, topic.topic_id);
        let allowed = fetched.check_sender(sender).and_then(|()| hosted.ok_or_else(|| fetched.unknown_code()));
        let is_follower = matches!(sender, FetchRequester::Follower(_));
        for partition in topic.partitions.iter() {
            let request = PartitionFetchRequest::new(&partition, version, is_follower);
            let place = self.named.len() as u32;
            let number = match allowed.and_then(|hosted| request.partition_in(hosted)) {
                Ok(partition) => Ok(self.watch(partition, request, place)),
                Err(code) => Err(Box::new((code, request))),
            };
            if !number.as_ref().is_ok_and(|&number| self.watched[number as usize].idle.is_some()) {
                self.unsettled.push(place);
            }
            self.named.push(FullFetchPartition { topic: self.topics.len() as u32, index: request.index, number });
        }
        self.topics.push(FullFetchTopic { topic: fetched, hosted: hosted.cloned(), len: topic.partitions.len() });
    }

    /// Notes that the fetch has `request` for `partition` at `place`. Returns the number of the partition.
    fn watch(&mut self, partition: &Arc<Partition>, request: PartitionFetchRequest, place: u32) -> u32 {
        let address = Arc::as_ptr(partition);
        // Clients mostly keep the order of their partitions, and only begin with another one each time.
        let next = self.named.last().and_then(|last| last.number.as_ref().ok()).map_or(0, |last| last + 1);
        let known = match self.watched.get(next as usize) {
            Some(watched) if watched.partition.as_ptr() == address => Some(next),
            _ => self.numbers.get(&address.addr()).copied(),
        };
        // A partition that a request names twice gets a second number, because the offsets may differ.
        if let Some(number) = known.filter(|&number| !is_named(&self.named, &self.watched[number as usize], number)) {
            self.watched[number as usize].name_again(request, place, self.serial);
            return number;
        }
        let number = u32::try_from(self.watched.len()).expect("a request has less than 2 GiB");
        self.numbers.entry(address.addr()).or_insert(number);
        let partition = Arc::downgrade(partition);
        let (idle, registration, next_position) = Default::default();
        self.watched.push(WatchedFetchPartition {
            partition,
            request,
            idle,
            registration,
            place,
            named_in: self.serial,
            next_position,
            is_first: true,
        });
        number
    }

    /// Ends the idleness of the partitions that have reported a change.
    fn take_changes(&mut self) {
        self.changes.take(|number, change| {
            let watched = &mut self.watched[number as usize];
            if change == PartitionChangeKind::Any {
                watched.registration = None;
            }
            if watched.idle.take().is_some() && is_named(&self.named, watched, number) {
                self.unsettled.push(watched.place);
            }
        });
    }

    /// Returns whether the present fetch names no partition.
    pub fn is_empty(&self) -> bool {
        self.named.is_empty()
    }

    /// Makes one attempt to read the partitions that are not idle.
    /// Returns `None` when a read would have blocked on the disk.
    pub fn read(&mut self, sender: &FetchRequester, limits: &FetchLimits, mode: ReadMode) -> Option<FullFetchRead> {
        let first = self.read_from(FetchReadTotals::default(), sender, limits, mode)?;
        let Some(totals) = first.totals.insisting() else { return Some(first) };
        self.read_from(totals, sender, limits, mode)
    }

    fn read_from(
        &mut self,
        totals: FetchReadTotals,
        sender: &FetchRequester,
        limits: &FetchLimits,
        mode: ReadMode,
    ) -> Option<FullFetchRead> {
        self.take_changes();
        // The limit of the response is spent in the order of the request.
        self.unsettled.sort_unstable();
        let mut result = FullFetchRead { parts: SmallVec::new(), totals };
        let mut needs_disk = false;
        let FullFetchPartitions { topics, named, unsettled, watched, changes, .. } = self;
        unsettled.retain(|&place| {
            let named = &named[place as usize];
            let (request, read, max_bytes) = match &named.number {
                _ if needs_disk => return true,
                Ok(number) => {
                    let watched = &mut watched[*number as usize];
                    let partition = topics[named.topic as usize].partition(named.index);
                    // Before the read, so that no change after it is missed.
                    watched.register(partition, *number, changes);
                    let max_bytes = limits.remaining(result.totals.bytes, watched.request.max_bytes());
                    let read = watched.read(partition, sender, max_bytes, &result.totals, mode).within(limits);
                    if watched.idle.is_some() {
                        return false;
                    }
                    (&watched.request, read, max_bytes)
                }
                Err(refused) => (&refused.1, PartitionRead::failed(refused.0), 0),
            };
            needs_disk = read.needs_disk;
            result.totals.add(request, &read, max_bytes);
            result.parts.push((place, read));
            true
        });
        (!needs_disk).then_some(result)
    }

    /// Has the task of `cx` woken as soon as a partition has changed since the latest read attempt. See
    /// [`ChangedPartitions::wake_on_change`].
    pub fn wake_on_change(&self, cx: &Context<'_>, responds_soon: bool) {
        self.changes.wake_on_change(cx, responds_soon);
    }

    /// Returns the topics of the fetch in the order of the request, each with the number of its partitions there.
    pub fn topics(&self) -> impl Iterator<Item = (&FetchedTopic, usize)> {
        self.topics.iter().map(|named| (&named.topic, named.len))
    }

    /// Returns each partition's part of the response, in the order of the request.
    /// `result` must come from the latest read attempt.
    pub fn responses<'r>(&'r self, result: &'r FullFetchRead) -> impl Iterator<Item = PartitionData<'static>> {
        self.results(result).map(|(named, read)| match read {
            PartitionFetchResult::Read(read) => read.response(named.index, self.read_committed),
            PartitionFetchResult::Idle(idle) => idle.response(named.index, self.read_committed),
        })
    }

    /// Counts the records in `result` as sent to `sender`.
    pub fn count_sent(&self, result: &FullFetchRead, sender: &FetchRequester) {
        for (place, read) in result.parts.iter().filter(|(_, read)| read.records.is_some()) {
            let named = &self.named[*place as usize];
            sender.count_sent(self.topics[named.topic as usize].partition(named.index), read.len());
        }
    }

    /// Returns the partitions for a fetch session that begins with the response `result`.
    pub fn for_session<'r>(&'r self, result: &'r FullFetchRead) -> impl Iterator<Item = NewSessionPartition> + Clone {
        self.results(result).map(|(named, read)| {
            let topic = &self.topics[named.topic as usize];
            let (request, partition) = match &named.number {
                Ok(number) => (self.watched[*number as usize].request, Ok(Arc::clone(topic.partition(named.index)))),
                Err(refused) => (refused.1, Err(refused.0)),
            };
            let read = match read {
                PartitionFetchResult::Read(read) => read.clone(),
                PartitionFetchResult::Idle(idle) => (*idle).into(),
            };
            NewSessionPartition { topic: topic.topic.clone(), request, partition, read }
        })
    }

    /// Returns each partition of the fetch with its part of `result`, or with the earlier result if it is idle.
    fn results<'r>(
        &'r self,
        result: &'r FullFetchRead,
    ) -> impl Iterator<Item = (&'r FullFetchPartition, PartitionFetchResult<'r>)> + Clone {
        let mut parts = result.parts.iter().peekable();
        (0..).zip(&self.named).map(move |(place, named)| {
            let idle = || named.number.as_ref().ok().and_then(|&number| self.watched[number as usize].idle.as_ref());
            let read =
                parts.next_if(|(read_at, _)| *read_at == place).map(|(_, read)| PartitionFetchResult::Read(read));
            (
                named,
                read.or_else(|| idle().map(PartitionFetchResult::Idle))
                    .expect("an attempt reads all that are not idle"),
            )
        })
    }

    /// Ends the present fetch. Keeps its partitions for the next one, unless they take much more memory than a usual
    /// fetch of this connection needs.
    pub fn end(&mut self) {
        let useful = KEPT_ANYWAY.max(2 * self.named.len().min(self.numbers.len()));
        if self.watched.len().max(self.named.len()).max(self.topics.len()) > useful {
            *self = FullFetchPartitions::default();
        }
        self.serial = self.serial.wrapping_add(1);
        self.topics.clear();
        self.named.clear();
        self.unsettled.clear();
    }
}

/// Returns whether the present fetch, which names the partitions `named`, has `watched`, the one with this `number`.
fn is_named(named: &[FullFetchPartition], watched: &WatchedFetchPartition, number: u32) -> bool {
    named.get(watched.place as usize).is_some_and(|named| named.number.as_ref().is_ok_and(|named| *named == number))
}

impl FullFetchTopic {
    /// Returns a partition that the request was allowed to read when it arrived.
    fn partition(&self, index: PartitionIndex) -> &Arc<Partition> {
        let partition = self.hosted.as_ref().and_then(|hosted| hosted.open_partition(index));
        partition.expect("only open partitions are watched, and a hosted topic never changes")
    }
}

impl WatchedFetchPartition {
    fn name_again(&mut self, request: PartitionFetchRequest, place: u32, serial: u32) {
        if self.named_in.wrapping_add(1) != serial {
            self.next_position = None;
        }
        (self.place, self.named_in) = (place, serial);
        if request != self.request {
            self.next_position = self.next_position.filter(|known| request.continues_at(known, &self.request));
            (self.request, self.idle) = (request, None);
        }
    }

    fn register(&mut self, partition: &Partition, number: u32, changes: &Arc<ChangedPartitions>) {
        if self.registration.is_none() {
            self.registration = partition.report_next_change(self.request.end, changes, number);
        }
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
        self.idle = read.as_idle(&self.request).filter(|_| self.registration.is_some());
        read
    }
}

impl Drop for WatchedFetchPartition {
    fn drop(&mut self) {
        if let Some((partition, registration)) = self.partition.upgrade().zip(self.registration) {
            partition.waiters(self.request.end).into_iter().for_each(|waiters| waiters.withdraw(registration));
        }
    }
}

#[cfg(test)]
mod tests;
