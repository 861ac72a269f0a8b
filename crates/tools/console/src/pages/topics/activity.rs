//! The rates of topics and the lag of their groups, for the list of topics.

use std::collections::{BTreeSet, HashMap};

use admin::dead_letters::queue_of_progress;
use client::{BrokerId, GroupScope, Topic, TopicThroughput};
use futures_util::future::join_all;
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use crate::links;
use crate::ui;
use crate::web::{Call, PART_DEADLINE, within};

/// The use of a topic. Rates are those of about the last minute, and null if a node with a replica doesn't tell them.
#[derive(Default, Serialize, JsonSchema)]
pub struct TopicActivity {
    /// The records that producers send.
    records_in_per_second: Option<f64>,
    /// The bytes of the batches that producers send.
    bytes_in_per_second: Option<f64>,
    /// The bytes of the batches that consumers get.
    bytes_out_per_second: Option<f64>,
    /// The largest known lag of a group or a queue that the user may describe; null without one.
    lag_records: Option<i64>,
    /// The group or queue with that lag.
    lag_group: Option<String>,
    /// True if a larger lag may be unknown, because a node has not answered.
    is_lag_partial: bool,
}

/// Returns the activity of each of `topics`.
pub async fn load(call: &Call, topics: &[&Topic]) -> Vec<TopicActivity> {
    let (rates, mut activities) = tokio::join!(rates(call, topics), lags(call, topics));
    for (activity, rates) in activities.iter_mut().zip(rates) {
        let sum = |of: fn(&TopicThroughput) -> f64| Some(rates.as_ref()?.iter().map(of).sum());
        activity.records_in_per_second = sum(|rates| rates.records_in);
        activity.bytes_in_per_second = sum(|rates| rates.bytes_in);
        activity.bytes_out_per_second = sum(|rates| rates.bytes_out);
    }
    activities
}

/// Returns the rates of each topic at the nodes with its replicas in sync. Consumers may read from followers.
async fn rates(call: &Call, topics: &[&Topic]) -> Vec<Option<Vec<TopicThroughput>>> {
    let nodes_of =
        |topic: &&Topic| BTreeSet::from_iter(topic.partitions.iter().flat_map(|one| one.isr.iter().copied()));
    let (admin, names) = (call.admin(), Vec::from_iter(topics.iter().map(|topic| topic.name.as_str())));
    let ask = async |node| Some((node, within(PART_DEADLINE, admin.topic_throughput(node, &names)).await.ok()?));
    let nodes: BTreeSet<BrokerId> = topics.iter().flat_map(nodes_of).collect();
    let reported: HashMap<_, _> = join_all(nodes.into_iter().map(&ask)).await.into_iter().flatten().collect();
    topics
        .iter()
        .map(nodes_of)
        .enumerate()
        .map(|(at, nodes)| nodes.iter().map(|node| reported.get(node)?[at]).collect())
        .collect()
}

async fn lags(call: &Call, topics: &[&Topic]) -> Vec<TopicActivity> {
    let mut survey = call.client().survey(PART_DEADLINE);
    let groups = within(PART_DEADLINE, survey.groups(GroupScope::All)).await;
    let is_partial = groups.is_err() || survey.into_gaps().iter().any(|gap| gap.is_coordinator);
    let mut by_name: HashMap<&str, TopicActivity> = HashMap::new();
    let mut lacks_a_group = false;
    for group in groups.iter().flatten().filter(|group| queue_of_progress(&group.listing.group_id).is_none()) {
        lacks_a_group |= group.partitions.is_err();
        for of_topic in
            group.partitions.as_deref().unwrap_or_default().chunk_by(|a, b| a.partition.topic == b.partition.topic)
        {
            let activity = by_name.entry(&of_topic[0].partition.topic).or_default();
            let lag = of_topic.iter().filter_map(|one| one.lag).reduce(i64::saturating_add);
            activity.is_lag_partial |= of_topic.iter().any(|one| one.lag.is_none());
            if lag > activity.lag_records {
                (activity.lag_records, activity.lag_group) = (lag, Some(group.listing.group_id.clone()));
            }
        }
    }
    let found = topics.iter().map(|topic| by_name.remove(&*topic.name).unwrap_or_default());
    found
        .map(|one| TopicActivity { is_lag_partial: one.is_lag_partial || is_partial || lacks_a_group, ..one })
        .collect()
}

impl TopicActivity {
    /// Returns the cells for the columns In, Out and Lag.
    pub fn cells(&self) -> [Html; 3] {
        let records = self.records_in_per_second.map(|rate| format!("{rate:.1} records/s"));
        let lag = match self.lag_records.zip(self.lag_group.as_deref()) {
            Some((lag, group)) => html! {
                a href=(links::group(group)) title="Show the group that is most behind" { (ui::count(lag)) }
                @if self.is_lag_partial { " or more" }
            },
            None if self.is_lag_partial => ui::unknown(),
            None => ui::dash(),
        };
        let rate = |bytes: Option<f64>| bytes.map_or_else(ui::unknown, ui::rate);
        [html! { span title=[records] { (rate(self.bytes_in_per_second)) } }, rate(self.bytes_out_per_second), lag]
    }
}
