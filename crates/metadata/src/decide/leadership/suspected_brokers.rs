//! Decides on the partitions of suspects: brokers that have probably failed, although their sessions have not expired.
//!
//! A suspicion may be wrong, so it changes only what another replica can take over without a loss. The broker isn't
//! fenced: clients still find the partitions that stay with it.

use record::BrokerId;

use super::alter_partitions::AlterPartitions;
use super::partition_change::{
    PartitionChangeRules, PartitionRef, TargetPartitionState, TopicReplicationDefaults, partitions, without,
};
use crate::decide::decision::ControllerDecision;
use crate::records::PartitionChangeRecord;
use crate::{Image, Record};

/// A broker epoch that no registration has.
const NO_REGISTRATION: i64 = i64::MIN;

/// A decision of the controller to let other replicas take over from brokers that have probably failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplaceSuspectedBrokers {
    /// The brokers that have probably failed.
    pub suspects: Vec<BrokerId>,
}

/// Takes the suspects out of the in-sync replicas of each partition that has another replica in sync, and elects such a
/// replica where a suspect leads. Returns the number of changed partitions.
pub(crate) fn decide(
    image: &Image,
    defaults: &TopicReplicationDefaults,
    intent: &ReplaceSuspectedBrokers,
) -> ControllerDecision<usize> {
    let rules = PartitionChangeRules::new(image, defaults);
    let changes = partitions(image).filter_map(|known| without_suspects(&rules, known, &intent.suspects));
    let records: Vec<Record> = changes.map(Record::from).collect();
    ControllerDecision { reply: records.len(), records }
}

fn without_suspects(
    rules: &PartitionChangeRules<'_>,
    known: PartitionRef<'_>,
    suspects: &[BrokerId],
) -> Option<PartitionChangeRecord> {
    let partition = known.partition;
    if !partition.isr.iter().any(|id| suspects.contains(id)) {
        return None;
    }
    let others = without(&partition.isr, suspects);
    let change = rules
        .change(known, TargetPartitionState { isr: others.clone(), ..TargetPartitionState::present(partition) })?;
    let next = partition.after(&change);
    // A suspicion may be wrong, so it must cost neither records nor the only leader.
    let is_clean = next.leader.is_some_and(|leader| others.contains(&leader));
    // New eligible leaders show that too few replicas would stay in sync. Producers gain nothing if a follower leaves
    // then.
    let helps = next.leader != partition.leader || next.elr().len() <= partition.elr().len();
    (is_clean && helps).then_some(change)
}

impl AlterPartitions {
    /// Marks the replicas on `suspects` as not eligible, unless they are in sync already. A leader doesn't know of the
    /// suspicion, and may take a follower for alive because of its last fetch.
    pub fn bar(&mut self, image: &Image, suspects: &[BrokerId]) {
        for wanted in &mut self.partitions {
            let partition = image.topic_by_id(wanted.topic_id).and_then(|topic| topic.partition(wanted.index));
            let joins = |id: &BrokerId| partition.is_some_and(|partition| !partition.isr.contains(id));
            for (_, epoch) in wanted.isr.iter_mut().filter(|(id, _)| suspects.contains(id) && joins(id)) {
                // The leader then gets INELIGIBLE_REPLICA, as for a broker that has restarted (KIP-903).
                *epoch = NO_REGISTRATION;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use record::{LeaderEpoch, PartitionIndex};

    use super::*;
    use crate::Refusal;
    use crate::decide::leadership::alter_partitions::{self, ProposedIsrChange};
    use crate::testing::{add_described, brokers, committed, described, ids, uuid, with_elr};

    const DEFAULTS: TopicReplicationDefaults =
        TopicReplicationDefaults { node: BrokerId::NONE, unclean_leader_election: true, min_insync_replicas: 2 };

    #[test]
    fn only_partitions_with_another_replica_in_sync_change_and_never_uncleanly() {
        for (before, suspects, expected) in [
            ("on 1,2,3 isr 1,2,3 leader 1", &[1][..], "on 1,2,3 isr 2,3 leader 2 @5/10"),
            ("on 1,2,3 isr 1,2,3 leader 2", &[1], "on 1,2,3 isr 2,3 leader 2 @4/10"),
            ("on 1,2,3 isr 1,2,3 leader 1", &[1, 2], "on 1,2,3 isr 3 leader 3 elr 1,2 @5/10"),
            ("on 1,2,3 isr 1,2 leader 1", &[1], "on 1,2,3 isr 2 leader 2 elr 1 @5/10"),
            ("on 1,2,3 isr 1,2 leader 2", &[1], "on 1,2,3 isr 1,2 leader 2 @4/9"),
            ("on 1,2,3 isr 1,2 leader 1", &[1, 2], "on 1,2,3 isr 1,2 leader 1 @4/9"),
            ("on 1,2,3 isr 1 leader 1 elr 2", &[1], "on 1,2,3 isr 1 leader 1 elr 2 @4/9"),
            ("on 1,4,3 isr 1,4 leader 1", &[1], "on 1,4,3 isr 1,4 leader 1 @4/9"),
            ("on 1 isr 1 leader 1", &[1], "on 1 isr 1 leader 1 @4/9"),
        ] {
            let mut image = with_elr(&brokers(&[1, 2, 3], &[4]));
            add_described(&mut image, &[before]);
            let decision = decide(&image, &DEFAULTS, &ReplaceSuspectedBrokers { suspects: ids(suspects) });
            let image = if decision.records.is_empty() { image } else { committed(&image, &decision) };
            let partition = image.topic("t").unwrap().partition(PartitionIndex(0)).unwrap();
            assert_eq!(described(partition), expected, "{before}, suspects {suspects:?}");
            assert!(image.broker(BrokerId(1)).unwrap().is_active());
        }
    }

    #[test]
    fn a_suspect_may_stay_in_sync_but_not_become_so() {
        let mut image = brokers(&[1, 2, 3], &[]);
        add_described(&mut image, &["on 1,2,3 isr 1,2 leader 1", "on 1,2,3 isr 1,3 leader 1"]);
        let wanted = |index| ProposedIsrChange {
            topic_id: uuid(50),
            index: PartitionIndex(index),
            leader_epoch: LeaderEpoch(4),
            partition_epoch: 9,
            isr: [1, 2, 3].map(|id| (BrokerId(id), i64::from(id) + 100)).to_vec(),
            leader_recovery_state: 0,
        };
        let mut intent =
            AlterPartitions { broker: BrokerId(1), broker_epoch: 101, partitions: vec![wanted(0), wanted(1)] };
        intent.bar(&image, &[BrokerId(3)]);
        let results = alter_partitions::decide(&image, &DEFAULTS, &intent).unwrap().reply;
        assert_eq!(results[0], Err(Refusal::IneligibleReplica(BrokerId(3))));
        assert!(results[1].is_ok(), "{results:?}");
    }
}
