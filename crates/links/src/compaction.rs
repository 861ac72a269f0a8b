//! Lets the cleaner of each replica compact only those records of a mirror that are older than its configs.
//!
//! Records arrive before configs do. Without this limit, a mirror would compact the records that its source has got
//! after compaction was turned off. The coordinator reads the configs of compacted mirrors just before each checkpoint.

use std::rc::Rc;
use std::sync::{Arc, Weak};

use record::{Offset, TopicId, Uuid};
use replica_runtime::partition::Partition;
use replica_runtime::view::View;

use crate::decide::checkpoint::stored_every_ms;
use crate::source::Source;

/// Raises the limits of this broker's replicas with the stored checkpoints, until the future is dropped.
pub async fn run(source: Rc<Source>) {
    let (cx, id) = (&source.cx, source.link.id);
    // The margin covers the time between the two reads, and the difference between the brokers' clocks.
    let margin_ms = stored_every_ms(&source.link.settings) / 2;
    loop {
        let (ends, due_ms) = (replica_ends(&cx.view(), id), cx.node.clock.now_ms().saturating_add_unsigned(margin_ms));
        let last_ms = cx.link(id).map_or(-1, |link| link.checkpoint_ms);
        cx.until(|view| view.image().links().by_id(id).is_some_and(|link| link.checkpoint_ms > due_ms.max(last_ms)))
            .await;
        let image = cx.image();
        for (topic, log, end) in ends {
            if let Some(log) = log.upgrade()
                && image.links().mirror(topic).is_some_and(|mirror| mirror.stop.is_none())
            {
                log.allow_mirror_compaction(end);
            }
        }
    }
}

fn replica_ends(view: &View, link: Uuid) -> Vec<(TopicId, Weak<Partition>, Offset)> {
    let mut ends = Vec::new();
    for mirror in view.image().links().mirrors_of(link) {
        let logs = view.topic_by_id(mirror.topic_id).into_iter().flat_map(|topic| topic.open_partitions());
        ends.extend(logs.map(|log| (mirror.topic_id, Arc::downgrade(log), log.high_watermark().offset)));
    }
    ends
}
