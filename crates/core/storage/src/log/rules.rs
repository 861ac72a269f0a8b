//! The rules that hold for a log between any two of its steps.
//! They are checked after an opening, an append, a flush, and a truncation within the log.

use std::fmt;

use record::invariant;

use super::writer::Log;

impl Log {
    /// Checks that the offsets of the log, of its readers and of its leader epochs agree. Takes constant time.
    pub(super) fn check_rules(&self) {
        // Only a broken rule needs the name, which costs more to find than all these checks.
        let name = fmt::from_fn(|out| out.write_str(self.name()));
        let end = self.active.end(self.next_offset);
        let (start, durable) = (self.shared.log_start_offset(), self.shared.durable_end.load().offset);
        invariant!(start <= end.offset, "{name} starts at {start}, which is not behind its end {}", end.offset);
        invariant!(durable <= end.offset, "the durable end {durable} of {name} is not behind its end {}", end.offset);
        invariant!(end.segment <= end.offset, "the active segment of {name} begins within the log");
        invariant!(self.shared.end.load().offset == end.offset, "the readers of {name} know its end {}", end.offset);
        let last_epoch = self.epochs.starts().last();
        invariant!(
            last_epoch.is_none_or(|last| last.start_offset <= end.offset),
            "the last leader epoch of {name} begins within the log"
        );
        debug_assert!(self.shared.segments.load().all().last().is_some_and(|last| last.base_offset == end.segment));
    }
}
