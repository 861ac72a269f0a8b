//! Names the deleted topics whose kept logs a drain leaves on a node, or that take the room which a drain needs.

use std::collections::{BTreeMap, BTreeSet};

use client::{Admin, BrokerId, DeletedTopic, ErrorCode, KeptReplicas, RequestError};

use crate::formatting::time;

/// The largest number of topics that a sentence names.
const NAMED_MAX: usize = 10;

/// Returns the warnings about the deleted topics that lose logs if the node `id` leaves the cluster.
pub async fn warnings(id: BrokerId, admin: &Admin) -> Vec<String> {
    let kept = match admin.list_kept_replicas(id).await {
        Ok(kept) => kept,
        Err(error) if error.code() == Some(ErrorCode::UNSUPPORTED_VERSION) => return Vec::new(),
        Err(error) => return vec![format!("it is unknown whether node {id} keeps logs of deleted topics: {error}")],
    };
    let named =
        |is_wanted: fn(&KeptReplicas) -> bool| names(kept.iter().filter(|one| is_wanted(one)).map(|one| &one.topic));
    let only = named(|one| one.only_replicas > 0).map(|names| {
        format!(
            "node {id} keeps the only logs of deleted topics, which can't be undeleted once it is removed: {names}; to \
             save one, run `ottla topic undelete NAME` while the node runs, and drain the node afterwards"
        )
    });
    let shared = named(|one| one.only_replicas == 0).map(|names| {
        format!(
            "node {id} keeps logs of deleted topics, whose undelete needs the logs of other nodes without it: {names}"
        )
    });
    [only, shared].into_iter().flatten().collect()
}

/// Lists the deleted topics whose undelete needs one of the nodes `leaving`; `None` if there are none.
pub async fn lost_with(leaving: &[BrokerId], admin: &Admin) -> Result<Option<String>, RequestError> {
    let mut topics = BTreeMap::new();
    for id in leaving {
        match admin.list_kept_replicas(*id).await {
            Err(error) if error.code() == Some(ErrorCode::UNSUPPORTED_VERSION) => return Ok(None),
            kept => topics.extend(kept?.into_iter().map(|one| (one.topic.id, one.topic))),
        }
    }
    let ids: Vec<_> = topics.keys().copied().collect();
    let partitions = admin.find_incomplete_partitions_without(&ids, leaving).await?;
    let lost: BTreeSet<_> = partitions.into_iter().map(|(topic, _)| topic).collect();
    Ok(names(topics.values().filter(|topic| lost.contains(&topic.id))))
}

/// Returns the advice to discard deleted topics, for a drain that finds no room; `None` if none is known to be kept.
pub async fn space_advice(admin: &Admin) -> Option<String> {
    let names = names(admin.list_deleted_topics(None).await.ok()?.iter())?;
    Some(format!("the kept logs of deleted topics take space until `ottla topic discard NAME` removes them: {names}"))
}

/// Lists `topics` with the times until which they are kept; `None` if there are none.
fn names<'t>(mut topics: impl Iterator<Item = &'t DeletedTopic>) -> Option<String> {
    let described = |topic: &DeletedTopic| format!("`{}` (kept until {})", topic.name, time(topic.expires));
    let mut names: Vec<String> = topics.by_ref().take(NAMED_MAX).map(described).collect();
    names.extend(Some(topics.count()).filter(|more| *more > 0).map(|more| format!("and {more} more")));
    (!names.is_empty()).then(|| names.join(", "))
}
