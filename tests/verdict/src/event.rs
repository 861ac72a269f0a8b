//! The format of a ledger: events of 64 bytes in little-endian order, some followed by entries of 32 bytes.
//!
//! | bytes | field | | bytes | field |
//! |---|---|---|---|---|
//! | 0..8 | time, ns on one monotonic clock | | 48..52 | number of entries or records |
//! | 8..16 | value | | 52..54 | client |
//! | 16..24 | offset | | 54..56 | Kafka's error code |
//! | 24..32 | aux | | 56..58 | incarnation of the broker |
//! | 32..36 | operation | | 58..60 | producer epoch |
//! | 36..40 | partition | | 60 | kind |
//! | 40..44 | sequence | | 61 | phase |
//! | 44..48 | leader epoch | | 62, 63 | flags, version |
//!
//! Entries describe records. They follow the invocation of a send, the response to a poll, an acquisition or a final
//! read, and each event of an acknowledgement.

/// The length in bytes of an event, which describes a request, a response or a fault in the files that the clients of a
/// test write.
pub const EVENT_LEN: usize = 64;
/// The length in bytes of an entry, which describes one record in the files that the clients of a test write.
pub const ENTRY_LEN: usize = 32;
/// The version of the format in which clients record their requests and responses. It is the last byte of every event.
const VERSION: u8 = 1;

/// The kind of a recorded event: an operation of a client, or a fault of the broker or its machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Kind {
    /// Sending a batch. `value` identifies its first record, and the next records have the next higher values. `aux` is
    /// the producer id or -1, and `sequence` the batch's first sequence number. The event of the request is followed by
    /// an entry for each record. The event of the response has the base offset, or -1 if the client doesn't learn it.
    Send = 1,
    /// Fetching the records of a partition from `offset` on. The event of the response has the high watermark in `aux`,
    /// and is followed by an entry for each record.
    Poll = 2,
    /// Looking up an offset by `aux`: a timestamp, -1 for the log end offset, -2 for the log start offset, -3 for the
    /// largest timestamp. The response has the `offset`, or -1 if there is none, and the timestamp of the found record
    /// in `value`.
    ListOffsets = 3,
    /// Deleting the records before `offset`, or all for -1. The response has the new log start offset.
    DeleteRecords = 4,
    /// Deleting the topic that contains `partition`.
    DeleteTopic = 5,
    /// Creating the topic that contains `partition`.
    CreateTopic = 6,
    /// Reading the leader epoch of `partition` from a Metadata response.
    Metadata = 7,
    /// Starting the broker's process with the number `incarnation`. The event of the successful start has its duration
    /// in `aux`, in ns.
    Start = 8,
    /// Killing the broker's process with the number `incarnation`. The page cache survives.
    Kill = 9,
    /// A power failure on the machine of the broker's process with the number `incarnation`, which loses all data that
    /// is not synced. Responses after its start are ignored, because the data that they confirm may be lost.
    PowerCut = 10,
    /// A fault other than a kill or a power failure, from its start (`Phase::Invoke`) to its end (`Phase::Ok`).
    Fault = 11,
    /// Reading a partition at the end of the run, from its log start offset in `offset` to its log end offset in `aux`.
    /// A long read has several events. Another read, with [`flags::READ_COMMITTED`], has the last stable offset in
    /// `aux`.
    FinalRead = 12,
    /// Beginning a transaction. Until the client begins the next one, its sends belong to this transaction.
    Begin = 13,
    /// Committing the client's transaction. All its records and offsets are stored before.
    Commit = 14,
    /// Aborting the client's transaction.
    Abort = 15,
    /// Committing an offset of a group with the client's transaction, because it has processed the records of
    /// `partition` from the offset `aux` on, before `offset`. `value` is the number of the group.
    TransactionOffsets = 16,
    /// Reading the committed `offset` of a group for `partition` at the end of the run; -1 if there is none. `value` is
    /// the number of the group.
    CommittedOffset = 17,
    /// Acquiring records as a worker of the one share group that reads `partition` (ShareFetch). The request has one
    /// event, and the response one for each acquired range, with an entry for each record. There `sequence` is the
    /// delivery count, `aux` the time in ns for which the lock lasts at least, and `leader_epoch` the epoch in which
    /// the broker led the partition before the request.
    Acquire = 18,
    /// Acknowledging records that the worker has acquired in its present share session. `aux` is one of
    /// [`acknowledge_types`]. The request and the result are both followed by an entry for each record.
    Acknowledge = 19,
    /// Ending the worker's share session, by a request or by closing the connection, which releases its records.
    EndSession = 20,
    /// Reading the dead letters that stem from `partition`, when its share group has reached the end of the log. Each
    /// has an entry with the offset of the original record, and with the value [`MARKER`] if it has no copy of it.
    DeadLetters = 21,
}

