//! The partitions of a topic: where they are, what they hold, and which replicas are behind.

use std::cmp::Reverse;
use std::slice;
use std::time::Duration;

use admin::follower_lag::FollowerLag;
use admin::topics::configs::TopicConfigs;
use admin::topics::replication::lag_text;
use client::{BrokerId, Follower, Partition};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::frame::topic_page;
use crate::links;
use crate::pages::topics::findings::{self, UnknownFigures};
use crate::pages::topics::health::{self, Evidence, TopicHealth};
use crate::pages::topics::lookup::{self, TOPIC, action_url};
use crate::pages::topics::reports::{Bounds, NamedPartition, Replicas, length, partitions_of};
use crate::route::View;
use crate::ui::{self, Column, LIMIT, PAGE, Page, Paging, Section};
use crate::web::{Call, Param, ParamKind, Problem};

const PROBLEMS: Param = Param::new(
    "problems",
    "Only problems",
    ParamKind::Flag,
    "Lists only partitions whose leader is missing or silent, that have a replica out of sync, or whose state is \
     unknown.",
);

/// One page of the partitions of a topic: those with a problem first, then by number.
#[derive(Serialize, JsonSchema)]
pub struct TopicPartitions {
    /// The name of the topic.
    name: String,
    /// The id of the topic.
    id: String,
    /// The partitions on this page.
    partitions: Vec<TopicPartitionRow>,
    /// The place of this page among all partitions that match.
    paging: Paging,
    /// The reasons why figures are null.
    unknown_reasons: UnknownFigures,
    #[serde(skip)]
    is_internal: bool,
    #[serde(skip)]
    allows_delete_records: bool,
}

/// A partition with its replicas and its offsets.
#[derive(Serialize, JsonSchema)]
struct TopicPartitionRow {
    /// The number of the partition.
    partition: i32,
    /// The state of the partition.
    health: TopicHealth,
    /// The node that leads the partition; null while there is none.
    leader: Option<i32>,
    /// The nodes that have a replica. The first one is the preferred leader.
    replicas: Vec<i32>,
    /// The nodes whose replica is in sync.
    isr: Vec<i32>,
    /// The first offset.
    earliest: Option<i64>,
    /// The offset that the next record will get.
    latest: Option<i64>,
    /// The size of the leader's log.
    size_bytes: Option<u64>,
    /// The followers as the leader knows them; empty if the leader doesn't report them.
    followers: Vec<TopicFollower>,
}

/// The progress of a follower.
#[derive(Serialize, JsonSchema)]
struct TopicFollower {
    /// The node that has the follower.
    node: i32,
    /// The number of records that the follower lacks; null if it has not fetched from this leader.
    lag: Option<u64>,
    /// The time since the follower last had all records; null if it never had them under this leader.
    behind_ms: Option<u64>,
}

impl View for TopicPartitions {
    const PATH: &'static str = "/topics/{topic}/partitions";
    const SUMMARY: &'static str = "Lists the partitions of a topic with their replicas, offsets and sizes.";
    const SECTION: Section = Section::Topics;
    const PARAMS: &'static [Param] = &[TOPIC, PROBLEMS, PAGE, LIMIT];

    async fn load(call: &Call) -> Result<TopicPartitions, Problem> {
        let (admin, topic) = (call.admin(), lookup::topic(call).await?);
        let (moves, leaders, outdated) = tokio::join!(
            health::moves(call, slice::from_ref(&topic)),
            Replicas::probe_leaders(call, slice::from_ref(&topic)),
            health::outdated_metadata(&admin),
        );
        let (configs, is_outdated) = (TopicConfigs::default(), outdated.is_some());
        let of_metadata = Evidence { moves: &moves, configs, replicas: &leaders, is_outdated };
        let problem = |named: &NamedPartition<'_>| Some(of_metadata.health(*named)).filter(|state| state.is_problem());
        let mut all = partitions_of(&topic);
        if call.flag(&PROBLEMS) {
            all.retain(|named| problem(named).is_some());
        }
        all.sort_by_cached_key(|named| Reverse(problem(named)));
        let (visible, paging) = ui::paged(call, all)?;
        let (configs, replicas, bounds) = tokio::join!(
            lookup::configs(call, &topic.name),
            Replicas::load(call, &visible),
            Bounds::load(&admin, &visible),
        );
        // The configs only tell more about partitions that have a problem anyway.
        let configs = TopicConfigs(configs.as_deref().unwrap_or_default());
        let (evidence, mut unknown) =
            (Evidence { configs, replicas: &replicas, ..of_metadata }, UnknownFigures::default());
        outdated.into_iter().for_each(|problem| unknown.add(problem));
        Ok(TopicPartitions {
            name: topic.name.clone(),
            id: topic.id.to_string(),
            partitions: visible
                .iter()
                .map(|named| TopicPartitionRow::of(*named, evidence, &bounds, &mut unknown))
                .collect(),
            paging,
            unknown_reasons: unknown,
            is_internal: topic.is_internal,
            allows_delete_records: !topic.is_internal && configs.allows_delete_records(),
        })
    }

