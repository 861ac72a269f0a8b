//! Verifies batches before a client gets them, unless their bytes are trusted (ADR 49).
//!
//! A batch is intact by the rules of [`find_batches_until`], which the scrubber follows too. So the scrubber marks what
//! a reader refuses. No checksum covers the offset of a batch, so a verification begins at a batch whose offset the
//! index or an earlier read has confirmed.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use rangemap::RangeSet;
use record::Offset;
use record::planted::{self, Bug};

use crate::files::bad_sectors::BadSectorReader;
use crate::files::offset_gaps;
use crate::files::open_files::ReadMode;
use crate::log_position::LogPosition;
use crate::read_error::ReadError;
use crate::segment::Segment;
use crate::segment::batch_scan::find_batches_until;

/// The largest number of bytes for which a read asks the page cache before it knows where its batches end.
const FIRST_PROBE_BYTES_MAX: u32 = 1 << 20;
/// The distance up to which the kernel may read ahead. Linux has two windows of at most `read_ahead_kb`.
const READ_AHEAD_BYTES_MAX: u32 = 32 << 20;
/// The smallest number of bytes to verify at once, so that a reader of single records seldom leaves its event loop.
const VERIFIED_BYTES_MIN: u32 = 128 << 10;

/// The batches whose checksums and offsets a read verifies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verification {
    /// The caller needs only headers, or verifies the batches itself.
    None,
    /// All that this process has not written or verified lately, or that have left the page cache since.
    Untrusted,
    /// All, because a client has got damaged bytes from there.
    All,
}

/// The verification of one read in one segment.
pub(super) struct Verifier<'s> {
    segment: &'s Segment,
    /// The size of the segment in bytes, and the offset at which it ends.
    size: u32,
    end: Offset,
    scope: Verification,
    mode: ReadMode,
    /// The bytes for which this read has asked the page cache.
    probed: Range<u32>,
}

impl<'s> Verifier<'s> {
    /// Prepares a read in the first of `segments`, which are the last ones of a log that ends at `log_end`.
    #[inline]
    pub(super) fn new(segments: &'s [Arc<Segment>], log_end: LogPosition, scope: Verification, mode: ReadMode) -> Self {
        let (segment, end) = (&*segments[0], segments.get(1).map_or(log_end.offset, |next| next.base_offset));
        let (size, end) = (segment.bytes_before(log_end), end.min(log_end.offset));
        Verifier { segment, size, end, scope, mode, probed: 0..0 }
    }

    /// Must be called before the read looks at a header at `position`. That makes the kernel read ahead, and then
    /// nothing shows that the bytes have come from the disk.
    #[inline]
    pub(super) fn prepare(&mut self, position: u32, max_bytes: u32) -> io::Result<()> {
        self.probe(position..position.saturating_add(max_bytes.clamp(1, FIRST_PROBE_BYTES_MAX)))
    }

    /// Returns the end of the intact bytes from the start of `wanted`, which is at most the end of `wanted`. The offset
    /// of the batch at the position `confirmed` is right, and no known damage lies between there and that end.
    ///
    /// # Errors
    /// [`ReadError::NotCached`] if bytes must be verified, and the read may not block.
    #[inline]
    pub(super) fn intact_end(&mut self, confirmed: u32, wanted: Range<u32>) -> Result<u32, ReadError> {
        assert!(confirmed <= wanted.start, "a verification begins at or before its first batch");
        let segment = self.segment;
        self.probe(wanted.clone()).map_err(|error| segment.read_error(error))?;
        if self.trusted_end(wanted.start) >= wanted.end {
            return Ok(wanted.end);
        }
        if self.mode == ReadMode::CachedOnly {
            return Err(ReadError::NotCached);
        }
        // Readers of the same bytes wait here for the first one, and then find them trusted.
        let _alone = segment.verifying.lock();
        let intact = self.verify(confirmed..wanted.end).map_err(|error| segment.read_error(error))?;
        Ok(intact.get(&wanted.start).map_or(wanted.start, |intact| intact.end.min(wanted.end)))
    }

