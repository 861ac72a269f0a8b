//! The arguments of `ottla consume`.

use std::io::{self, IsTerminal};

use admin::datetime::parse_time;
use admin::records::start_position::{StartPosition, read_from};
use client::{Acknowledgement, Isolation, Start, TimeRange, Timestamp};

use super::decoding::{DecodingMode, DecodingPlan};
use super::format::{RecordFormat, RecordFormatter, RecordPart};
use super::search::{RecordSearch, SearchArgs};
use crate::command_error::CommandError;
use crate::input::progress_loss::ProgressLossArgs;
use crate::output::OutputFormat;

const EXAMPLES: &str = "\
Examples:
  ottla consume greetings                                all present records
  ottla consume greetings --follow                       also later records, until Ctrl-C
  ottla consume greetings --from end -f --format full
  ottla consume greetings --partition 0 --from 1000 --max 10
  ottla consume greetings --from -10                     the last 10 records of each partition
  ottla consume greetings --from 2026-11-21T14:00        records since a time in UTC
  ottla consume greetings --json | jq .value
  ottla consume orders --key order-17 --pretty           records with a key, their JSON indented
  ottla consume orders -H source=shop --contains berlin -i --max 1
  ottla consume orders --field customer.id=17            records whose JSON has this field
  ottla consume orders --from -1h --filter 'value.total > 800 && has(headers.source)'
  ottla consume orders --decode | jq .total              records with a schema, as JSON
  ottla consume orders --undecodable --format full       records on which a deserializer would fail
  ottla consume customers --latest                       the present value of each key
  ottla consume readings -K --hex=value                  binary values
  ottla consume orders --json | ottla produce copy --input json
  ottla consume greetings --group readers                records that the group has not read yet
  ottla consume greetings orders --group readers -f --protocol consumer --instance-id reader-1
  ottla consume jobs --queue workers                     unfinished records of a queue, which are then accepted
  ottla consume jobs --queue workers -f --exec ./work.sh

Records of aborted transactions are skipped. Without --follow, the command waits up to 3 s for open transactions, and
names those that still hold records back. It then exits with 1, or with 0 if a group gets these records in its next run.

With --exec, the command gets the value on stdin (with another --format, that line) and the variables
OTTLA_RECORD_QUEUE, _TOPIC, _PARTITION, _OFFSET, _TIMESTAMP, _KEY and _DELIVERY_COUNT.";

/// Consume records and print one line for each
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct ConsumeArgs {
    /// Topics to read
    #[arg(required = true, value_name = "TOPIC")]
    pub topics: Vec<String>,
    /// Read as a member of this group, which shares the partitions, and commit each record once its line has been read
    #[arg(short, long, value_name = "GROUP")]
    pub group: Option<String>,
    /// Protocol by which the group distributes the partitions
    #[arg(long, value_enum, default_value_t = GroupProtocolArg::Classic, requires = "group")]
    pub protocol: GroupProtocolArg,
    /// Fixed name of this member, which gets its partitions back after a restart
    #[arg(long, value_name = "NAME", requires = "group")]
    pub instance_id: Option<String>,
    /// Take records as a member of this share group, which gives each record to one member at a time; without --follow,
    /// until all records are finished. The group's configs decide where it begins and whether it reads committed
    #[arg(short, long, value_name = "GROUP", conflicts_with_all = ["group", "partition", "from"])]
    pub queue: Option<String>,
    /// The acknowledgement that a record of the queue gets once it is printed
    #[arg(long, value_enum, value_name = "HOW", default_value_t = AckArg::Accept, requires = "queue")]
    pub ack: AckArg,
    /// Run this shell command for each record of the queue, instead of printing it: exit status 0 accepts the record,
    /// 65 rejects it, any other releases it for a retry. Failures in a row pause the worker, for up to a minute
    #[arg(long, value_name = "COMMAND", requires = "queue", conflicts_with = "ack")]
    pub exec: Option<String>,
    /// Read only this partition; can be repeated
    #[arg(short, long, value_name = "N", conflicts_with = "group")]
    pub partition: Vec<i32>,
    /// First record to read: beginning, end, an OFFSET, -N for the last N records of each partition, a TIME such as
    /// 2026-11-21T14:00:00+01:00 (in UTC without a zone), -1h for an hour ago, or @MS since 1970. A time leaves out
    /// all older records. A group begins at its committed offsets if it has any, and leaves out nothing
    #[arg(long, value_name = "WHERE", default_value = "beginning", value_parser = read_from, allow_hyphen_values = true)]
    pub from: StartPosition,
    /// Leave out the records that are later than TIME, such as 2026-11-21T15:00+01:00 or -30m. Earlier ones may follow
    /// them, so the command still reads to the end of each partition
    #[arg(long, value_name = "TIME", value_parser = parse_time, allow_hyphen_values = true)]
    #[arg(conflicts_with_all = ["group", "queue", "follow"])]
    pub until: Option<Timestamp>,
    /// Print only the present value of each key: its last record, unless that is a tombstone. The format is key-value
    #[arg(long, conflicts_with_all = ["group", "queue", "follow", "from", "until"])]
    pub latest: bool,
    /// Wait for more records at the end of the partitions
    #[arg(short, long)]
    pub follow: bool,
    /// Also print records of aborted and open transactions
    #[arg(long, conflicts_with = "queue")]
    read_uncommitted: bool,
    /// Print no records of aborted and open transactions; this is the default
    #[arg(long, conflicts_with_all = ["queue", "read_uncommitted"])]
    read_committed: bool,
    /// Stop after N printed records
    #[arg(short = 'n', long, value_name = "N")]
    pub max: Option<u64>,
    /// Content of a line; `full` has partition, offset, time, key, value and headers, separated by tabs, and begins
    /// with the topic if there are several
    #[arg(long, value_enum, default_value_t = RecordFormat::Value, conflicts_with = "keys")]
    #[arg(default_value_if("latest", "true", "key-value"))]
    pub format: RecordFormat,
    /// Print key and value; short for --format key-value
    #[arg(short = 'K', long)]
    pub keys: bool,
    /// Text between key and value
    #[arg(long, value_name = "TEXT", default_value = ":")]
    pub key_separator: String,
    /// Text that stands for null, except in JSON
    #[arg(long, value_name = "TEXT", default_value = "")]
    pub null_marker: String,
    /// Print these parts in hexadecimal digits; all three without a list
    #[arg(
        long,
        value_enum,
        value_name = "PARTS",
        value_delimiter = ',',
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "key,value,headers",
        conflicts_with = "exec"
    )]
    pub hex: Vec<RecordPart>,
    /// Indent values that are JSON objects or arrays
    #[arg(long, conflicts_with = "exec")]
    pub pretty: bool,
    /// Print keys and values that have a schema as JSON, also into a pipe or a file [default: only at a terminal]
    #[arg(long)]
    decode: bool,
    /// Print and search only the bytes, and ask no schema registry
    #[arg(long, conflicts_with = "decode")]
    no_decode: bool,
    #[command(flatten)]
    search: SearchArgs,
    #[command(flatten)]
    pub progress_loss: ProgressLossArgs,
}

