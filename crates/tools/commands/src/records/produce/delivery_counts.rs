//! Counts of the input lines whose records are stored or not, with a report of each failure.

use std::sync::Arc;
use std::time::Duration;

use admin::formatting::{count, plural};
use client::{Acks, Admin, Delivered, Delivery, ErrorCode, SendError};
use futures_util::FutureExt;
use tokio::sync::Notify;
use tokio::task::unconstrained;
use tokio::time::timeout;

use super::args::ProduceArgs;
use super::progress::ProduceProgress;
use super::sent_lines::UncountedLines;
use crate::command_error::{CommandError, CommandFailureKind};
use crate::input::signals::StopSignal;

/// The largest number of failures that are listed on stderr without `--keep-going`. The final error counts all of them.
const LISTED_MAX: u32 = 10;
/// The time without an acknowledgement after which the user gets a message.
const REPORT_AFTER: Duration = Duration::from_secs(10);

/// The counts of input lines whose records were stored, failed, or have no known result.
pub struct DeliveryCounts {
    /// The number of input lines whose records the broker has acknowledged; with `--acks 0`, the number of lines sent.
    pub stored: u64,
    /// The total length of the lines counted in `stored`, in bytes without line ends.
    pub stored_bytes: u64,
    /// The number of input lines whose records weren't delivered.
    pub failed: u64,
    /// The number of input lines without an acknowledgement when a signal ended the command. Their records may be
    /// stored.
    unknown: u64,
    /// The number of the first line that wasn't delivered, with the kind of its failure, which decides the exit code.
    first_failed: Option<(u64, CommandFailureKind)>,
    /// The number of lines after the first failed one whose records are stored.
    stored_after_failure: u64,
    /// The number of the last line that was sent.
    last: u64,
    /// Consecutive lines that failed for the same reason and aren't reported yet.
    unreported: Option<UndeliveredInputLines>,
    /// The number of failures that were reported on stderr.
    listed: u32,
    progress: ProduceProgress,
    /// The word for a delivered line in messages: `stored`, or `sent` without acknowledgements.
    done: &'static str,
    /// `true` if the records come from JSON objects, so that their number is not that of the lines.
    has_objects: bool,
    /// The notification that stops the sending of further lines after a failure; `None` with `--keep-going`.
    stop: Option<Arc<Notify>>,
    admin: Admin,
    topic: String,
    /// The topic's `max.message.bytes`, for error messages. `None` before it was requested, `Some(None)` if the request
    /// failed.
    limit: Option<Option<String>>,
}

/// Consecutive input lines whose records weren't delivered for the same reason.
#[derive(Debug, PartialEq, Eq)]
struct UndeliveredInputLines {
    first: u64,
    last: u64,
    reason: String,
}

impl DeliveryCounts {
    /// Returns counts of zero. `stop` is notified of failures, to stop the sending of further lines.
    pub fn new(
        args: &ProduceArgs,
        admin: Admin,
        progress: ProduceProgress,
        stop: Option<Arc<Notify>>,
    ) -> DeliveryCounts {
        DeliveryCounts {
            stored: 0,
            stored_bytes: 0,
            failed: 0,
            unknown: 0,
            first_failed: None,
            stored_after_failure: 0,
            last: 0,
            unreported: None,
            listed: 0,
            progress,
            done: if args.acks == Acks::None { "sent" } else { "stored" },
            has_objects: false,
            stop,
            admin,
            topic: args.topic.clone(),
            limit: None,
        }
    }

    /// Waits for the result of each line's record, in order, and counts it, until no more lines are sent.
    pub async fn count(mut self, mut lines: UncountedLines) -> DeliveryCounts {
        while let Some(group) = lines.next().await {
            for line in group {
                (self.last, self.has_objects) = (line.number, line.is_object);
                match line.delivery {
                    Ok(delivery) => self.settle((line.number, line.len), delivery).await,
                    Err(failure) => self.fail(line.number, failure.kind(), failure.to_string()),
                }
            }
            if !lines.has_more() {
                self.report();
            }
        }
        self
    }

    /// Waits for the result of a sent line's record and counts it.
    async fn settle(&mut self, (number, len): (u64, usize), delivery: Delivery) {
        let outcome = match delivery.now() {
            Some(outcome) => outcome,
            None => self.wait(number, delivery).await,
        };
        match outcome {
            Ok(_) => {
                self.stored += 1;
                self.stored_bytes += len as u64;
                self.stored_after_failure += u64::from(self.first_failed.is_some());
            }
            Err(SendError::Closed) => self.unknown += 1,
            Err(error) => {
                let reason = match &error {
                    SendError::Request(refused) if refused.code() == Some(ErrorCode::MESSAGE_TOO_LARGE) => {
                        self.too_large(len).await
                    }
                    error => error.to_string(),
                };
                self.fail(number, CommandError::from(error).kind(), reason);
            }
        }
    }

