//! A model of the controller: the metadata of a cluster with one partition.

use std::collections::BTreeMap;
use std::sync::Arc;

use broker::simulated::PartitionKey;
use config::TopicConfig;
use metadata::decide::{AlteredPartition, ProposedIsrChange};
use metadata::features::{LATEST_LEVEL, OTTLA_FEATURE};
use metadata::records::{
    FeatureRange, PartitionRecord, RegisterBrokerRecord, RemoteLogRecord, RemoteStoreRecord, TopicRecord,
};
use metadata::reserved_directory_ids::{LOST, UNASSIGNED};
use metadata::{Image, LogEnd, Record};
use record::{BrokerId, LeaderEpoch, Offset, PartitionIndex, Uuid};
use tier::Place;

pub(crate) const PARTITION: PartitionKey = (Uuid([7; 16]), PartitionIndex(0));
pub(crate) const PLACE: Place = Place { cluster: Uuid([1; 16]), log: PARTITION.0, index: PARTITION.1 };

/// The decisions of the controller. Brokers see a change after [`Controller::publish`].
pub(crate) struct Controller {
    pub(crate) partition: PartitionRecord,
    pub(crate) settings: TopicConfig,
    /// The epochs of the brokers that are not fenced.
    pub(crate) active: BTreeMap<BrokerId, i64>,
    pub(crate) is_deleted: bool,
    pub(crate) remote_log: Option<RemoteLogRecord>,
    pub(crate) store: Option<Uuid>,
    pub(crate) image: Arc<Image>,
}

impl Controller {
    pub(crate) fn new(replicas: Vec<BrokerId>, settings: TopicConfig) -> Controller {
        let (topic_id, leader, isr) = (PARTITION.0, replicas[0], replicas.clone());
        let first = PartitionRecord { leader_epoch: LeaderEpoch(0), partition_epoch: 0, ..Default::default() };
        let remote_log = RemoteLogRecord { id: PLACE.log, topic_id, topic_name: "t".into() };
        Controller {
            partition: PartitionRecord { topic_id, replicas, isr, leader, ..first },
            remote_log: settings.tiering.is_enabled.then_some(remote_log),
            settings,
            active: BTreeMap::new(),
            is_deleted: false,
            store: None,
            image: Arc::default(),
        }
    }

    pub(crate) fn publish(&mut self) {
        let feature =
            FeatureRange { name: OTTLA_FEATURE.into(), min_supported_version: 0, max_supported_version: LATEST_LEVEL };
        let registration = |(&broker_id, &broker_epoch)| {
            let features = vec![feature.clone()];
            RegisterBrokerRecord { broker_id, broker_epoch, features, fenced: false, ..Default::default() }.into()
        };
        let mut records: Vec<Record> = self.active.iter().map(registration).collect();
        if !self.is_deleted {
            records.push(TopicRecord { name: "t".into(), topic_id: PARTITION.0 }.into());
            records.push(self.partition.clone().into());
        }
        records.extend(self.remote_log.clone().map(Record::from));
        records.extend(self.store.map(|id| Record::from(RemoteStoreRecord { id })));
        let end = LogEnd { offset: self.next_offset(), epoch: LeaderEpoch(0) };
        self.image = Arc::new(Image::restore(PLACE.cluster, end, &records).expect("the records fit together"));
    }

    fn next_offset(&self) -> Offset {
        self.image.end().offset + 1
    }

    pub(crate) fn register(&mut self, id: BrokerId) {
        self.active.insert(id, self.next_offset().0);
        self.publish();
    }

    /// Fences a broker. The last replica in sync stays in the ISR, and the partition has no leader then.
    pub(crate) fn fence(&mut self, id: BrokerId) {
        self.active.remove(&id);
        self.take_out(id);
    }

    /// Notes whether the broker `id` reports the directory of its replica as lost (KIP-858).
    pub(crate) fn report_lost(&mut self, id: BrokerId, is_lost: bool) {
        let PartitionRecord { replicas, directories, partition_epoch, isr, leader, .. } = &mut self.partition;
        directories.resize(replicas.len(), UNASSIGNED);
        let directory = &mut directories[replicas.iter().position(|one| *one == id).expect("it has a replica")];
        if (*directory == LOST) == is_lost {
            return;
        }
        (*directory, *partition_epoch) = (if is_lost { LOST } else { UNASSIGNED }, *partition_epoch + 1);
        match is_lost {
            true => self.take_out(id),
            false if *leader == BrokerId::NONE && *isr == [id] => self.elect(id),
            false => self.publish(),
        }
    }

    fn take_out(&mut self, id: BrokerId) {
        if self.partition.isr != [id] {
            self.partition.isr.retain(|other| *other != id);
            self.partition.partition_epoch += 1;
        }
        match self.partition.leader == id {
            true => self.elect(self.partition.isr.iter().copied().find(|other| *other != id).unwrap_or(BrokerId::NONE)),
            false => self.publish(),
        }
    }

    pub(crate) fn elect(&mut self, leader: BrokerId) {
        self.partition.leader = leader;
        self.partition.leader_epoch.0 += 1;
        self.partition.partition_epoch += 1;
        self.publish();
    }

    pub(crate) fn elect_uncleanly(&mut self, leader: BrokerId) {
        self.partition.isr = vec![leader];
        // An only replica must notice its loss without the controller.
        if self.partition.replicas.len() > 1 {
            self.partition.doubtful_election.leader_epoch = LeaderEpoch(self.partition.leader_epoch.0 + 1);
            self.partition.doubtful_election.is_unclean = true;
        }
        self.elect(leader);
    }

    /// Accepts the `change` of a leader that has the newest metadata.
    pub(crate) fn alter(&mut self, change: &ProposedIsrChange) -> AlteredPartition {
        self.partition.isr = change.isr.iter().map(|(id, _)| *id).collect();
        self.partition.partition_epoch += 1;
        self.publish();
        let PartitionRecord { leader, leader_epoch, isr, partition_epoch, .. } = self.partition.clone();
        AlteredPartition { leader: Some(leader), leader_epoch, isr, leader_recovery_state: 0, partition_epoch }
    }
}
