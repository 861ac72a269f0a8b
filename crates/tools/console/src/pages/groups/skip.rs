//! The action that skips one record on which the consumers of a group fail.

use admin::groups::reset::{self, OffsetChange, ResetPlan};
use admin::groups::{OffsetKind, StoredOffsets};
use client::{Offset, PartitionIndex, TopicPartition};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::progress_loss::{self, LOSE_PROGRESS};
use super::removal::{GROUP, PLAN_DEADLINE};
use crate::links;
use crate::pages::records::{in_brief, read_briefly};
use crate::route::{Action, Done};
use crate::ui::{self, Section};
use crate::web::{Call, Command, PART_DEADLINE, Param, ParamKind, Problem, Url, within};

const TOPIC: Param = Param::new("topic", "Topic", ParamKind::Fixed, "The topic of the record.").required();
const PARTITION: Param =
    Param::new("partition", "Partition", ParamKind::Fixed, "The partition of the record.").required();
const OFFSET: Param = Param::new("offset", "Offset", ParamKind::Fixed, "The offset of the record.").required();

/// The plan to move a group past its next record in one partition.
#[derive(Serialize, JsonSchema)]
pub struct SkipRecord {
    /// The id of the group.
    group: String,
    /// The name of the topic.
    topic: String,
    /// The id of the topic.
    id: String,
    /// The number of the partition.
    partition: i32,
    /// The offset of the skipped record.
    offset: i64,
    /// The committed offset before the action; null if the group has none.
    old_offset: Option<i64>,
    #[serde(skip)]
    stored: StoredOffsets,
    #[serde(skip)]
    changes: Vec<OffsetChange>,
    #[serde(skip)]
    shown: Vec<Html>,
}

/// Returns the address of the form that skips a record.
pub fn form_url(group: &str, topic: &str, partition: i32, offset: i64) -> Url {
    let url = Url::action(SkipRecord::NAME).with(GROUP.name, group).with(TOPIC.name, topic);
    url.with(PARTITION.name, partition).with(OFFSET.name, offset)
}

impl Action for SkipRecord {
    const NAME: &'static str = "skip-record";
    const TITLE: &'static str = "Skip record";
    const SUMMARY: &'static str = "Moves a group without members past its next record in one partition.";
    const SECTION: Section = Section::Groups;
    const PARAMS: &'static [Param] = &[GROUP, TOPIC, PARTITION, OFFSET, LOSE_PROGRESS];
    const IS_DESTRUCTIVE: bool = true;

    async fn plan(call: &Call) -> Result<SkipRecord, Problem> {
        within(PLAN_DEADLINE, plan(call)).await
    }

    fn command(&self, call: &Call) -> Command {
        let command = progress_loss::command(call, &["group", "reset"]).arg(&self.group);
        let command = command.option("--topic", format!("{}:{}", self.topic, self.partition));
        command.option("--to-offset", self.offset + 1).flag("--execute", true)
    }

    fn preview(&self) -> Html {
        html! {
            p { "Group " (ui::name(&self.group)) " never gets this record. It stays in the topic." }
            @for record in &self.shown { (record) }
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        let outcomes = self.stored.replace(reset::new_offsets(&self.changes), &call.admin()).await?;
        reset::first_failure(&self.changes, &outcomes).map_or(Ok(()), Err)?;
        let SkipRecord { group, topic, partition, offset, .. } = self;
        let message = format!("Skipped the record at offset {offset} in partition {partition} of topic {topic}.");
        Ok(Done { message, next: links::group(&group) })
    }
}

async fn plan(call: &Call) -> Result<SkipRecord, Problem> {
    let (group, admin, offset) = (call.required(&GROUP), call.admin(), Offset(call.number(&OFFSET)?.unwrap_or(0)));
    let (topic, index) = (call.required(&TOPIC), PartitionIndex(call.number(&PARTITION)?.unwrap_or(0)));
    let partition = TopicPartition { topic: topic.to_owned(), partition: index };
    progress_loss::check(call, group)?;
    let stored = StoredOffsets::read(group, Some(OffsetKind::Committed), &admin).await?;
    stored.check_exists()?;
    let targets = reset::listed_targets(vec![(partition.clone(), Offset(offset.0.saturating_add(1)))]);
    let ResetPlan { changes, obstacle } = reset::plan(targets, &stored, &admin).await?;
    obstacle.map_or(Ok(()), Err)?;
    let change = &changes[0];
    let crossed = call.client().survey(PART_DEADLINE).examine(&[(partition.clone(), change.crossed())], 1, 0).await[0];
    let is_next = [crossed.first, crossed.first_aborted].iter().flatten().any(|first| first.offset == offset);
    if change.distance() > 0 && !is_next && crossed.first.is_none() && crossed.uncounted > 0 {
        let message = format!("The group's next record in {partition} could not be determined.");
        return Err(Problem::new(409, message).advice("A reset of the offsets can move the group past the record."));
    }
    if change.distance() <= 0 || !is_next {
        let message = format!("Offset {offset} is not that of the group's next record in {partition}.");
        return Err(Problem::new(409, message)
            .advice("Somebody may have skipped the record already. The page of the group shows its next ones."));
    }
    Ok(SkipRecord {
        group: group.to_owned(),
        topic: topic.to_owned(),
        id: change.topic_id.to_string(),
        partition: index.0,
        offset: offset.0,
        old_offset: change.before.committed.map(|committed| committed.0),
        shown: read_briefly(call, call.is_page().then_some((&partition, offset)), in_brief).await?,
        stored,
        changes,
    })
}
