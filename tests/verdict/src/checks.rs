//! The checks that need the whole history of requests and responses. [`History::read`] makes those that need a single
//! response.

mod lookups;
mod lost_records;
mod monotonic_offsets;
mod record_order;
mod share_groups;
mod skipped_offsets;
mod transactions;
mod unique_offsets;

use crate::history::History;
use crate::{Options, ViolationClass};

/// Runs every check that compares responses with each other, such as that for lost records, and adds the violations to
/// `history.found`.
pub fn all(history: &mut History, options: &Options) {
    unique_offsets::check(history);
    lost_records::check(history, options);
    record_order::check(history, options);
    monotonic_offsets::check(history);
    lookups::check(history, options);
    skipped_offsets::check(history);
    transactions::check(history);
    share_groups::check(history);
    if let Some(limit_ns) = options.progress_within_ns {
        progress(history, limit_ns);
    }
}

/// Checks that every client completes an operation within `limit_ns` nanoseconds after the last fault.
fn progress(history: &mut History, limit_ns: u64) {
    let due = history.healed_ns + limit_ns;
    let stuck = |progress: &crate::history::ClientProgress| match progress.first_ok_ns {
        Some(first) => first > due,
        None => progress.tried && progress.last_ns > due,
    };
    let clients: Vec<u16> =
        history.progress.iter().filter(|(_, progress)| stuck(progress)).map(|(client, _)| *client).collect();
    for client in clients {
        let what =
            format!("client {client} completed no operation within {} ms after the last fault", limit_ns / 1_000_000);
        history.report(ViolationClass::Stuck, 0, -1, 0, what);
    }
}