    fn page(&self, call: &Call) -> Page {
        let columns = [
            Column::number("Partition"),
            Column::text("Health"),
            Column::text("Leader"),
            Column::text("Replicas"),
            Column::text("In sync"),
            Column::text("Behind"),
            Column::number("Earliest"),
            Column::number("Latest"),
            Column::number("Records"),
            Column::number("Size"),
            Column::buttons(),
        ];
        let body = html! {
            (self.unknown_reasons.callouts())
            @if call.flag(&PROBLEMS) || self.paging.total > self.paging.limit {
                (ui::filters(call, &[PROBLEMS], "Filter"))
            }
            (ui::table("Partitions", &columns, self.partitions.iter().map(|row| self.cells(row)).collect()))
            (ui::pager(call, &self.paging))
        };
        let add = action_url("add-partitions", &self.name, &self.id);
        self.unknown_reasons
            .refresh_until_known(topic_page(&self.name, "Partitions", body))
            .actions(html! { @if !self.is_internal { (ui::button("Add partitions", add)) } })
            .command(call.command(&["topic", "describe"]).arg(&self.name))
    }
}

impl TopicPartitions {
    fn cells(&self, row: &TopicPartitionRow) -> Vec<Html> {
        let records = row.earliest.zip(row.latest).map(|(earliest, latest)| length(&(earliest..latest)));
        let delete = action_url("delete-records", &self.name, &self.id).with("partition", row.partition);
        let can_delete = self.allows_delete_records && records.is_some_and(|records| records > 0);
        vec![
            ui::link(&row.partition.to_string(), links::records(&self.name).with("partition", row.partition)),
            row.health.badge(),
            ui::optional(row.leader, |node| ui::link(&node.to_string(), links::node(node))),
            ui::nodes(&row.replicas),
            ui::nodes(&row.isr),
            row.behind(),
            row.earliest.map_or_else(ui::unknown, ui::offset),
            row.latest.map_or_else(ui::unknown, ui::offset),
            findings::count(records),
            findings::size(row.size_bytes),
            html! { @if can_delete { (ui::button("Delete records", delete)) } },
        ]
    }
}

impl TopicPartitionRow {
    fn of(
        named: NamedPartition<'_>,
        evidence: Evidence<'_>,
        bounds: &Bounds,
        unknown: &mut UnknownFigures,
    ) -> TopicPartitionRow {
        let Partition { index, leader, replicas, isr, .. } = named.partition;
        let (offsets, log) = (unknown.note(bounds.of(named)), unknown.note(evidence.replicas.of_leader(named)));
        let follower = |follower: &Follower| TopicFollower {
            node: follower.broker.0,
            lag: follower.lag,
            behind_ms: follower.behind.map(|behind| behind.as_millis() as u64),
        };
        TopicPartitionRow {
            partition: index.0,
            health: evidence.health(named),
            leader: (*leader != BrokerId::NONE).then_some(leader.0),
            replicas: replicas.iter().map(|broker| broker.0).collect(),
            isr: isr.iter().map(|broker| broker.0).collect(),
            earliest: offsets.as_ref().map(|offsets| offsets.start),
            latest: offsets.as_ref().map(|offsets| offsets.end),
            size_bytes: log.map(|log| log.size_bytes),
            followers: log.into_iter().flat_map(|log| &log.followers).map(follower).collect(),
        }
    }

    /// Shows the lag of the followers that are out of sync, or behind for a while.
    fn behind(&self) -> Html {
        if self.followers.is_empty() && self.replicas.len() > 1 {
            return ui::unknown();
        }
        let lag = |follower: &TopicFollower| {
            let time = follower.behind_ms.map(Duration::from_millis);
            let lag = follower.lag.map(|records| FollowerLag { records, time });
            Some(format!("node {}: {}", follower.node, lag_text(lag, self.isr.contains(&follower.node))?))
        };
        let lags: Vec<String> = self.followers.iter().filter_map(lag).collect();
        html! { @if lags.is_empty() { (ui::dash()) } @for lag in &lags { div { (lag) } } }
    }
}