    /// Waits for the result of a line's record, and reports earlier failures meanwhile. Prints a message if there is no
    /// result for 10 seconds.
    async fn wait(&mut self, number: u64, delivery: Delivery) -> Result<Delivered, SendError> {
        let mut delivery = delivery.into_future();
        // The parts of a batch that was split may have their results already.
        if let Some(outcome) = unconstrained(&mut delivery).now_or_never() {
            return outcome;
        }
        self.report();
        match timeout(REPORT_AFTER, &mut delivery).await {
            Ok(outcome) => outcome,
            Err(_) => {
                self.progress.print_line(&format!(
                    "line {number}: no acknowledgement for {} s, still trying",
                    REPORT_AFTER.as_secs()
                ));
                delivery.await
            }
        }
    }

    /// Returns the error message for a record of `len` bytes that the broker refused as too large. Adds the topic's
    /// limit, which the broker's error doesn't contain.
    async fn too_large(&mut self, len: usize) -> String {
        if self.limit.is_none() {
            self.limit = Some(limit(&self.admin, &self.topic).await);
        }
        let limit = self.limit.clone().flatten().map(|limit| format!(" = {limit}")).unwrap_or_default();
        let bytes = plural(len as u64, "byte");
        format!("its {bytes} are too many for topic `{}` (max.message.bytes{limit})", self.topic)
    }

    /// Counts a line whose record wasn't delivered, and stops the sending of further lines unless `--keep-going` is
    /// set.
    fn fail(&mut self, number: u64, kind: CommandFailureKind, reason: String) {
        self.failed += 1;
        self.first_failed.get_or_insert((number, kind));
        match &mut self.unreported {
            Some(failed) if failed.last + 1 == number && failed.reason == reason => failed.last = number,
            _ => {
                self.report();
                self.unreported = Some(UndeliveredInputLines { first: number, last: number, reason });
            }
        }
        if let Some(stop) = &self.stop {
            stop.notify_one();
        }
    }

    /// Reports the collected failed lines on stderr, with their reason.
    fn report(&mut self) {
        let Some(UndeliveredInputLines { first, last, reason }) = self.unreported.take() else { return };
        self.listed += 1;
        if self.stop.is_none() || self.listed <= LISTED_MAX {
            let lines =
                if first == last { format!("line {first} was") } else { format!("lines {first} to {last} were") };
            self.progress.print_line(&format!("{lines} not delivered: {reason}"));
        }
    }

    /// Returns the result of the command, which decides its exit code. `signal` is the signal that ended the command,
    /// if there was one.
    pub fn verdict(&self, signal: Option<StopSignal>) -> Result<(), CommandError> {
        let message = self.summary(signal.is_some());
        match (signal, self.first_failed) {
            (Some(StopSignal::Interrupt), _) => Err(CommandError::of(CommandFailureKind::Interrupted, message)),
            (Some(StopSignal::Terminate), _) => Err(CommandError::of(CommandFailureKind::Terminated, message)),
            (None, Some((_, kind))) => Err(CommandError::of(kind, message)),
            (None, None) => Ok(()),
        }
    }

    /// Returns whether any line of the input was sent.
    pub fn has_lines(&self) -> bool {
        self.last > 0
    }

    /// Returns a sentence about the stored lines, such as `249 of the first 250 lines are stored, 233 of them after
    /// line 17; no later line was
    /// sent`. The last part is there if `no_more_sent` is set, and always without `--keep-going`.
    pub fn summary(&self, no_more_sent: bool) -> String {
        let DeliveryCounts { stored, last, done, .. } = self;
        let mut summary = match (stored, last) {
            (_, 0) => return "no line was sent".to_owned(),
            (0, _) => format!("no line is {done}"),
            (stored, last) if self.has_objects => {
                format!("{} {done} of those up to line {last}", plural(*stored, "record"))
            }
            (stored, last) if stored == last => format!("{} {done}", lines_are(*last)),
            (stored, last) => format!("{} of the first {} {done}", count(*stored), lines_are(*last)),
        };
        if let Some((first, _)) = self.first_failed.filter(|_| self.stored_after_failure > 0) {
            summary += &format!(", {} of them after line {first}", count(self.stored_after_failure));
        }
        if self.unknown > 0 {
            summary += &format!("; {} more may be {done}, but have no acknowledgement", count(self.unknown));
        }
        if no_more_sent || self.stop.is_some() {
            summary += "; no later line was sent";
        }
        summary
    }
}

/// Returns the number of lines with its noun and verb: `1 line is` or `2 lines are`.
fn lines_are(number: u64) -> String {
    format!("{} {}", plural(number, "line"), if number == 1 { "is" } else { "are" })
}

/// Requests the topic's `max.message.bytes` from the broker; returns `None` if that fails.
async fn limit(admin: &Admin, topic: &str) -> Option<String> {
    let described = admin.describe_topic_configs(&[topic]).await.ok()?.pop()?.1.ok()?;
    described.into_iter().find(|config| config.key == "max.message.bytes")?.value
}
