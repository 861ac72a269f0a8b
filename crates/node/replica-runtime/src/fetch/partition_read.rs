//! Reads one partition for a fetch: the client's request for it, and the result of one attempt.

use std::sync::Arc;

use host::FileSlice;
use record::{BrokerId, LeaderEpoch, Offset, PartitionIndex, Uuid};
use replica::{EpochEnd, FollowerFetch, LogComparison, compare_logs};
use storage::{AbortedTransaction, LogPosition, ReadError, ReadMode, ReadOptions, Verification};
use wire::messages::fetch as messages;
use wire::messages::fetch::{EpochEndOffset, FetchPartition, FetchTopic, PartitionData};
use wire::{Array, ErrorCode, Records};

use super::limits::FetchLimits;
use super::requester::{FetchRequester, FollowerBroker};
use crate::error_codes::{append_failure, read_failure};
use crate::partition::{Partition, ReadUpperBound};
use crate::remote_store::Demand;
use crate::view::{HostedTopic, View};

/// The first version of Fetch that names topics by id (KIP-516).
pub const TOPIC_IDS_FROM: i16 = 13;
/// The first version of Fetch in which consumers may read from followers (KIP-392).
const READS_FROM_FOLLOWERS_FROM: i16 = 11;
/// The number of partitions for which a fetch without records starts downloads, however full the cache is.
const DEMANDED_DOWNLOADS_MAX: usize = 2;

/// The name or the id of a topic, as the fetch request gives it.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum TopicNameOrId {
    /// The name of the topic, up to version 12 of Fetch.
    Name(Arc<str>),
    /// The id of the topic, from version 13 of Fetch on.
    Id(Uuid),
}

/// A topic in a fetch request, with the key that the request uses and the name that the broker knows.
#[derive(Clone)]
pub struct FetchedTopic {
    /// The name or id with which the fetch request identifies the topic.
    pub key: TopicNameOrId,
    /// The name of the topic; `None` if the request has an id that no topic of the cluster has had. If no topic has the
    /// id now, the error code for the client depends on this name.
    name: Option<Arc<str>>,
}

/// The client's request for one partition in a fetch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PartitionFetchRequest {
    /// The index of the requested partition in its topic.
    pub index: PartitionIndex,
    /// The offset of the first record that the client wants.
    pub fetch_offset: Offset,
    max_bytes: i32,
    /// The leader epoch that the partition has as far as the client knows; -1 if the client doesn't say. If it is not
    /// the partition's present epoch, the client gets an error (KIP-320).
    current_leader_epoch: LeaderEpoch,
    /// The leader epoch of the last record that the client has; negative for none. It shows whether the client's log
    /// diverges (KIP-595).
    last_fetched_epoch: LeaderEpoch,
    /// The end up to which the client reads: that of the log for followers, the high watermark for consumers.
    pub end: ReadUpperBound,
    /// `true` when only the leader may serve the request.
    needs_leader: bool,
    /// The first offset of the follower's log; -1 for a consumer.
    log_start_offset: Offset,
    /// The high watermark that the follower knows; `None` for clients that don't wait for a higher one.
    known_high_watermark: Option<Offset>,
    /// The batches to verify before they are sent: all, if the client has got damaged ones from this offset.
    verification: Verification,
}

/// The options of one attempt to read a partition for a fetch.
#[derive(Debug, Clone, Copy)]
pub struct ReadAttemptOptions<'s> {
    /// The client that sent the fetch.
    pub sender: &'s FetchRequester,
    /// `true` until a read attempt of this request has succeeded. Only the first one tells the leader how far a
    /// follower has got: the follower may have removed records since.
    pub is_first: bool,
    /// The file position of the first record to return, if an earlier read attempt found it. It saves a lookup in the
    /// offset index. With `None`, the read makes that lookup.
    pub position: Option<LogPosition>,
    /// The most bytes of records to read from the partition.
    pub max_bytes: u32,
    /// The results of the partitions before this one in the read attempt.
    pub before: &'s FetchReadTotals,
    /// The mode of the read: with [`ReadMode::CachedOnly`], it uses only the page cache and never blocks on the disk.
    pub mode: ReadMode,
}

