//! The guarantees against which a history is checked: the records that a power cut, retention or damage may remove.

/// The guarantee that a broker gives for a power cut: the records that it may lose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Durability {
    /// A power cut may lose no record that was acknowledged or read.
    Synced,
    /// A power cut may lose records at the end of each partition, but never one before a record that stays.
    PageCache,
}

/// The damage that a test caused on purpose in the broker's files, and the records that may be missing because of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
    /// The test damaged no bytes.
    None,
    /// One batch is damaged, so that its records, `first..next` of a partition, may be missing.
    Batch {
        /// The number that stands for the damaged batch's partition in the recorded requests and responses.
        partition: u32,
        /// The offset of the damaged batch's first record.
        first: i64,
        /// The offset after the damaged batch's last record.
        next: i64,
    },
    /// Damaged bytes that no checksum covers, so that any record of one partition may be missing.
    Unprotected {
        /// The number that stands for the damaged partition in the recorded requests and responses.
        partition: u32,
    },
}

impl Damage {
    /// Returns true if the test damaged bytes of the partition with the number `of`.
    pub(crate) fn is_in(self, of: u32) -> bool {
        match self {
            Damage::None => false,
            Damage::Batch { partition, .. } | Damage::Unprotected { partition } => partition == of,
        }
    }

    /// Returns true if the damage may explain why a record of the partition `of` is missing. `offset` is the offset of
    /// the missing record, or -1 if it is unknown.
    pub(crate) fn explains(self, of: u32, offset: i64) -> bool {
        let within = match self {
            Damage::Batch { first, next, .. } => offset < 0 || (first..next).contains(&offset),
            _ => true,
        };
        self.is_in(of) && within
    }

    /// Returns the first of the offsets `from..to` of the partition `of` whose absence the damage doesn't explain.
    pub(crate) fn unexplained(self, of: u32, from: i64, to: i64) -> Option<i64> {
        let from = match self {
            Damage::Batch { next, .. } if self.explains(of, from) => next,
            Damage::Unprotected { .. } if self.is_in(of) => to,
            _ => from,
        };
        (from < to).then_some(from)
    }
}

/// The guarantees of the broker against which [`judge`](crate::judge()) checks a history: the records that may be
/// missing, and the time within which clients must get responses.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// The records that a power cut may lose without a violation.
    pub durability: Durability,
    /// True if retention may delete old records, so that they may be missing.
    pub retention: bool,
    /// True if a record that a client has read after one power cut must survive the next one.
    pub recovered_is_durable: bool,
    /// The damage that a test did to the broker's files before it read all partitions at the end, while no broker ran.
    pub damage: Damage,
    /// The time after the last fault or start within which every client must complete an operation, in ns; `None` for
    /// no limit.
    pub progress_within_ns: Option<u64>,
}

impl Default for Options {
    /// Returns the strictest options: no record may be lost. Clients have no time limit.
    fn default() -> Options {
        Options {
            durability: Durability::Synced,
            retention: false,
            recovered_is_durable: false,
            damage: Damage::None,
            progress_within_ns: None,
        }
    }
}
