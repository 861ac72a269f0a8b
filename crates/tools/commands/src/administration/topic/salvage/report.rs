//! Prints what a salvage loses, and what it has done.

use std::io;

use admin::formatting::plural;
use client::{SalvageLoss, SalvagedResult, TransactionAtLoss};
use serde_json::{Value, json};

use super::survey::{PartitionSurvey, count};
use crate::output::OutputFormat;

pub fn nothing(topic: &str, output: OutputFormat) -> io::Result<()> {
    let text = format!("nothing to give up: no running replica of `{topic}` knows of damage that needs a salvage");
    output.line(&text, &json!({"type": "nothing", "name": topic}))
}

/// Prints the replicas that copy an intact one.
pub fn copies(survey: &PartitionSurvey, output: OutputFormat) -> io::Result<()> {
    survey.copying.iter().try_for_each(|(node, state)| {
        let text = format!("{} is damaged on node {node}, which repairs it by a copy: {state}", survey.partition);
        output.line(&text, &object(survey, json!({"type": "copy", "node": node.0, "state": state})))
    })
}

/// Prints what the salvage of the best replica would lose.
pub fn loss(survey: &PartitionSurvey, output: OutputFormat) -> io::Result<()> {
    let Some((_, loss @ SalvageLoss { transactions, is_compacted, .. })) = &survey.best else { return Ok(()) };
    let mut text = format!("{} loses {}", survey.partition, offsets(loss));
    if *is_compacted && !loss.offsets.is_empty() {
        text += "; their keys may get an older value or none, and deleted ones may come back";
    }
    output.line(&text, &object(survey, json!({"type": "loss", "offsets": ranges(loss), "compacted": is_compacted})))?;
    transactions.iter().try_for_each(|&TransactionAtLoss { producer, first_offset, result }| {
        let (name, fate) = match result {
            SalvagedResult::Committed => ("committed", "its other records are committed"),
            SalvagedResult::Aborted => ("aborted", "its other records are aborted"),
            SalvagedResult::Open => ("open", "it stays open"),
            SalvagedResult::Unknown => ("unknown", "its result is unknown, and needs --commit or --abort"),
        };
        let text =
            format!("  a transaction of producer {producer} from offset {first_offset} on may lose records; {fate}");
        let fields =
            json!({"type": "transaction", "producer_id": producer.0, "first_offset": first_offset.0, "result": name});
        output.line(&text, &object(survey, fields))
    })
}

pub fn salvaged(survey: &PartitionSurvey, output: OutputFormat) -> io::Result<()> {
    let Some((node, loss)) = &survey.best else { return Ok(()) };
    let text = format!("salvaged {}; the damaged files are in quarantine/ on node {node}", survey.partition);
    output.line(&text, &object(survey, json!({"type": "salvaged", "node": node.0, "offsets": ranges(loss)})))
}

fn offsets(loss: &SalvageLoss) -> String {
    let listed = loss.offsets.iter().map(|offsets| match (offsets.start.0, offsets.end.0 - 1) {
        (first, last) if first == last => first.to_string(),
        (first, last) => format!("{first} to {last}"),
    });
    match count(&loss.offsets) {
        0 => "no offset".to_owned(),
        count => format!("{}: {}", plural(count, "offset"), Vec::from_iter(listed).join(", ")),
    }
}

fn ranges(loss: &SalvageLoss) -> Value {
    loss.offsets.iter().map(|offsets| json!({"first": offsets.start.0, "last": offsets.end.0 - 1})).collect()
}

/// Adds the topic and the partition to `fields`.
fn object(PartitionSurvey { partition, .. }: &PartitionSurvey, mut fields: Value) -> Value {
    (fields["name"], fields["partition"]) = (json!(partition.topic), json!(partition.partition.0));
    fields
}
