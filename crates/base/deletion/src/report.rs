//! Writes what was deleted, and why, to the node's log, without flooding it.
//!
//! The first deletions for a reason get a line each. Further ones are added up until [`report_sums`], and have their
//! own lines only at the level DEBUG. So a single request shows at once, and routine costs one line for each sum.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use record::Offset;

use crate::dir_kind::log_of;
use crate::reason::Reason;

/// The number of deletions for one reason that get lines of their own.
const LINES_MAX: usize = 10;
/// The time without a deletion after which a reason gets such lines again.
const QUIET: Duration = Duration::from_secs(15 * 60);
/// The largest number of topics or entries that one line names.
const NAMES_MAX: usize = 50;

/// The deletions of this process. Like the log that they go to, they exist once.
static RECENT: Mutex<RecentDeletions> = Mutex::new(RecentDeletions(BTreeMap::new()));

/// The records that a deletion has taken.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Deleted {
    /// The offsets that have left an open log.
    Offsets(Range<Offset>),
    /// The size of removed segments or of their removed end; 0 if only files without records went.
    Bytes(u64),
}

/// The reasons for which something was deleted lately.
#[derive(Debug, Default)]
struct RecentDeletions(BTreeMap<Reason, RecentReason>);

#[derive(Debug, Default)]
struct RecentReason {
    lines: usize,
    /// The time of the first sum after the last deletion; `None` until that sum.
    quiet_since: Option<Duration>,
    sum: Sum,
}

/// The deletions for one reason that had no lines of their own.
#[derive(Debug, Default, PartialEq, Eq)]
struct Sum {
    deletions: u64,
    offsets: u64,
    bytes: u64,
    topics: BTreeSet<String>,
}

/// Logs that `deleted` went from `path`, which is a log's directory or a file in it.
pub fn report(path: &Path, deleted: Deleted, reason: &Reason) {
    let has_records = deleted != Deleted::Bytes(0);
    let has_line = has_records && recent().add(path, &deleted, reason);
    let (path, reason) = (path.display(), || reason.to_string());
    match (deleted, has_line) {
        (Deleted::Offsets(Range { start, end }), true) => {
            tracing::info!(%path, from = start.0, before = end.0, reason = reason(), "deleted records");
        }
        (Deleted::Bytes(bytes), true) => tracing::info!(%path, bytes, reason = reason(), "deleted records"),
        (deleted, false) => tracing::debug!(%path, ?deleted, reason = reason(), "deleted"),
    }
}

/// Logs one line for each reason with deletions that had no lines of their own. `now` is on the monotonic clock.
pub fn report_sums(now: Duration) {
    let sums = recent().take_sums(now);
    for (reason, Sum { deletions, offsets, bytes, topics }) in sums {
        let (topics, reason) = (list(&Vec::from_iter(topics)), reason.to_string());
        tracing::info!(deletions, offsets, bytes, topics, reason, "deleted more records");
    }
}

/// Logs that the entries `names` of `dir` are left alone. Does nothing if there are none.
pub fn report_unknown(dir: &Path, names: &[impl AsRef<str>]) {
    if !names.is_empty() {
        tracing::warn!(dir = %dir.display(), entries = list(names),
            "these entries are not known to be files of this cluster's logs; they stay as they are");
    }
}

impl RecentDeletions {
    /// Notes a deletion. Returns whether it gets a line of its own; otherwise it is part of the next sum.
    fn add(&mut self, path: &Path, deleted: &Deleted, reason: &Reason) -> bool {
        let RecentReason { lines, quiet_since, sum } = self.0.entry(reason.clone()).or_default();
        *quiet_since = None;
        if *lines < LINES_MAX {
            *lines += 1;
            return true;
        }
        sum.deletions += 1;
        match deleted {
            Deleted::Offsets(gone) => sum.offsets = sum.offsets.saturating_add(gone.end.0.abs_diff(gone.start.0)),
            Deleted::Bytes(bytes) => sum.bytes += bytes,
        }
        sum.topics.extend(topic_of(path).map(str::to_owned));
        false
    }

    /// Removes and returns the sums, and forgets the reasons that have been quiet for long.
    fn take_sums(&mut self, now: Duration) -> Vec<(Reason, Sum)> {
        let summed = self.0.iter_mut().filter(|(_, recent)| recent.sum.deletions > 0);
        let sums = summed.map(|(reason, recent)| (reason.clone(), std::mem::take(&mut recent.sum))).collect();
        self.0.retain(|_, recent| now.saturating_sub(*recent.quiet_since.get_or_insert(now)) < QUIET);
        sums
    }
}

fn recent() -> MutexGuard<'static, RecentDeletions> {
    RECENT.lock()
}

/// Returns the topic of the log whose directory or file `path` is.
fn topic_of(path: &Path) -> Option<&str> {
    path.iter().rev().find_map(|name| Some(log_of(name.to_str()?).rsplit_once('-')?.0))
}

fn list(names: &[impl AsRef<str>]) -> String {
    let shown = names.iter().take(NAMES_MAX).map(AsRef::as_ref).collect::<Vec<&str>>().join(", ");
    match names.len().saturating_sub(NAMES_MAX) {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}

#[cfg(test)]
mod tests;
