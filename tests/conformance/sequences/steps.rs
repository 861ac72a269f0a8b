//! The steps of a sequence. They name producers and members by numbers, because each broker gives them other ids.

/// The number of partitions in the topic of a sequence.
pub const PARTITIONS: usize = 2;
/// The number of transactional ids in a sequence.
pub const PRODUCERS: usize = 3;
/// The largest number of members in the group of a sequence.
pub const MEMBERS: usize = 3;
/// The only producer whose transactions time out. With two, the order of their markers would depend on timing.
pub const HASTY: usize = 0;

/// The steps that one seed decides, and the state in which they begin.
#[derive(Clone, Debug)]
pub struct Sequence {
    pub seed: u64,
    pub setup: Setup,
    pub steps: Vec<Step>,
}

/// The state of a broker before the first step.
#[derive(Clone, Copy, Debug, Default)]
pub struct Setup {
    /// The epoch that all transactional ids have already, close to the last one; `None` if they are new.
    pub epoch: Option<i16>,
    /// `true` if the topic has `delete.retention.ms=0`, so that compactions remove tombstones and markers.
    pub drops_tombstones: bool,
    /// `true` if the offset index of the topic has an entry for each batch. Otherwise the small segments have none.
    pub has_dense_index: bool,
}

/// One action of a client: a request, or a few that belong together.
#[derive(Clone, Debug)]
pub enum Step {
    Producer(Sender, ProducerStep),
    /// Waits until the open transaction of [`HASTY`] has timed out, if it has one with a short time-out.
    TimeOut,
    Group(GroupStep),
    Partition {
        partition: usize,
        step: LogStep,
    },
}

/// The sender of a transactional request.
#[derive(Clone, Copy, Debug)]
pub struct Sender {
    pub producer: usize,
    pub epoch: Epoch,
    pub version: TransactionVersion,
    /// The connection to use: 0 is the older one of two.
    pub connection: usize,
}

/// The epoch or generation that a producer or member sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Epoch {
    /// The last one that the client got.
    Latest,
    /// The one before, as in a late or repeated request.
    Previous,
    /// One more than the last one that the client got.
    Future,
}

/// The version of the transaction protocol: before KIP-890, or with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionVersion {
    V1,
    V2,
}

/// A request of a transactional producer.
#[derive(Clone, Debug)]
pub enum ProducerStep {
    /// InitProducerId. A producer that `recovers` sends its id and epoch (KIP-360); otherwise it is a new instance.
    Init {
        recovers: bool,
        has_short_timeout: bool,
    },
    AddPartition(usize),
    Produce {
        partition: usize,
        records: Vec<RecordChange>,
        numbering: Numbering,
    },
    AddOffsets,
    CommitOffset(Commit),
    Commit,
    Abort,
}

/// A record, by the number of its key. The value of a `Put` is the number of its step.
#[derive(Clone, Copy, Debug)]
pub enum RecordChange {
    Put(u64),
    Delete(u64),
}

/// The sequence number of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Numbering {
    Next,
    /// The producer sends its last batch of the epoch again, if it has one.
    Repeat,
    /// The producer skips a number.
    Gap,
}

/// The commit of an offset, which is the number of its step.
#[derive(Clone, Copy, Debug)]
pub struct Commit {
    pub partition: usize,
    /// The member that commits; `None` for a client outside of the group.
    pub member: Option<(usize, Epoch)>,
}

/// A request to the coordinator of the group.
#[derive(Clone, Copy, Debug)]
pub enum GroupStep {
    Classic(ClassicStep),
    Consumer(ConsumerStep),
    CommitOffset(Commit),
    FetchOffsets { require_stable: bool },
    DeleteOffset(usize),
    DeleteGroup,
}

/// An action of members with the classic protocol.
#[derive(Clone, Copy, Debug)]
pub enum ClassicStep {
    /// A JoinGroup of a new member, or of a known member with other metadata.
    /// A group that has other members is preparing a rebalance afterwards.
    Join(usize),
    /// The group takes the next step of its rebalance: all members join, or all sync.
    Advance,
    Heartbeat(usize, Epoch),
    Leave(usize),
}

/// An action of a member with the consumer protocol (KIP-848).
#[derive(Clone, Copy, Debug)]
pub enum ConsumerStep {
    /// A member confirms its last assignment, or joins if it isn't in the group.
    Heartbeat(usize, Epoch),
    Leave(usize),
}

/// An action on one partition of the topic.
#[derive(Clone, Debug)]
pub enum LogStep {
    /// Writes records outside of transactions.
    Produce(Vec<RecordChange>),
    /// Reads from a point between the start and the end of the log to its end.
    Read { from_percent: i64, max_bytes: i32 },
    /// Deletes the records below a point between the start and the end of the log.
    DeleteRecords { percent: i64 },
    /// Begins a new segment. The log cleaner compacts the old ones while the next steps run.
    Roll,
    /// Begins a new segment, and waits until the old ones are compacted.
    Compact,
}
