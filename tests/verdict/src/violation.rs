//! The violations that the checks report, and their classes.

use std::fmt;

/// The kinds of violations that [`judge`](crate::judge()) finds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ViolationClass {
    /// The recorded requests and responses contradict themselves, which is a bug of the test's clients, not of the
    /// broker.
    BadLedger,
    /// Two different records were found at one offset.
    InconsistentOffsets,
    /// One record was found at two offsets.
    Duplicate,
    /// An acknowledged record is missing at the end of the run.
    LostWrite,
    /// A record that a client has read is missing later.
    UnstableRead,
    /// A power cut lost a record, but not a later one of the same partition.
    HoleAfterCut,
    /// An offset between two records has no record at the end of the run.
    Gap,
    /// Records are missing at the start of a log although no client deleted them.
    UnaskedDeletion,
    /// The broker returned a record after its deletion.
    DeletedServed,
    /// A client has read a record although the broker had refused it.
    FailedWriteRead,
    /// A client has read a record that no client sent.
    Phantom,
    /// A client has read a record in another partition than the one to which the record was sent.
    Misrouted,
    /// A client has read a record with another checksum, identity or timestamp than it was sent with.
    Corrupt,
    /// The broker returned a batch with a wrong checksum.
    BadChecksum,
    /// A poll left out the record that comes next in the partition.
    PollSkip,
    /// A poll returned records out of order, or again.
    PollNonmonotonic,
    /// The records of a producer are stored in another order than it sent them.
    SendReordered,
    /// A record has a lower offset than one that was acknowledged before the record was sent.
    RealTime,
    /// The broker reported a lower log end offset than before, or one below a record that was already acknowledged.
    EndWentBack,
    /// The broker reported a lower log start offset than before.
    StartWentBack,
    /// The broker reported a lower leader epoch than before.
    EpochWentBack,
    /// A lookup by timestamp (ListOffsets) returned the wrong record.
    WrongLookup,
    /// A partition with acknowledged records was not read at the end of the run.
    Unread,
    /// A client completed no operation in time after the last fault.
    Stuck,
    /// A consumer of committed records has read a record of a transaction that was not committed.
    AbortedRead,
    /// A consumer of committed records has read a record before its transaction was to be committed.
    EarlyRead,
    /// At the end of the run, only a part of a transaction's records and offsets counts.
    TornTransaction,
    /// At the end of the run, consumers get no record of a transaction whose commit was confirmed.
    LostTransaction,
    /// Two committed transactions have processed the same record for the same group.
    ProcessedTwice,
    /// A group went on behind a record that no committed transaction has processed.
    NeverProcessed,
    /// At the end of the run, a transaction still holds back the last stable offset.
    HeldBack,
    /// Two workers of a share group held one record at the same time, within one leader epoch.
    HeldTwice,
    /// The delivery count of a record did not rise from one delivery to the next, within one leader epoch.
    WrongDeliveryCount,
    /// A worker got a record although the broker had confirmed its acceptance or its rejection.
    Redelivered,
    /// A share group went past a record that no worker has accepted, and that is no dead letter.
    Unfinished,
    /// A record is a dead letter although the worker that held it has accepted it.
    NeedlessDeadLetter,
}

impl fmt::Display for ViolationClass {
    /// Writes the class in lower case with hyphens, such as `lost-write`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, letter) in format!("{self:?}").char_indices() {
            if letter.is_uppercase() && index > 0 {
                f.write_str("-")?;
            }
            write!(f, "{}", letter.to_ascii_lowercase())?;
        }
        Ok(())
    }
}

/// A contradiction between the clients' requests and responses and the rules of a log, such as a lost record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The kind of the violation, such as a lost record.
    pub class: ViolationClass,
    /// The number that stands for the violation's partition in the recorded requests and responses.
    pub partition: u32,
    /// The offset at which the rule is violated; -1 without one.
    pub offset: i64,
    /// The identity of the record that violates the rule; 0 without one.
    pub value: u64,
    /// A description of the violation for people.
    pub what: String,
}

impl Violation {
    pub(crate) fn new(class: ViolationClass, partition: u32, offset: i64, value: u64, what: String) -> Violation {
        Violation { class, partition, offset, value, what }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Violation { class, partition, offset, what, .. } = self;
        write!(f, "{class}: partition {}/{} offset {offset}: {what}", partition >> 16, partition & 0xffff)
    }
}
