//! The action that changes the offsets at which a group or a queue continues.

use admin::datetime;
use admin::formatting::plural;
use admin::groups::reset::{self, OffsetChange, ResetPlan, ResetTargets};
use admin::groups::reset_plan::{OffsetResetTarget, TopicPartitionSelection, from_file, topic_partitions};
use admin::groups::{OffsetKind, StoredOffsets};
use admin::invalid_input::InvalidInput;
use client::{Offset, OffsetRange, PartitionIndex, RangeContent, Timestamp, TopicPartition};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::{Value, json};

use super::progress_loss::{self, LOSE_PROGRESS};
use super::removal::{GROUP, PLAN_DEADLINE};
use super::summary;
use crate::pages::records::{in_brief, read_briefly};
use crate::route::{Action, Done};
use crate::ui::{self, Column, Section, Tone};
use crate::web::{Call, Command, PART_DEADLINE, Param, ParamKind, Part, Problem, within};

const TARGETS: &[(&str, &str)] = &[
    ("earliest", "The first record"),
    ("latest", "The end"),
    ("time", "A time"),
    ("duration", "A duration before now"),
    ("offset", "An offset"),
    ("shift", "A number of offsets from here"),
    ("list", "A list of offsets"),
];
const TO: Param =
    Param::new("to", "Resume at", ParamKind::Choice(TARGETS), "The position at which the group resumes.").required();
const VALUE: Param = Param::new(
    "value",
    "Value",
    ParamKind::Text,
    "The time (2026-11-21 14:00 +01:00), the duration (2h), the offset (1200), or the number of offsets \
     (-100 goes back).",
)
.taking_time();
const TOPICS: Param = Param::new(
    "topics",
    "Topics",
    ParamKind::Lines,
    "One topic a line, or some partitions as orders:0,3. Without any, all topics of the group but its \
     repartition topics.",
);
const OFFSETS: Param = Param::new(
    "offsets",
    "List of offsets",
    ParamKind::Multiline,
    "For a list of offsets: lines topic,partition,offset.",
)
.example("orders,0,1200");
const ROWS_MAX: usize = 500;
/// The number of partitions whose first skipped record, and of those whose next record, a preview shows.
const SHOWN_RECORDS_MAX: usize = 3;
/// The number of partitions in which a plan counts records, and the number of bytes that it reads for that.
const COUNTED_PARTITIONS_MAX: usize = 100;
const COUNTED_BYTES: usize = 8 << 20;

/// The plan of an offset reset.
#[derive(Serialize, JsonSchema)]
pub struct ResetOffsets {
    /// The id of the group.
    group: String,
    /// The old and the new offset of each partition.
    partitions: Vec<PartitionReset>,
    /// The records that the group will never read. Without an old offset they count from the first record.
    skipped_records: u64,
    /// The records that the group will read again.
    repeated_records: u64,
    /// True if all numbers of records were counted. Otherwise they are upper bounds.
    is_counted: bool,
    /// The warnings before the reset.
    warnings: Vec<String>,
    #[serde(skip)]
    stored: StoredOffsets,
    #[serde(skip)]
    changes: Vec<OffsetChange>,
    /// Some of the skipped records, and the records at some of the new offsets, for the page.
    #[serde(skip)]
    shown_records: Part<[Vec<Html>; 2]>,
}

/// The change of a group's offset in one partition.
#[derive(Serialize, JsonSchema)]
struct PartitionReset {
    /// The name of the topic.
    topic: String,
    /// The number of the partition.
    partition: i32,
    /// The offset before the reset; null if the group has none.
    old_offset: Option<i64>,
    /// The offset after the reset.
    new_offset: i64,
    /// The records that the group will never read; null without an old offset.
    skipped_records: Option<u64>,
    /// The records that the group will read again; null without an old offset.
    repeated_records: Option<u64>,
    /// The lag after the reset, in offsets.
    lag_records: i64,
    /// The records between the old and the new offset.
    #[serde(skip)]
    crossed: RangeContent,
}

impl Action for ResetOffsets {
    const NAME: &'static str = "reset-offsets";
    const TITLE: &'static str = "Reset offsets";
    const SUMMARY: &'static str = "Changes the offsets at which a group or a queue without members resumes.";
    const SECTION: Section = Section::Groups;
    const PARAMS: &'static [Param] = &[GROUP, TO, VALUE, TOPICS, OFFSETS, LOSE_PROGRESS];
    const IS_DESTRUCTIVE: bool = true;

