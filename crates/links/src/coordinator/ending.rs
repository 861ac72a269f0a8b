//! Finishes a promotion or failover, and watches the source afterwards.
//!
//! The operator's request has made the mirrors refuse the source's records. Their leaders sync them. The coordinator
//! stores their ends, leaves the gap, and makes all of them writable in one change. Any broker can repeat these steps,
//! and none needs the source.

use std::collections::HashMap;
use std::time::Duration;

use backup::cut::decisions::SKIPPED_SCHEMA_IDS;
use backup::cut::log_offsets;
use client::{Isolation, OffsetSpec, Topic};
use metadata::records::MirrorRecord;
use record::{Offset, Uuid};
use tokio::time::{Instant, sleep, timeout};
use wire::messages::commit_link::{LinkState, stop_kind};
use wire::messages::describe_links::{LinkReport, LinkStatus, MirrorStatus, UncopiedStart};
use wire::messages::sync_link::LinkWork;

use super::groups;
use crate::brokers;
use crate::commits::{self, Edit, replaced};
use crate::context::Context;
use crate::decide::checkpoint::fit_to_ends;
use crate::decide::selection::Selection;
use crate::decide::topics::stop;
use crate::error::LinkError;
use crate::source::Source;

/// The time without progress after which partitions without a leader, followers or disk no longer hold up a failover.
const ENDS_WITHIN: Duration = Duration::from_secs(5);
const POLL: Duration = Duration::from_millis(20);

/// Takes the remaining steps of a promotion or failover.
pub async fn finish(cx: &Context, id: Uuid) -> Result<(), LinkError> {
    let status = final_status(cx, id).await?;
    store_ends(cx, &status).await?;
    if status.link.gap > 0 {
        leave_gap(cx, id).await?;
    } else if status.mirrors.iter().any(MirrorStatus::has_lost_records) {
        // The leaders skip the lost offsets. In a compacted topic, followers take such a gap only from a mirror.
        final_status(cx, id).await?;
    }
    if status.link.state == LinkState::FailingOver {
        let attempts = async {
            while fit_groups(cx, id).await.is_err() {
                sleep(POLL).await;
            }
        };
        if timeout(ENDS_WITHIN, attempts).await.is_err() {
            tracing::warn!(link = &*status.link.name, "a failover continues without the coordinators of some groups");
        }
    }
    let release: Edit<'_> = &|links, request| {
        if request.link.state == LinkState::Promoting {
            request.link.state = LinkState::Promoted;
        } else if request.link.state == LinkState::FailingOver {
            request.link.state = LinkState::FailedOver;
            let has_schemas = links.mirrors_of(id).any(|mirror| *mirror.name == *cx.node.config.registry.topic);
            request.skipped_schema_ids = if has_schemas { SKIPPED_SCHEMA_IDS } else { 0 };
        }
        Ok(())
    };
    commits::change(cx, id, release).await.map(drop)
}

/// Stores the ends of the mirrors in the final `status`, and the time of the last checkpoint. Also stores the loss of
/// its records, which the logs no longer show once they grow.
async fn store_ends(cx: &Context, status: &LinkStatus) -> Result<(), LinkError> {
    let edit: Edit<'_> = &|links, request| {
        if status.report.checkpoint_age_ms >= 0 {
            request.link.checkpoint_ms =
                request.link.checkpoint_ms.max(status.now_ms - status.report.checkpoint_age_ms);
        }
        for of in &status.mirrors {
            let Some(stored) = links.mirror(of.mirror.topic_id).filter(|stored| stored.ends.is_empty()) else {
                continue;
            };
            let ends = of.partitions.iter().map(|one| one.end).collect();
            let mut mirror = MirrorRecord { ends, ..MirrorRecord::clone(stored) };
            if of.has_lost_records() {
                mirror.stop = Some(stop(stop_kind::LOST, "this cluster has lost records of the last checkpoint"));
            }
            // After a salvage, nothing shows the damage either.
            if of.partitions.iter().any(|one| one.has_lost_records || one.is_damaged) {
                request.link.checkpoint_ms = -1;
            }
            request.mirrors.push(replaced(mirror));
        }
        Ok(())
    };
    commits::change(cx, status.link.id, edit).await.map(drop)
}