/// The result of one attempt to read a partition for a fetch.
#[derive(Clone)]
pub struct PartitionRead {
    /// The error code for the client; `NONE` after a successful read.
    pub error_code: ErrorCode,
    /// The end up to which the client may read the partition now, with its file position; `None` after an error.
    pub end: Option<LogPosition>,
    /// The high watermark, the offset below which all replicas in sync have the records; -1 after an error.
    pub high_watermark: Offset,
    /// The offset below which all transactions have ended; -1 after an error.
    last_stable_offset: Offset,
    /// The aborted transactions among the records, which a client that reads committed records skips.
    aborted: Vec<AbortedTransaction>,
    /// The first offset of the partition's log; -1 after an error.
    pub log_start_offset: Offset,
    /// The file range of the batches to return; `None` when there are none.
    pub records: Option<FileSlice>,
    /// The end of the last leader epoch that the client's log shares with the partition's log; `None` unless the logs
    /// diverge before `fetch_offset` (KIP-595).
    pub divergence: Option<EpochEndOffset>,
    /// The broker from which the consumer should read the partition (KIP-392); `None` for this node.
    preferred_read_replica: Option<BrokerId>,
    /// `true` when the follower waits for a higher high watermark or log start offset, and there is one.
    has_offsets: bool,
    /// `true` when the follower gets no records now because its replica is throttled.
    is_throttled: bool,
    /// `true` when the records must come from tiered storage or from a repair. The fetch waits for them also after an
    /// error of the store, which a client would otherwise get and repeat without a pause.
    awaits_records: bool,
    /// `true` when the partition was not read because the read would have blocked on the disk.
    pub needs_disk: bool,
}

/// The result of reading a partition that has nothing for the client but the offsets that every response has.
#[derive(Clone, Copy)]
pub(super) struct IdleRead {
    end: LogPosition,
    high_watermark: Offset,
    last_stable_offset: Offset,
    log_start_offset: Offset,
}

/// The bytes and errors of all partitions that one read attempt of a fetch has read so far. They decide whether the
/// response is due.
#[derive(Debug, Default)]
pub struct FetchReadTotals {
    /// The bytes of records that the response would contain.
    pub bytes: u64,
    /// The bytes that count towards the `min_bytes` for which the fetch waits: see [`PartitionRead::available`].
    available: u64,
    /// `true` when a partition has an error or a diverging log, which the response reports without delay.
    is_urgent: bool,
    /// The number of partitions whose records must come from tiered storage or from a repair.
    awaited: usize,
    /// `true` in the attempt that follows one without any records; see [`FetchReadTotals::insisting`].
    insists: bool,
    /// `true` when a follower gets to know a higher high watermark or log start offset.
    has_offsets: bool,
}

impl FetchedTopic {
    /// Looks up a topic that a fetch request names by `name` or, from version 13 on, by `id`.
    pub fn new(view: &View, version: i16, name: &str, id: Uuid) -> FetchedTopic {
        FetchedTopic::with_hosted(view, version, name, id).0
    }

