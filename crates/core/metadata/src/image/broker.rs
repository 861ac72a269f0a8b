//! The registrations of brokers and controllers.

use std::sync::Arc;

use record::{BrokerId, Uuid};

use crate::records::{BrokerRegistrationChangeRecord, Endpoint, FeatureRange, RegisterBrokerRecord, SecurityProtocol};
use crate::reserved_directory_ids;

/// A registered broker, with its listeners, rack, log directories and epoch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Broker {
    pub id: BrokerId,
    /// The random id that the broker's latest process chose at its start.
    pub incarnation: Uuid,
    /// The epoch of the broker's registration: the offset of its record in the metadata log.
    pub epoch: i64,
    /// `true` if the broker is fenced, which means that it leads no partitions.
    pub fenced: bool,
    /// `true` if the broker is about to stop, so that it gets no leaderships.
    pub in_controlled_shutdown: bool,
    /// The listeners of the broker, with the addresses that clients and other nodes connect to.
    pub endpoints: Vec<Endpoint>,
    /// The features that the broker supports, with their levels.
    pub features: Vec<FeatureRange>,
    /// The rack of the broker (`broker.rack`); `None` if not configured.
    pub rack: Option<Arc<str>>,
    /// The ids of the broker's working log directories; empty if they are unknown.
    pub log_dirs: Vec<Uuid>,
    /// The ids of the log directories that take no new partitions; `None` until the broker has reported them.
    pub cordoned_log_dirs: Option<Vec<Uuid>>,
    /// `true` once the broker has been in service in this epoch.
    pub has_served: bool,
    /// `true` if the broker has registered with disks in an older state than the one in which it last served, as after
    /// the restore of a disk snapshot.
    pub is_rolled_back: bool,
}

impl Broker {
    /// Returns the address of a listener by the listener's name, such as `PLAINTEXT`.
    pub fn endpoint(&self, listener: &str) -> Option<&Endpoint> {
        self.endpoints.iter().find(|endpoint| &*endpoint.listener == listener)
    }

    /// Returns the address at which the broker serves other brokers: that of `listener`, or else of the first listener
    /// with the same protection.
    pub fn endpoint_for_brokers(&self, listener: &str, protocol: SecurityProtocol) -> Option<&Endpoint> {
        self.endpoint(listener).or_else(|| self.endpoints.iter().find(|other| other.security_protocol == protocol))
    }

    /// Returns whether the broker may lead partitions: it is neither fenced nor about to stop.
    pub fn is_active(&self) -> bool {
        !self.fenced && !self.in_controlled_shutdown
    }

    /// Returns whether the broker supports `level` of a feature. Every broker supports level 0, in which the feature is
    /// off, of a feature that it does not know.
    pub fn supports(&self, feature: &str, level: i16) -> bool {
        match self.features.iter().find(|range| &*range.name == feature) {
            Some(range) => range.contains(level),
            None => level == 0,
        }
    }

    /// Returns whether the broker is one of Ottla, and not of Apache Kafka.
    pub fn is_ottla(&self) -> bool {
        crate::features::is_ottla(&self.features)
    }

    /// Returns whether a replica in the log directory with this id works, as far as is known.
    pub fn has_online_dir(&self, id: Uuid) -> bool {
        match id {
            // The directory isn't known yet, which must not keep the replica from leading (KIP-858).
            reserved_directory_ids::MIGRATING | reserved_directory_ids::UNASSIGNED => true,
            reserved_directory_ids::LOST => false,
            _ => self.log_dirs.is_empty() || self.log_dirs.contains(&id),
        }
    }

    /// Returns whether the broker has a log directory that takes new partitions.
    pub(crate) fn has_uncordoned_log_dir(&self) -> bool {
        let cordoned = self.cordoned_log_dirs.as_deref().unwrap_or_default();
        self.log_dirs.is_empty() || self.log_dirs.iter().any(|id| !cordoned.contains(id))
    }

    pub(super) fn change(&mut self, r: &BrokerRegistrationChangeRecord) {
        match r.fenced {
            BrokerRegistrationChangeRecord::FENCE => self.fenced = true,
            BrokerRegistrationChangeRecord::UNFENCE => self.unfence(),
            _ => {}
        }
        // Only a new registration ends a controlled shutdown (KIP-841).
        if r.in_controlled_shutdown != 0 {
            self.in_controlled_shutdown = true;
        }
        // An empty list means "unchanged" in this record (KIP-858).
        if !r.log_dirs.is_empty() {
            self.log_dirs.clone_from(&r.log_dirs);
        }
        if r.cordoned_log_dirs.is_some() {
            self.cordoned_log_dirs.clone_from(&r.cordoned_log_dirs);
        }
    }

    pub(super) fn unfence(&mut self) {
        (self.fenced, self.has_served) = (false, true);
    }

    pub(crate) fn record(&self) -> RegisterBrokerRecord {
        RegisterBrokerRecord {
            broker_id: self.id,
            is_migrating_zk_broker: false,
            incarnation_id: self.incarnation,
            broker_epoch: self.epoch,
            end_points: self.endpoints.clone(),
            features: self.features.clone(),
            rack: self.rack.clone(),
            fenced: self.fenced,
            in_controlled_shutdown: self.in_controlled_shutdown,
            log_dirs: self.log_dirs.clone(),
            cordoned_log_dirs: self.cordoned_log_dirs.clone(),
            was_unfenced: self.fenced && self.has_served,
            is_rolled_back: self.is_rolled_back,
        }
    }
}

impl From<&RegisterBrokerRecord> for Broker {
    fn from(r: &RegisterBrokerRecord) -> Broker {
        Broker {
            id: r.broker_id,
            incarnation: r.incarnation_id,
            epoch: r.broker_epoch,
            fenced: r.fenced,
            in_controlled_shutdown: r.in_controlled_shutdown,
            endpoints: r.end_points.clone(),
            features: r.features.clone(),
            rack: r.rack.clone(),
            log_dirs: r.log_dirs.clone(),
            cordoned_log_dirs: r.cordoned_log_dirs.clone(),
            has_served: !r.fenced || r.was_unfenced,
            is_rolled_back: r.is_rolled_back,
        }
    }
}
