//! ReportStall (key 20025, Ottla's own), version 0: takes a broker's report that one of its disks stalls.

use std::time::Duration;

use api::call::{Call, HandlerResult};
use controller::{StallLevel, StallReport};
use controller_runtime::stalled_disks::StalledDisk;
use net::Outbox;
use record::BrokerId;
use wire::ErrorCode;
use wire::messages::report_stall::{ReportStallRequest, ReportStallResponse};

/// The longest time between two reports on a connection after which the second one counts.
const REPORT_AGE_MAX: Duration = Duration::from_secs(2);

/// Passes the report to this node's controller, and responds without waiting for it.
///
/// A late report would depose a broker whose disk has recovered. A broker sends each report after the response to the
/// one before, and repeats it several times a second. So the time since that response limits the age of a report.
pub fn handle(call: &Call<'_>, request: ReportStallRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let now = call.node.clock.monotonic();
    let previous = call.connection.stall_reported_at.replace(Some(now));
    let is_recent = previous.is_some_and(|previous| now.saturating_sub(previous) <= REPORT_AGE_MAX);

    if request.lacks_descriptors {
        call.node.cluster.stalled_disks.note_shortage(now);
    }
    let error_code = match StallLevel::from_code(request.level) {
        Some(_) if !is_recent => ErrorCode::NONE,
        Some(level) => {
            let (broker, has_lease) = (BrokerId(request.broker_id), request.has_lease);
            call.node.cluster.control.stalled(StallReport { broker, level, has_lease });
            let disk = StalledDisk { broker, path: request.path.to_owned(), level };
            call.node.cluster.stalled_disks.note(disk, now);
            ErrorCode::NONE
        }
        None if request.level == 0 => ErrorCode::NONE,
        None => ErrorCode::INVALID_REQUEST,
    };
    call.respond(outbox, &ReportStallResponse { error_code });
    HandlerResult::Done
}
