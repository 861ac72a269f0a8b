//! The unexpected lengths that readers have found a segment's file to have, so that each is examined only once.

use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;

/// No file of batches is as long as this.
const NO_LENGTH: u32 = u32::MAX;

#[derive(Debug)]
pub(super) struct ExaminedLengths {
    /// The last length with which the file was the right one, even if it had lost or gained bytes at its end.
    harmless: AtomicU32,
    /// The length of the file while it is another version. That is no lasting mark, because somebody may be in the
    /// middle of copying the right file.
    refused: AtomicU32,
}

impl Default for ExaminedLengths {
    fn default() -> ExaminedLengths {
        ExaminedLengths { harmless: AtomicU32::new(NO_LENGTH), refused: AtomicU32::new(NO_LENGTH) }
    }
}

impl ExaminedLengths {
    /// Returns whether a file of `len` bytes is another version; `None` if nobody has examined one.
    pub(super) fn is_other_version(&self, len: u32) -> Option<bool> {
        if len == self.refused.load(Relaxed) {
            Some(true)
        } else {
            (len == self.harmless.load(Relaxed)).then_some(false)
        }
    }

    pub(super) fn note_refused(&self, len: u32) {
        self.refused.store(len, Relaxed);
    }

    pub(super) fn note_accepted(&self, len: u32) {
        // A store on each read would move the cache line between the cores that read this file.
        if self.is_refused() || len != self.harmless.load(Relaxed) {
            self.harmless.store(len, Relaxed);
            self.refused.store(NO_LENGTH, Relaxed);
        }
    }

    /// Returns whether the last reader has found another version of the file.
    pub(super) fn is_refused(&self) -> bool {
        self.refused.load(Relaxed) != NO_LENGTH
    }
}
