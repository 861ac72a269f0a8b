//! `ottla produce`: produces a record for each line or JSON object of stdin or a file.

mod args;
mod delivery_counts;
mod encoding;
mod input_lines;
mod json_records;
mod progress;
mod request_limit;
mod sent_lines;

use std::borrow::Cow;
use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;

use admin::formatting::{plural, size};
use admin::records::json_input::splitter::{JsonSplitter, JsonText};
use admin::schemas::Side;
use admin::topics::registry_topic::SchemaLoss;
use admin::topics::rules;
use client::{Admin, Header, PartitionIndex, Producer, ProducerConfig, ProducerRecord, SendError};
use serde_json::{Value, json};
use tokio::sync::Notify;

use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::input::signals::{SignalListener, StopSignal};
use crate::output::OutputFormat;
use args::InputForm;
pub use args::ProduceArgs;
use delivery_counts::DeliveryCounts;
use encoding::RecordEncoders;
use input_lines::ProduceInputLines;
use json_records::JsonRecordReader;
use progress::ProduceProgress;
use request_limit::RequestLimit;
use sent_lines::{ProducedInputLine, SentLines};

/// The longest wait for acknowledgements after Ctrl-C or SIGTERM.
const GRACE: Duration = Duration::from_secs(5);

/// Produces a record for each line until the input ends, a signal arrives, or a line can't be delivered.
pub async fn run(args: ProduceArgs, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    let input = ProduceInputLines::open(args.file.as_deref(), args.layout()?)?;
    let (client, registry) = connect.client_and_registry().await?;
    args.schemas.check(Some(SchemaLoss::Write), &[&args.topic], &client.admin()).await?;
    let encoders = args.encoding.encoders(&args.topic, &registry).await?;
    let timeout = args.delivery_timeout;
    let producer = client.producer(ProducerConfig {
        acks: args.acks,
        compression: args.compression,
        partitioner: args.partitioner.clone(),
        idempotence: args.idempotent,
        batch_bytes: args.batch_bytes,
        linger: args.linger,
        delivery_timeout: timeout,
        max_block: timeout,
        // The limit of the topic decides.
        sends_oversized_records: true,
        ..ProducerConfig::default()
    });
    check_partition(&args, &client.admin()).await?;
    let json = JsonRecordReader::new(&args, &client.admin()).await?;
    // Before this line, a signal ends the process, and no line was sent.
    let mut signals = SignalListener::listen()?;
    let progress = ProduceProgress::start(input.len(), output.json);
    let (sent, received) = sent_lines::channel();
    let stop = Arc::new(Notify::new());
    let stop_at_failure = (!args.keep_going).then(|| stop.clone());
    let counts = DeliveryCounts::new(&args, client.admin(), progress.clone(), stop_at_failure);
    // Another task waits for the acknowledgements, so that lines are sent without waiting for them.
    let counting = tokio::spawn(counts.count(received));
    let sending = LineProducerTask {
        args: &args,
        encoders,
        producer: &producer,
        progress: &progress,
        sent,
        admin: client.admin(),
        limit: RequestLimit::new(client.admin()),
        reads_objects: args.input == InputForm::Json,
        objects: 0,
        read: 0,
        lines: 0,
    };
    // Biased, so that no further line is sent after a signal or a failure.
    let (signal, read) = tokio::select! {
        biased;
        signal = signals.caught() => (Some(signal), Ok(())),
        () = stop.notified() => (None, Ok(())),
        read = sending.all(input, &json) => (None, read),
    };
    let signal = finish(&producer, &mut signals, signal).await;
    // Ends when all sent lines have a result: the channel was closed with `sending`.
    let counts = counting.await.map_err(CommandError::failed)?;
    progress.end();
    print_totals(&counts, &progress, signal, output)?;
    match read {
        // The reason why reading stopped comes first. The user also needs to know where to continue.
        Err(failure) if counts.has_lines() => {
            Err(CommandError::of(failure.kind(), format!("{failure}; {}", counts.summary(true))))
        }
        Err(failure) => Err(failure),
        Ok(()) => counts.verdict(signal),
    }
}

/// Waits for the acknowledgements of all lines, after a signal for at most [`GRACE`]. Returns the signal, if one has
/// arrived.
async fn finish(producer: &Producer, signals: &mut SignalListener, signal: Option<StopSignal>) -> Option<StopSignal> {
    let signal = match signal {
        Some(signal) => Some(signal),
        None => tokio::select! {
            // The counting task reports the failures.
            _ = producer.flush() => None,
            signal = signals.caught() => Some(signal),
        },
    };
    if signal.is_some() {
        let _ = producer.close(GRACE).await;
    }
    signal
}