    /// Looks up a topic like [`FetchedTopic::new`], and also returns its partitions on this node if it exists.
    pub(super) fn with_hosted<'v>(
        view: &'v View,
        version: i16,
        name: &str,
        id: Uuid,
    ) -> (FetchedTopic, Option<&'v Arc<HostedTopic>>) {
        if version >= TOPIC_IDS_FROM {
            let hosted = view.shared_topic_by_id(id);
            let name = hosted.map(|topic| Arc::clone(&topic.name));
            return (FetchedTopic { key: TopicNameOrId::Id(id), name }, hosted);
        }
        let hosted = view.shared_topic(name);
        let name = hosted.map_or_else(|| Arc::from(name), |topic| Arc::clone(&topic.name));
        (FetchedTopic { key: TopicNameOrId::Name(Arc::clone(&name)), name: Some(name) }, hosted)
    }

    /// Returns the error code for the partitions of a topic that didn't exist when it was looked up.
    pub(super) fn unknown_code(&self) -> ErrorCode {
        match self.key {
            TopicNameOrId::Name(_) => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            TopicNameOrId::Id(_) => ErrorCode::UNKNOWN_TOPIC_ID,
        }
    }

    /// Looks up a topic that a fetch request names, by its name or, from version 13 on, by its id. `version` is that of
    /// the request.
    pub fn of_request(view: &View, version: i16, topic: &FetchTopic<'_>) -> FetchedTopic {
        FetchedTopic::new(view, version, topic.topic, topic.topic_id)
    }

    /// Checks that `sender` may read the topic. An id that no topic has is no secret.
    ///
    /// # Errors
    /// TOPIC_AUTHORIZATION_FAILED, whether the topic exists or not.
    pub fn check_sender(&self, sender: &FetchRequester) -> Result<(), ErrorCode> {
        self.name.as_deref().map_or(Ok(()), |name| sender.check_topic(name))
    }

    /// Returns the topic's name for the response; empty when it is unknown.
    pub fn name(&self) -> &str {
        self.name.as_deref().unwrap_or_default()
    }

    /// Returns the topic's id for the response; zero when the fetch uses names.
    pub fn id(&self) -> Uuid {
        if let TopicNameOrId::Id(id) = self.key { id } else { Uuid::ZERO }
    }

    /// Returns the length of the topic's name in bytes, for the estimate of a fetch session's memory.
    pub fn name_bytes(&self) -> usize {
        self.name().len()
    }

    /// Returns the partition that the fetch requests, or the error code for the client if it may not read the
    /// partition. Each read attempt checks whether this node leads the partition, because that may change while the
    /// fetch waits.
    pub fn partition<'v>(
        &mut self,
        view: &'v View,
        request: &PartitionFetchRequest,
    ) -> Result<&'v Arc<Partition>, ErrorCode> {
        let topic = match &self.key {
            TopicNameOrId::Name(name) => view.topic(name).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?,
            TopicNameOrId::Id(id) => view.topic_by_id(*id).ok_or_else(|| self.missing_id(view, request.index))?,
        };
        // A session may have named the id before this broker knew the topic.
        if self.name.is_none() {
            self.name = Some(Arc::clone(&topic.name));
        }
        request.partition_in(topic)
    }

    /// Returns Apache Kafka's error code for a topic id that no topic has. It depends on whether the id was ever known,
    /// and on whether another topic has its name now.
    fn missing_id(&self, view: &View, index: PartitionIndex) -> ErrorCode {
        let Some(name) = &self.name else { return ErrorCode::UNKNOWN_TOPIC_ID };
        let is_taken = view.topic(name).is_some_and(|topic| topic.replica(index).is_ok());
        if is_taken { ErrorCode::INCONSISTENT_TOPIC_ID } else { ErrorCode::UNKNOWN_TOPIC_OR_PARTITION }
    }
}

impl PartitionFetchRequest {
    /// Converts a partition of a fetch request, which has this version. `is_follower` says that a follower broker sent
    /// the request.
    pub fn new(partition: &FetchPartition, version: i16, is_follower: bool) -> PartitionFetchRequest {
        PartitionFetchRequest {
            index: PartitionIndex(partition.partition),
            fetch_offset: Offset(partition.fetch_offset),
            max_bytes: partition.partition_max_bytes,
            // Apache Kafka takes every negative epoch for none.
            current_leader_epoch: LeaderEpoch(partition.current_leader_epoch).max(LeaderEpoch::NONE),
            last_fetched_epoch: LeaderEpoch(partition.last_fetched_epoch),
            end: if is_follower { ReadUpperBound::LogEnd } else { ReadUpperBound::HighWatermark },
            needs_leader: is_follower || version < READS_FROM_FOLLOWERS_FROM,
            log_start_offset: Offset(partition.log_start_offset),
            // `i64::MAX` is the field's default: the follower doesn't wait for a higher high watermark (KIP-1166).
            known_high_watermark: Some(Offset(partition.high_watermark))
                .filter(|known| is_follower && known.0 != i64::MAX),
            verification: if partition.is_doubted { Verification::All } else { Verification::Untrusted },
        }
    }

