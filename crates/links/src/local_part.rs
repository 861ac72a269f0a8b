//! One broker's part of a link: the state of the partitions that it leads, and the work that the coordinator sends.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use api::links::LinkFigures;
use api::node::Node;
use config::MirrorPhase;
use deletion::Reason;
use metadata::image::Links;
use metadata::records::{LinkRecord, MirrorRecord};
use record::Uuid;
use replica_runtime::partition::Partition;
use replica_runtime::view::View;
use wire::ErrorCode;
use wire::messages::commit_link::LinkState;
use wire::messages::describe_links::MirrorPartition;
use wire::messages::sync_link::{LinkPart, LinkWork, LinkedOffset};

use crate::context::{Context, blocking};
use crate::decide::coordinator_of;
use crate::error::LinkError;
use crate::local_groups;
use crate::progress::AllProgress;

/// Returns the partitions of a link's mirrors that this broker leads.
pub fn led_partitions(view: &View, link: Uuid) -> impl Iterator<Item = (&Arc<MirrorRecord>, &Arc<Partition>)> {
    view.image().links().mirrors_of(link).flat_map(|mirror| {
        let hosted = view.topic_by_id(mirror.topic_id).into_iter().flat_map(|topic| topic.open_partitions());
        hosted.filter(|log| log.is_served()).map(move |log| (mirror, log))
    })
}

/// Returns the state of `link` as far as this broker knows it. Takes no lock of a log.
pub fn figures(node: &Node, view: &View, link: &Arc<LinkRecord>, progress: &AllProgress) -> LinkFigures {
    let progress = progress.of(link.id);
    let status = |(mirror, log): (&Arc<MirrorRecord>, &Arc<Partition>)| {
        let (topic_id, index) = (mirror.topic_id, log.index());
        let is_running = link.state == LinkState::Running && mirror.stop.is_none();
        let of_source = progress.partition(topic_id, index).lock().status(is_running);
        // The phase is read before the ends, which can't grow once it has changed.
        let (is_ending, end) = (log.mirror_phase() == Some(MirrorPhase::Ending), log.high_watermark().offset);
        let unsynced_offsets = (end.0 - log.reader().durable_end().offset.0).max(0);
        let is_final = is_ending && end == log.reader().end().offset && unsynced_offsets == 0;
        let is_compared = of_source.source_end.0 >= 0;
        let has_lost_records =
            !link.state.has_ended() && has_lost_records(view.image().links(), mirror, log, is_compared);
        MirrorPartition {
            topic_id,
            index,
            start: log.log_start_offset(),
            end,
            is_final,
            unsynced_offsets,
            has_lost_records,
            is_damaged: log.reader().damaged_segments() > 0,
            ..of_source
        }
    };
    LinkFigures {
        link: Arc::clone(link),
        partitions: led_partitions(view, link.id).map(status).collect(),
        report: (coordinator_of(view.image(), link.id) == node.config.node_id).then(|| progress.present_report()),
        fetched_bytes: progress.fetched_bytes.load(Ordering::Relaxed),
    }
}

/// Returns whether the `log` of a running `mirror` lacks records of the last checkpoint. An empty replacement lacks
/// none if it `is_compared` with the source: otherwise the comparison would have stopped the mirror.
fn has_lost_records(links: &Links, mirror: &MirrorRecord, log: &Partition, is_compared: bool) -> bool {
    let (at, start) = (log.index().0 as usize, log.log_start_offset());
    // Not the high watermark, which trails for a moment on a new leader.
    let is_short = links.checkpoint_ends(mirror.topic_id).get(at).is_some_and(|end| log.reader().end().offset < *end);
    let is_replaced = !is_compared
        && mirror.begins.get(at).is_some_and(|begin| *begin < start)
        && log.dir().losses().has_replaced_log(&format!("{}-{at}", mirror.name), start);
    mirror.stop.is_none() && (is_short || is_replaced)
}