/// Refuses the partition of `--partition` if the topic doesn't have it, because the producer would wait until it is
/// added.
async fn check_partition(args: &ProduceArgs, admin: &Admin) -> Result<(), CommandError> {
    let Some(partition) = args.partition.map(PartitionIndex) else { return Ok(()) };
    for (name, topic) in admin.describe_topics(&[&args.topic]).await? {
        // The first record may create a missing topic.
        if let Ok(topic) = topic
            && topic.partition(partition).is_none()
        {
            let count = topic.partitions.len();
            return Err(SendError::NoSuchPartition { topic: name, partition, count }.into());
        }
    }
    Ok(())
}

/// Prints the number of stored records. After a failure or a signal, only `--json` still prints it, because the error
/// message has it for people.
fn print_totals(
    counts: &DeliveryCounts,
    progress: &ProduceProgress,
    signal: Option<StopSignal>,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let seconds = progress.seconds();
    if output.json {
        let (records, bytes, failed) = (counts.stored, counts.stored_bytes, counts.failed);
        output.line("", &json!({"records": records, "bytes": bytes, "seconds": seconds, "failed": failed}))?;
    } else if signal.is_none() && counts.failed == 0 {
        let (records, bytes) = (plural(counts.stored, "record"), size(counts.stored_bytes));
        // A closed stderr must not fail the command.
        let _ = writeln!(io::stderr(), "{records}, {bytes} in {seconds:.2} s");
    }
    Ok(())
}

/// Returns whether `line` has the form in which `ottla consume --json` prints a record.
fn is_printed_record(line: &[u8]) -> bool {
    let has_fields = |object: Value| ["offset", "timestamp", "headers"].iter().all(|name| object.get(name).is_some());
    line.starts_with(br#"{"topic":"#) && serde_json::from_slice(line).is_ok_and(has_fields)
}

/// The state of the task that reads the input of `ottla produce` and gives each line to the producer.
struct LineProducerTask<'a> {
    args: &'a ProduceArgs,
    encoders: RecordEncoders,
    producer: &'a Producer,
    progress: &'a ProduceProgress,
    sent: SentLines,
    admin: Admin,
    limit: RequestLimit,
    /// `true` if the input is divided into JSON objects, not into lines.
    reads_objects: bool,
    /// The number of JSON objects that were read.
    objects: u64,
    /// The number of bytes of the input that were read, which the progress bar shows.
    read: u64,
    /// The number of lines that were read, which is also the number of the latest line in error messages.
    lines: u64,
}