    /// Returns whether the checks of [`FetchedTopic::partition`] have the same result for both requests.
    pub fn has_same_access(&self, other: &PartitionFetchRequest) -> bool {
        let checked = |request: &PartitionFetchRequest| (request.end, request.max_bytes < 0);
        checked(self) == checked(other)
    }

    /// Returns whether this request begins at `position`, which was found for the request `earlier`. That is unknown
    /// after a change of the leader, which may have truncated the log.
    pub fn continues_at(&self, position: &LogPosition, earlier: &PartitionFetchRequest) -> bool {
        position.offset == self.fetch_offset && self.current_leader_epoch == earlier.current_leader_epoch
    }

    /// Notes that the client learns the offsets in `read`, so that it waits for higher ones from now on.
    pub fn learned(&mut self, read: &PartitionRead) {
        if let Some(known) = self.known_high_watermark.as_mut().filter(|_| read.error_code.is_none()) {
            (*known, self.log_start_offset) = (read.high_watermark, read.log_start_offset);
        }
    }

    /// Returns whether the client is a follower that gets a response for a higher high watermark alone (KIP-1166).
    pub fn waits_for_high_watermark(&self) -> bool {
        self.known_high_watermark.is_some()
    }

    /// Returns whether a follower waits for these offsets, because it knows lower ones. With them, consumers of the
    /// follower see new records, and DeleteRecords ends.
    fn waits_for(&self, high_watermark: Offset, log_start_offset: Offset) -> bool {
        self.known_high_watermark
            .is_some_and(|known| high_watermark > known || log_start_offset > self.log_start_offset)
    }

    /// Returns the most bytes of records that the client takes from the partition in one response.
    pub fn max_bytes(&self) -> u32 {
        u32::try_from(self.max_bytes).unwrap_or(0)
    }

