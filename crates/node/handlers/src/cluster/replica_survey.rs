//! The part of a node's status that takes a look at each of its replicas.

use replica_runtime::remote_store::RemoteStore;
use replica_runtime::view::{HostedPartition, View};

/// The findings about the replicas of a node.
#[derive(Default)]
pub struct ReplicaSurvey<'v> {
    /// The number of replicas whose logs could not be opened.
    pub offline: usize,
    /// The number of logs that wait for a check, after a sign of damage.
    pub unchecked: usize,
    pub damaged_segments: usize,
    /// The topics in which a transaction is open in a partition that this node leads.
    pub in_transactions: Vec<&'v str>,
    pub tiering_problems: Vec<String>,
}

impl ReplicaSurvey<'_> {
    /// Looks at each replica once, because most of the time passes until it is in the processor's cache. Takes no lock
    /// of a log.
    pub fn of<'v>(view: &'v View, store: &RemoteStore) -> ReplicaSurvey<'v> {
        let mut tiering_problems = tier_runtime::status::problems(view, store);
        tiering_problems.extend(tier_runtime::status::topic_without_remote_log(view));
        let mut survey = ReplicaSurvey { tiering_problems, ..ReplicaSurvey::default() };
        for topic in view.topics() {
            survey.offline += topic.partitions.iter().filter(|one| matches!(one, HostedPartition::Offline)).count();
            let mut is_held = false;
            for open in topic.open_partitions() {
                survey.unchecked += usize::from(open.awaits_check());
                survey.damaged_segments += open.reader().damaged_segments();
                is_held |= open.is_led_here() && open.reader().has_open_transaction(open.high_watermark().offset);
            }
            survey.in_transactions.extend(is_held.then_some(&*topic.name));
        }
        survey
    }
}