    fn trusted_end(&self, position: u32) -> u32 {
        match self.scope {
            Verification::None => u32::MAX,
            _ if planted::is(Bug::ReadsAreNotVerified) => u32::MAX,
            Verification::Untrusted => self.segment.trusted.end_from(position),
            Verification::All => position,
        }
    }

    /// Withdraws the trust from `bytes` if a part has left the page cache, and from those that the kernel reads ahead.
    #[inline]
    fn probe(&mut self, bytes: Range<u32>) -> io::Result<()> {
        let start = if self.probed.contains(&bytes.start) { self.probed.end } else { bytes.start };
        let end = bytes.end.min(self.size);
        if self.scope == Verification::None || start >= end {
            return Ok(());
        }
        self.probed = bytes.start..end;
        if self.segment.is_evicted(start..end, self.mode)? {
            self.segment.trusted.remove(start..end.saturating_add(READ_AHEAD_BYTES_MAX).min(self.size));
        }
        Ok(())
    }

    /// Returns the intact parts of `bytes`, which begin with a batch whose offset is right. Trusts them from now on.
    #[cold]
    fn verify(&self, bytes: Range<u32>) -> io::Result<RangeSet<u32>> {
        let segment = self.segment;
        // Known damage may be unreadable.
        let damage = segment.damage().iter().map(|damage| damage.position).find(|at| *at > bytes.start);
        let len = damage.unwrap_or(u32::MAX).min(self.size);
        let (start, offset) = self.first_untrusted(&bytes, len);
        let mut intact = RangeSet::new();
        if start < bytes.end {
            let until = bytes.end.max(start.saturating_add(VERIFIED_BYTES_MIN)).min(len);
            intact = self.read_batches(start..until, len, offset)?;
        }
        intact.extend(Some(bytes.start..start).filter(|trusted| !trusted.is_empty()));
        Ok(intact)
    }

    /// Returns the position of the first batch in `bytes` that is not trusted, and the lowest offset that it may have.
    fn first_untrusted(&self, bytes: &Range<u32>, len: u32) -> (u32, Offset) {
        let (trusted_end, mut scan) = (self.trusted_end(bytes.start), self.segment.scan(bytes.start, len));
        let (mut position, mut offset) = (bytes.start, self.segment.base_offset);
        // The verification meets an error of the scan again.
        while position < bytes.end
            && let Ok(Some(batch)) = scan.next()
        {
            if batch.end() > trusted_end {
                let is_confirmed = position == bytes.start && position > 0;
                return (position, if is_confirmed { batch.header.base_offset } else { offset });
            }
            (position, offset) = (batch.end(), batch.header.next_offset());
        }
        (position, offset)
    }

    /// Reads the batches that begin within `bytes` and end within `len`. Trusts the intact ones, and returns them.
    fn read_batches(&self, bytes: Range<u32>, len: u32, first: Offset) -> io::Result<RangeSet<u32>> {
        let (segment, file) = (self.segment, self.segment.log()?);
        let source = BadSectorReader { read: &|buffer, at| file.read_exact_at(buffer, at), pace: &|_| Ok(()) };
        let has_gaps = offset_gaps::are_allowed(segment.files().disk(), segment.files().dir())?;
        let found = find_batches_until(&source, bytes.clone(), len, first..self.end, has_gaps)?;
        if found.end < bytes.end || !found.damage.is_empty() {
            segment.suspect();
        }
        let mut intact = RangeSet::from_iter(Some(bytes.start..found.end).filter(|all| !all.is_empty()));
        found.damage.into_iter().for_each(|damage| intact.remove(damage.bytes));
        intact.iter().for_each(|batches| segment.trusted.add(batches));
        Ok(intact)
    }
}