    /// Returns the requested partition of `topic`, or the error code for the client.
    pub(super) fn partition_in<'t>(&self, topic: &'t HostedTopic) -> Result<&'t Arc<Partition>, ErrorCode> {
        let partition = topic.replica(self.index).map_err(|error| error.code)?;
        if self.max_bytes < 0 { Err(ErrorCode::INVALID_REQUEST) } else { Ok(partition) }
    }

    /// Checks that `partition` serves this request now: it is in service in the leader epoch that the client knows, and
    /// this node leads it, unless the client may read from a follower. Returns the error code for the client otherwise.
    pub fn check_served(&self, partition: &Partition) -> Result<(), ErrorCode> {
        if partition.is_retired() {
            return Err(append_failure(&partition.retired_error()).code);
        }
        if self.end != ReadUpperBound::LogEnd && partition.is_being_restored() {
            return Err(ErrorCode::REPLICA_NOT_AVAILABLE);
        }
        if self.end != ReadUpperBound::LogEnd && partition.may_be_replaced() {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        match self.needs_leader {
            true => partition.check_leader(self.current_leader_epoch),
            false => partition.check_epoch(self.current_leader_epoch),
        }
    }

    /// Returns whether a follower asks for records that only tiered storage has (KIP-405).
    fn has_moved(&self, partition: &Partition) -> bool {
        self.end == ReadUpperBound::LogEnd
            && self.fetch_offset < partition.local_start()
            && self.fetch_offset >= partition.log_start_offset()
    }

    /// Sends a consumer away that is ahead of a leader which may have been replaced. Its offset may be from the
    /// successor, and OFFSET_OUT_OF_RANGE would make it read all records again, or skip some.
    fn check_end_is_known(&self, partition: &Arc<Partition>, sender: &FetchRequester) -> Result<(), ErrorCode> {
        let FetchRequester::Consumer { leaseless_at: Some(now), .. } = sender else { return Ok(()) };
        let is_ahead = self.fetch_offset > partition.high_watermark().offset;
        if is_ahead && !partition.is_confirmed_leader(*now) { Err(ErrorCode::NOT_LEADER_OR_FOLLOWER) } else { Ok(()) }
    }

    /// Notes the progress of the follower that sent this request, after its partition was read up to `end`. `epoch` is
    /// the leader epoch in which the request was checked.
    fn note_follower(
        &self,
        partition: &Arc<Partition>,
        follower: &FollowerBroker,
        epoch: LeaderEpoch,
        end: LogPosition,
        options: &ReadAttemptOptions<'_>,
    ) -> Result<(), FollowerProgressError> {
        let offset = self.fetch_offset;
        // Without the client's epoch, nothing says that the log is still the one in which the position was found.
        let known = options.position.filter(|_| self.current_leader_epoch != LeaderEpoch::NONE);
        let position = match known.filter(|known| known.offset == offset) {
            _ if offset == end.offset => end,
            Some(known) => known,
            None => partition.reader().position_of(offset, options.mode)?,
        };
        let fetch = FollowerFetch {
            follower: follower.id,
            broker_epoch: follower.epoch,
            position,
            log_start: self.log_start_offset,
            leader_end: end.offset,
        };
        let noted = partition.fetched_by(&fetch, epoch, follower.leader.clock.monotonic());
        noted.map_err(|error_code| match error_code {
            // Only a follower that knows this epoch may hope that this node learns of its replica soon.
            ErrorCode::UNKNOWN_LEADER_EPOCH if self.current_leader_epoch == LeaderEpoch::NONE => {
                FollowerProgressError::Refused(ErrorCode::NOT_LEADER_OR_FOLLOWER)
            }
            other => FollowerProgressError::Refused(other),
        })
    }

    /// Reads the requested batches of `partition` up to `upper`.
    /// Adds the aborted transactions for a `read_committed` client.
    #[inline]
    fn read(
        &self,
        partition: &Arc<Partition>,
        upper: LogPosition,
        options: &ReadAttemptOptions<'_>,
    ) -> Result<Option<(FileSlice, Vec<AbortedTransaction>)>, ReadError> {
        let ReadAttemptOptions { sender, position: hint, max_bytes, before, mode, .. } = *options;
        // Only the first batch of the whole response may exceed the limits (KIP-74).
        let at_least_one_batch = before.bytes == 0;
        let demand =
            if before.insists && before.awaited < DEMANDED_DOWNLOADS_MAX { Demand::Now } else { Demand::Spare };
        let (purpose, verification) = (sender.purpose(), self.verification);
        // A follower also refuses a wrong leader epoch. The read below can't end on an event loop, so this is reached.
        if verification == Verification::All && self.end == ReadUpperBound::LogEnd && mode == ReadMode::MayBlock {
            partition.verify_from(self.fetch_offset, max_bytes);
        }
        let limits = ReadOptions { upper, max_bytes, at_least_one_batch, hint, mode, purpose, verification };
        partition.read_on(demand, self.fetch_offset, limits, sender.reads_committed())
    }

    /// Returns the end of the last leader epoch that the client's log shares with the partition's; `None` unless the
    /// logs diverge before `fetch_offset`.
    fn divergence(&self, partition: &Partition) -> Result<Option<EpochEndOffset>, ErrorCode> {
        let epoch = self.last_fetched_epoch;
        if epoch.0 < 0 {
            return Ok(None);
        }

        let own = partition.end_of_epoch(epoch).map_err(|error| append_failure(&error).code)?;
        match compare_logs(EpochEnd { epoch, end: self.fetch_offset }, own, partition.log_start_offset()) {
            LogComparison::Agree => Ok(None),
            LogComparison::Diverge(own) => Ok(Some(EpochEndOffset { epoch: own.epoch.0, end_offset: own.end.0 })),
            LogComparison::OutOfRange => Err(ErrorCode::OFFSET_OUT_OF_RANGE),
        }
    }
}

/// The reason why the progress of a follower was not noted.
enum FollowerProgressError {
    /// The error code for the follower, whose fetch doesn't count.
    Refused(ErrorCode),
    /// The error of finding the file position of the follower's offset.
    Read(ReadError),
}

impl From<ReadError> for FollowerProgressError {
    fn from(error: ReadError) -> FollowerProgressError {
        FollowerProgressError::Read(error)
    }
}