/// The protocol by which a group distributes its partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum GroupProtocolArg {
    /// One of the members distributes the partitions
    Classic,
    /// The broker distributes the partitions (KIP-848)
    Consumer,
}

/// The acknowledgement of a printed record of a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum AckArg {
    /// The record is done
    Accept,
    /// The record goes back to the queue, and has used one of its deliveries; without --follow when the command ends
    Release,
    /// The record is not delivered again, and becomes a dead letter if the group has a topic for them
    Reject,
}

impl From<AckArg> for Acknowledgement {
    fn from(ack: AckArg) -> Acknowledgement {
        match ack {
            AckArg::Accept => Acknowledgement::Accept,
            AckArg::Release => Acknowledgement::Release,
            AckArg::Reject => Acknowledgement::Reject,
        }
    }
}

impl ConsumeArgs {
    /// Returns the isolation level of a reader that is not in a share group.
    pub fn isolation(&self) -> Isolation {
        if self.read_uncommitted { Isolation::ReadUncommitted } else { Isolation::ReadCommitted }
    }

    /// Returns the timestamps of the records that are wanted.
    pub fn times(&self) -> TimeRange {
        let since = match self.from {
            StartPosition::At(Start::Timestamp(since)) => Some(since),
            _ => None,
        };
        TimeRange { since, until: self.until }
    }

    /// Returns the writer of records in the format that the options select.
    pub fn formatter(&self, output: OutputFormat) -> Result<RecordFormatter, CommandError> {
        let format = match (output.json, self.keys) {
            (true, _) => RecordFormat::Json,
            (_, true) => RecordFormat::KeyValue,
            _ => self.format,
        };
        if self.pretty && format == RecordFormat::Json {
            return Err(CommandError::usage(
                "--pretty is for people, and JSON has one record in each line: choose one",
            ));
        }
        Ok(RecordFormatter {
            format,
            with_topic: self.topics.len() > 1,
            key_separator: self.key_separator.clone().into_bytes(),
            null: self.null_marker.clone().into_bytes(),
            is_terminal: self.exec.is_none() && io::stdout().is_terminal(),
            hex: self.hex.clone(),
            indents_json: self.pretty,
        })
    }

    /// Returns the parts that are decoded for the output of `formatter`.
    pub fn decoding(&self, formatter: &RecordFormatter) -> DecodingPlan {
        let is_json = formatter.format == RecordFormat::Json;
        let mode = match (self.decode, self.no_decode) {
            (true, _) => DecodingMode::Demanded,
            (_, true) => DecodingMode::Never,
            _ if is_json => DecodingMode::ForJson,
            _ if formatter.is_terminal => DecodingMode::ForTerminal,
            _ => DecodingMode::OnlyForSearch,
        };
        // JSON has the decoded parts beside the bytes.
        let shows = |part| is_json || !self.hex.contains(&part);
        let shows_keys = formatter.format != RecordFormat::Value && shows(RecordPart::Key);
        let needs_registry = mode == DecodingMode::Demanded || self.search.wants_undecodable();
        DecodingPlan { mode, needs_registry, shows_keys, shows_values: shows(RecordPart::Value) }
    }

    /// Returns the search that the options describe. Refuses one that would take the records that don't match from a
    /// group or queue, unless the user has asked for that.
    pub fn search(&self) -> Result<RecordSearch, CommandError> {
        let search = self.search.search(&self.topics)?;
        let (message, hint) = match (&self.group, &self.queue) {
            (Some(_), _) if search.is_filtering() && !self.search.commits_unmatched() => (
                "the group would also commit the records that don't match, and never get them again",
                "search without --group, which changes nothing, or add --commit-unmatched",
            ),
            (_, Some(_)) if search.is_filtering() => (
                "a queue can't be searched: each record that doesn't match would lose one of its deliveries",
                "search the topic without --queue, which changes nothing",
            ),
            _ => return Ok(search),
        };
        Err(CommandError::usage(message).with_hint(Some(hint)))
    }
}