/// Kafka's numbers for the ways in which a worker acknowledges a record (KIP-932).
pub mod acknowledge_types {
    /// The worker has processed the record.
    pub const ACCEPT: i8 = 1;
    /// The record is to be delivered again.
    pub const RELEASE: i8 = 2;
    /// The record can't be processed, and becomes a dead letter.
    pub const REJECT: i8 = 3;
}

/// The phase of a recorded operation: its beginning, or its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Phase {
    /// The operation begins: the client sends its request.
    Invoke = 1,
    /// The operation succeeded, as the broker's response says.
    Ok = 2,
    /// The operation failed and has no effect, now or later.
    Fail = 3,
    /// The result is unknown: the operation may have taken effect, or may do so later.
    Info = 4,
}

/// Bits for the field `flags` of a recorded event, which give details of a client's request or of its response.
pub mod flags {
    /// The client sent a batch with `acks=all`, so that all replicas had to acknowledge it.
    pub const ACKS_ALL: u8 = 1;
    /// The consumer has chosen a new position, so this poll need not continue its last one.
    pub const RESET: u8 = 2;
    /// The client dropped a batch of the response because its checksum was wrong; `offset` is the batch's base offset.
    pub const BAD_CHECKSUM: u8 = 4;
    /// The consumer reads only committed records (`isolation.level=read_committed`).
    pub const READ_COMMITTED: u8 = 8;
    /// After its response to a worker, the broker still led the partition in the epoch from before the request.
    pub const SAME_EPOCH: u8 = 16;
    /// The partition of a final read is compacted, so that any record may be missing.
    pub const COMPACTED: u8 = 32;
}

/// The value of an entry that stands for a transaction's marker. Clients that read all records of a partition list the
/// markers too.
pub const MARKER: u64 = u64::MAX - 1;

/// A recorded event: the start or the result of a client's operation or of a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Event {
    /// The time of the event, in ns on a clock that all clients of a run share.
    pub time_ns: u64,
    /// The operation or fault that the event belongs to.
    pub kind: Kind,
    /// The phase of the operation: its beginning, or the kind of its result.
    pub phase: Phase,
    /// The number of the client that made the request.
    pub client: u16,
    /// The number of the operation among those of its client. The result has the same number as the start of the
    /// operation.
    pub operation: u32,
    /// The number that stands for the partition of the operation in recorded events. The partitions of a topic that was
    /// deleted and created again get new numbers.
    pub partition: u32,
    /// An offset that the operation requests or returns. Its meaning depends on the [`Kind`] of the operation; -1
    /// without one.
    pub offset: i64,
    /// The identity of a record: the number of the client that sent it in the upper 16 bits, and the record's number
    /// among those of the client in the lower 48. Each record is sent in one operation only. The response to a lookup
    /// by timestamp has the timestamp of the found record here.
    pub value: u64,
    /// An additional number of the operation, such as a timestamp. Its meaning depends on the [`Kind`] of the
    /// operation; -1 without one.
    pub aux: i64,
    /// The sequence number of the first record in a batch of an idempotent producer, or the delivery count of acquired
    /// records; else -1.
    pub sequence: i32,
    /// The partition's leader epoch in the response, else -1.
    pub leader_epoch: i32,
    /// The number of records that the client sends or gets in the operation.
    pub count: u32,
    /// Kafka's error code in the response; 0 without an error.
    pub error: i16,
    /// The number of the broker that got the request: 0 for the first one, and one more after each start.
    pub incarnation: u16,
    /// The epoch of the producer's id in a send, else -1.
    pub producer_epoch: i16,
    /// The details of the operation, as bits from [`flags`].
    pub flags: u8,
}