    async fn plan(call: &Call) -> Result<ResetOffsets, Problem> {
        let mut plan = within(PLAN_DEADLINE, plan(call)).await?;
        if call.is_page() {
            plan.shown_records = within(PART_DEADLINE, plan.some_records(call)).await.into();
        }
        Ok(plan)
    }

    fn basis(&self) -> Value {
        let origin =
            |one: &OffsetChange| json!([one.topic_id.to_string(), one.before.committed.map(|offset| offset.0)]);
        self.changes.iter().map(origin).collect()
    }

    fn choices(&self) -> Value {
        self.partitions.iter().map(|one| json!([one.topic, one.partition, one.new_offset])).collect()
    }

    fn command(&self, call: &Call) -> Command {
        let command = progress_loss::command(call, &["group", "reset"]).arg(&self.group);
        let (value, topics) = (call.text(&VALUE).unwrap_or_default().trim(), call.lines(&TOPICS));
        let command = match call.required(&TO) {
            "list" => {
                let offsets = call.text(&OFFSETS).unwrap_or_default();
                return command.option("--from-file", "/dev/stdin").flag("--execute", true).stdin(offsets);
            }
            "earliest" => command.flag("--to-earliest", true),
            "latest" => command.flag("--to-latest", true),
            "time" => command.option("--to-datetime", value),
            "duration" => command.option("--by-duration", value),
            "offset" => command.option("--to-offset", value),
            _ => command.option("--shift-by", value),
        };
        let command = topics.iter().fold(command, |command, topic| command.option("--topic", topic.trim()));
        command.flag("--all-topics", topics.is_empty()).flag("--execute", true)
    }

    fn preview(&self) -> Html {
        let row = |(one, change): (&PartitionReset, &OffsetChange)| {
            vec![
                ui::name(&one.topic),
                ui::offset(one.partition.into()),
                ui::optional(one.old_offset, ui::offset),
                ui::offset(one.new_offset),
                ui::optional((change.distance() > 0).then_some(one.crossed), crossed_cell),
                ui::optional((change.distance() < 0).then_some(one.crossed), crossed_cell),
                ui::count(one.lag_records),
            ]
        };
        let rows = self.partitions.iter().zip(&self.changes).take(ROWS_MAX).map(row).collect();
        let records = ui::part(&self.shown_records, |lists| {
            html! {
                @for (heading, records) in ["The group skips first", "The group resumes with"].iter().zip(lists) {
                    @if !records.is_empty() { p { strong { (heading) } } }
                    @for record in records { (record) }
                }
            }
        });
        let mut columns = vec![Column::text("Topic")];
        columns.extend(["Partition", "Old", "New", "Skipped", "Read again", "Lag"].map(Column::number));
        html! {
            p { (self.effect()) }
            @for warning in &self.warnings { (ui::callout(Tone::Warning, warning, None)) }
            (ui::table("Old and new offsets", &columns, rows))
            (summary::cut_off(self.partitions.len(), ROWS_MAX))
            (records)
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        let outcomes = self.stored.replace(reset::new_offsets(&self.changes), &call.admin()).await?;
        if let Some(refusal) = reset::first_failure(&self.changes, &outcomes) {
            let done = plural(outcomes.values().filter(|outcome| outcome.is_ok()).count() as u64, "partition");
            return Err(Problem::from(refusal).advice(format!("The offsets of {done} were changed anyway.")));
        }
        let next = summary::page_of(&self.group, self.stored.kind == OffsetKind::ShareStart);
        Ok(Done { message: format!("Reset the offsets. {}", self.effect()), next })
    }
}

impl ResetOffsets {
    fn effect(&self) -> String {
        let records = |count: u64| {
            format!("{}{}", if self.is_counted || count == 0 { "" } else { "at most " }, plural(count, "record"))
        };
        let partitions = plural(self.partitions.len() as u64, "partition");
        let (skipped, repeated) = (records(self.skipped_records), records(self.repeated_records));
        format!("In {partitions}, the group skips {skipped} and reads {repeated} again.")
    }

