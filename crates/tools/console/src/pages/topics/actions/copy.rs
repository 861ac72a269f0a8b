//! The actions that create a topic with the records of another one: fork and undelete.

use std::time::Duration;

use admin::datetime;
use admin::formatting::time;
use admin::time_cut::CutSummary;
use admin::topics::copy::{
    CopySource, is_unanswered, replicas_warning, restore_warning, retention_warning, share_group_warning,
};
use admin::topics::fork_end::{ForkEnd, ForkEndError};
use admin::topics::registry_topic::SchemaLoss;
use client::{Client, CopiedPartition, CutChoice, ErrorCode, RequestError, Timestamp, TopicCopy};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::new_partitions;
use super::schema_loss::{self, LOSE_SCHEMAS};
use super::settings_field::{self, Settings, at_field};
use crate::links;
use crate::pages::topics::findings::{self, TopicFinding};
use crate::pages::topics::lookup::{self, ID, TOPIC};
use crate::pages::topics::reports::length;
use crate::records;
use crate::route::{Action, Done};
use crate::ui::{self, Column, Section, Tone};
use crate::web::{Call, Command, Param, ParamKind, Problem, sentence};

const FORK_NAME: Param = Param::new("new_name", "New name", ParamKind::Text, "The name of the copy.").required();
const UNDELETED_NAME: Param = Param::new(
    "new_name",
    "New name",
    ParamKind::Text,
    "The name under which the topic comes back. Without a value, it gets its old name.",
);
const UNTIL: Param = Param::new(
    "until",
    "Until",
    ParamKind::Text,
    "The copy has the records up to this time. A time, -1h for an hour ago, or @ and milliseconds since 1970.",
)
.taking_time()
.example("2026-11-21T14:00");
const CUT: Param = Param::new(
    "cut",
    "If timestamps are out of order",
    ParamKind::Choice(&[("ask", "Show the numbers"), ("early", "Cut early"), ("late", "Cut late")]),
    "An early cut ends each partition before its first later record, and a late one behind its last earlier record.",
)
.default("ask");
const SETTINGS: Param =
    Param::new("settings", "Settings", ParamKind::Lines, "Settings that differ from the source's, each as KEY=VALUE.")
        .example("retention.ms=-1");

/// The longest search for the end of a fork. With the fork itself it must fit into the time for a response.
const SEARCH_TIME: Duration = Duration::from_secs(20);
/// The largest number of partitions that a preview shows.
const SHOWN_PARTITIONS_MAX: usize = 12;

/// The plan to fork a topic.
#[derive(Serialize, JsonSchema)]
#[serde(transparent)]
pub struct ForkTopic(TopicCopyPlan);

/// The plan to undelete a topic.
#[derive(Serialize, JsonSchema)]
#[serde(transparent)]
pub struct UndeleteTopic(TopicCopyPlan);

/// The plan to create a topic with the records of another one, which exists or is deleted.
#[derive(Serialize, JsonSchema)]
struct TopicCopyPlan {
    /// The name of the source.
    topic: String,
    /// The id of the source.
    id: String,
    /// The name of the new topic.
    new_name: String,
    /// The time at which a fork ends; null for all records.
    until_ms: Option<i64>,
    /// The records in which a fork differs from that time; null for all records.
    cut: Option<CutSummary>,
    /// The settings in which the new topic differs from the source.
    settings: Settings,
    /// The partitions of the new topic.
    partitions: Vec<TopicCopyPartition>,
    /// The risks of the plan.
    warnings: Vec<TopicFinding>,
    #[serde(skip)]
    source: CopySource,
}

/// A partition of a fork or an undeleted topic.
#[derive(Serialize, JsonSchema)]
struct TopicCopyPartition {
    /// The number of the partition.
    partition: i32,
    /// The first offset.
    earliest: i64,
    /// The offset that the next record will get.
    latest: i64,
    /// The size of one replica.
    size_bytes: u64,
    /// The nodes that get a replica.
    replicas: Vec<i32>,
}

impl Action for ForkTopic {
    const NAME: &'static str = "fork-topic";
    const TITLE: &'static str = "Fork topic";
    const SUMMARY: &'static str =
        "Makes an independent copy of a topic that shares its files. The copy has no offsets of groups.";
    const SECTION: Section = Section::Topics;
    const PARAMS: &'static [Param] = &[TOPIC, ID, FORK_NAME, UNTIL, CUT, SETTINGS, LOSE_SCHEMAS];

    async fn prefill(call: &Call) -> Result<Vec<(&'static str, String)>, Problem> {
        Ok(lookup::prefilled_id(call).await)
    }

