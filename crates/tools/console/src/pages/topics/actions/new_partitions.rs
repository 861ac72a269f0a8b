//! Waits for the leaders of the partitions that an action has made.

use client::ErrorCode;

use crate::pages::topics::reports::{Bounds, Replicas, partitions_of};
use crate::route::wait_until_visible;
use crate::web::{Call, Problem};

/// Waits briefly until `topic` has partitions from the number `first` on, and their leaders report on them. A leader
/// may learn of its partition later than the responding node does, and then has to create the log.
pub async fn wait_until_served(call: &Call, topic: &str, first: usize) {
    wait_until_visible(async || are_served(call, topic, first).await).await;
}

async fn are_served(call: &Call, name: &str, first: usize) -> bool {
    let admin = &call.admin();
    let topic = match admin.describe_topics(&[name]).await.ok().and_then(|mut outcomes| outcomes.pop()) {
        Some((_, Ok(topic))) => topic,
        Some((_, Err(refusal))) => return refusal.code == ErrorCode::TOPIC_AUTHORIZATION_FAILED,
        None => return false,
    };
    let all = partitions_of(&topic);
    let Some(new) = all.get(first..).filter(|new| !new.is_empty()) else { return false };
    let (bounds, replicas) = tokio::join!(Bounds::load(admin, new), Replicas::load(call, new));
    [bounds.records(new), replicas.size(new)].iter().all(|figure| figure.as_ref().err().is_none_or(Problem::is_denied))
}
