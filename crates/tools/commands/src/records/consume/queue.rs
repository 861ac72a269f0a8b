//! `ottla consume --queue`: takes records as a member of a share group, and prints them or runs a command for each.

mod command;
mod drained;
mod failures;
mod member;
mod printer;
mod start;

use std::time::Duration;

use admin::formatting::plural;
use client::{GroupError, PollError, ShareConfig, ShareRecord};
use tokio::time::timeout;

use super::args::{AckArg, ConsumeArgs};
use super::decoding::RecordDecoding;
use super::format::RecordFormatter;
use super::stdout_writer::check_stdout_is_open;
use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use command::RecordCommand;
use drained::DrainWatch;
use member::{QueueMember, StopRequests, warn};
use printer::RecordPrinter;
use start::QueueAtStart;

/// The number of records that one fetch acquires for printing.
const PRINTED_AT_ONCE: u64 = 500;
/// The first and the longest wait for a record, after which the command checks whether it is to stop.
const FIRST_WAIT: Duration = Duration::from_millis(50);
const LONGEST_WAIT: Duration = Duration::from_secs(1);

/// The work that is done for each record.
enum RecordHandler<'a> {
    Print(RecordPrinter<'a>),
    Run(RecordCommand<'a>),
}

/// The state of `ottla consume --queue` while it takes records.
struct QueueWorker<'a> {
    member: QueueMember,
    handler: RecordHandler<'a>,
    decoding: RecordDecoding,
    /// The number of records that may still be taken, which `--max` limits.
    left: u64,
    /// `None` with `--follow`.
    drain: Option<DrainWatch<'a>>,
    /// Warnings that wait until the member has joined, because they are wrong if that fails.
    warnings: Vec<String>,
}

/// Takes records as a member of the share group `name`.
/// Stops when all records are finished, after `--max` records, or on a signal.
pub async fn run(
    args: &ConsumeArgs,
    name: &str,
    formatter: &RecordFormatter,
    connect: &ConnectionArgs,
) -> Result<(), CommandError> {
    // A record that is released at once comes back at once, until it reaches the delivery limit and is lost. The end
    // of the command releases the held records instead.
    let holds = args.ack == AckArg::Release && !args.follow;
    let handler = match &args.exec {
        Some(command) => RecordHandler::Run(RecordCommand::new(command, name, formatter)?),
        None => RecordHandler::Print(RecordPrinter::new(formatter, (!holds).then_some(args.ack.into()))),
    };
    let (client, registry) = connect.client_and_registry().await?;
    let topics: Vec<&str> = args.topics.iter().map(String::as_str).collect();
    let QueueAtStart { warnings, delivery_limit, drops_jobs } = start::check(&client.admin(), name, &topics).await?;
    // A signal after the join must not end the process before the member has left the group.
    let signals = StopRequests::listen()?;
    // Each record that is acquired but not handled uses up one of its deliveries.
    let strict_limit = args.exec.is_some() || args.max.is_some();
    let mut consumer = client.share_consumer(ShareConfig { strict_limit, ..ShareConfig::new(name) });
    consumer.subscribe(&topics);
    let mut worker = QueueWorker {
        member: QueueMember { consumer, signals, delivery_limit, drops_jobs, dropped: 0 },
        handler,
        decoding: RecordDecoding::new(args.decoding(formatter), registry),
        left: args.max.unwrap_or(u64::MAX),
        drain: (!args.follow).then(|| DrainWatch::new(client.admin(), name, &args.topics, holds)),
        warnings,
    };
    let worked = worker.work().await;
    if let RecordHandler::Run(command) = &mut worker.handler {
        command.release_held(&mut worker.member);
    }
    // Also after an error, so that the unfinished records go to other members at once.
    let dropped = worker.member.dropped;
    worker.member.close().await;

    let dropped = (dropped > 0).then(|| dropped_jobs(name, dropped));
    CommandError::of_all(worked.err().into_iter().chain(dropped))
}

fn dropped_jobs(queue: &str, count: u64) -> CommandError {
    let message = format!("the queue `{queue}` has dropped {} after the last delivery", plural(count, "failed job"));
    let hint = "a queue keeps such jobs if its config errors.deadletterqueue.topic.name names a dead-letter topic";
    CommandError::failed(message).with_hint(Some(hint))
}

impl QueueWorker<'_> {
    async fn work(&mut self) -> Result<(), CommandError> {
        let mut wait = FIRST_WAIT;
        while self.left > 0 && !self.member.signals.is_stopping {
            // Without a reader each further record would fail, until all have reached the delivery limit.
            check_stdout_is_open()?;
            if let RecordHandler::Run(command) = &mut self.handler {
                command.pause(&mut self.member).await;
                if self.member.signals.is_stopping {
                    break;
                }
            }
            let records = self.take(wait).await?;
            let is_assigned = !self.member.consumer.assignment().is_empty();
            if is_assigned {
                for warning in self.warnings.drain(..) {
                    warn(&warning);
                }
            }
            let is_holding = matches!(&self.handler, RecordHandler::Run(command) if command.holds_records());
            if let Some(drain) = &mut self.drain
                && !self.member.signals.is_stopping
                && drain.is_drained(records.is_empty() && is_assigned && !is_holding).await?
                && !self.member.consumer.is_retrying()
            {
                break;
            }
            wait = if records.is_empty() { LONGEST_WAIT.min(wait * 2) } else { FIRST_WAIT };
            self.left -= records.len() as u64;
            match (&mut self.handler, records.first()) {
                (RecordHandler::Run(command), None) => command.release_if_due(&mut self.member).await,
                (RecordHandler::Print(_), None) => {}
                (RecordHandler::Print(printer), _) => {
                    printer.print(&records, &mut self.decoding, &mut self.member).await?
                }
                (RecordHandler::Run(command), Some(delivery)) => {
                    let decoded = self.decoding.for_output(&delivery.record).await?;
                    command.run(delivery, &decoded, &mut self.member).await?;
                }
            }
        }
        Ok(())
    }

    /// Returns the next records; none if a signal comes first, or none arrives within `wait`.
    async fn take(&mut self, wait: Duration) -> Result<Vec<ShareRecord>, CommandError> {
        let most = self.left.min(if matches!(self.handler, RecordHandler::Run(_)) { 1 } else { PRINTED_AT_ONCE });
        let QueueMember { consumer, signals, .. } = &mut self.member;
        consumer.set_max_records(most as u32);
        let first = tokio::select! {
            biased;
            () = signals.next() => return Ok(Vec::new()),
            first = timeout(wait, consumer.next()) => first,
        };
        match first {
            Ok(Ok(first)) => {
                let others = std::iter::from_fn(|| consumer.next_now());
                Ok(std::iter::once(first).chain(others).take(most as usize).collect())
            }
            // A worker outlasts an outage of the cluster.
            Ok(Err(GroupError::Poll(PollError::Request(error)))) if self.drain.is_none() && error.is_retriable() => {
                warn(&format!("{error}; trying again"));
                Ok(Vec::new())
            }
            Ok(Err(GroupError::Group(error))) => Err(CommandError::of_share_group(&error)),
            Ok(Err(error)) => Err(error.into()),
            Err(_) => Ok(Vec::new()),
        }
    }
}
