//! Shows where the records of a tiered topic are, and the faults of tiered storage that concern the topic.

use admin::formatting::plural;
use admin::topics::configs::TopicConfigs;
use admin::topics::tiering_survey::TieringSurvey;
use client::{Admin, Partition, TieredReplica, Topic};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::findings::{self, TopicFinding};
use crate::ui::{self, Column, Tone};
use crate::web::{PART_DEADLINE, Problem, within};

/// The largest number of partitions that a page lists.
const ROWS_MAX: usize = 50;
/// The largest number of faults that become findings.
const FINDINGS_MAX: usize = 3;

/// Returns whether a topic is known to be tiered.
pub fn is_tiered(configs: TopicConfigs<'_>) -> bool {
    configs.value("remote.storage.enable").eq_ignore_ascii_case("true")
}

/// The state of a tiered topic.
#[derive(Serialize, JsonSchema)]
pub struct TopicTiering {
    /// The figures of all partitions together; null unless each leader has reported them.
    total: Option<TierFigures>,
    /// The partitions, in order.
    partitions: Vec<TieredPartition>,
    /// The faults of the store and of the topic's replicas, and the nodes that have not responded.
    faults: Vec<String>,
}

/// One partition of a tiered topic.
#[derive(Serialize, JsonSchema)]
struct TieredPartition {
    /// The number of the partition.
    partition: i32,
    /// The first offset on the leader's disk; null if it is unknown.
    local_start_offset: Option<i64>,
    /// The leader's figures; null if they are unknown.
    figures: Option<TierFigures>,
}

/// The amounts of records in the two tiers. An uploaded record that is still on a disk counts for both.
#[derive(Clone, Copy, Default, Serialize, JsonSchema)]
struct TierFigures {
    /// The size of the records on the leader's disk.
    local_bytes: u64,
    /// The size of the records in the store.
    remote_bytes: u64,
    /// The size of the records that are not uploaded.
    pending_bytes: u64,
    /// The timestamp of the oldest batch that is not uploaded; null if there is none, or if its time is unknown.
    oldest_pending_ms: Option<i64>,
}

impl TopicTiering {
    /// Asks all brokers about `topic`.
    pub async fn load(admin: &Admin, topic: &Topic) -> Result<TopicTiering, Problem> {
        let survey = within(PART_DEADLINE, TieringSurvey::take(admin, Some(&topic.name))).await;
        let survey = survey.map_err(|problem| problem.needing("Describe on the cluster"))?;
        let of_partition = |partition: &Partition| {
            let leader = survey.leader(topic, partition);
            TieredPartition {
                partition: partition.index.0,
                local_start_offset: leader.map(|leader| leader.earliest_local.0),
                figures: leader.map(TierFigures::of),
            }
        };
        let partitions: Vec<_> = topic.partitions.iter().map(of_partition).collect();
        let total = partitions.iter().try_fold(TierFigures::default(), |sum, one| Some(sum.plus(one.figures?)));
        Ok(TopicTiering { total, partitions, faults: survey.problems })
    }

    /// Returns the bytes by which the partitions exceed `limit` each, in both tiers; `None` if a size is unknown.
    pub fn bytes_above(&self, limit: u64) -> Option<u64> {
        let excess = |one: TierFigures| one.remote_bytes.saturating_add(one.pending_bytes).saturating_sub(limit);
        self.partitions.iter().map(|one| one.figures.map(excess)).sum()
    }

    /// Returns the first faults, and a finding if figures are unknown.
    pub fn findings(&self) -> Vec<TopicFinding> {
        let finding = |fault| TopicFinding::new(Tone::Bad, &format!("Tiered storage: {fault}"));
        let mut findings: Vec<_> = self.faults.iter().take(FINDINGS_MAX).map(finding).collect();
        if let Some(last) = findings.last_mut().filter(|_| self.faults.len() > FINDINGS_MAX) {
            last.advice = Some(format!("`ottla tier status` lists all {} faults.", self.faults.len()));
        }
        let unknown = self.partitions.iter().filter(|one| one.figures.is_none()).count();
        if unknown > 0 {
            let message =
                format!("The state of tiered storage is unknown for {}.", plural(unknown as u64, "partition"));
            let advice = "A partition reports it once its leader has reached the store.";
            findings.push(TopicFinding::new(Tone::Unknown, &message).advice(advice));
        }
        findings
    }

    /// Shows the sums and the first partitions. `now_ms` is the present time.
    pub fn show(&self, now_ms: i64) -> Html {
        let labels = ["On disk", "In the store", "Not uploaded", "Oldest not uploaded"];
        let columns = Vec::from_iter(["Partition", "Local start"].into_iter().chain(labels).map(Column::number));
        let row = |one: &TieredPartition| {
            let place = [ui::offset(one.partition.into()), one.local_start_offset.map_or_else(ui::unknown, ui::offset)];
            place.into_iter().chain(cells(one.figures, now_ms)).collect()
        };
        html! {
            (ui::facts(labels.into_iter().zip(cells(self.total, now_ms)).collect()))
            (ui::table("Tiered partitions", &columns, self.partitions.iter().take(ROWS_MAX).map(row).collect()))
            @if self.partitions.len() > ROWS_MAX { (ui::note(ui::prose("`ottla tier status` lists all partitions."))) }
        }
    }
}

impl TierFigures {
    fn of(leader: &TieredReplica) -> TierFigures {
        let TieredReplica { local_bytes, remote_bytes, pending_bytes, oldest_pending, .. } = *leader;
        TierFigures { local_bytes, remote_bytes, pending_bytes, oldest_pending_ms: oldest_pending.map(|time| time.0) }
    }

    fn plus(self, other: TierFigures) -> TierFigures {
        let times = [self, other].into_iter().filter(|one| one.pending_bytes > 0).map(|one| one.oldest_pending_ms);
        TierFigures {
            local_bytes: self.local_bytes.saturating_add(other.local_bytes),
            remote_bytes: self.remote_bytes.saturating_add(other.remote_bytes),
            pending_bytes: self.pending_bytes.saturating_add(other.pending_bytes),
            // `None` sorts first, so one unknown time makes the oldest unknown.
            oldest_pending_ms: times.min().flatten(),
        }
    }
}

fn cells(figures: Option<TierFigures>, now_ms: i64) -> [Html; 4] {
    let size = |bytes: fn(TierFigures) -> u64| findings::size(figures.map(bytes));
    let age = match figures {
        Some(TierFigures { pending_bytes: 0, .. }) => ui::dash(),
        Some(TierFigures { oldest_pending_ms: Some(ms), .. }) => ui::ago(now_ms, ms),
        _ => ui::unknown(),
    };
    [size(|one| one.local_bytes), size(|one| one.remote_bytes), size(|one| one.pending_bytes), age]
}
