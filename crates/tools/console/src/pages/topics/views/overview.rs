//! The overview of a topic: whether it is healthy, what it holds, and how long it keeps records.

use std::slice;

use admin::topics::configs::TopicConfigs;
use admin::topics::replication::{outdated_metadata_warning, replication_factor};
use client::{NodeDescription, Operation, ResourceType};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::compaction::TopicCompaction;
use super::frame::topic_page;
use super::page_cache::TopicPageCache;
use super::subjects::TopicSubjects;
use crate::links;
use crate::pages::topics::findings::{self, TopicFinding, UnknownFigures};
use crate::pages::topics::health::{self, Evidence, TopicHealth};
use crate::pages::topics::lookup::{self, TOPIC, action_url};
use crate::pages::topics::reports::{Bounds, Replicas, partitions_of};
use crate::pages::topics::role::{self, TopicRole};
use crate::pages::topics::tiering::{TopicTiering, is_tiered};
use crate::route::View;
use crate::ui::{self, Page, Section, Tone};
use crate::web::{Call, PART_DEADLINE, Param, Part, Problem, Url, within};

/// The health and the contents of one topic.
#[derive(Serialize, JsonSchema)]
pub struct TopicOverview {
    /// The name of the topic.
    name: String,
    /// The id of the topic.
    id: String,
    /// `true` for a topic that the brokers use themselves.
    internal: bool,
    /// The reason why producers don't write to the topic; null for an ordinary one.
    role: Option<TopicRole>,
    /// The worst state of the topic's partitions.
    health: TopicHealth,
    /// The problems of the topic, the worst first, or one finding that it has none.
    findings: Vec<TopicFinding>,
    /// The number of partitions.
    partitions: u64,
    /// The largest number of replicas of a partition.
    replication_factor: u64,
    /// The number of offsets in all partitions. Compaction and transactions make the number of records lower.
    records: Option<u64>,
    /// The size of one replica of all partitions, on the disks.
    size_bytes: Option<u64>,
    /// The size of all replicas together. Files that the topic shares with a fork count for both.
    all_replicas_bytes: Option<u64>,
    /// The rules by which the topic loses records.
    retention: Part<TopicRetention>,
    /// The use of the page cache.
    page_cache: Part<TopicPageCache>,
    /// The progress of compaction; null unless the topic is known to be compacted.
    compaction: Option<Part<TopicCompaction>>,
    /// The state of tiered storage; null unless the topic is known to be tiered.
    tiering: Option<Part<TopicTiering>>,
    /// The subjects of the keys and values; null without a schema registry that shows them to the user at once.
    subjects: Option<TopicSubjects>,
    /// The reasons why figures are null.
    unknown_reasons: UnknownFigures,
}

/// The rules by which a topic loses old records.
#[derive(Serialize, JsonSchema)]
struct TopicRetention {
    /// The age from which records are deleted; null for no limit.
    age_ms: Option<u64>,
    /// The size of a partition above which its oldest segments are deleted; null for no limit.
    size_bytes: Option<u64>,
    /// `true` if only the last record of each key is kept.
    compacted: bool,
    /// The rules in words for people.
    text: String,
}

impl TopicRetention {
    fn of(configs: TopicConfigs<'_>) -> TopicRetention {
        let rules = configs.retention();
        TopicRetention {
            age_ms: rules.ms,
            size_bytes: rules.bytes,
            compacted: rules.is_compacted,
            text: rules.sentences(),
        }
    }
}

impl View for TopicOverview {
    const PATH: &'static str = "/topics/{topic}";
    const SUMMARY: &'static str = "Shows the health, the size, the retention and the compaction of a topic.";
    const SECTION: Section = Section::Topics;
    const PARAMS: &'static [Param] = &[TOPIC];

    async fn load(call: &Call) -> Result<TopicOverview, Problem> {
        let (admin, topic) = (call.admin(), lookup::topic(call).await?);
        let (partitions, names) = (partitions_of(&topic), [topic.name.as_str()]);
        let (configs, node, moves, replicas, bounds, page_cache, subjects, of_registry) = tokio::join!(
            lookup::configs(call, &topic.name),
            within(PART_DEADLINE, admin.describe_node_briefly()),
            health::moves(call, slice::from_ref(&topic)),
            Replicas::load(call, &partitions),
            Bounds::load(&admin, &partitions),
            TopicPageCache::load(call, &topic),
            TopicSubjects::load(call, &topic.name),
            role::registry_among(call, &names),
        );
        let known = TopicConfigs(configs.as_deref().unwrap_or_default());
        let is_outdated = node.as_ref().is_ok_and(|node| outdated_metadata_warning(node).is_some());
        let evidence = Evidence { moves: &moves, configs: known, replicas: &replicas, is_outdated };
        let (mut findings, replication_factor) = (evidence.findings(&partitions), replication_factor(&topic) as u64);
        if let Ok(node) = &node {
            add_cluster_findings(&mut findings, node, &topic.name, replication_factor);
        }
        let tiering = if is_tiered(known) { Some(TopicTiering::load(&admin, &topic).await) } else { None };
        if let Some(tiering) = &tiering {
            add_tiering_findings(&mut findings, tiering);
        }
        let mut unknown_reasons = UnknownFigures::default();
        // The leaders refuse to tell the end of a topic that is being restored, which a finding explains.
        let records = if known.is_being_restored() { None } else { unknown_reasons.note(bounds.records(&partitions)) };
        Ok(TopicOverview {
            name: topic.name.clone(),
            id: topic.id.to_string(),
            internal: topic.is_internal,
            role: TopicRole::of(&topic, known, of_registry.as_deref()),
            health: evidence.worst(&partitions),
            findings,
            partitions: partitions.len() as u64,
            replication_factor,
            records,
            size_bytes: unknown_reasons.note(replicas.size(&partitions)),
            all_replicas_bytes: replicas.size_on_disks(&partitions),
            retention: configs.as_ref().map(|_| TopicRetention::of(known)).map_err(Problem::clone).into(),
            page_cache: page_cache.into(),
            compaction: known.is_compacted().then(|| TopicCompaction::of(&partitions, &replicas, known).into()),
            tiering: tiering.map(Part::from),
            subjects,
            unknown_reasons,
        })
    }

