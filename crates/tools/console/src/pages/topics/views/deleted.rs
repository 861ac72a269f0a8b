//! The deleted topics that the cluster keeps: which can still be undeleted, and until when.

use std::cmp::Reverse;

use admin::formatting::plural;
use client::{DeletedTopic, PartitionIndex, TopicId};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use crate::links;
use crate::pages::topics::findings::UnknownFigures;
use crate::pages::topics::lookup::action_url;
use crate::route::View;
use crate::ui::{self, Column, LIMIT, PAGE, Page, Paging, Section, Tone};
use crate::web::{Call, PART_DEADLINE, Param, Problem, within};

/// One page of the deleted topics that the cluster keeps for an undelete, the latest deletion first.
#[derive(Serialize, JsonSchema)]
pub struct DeletedTopics {
    /// The deleted topics on this page.
    topics: Vec<KeptTopic>,
    /// The place of this page among all deleted topics.
    paging: Paging,
    /// The reasons why figures are null.
    unknown_reasons: UnknownFigures,
}

/// A deleted topic that the cluster keeps.
#[derive(Serialize, JsonSchema)]
struct KeptTopic {
    /// The name that the topic had. Several deleted topics may have had one name.
    name: String,
    /// The id that the topic had.
    id: String,
    /// The number of partitions.
    partitions: u32,
    /// The partitions whose log no running node keeps. The topic can be undeleted only if there are none.
    incomplete_partitions: Option<Vec<i32>>,
    /// The time of the deletion.
    deleted_at_ms: i64,
    /// The time from which the topic is no longer kept. A node whose disk runs low on space removes its logs earlier.
    kept_until_ms: i64,
}

impl View for DeletedTopics {
    const PATH: &'static str = "/deleted-topics";
    const SUMMARY: &'static str = "Lists the deleted topics that can be undeleted.";
    const SECTION: Section = Section::Topics;
    const PARAMS: &'static [Param] = &[PAGE, LIMIT];

    async fn load(call: &Call) -> Result<DeletedTopics, Problem> {
        let admin = call.admin();
        let mut all = within(PART_DEADLINE, admin.list_deleted_topics(None)).await?;
        all.sort_by_cached_key(|topic| Reverse(topic.deleted));
        let (visible, paging) = ui::paged(call, all)?;
        let ids: Vec<TopicId> = visible.iter().map(|topic| topic.id).collect();
        let mut unknown_reasons = UnknownFigures::default();
        let incomplete = unknown_reasons.note(within(PART_DEADLINE, admin.find_incomplete_partitions(&ids)).await);
        let kept = |DeletedTopic { name, id, partitions, deleted, expires, .. }: DeletedTopic| {
            let range = (id, PartitionIndex(0))..=(id, PartitionIndex(i32::MAX));
            KeptTopic {
                name,
                id: id.to_string(),
                partitions,
                incomplete_partitions: incomplete
                    .as_ref()
                    .map(|all| all.range(range).map(|(_, index)| index.0).collect()),
                deleted_at_ms: deleted.0,
                kept_until_ms: expires.0,
            }
        };
        Ok(DeletedTopics { topics: visible.into_iter().map(kept).collect(), paging, unknown_reasons })
    }

    fn page(&self, call: &Call) -> Page {
        let columns = [
            Column::text("Topic"),
            Column::text("Logs"),
            Column::number("Partitions"),
            Column::text("Deleted"),
            Column::text("Kept until"),
            Column::text("Id"),
            Column::buttons(),
        ];
        let rule = "The cluster keeps a deleted topic for a day, or for file.delete.delay.ms if that is set, unless a \
                    disk runs low on space.";
        let is_incomplete = |topic: &KeptTopic| topic.incomplete_partitions.as_ref().is_some_and(|all| !all.is_empty());
        let rows = self.topics.iter().map(|topic| topic.row(call.now().0)).collect();
        let body = html! {
            (self.unknown_reasons.callouts())
            @if self.topics.iter().any(is_incomplete) {
                (ui::callout(
                    Tone::Warning,
                    "A topic with missing logs can't be undeleted at present.",
                    Some(ui::text("A node that is down may still have them, unless its disk ran low on space.")),
                ))
            }
            @if self.topics.is_empty() {
                (ui::empty("No deleted topics are kept", html! { p { (rule) } }))
            } @else {
                (ui::table("Deleted topics", &columns, rows))
                (ui::pager(call, &self.paging))
                (ui::note(rule))
            }
        };
        Page::new("Deleted topics", body)
            .parent("Topics", links::topics())
            .command(call.command(&["topic", "list"]).flag("--deleted", true))
    }
}

impl KeptTopic {
    fn row(&self, now_ms: i64) -> Vec<Html> {
        let logs = match self.incomplete_partitions.as_ref().map(Vec::len) {
            None => ui::badge(Tone::Unknown, "Unknown"),
            Some(0) => ui::badge(Tone::Good, "Complete"),
            Some(missing) => ui::badge(Tone::Warning, &format!("{} missing", plural(missing as u64, "partition"))),
        };
        let buttons = html! {
            (ui::button("Undelete", action_url("undelete-topic", &self.name, &self.id))) " "
            (ui::danger_button("Discard", action_url("discard-topic", &self.name, &self.id)))
        };
        vec![
            ui::name(&self.name),
            logs,
            ui::count(self.partitions),
            ui::ago(now_ms, self.deleted_at_ms),
            ui::time(self.kept_until_ms),
            ui::code(&self.id),
            buttons,
        ]
    }
}
