//! The action that deletes the oldest records of a partition.

use admin::formatting::plural;
use admin::topics::configs::TopicConfigs;
use admin::topics::deletion::parse_before;
use admin::topics::internal::InternalTopicChange;
use admin::topics::registry_topic::SchemaLoss;
use client::{DeleteBefore, Offset, Operation, PartitionIndex, SurveyedGroup, Topic, TopicPartition};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::schema_loss::{self, LOSE_SCHEMAS};
use crate::links;
use crate::pages::topics::findings::{self, TopicFinding, UnknownFigures};
use crate::pages::topics::lookup::{self, ID, TOPIC};
use crate::pages::topics::reports::{Bounds, NamedPartition, length};
use crate::pages::topics::usage::{self, TopicGroup};
use crate::route::{Action, Done};
use crate::ui::{self, Section, Tone};
use crate::web::{Call, Command, PART_DEADLINE, Param, ParamKind, Problem, sentence, within};

const PARTITION: Param =
    Param::new("partition", "Partition", ParamKind::Integer, "The number of the partition.").required();
const BEFORE: Param =
    Param::new("before", "Before", ParamKind::Text, "The first offset to keep, or the word end to delete all records.")
        .required();

/// The plan to delete the oldest records of a partition.
#[derive(Serialize, JsonSchema)]
pub struct DeleteRecords {
    /// The name of the topic.
    topic: String,
    /// The id of the topic.
    id: String,
    /// The number of the partition.
    partition: i32,
    /// The first offset that is deleted.
    earliest: i64,
    /// The first offset that is kept.
    before: i64,
    /// The number of offsets that are deleted.
    records: u64,
    /// The number of offsets that are kept.
    kept_records: u64,
    /// The groups that have not read all of the deleted records.
    groups_behind: Vec<TopicGroup>,
    /// The consequences of the plan.
    warnings: Vec<TopicFinding>,
    /// The reasons why groups may be missing.
    unknown_reasons: UnknownFigures,
}

impl Action for DeleteRecords {
    const NAME: &'static str = "delete-records";
    const TITLE: &'static str = "Delete records";
    const SUMMARY: &'static str = "Deletes the oldest records of a partition permanently.";
    const SECTION: Section = Section::Topics;
    const PARAMS: &'static [Param] = &[TOPIC, ID, PARTITION, BEFORE, LOSE_SCHEMAS];
    const IS_DESTRUCTIVE: bool = true;

    async fn prefill(call: &Call) -> Result<Vec<(&'static str, String)>, Problem> {
        Ok(lookup::prefilled_id(call).await)
    }

    async fn plan(call: &Call) -> Result<DeleteRecords, Problem> {
        let (admin, topic) = (call.admin(), lookup::previewed_topic(call).await?);
        let index = PartitionIndex(call.number(&PARTITION)?.unwrap_or(0));
        let partition = topic.partition(index).ok_or_else(|| {
            let last = topic.partitions.len().saturating_sub(1);
            Problem::invalid(&PARTITION, format!("The partitions of the topic have the numbers 0 to {last}."))
        })?;
        let request = parse_before(call.required(&BEFORE).trim())
            .map_err(|error| Problem::invalid(&BEFORE, sentence(&error.to_string())))?;
        schema_loss::check(call, Some(SchemaLoss::DeletedRecords), &topic.name).await?;
        check_allowed(call, &topic).await?;
        let named = [NamedPartition { topic: &topic.name, partition }];
        let (bounds, (groups, unknown_reasons)) =
            tokio::join!(Bounds::load(&admin, &named), usage::groups(call, &topic.name));
        let all = bounds.of(named[0])?;
        let before = match request {
            DeleteBefore::Offset(offset) if offset.0 > all.end => {
                return Err(Problem::invalid(&BEFORE, format!("The partition ends at offset {}.", all.end)));
            }
            DeleteBefore::Offset(offset) => offset.0.max(all.start),
            DeleteBefore::End => call.previewed_choices().map_or(all.end, |end: i64| end.clamp(all.start, all.end)),
        };
        let is_behind = |group: &&SurveyedGroup| {
            let mut here = group.partitions.iter().flatten().filter(|progress| progress.partition.partition == index);
            here.any(|progress| progress.committed.map_or(all.start, |offset| offset.0.max(all.start)) < before)
        };
        let groups_behind: Vec<TopicGroup> = groups.iter().filter(is_behind).map(TopicGroup::of).collect();
        let records = length(&(all.start..before));
        Ok(DeleteRecords {
            topic: topic.name.clone(),
            id: topic.id.to_string(),
            partition: index.0,
            earliest: all.start,
            before,
            records,
            kept_records: length(&(before..all.end)),
            warnings: warnings(records, groups_behind.len() as u64),
            groups_behind,
            unknown_reasons,
        })
    }

    fn basis(&self) -> serde_json::Value {
        serde_json::json!(self.id)
    }

    fn choices(&self) -> serde_json::Value {
        self.before.into()
    }

    fn command(&self, call: &Call) -> Command {
        let command = schema_loss::command(call, &["topic", "delete-records"]).arg(&self.topic);
        command.option("--partition", self.partition).option("--before", self.before)
    }

    fn preview(&self) -> Html {
        html! {
            (ui::facts(vec![
                ("First offset now", ui::offset(self.earliest)),
                ("First offset then", ui::offset(self.before)),
                ("Offsets that stay", ui::count(self.kept_records)),
            ]))
            (findings::callouts(&self.warnings))
            (usage::first_groups(&self.groups_behind))
            (self.unknown_reasons.callouts())
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        let partition = TopicPartition { topic: self.topic, partition: PartitionIndex(self.partition) };
        let start = call.admin().delete_records(&partition, DeleteBefore::Offset(Offset(self.before))).await?;
        let message = format!("The first offset of partition {} is now {start}.", self.partition);
        Ok(Done { message, next: links::topic_partitions(&partition.topic) })
    }
}

/// Refuses what the broker would refuse. DeleteRecords has no dry run.
async fn check_allowed(call: &Call, topic: &Topic) -> Result<(), Problem> {
    lookup::refuse_internal(topic, InternalTopicChange::DeletedRecords)?;
    let admin = call.admin();
    if !within(PART_DEADLINE, admin.unauthorized_topics(&[topic.name.as_str()], Operation::Delete)).await?.is_empty() {
        return Err(Problem::new(403, "Deleting records needs the Delete permission on the topic."));
    }
    // Deleting records needs no permission to read the configs.
    let configs = lookup::configs(call, &topic.name).await.unwrap_or_default();
    if TopicConfigs(&configs).is_mirror() {
        return Err(Problem::new(
            409,
            "The topic is a read-only mirror, which loses records only when its source does.",
        ));
    }
    if !TopicConfigs(&configs).allows_delete_records() {
        return Err(Problem::new(400, "The topic is only compacted, so keys would lose their latest records.")
            .advice("Use “Delete key” among the records, or set cleanup.policy=compact,delete first."));
    }
    Ok(())
}

fn warnings(records: u64, groups_behind: u64) -> Vec<TopicFinding> {
    let loss = match records {
        0 => TopicFinding::new(Tone::Neutral, "The partition has no records before this offset."),
        _ => TopicFinding::new(Tone::Bad, &format!("This deletes up to {} permanently.", plural(records, "record"))),
    };
    let unread = (groups_behind > 0).then(|| {
        TopicFinding::warning(&format!("Some of these records are unread by {}.", plural(groups_behind, "group")))
            .advice("A consumer group then continues where its auto.offset.reset says, by default at the end.")
    });
    [loss].into_iter().chain(unread).collect()
}