/// Waits until all logs are replicated and synced, and returns the state. A failover without a gap may give up.
async fn final_status(cx: &Context, id: Uuid) -> Result<LinkStatus, LinkError> {
    let (mut fewest, mut progressed_at) = (usize::MAX, Instant::now());
    loop {
        let status = brokers::status(cx, id).await?;
        let mut open = status
            .mirrors
            .iter()
            .flat_map(|of| of.partitions.iter().filter(|one| !one.is_final).map(|_| &of.mirror.name));
        let (Some(name), others) = (open.next().cloned(), open.count()) else { return Ok(status) };
        if others < fewest {
            (fewest, progressed_at) = (others, Instant::now());
        }
        if progressed_at.elapsed() >= ENDS_WITHIN {
            let needs_all = status.link.state == LinkState::Promoting || status.link.gap > 0;
            let reason = format!("it waits for the replicas or the disk of `{name}`; a failover without a gap doesn't");
            return if needs_all { Err(LinkError::new(reason)) } else { Ok(status) };
        }
        sleep(POLL).await;
    }
}

/// Moves the consumer groups at the ends of their mirrors past the unused offsets, which would count as their lag.
/// Clears the link's checkpoint time if a consumer group was beyond an end, because records are then lost.
async fn fit_groups(cx: &Context, id: Uuid) -> Result<(), LinkError> {
    let mut linked = groups::list(cx, id).await?.consumers;
    if fit_to_ends(&mut linked, cx.image().links()) {
        let withdraw: Edit<'_> = &|_, change| {
            change.link.checkpoint_ms = -1;
            Ok(())
        };
        commits::change(cx, id, withdraw).await?;
    }
    groups::store(cx, id, linked).await.map(drop)
}

async fn leave_gap(cx: &Context, id: Uuid) -> Result<(), LinkError> {
    loop {
        let request = LinkWork { leaves_gap: true, ..Default::default() };
        let leaders = brokers::leaders(&cx.image(), id);
        brokers::sync_all(cx, id, leaders.into_iter().map(|leader| (leader, request.clone())).collect()).await?;
        let LinkStatus { link, mirrors, .. } = final_status(cx, id).await?;
        let mut ends = mirrors.iter().flat_map(|status| status.partitions.iter().zip(&status.mirror.ends));
        // A leader leaves no gap before its metadata has the stored ends.
        if link.gap == 0 || ends.all(|(now, stored)| now.end.0 >= stored.0.saturating_add(link.gap)) {
            return Ok(());
        }
        sleep(POLL).await;
    }
}

/// Reports the offsets that the source has beyond the stored ends of the former mirrors, or in chosen topics that have
/// got no mirror.
pub async fn uncopied_records(source: &Source) -> Result<LinkReport, LinkError> {
    let (admin, image) = (source.client().await?.admin(), source.cx.image());
    let selection = Selection::new(&source.link.settings, &source.cx.node.config)?;
    let all = image.links().iter().flat_map(|link| image.links().mirrors_of(link.id));
    let mirrors: HashMap<_, _> = all.map(|one| (one.source_id, one)).collect();
    let mut topics = admin.list_topics().await?;
    let left_out = selection.left_out(topics.iter().filter(|topic| !mirrors.contains_key(&topic.id)));
    topics.retain(|topic| {
        mirrors.get(&topic.id).map_or_else(|| selection.has_topic(topic), |one| one.link_id == source.link.id)
    });
    let look_up = |spec| log_offsets::list(&admin, &topics, spec, Isolation::ReadUncommitted);
    let (starts, marks) = tokio::try_join!(look_up(OffsetSpec::Earliest), look_up(OffsetSpec::Latest))?;
    let mut report = LinkReport { uncopied_records: 0, left_out, ..Default::default() };
    for Topic { id, name, .. } in &topics {
        let ends = mirrors.get(id).map_or_else(|| starts[id].clone(), |mirror| Ok(mirror.ends.clone()))?;
        if ends.contains(&Offset(-1)) {
            return Err(LinkError::new(format!("a partition of `{name}` had no leader when the link ended")));
        }
        let before = report.uncopied_starts.len();
        for (partition, mark) in (0..).zip(marks[id].clone()?) {
            let offset = ends.get(partition as usize).map_or(0, |end| end.0);
            if mark.0 > offset {
                report.uncopied_records = report.uncopied_records.saturating_add(mark.0 - offset);
                report.uncopied_starts.push(UncopiedStart { topic: name.as_str().into(), partition, offset });
            }
        }
        report.uncopied_topics.extend((report.uncopied_starts.len() > before).then(|| name.as_str().into()));
    }
    Ok(report)
}
