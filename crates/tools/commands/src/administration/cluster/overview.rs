//! Prints the overview of a cluster, for people and for scripts.

use admin::cluster::node_summary::{NodeState, NodeSummary};
use admin::cluster::overview::{ClusterOverview, PartitionHealthCounts};
use admin::cluster::problems::IneffectiveSetting;
use admin::follower_lag::FollowerLag;
use admin::formatting::plural;
use client::BrokerId;
use serde_json::{Value, json};

use super::balancer_state;
use crate::command_error::CommandError;
use crate::output::{OutputFormat, table};

/// Writes the overview for people. Leaves out that there is no quorum, which is the error of the command.
pub fn print(overview: &ClusterOverview, output: OutputFormat) -> Result<(), CommandError> {
    let brokers = || overview.nodes.iter().filter(|node| node.has_partitions);
    let running = brokers().filter(|node| node.state == NodeState::Running).count();
    let controller = overview.controller.map_or("no controller".to_owned(), |id| format!("controller {id}"));
    let head = format!("cluster {} ({}, {controller})", overview.cluster, plural(running as u64, "broker"));
    output.line(&head, &Value::Null)?;
    print_nodes(overview, output)?;
    let Some(PartitionHealthCounts { without_leader, under_replicated, too_few_in_sync }) = overview.health else {
        return Ok(output.line("the state of the partitions is unknown, because there is no quorum", &Value::Null)?);
    };
    let summary = format!(
        "{} with {}: {without_leader} without a leader, {under_replicated} with replicas out of sync, \
         {too_few_in_sync} with too few in sync",
        plural(overview.topics.len() as u64, "topic"),
        plural(overview.partitions() as u64, "partition"),
    );
    output.line(&summary, &Value::Null)?;
    if let Some(moves) = &overview.replication.moves {
        output.line(&moves.text(), &Value::Null)?;
    }
    if let Some(balancer) = overview.replication.balancer.as_ref().filter(|_| brokers().count() > 1) {
        output.line(&balancer_state::text(balancer), &Value::Null)?;
    }
    for problem in &overview.problems {
        output.line(&format!("warning: {problem}"), &Value::Null)?;
    }
    for note in overview.notes() {
        output.line(&format!("note: {note}"), &Value::Null)?;
    }
    if let Some(setting) = &overview.setting {
        let text = "a node without `--join` needs this setting to find the cluster again if it loses its data:";
        output.line(&format!("{text}\n  {setting}"), &Value::Null)?;
    }
    Ok(())
}

fn print_nodes(overview: &ClusterOverview, output: OutputFormat) -> Result<(), CommandError> {
    let head = ["  BROKER", "ADDRESS", "RACK", "LEADS", "REPLICAS", "BEHIND", "ROLE", "LAG"];
    let mut table = table(&head, &[0, 3, 4, 7]);
    for node in &overview.nodes {
        let role = if node.state == NodeState::Running { node.role.unwrap_or("-") } else { node.state.word() };
        let count = |count| node.whole(count).map_or("unknown".to_owned(), |count| count.to_string());
        table.add_row([
            node.broker.id.to_string(),
            node.broker.address.to_string(),
            node.broker.rack.clone().unwrap_or_else(|| "-".to_owned()),
            count(node.leads),
            count(node.replicas),
            node.behind.filter(|behind| behind.is_shown()).map_or("-".to_owned(), FollowerLag::text),
            if node.is_cordoned { format!("cordoned, {role}") } else { role.to_owned() },
            node.lag.map_or("-".to_owned(), |lag| lag.to_string()),
        ]);
    }
    Ok(output.table(&table)?)
}

/// Returns the overview for scripts. Numbers that are unknown are null.
pub fn json(overview: &ClusterOverview) -> Value {
    let broker = |node: &NodeSummary| {
        json!({
            "id": node.broker.id.0,
            "address": node.broker.address.to_string(),
            "rack": node.broker.rack,
            "state": node.state.word(),
            "cordoned": node.is_cordoned,
            "leads": node.whole(node.leads),
            "replicas": node.whole(node.replicas),
            "offline_replicas": node.offline,
            "behind_records": node.behind.map(|behind| behind.records),
            "behind_ms": node.behind.and_then(|behind| behind.time).map(|time| time.as_millis() as u64),
            "role": node.role,
            "lag": node.lag,
        })
    };
    let running = overview.nodes.iter().filter(|node| node.has_partitions && !node.is_down());
    json!({
        "cluster": overview.cluster,
        "controller": overview.controller.unwrap_or(BrokerId::NONE).0,
        "has_quorum": overview.health.is_some(),
        "metadata_age_ms": overview.metadata_age.map(|age| age.as_millis() as u64),
        "brokers": running.map(broker).collect::<Vec<_>>(),
        "controllers_only": overview.nodes.iter().filter(|node| !node.has_partitions).map(broker).collect::<Vec<_>>(),
        "down": overview.nodes.iter().filter(|node| node.is_down()).map(broker).collect::<Vec<_>>(),
        "topics": overview.topics.len(),
        "partitions": overview.partitions(),
        "partitions_without_leader": overview.health.map(|health| health.without_leader),
        "partitions_under_replicated": overview.health.map(|health| health.under_replicated),
        "partitions_with_too_few_in_sync": overview.health.map(|health| health.too_few_in_sync),
        "topics_with_one_replica": overview.replication.single,
        "moves": overview.replication.moves_json(),
        "balancer": overview.replication.balancer.as_ref().map(balancer_state::json),
        "problems": overview.problems.iter().map(ToString::to_string).collect::<Vec<_>>(),
        "settings_not_in_force": overview.not_in_force.iter().map(IneffectiveSetting::json).collect::<Vec<_>>(),
        "features_to_raise": overview.unused_features,
        "setting": overview.setting,
    })
}