impl PartitionRead {
    /// Reads records from `partition`, from the requested offset up to the end that the client may see. If a follower
    /// sent the request, notes how far it has got.
    pub fn new(
        partition: &Arc<Partition>,
        request: &PartitionFetchRequest,
        options: ReadAttemptOptions<'_>,
    ) -> PartitionRead {
        // Loaded before the check, so that no change of the leadership in between goes unnoticed.
        let epoch = partition.leader_epoch();
        let checked =
            request.check_served(partition).and_then(|()| request.check_end_is_known(partition, options.sender));
        let divergence = match checked.and_then(|()| request.divergence(partition)) {
            Ok(divergence) => divergence,
            Err(error_code) => return PartitionRead::failed(error_code),
        };
        let preferred_read_replica = options.sender.preferred_replica(partition, request.fetch_offset);
        let reads_committed = options.sender.reads_committed();
        // Loaded once, so that the records and the follower's progress refer to the same end.
        let end = partition.read_end(if reads_committed { ReadUpperBound::LastStable } else { request.end });
        let from = request.fetch_offset;
        let read = match (&divergence, preferred_read_replica) {
            (None, None) if request.has_moved(partition) => return PartitionRead::moved(partition),
            (None, None) => request.read(partition, end, &options),
            // A client that must truncate its log, or read from another replica, gets no records.
            _ => Ok(None),
        };
        // The offset of a diverging log counts other records than ours, so it acknowledges nothing.
        if let FetchRequester::Follower(follower) = options.sender
            && options.is_first
            && divergence.is_none()
            && matches!(read, Ok(_) | Err(ReadError::Downloading | ReadError::Corrupt { .. }))
        {
            match request.note_follower(partition, follower, epoch, end, &options) {
                Ok(()) => {}
                Err(FollowerProgressError::Refused(error_code)) => return PartitionRead::failed(error_code),
                Err(FollowerProgressError::Read(error)) => return PartitionRead::unread(&error),
            }
        }
        let ((records, aborted), awaits_records) = match read {
            Ok(records) => (records.unzip(), false),
            Err(ReadError::Downloading) => ((None, None), true),
            Err(error) if options.sender.waits_for_repairs() && partition.awaits_repair(&error) => ((None, None), true),
            Err(error) => return PartitionRead::unread(&error),
        };
        // Decided after the progress was noted: the fetch of a throttled follower still counts.
        let is_throttled = from < end.offset && options.sender.must_pause(partition);
        let high_watermark = match request.end {
            ReadUpperBound::HighWatermark if !reads_committed => end.offset,
            // Loaded after the progress was noted, because it may have raised the high watermark.
            _ => partition.high_watermark().offset,
        };
        let log_start_offset = partition.log_start_offset();
        PartitionRead {
            error_code: ErrorCode::NONE,
            end: Some(end),
            high_watermark,
            last_stable_offset: if reads_committed { end.offset } else { partition.last_stable().offset },
            aborted: aborted.unwrap_or_default(),
            log_start_offset,
            records: records.filter(|_| !is_throttled),
            divergence,
            preferred_read_replica,
            has_offsets: request.waits_for(high_watermark, log_start_offset),
            is_throttled,
            awaits_records,
            needs_disk: false,
        }
    }

    /// Returns the result for a follower whose records only tiered storage has. It learns where the local log begins.
    fn moved(partition: &Partition) -> PartitionRead {
        partition.tiered().inspect(|tiered| tiered.keep_start_for_follower());
        PartitionRead {
            log_start_offset: partition.local_start(),
            ..PartitionRead::failed(ErrorCode::OFFSET_MOVED_TO_TIERED_STORAGE)
        }
    }

    /// Returns the result for a partition whose log refused a read.
    fn unread(error: &ReadError) -> PartitionRead {
        match error {
            ReadError::NotCached => PartitionRead { needs_disk: true, ..PartitionRead::failed(ErrorCode::NONE) },
            ReadError::StoreUnavailable(_) | ReadError::ObjectLost(_) => {
                PartitionRead { awaits_records: true, ..PartitionRead::failed(read_failure(error)) }
            }
            error => PartitionRead::failed(read_failure(error)),
        }
    }

