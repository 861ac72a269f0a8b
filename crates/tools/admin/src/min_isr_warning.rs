//! The effect of moves on `min.insync.replicas`, which never demands more replicas than a partition has.
//!
//! Apache Kafka counts the replicas that a move adds at once. A partition that had fewer replicas than
//! `min.insync.replicas` then refuses records with `acks=all` until they are copied. Ottla counts them when the move
//! ends.

use std::collections::HashMap;

use client::{Admin, BrokerId, Topic, TopicPartition};

use crate::formatting::plural;

/// Returns whether the cluster leaves the replicas that a move adds out of the count.
pub async fn exempts_adding(admin: &Admin) -> bool {
    admin
        .describe_node_briefly()
        .await
        .ok()
        .and_then(|node| node.status)
        .is_some_and(|status| status.exempts_adding_replicas)
}

/// Returns the number of replicas that don't count yet, for each partition that moves.
pub async fn exempt_replicas(admin: &Admin) -> HashMap<TopicPartition, usize> {
    // Brokers of other kinds may lack this request.
    let moving = admin.list_reassignments().await.unwrap_or_default();
    if moving.is_empty() || !exempts_adding(admin).await {
        return HashMap::new();
    }
    moving.into_iter().map(|found| (found.partition, found.adding.len())).collect()
}

/// Returns a warning if some of `topics` lose replicas, and need all the `count` that remain for a write; `None`
/// otherwise. The cluster may have set `min.insync.replicas` for the higher number.
pub async fn warning_of_fewer(topics: &[Topic], count: usize, admin: &Admin) -> Option<String> {
    let lowered = topics.iter().filter(|topic| topic.partitions.iter().any(|one| one.replicas.len() > count));
    let names: Vec<&str> = lowered.map(|topic| topic.name.as_str()).collect();
    // A single replica has no spare with any setting.
    if names.is_empty() || count == 1 {
        return None;
    }
    let configured = admin.min_in_sync_replicas(&names).await.ok()?;
    let name = names.iter().find(|name| configured.get(**name).is_some_and(|min| *min >= count))?;
    Some(format!(
        "topics such as `{name}` will refuse records with acks=all while any of their {count} replicas is down. To \
         keep producing then, run `ottla topic alter {name} --set min.insync.replicas={}`",
        count - 1
    ))
}

/// Returns a warning if partitions of `topics` will refuse records while they move to `targets`; `None` otherwise.
pub async fn warning(topics: &[Topic], targets: &[(TopicPartition, Vec<BrokerId>)], admin: &Admin) -> Option<String> {
    if targets.is_empty() || exempts_adding(admin).await {
        return None;
    }
    let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
    let configured = admin.min_in_sync_replicas(&names).await.ok()?;
    let targets: HashMap<_, _> =
        targets.iter().map(|(key, replicas)| ((&key.topic, key.partition), replicas)).collect();
    let partitions = topics.iter().flat_map(|topic| topic.partitions.iter().map(move |one| (&topic.name, one)));
    let blocked = partitions.filter(|(name, partition)| {
        let present = partition.replicas.len();
        let grows = targets.get(&(*name, partition.index)).is_some_and(|target| target.len() > present);
        grows && configured.get(*name).is_some_and(|min| *min > present)
    });
    let blocked = Some(blocked.count()).filter(|count| *count > 0)?;
    Some(format!(
        "{} may refuse records with acks=all until the new replicas are in sync: the cluster has nodes of Apache \
         Kafka, which count new replicas for min.insync.replicas at once. To keep producing meanwhile, lower it with \
         `ottla topic alter NAME --set min.insync.replicas=1`",
        plural(blocked as u64, "partition")
    ))
}
