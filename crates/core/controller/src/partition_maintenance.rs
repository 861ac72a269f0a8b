//! The changes that the active controller makes by itself, to keep partitions available and their leaders balanced.

mod leader_failback;
mod min_isr_increase;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use metadata::decide::{
    AlterPartitions, BalanceLeaders, ElectLeaders, ElectionReason, ElectionType, PartitionToElect, RaiseReplication,
};
use metadata::{Image, LogEnd, MetadataOp, Record, Reply, topic_growth};
use record::BrokerId;

use crate::partition_maintenance::leader_failback::PreferredLeaderFailback;

/// The time between two checks of the cluster metadata. A check without changes in between costs nothing.
const PAUSE: Duration = Duration::from_secs(1);
/// The largest number of leaders that one change elects.
const ELECTIONS_MAX: usize = 1000;
/// The largest number of partitions of one topic that get more replicas at the same time.
const RAISES_MAX: usize = 16;
/// The largest number of partitions of all users' topics that get more replicas at the same time.
const GROWING_MAX: usize = 64;

/// The settings of the changes that a controller makes by itself.
#[derive(Debug, Clone, Default)]
pub struct PartitionMaintenanceOptions {
    /// The time between two searches for partitions whose leader isn't the preferred replica; `None` to leave these as
    /// they are.
    pub balance_interval: Option<Duration>,
    /// `true` if a broker that was away gets its leaderships back within seconds, instead of at the next search.
    pub returns_leaders: bool,
    /// `true` if other replicas take over from a node that is silent for two seconds, instead of at the end of its
    /// session.
    pub suspects_silent: bool,
    /// The topics that get more replicas as brokers join, each with the number of replicas that its partitions shall
    /// have.
    pub raised: Vec<(Arc<str>, usize)>,
    /// `true` if the settings of the node let topics get `min.insync.replicas=2` with their third replica.
    pub chooses_min_in_sync: bool,
    /// The configs `ottla.balance*` among the settings of the node at its startup.
    pub balancer_configs: BTreeMap<String, String>,
}

/// The changes that the active controller makes by itself.
#[derive(Debug)]
pub struct PartitionMaintenance {
    options: PartitionMaintenanceOptions,
    due: VecDeque<MetadataOp>,
    next_tick: Duration,
    next_balance: Duration,
    /// The end of the metadata log at the latest check.
    seen: Option<LogEnd>,
    failback: PreferredLeaderFailback,
    /// The brokers that lacked leaderships at the latest check, because they were away.
    awaiting_failback: BTreeSet<BrokerId>,
}

impl PartitionMaintenance {
    pub fn new(options: PartitionMaintenanceOptions) -> PartitionMaintenance {
        PartitionMaintenance {
            options,
            due: VecDeque::new(),
            next_tick: Duration::ZERO,
            next_balance: Duration::ZERO,
            seen: None,
            failback: PreferredLeaderFailback::default(),
            awaiting_failback: BTreeSet::new(),
        }
    }

    /// Takes note of which brokers are in service. Controllers that aren't active do this, too.
    pub fn observe(&mut self, image: &Image, suspects: &[BrokerId], now: Duration) {
        self.failback.observe(image, suspects, now);
    }

    /// Takes note of the changes of in-sync replicas that a leader requests. A leader that leaves them can't write.
    pub fn note_alterations(&mut self, request: &AlterPartitions, now: Duration) {
        if request.partitions.iter().any(|change| change.isr.iter().all(|(id, _)| *id != request.broker)) {
            self.failback.resigned(request.broker, now);
        }
    }

    /// Returns whether [`PartitionMaintenance::next`] may have a change.
    pub fn is_due(&self, now: Duration) -> bool {
        !self.due.is_empty() || now >= self.next_tick
    }

    /// Begins the work of a new active controller. Brokers that were fenced with the old one get time to return before
    /// leaderships move.
    pub fn begin(&mut self, now: Duration) {
        self.due.clear();
        self.failback.mark_all_for_failback();
        (self.seen, self.next_tick) = (None, now + PAUSE);
        self.next_balance = now + self.options.balance_interval.unwrap_or_default();
    }

