//! Explains a violation that the verdict has found, by listing the clients' requests and responses that concern the
//! record or the offsets near it.

use std::fmt::Write as _;
use std::io;

use crate::event::{Entry, Event, Kind, Phase, flags};
use crate::{Ledger, Violation};

/// The maximum distance between the offset of a violation and the offsets of the events that the verdict prints to
/// explain it.
const REACH: i64 = 3;
/// The maximum number of events that the verdict prints to explain a violation, one a line. Later ones hardly add
/// anything, because many readers see the same offset.
const LINES_MAX: usize = 60;

/// Returns a text with the events, in order of time, that concern the record of the violation or an offset at most
/// [`REACH`] away from it. Kills, power cuts and starts are included.
pub fn around(ledgers: &[Ledger], violation: &Violation) -> io::Result<String> {
    let mut lines: Vec<(u64, String)> = Vec::new();
    for ledger in ledgers {
        let mut reader = ledger.open()?;
        while let Some((event, entries)) = reader.next_event()? {
            if let Some(line) = line(&event, entries, violation) {
                lines.push((event.time_ns, line));
            }
        }
    }
    lines.sort();
    let left_out = lines.len().saturating_sub(LINES_MAX);
    lines.truncate(LINES_MAX);
    let mut text = String::new();
    for (_, line) in lines {
        let _ = writeln!(text, "  {line}");
    }
    if left_out > 0 {
        let _ = writeln!(text, "  ... and {left_out} more events");
    }
    Ok(text)
}

fn line(event: &Event, entries: &[Entry], violation: &Violation) -> Option<String> {
    let nemesis = matches!(event.kind, Kind::Kill | Kind::PowerCut | Kind::Start);
    let here = event.partition == violation.partition;
    let is_near = |offset: i64| violation.offset >= 0 && (offset - violation.offset).abs() <= REACH;
    let own = |value: u64| violation.value != 0 && value == violation.value;
    let near: Vec<&Entry> = entries
        .iter()
        .filter(|entry| own(entry.value) || (here && event.kind != Kind::Send && is_near(entry.offset)))
        .collect();
    let bare = here && event.entries() == 0 && event.kind != Kind::Poll;
    let touches = (bare && (is_near(event.offset) || own(event.value))) || !near.is_empty();
    if !(touches || (nemesis && event.phase != Phase::Invoke)) {
        return None;
    }
    let mut text = format!(
        "{:.6}s client {} {:?} {:?} offset {} value {:#x} aux {} error {} incarnation {}",
        event.time_ns as f64 / 1e9,
        event.client,
        event.kind,
        event.phase,
        event.offset,
        event.value,
        event.aux,
        event.error,
        event.incarnation
    );
    if matches!(event.kind, Kind::Acquire | Kind::Acknowledge) {
        let or_later = if event.has(flags::SAME_EPOCH) { "" } else { " or later" };
        let _ = write!(text, " epoch {}{or_later}", event.leader_epoch);
    }
    if event.kind == Kind::Acquire {
        let _ = write!(text, " delivery {}", event.sequence);
    }
    for entry in near {
        let _ = write!(text, " [{}]={:#x}", entry.offset, entry.value);
    }
    Some(text)
}
