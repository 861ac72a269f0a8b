//! Whatever brokers and clients request, in any order, the metadata keeps the invariants of KIP-966, and no committed
//! record is lost by a clean election.

use std::collections::BTreeSet;

use proptest::prelude::*;
use record::{BrokerId, PartitionIndex, Uuid};

use super::*;
use crate::records::FeatureRange;
use crate::testing::{DEFAULTS, add_described, after, image, uuid};
use crate::{Endpoint, Partition};

const BROKERS: i32 = 4;
const ELR: &str = "eligible.leader.replicas.version";

/// A cluster of which the test knows more than its controller: the replicas that have all committed records.
struct Cluster {
    image: Image,
    defaults: TopicReplicationDefaults,
    has_elr: bool,
    /// For each partition, the brokers whose replica has all committed records.
    complete: Vec<BTreeSet<BrokerId>>,
    processes: u8,
}

/// An event, whose numbers choose the broker, the partition and the details.
type Event = (u8, u8, u8, u8);

impl Cluster {
    fn new(has_elr: bool, min_insync_replicas: u32, unclean_leader_election: bool) -> Cluster {
        let defaults = TopicReplicationDefaults { min_insync_replicas, unclean_leader_election, ..DEFAULTS };
        let mut cluster = Cluster { image: image(&[]), defaults, has_elr, complete: Vec::new(), processes: 0 };
        for id in 0..BROKERS {
            let registered = cluster.registration(id, true);
            cluster.commit(&registered);
            let epoch = cluster.epoch(id);
            cluster.commit(&MetadataOp::UnfenceBroker(UnfenceBroker { id: BrokerId(id), epoch }));
        }
        assert_eq!(cluster.image.feature(ELR), i16::from(has_elr));
        let texts = ["on 0,1,2 isr 0,1,2 leader 0", "on 1,2 isr 1,2 leader 1", "on 3 isr 3 leader 3"];
        add_described(&mut cluster.image, &texts);
        cluster.complete = cluster.partitions().iter().map(|one| one.isr.iter().copied().collect()).collect();
        cluster
    }

    fn partitions(&self) -> &[Partition] {
        self.image.topic("t").map_or(&[], |topic| &topic.partitions)
    }

    fn epoch(&self, id: i32) -> i64 {
        self.image.broker(BrokerId(id)).map_or(-1, |broker| broker.epoch)
    }

    fn registration(&mut self, id: i32, stopped_gracefully: bool) -> MetadataOp {
        self.processes += 1;
        let range = |name: &str, max_supported_version| FeatureRange {
            name: name.into(),
            min_supported_version: 0,
            max_supported_version,
        };
        MetadataOp::RegisterBroker(RegisterBroker {
            id: BrokerId(id),
            cluster_id: self.image.cluster_id(),
            incarnation: uuid(self.processes),
            endpoints: vec![Endpoint { listener: "PLAINTEXT".into(), host: "a".into(), port: 1, ..Default::default() }],
            features: vec![range("metadata.version", 30), range(ELR, i16::from(self.has_elr))],
            log_dirs: vec![directory(id, 0), directory(id, 1)],
            previous_epoch: if stopped_gracefully { self.epoch(id) } else { -1 },
            rack: None,
            continued_epoch: -1,
            applied: None,
            rollback_noticed_ms: None,
            previous_is_gone: true,
            is_other_controller: false,
        })
    }

