//! The verdict on a history of requests and responses, and the function that runs the checks.

use std::collections::BTreeMap;
use std::{fmt, io};

use crate::history::{History, HistoryCounts};
use crate::{Ledger, Options, Violation, ViolationClass, checks, violation_context};

/// The result of [`judge`]: the violations in a history, and its size.
pub struct Verdict {
    /// The first violation of each class, and the number of violations of that class.
    pub found: BTreeMap<ViolationClass, (Violation, u64)>,
    /// The size of the history that was checked: its events, records and faults.
    pub counts: HistoryCounts,
    /// The events around the first violation, one a line; empty without a violation.
    pub around: String,
}

impl Verdict {
    /// Returns true if the history has no violation.
    pub fn is_valid(&self) -> bool {
        self.found.is_empty()
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let HistoryCounts { events, sent, acked, read, lost_to_cuts, faults, transactions, committed, .. } =
            self.counts;
        let word = if self.is_valid() { "valid" } else { "INVALID" };
        write!(
            f,
            "{word}: {events} events, {sent} records sent, {acked} acknowledged, {read} read, {faults} kills and cuts, \
             {lost_to_cuts} lost to cuts"
        )?;
        if transactions > 0 {
            write!(f, ", {committed} of {transactions} transactions committed")?;
        }
        let HistoryCounts { delivered, accepted, dead_letters, .. } = self.counts;
        if delivered > 0 {
            write!(f, ", {delivered} deliveries, {accepted} records accepted, {dead_letters} dead letters")?;
        }
        writeln!(f)?;
        for (violation, times) in self.found.values() {
            writeln!(f, "{violation} ({times} of this class)")?;
        }
        f.write_str(&self.around)
    }
}

/// Checks the ledgers of one run against the broker's guarantees in `options`.
/// Returns an error if a ledger cannot be read.
pub fn judge(ledgers: &[Ledger], options: &Options) -> io::Result<Verdict> {
    let mut history = History::read(ledgers, options)?;
    checks::all(&mut history, options);
    let mut found: BTreeMap<ViolationClass, (Violation, u64)> = BTreeMap::new();
    for violation in history.found {
        found.entry(violation.class).and_modify(|(_, times)| *times += 1).or_insert((violation, 1));
    }
    let around = match found.values().next() {
        Some((violation, _)) => violation_context::around(ledgers, violation)?,
        None => String::new(),
    };
    Ok(Verdict { found, counts: history.counts, around })
}