    /// Returns the result for a partition that could not be read, with the error code for the client.
    pub fn failed(error_code: ErrorCode) -> PartitionRead {
        PartitionRead {
            error_code,
            end: None,
            high_watermark: Offset(-1),
            last_stable_offset: Offset(-1),
            aborted: Vec::new(),
            log_start_offset: Offset(-1),
            records: None,
            divergence: None,
            preferred_read_replica: None,
            has_offsets: false,
            is_throttled: false,
            awaits_records: false,
            needs_disk: false,
        }
    }

    /// Returns this result for a fetch with `limits`. One that waits for no bytes takes an empty response for proof
    /// that there are no records, as backups do. So it gets a temporary error while they are downloaded or repaired.
    pub(super) fn within(self, limits: &FetchLimits) -> PartitionRead {
        match self.awaits_records && self.error_code.is_none() && limits.min_bytes == 0 {
            true => PartitionRead { awaits_records: true, ..PartitionRead::failed(ErrorCode::OFFSET_NOT_AVAILABLE) },
            false => self,
        }
    }

    /// Returns whether the response has something else than records for the client: an error, a divergence, a closer
    /// replica, or the present offsets, for which a follower waits.
    pub fn has_updates(&self) -> bool {
        self.has_offsets || self.is_urgent()
    }

    /// Returns whether the response may not wait for more records: the partition has an error, the client's log
    /// diverges, or the client should read elsewhere.
    fn is_urgent(&self) -> bool {
        self.preferred_read_replica.is_some() || self.error_code != ErrorCode::NONE || self.divergence.is_some()
    }

    /// Returns this result of `request` in short, if the client has all records and there is no other news.
    pub(super) fn as_idle(&self, request: &PartitionFetchRequest) -> Option<IdleRead> {
        let end = self.end.filter(|end| end.offset <= request.fetch_offset && !self.has_updates())?;
        let PartitionRead { high_watermark, last_stable_offset, log_start_offset, .. } = *self;
        Some(IdleRead { end, high_watermark, last_stable_offset, log_start_offset })
    }

    /// Returns whether the attempt has succeeded in reading the partition.
    pub fn has_succeeded(&self) -> bool {
        self.end.is_some()
    }

    /// Returns the number of bytes of the records that were read.
    #[expect(clippy::len_without_is_empty, reason = "a read without records may still have offsets or an error")]
    pub fn len(&self) -> u64 {
        self.records.as_ref().map_or(0, |records| u64::from(records.len))
    }

    /// Returns the bytes that count against the fetch's `min_bytes`, as Apache Kafka's `DelayedFetch` counts them:
    /// everything up to the end for the client, also what the response has no room for, but at most the partition's own
    /// limit. For an offset below the last segment it returns `u64::MAX`, because such a fetch never waits. `max_bytes`
    /// is the limit that the partition was read with.
    pub fn available(&self, request: &PartitionFetchRequest, max_bytes: u32) -> u64 {
        let has_more =
            |end: &LogPosition| request.fetch_offset < end.offset && !self.is_throttled && !self.awaits_records;
        let Some(end) = self.end.filter(has_more) else { return 0 };
        if request.fetch_offset < end.segment {
            return u64::MAX;
        }
        // Without records in the result, the next batch alone is larger than the limit.
        let available = self.records.as_ref().map_or(u64::from(max_bytes), |records| {
            u64::from(end.position).saturating_sub(records.position).min(u64::from(request.max_bytes()))
        });
        available.max(self.len())
    }

    /// Returns the file position from which the client will read next, if the records of this response, or their
    /// absence, end where the partition does; `None` otherwise.
    pub fn next_position(&self, fetch_offset: Offset) -> Option<LogPosition> {
        let is_at_end = |end: &LogPosition| match &self.records {
            // A read from the last segment on stays in it.
            Some(records) => {
                fetch_offset >= end.segment && records.position + u64::from(records.len) == u64::from(end.position)
            }
            None => end.offset == fetch_offset,
        };
        self.end.filter(is_at_end)
    }