    fn page(&self, call: &Call) -> Page {
        let may_change = call.permissions().allow(Operation::AlterConfigs, ResourceType::Topic, Some(&self.name));
        let settings =
            ui::button(if may_change { "Change retention" } else { "All settings" }, links::topic_settings(&self.name));
        let retention = ui::part(&self.retention, |retention| ui::text(&retention.text));
        let storage = ui::facts(vec![
            ("Retention", retention),
            ("All replicas", findings::size(self.all_replicas_bytes)),
            ("Topic id", ui::code(&self.id)),
        ]);
        let body = html! {
            (findings::callouts(self.role.map(TopicRole::finding).as_slice()))
            (findings::callouts(&self.findings))
            (self.unknown_reasons.callouts())
            (ui::stats(vec![
                ("Records", findings::count(self.records)),
                (if self.tiering.is_some() { "Size on disk" } else { "Size" }, findings::size(self.size_bytes)),
                ("Partitions", ui::count(self.partitions)),
                ("Replicas", ui::count(self.replication_factor)),
            ]))
            @if self.records == Some(0) && self.role.is_none() { (self.how_to_begin(call)) }
            (ui::columns(html! {
                (ui::card_with("Storage", settings, storage))
                (ui::card("Page cache", ui::part(&self.page_cache, |cache| cache.show(self.partitions))))
                @if let Some(compaction) = &self.compaction {
                    (ui::card("Compaction", ui::part(compaction, |compaction| compaction.show(call.now().0))))
                }
                @if let Some(subjects) = self.subjects.as_ref().filter(|_| !self.internal) {
                    (ui::card("Schemas", subjects.facts(&self.name)))
                }
            }))
            @if let Some(tiering) = &self.tiering {
                (ui::card("Tiered storage", ui::part(tiering, |tiering| tiering.show(call.now().0))))
            }
        };
        self.unknown_reasons
            .refresh_until_known(topic_page(&self.name, "Overview", body))
            .actions(self.buttons())
            .command(call.command(&["topic", "describe"]).arg(&self.name).flag("--cache", true))
    }
}

impl TopicOverview {
    fn how_to_begin(&self, call: &Call) -> Html {
        // A compacted topic refuses a record without a key.
        let command = call.command(&["produce"]).arg(&self.name).flag("--keys", true).stdin("greeting:hello\n");
        let begin =
            html! { p { "Write the first one with the Produce button, or in a terminal:" } (ui::command(&command)) };
        ui::empty("No records", begin)
    }

    fn buttons(&self) -> Html {
        html! {
            @if !self.internal {
                (ui::danger_button("Delete", action_url("delete-topic", &self.name, &self.id)))
                (ui::button("Fork", action_url("fork-topic", &self.name, &self.id)))
            }
            @if self.role.is_none() { (ui::primary_button("Produce", Url::action("produce").with(TOPIC.name, &self.name))) }
        }
    }
}

/// Adds the findings that depend on the cluster, which the responding `node` has described.
fn add_cluster_findings(findings: &mut Vec<TopicFinding>, node: &NodeDescription, topic: &str, replicas: u64) {
    if let Some(warning) = outdated_metadata_warning(node).filter(|_| replicas > 1) {
        findings.insert(0, TopicFinding::warning(&warning).advice("The Cluster page shows the quorum."));
    }
    if replicas == 1 && node.brokers.len() > 1 {
        let advice = format!("`ottla topic replicas {} {topic}` adds more.", node.brokers.len().min(3));
        let message = "Each partition has one replica, which is lost with its node.";
        findings.push(TopicFinding::new(Tone::Neutral, message).advice(&advice));
    }
}

/// Adds the findings of tiered storage, which replace the one that the topic has no problem.
fn add_tiering_findings(findings: &mut Vec<TopicFinding>, tiering: &Result<TopicTiering, Problem>) {
    let unknown = |_| vec![TopicFinding::new(Tone::Unknown, "The state of tiered storage is unknown.")];
    let added = tiering.as_ref().map_or_else(unknown, TopicTiering::findings);
    findings.retain(|finding| added.is_empty() || !matches!(finding.tone, Tone::Good));
    let after_worst = findings.iter().rposition(|finding| matches!(finding.tone, Tone::Bad)).map_or(0, |last| last + 1);
    findings.splice(after_worst..after_worst, added);
}
