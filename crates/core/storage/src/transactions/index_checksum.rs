//! The note beside the index of a segment's aborted transactions. By the note a start sees whether the index is whole:
//! a missing index looks like that of a segment without aborted transactions.
//!
//! ```text
//! <base offset>.aborted   1f0c33a9         CRC-32C of everything below, in hex
//!                         0                the version of the format
//!                         1                the number of lines that follow
//!                         2 2774127263     a number of entries at the start of the index, and their checksum
//! ```
//!
//! A second line `0 0` says that the index is *doubtful*: it was rebuilt from damaged batches, so it may lack aborts or
//! include committed transactions.
//!
//! A note is written when its segment is sealed, with each snapshot of the producers, and when the log is closed. It is
//! not synced. If it contradicts the index, the batches decide, so a wrong note costs only time. Without a note the
//! index counts as whole: Apache Kafka and earlier versions write none.

use record::crc32c;

use crate::files::checkpoint;

/// The number of entries at the start of an index of aborted transactions, and their checksum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TxnIndexChecksum {
    pub(crate) entries: u32,
    /// The CRC-32C of the CRC-32Cs of the entries' pieces, each of [`PIECE_BYTES`].
    pub(crate) checksum: u32,
    pub(crate) is_doubtful: bool,
}

/// The number of bytes of an index whose checksum is computed at a time, so that a long index is never in memory as a
/// whole.
pub(crate) const PIECE_BYTES: usize = 1 << 16;

impl TxnIndexChecksum {
    /// Returns the note for an index with `entries` entries, which are encoded in `bytes`.
    pub(crate) fn of(entries: usize, bytes: &[u8]) -> TxnIndexChecksum {
        let sums: Vec<u8> = bytes.chunks(PIECE_BYTES).flat_map(|piece| crc32c(piece).to_be_bytes()).collect();
        TxnIndexChecksum {
            entries: u32::try_from(entries).unwrap_or(u32::MAX),
            checksum: crc32c(&sums),
            is_doubtful: false,
        }
    }

    /// Returns the content of the file with this note.
    pub(crate) fn encode(self) -> Vec<u8> {
        let mut lines = vec![format!("{} {}", self.entries, self.checksum)];
        lines.extend(self.is_doubtful.then(|| "0 0".to_owned()));
        checkpoint::with_checksum(&checkpoint::encode(lines.iter()))
    }

    /// Returns the note in a file, or `None` if the file is damaged.
    pub(crate) fn decode(bytes: &[u8]) -> Option<TxnIndexChecksum> {
        let lines = checkpoint::decode(checkpoint::without_checksum(bytes)?, |line| {
            let (entries, checksum) = line.split_once(' ')?;
            checkpoint::number(entries).zip(checkpoint::number(checksum))
        })?;
        lines.first().map(|&(entries, checksum)| TxnIndexChecksum { entries, checksum, is_doubtful: lines.len() > 1 })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_damaged_note_counts_as_none() {
        let note = TxnIndexChecksum::of(2, &[7; 68]);
        let bytes = note.encode();
        assert_eq!(TxnIndexChecksum::decode(&bytes), Some(note));
        for bit in 0..bytes.len() * 8 {
            let mut damaged = bytes.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(TxnIndexChecksum::decode(&damaged), None, "bit {bit}");
        }
        assert_eq!(TxnIndexChecksum::decode(b""), None);
    }
}
