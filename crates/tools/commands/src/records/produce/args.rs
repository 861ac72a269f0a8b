//! The arguments of `ottla produce`, and the division of a line into key and value.

#[cfg(test)]
mod tests;

use std::path::PathBuf;
use std::time::Duration;

use admin::datetime::{parse_duration_or_count, parse_size};
use admin::invalid_input::InvalidInput;
use admin::records::json_input::fields::next_text;
use admin::schemas::Side;
use client::{Acks, Compression, Partitioner};

use super::encoding::EncodingArgs;
use super::input_lines::InputLayout;
use crate::command_error::CommandError;
use crate::input::key_value::key_value;
use crate::input::schema_loss::SchemaLossArgs;

const EXAMPLES: &str = "\
Examples:
  printf 'hello\\nworld\\n' | ottla produce greetings
  ottla produce orders orders.txt -K                     lines are key:value
  ottla produce orders orders.tsv --key-separator $'\\t' --compression zstd
  ottla produce orders --header source=import < orders.txt
  ottla produce orders orders.txt --keep-going 2> refused.txt
  ottla produce orders orders.jsonl --encode             JSON, written with the schema of orders-value
  ottla consume orders --json | ottla produce copy --input json --keep-partitions
  echo '{\"key\":\"a\",\"value\":{\"total\":12},\"headers\":{\"source\":\"shop\"}}' | ottla produce orders --input json

The command ends with an error at the first line that cannot be delivered, and with
exit code 130 after Ctrl-C. In both cases it reports which lines are stored.";

/// Produce one record for each line of a file or of stdin
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct ProduceArgs {
    /// Topic for the records
    pub topic: String,
    /// File with the lines [default: stdin]
    pub file: Option<PathBuf>,
    /// Form of the input
    #[arg(long, value_enum, value_name = "FORM", default_value_t = InputForm::Text)]
    pub input: InputForm,
    /// With --input json: send each record to the partition in its field `partition`
    #[arg(long, conflicts_with_all = ["partition", "partitioner"])]
    pub keep_partitions: bool,
    /// Split each line into KEY:VALUE, and skip empty lines
    #[arg(short = 'K', long)]
    pub keys: bool,
    /// Text between key and value; implies -K [default: `:`]
    #[arg(long, value_name = "TEXT", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub key_separator: Option<String>,
    /// Partition for all records [default: chosen by --partitioner]
    #[arg(short, long, value_name = "N")]
    pub partition: Option<i32>,
    /// Compression of batches: none, gzip, snappy, lz4, zstd
    #[arg(short = 'z', long, value_name = "CODEC", default_value = "none", value_parser = codec)]
    pub compression: Compression,
    /// Replicas that must have a record before it counts as stored: all, 1 (the leader) or 0 (no acknowledgement)
    #[arg(short, long, value_name = "ACKS", default_value = "all", value_parser = acks)]
    pub acks: Acks,
    /// Choice of partitions: adaptive or sticky (both hash keys as Java's producer does), consistent_random (hashes
    /// them as librdkafka does, by CRC-32), or round-robin
    #[arg(long, value_name = "NAME", default_value = "adaptive", value_parser = partitioner)]
    pub partitioner: Partitioner,
    /// Time for which a batch waits for more records; in ms without a unit
    #[arg(long, value_name = "DURATION", default_value = "5ms", value_parser = linger)]
    pub linger: Duration,
    /// Size of a full batch, before compression
    #[arg(long, value_name = "BYTES", default_value = "512KiB", value_parser = batch_bytes)]
    pub batch_bytes: usize,
    /// Store each record once, even if it is sent again after an error; needs --acks all
    #[arg(long, value_name = "BOOL", default_value_t = true, action = clap::ArgAction::Set)]
    pub idempotent: bool,
    /// Add a header to every record
    #[arg(short = 'H', long, value_name = "KEY=VALUE", value_parser = key_value)]
    pub header: Vec<(String, String)>,
    /// Text that stands for null as a whole key or value. To delete a key, use `ottla topic delete-key`, which finds
    /// its partitions
    #[arg(long, value_name = "TEXT")]
    pub null_marker: Option<String>,
    /// Keep the CR of lines that end with CRLF, and a byte-order mark before the first line
    #[arg(long)]
    pub raw_lines: bool,
    /// Continue after lines that cannot be delivered, and list them on stderr
    #[arg(long)]
    pub keep_going: bool,
    /// Time for which to retry a line, while a broker is not available or its disk is full; in seconds without a unit
    #[arg(long, value_name = "DURATION", default_value = "2m", value_parser = delivery_timeout)]
    pub delivery_timeout: Duration,
    /// With --input json: the unit of timestamps that are numbers [default: ms, unless the number looks like seconds]
    #[arg(long, value_enum, value_name = "UNIT")]
    pub timestamp_unit: Option<TimestampUnit>,
    #[command(flatten)]
    pub encoding: EncodingArgs,
    #[command(flatten)]
    pub schemas: SchemaLossArgs,
}