impl LineProducerTask<'_> {
    /// Sends all lines of the input. Can be cancelled at any time, because the counting task has every line that was
    /// sent.
    async fn all(mut self, mut input: ProduceInputLines, json: &JsonRecordReader<'_>) -> Result<(), CommandError> {
        let headers: Vec<Header<'_>> = self
            .args
            .header
            .iter()
            .map(|(key, value)| Header { key: key.as_bytes(), value: Some(value.as_bytes()) })
            .collect();
        let mut splitter = JsonSplitter::default();
        let mut is_form_known = self.reads_objects || self.args.has_keys() || self.args.raw_lines;
        while let Some(chunk) = input.next().await? {
            if !is_form_known && !chunk.trim_ascii().is_empty() {
                (is_form_known, self.reads_objects) = (true, self.encoders.reads_objects(&chunk));
                splitter = JsonSplitter::after_lines(self.lines);
            }
            let goes_on = if self.reads_objects {
                let texts = splitter.push(&chunk).map_err(CommandError::failed)?;
                self.send_objects(&texts, json, &headers).await?
            } else {
                self.send_lines(input.lines_of(&chunk), &headers).await?
            };
            if !goes_on {
                return Ok(());
            }
            self.sent.hand_over().await;
            self.read += chunk.len() as u64;
            self.progress.show(self.read, self.lines);
        }
        self.send_objects(&splitter.finish(), json, &headers).await?;
        splitter.check_end().map_err(CommandError::failed)
    }

    /// Sends a record for each line. Returns `false` if the command stops, because a line can't be delivered.
    async fn send_lines(
        &mut self,
        lines: impl Iterator<Item = &[u8]>,
        headers: &[Header<'_>],
    ) -> Result<bool, CommandError> {
        let (partition, topic) = (self.args.partition.map(PartitionIndex), &self.args.topic);
        for line in lines {
            self.lines += 1;
            if self.lines == 1 && is_printed_record(line) {
                // A closed stderr must not fail the command.
                let _ =
                    writeln!(io::stderr(), "warning: each whole line becomes a value; `--input json` copies records");
            }
            if line.is_empty() && self.args.skips_empty_lines() {
                continue;
            }
            let goes_on = match self.key_and_value(line) {
                Ok([key, value]) => {
                    let (key, value) = (key.as_deref(), value.as_deref());
                    let record = ProducerRecord { partition, key, value, headers, ..ProducerRecord::to(topic) };
                    self.send(Ok(record), line.len()).await?
                }
                // Only a line that would be refused, because a schema for strings takes white space.
                Err(_) if line.trim_ascii().is_empty() && self.args.skips_empty_lines() => true,
                Err(error) => self.send(Err(error), line.len()).await?,
            };
            if !goes_on {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns the key and the value of the record for `line`; `None` for one that is null.
    fn key_and_value<'l>(&self, line: &'l [u8]) -> Result<[Option<Cow<'l, [u8]>>; 2], CommandError> {
        let (key, value) = self.args.split(line).ok_or_else(|| self.no_separator())?;
        Ok([self.encoders.encode_text(Side::Key, key)?, self.encoders.encode_text(Side::Value, value)?])
    }

    /// Sends the record of each JSON object, with the headers `added` after its own. Returns `false` if the command
    /// stops, because a record can't be delivered.
    async fn send_objects(
        &mut self,
        texts: &[JsonText],
        json: &JsonRecordReader<'_>,
        added: &[Header<'_>],
    ) -> Result<bool, CommandError> {
        for text in texts {
            (self.lines, self.objects) = (text.line, self.objects + 1);
            let goes_on = match self.args.input {
                InputForm::Json => self.send_described(text, json, added).await?,
                InputForm::Text => self.send_value(text, added).await?,
            };
            if !goes_on {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Sends the record whose key, value and headers the object `text` describes.
    async fn send_described(
        &mut self,
        text: &JsonText,
        json: &JsonRecordReader<'_>,
        added: &[Header<'_>],
    ) -> Result<bool, CommandError> {
        match json.read(text, &self.encoders) {
            Ok(read) => {
                let headers: Vec<Header<'_>> = read.headers().chain(added.iter().copied()).collect();
                let record = ProducerRecord { partition: read.partition, ..read.to(&self.args.topic, &headers) };
                self.send(Ok(record), read.content_len()).await
            }
            Err(error) => self.send(Err(error), 0).await,
        }
    }

    /// Sends the object `text` as a value with a schema.
    async fn send_value(&mut self, text: &JsonText, headers: &[Header<'_>]) -> Result<bool, CommandError> {
        match self.encoders.encode_object(&text.bytes) {
            Ok(value) => {
                let (partition, value) = (self.args.partition.map(PartitionIndex), value.as_deref());
                let record = ProducerRecord { partition, value, headers, ..ProducerRecord::to(&self.args.topic) };
                self.send(Ok(record), text.bytes.len()).await
            }
            // A whole array may stand in one line.
            Err(error) => self.send(Err(CommandError::failed(format!("record {}: {error}", self.objects))), 0).await,
        }
    }

    /// Gives the record of the latest line, with `len` bytes, to the producer, or reports why the line has none.
    /// Returns `false` if the command stops, because it is known already that the line can't be delivered.
    async fn send(
        &mut self,
        record: Result<ProducerRecord<'_>, CommandError>,
        len: usize,
    ) -> Result<bool, CommandError> {
        let record = async { self.limit.check(record?).await }.await;
        let delivery = match record {
            Ok(record) => match self.producer.send(record).await {
                // The topic isn't available, so no other line can be sent either.
                Err(SendError::Request(error)) => {
                    let refusal = rules::explain_refusal(&self.admin, &self.args.topic, &error).await;
                    return Err(CommandError::from(refusal.as_ref().unwrap_or(&error)));
                }
                sent => sent.map_err(CommandError::from),
            },
            Err(error) => Err(error),
        };
        let goes_on = delivery.is_ok() || self.args.keep_going;
        // No cancellation can come between a taken record and this line.
        if self.sent.push(ProducedInputLine { number: self.lines, len, is_object: self.reads_objects, delivery }) {
            self.sent.hand_over().await;
        }
        Ok(goes_on)
    }

    fn no_separator(&self) -> CommandError {
        let separator = self.args.key_separator.as_deref().unwrap_or(":");
        let hint = if separator == r"\t" { r"; in a shell, $'\t' is a tab" } else { "" };
        CommandError::failed(format!("no `{separator}` between key and value{hint}"))
    }
}
