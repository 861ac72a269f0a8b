//! The file `.ottla-clock`: the time that the last process believed. Without it a restart would hide a jump of the
//! clock.
//!
//! The file has a CRC-32C in hex, then the text of a [`ClockNote`]. It is not synced: after a power failure the machine
//! has started over, and the note then only tells about the length of the stop.

use std::io;

use host::ClockNote;

use super::LogDir;
use crate::files::{self, Durable, checkpoint};

const CLOCK: &str = ".ottla-clock";

impl LogDir {
    /// Returns the note about the clock; `None` if the file is missing, damaged or unreadable.
    pub fn clock_note(&self) -> Option<ClockNote> {
        let bytes = files::read_if_there(self.disk(), &self.path().join(CLOCK)).ok()??;
        ClockNote::parse(str::from_utf8(checkpoint::without_checksum(&bytes)?).ok()?)
    }

    /// Stores `note`, unless the stored one tells as much.
    pub fn store_clock_note(&self, note: &ClockNote) -> io::Result<()> {
        if self.failed() || self.clock_note().is_some_and(|stored| !note.outdates(&stored)) {
            return Ok(());
        }
        let text = checkpoint::with_checksum(note.to_string().as_bytes());
        self.watch(files::replace(self.disk(), &self.path().join(CLOCK), &text, Durable::No))
    }
}
