//! The bytes of a segment that may be sent unseen, because this process has written or verified them lately (ADR 49).

use std::ops::Range;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;

use parking_lot::Mutex;
use rangemap::RangeMap;

/// The trusted positions in a segment's file. Each one stays trusted until the second call of [`TrustedBytes::age`].
#[derive(Debug)]
pub(crate) struct TrustedBytes {
    /// The position from which on all bytes were written lately. Readers at the end of the log load only this.
    written_from: AtomicU32,
    history: Mutex<History>,
}

#[derive(Debug, Default)]
struct History {
    /// The verified positions; `true` for those that were verified since the last aging.
    verified: RangeMap<u32, bool>,
    size_at_aging: u32,
}

impl Default for TrustedBytes {
    fn default() -> TrustedBytes {
        TrustedBytes { written_from: AtomicU32::new(u32::MAX), history: Mutex::default() }
    }
}

impl TrustedBytes {
    /// Returns the end of the trusted bytes that begin at `position`; `u32::MAX` if all from there on are trusted.
    #[inline]
    pub(crate) fn end_from(&self, position: u32) -> u32 {
        let written_from = self.written_from.load(Relaxed);
        if position >= written_from {
            return u32::MAX;
        }
        let (history, mut end) = (self.history.lock(), position);
        while let Some((verified, _)) = history.verified.get_key_value(&end) {
            end = verified.end;
        }
        if end >= written_from { u32::MAX } else { end }
    }

    /// Trusts only the bytes that are appended from now on, to a segment of `size` bytes.
    pub(crate) fn begin_appends(&self, size: u32) {
        *self.history.lock() = History { size_at_aging: size, ..History::default() };
        self.written_from.store(size, Relaxed);
    }

    /// Trusts `bytes`, which are whole batches that have just been verified.
    pub(crate) fn add(&self, bytes: &Range<u32>) {
        self.history.lock().verified.insert(bytes.clone(), true);
    }

    /// Stops trusting `bytes`, and the written bytes in front of them.
    pub(crate) fn remove(&self, bytes: Range<u32>) {
        assert!(!bytes.is_empty(), "only bytes lose their trust");
        self.written_from.fetch_max(bytes.end, Relaxed);
        self.history.lock().verified.remove(bytes);
    }

    /// Stops trusting the bytes that were written or verified before the last call. The segment has `size` bytes now.
    pub(crate) fn age(&self, size: u32) {
        let mut history = self.history.lock();
        let recent = history.verified.iter().filter(|(_, is_recent)| **is_recent);
        history.verified = recent.map(|(bytes, _)| (bytes.clone(), false)).collect();
        self.written_from.fetch_max(std::mem::replace(&mut history.size_at_aging, size), Relaxed);
    }
}
