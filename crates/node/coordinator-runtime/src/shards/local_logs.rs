//! Shows a coordinator the logs of the in-sync replicas on its node.

use coordinator::{LocalLog, LocalLogs};
use record::{BrokerId, LeaderEpoch, Offset, PartitionIndex, TopicId};
use replica_runtime::view::View;

/// The replicas that `broker` has in `view`.
pub(super) struct HostedLogs<'v> {
    pub view: &'v View,
    pub broker: BrokerId,
}

impl LocalLogs for HostedLogs<'_> {
    fn log(&self, topic: TopicId, index: PartitionIndex) -> Option<LocalLog> {
        let open = self.view.topic_by_id(topic)?.open_partition(index)?;
        let is_in_sync = self.view.image().topic_by_id(topic)?.partition(index)?.isr.contains(&self.broker);
        let was_closed = open.dir().session().last_broker_epoch() >= 0;
        let (end, may_have_lost) = (open.reader().end().offset, open.dir().session().may_have_lost_writes());
        is_in_sync.then(|| LocalLog { end, is_leader: open.is_led_here(), was_closed, may_have_lost })
    }

    fn end_of_epoch(&self, topic: TopicId, index: PartitionIndex, epoch: LeaderEpoch) -> Option<Offset> {
        let end = self.view.topic_by_id(topic)?.open_partition(index)?.end_of_epoch(epoch).ok()??.end;
        Some(end)
    }
}