    /// Returns the next change to decide on, from the cluster metadata `image`; `None` if there is none at the moment.
    pub fn next(&mut self, image: &Image, now: Duration) -> Option<MetadataOp> {
        if self.due.is_empty() && now >= self.next_tick {
            self.next_tick = now + PAUSE;
            self.tick(image, now);
        }
        self.due.pop_front().filter(|change| !self.is_outdated(change, image))
    }

    /// Returns whether `change` would add a third replica without `min.insync.replicas`, because a broker has come
    /// since the latest check. The next check plans both.
    fn is_outdated(&self, change: &MetadataOp, image: &Image) -> bool {
        let MetadataOp::RaiseReplication(raise) = change else { return false };
        self.options.chooses_min_in_sync
            && self.seen != Some(image.end())
            && min_isr_increase::before_raise(image, &raise.topic, raise.factor).is_some()
    }

    fn tick(&mut self, image: &Image, now: Duration) {
        // A single broker leads everything that it can lead.
        if image.brokers().nth(1).is_none() {
            return;
        }
        let balance =
            |imbalance| MetadataOp::BalanceLeaders(BalanceLeaders { imbalance, elections_max: ELECTIONS_MAX });
        let is_new = self.seen != Some(image.end());
        if is_new {
            self.seen = Some(image.end());
            // First, because these partitions are unavailable. A change of a config may have allowed an election.
            self.due.push_back(balance(ElectionReason::NoLeader));
            let raised = self.options.raised.iter().filter(|_| self.options.chooses_min_in_sync);
            // Before the replicas are added: afterwards nothing shows that the topic has just grown.
            self.due.extend(raised.filter_map(|(topic, factor)| min_isr_increase::before_raise(image, topic, *factor)));
            let raise = |(topic, factor): &(Arc<str>, usize)| {
                MetadataOp::RaiseReplication(RaiseReplication {
                    topic: Arc::clone(topic),
                    factor: *factor,
                    moves_max: RAISES_MAX,
                })
            };
            self.due.extend(self.options.raised.iter().map(raise));
            self.due.extend(topic_growth::growing_topics(image).next().map(|_| MetadataOp::GrowTopics(GROWING_MAX)));
        }
        if let Some(interval) = self.options.balance_interval.filter(|_| now >= self.next_balance) {
            self.next_balance = now + interval;
            self.awaiting_failback.clear();
            // Only steady brokers get leaderships, so that one which fails again and again doesn't take its partitions
            // down each time.
            self.prefer(image, &self.failback.steady(now).collect());
        } else if self.options.returns_leaders {
            let is_ottla = |id: &BrokerId| image.broker(*id).is_some_and(|broker| broker.is_ottla());
            let awaiting_failback: BTreeSet<BrokerId> = self.failback.awaiting_failback(now).filter(is_ottla).collect();
            if awaiting_failback.is_empty() {
                self.awaiting_failback.clear();
            } else if is_new || awaiting_failback != self.awaiting_failback {
                self.awaiting_failback = self.prefer(image, &awaiting_failback);
                awaiting_failback.difference(&self.awaiting_failback).for_each(|id| self.failback.settle(*id));
            }
        }
    }

    /// Elects `brokers` where they are the preferred replica and in sync. Returns those of them that don't lead all
    /// partitions yet which prefer them.
    fn prefer(&mut self, image: &Image, brokers: &BTreeSet<BrokerId>) -> BTreeSet<BrokerId> {
        let (mut lacking, mut elections) = (BTreeSet::new(), Vec::new());
        for topic in image.topics().iter() {
            for (index, partition) in topic.partitions() {
                let is_lacking = |id: &&BrokerId| brokers.contains(id) && partition.leader != Some(**id);
                let Some(preferred) = partition.replicas.first().filter(is_lacking) else { continue };
                lacking.insert(*preferred);
                // A preferred replica that isn't in sync yet stays lacking, and a later check elects it.
                if partition.leader.is_some() && partition.isr.contains(preferred) {
                    elections.push(PartitionToElect { topic: Arc::clone(&topic.name), index });
                }
            }
        }
        let elect = |some: &[PartitionToElect]| {
            MetadataOp::ElectLeaders(ElectLeaders {
                logs: Default::default(),
                election_type: ElectionType::Preferred,
                partitions: Some(some.to_vec()),
            })
        };
        self.due.extend(elections.chunks(ELECTIONS_MAX).map(elect));
        lacking
    }