/// Does the work in `request`, and returns the state afterwards.
pub async fn sync(cx: &Context, request: LinkWork) -> Result<LinkPart, LinkError> {
    let LinkWork {
        link_id,
        sender,
        hurries,
        wakes,
        lists_groups,
        groups,
        starts,
        leaves_gap,
        syncs,
        configured_groups,
    } = request;
    let view = cx.view();
    let has_checkpoint = !groups.is_empty() || !starts.is_empty();
    let Some(link) = view.image().links().by_id(link_id) else {
        // The epoch 0 shows that this broker doesn't know a new link yet.
        return if has_checkpoint || leaves_gap || lists_groups {
            Err(LinkError::no_link())
        } else {
            Ok(LinkPart::default())
        };
    };
    if hurries {
        // A promotion ends the chance to copy records again.
        let view = Arc::clone(&view);
        blocking(move || led_partitions(&view, link_id).for_each(|(_, log)| log.reader().look_for_files())).await?;
        cx.progress.of(link_id).hurry();
    }
    if wakes {
        cx.progress.of(link_id).wake.notify_one();
    }
    // A former coordinator may have an old checkpoint.
    let is_expected = link.state == LinkState::Running || link.state == LinkState::FailingOver && starts.is_empty();
    if has_checkpoint && (!is_expected || sender != coordinator_of(view.image(), link_id)) {
        return Err(ErrorCode::NOT_COORDINATOR.into());
    }
    let configurable_groups =
        configured_groups.into_iter().filter(|group| local_groups::is_unused(cx, group)).collect();
    let mut part = LinkPart { epoch: link.epoch, configurable_groups, ..Default::default() };
    local_groups::store(cx, &groups, &mut part).await?;
    if !starts.is_empty() || leaves_gap {
        let (node, view, link) = (Arc::clone(&cx.node), Arc::clone(&view), Arc::clone(link));
        let work = move || {
            if leaves_gap { leave_gap(&view, &link) } else { raise_starts(&node, &view, &link, &starts) }
        };
        blocking(work).await??;
    }
    if lists_groups {
        local_groups::list(cx, link_id, &mut part)?;
    }
    let unsynced = syncs.iter().filter_map(|one| view.topic_by_id(one.topic_id)?.partition(one.index).ok());
    unsynced.for_each(|log| log.request_mirror_sync());
    if link.state.is_ending() {
        // After a power failure, nobody could copy the lost records again, and new ones would get their offsets.
        led_partitions(&view, link_id).for_each(|(_, log)| log.request_mirror_sync());
    }
    let LinkFigures { partitions, report, .. } = figures(&cx.node, &view, link, &cx.progress);
    Ok(LinkPart { partitions, report, ..part })
}

/// Deletes the records below `starts`, in the two steps of DeleteRecords. Blocks.
fn raise_starts(node: &Node, view: &View, link: &LinkRecord, starts: &[LinkedOffset]) -> Result<(), LinkError> {
    let mut marked = Vec::new();
    for LinkedOffset { topic_id, index, offset, .. } in starts {
        let mirror = view.image().links().mirror(*topic_id).filter(|one| one.link_id == link.id && one.stop.is_none());
        let log = mirror.and(view.topic_by_id(*topic_id)).ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?.partition(*index)?;
        log.mark_deleted(*offset).map_err(LinkError::new)?;
        marked.push((log, *offset));
    }
    for dir in node.partitions.log_dirs.all() {
        if marked.iter().any(|(log, _)| Arc::ptr_eq(log.dir(), dir)) {
            dir.checkpoints().write_checkpoints().map_err(LinkError::new)?;
        }
    }
    let reason = Reason::SourceDeleted(link.name.to_string());
    for (log, start) in marked {
        let due = node.clock.monotonic().saturating_add(log.file_delete_delay());
        let files = log.advance_start(start, &reason).map_err(LinkError::new)?;
        files.into_iter().for_each(|file| node.partitions.trash.add(file, due));
    }
    Ok(())
}

/// Leaves the gap of a failover in the partitions that this node leads. Blocks.
fn leave_gap(view: &View, link: &LinkRecord) -> Result<(), LinkError> {
    led_partitions(view, link.id).try_for_each(|(_, log)| log.reach_offset_floor().map_err(LinkError::new))
}