    async fn plan(call: &Call) -> Result<ForkTopic, Problem> {
        let until = call.text(&UNTIL).map(datetime::parse_time).transpose();
        let until = until.map_err(|error| Problem::invalid(&UNTIL, sentence(&error.to_string())))?;
        let topic = lookup::previewed_topic(call).await?;
        let end = match until {
            Some(until) => Some(find_end(call, &topic.name, until).await?),
            None => None,
        };
        let source = CopySource::Existing { name: topic.name, end };
        TopicCopyPlan::of(call, source, topic.id.to_string(), lookup::name(call, &FORK_NAME)?).await.map(ForkTopic)
    }

    fn basis(&self) -> serde_json::Value {
        serde_json::json!([self.0.id, self.0.partitions.len()])
    }

    fn command(&self, call: &Call) -> Command {
        let TopicCopyPlan { topic, new_name, until_ms, settings, .. } = &self.0;
        let command = schema_loss::command(call, &["topic", "fork"]).arg(topic).arg(new_name);
        let command = command.option_some("--until", until_ms.map(|ms| format!("@{ms}")));
        let command =
            command.option_some("--cut", self.0.source.end().and_then(|end| end.cut.choice).map(CutChoice::name));
        settings_field::with_options(command, "--config", settings)
    }

    fn preview(&self) -> Html {
        self.0.preview()
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        self.0.apply(call).await
    }
}

impl Action for UndeleteTopic {
    const NAME: &'static str = "undelete-topic";
    const TITLE: &'static str = "Undelete topic";
    const SUMMARY: &'static str =
        "Brings a deleted topic back, with its records, its settings and the offsets of its groups.";
    const SECTION: Section = Section::Topics;
    const PARAMS: &'static [Param] = &[TOPIC, ID, UNDELETED_NAME, SETTINGS, LOSE_SCHEMAS];

    async fn prefill(call: &Call) -> Result<Vec<(&'static str, String)>, Problem> {
        Ok(lookup::prefilled_deleted_id(call).await)
    }

    async fn plan(call: &Call) -> Result<UndeleteTopic, Problem> {
        let kept = lookup::deleted_topic(call).await?;
        let name = Some(lookup::name(call, &UNDELETED_NAME)?).filter(|name| !name.is_empty());
        let (id, name) = (kept.id.to_string(), name.unwrap_or(call.required(&TOPIC)));
        schema_loss::check(call, (name != kept.name).then_some(SchemaLoss::Renaming), &kept.name).await?;
        TopicCopyPlan::of(call, CopySource::Deleted(kept), id, name).await.map(UndeleteTopic)
    }

    fn basis(&self) -> serde_json::Value {
        serde_json::json!([self.0.id, self.0.partitions.len()])
    }

    fn command(&self, call: &Call) -> Command {
        let TopicCopyPlan { topic, id, new_name, settings, .. } = &self.0;
        let command = schema_loss::command(call, &["topic", "undelete"]).arg(topic);
        let command = if new_name == topic { command } else { command.arg(new_name) };
        settings_field::with_options(command.option("--id", id), "--config", settings)
    }

    fn preview(&self) -> Html {
        self.0.preview()
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        self.0.apply(call).await
    }
}

impl TopicCopyPlan {
    /// Lets the brokers inspect the logs of `source`, which has the id `id`, for a copy with the name `new_name`.
    async fn of(call: &Call, source: CopySource, id: String, new_name: &str) -> Result<TopicCopyPlan, Problem> {
        let (admin, settings) = (call.admin(), settings_field::parse(call, &SETTINGS)?);
        let changes = settings.iter().map(|(key, value)| (key.as_str(), Some(value.as_str())));
        schema_loss::check(call, SchemaLoss::of_changes(changes), new_name).await?;
        let request = request(new_name, &settings, true);
        let preview = source.copy(&admin, &request).await.map_err(|error| failure(&error, &source, &request))?;
        let expiry = retention_warning(&preview).map(|warning| {
            TopicFinding::new(Tone::Bad, &warning).advice("The setting retention.ms=-1 keeps the records.")
        });
        let of_source = match source {
            CopySource::Deleted(_) => share_group_warning(&admin, new_name, &preview).await,
            CopySource::Existing { .. } => source.compaction_warning(&admin).await,
        };
        let of_cut = source.end().and_then(|end| end.cut.note(new_name));
        let others = [restore_warning(new_name, &preview), replicas_warning(new_name, &preview), of_source, of_cut];
        let mut warnings: Vec<_> =
            expiry.into_iter().chain(others.iter().flatten().map(|warning| TopicFinding::warning(warning))).collect();
        warnings.extend(source.aborted_transactions(&preview).map(|text| TopicFinding::new(Tone::Neutral, &text)));
        let partition = |copied: &CopiedPartition| TopicCopyPartition {
            partition: copied.index.0,
            earliest: copied.earliest.0,
            latest: copied.latest.0,
            size_bytes: copied.bytes,
            replicas: copied.replicas.iter().map(|broker| broker.0).collect(),
        };
        Ok(TopicCopyPlan {
            topic: source.name().to_owned(),
            id,
            new_name: new_name.to_owned(),
            until_ms: source.end().map(|end| end.until.0),
            cut: source.end().map(|end| end.cut.summary()),
            settings,
            partitions: preview.partitions.iter().map(partition).collect(),
            warnings,
            source,
        })
    }

