//! Decides what an erasure has done with each topic and each key that it was asked for.

use std::collections::BTreeSet;

use client::RequestError;

use super::{Remedy, ReplicaErasure, TopicSearch};
use crate::formatting::plural;
use crate::records::key_deletion::{KeyDeletionError, WantedKey};
use crate::results::{ItemResult, ItemStatus, Results};

/// The kind of the results for topics.
pub const TOPIC: &str = "topic";
const KEY: &str = "key";

/// Returns the result for a topic that could not be searched or erased.
pub fn unfinished(topic: &str, error: &KeyDeletionError) -> ItemResult {
    match error {
        KeyDeletionError::Request(RequestError::Refused(refusal)) => ItemResult::refused(TOPIC, topic, refusal),
        error => ItemResult::left(TOPIC, topic, format!("topic `{topic}` is not erased: {error}")),
    }
}

/// Returns the results of an erasure that was executed. `failed` has those of the topics that are [`unfinished`]. With
/// `if_exists`, a key that was found nowhere is no failure.
pub fn results(
    keys: &[WantedKey],
    searched: &[TopicSearch],
    erased: &[ReplicaErasure],
    failed: Results,
    if_exists: bool,
) -> Results {
    let is_all_searched = failed.items().iter().all(|topic| topic.status == ItemStatus::NotFound);
    let mut results = failed;
    let mut found_keys = BTreeSet::new();
    let mut left_keys = BTreeSet::new();
    for search in searched {
        let name = &search.topic.name;
        let erasure = erased.iter().find(|erasure| erasure.topic.name == *name);
        let mut in_topic: BTreeSet<usize> = search.found.iter().flat_map(|stored| &stored.matches).copied().collect();
        in_topic.extend(erasure.iter().flat_map(|erasure| &erasure.found_keys));

        if results.find(TOPIC, name).is_none() {
            results.push(topic_result(search, erasure, !in_topic.is_empty()));
        }
        if results.find(TOPIC, name).is_some_and(|topic| topic.is_failure) {
            left_keys.extend(in_topic.iter().copied());
        }
        found_keys.append(&mut in_topic);
    }

    for (position, key) in keys.iter().enumerate() {
        let result = if left_keys.contains(&position) {
            // The failure of the topic has the reason.
            ItemResult::left(KEY, key, format!("key `{key}` is not erased from all topics")).tolerated()
        } else if found_keys.contains(&position) {
            ItemResult::done(KEY, key)
        } else if !is_all_searched {
            ItemResult::left(KEY, key, format!("key `{key}` may be in a topic that could not be searched")).tolerated()
        } else {
            ItemResult::not_found(KEY, key, format!("key `{key}` was found in no topic, not even as a tombstone"))
        };
        let is_skipped = if_exists && result.status == ItemStatus::NotFound;
        results.push(if is_skipped { result.tolerated() } else { result });
    }
    results
}

fn topic_result(search: &TopicSearch, erasure: Option<&ReplicaErasure>, has_keys: bool) -> ItemResult {
    let name = &search.topic.name;
    if let Some(reason) = erasure.and_then(|erasure| erasure.refusal.as_ref()) {
        return ItemResult::left(TOPIC, name, format!("topic `{name}` has not taken a tombstone: {reason}"));
    }

    let obstacles = erasure.map(ReplicaErasure::obstacles).unwrap_or_default();
    if let Some(first) = obstacles.first() {
        let replicas = plural(obstacles.len() as u64, "replica");
        let reason = format!("{replicas} of topic `{name}` may still have a value: {}", first.reason);
        return ItemResult::left(TOPIC, name, reason);
    }

    if !has_keys {
        return ItemResult::not_found(TOPIC, name, format!("none of the keys was found in topic `{name}`")).tolerated();
    }
    match search.remedy {
        Remedy::Delete(_) | Remedy::Compact => ItemResult::done(TOPIC, name),
        Remedy::None => {
            let reason = format!("topic `{name}` keeps its records, because it is not compacted, or is a mirror");
            ItemResult::left(TOPIC, name, reason)
        }
    }
}