    /// Shows the first skipped record of some partitions, and the next record in those with the largest lag.
    async fn some_records(&self, call: &Call) -> Result<[Vec<Html>; 2], Problem> {
        let skipping = self.changes.iter().zip(&self.partitions).filter(|(change, _)| change.distance() > 0);
        let skipped = skipping.filter_map(|(change, one)| Some((&change.partition, one.crossed.first?.offset)));
        let mut behind = Vec::from_iter(self.changes.iter().filter(|change| change.lag() > 0));
        behind.sort_by_key(|change| -change.lag());
        behind.truncate(SHOWN_RECORDS_MAX);
        let ranges = Vec::from_iter(behind.iter().map(|one| (one.partition.clone(), one.after..one.before.latest)));
        let contents = call.client().survey(PART_DEADLINE).examine(&ranges, SHOWN_RECORDS_MAX, 0).await;
        let next =
            ranges.iter().zip(contents).filter_map(|((partition, _), next)| Some((partition, next.first?.offset)));
        let skipped = read_briefly(call, skipped.take(SHOWN_RECORDS_MAX), in_brief).await?;
        Ok([skipped, read_briefly(call, next, in_brief).await?])
    }
}

async fn plan(call: &Call) -> Result<ResetOffsets, Problem> {
    let (group, admin) = (call.required(&GROUP), call.admin());
    progress_loss::check(call, group)?;
    let stored = StoredOffsets::read(group, None, &admin).await?;
    stored.check_exists()?;
    let targets = match call.previewed_choices() {
        Some(chosen) => previewed_targets(chosen),
        None => targets(call, &stored).await?,
    };
    let ResetPlan { changes, obstacle } = reset::plan(targets.clone(), &stored, &admin).await?;
    obstacle.map_or(Ok(()), Err)?;
    let mut crossed = count_crossed(call, &changes).await;
    if stored.kind == OffsetKind::ShareStart {
        // A queue delivers aborted records too, unless its share.isolation.level says otherwise.
        crossed.iter_mut().for_each(|content| content.uncounted += std::mem::take(&mut content.aborted));
    }
    let partitions = Vec::from_iter(changes.iter().zip(&crossed).map(partition_reset));
    let sum = |direction: i64| {
        let moving = changes.iter().zip(&crossed).filter(|(change, _)| change.distance().signum() == direction);
        moving.map(|(_, content)| records_in(content)).fold(0, u64::saturating_add)
    };
    let mut warnings = warnings(&targets, &changes, &stored);
    warnings.extend(aborted_warning(&crossed));
    Ok(ResetOffsets {
        group: group.to_owned(),
        skipped_records: sum(1),
        repeated_records: sum(-1),
        is_counted: crossed.iter().all(|content| content.uncounted == 0),
        partitions,
        warnings,
        stored,
        changes,
        shown_records: Part::Known(Default::default()),
    })
}

/// Returns the records between the old and the new offset of each of `changes`.
async fn count_crossed(call: &Call, changes: &[OffsetChange]) -> Vec<RangeContent> {
    let ranges: Vec<OffsetRange> = changes.iter().map(|change| (change.partition.clone(), change.crossed())).collect();
    call.client().survey(PART_DEADLINE / 2).examine(&ranges, COUNTED_PARTITIONS_MAX, COUNTED_BYTES).await
}

/// Returns the number of records that are not aborted, or its upper bound.
fn records_in(content: &RangeContent) -> u64 {
    content.committed.saturating_add(content.uncounted)
}

fn crossed_cell(content: RangeContent) -> Html {
    html! { @if content.uncounted > 0 { "≤ " } (ui::count(records_in(&content))) }
}

fn aborted_warning(crossed: &[RangeContent]) -> Option<String> {
    let aborted = Some(crossed.iter().map(|content| content.aborted).sum()).filter(|count| *count > 0)?;
    Some(format!(
        "The numbers leave out {}, which only consumers with isolation.level=read_uncommitted get.",
        plural(aborted, "aborted record")
    ))
}

fn partition_reset((change, crossed): (&OffsetChange, &RangeContent)) -> PartitionReset {
    let records_if = |moves: bool| change.before.committed.map(|_| if moves { records_in(crossed) } else { 0 });
    PartitionReset {
        topic: change.partition.topic.clone(),
        partition: change.partition.partition.0,
        old_offset: change.before.committed.map(|offset| offset.0),
        new_offset: change.after.0,
        skipped_records: records_if(change.distance() > 0),
        repeated_records: records_if(change.distance() < 0),
        lag_records: change.lag(),
        crossed: *crossed,
    }
}

/// Returns the targets for the new offsets that a preview has shown, each with its topic and its partition.
fn previewed_targets(chosen: Vec<(String, i32, i64)>) -> ResetTargets {
    let listed = |(topic, index, offset)| (TopicPartition { topic, partition: PartitionIndex(index) }, Offset(offset));
    reset::listed_targets(chosen.into_iter().map(listed).collect())
}

/// Returns the partitions that the form chooses, each with its target.
async fn targets(call: &Call, stored: &StoredOffsets) -> Result<ResetTargets, Problem> {
    let (to, lines) = (call.required(&TO), call.lines(&TOPICS));
    if to == "list" {
        if !lines.is_empty() {
            return Err(Problem::invalid(&TOPICS, "A list of offsets names its topics itself: leave this empty."));
        }
        let offsets = from_file(call.text(&OFFSETS).unwrap_or_default(), &stored.group);
        return Ok(reset::listed_targets(offsets.map_err(|wrong| invalid(&OFFSETS, &wrong))?));
    }
    if call.text(&OFFSETS).is_some() {
        return Err(Problem::invalid(&OFFSETS, "Only the target “A list of offsets” uses this list: leave it empty."));
    }
    let target = target(to, call.text(&VALUE).map(str::trim), call.now().0).map_err(|wrong| invalid(&VALUE, &wrong))?;
    let chosen: Result<Vec<_>, _> = lines.iter().map(|line| topic_partitions(line.trim())).collect();
    let mut chosen = chosen.map_err(|wrong| invalid(&TOPICS, &wrong))?;
    if chosen.is_empty() {
        chosen.extend(stored.topics.iter().map(|topic| TopicPartitionSelection::whole(topic)));
    }
    if chosen.is_empty() {
        return Err(Problem::invalid(&TOPICS, "The group has no offsets yet, so name at least one topic."));
    }
    Ok(reset::targets(&chosen, target, &call.admin()).await?)
}

/// Returns the target for a value of [`TO`] and the text of [`VALUE`].
fn target(to: &str, value: Option<&str>, now_ms: i64) -> Result<OffsetResetTarget, InvalidInput> {
    let text = value.unwrap_or_default();
    let number = text.parse::<i64>().ok();
    match to {
        "earliest" | "latest" if value.is_some() => Err(InvalidInput::new("this target takes no value")),
        "earliest" => Ok(OffsetResetTarget::Earliest),
        "latest" => Ok(OffsetResetTarget::Latest),
        "time" => Ok(OffsetResetTarget::Time(datetime::parse_time(text)?)),
        "duration" => Ok(OffsetResetTarget::Time(Timestamp(datetime::before(now_ms, datetime::parse_duration(text)?)))),
        "offset" => number
            .filter(|offset| *offset >= 0)
            .map(|offset| OffsetResetTarget::Offset(Offset(offset)))
            .ok_or_else(|| InvalidInput::new("an offset such as 1200 is expected")),
        _ => number
            .map(OffsetResetTarget::ShiftBy)
            .ok_or_else(|| InvalidInput::new("a number such as 100 or -100 is expected")),
    }
}

fn invalid(param: &Param, wrong: &InvalidInput) -> Problem {
    Problem::invalid(param, format!("{}: {wrong}.", param.label))
}

fn warnings(targets: &ResetTargets, changes: &[OffsetChange], stored: &StoredOffsets) -> Vec<String> {
    let wishes = || changes.iter().map(|change| (change, targets[&change.partition].wanted(change.before)));
    let is_streams = stored.described.as_ref().is_some_and(|group| group.type_name() == "streams");
    let all = [
        (
            wishes().any(|(change, wanted)| wanted > Some(change.after)),
            "An offset lies beyond the end of its partition, so the group continues at that end.",
        ),
        (
            wishes().any(|(change, wanted)| wanted < Some(change.after)),
            "An offset lies before the first record of its partition, so the group continues at that record.",
        ),
        (
            stored.kind == OffsetKind::ShareStart,
            "A queue delivers all records from the new offsets on, also those that workers have finished.",
        ),
        (is_streams, "The application keeps its state, so records that it reads again count twice."),
    ];
    all.into_iter().filter(|(applies, _)| *applies).map(|(_, warning)| warning.to_owned()).collect()
}