impl Event {
    /// Returns an event with only its kind and phase set. Fields for which -1 means "none" are -1.
    pub const fn new(kind: Kind, phase: Phase) -> Event {
        Event {
            time_ns: 0,
            kind,
            phase,
            client: 0,
            operation: 0,
            partition: 0,
            offset: -1,
            value: 0,
            aux: -1,
            sequence: -1,
            leader_epoch: -1,
            count: 0,
            error: 0,
            incarnation: 0,
            producer_epoch: -1,
            flags: 0,
        }
    }

    /// Returns the number of entries, one for each record, that follow the event in the client's file.
    pub fn entries(&self) -> usize {
        let lists = match self.kind {
            Kind::Send => self.phase == Phase::Invoke,
            Kind::Poll | Kind::FinalRead | Kind::Acquire | Kind::DeadLetters => self.phase == Phase::Ok,
            Kind::Acknowledge => true,
            _ => false,
        };
        if lists { self.count as usize } else { 0 }
    }

    /// Returns true if the event has the bit `flag` of [`flags`].
    pub fn has(&self, flag: u8) -> bool {
        self.flags & flag != 0
    }

    /// Returns the event as the bytes that a client writes to its file.
    pub fn encode(&self) -> [u8; EVENT_LEN] {
        let mut bytes = [0; EVENT_LEN];
        bytes[..8].copy_from_slice(&self.time_ns.to_le_bytes());
        bytes[8..16].copy_from_slice(&self.value.to_le_bytes());
        bytes[16..24].copy_from_slice(&self.offset.to_le_bytes());
        bytes[24..32].copy_from_slice(&self.aux.to_le_bytes());
        bytes[32..36].copy_from_slice(&self.operation.to_le_bytes());
        bytes[36..40].copy_from_slice(&self.partition.to_le_bytes());
        bytes[40..44].copy_from_slice(&self.sequence.to_le_bytes());
        bytes[44..48].copy_from_slice(&self.leader_epoch.to_le_bytes());
        bytes[48..52].copy_from_slice(&self.count.to_le_bytes());
        bytes[52..54].copy_from_slice(&self.client.to_le_bytes());
        bytes[54..56].copy_from_slice(&self.error.to_le_bytes());
        bytes[56..58].copy_from_slice(&self.incarnation.to_le_bytes());
        bytes[58..60].copy_from_slice(&self.producer_epoch.to_le_bytes());
        bytes[60..].copy_from_slice(&[self.kind as u8, self.phase as u8, self.flags, VERSION]);
        bytes
    }

    /// Decodes an event. Returns `None` if the version, the kind or the phase is unknown.
    pub fn decode(bytes: &[u8; EVENT_LEN]) -> Option<Event> {
        if bytes[63] != VERSION {
            return None;
        }
        Some(Event {
            time_ns: u64::from_le_bytes(part(bytes, 0)),
            value: u64::from_le_bytes(part(bytes, 8)),
            offset: i64::from_le_bytes(part(bytes, 16)),
            aux: i64::from_le_bytes(part(bytes, 24)),
            operation: u32::from_le_bytes(part(bytes, 32)),
            partition: u32::from_le_bytes(part(bytes, 36)),
            sequence: i32::from_le_bytes(part(bytes, 40)),
            leader_epoch: i32::from_le_bytes(part(bytes, 44)),
            count: u32::from_le_bytes(part(bytes, 48)),
            client: u16::from_le_bytes(part(bytes, 52)),
            error: i16::from_le_bytes(part(bytes, 54)),
            incarnation: u16::from_le_bytes(part(bytes, 56)),
            producer_epoch: i16::from_le_bytes(part(bytes, 58)),
            kind: kind(bytes[60])?,
            phase: phase(bytes[61])?,
            flags: bytes[62],
        })
    }
}