/// The unit of the numeric timestamps in the input.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum TimestampUnit {
    /// Seconds since 1970
    #[value(name = "s")]
    Seconds,
    /// Milliseconds since 1970
    #[value(name = "ms")]
    Milliseconds,
}

/// The form of the input of `ottla produce`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum InputForm {
    /// Each line is a value, or with -K a key and a value
    Text,
    /// Each object is a record with key, value, headers and timestamp, as `ottla consume --json` prints it
    Json,
}

/// The key and the value of a record; `None` for one that is null.
type KeyValue<'l> = (Option<&'l [u8]>, Option<&'l [u8]>);

impl ProduceArgs {
    /// Returns the layout of the input. Refuses options that belong to another form of input.
    pub fn layout(&self) -> Result<InputLayout, CommandError> {
        match self.input {
            InputForm::Text if self.keep_partitions => Err(CommandError::usage("--keep-partitions needs --input json")),
            InputForm::Text if self.timestamp_unit.is_some() => {
                Err(CommandError::usage("--timestamp-unit needs --input json"))
            }
            InputForm::Text if self.encoding.encodes(Side::Key) && !self.has_keys() => {
                Err(CommandError::usage("--key-subject needs keys: add -K, or --input json"))
            }
            InputForm::Text if self.raw_lines => Ok(InputLayout::RawLines),
            InputForm::Text => Ok(InputLayout::Lines),
            InputForm::Json if self.has_keys() || self.null_marker.is_some() || self.raw_lines => {
                Err(CommandError::usage("-K, --key-separator, --null-marker and --raw-lines are not for --input json"))
            }
            InputForm::Json => Ok(InputLayout::Json),
        }
    }

    /// Returns whether each line has a key before its value.
    pub fn has_keys(&self) -> bool {
        self.keys || self.key_separator.is_some()
    }

    /// Returns whether an empty line is skipped. With keys or a schema it can't be a record, unless it stands for null,
    /// and editors leave one at the end of a file.
    pub fn skips_empty_lines(&self) -> bool {
        self.has_keys() || (self.encoding.encodes(Side::Value) && self.null_marker.as_deref() != Some(""))
    }

    /// Splits an input line into the key and the value of its record, as the options demand. Returns `None` if the
    /// separator is missing.
    pub fn split<'l>(&self, line: &'l [u8]) -> Option<KeyValue<'l>> {
        let marker = self.null_marker.as_deref().map(str::as_bytes);
        let unless_null = |bytes: &'l [u8]| Some(bytes).filter(|&bytes| Some(bytes) != marker);
        if !self.has_keys() {
            return Some((None, unless_null(line)));
        }
        let separator = self.key_separator.as_deref().unwrap_or(":").as_bytes();
        // The JSON of a key may have the separator in it.
        let from = if self.encoding.encodes(Side::Key) { leading_json_len(line).unwrap_or(0) } else { 0 };
        let mut starts = memchr::memchr_iter(*separator.first()?, &line[from..]).map(|at| from + at);
        let at = starts.find(|at| line[*at..].starts_with(separator))?;
        Some((unless_null(&line[..at]), unless_null(&line[at + separator.len()..])))
    }
}

/// Returns the length in bytes of the JSON object, array or string at the start of `line`; `None` without one.
fn leading_json_len(line: &[u8]) -> Option<usize> {
    let mut text = line.utf8_chunks().next()?.valid();
    text.trim_start().starts_with(['{', '[', '"']).then(|| next_text(&mut text))?.map(str::len)
}

fn linger(text: &str) -> Result<Duration, InvalidInput> {
    parse_duration_or_count(text, Duration::from_millis(1))
}

fn batch_bytes(text: &str) -> Result<usize, InvalidInput> {
    usize::try_from(parse_size(text)?).map_err(InvalidInput::new)
}

fn delivery_timeout(text: &str) -> Result<Duration, InvalidInput> {
    let timeout = parse_duration_or_count(text, Duration::from_secs(1))?;
    if (Duration::from_secs(1)..=Duration::from_hours(24)).contains(&timeout) {
        Ok(timeout)
    } else {
        Err(InvalidInput::new("a time from 1s to 1d is expected"))
    }
}

fn codec(text: &str) -> Result<Compression, InvalidInput> {
    let found = Compression::ALL.into_iter().find(|codec| codec.name() == text);
    found.ok_or_else(|| InvalidInput::new("expected none, gzip, snappy, lz4 or zstd"))
}

fn acks(text: &str) -> Result<Acks, InvalidInput> {
    match text {
        "all" | "-1" => Ok(Acks::All),
        "1" => Ok(Acks::Leader),
        "0" => Ok(Acks::None),
        _ => Err(InvalidInput::new("expected all, 1 or 0")),
    }
}

fn partitioner(text: &str) -> Result<Partitioner, InvalidInput> {
    match text {
        "adaptive" => Ok(Partitioner::default()),
        "sticky" => Ok(Partitioner::Sticky),
        "consistent_random" | "consistent-random" => Ok(Partitioner::ConsistentRandom),
        "round-robin" => Ok(Partitioner::RoundRobin),
        _ => Err(InvalidInput::new("expected adaptive, sticky, consistent_random or round-robin")),
    }
}
