//! The action that deletes a topic.

use std::time::Duration;

use admin::formatting::plural;
use admin::topics::configs::{TopicConfigs, span};
use admin::topics::deletion::{kept_topics, undelete_notice};
use admin::topics::internal::InternalTopicChange;
use admin::topics::registry_topic::SchemaLoss;
use client::{ClientConnection, Operation, Topic};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::schema_loss::{self, LOSE_SCHEMAS};
use crate::links;
use crate::pages::topics::findings::{self, TopicFinding, UnknownFigures};
use crate::pages::topics::lookup::{self, ID, TOPIC, visible_topic};
use crate::pages::topics::reports::{Bounds, Replicas, partitions_of};
use crate::pages::topics::usage::{self, TopicGroup};
use crate::route::{Action, Done, wait_until_visible};
use crate::ui::{self, Section, Tone};
use crate::web::{Call, Command, PART_DEADLINE, Param, ParamKind, Problem, within};

const KEEP_NOTHING: Param = Param::new(
    "keep_nothing",
    "Keep nothing",
    ParamKind::Flag,
    "Removes the records at once, so that the topic can't be undeleted.",
);

/// The plan to delete a topic.
#[derive(Serialize, JsonSchema)]
pub struct DeleteTopic {
    /// The name of the topic.
    topic: String,
    /// The id of the topic.
    id: String,
    /// The number of partitions.
    partitions: u64,
    /// The number of offsets in all partitions.
    records: Option<u64>,
    /// The size of one replica of all partitions.
    size_bytes: Option<u64>,
    /// The groups that lose their offsets in the topic.
    groups: Vec<TopicGroup>,
    /// The number of open connections that have used the topic, without those of consoles; null if none was found
    /// and some may be missing.
    connections: Option<u64>,
    /// `true` if the user wants nothing to be kept for an undelete.
    keep_nothing: bool,
    /// The time for which the topic can be undeleted, unless a disk runs low on space; 0 if the deletion is final.
    kept_for_ms: Option<u64>,
    /// The consequences of the plan.
    warnings: Vec<TopicFinding>,
    /// The reasons why figures are null, or groups and connections may be missing.
    unknown_reasons: UnknownFigures,
    #[serde(skip)]
    described: Topic,
}

impl Action for DeleteTopic {
    const NAME: &'static str = "delete-topic";
    const TITLE: &'static str = "Delete topic";
    const SUMMARY: &'static str = "Deletes a topic with its records, its settings and the offsets of its groups.";
    const SECTION: Section = Section::Topics;
    const PARAMS: &'static [Param] = &[TOPIC, ID, KEEP_NOTHING, LOSE_SCHEMAS];
    const IS_DESTRUCTIVE: bool = true;

    async fn prefill(call: &Call) -> Result<Vec<(&'static str, String)>, Problem> {
        Ok(lookup::prefilled_id(call).await)
    }

    async fn plan(call: &Call) -> Result<DeleteTopic, Problem> {
        let (admin, topic) = (call.admin(), lookup::previewed_topic(call).await?);
        lookup::refuse_internal(&topic, InternalTopicChange::Deletion)?;
        schema_loss::check(call, Some(SchemaLoss::Deletion), &topic.name).await?;
        let (partitions, names, keep_nothing) =
            (partitions_of(&topic), [topic.name.as_str()], call.flag(&KEEP_NOTHING));
        let (replicas, bounds, groups, connections, kept_for, unauthorized) = tokio::join!(
            Replicas::load(call, &partitions),
            Bounds::load(&admin, &partitions),
            usage::groups(call, &topic.name),
            usage::connections(call, &topic.name, Duration::ZERO),
            kept_for(call, &topic.name, keep_nothing),
            within(PART_DEADLINE, admin.unauthorized_topics(&names, Operation::Delete)),
        );
        let ((groups, mut unknown), (connections, unknown_connections)) = (groups, connections);
        // A console keeps its connections after a request, and nobody can stop them.
        let is_client = |one: &&ClientConnection| one.client.client_id != call.client().client_id();
        let open = connections.iter().filter(|one| one.closed.is_none()).filter(is_client).count() as u64;
        let connections = (open > 0 || unknown_connections.is_empty()).then_some(open);
        unknown.extend(unknown_connections);
        let mut plan = DeleteTopic {
            topic: topic.name.clone(),
            id: topic.id.to_string(),
            partitions: partitions.len() as u64,
            records: unknown.note(bounds.records(&partitions)),
            size_bytes: unknown.note(replicas.size(&partitions)),
            groups: groups.iter().map(TopicGroup::of).collect(),
            connections,
            keep_nothing,
            kept_for_ms: unknown.note(kept_for).map(|time| u64::try_from(time.as_millis()).unwrap_or(u64::MAX)),
            warnings: Vec::new(),
            unknown_reasons: unknown,
            described: topic.clone(),
        };
        plan.warnings = plan.consequences(unauthorized.is_ok_and(|names| !names.is_empty()));
        Ok(plan)
    }