/// The description of one record that a client sent or read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The record's offset; in a send, its position in the batch.
    pub offset: i64,
    /// The identity of the record: the number of the client that sent it in the upper 16 bits, and the record's number
    /// among those of the client in the lower 48.
    pub value: u64,
    /// The record's timestamp, in ms since the Unix epoch.
    pub timestamp: i64,
    /// A checksum of key, value, headers, timestamp and topic, which the client computes from the record that it sent
    /// or received.
    pub checksum: u32,
    /// A hash that the client computes from the record's own content: the topic, the partition, the client and the
    /// number that the content names. It differs if the broker returns another record.
    pub identity: u32,
}

impl Entry {
    /// Returns the entry, the description of one record, as the bytes that a client writes to its file.
    pub fn encode(&self) -> [u8; ENTRY_LEN] {
        let mut bytes = [0; ENTRY_LEN];
        bytes[..8].copy_from_slice(&self.offset.to_le_bytes());
        bytes[8..16].copy_from_slice(&self.value.to_le_bytes());
        bytes[16..24].copy_from_slice(&self.timestamp.to_le_bytes());
        bytes[24..28].copy_from_slice(&self.checksum.to_le_bytes());
        bytes[28..].copy_from_slice(&self.identity.to_le_bytes());
        bytes
    }

    /// Decodes an entry, the description of one record, from the bytes that a client wrote to its file.
    pub fn decode(bytes: &[u8; ENTRY_LEN]) -> Entry {
        Entry {
            offset: i64::from_le_bytes(part(bytes, 0)),
            value: u64::from_le_bytes(part(bytes, 8)),
            timestamp: i64::from_le_bytes(part(bytes, 16)),
            checksum: u32::from_le_bytes(part(bytes, 24)),
            identity: u32::from_le_bytes(part(bytes, 28)),
        }
    }
}

/// Returns the number of the client that sent the record with the identity `value`.
pub fn client_of(value: u64) -> u16 {
    (value >> 48) as u16
}

/// Returns the record's number among those of its client. `value` is the identity of the record.
pub fn counter_of(value: u64) -> u64 {
    value & 0xffff_ffff_ffff
}

/// Returns the identity of record number `counter` of a client. The counter has 48 bits.
pub fn value_of(client: u16, counter: u64) -> u64 {
    u64::from(client) << 48 | counter
}

fn part<const N: usize, const M: usize>(bytes: &[u8; M], at: usize) -> [u8; N] {
    std::array::from_fn(|index| bytes[at + index])
}

fn kind(byte: u8) -> Option<Kind> {
    use Kind::*;
    let all = [
        Send,
        Poll,
        ListOffsets,
        DeleteRecords,
        DeleteTopic,
        CreateTopic,
        Metadata,
        Start,
        Kill,
        PowerCut,
        Fault,
        FinalRead,
        Begin,
        Commit,
        Abort,
        TransactionOffsets,
        CommittedOffset,
        Acquire,
        Acknowledge,
        EndSession,
        DeadLetters,
    ];
    all.into_iter().find(|kind| *kind as u8 == byte)
}

fn phase(byte: u8) -> Option<Phase> {
    [Phase::Invoke, Phase::Ok, Phase::Fail, Phase::Info].into_iter().find(|phase| *phase as u8 == byte)
}
