//! Finishes a promotion or failover, and watches the source afterwards.
//!
//! The operator's request has made the mirrors refuse the source's records. The coordinator stores their ends, leaves
//! the gap, and makes all of them writable in one change. Any broker can repeat these steps, and none needs the source.

use std::collections::HashMap;
use std::time::Duration;

use backup::cut::log_offsets;
use client::{Isolation, OffsetSpec};
use metadata::records::MirrorRecord;
use record::{Offset, Uuid};
use tokio::time::{Instant, sleep};
use wire::messages::commit_link::LinkState;
use wire::messages::describe_links::{LinkStatus, MirrorStatus};
use wire::messages::sync_link::SyncLinkRequest;

use crate::brokers;
use crate::commits::{self, Edit, replaced};
use crate::context::Context;
use crate::error::LinkError;
use crate::source::Source;

/// The time after which partitions without a leader or without their followers no longer hold up the others.
const ENDS_WITHIN: Duration = Duration::from_secs(5);
const POLL: Duration = Duration::from_millis(20);
/// The number of schema ids that a failover skips. Mirrored records may have ids whose schemas were not copied.
const SKIPPED_SCHEMA_IDS: i32 = 10_000;

/// Takes the remaining steps of a promotion or failover.
pub async fn finish(cx: &Context, id: Uuid) -> Result<(), LinkError> {
    let status = final_status(cx, id).await?;
    let store_ends: Edit<'_> = &|links, request| {
        for MirrorStatus { mirror, partitions } in &status.mirrors {
            let Some(stored) = links.mirror(mirror.topic_id).filter(|stored| stored.ends.is_empty()) else { continue };
            let ends = partitions.iter().map(|one| one.end).collect();
            request.mirrors.push(replaced(MirrorRecord { ends, ..MirrorRecord::clone(stored) }));
        }
        if status.report.checkpoint_age_ms >= 0 {
            request.link.checkpoint_ms =
                request.link.checkpoint_ms.max(status.now_ms - status.report.checkpoint_age_ms);
        }
        Ok(())
    };
    commits::change(cx, id, store_ends).await?;
    if status.link.gap > 0 {
        leave_gap(cx, id).await?;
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

/// Waits until no end can change, and returns the state. Only a gap needs all partitions.
async fn final_status(cx: &Context, id: Uuid) -> Result<LinkStatus, LinkError> {
    let deadline = Instant::now() + ENDS_WITHIN;
    loop {
        let status = brokers::status(cx, id).await?;
        match status.mirrors.iter().find(|mirror| mirror.partitions.iter().any(|one| !one.is_final)) {
            Some(_) if Instant::now() < deadline => sleep(POLL).await,
            Some(open) if status.link.gap > 0 => {
                let name = &open.mirror.name;
                return Err(LinkError::new(format!(
                    "the gap waits for the replicas of `{name}`; a failover without a gap doesn't"
                )));
            }
            _ => return Ok(status),
        }
    }
}

async fn leave_gap(cx: &Context, id: Uuid) -> Result<(), LinkError> {
    loop {
        let request = SyncLinkRequest { leaves_gap: true, ..Default::default() };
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

/// Returns the number of offsets that the source's topics have beyond the stored ends of their former mirrors.
pub async fn uncopied_records(source: &Source) -> Result<i64, LinkError> {
    let (admin, image) = (source.client().await?.admin(), source.cx.image());
    let mirrors: HashMap<_, _> = image.links().mirrors_of(source.link.id).map(|one| (one.source_id, one)).collect();
    let mut topics = admin.list_topics().await?;
    topics.retain(|topic| mirrors.contains_key(&topic.id));
    let mut count = 0_i64;
    for (id, marks) in log_offsets::list(&admin, &topics, OffsetSpec::Latest, Isolation::ReadUncommitted).await? {
        let MirrorRecord { name, ends, .. } = &**mirrors[&id];
        if ends.contains(&Offset(-1)) {
            return Err(LinkError::new(format!("a partition of `{name}` had no leader when the link ended")));
        }
        for (index, mark) in marks?.into_iter().enumerate() {
            count = count.saturating_add((mark.0 - ends.get(index).map_or(0, |end| end.0)).max(0));
        }
    }
    Ok(count)
}