    fn basis(&self) -> serde_json::Value {
        serde_json::json!([self.id, self.kept_for_ms])
    }

    fn command(&self, call: &Call) -> Command {
        schema_loss::command(call, &["topic", "delete"]).arg(&self.topic).flag("--now", self.keep_nothing)
    }

    fn preview(&self) -> Html {
        html! {
            (ui::facts(vec![
                ("Partitions", ui::count(self.partitions)),
                ("Records", findings::count(self.records)),
                ("Size", findings::size(self.size_bytes)),
            ]))
            (findings::callouts(&self.warnings))
            (usage::first_groups(&self.groups))
            (self.unknown_reasons.callouts())
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        let (admin, topic) = (call.admin(), &self.described);
        admin.delete_topic_by_id(topic).await?;
        let is_gone = async || visible_topic(&admin, &topic.name).await.is_none_or(|found| found.id != topic.id);
        wait_until_visible(is_gone).await;
        let deleted = format!("Deleted topic {}", topic.name);
        let message = match kept_topics(&admin, Some(&topic.name)).await {
            Ok(None) => format!("{deleted} permanently."),
            _ if self.keep_nothing => {
                admin.discard_deleted_topic(topic.id).await.map_err(|error| {
                    Problem::new(502, format!("{deleted}, but it may be kept: {error}."))
                        .advice("Discard it in the list of deleted topics.")
                })?;
                format!("{deleted} permanently.")
            }
            Ok(Some(all)) => match all.iter().find(|kept| kept.id == topic.id) {
                Some(kept) => {
                    let incomplete = admin.find_incomplete_partitions(&[kept.id]).await.unwrap_or_default();
                    format!("{deleted}; {}.", undelete_notice(kept, incomplete.len(), "the Deleted topics page"))
                }
                None => format!("{deleted}; it is not among the topics that can be undeleted."),
            },
            Err(error) => format!("{deleted}; whether it can be undeleted is unknown: {error}."),
        };
        Ok(Done { message, next: links::topics() })
    }
}

impl DeleteTopic {
    /// Returns the warnings of the plan. `is_unauthorized` says that no ACL of the topic allows the deletion.
    fn consequences(&self, is_unauthorized: bool) -> Vec<TopicFinding> {
        let mut warnings = vec![match self.kept_for_ms {
            Some(0) => TopicFinding::new(Tone::Bad, "The deletion is final: the topic can't be undeleted."),
            Some(ms) => {
                let message = format!("The topic can be undeleted for {}, unless a disk runs low on space.", span(ms));
                TopicFinding::new(Tone::Neutral, &message)
            }
            None => TopicFinding::warning("It is unknown whether the topic can be undeleted."),
        }];
        if let Some(connections @ 1..) = self.connections {
            let message = format!("The topic is in use on {}.", plural(connections, "open connection"));
            let advice = "Stop these clients first. With auto.create.topics.enable they re-create the topic.";
            warnings.push(TopicFinding::warning(&message).advice(advice));
        }
        if !self.groups.is_empty() {
            let groups = plural(self.groups.len() as u64, "group");
            warnings.push(TopicFinding::warning(&format!("The offsets of {groups} are deleted with the topic.")));
        }
        if is_unauthorized {
            let message = "No ACL of the topic allows this user to delete it.";
            warnings.push(TopicFinding::warning(message).advice("The deletion then needs Delete on the cluster."));
        }
        warnings
    }
}

/// Returns the time for which the cluster would keep the topic `name` after its deletion.
async fn kept_for(call: &Call, name: &str, keep_nothing: bool) -> Result<Duration, Problem> {
    if keep_nothing || within(PART_DEADLINE, kept_topics(&call.admin(), Some(name))).await?.is_none() {
        return Ok(Duration::ZERO);
    }
    Ok(TopicConfigs(&lookup::configs(call, name).await?).kept_for())
}