    /// Returns the request that an event stands for.
    fn intent(&mut self, event: Event) -> MetadataOp {
        let (kind, broker, partition, bits) = event;
        let id = i32::from(broker) % BROKERS;
        let (broker, epoch) = (BrokerId(id), self.epoch(id));
        let index = PartitionIndex(i32::from(partition) % self.partitions().len() as i32);
        let chosen = |id: &BrokerId| bits >> id.0 & 1 == 1;
        let (topic, topic_id): (std::sync::Arc<str>, _) = ("t".into(), uuid(50));
        let reassign = |replicas| {
            let partitions = vec![Reassignment { topic: "t".into(), index, replicas }];
            MetadataOp::ReassignReplicas(ReassignReplicas {
                partitions,
                may_change_factor: true,
                chooses_factor: false,
            })
        };
        match kind % 12 {
            0 => MetadataOp::FenceBroker(FenceBroker { id: broker, epoch }),
            1 | 2 => MetadataOp::UnfenceBroker(UnfenceBroker { id: broker, epoch }),
            3 => self.registration(id, bits % 2 == 0),
            4 => MetadataOp::ShutDownBroker(ShutDownBroker { id: broker, epoch }),
            5 | 6 => self.alteration(index, chosen),
            7 => {
                let mut replicas: Vec<BrokerId> = (0..BROKERS).map(BrokerId).filter(chosen).collect();
                let first = usize::from(bits >> 4) % replicas.len().max(1);
                replicas.rotate_left(first);
                reassign(Some(replicas))
            }
            8 => reassign(None),
            9 => {
                let election_type = if bits % 4 == 0 { ElectionType::Unclean } else { ElectionType::Preferred };
                MetadataOp::ElectLeaders(ElectLeaders {
                    election_type,
                    partitions: Some(vec![PartitionToElect { topic, index }]),
                    logs: ReplicaLogs::new(),
                })
            }
            10 if bits % 2 == 0 => {
                let offline = vec![directory(id, bits / 2 % 2)];
                MetadataOp::ReportLogDirs(ReportLogDirs { broker, broker_epoch: epoch, offline, cordoned: None })
            }
            10 => {
                let assignments = vec![DirAssignment { topic_id, index, directory: directory(id, bits / 2 % 2) }];
                MetadataOp::AssignReplicasToDirs(AssignReplicasToDirs { broker, broker_epoch: epoch, assignments })
            }
            _ if bits % 2 == 0 => MetadataOp::RaiseReplication(RaiseReplication { topic, factor: 3, moves_max: 2 }),
            _ => {
                let imbalance = if bits % 4 == 1 { ElectionReason::NoLeader } else { ElectionReason::OtherLeader };
                MetadataOp::BalanceLeaders(BalanceLeaders { imbalance, elections_max: 2 })
            }
        }
    }

    /// Returns the request of a partition's leader for itself and the `chosen` replicas as in-sync ones.
    fn alteration(&self, index: PartitionIndex, chosen: impl Fn(&BrokerId) -> bool) -> MetadataOp {
        let partition = &self.partitions()[index.0 as usize];
        let leader = partition.leader.unwrap_or(BrokerId(0));
        let members = partition.replicas.iter().filter(|id| **id == leader || chosen(id));
        let alteration = ProposedIsrChange {
            topic_id: uuid(50),
            index,
            leader_epoch: partition.leader_epoch,
            partition_epoch: partition.partition_epoch,
            isr: members.map(|id| (*id, self.epoch(id.0))).collect(),
            leader_recovery_state: 0,
        };
        let broker_epoch = self.epoch(leader.0);
        MetadataOp::AlterPartitions(AlterPartitions { broker: leader, broker_epoch, partitions: vec![alteration] })
    }

    /// Decides and commits. Before, a broker that crashed loses records, and proposed replicas have caught up.
    fn commit(&mut self, intent: &MetadataOp) {
        let Ok(decision) = decide(&self.image, &self.defaults, intent) else { return };
        match intent {
            MetadataOp::RegisterBroker(registration) if registration.previous_epoch == -1 => {
                let partitions = self.image.topic("t").map_or(&[][..], |topic| &topic.partitions);
                for (partition, complete) in partitions.iter().zip(&mut self.complete) {
                    if partition.replicas.len() > 1 {
                        complete.remove(&registration.id);
                    }
                }
            }
            MetadataOp::AlterPartitions(alteration) if !decision.records.is_empty() => {
                let wanted = &alteration.partitions[0];
                self.complete[wanted.index.0 as usize].extend(wanted.isr.iter().map(|(id, _)| *id));
            }
            _ => {}
        }
        let unclean: Vec<_> = unclean_elections(&self.image, &decision.records).map(|one| one.index).collect();
        let before = std::mem::take(&mut self.image);
        self.image = after(&before, decision.records);
        for index in 0..self.complete.len() {
            let is_unclean = unclean.contains(&PartitionIndex(index as i32));
            self.check(&before.topic("t").unwrap().partitions[index], index, is_unclean);
        }
    }