    fn preview(&self) -> Html {
        let records =
            self.partitions.iter().map(|one| length(&(one.earliest..one.latest))).fold(0, u64::saturating_add);
        let mut facts = vec![
            ("New topic", ui::name(&self.new_name)),
            ("Partitions", ui::count(self.partitions.len() as u64)),
            ("Records", ui::count(records)),
            ("Size", ui::size(self.partitions.iter().map(|one| one.size_bytes).sum())),
        ];
        facts.extend(self.until_ms.map(|ms| ("Until", ui::text(&time(Timestamp(ms))))));
        facts.extend(settings_field::facts(&self.settings));
        let columns = [
            Column::number("Partition"),
            Column::number("Earliest"),
            Column::number("Latest"),
            Column::number("Size"),
            Column::text("Replicas"),
        ];
        let row = |one: &TopicCopyPartition| {
            let (index, size) = (ui::offset(one.partition.into()), ui::size(one.size_bytes));
            vec![index, ui::offset(one.earliest), ui::offset(one.latest), size, ui::nodes(&one.replicas)]
        };
        html! {
            (findings::callouts(&self.warnings))
            (ui::facts(facts))
            @if self.partitions.len() <= SHOWN_PARTITIONS_MAX {
                (ui::table("Partitions of the new topic", &columns, self.partitions.iter().map(row).collect()))
            }
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        let (admin, request) = (call.admin(), request(&self.new_name, &self.settings, false));
        let copied =
            self.source.copy(&admin, &request).await.map_err(|error| failure(&error, &self.source, &request))?;
        new_partitions::wait_until_served(call, &self.new_name, 0).await;
        let said = [Some(self.source.report(&self.new_name, &copied)), replicas_warning(&self.new_name, &copied)];
        let message = said.iter().flatten().map(|text| sentence(text)).collect::<Vec<_>>().join(" ");
        Ok(Done { message, next: links::topic(&self.new_name) })
    }
}

/// Finds the end of a fork of `topic` at `until`, on a thread of low priority.
async fn find_end(call: &Call, topic: &str, until: Timestamp) -> Result<ForkEnd, Problem> {
    let choice = CutChoice::ALL.into_iter().find(|choice| choice.name() == call.required(&CUT));
    let topic = topic.to_owned();
    let job = move |client: Client| async move {
        match tokio::time::timeout(SEARCH_TIME, ForkEnd::find(&client, &topic, until, choice)).await {
            Ok(Ok(end)) => Ok(end),
            Ok(Err(ForkEndError::Request(error))) => Err(error.into()),
            Ok(Err(ForkEndError::NeedsChoice(error))) => Err(Problem::invalid(&CUT, sentence(&error.to_string()))),
            Err(_) => {
                let message = format!("Reading the later records takes more than {} s.", SEARCH_TIME.as_secs());
                Err(Problem::new(504, message).advice("An early cut reads none, and `ottla topic fork` has no limit."))
            }
        }
    };
    records::search(call, move |client| Box::pin(job(client))).await
}

fn request(name: &str, settings: &Settings, dry_run: bool) -> TopicCopy {
    let mut copy = TopicCopy::new(name);
    (copy.configs, copy.dry_run) = (settings.clone().into_iter().collect(), dry_run);
    copy
}

/// Returns the problem of a request that was to copy a topic, with the next step for the user.
fn failure(error: &RequestError, source: &CopySource, request: &TopicCopy) -> Problem {
    let fields = [
        (ErrorCode::INVALID_TOPIC_EXCEPTION, FORK_NAME),
        (ErrorCode::TOPIC_ALREADY_EXISTS, FORK_NAME),
        (ErrorCode::INVALID_CONFIG, SETTINGS),
    ];
    let problem = at_field(error.into(), &fields);
    match error.code() {
        _ if is_unanswered(error) && !request.dry_run => {
            problem.advice("The new topic may exist. If the list of topics lacks it, try again.")
        }
        Some(ErrorCode::TOPIC_ALREADY_EXISTS) if matches!(source, CopySource::Deleted(_)) => problem
            .advice("Choose another name. If clients have re-created the topic, stop them before you delete that one."),
        Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => problem.advice(sentence(source.required_permissions())),
        _ => problem,
    }
}
