//! The action that creates a topic.

use std::slice;

use admin::datetime::parse_duration;
use admin::topics::configs::span;
use admin::topics::registry_topic::SchemaLoss;
use client::{CreatedTopic, ErrorCode, NewTopic, Outcomes};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::new_partitions;
use super::schema_loss::{self, LOSE_SCHEMAS};
use super::settings_field::{self, Settings, at_field};
use crate::links;
use crate::pages::topics::findings::{self, TopicFinding};
use crate::pages::topics::lookup;
use crate::route::{Action, Done};
use crate::ui::{self, Section};
use crate::web::{Call, Command, Param, ParamKind, Problem};

const NAME: Param = Param::new("topic", "Name", ParamKind::Text, "Letters, digits, dots, underscores and hyphens.")
    .required()
    .example("orders");
const PARTITIONS: Param = Param::new(
    "partitions",
    "Partitions",
    ParamKind::Integer,
    "The largest number of consumers in a group that can read at once. Without a value, the cluster chooses.",
);
const REPLICAS: Param = Param::new(
    "replication_factor",
    "Replicas",
    ParamKind::Integer,
    "The number of nodes that store each partition. Without a value, the cluster chooses.",
);
const RETENTION: Param = Param::new(
    "retention",
    "Retention",
    ParamKind::Text,
    "The age from which records are deleted, such as 12h or 30d, or forever. Without a value, the cluster chooses.",
);
const RETENTION_KEY: &str = "retention.ms";
const SETTINGS: Param =
    Param::new("settings", "Settings", ParamKind::Lines, "Settings that differ from the defaults, each as KEY=VALUE.")
        .example("cleanup.policy=compact");

/// The plan to create a topic.
#[derive(Serialize, JsonSchema)]
pub struct CreateTopic {
    /// The name of the new topic.
    topic: String,
    /// The number of partitions; null if the cluster chooses it and the user may not describe the topic's settings.
    partitions: Option<u32>,
    /// The number of replicas of each partition; null if the cluster chooses it and doesn't tell.
    replication_factor: Option<u16>,
    /// The number of replicas that must be in sync for a record with `acks=all`; null if the cluster doesn't tell.
    min_insync_replicas: Option<u32>,
    /// The value of `retention.ms` that will apply, -1 for no limit; null if the cluster doesn't tell.
    retention_ms: Option<i64>,
    /// The settings that differ from the defaults.
    settings: Settings,
    /// The risks of the plan.
    warnings: Vec<TopicFinding>,
    #[serde(skip)]
    request: NewTopic,
}

impl Action for CreateTopic {
    const NAME: &'static str = "create-topic";
    const TITLE: &'static str = "Create topic";
    const SUMMARY: &'static str = "Creates an empty topic.";
    const SECTION: Section = Section::Topics;
    const PARAMS: &'static [Param] = &[NAME, PARTITIONS, REPLICAS, RETENTION, SETTINGS, LOSE_SCHEMAS];

    async fn plan(call: &Call) -> Result<CreateTopic, Problem> {
        let (admin, settings) = (call.admin(), settings(call)?);
        let request = NewTopic {
            name: lookup::name(call, &NAME)?.to_owned(),
            partitions: call.number(&PARTITIONS)?,
            replication_factor: call.number(&REPLICAS)?,
            configs: settings.clone().into_iter().collect(),
        };
        // A broker would take -1 for its default, but the command line doesn't.
        for (param, number) in [(PARTITIONS, request.partitions), (REPLICAS, request.replication_factor.map(i32::from))]
        {
            if number.is_some_and(|number| number < 1) {
                return Err(Problem::invalid(&param, "The number must be 1 or more."));
            }
        }
        let created = only_outcome(admin.validate_topics(slice::from_ref(&request)).await?)?;
        schema_loss::check(call, SchemaLoss::of_new_topic(&request.configs), &request.name).await?;
        let replication_factor = created.replication_factor.or(request.replication_factor.map(i16::unsigned_abs));
        let min_insync_replicas =
            created.min_insync_replicas.map(|min| min.min(replication_factor.map_or(min, u32::from)));
        let brokers = admin.describe_cluster().await?.brokers.len();
        Ok(CreateTopic {
            topic: request.name.clone(),
            partitions: created.partitions.or(request.partitions.map(i32::unsigned_abs)),
            replication_factor,
            min_insync_replicas,
            retention_ms: created.retention_ms.or_else(|| settings.get(RETENTION_KEY)?.parse().ok()),
            settings,
            warnings: warning(replication_factor, min_insync_replicas, brokers).into_iter().collect(),
            request,
        })
    }

