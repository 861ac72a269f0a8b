//! The records of `ottla produce --input json`, with the partitions to which they go.

use admin::datetime::is_recent_as_seconds;
use admin::formatting::time;
use admin::records::json_input::fields::JsonFields;
use admin::records::json_input::record::{JsonRecord, only_bytes, take_json};
use admin::records::json_input::splitter::JsonText;
use admin::schemas::Side;
use client::{Admin, PartitionIndex, SendError, Timestamp};

use super::args::{ProduceArgs, TimestampUnit};
use super::encoding::{RecordEncoders, encode_json};
use crate::command_error::{CommandError, CommandFailureKind};

/// A reader of records that gives each the partition that the options demand.
pub struct JsonRecordReader<'a> {
    args: &'a ProduceArgs,
    /// The number of partitions of the topic; `None` without `--keep-partitions`.
    partition_count: Option<usize>,
}

impl<'a> JsonRecordReader<'a> {
    /// Returns the reader. With `--keep-partitions` the topic must exist, because one that the first record creates
    /// would have the default number of partitions.
    pub async fn new(args: &'a ProduceArgs, admin: &Admin) -> Result<JsonRecordReader<'a>, CommandError> {
        let mut partition_count = None;
        if args.keep_partitions {
            for (_, topic) in admin.describe_topics(&[&args.topic]).await? {
                let hint = "--keep-partitions needs a topic with enough partitions: `ottla topic create` makes one";
                let topic = topic.map_err(CommandError::from).map_err(|error| match error.kind() {
                    CommandFailureKind::Existence => error.with_hint(Some(hint)),
                    _ => error,
                })?;
                partition_count = Some(topic.partitions.len());
            }
        }
        Ok(JsonRecordReader { args, partition_count })
    }

    /// Returns the record in `text`. Its partition is `None` if the partitioner chooses one.
    pub fn read(&self, text: &JsonText, encoders: &RecordEncoders) -> Result<JsonRecord, CommandError> {
        let mut record = encoded_record(JsonFields::parse(text).map_err(CommandError::failed)?, encoders)?;
        if let Some(timestamp) = record.numeric_timestamp_mut() {
            *timestamp = in_milliseconds(timestamp.0, self.args.timestamp_unit)?;
        }

        match (self.partition_count, record.partition) {
            (None, _) => record.partition = self.args.partition.map(PartitionIndex),
            (Some(_), None) => return Err(CommandError::failed("--keep-partitions needs the field `partition`")),
            // The producer would wait until somebody adds the partition.
            (Some(count), Some(partition)) if usize::try_from(partition.0).is_ok_and(|index| index >= count) => {
                return Err(SendError::NoSuchPartition { topic: self.args.topic.clone(), partition, count }.into());
            }
            (Some(_), Some(_)) => {}
        }
        Ok(record)
    }
}

/// Returns the timestamp that `number` is in `unit`. Without a unit, refuses a number that looks like seconds, because
/// retention would delete its record at once.
fn in_milliseconds(number: i64, unit: Option<TimestampUnit>) -> Result<Timestamp, CommandError> {
    match unit {
        Some(TimestampUnit::Seconds) if number > 0 => Ok(Timestamp(number.saturating_mul(1_000))),
        None if is_recent_as_seconds(number) => Err(CommandError::failed(format!(
            "the timestamp {number} is {} as milliseconds, and {} as seconds; choose with --timestamp-unit s or ms",
            time(Timestamp(number)),
            time(Timestamp(number * 1_000))
        ))),
        _ => Ok(Timestamp(number)),
    }
}

/// Returns the record that `fields` describe, with the sides encoded that have a schema.
fn encoded_record(mut fields: JsonFields<'_>, encoders: &RecordEncoders) -> Result<JsonRecord, CommandError> {
    let mut unencoded = Vec::new();
    for (side, other) in [(Side::Key, Side::Value), (Side::Value, Side::Key)] {
        let Some(encoder) = encoders.of(side) else { continue };
        // The id in the bytes of the other side may be that of another schema in this registry.
        let name = other.name();
        if encoders.of(other).is_none() && fields.has(&format!("{name}_decoded")) {
            let advice = format!("add --{name}-subject, or remove `{name}_decoded` to keep the bytes with their id");
            return Err(CommandError::failed(format!("the {name} has a schema too: {advice}")));
        }
        let json = take_json(&mut fields, side).map_err(CommandError::failed)?;
        unencoded.extend(json.map(|json| (encoder, side, json)));
    }
    let mut record = JsonRecord::from_fields(fields).map_err(CommandError::failed)?;
    for (encoder, side, json) in unencoded {
        if !json.is_decoded && record.headers().any(|header| header.key == side.header().as_bytes()) {
            return Err(CommandError::failed(only_bytes(side)));
        }
        record.set_encoded(side, encode_json(encoder, side, &json)?);
    }
    Ok(record)
}
