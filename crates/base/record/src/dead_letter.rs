//! The header by which a dead letter without a copy identifies its job.

use crate::{Crc32c, Timestamp};

/// The key of the header, whose value is the [`job_checksum`] of the job, or [`NO_JOB`]. Apache Kafka writes none.
pub const CHECKSUM_HEADER: &[u8] = b"__dlq.errors.ottla.checksum";
/// The value of [`CHECKSUM_HEADER`] for a job that was deleted before its letter was written. It matches no record.
pub const NO_JOB: &str = "none";

/// Returns the checksum of a record. It covers only what stays the same in an undeleted, restored or mirrored topic.
pub fn job_checksum(timestamp: Timestamp, key: Option<&[u8]>, value: Option<&[u8]>) -> String {
    let mut crc = Crc32c::default();
    crc.add(&timestamp.0.to_be_bytes());
    for part in [key, value] {
        let len = part.map_or(u64::MAX, |bytes| bytes.len() as u64);
        crc.add(&len.to_be_bytes());
        crc.add(part.unwrap_or_default());
    }
    format!("{:08x}", crc.value())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn records_that_differ_in_one_part_have_other_checksums() {
        let checksums = BTreeSet::from([
            job_checksum(Timestamp(1), Some(b"a"), Some(b"b")),
            job_checksum(Timestamp(2), Some(b"a"), Some(b"b")),
            job_checksum(Timestamp(1), Some(b"ab"), Some(b"")),
            job_checksum(Timestamp(1), Some(b"ab"), None),
            job_checksum(Timestamp(1), None, Some(b"ab")),
        ]);
        assert_eq!(checksums.len(), 5);
    }
}
