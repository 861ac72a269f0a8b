//! Finds out how old the mirrors of a cluster are, by the rules of `ottla link status`.

use std::collections::HashMap;

use admin::links::problems::{checkpoint_age_ms, is_checkpoint_overdue};
use admin::links::summary::complete_age_ms;
use backup::MirrorCheckpoint;
use client::Admin;
use client::links::{LinkState, LinkStatus, MirrorStatus};
use host::Clock;
use record::{Timestamp, TopicId};

/// Returns the checkpoints of the cluster's mirrors; none if the cluster doesn't tell them. A run takes a mirror
/// without a checkpoint for one of unknown age.
pub async fn checkpoints(admin: &Admin) -> HashMap<TopicId, MirrorCheckpoint> {
    let now = Timestamp(Clock::real().now_ms());
    let links = admin.describe_links(None).await.unwrap_or_default();
    let links = links.iter().filter(|status| !status.link.state.has_ended());
    let mirrors = links.flat_map(|status| status.mirrors.iter().map(move |of| (status, of)));
    mirrors.map(|(status, of)| (of.mirror.topic_id, checkpoint(status, of, now))).collect()
}

fn checkpoint(status: &LinkStatus, of: &MirrorStatus, now: Timestamp) -> MirrorCheckpoint {
    // The checkpoints go on without a stopped mirror, which is then older than they are.
    let age_ms = complete_age_ms(status, of).zip(checkpoint_age_ms(status)).map(|(own, link)| own.max(link));
    let time = age_ms.map(|age_ms| Timestamp(now.0.saturating_sub_unsigned(age_ms)));
    let is_copying = status.link.state == LinkState::Running && of.mirror.stop.is_none();
    MirrorCheckpoint { time, is_fresh: is_copying && status.report.problem.is_none() && !is_checkpoint_overdue(status) }
}