    /// Asserts the invariants of a partition that was `before`, and lets its leader commit records if it can.
    fn check(&mut self, before: &Partition, index: usize, is_unclean: bool) {
        let partition = self.partitions()[index].clone();
        let state = crate::testing::described(&partition);
        let is_within = |list: &[BrokerId]| {
            let distinct: BTreeSet<_> = list.iter().collect();
            distinct.len() == list.len() && list.iter().all(|id| partition.replicas.contains(id))
        };
        let (isr, elr) = (&*partition.isr, partition.elr());
        assert!(!partition.replicas.is_empty() && is_within(&partition.replicas), "{state}");
        assert!(is_within(isr) && is_within(elr) && elr.iter().all(|id| !isr.contains(id)), "{state}");
        assert!(is_within(&[partition.adding_replicas(), partition.removing_replicas()].concat()), "{state}");
        let enough = partition.replicas.len().min(self.defaults.min_insync_replicas as usize);
        assert!(if self.has_elr { elr.is_empty() || isr.len() < enough } else { elr.is_empty() && !isr.is_empty() });
        let is_active = |id: &BrokerId| self.image.broker(*id).is_some_and(|broker| broker.is_active());
        let can_lead = |id: &&BrokerId| {
            let directory = partition.directory(**id).unwrap();
            is_active(id) && self.image.broker(**id).unwrap().has_online_dir(directory)
        };
        match &partition.leader {
            Some(leader) => assert!(isr.contains(leader) && is_active(leader), "{state}"),
            None => assert_eq!(if isr.is_empty() { elr } else { isr }.iter().find(can_lead), None, "{state}"),
        }
        let (leader_epochs, epochs) =
            ((before.leader_epoch, partition.leader_epoch), (before.partition_epoch, partition.partition_epoch));
        assert!(if *before == partition { epochs.0 == epochs.1 } else { epochs.0 < epochs.1 }, "{state}");
        assert!(leader_epochs.0 <= leader_epochs.1, "{state}");
        assert!(before.leader == partition.leader || leader_epochs.0 < leader_epochs.1, "{state}");
        let complete = &mut self.complete[index];
        if is_unclean {
            *complete = isr.iter().copied().collect();
        }
        let Some(leader) = partition.leader else { return };
        let is_safe = !self.has_elr || complete.contains(&leader);
        assert!(is_safe, "{state}: the leader lacks committed records, which {complete:?} have");
        complete.extend(isr);
        if isr.len() >= enough {
            // The leader commits records, which only the in-sync replicas have.
            *complete = isr.iter().copied().collect();
        }
    }
}

/// Returns the id of one of the two log directories of a broker.
fn directory(broker: i32, nth: u8) -> Uuid {
    uuid(broker as u8 + 200 + 10 * nth)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::slice_or_full(300, 3_000)))]
    #[test(long)]
    fn no_sequence_of_requests_breaks_the_metadata(
        has_elr: bool,
        min_in_sync in 1u32..4,
        accepts_loss: bool,
        events in prop::collection::vec(any::<Event>(), 1..60),
    ) {
        let mut cluster = Cluster::new(has_elr, min_in_sync, accepts_loss);
        for event in events {
            let intent = cluster.intent(event);
            cluster.commit(&intent);
        }
    }
}
