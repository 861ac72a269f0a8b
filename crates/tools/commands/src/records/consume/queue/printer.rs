//! Printing of the records of a queue. A record is acknowledged only when its line has reached the reader.

use std::pin::pin;

use client::{Acknowledgement, ShareRecord};
use tokio::time::{Instant, sleep};

use super::member::{QueueMember, renewal_interval};
use crate::command_error::CommandError;
use crate::records::consume::decoding::RecordDecoding;
use crate::records::consume::format::RecordFormatter;
use crate::records::consume::stdout_writer::{FIRST_CHECK, GRACE, LONGEST_CHECK, StdoutWriter, check_stdout_is_open};

/// A printer that acknowledges the records that it has printed.
pub struct RecordPrinter<'a> {
    formatter: &'a RecordFormatter,
    /// `None` to hold the records until the command ends.
    acknowledgement: Option<Acknowledgement>,
    out: StdoutWriter,
}

impl RecordPrinter<'_> {
    /// Returns a printer, which from now on is the only writer of stdout.
    pub fn new(formatter: &RecordFormatter, acknowledgement: Option<Acknowledgement>) -> RecordPrinter<'_> {
        RecordPrinter { formatter, acknowledgement, out: StdoutWriter::start() }
    }

    /// Prints `records`, at least one, and commits their acknowledgements. After an error or a signal, the records
    /// whose lines did not arrive in full are still held.
    pub async fn print(
        &mut self,
        records: &[ShareRecord],
        decoding: &mut RecordDecoding,
        member: &mut QueueMember,
    ) -> Result<(), CommandError> {
        let progress = self.out.progress();
        let mut line_ends = Vec::with_capacity(records.len());
        for record in records {
            let decoded = decoding.for_output(&record.record).await?;
            self.formatter.write_delivery(&mut self.out.formatted, record, &decoded)?;
            line_ends.push(progress.written() + self.out.formatted.len() as u64);
        }
        let mut flush = pin!(self.out.flush());
        let (mut flushed, mut done, mut pause) = (None, 0, FIRST_CHECK);
        let (mut renewed, mut stopped) = (Instant::now(), None);
        loop {
            tokio::select! {
                result = &mut flush, if flushed.is_none() => flushed = Some(result),
                () = member.signals.next() => {}
                () = sleep(pause) => pause = LONGEST_CHECK.min(pause * 2),
            }
            // Before the progress is read, so that all that the reader took before its exit counts.
            let is_open = check_stdout_is_open();
            let delivered = progress.delivered();
            let arrived = line_ends.partition_point(|&end| end <= delivered).max(done);
            for record in &records[done..arrived] {
                match self.acknowledgement {
                    Some(acknowledgement) => member.acknowledge(record, acknowledgement),
                    None => member.note_release(record),
                }
            }
            done = arrived;
            if done == records.len() {
                member.commit().await;
                return Ok(());
            }
            // A flush that is under way fails too, and reports how far it came.
            match flushed {
                Some(Err(error)) => return Err(error),
                Some(Ok(())) => is_open?,
                None => {}
            }
            if member.signals.is_stopping && stopped.get_or_insert_with(Instant::now).elapsed() >= GRACE {
                return Ok(());
            }
            if renewed.elapsed() >= renewal_interval(&records[done]) {
                renewed = Instant::now();
                member.renew(&records[done..]).await;
            }
        }
    }
}