    /// Returns the records that follow from `records`, which were decided from `image`, for topics that grow.
    pub fn consequences(&self, image: &Image, records: &[Record]) -> Vec<Record> {
        topic_growth::consequences(image, records, self.options.chooses_min_in_sync)
    }

    /// Takes the reply to a change. One that was too large for a single batch continues.
    pub fn decided(&mut self, intent: MetadataOp, reply: &Reply) {
        if *reply == Reply::BalanceLeaders(true) {
            self.due.push_front(intent);
        }
    }
}

#[cfg(test)]
mod tests {
    use metadata::ConfigResource;
    use metadata::decide::ProposedIsrChange;
    use metadata::records::{ConfigRecord, PartitionRecord, RegisterBrokerRecord, TopicRecord};
    use record::{LeaderEpoch, Offset, PartitionIndex, Uuid};

    use super::*;

    /// Returns a cluster of `brokers`, in which the topic `t` has one replica.
    fn cluster(brokers: i32) -> Image {
        let (topic_id, replicas) = (Uuid([7; 16]), vec![BrokerId(1)]);
        let broker = |id| RegisterBrokerRecord { broker_id: BrokerId(id), fenced: false, ..Default::default() }.into();
        let mut records: Vec<Record> = (1..=brokers).map(broker).collect();
        records.extend([
            TopicRecord { name: "t".into(), topic_id }.into(),
            PartitionRecord { topic_id, isr: replicas.clone(), replicas, ..Default::default() }.into(),
            ConfigRecord::new(&ConfigResource::DefaultBroker, "min.insync.replicas", Some("1".into())).into(),
        ]);
        let end = LogEnd { offset: Offset(brokers.into()), epoch: LeaderEpoch(1) };
        Image::restore(Uuid([1; 16]), end, &records).unwrap()
    }

    #[test]
    fn a_leader_that_resigns_gets_no_leadership_back_for_five_minutes() {
        let (image, broker, at) = (cluster(2), BrokerId(1), Duration::from_secs);
        let request = |isr: &[i32]| {
            let change = ProposedIsrChange {
                topic_id: Uuid([7; 16]),
                index: PartitionIndex(0),
                leader_epoch: LeaderEpoch(0),
                partition_epoch: 0,
                isr: isr.iter().map(|id| (BrokerId(*id), -1)).collect(),
                leader_recovery_state: 0,
            };
            AlterPartitions { broker, broker_epoch: 0, partitions: vec![change] }
        };
        let mut maintenance = PartitionMaintenance::new(PartitionMaintenanceOptions::default());
        maintenance.observe(&image, &[], at(0));
        maintenance.failback.settle(broker);
        maintenance.note_alterations(&request(&[1, 2]), at(10));
        assert!(maintenance.failback.steady(at(10)).any(|id| id == broker));
        maintenance.note_alterations(&request(&[2]), at(10));
        maintenance.observe(&image, &[], at(11));
        assert_eq!(maintenance.failback.steady(at(309)).collect::<Vec<_>>(), [BrokerId(2)]);
        assert!(maintenance.failback.awaiting_failback(at(310)).any(|id| id == broker));
    }

    #[test]
    fn a_broker_that_comes_after_a_look_adds_no_third_replica_before_the_config() {
        let raised = vec![("t".into(), 3)];
        let options = PartitionMaintenanceOptions { raised, chooses_min_in_sync: true, ..Default::default() };
        let mut maintenance = PartitionMaintenance::new(options);
        assert!(matches!(maintenance.next(&cluster(2), Duration::ZERO), Some(MetadataOp::BalanceLeaders(_))));
        let grown = cluster(3);
        assert!(maintenance.next(&grown, Duration::ZERO).is_none());
        let planned: Vec<_> = std::iter::from_fn(|| maintenance.next(&grown, PAUSE)).collect();
        assert!(matches!(planned[..], [_, MetadataOp::AlterConfigs(_), MetadataOp::RaiseReplication(_)]));
    }
}