    /// Returns the partition's part of the response to a fetch.
    ///
    /// Clients that read committed records get a list of aborted transactions. Apache Kafka sends the list also with
    /// the error for an unknown topic or partition.
    pub fn response(&self, index: PartitionIndex, read_committed: bool) -> PartitionData<'static> {
        let high_watermark = self.high_watermark.0;
        let lists_aborted = match self.error_code {
            ErrorCode::NONE => read_committed,
            code => matches!(code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION | ErrorCode::UNKNOWN_TOPIC_ID),
        };
        let aborted = self.aborted.iter().map(|aborted| messages::AbortedTransaction {
            producer_id: aborted.producer_id.0,
            first_offset: aborted.first_offset.0,
        });
        // No records leave no hole in the response, so that the holes and the file ranges stay in step.
        let records = self.records.as_ref().map_or(Records::Bytes(&[]), |slice| Records::Hole(slice.len as usize));
        PartitionData {
            partition_index: index.0,
            error_code: self.error_code,
            high_watermark,
            last_stable_offset: self.last_stable_offset.0,
            log_start_offset: self.log_start_offset.0,
            diverging_epoch: self.divergence.clone().unwrap_or_default(),
            aborted_transactions: lists_aborted.then(|| aborted.collect()),
            preferred_read_replica: self.preferred_read_replica.unwrap_or(BrokerId::NONE).0,
            records: Some(records),
            ..Default::default()
        }
    }
}

impl IdleRead {
    /// Returns the same as [`PartitionRead::response`] does for this result.
    #[inline]
    pub(super) fn response(&self, index: PartitionIndex, read_committed: bool) -> PartitionData<'static> {
        PartitionData {
            partition_index: index.0,
            high_watermark: self.high_watermark.0,
            last_stable_offset: self.last_stable_offset.0,
            log_start_offset: self.log_start_offset.0,
            aborted_transactions: read_committed.then_some(Array::EMPTY),
            records: Some(Records::Bytes(&[])),
            ..Default::default()
        }
    }
}

impl From<IdleRead> for PartitionRead {
    fn from(IdleRead { end, high_watermark, last_stable_offset, log_start_offset }: IdleRead) -> PartitionRead {
        let without_updates = PartitionRead::failed(ErrorCode::NONE);
        PartitionRead { end: Some(end), high_watermark, last_stable_offset, log_start_offset, ..without_updates }
    }
}

impl FetchReadTotals {
    /// Returns the totals with which a second attempt begins, if the one with these totals has only found records to
    /// wait for. It starts downloads for which the cache has no room to spare.
    pub(super) fn insisting(&self) -> Option<FetchReadTotals> {
        self.awaits_download().then(|| FetchReadTotals { insists: true, ..FetchReadTotals::default() })
    }

    /// Adds the bytes and the error of one partition's read to the totals of the read attempt. `max_bytes` is the limit
    /// that the partition was read with.
    pub fn add(&mut self, request: &PartitionFetchRequest, read: &PartitionRead, max_bytes: u32) {
        self.bytes += read.len();
        self.available = self.available.saturating_add(read.available(request, max_bytes));
        self.is_urgent |= read.is_urgent() && !read.awaits_records;
        self.awaited += usize::from(read.awaits_records);
        self.has_offsets |= read.has_offsets;
    }

    /// Returns whether the response has no records, and tiered storage or a repair may soon give some.
    pub fn awaits_download(&self) -> bool {
        self.awaited > 0 && self.bytes == 0 && !self.is_urgent
    }

    /// Returns whether the fetch responds before its deadline: at once, or soon with new offsets.
    pub fn is_response_due(&self, limits: &FetchLimits) -> bool {
        self.has_offsets || self.is_due_now(limits)
    }

    /// Returns whether the response has nothing but offsets for a follower. It can then wait for a moment: records that
    /// follow soon bring the offsets, too.
    pub fn has_only_offsets(&self, limits: &FetchLimits) -> bool {
        self.has_offsets && !self.is_due_now(limits)
    }

    /// Returns whether enough bytes are available, or a partition has an error or a diverging log.
    fn is_due_now(&self, limits: &FetchLimits) -> bool {
        self.is_urgent || self.available >= u64::from(limits.min_bytes)
    }
}