    fn command(&self, call: &Call) -> Command {
        let command = schema_loss::command(call, &["topic", "create"])
            .arg(&self.topic)
            .option_some("--partitions", self.request.partitions)
            .option_some("--replication-factor", self.request.replication_factor);
        settings_field::with_options(command, "--config", &self.settings)
    }

    fn preview(&self) -> Html {
        let chosen = |number: Option<u32>| number.map_or_else(|| ui::text("the cluster's default"), ui::count);
        let mut facts = vec![
            ("Topic", ui::name(&self.topic)),
            ("Partitions", chosen(self.partitions)),
            ("Replicas", chosen(self.replication_factor.map(u32::from))),
            ("In sync for acks=all", chosen(self.min_insync_replicas)),
            ("Retention", ui::text(&self.retention())),
        ];
        facts.extend(settings_field::facts(&self.settings));
        html! { (findings::callouts(&self.warnings)) (ui::facts(facts)) }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        let admin = call.admin();
        only_outcome(admin.create_and_describe_topics(slice::from_ref(&self.request)).await?)?;
        new_partitions::wait_until_served(call, &self.topic, 0).await;
        Ok(Done { message: format!("Created topic {}.", self.topic), next: links::topic(&self.topic) })
    }
}

impl CreateTopic {
    fn retention(&self) -> String {
        let policy = self.settings.get("cleanup.policy");
        match self.retention_ms.map(u64::try_from) {
            _ if policy.is_some_and(|policy| !policy.contains("delete")) => "no limit by age".to_owned(),
            Some(Ok(ms)) => span(ms),
            Some(Err(_)) => "forever".to_owned(),
            None => "the cluster's default".to_owned(),
        }
    }
}

/// Returns the settings in the form, with the retention among them.
fn settings(call: &Call) -> Result<Settings, Problem> {
    let mut settings = settings_field::parse(call, &SETTINGS)?;
    let Some(retention) = call.text(&RETENTION).map(str::trim) else { return Ok(settings) };
    let ms = if retention.eq_ignore_ascii_case("forever") { Ok(-1) } else { parse_duration(retention) };
    let ms = ms.map_err(|_| Problem::invalid(&RETENTION, "Enter a duration such as 90m, 12h or 30d, or forever."))?;
    match settings.insert(RETENTION_KEY.to_owned(), ms.to_string()) {
        Some(_) => Err(Problem::invalid(&RETENTION, "The settings have retention.ms too. Give only one of them.")),
        None => Ok(settings),
    }
}

fn only_outcome(mut outcomes: Outcomes<String, CreatedTopic>) -> Result<CreatedTopic, Problem> {
    let fields = [
        (ErrorCode::INVALID_TOPIC_EXCEPTION, NAME),
        (ErrorCode::TOPIC_ALREADY_EXISTS, NAME),
        (ErrorCode::INVALID_PARTITIONS, PARTITIONS),
        (ErrorCode::INVALID_REPLICATION_FACTOR, REPLICAS),
        (ErrorCode::INVALID_CONFIG, SETTINGS),
    ];
    let (_, outcome) = outcomes.pop().ok_or_else(lookup::left_out)?;
    outcome.map_err(|refusal| at_field(refusal.into(), &fields))
}

/// Returns a warning if the topic would not survive the failure of one of several `brokers`.
fn warning(replicas: Option<u16>, min_in_sync: Option<u32>, brokers: usize) -> Option<TopicFinding> {
    match u32::from(replicas?) {
        1 if brokers > 1 => Some(TopicFinding::warning("With one replica, the records are lost with their node.")),
        replicas @ 2.. if min_in_sync == Some(replicas) => Some(
            TopicFinding::warning("Records with acks=all are refused while a node with a replica is down.")
                .advice("Choose more replicas than min.insync.replicas."),
        ),
        _ => None,
    }
}
