//! Decides on the lifecycle of brokers: their registration, fencing, controlled stop and removal.

use std::collections::HashSet;
use std::sync::Arc;

use record::{BrokerId, Uuid};

use crate::decide::broker_epoch::check_epoch;
use crate::decide::decision::ControllerDecision;
use crate::decide::leadership::elections::RestartedBrokerLogState;
use crate::decide::leadership::partition_change;
use crate::decide::leadership::partition_change::{PartitionChangeRules, TopicReplicationDefaults};
use crate::decide::leadership::{elections, eligible_leaders, quorum_loss_recovery};
use crate::decide::tiering;
use crate::features::{METADATA_VERSION, UPGRADE_STEP, is_too_old};
use crate::records::{
    BrokerRegistrationChangeRecord, ConfigRecord, Endpoint, FeatureRange, RegisterBrokerRecord, RemovedLogDirsRecord,
    UnregisterBrokerRecord,
};
use crate::rollback::{self, AppliedPosition};
use crate::{Broker, ConfigResource, Image, Record, Refusal, reserved_directory_ids};

/// A request to register a broker that has started.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RegisterBroker {
    pub id: BrokerId,
    /// The id of the cluster to which the broker belongs.
    pub cluster_id: Uuid,
    /// A random id that the broker's process chose at its start, by which a restart is noticed.
    pub incarnation: Uuid,
    /// The listeners of the broker, with the addresses that clients and other nodes connect to.
    pub endpoints: Vec<Endpoint>,
    /// The features that the broker supports, with their levels.
    pub features: Vec<FeatureRange>,
    /// The ids of the broker's working log directories (KIP-858).
    pub log_dirs: Vec<Uuid>,
    /// The epoch of the broker's last registration if its last process shut down gracefully; otherwise -1 (KIP-966).
    pub previous_epoch: i64,
    /// The epoch of the last registration that all log directories have noted, however its process stopped; otherwise
    /// -1.
    pub continued_epoch: i64,
    /// The position up to which the broker's last process has applied the metadata; `None` if unknown.
    pub applied: Option<Box<AppliedPosition>>,
    /// The present time if the metadata lacks changes that the broker has seen. The controller fills this in.
    pub rollback_noticed_ms: Option<i64>,
    /// The rack of the broker (`broker.rack`); `None` if not configured.
    pub rack: Option<Arc<str>>,
    /// `true` if the process that registered the broker id before has ended: its session has expired, or it had locked
    /// the directories that this process has now.
    pub previous_is_gone: bool,
    /// `true` if another node of the cluster, which is only a controller, has the id.
    pub is_other_controller: bool,
}

/// The epoch of a broker's registration, which rises with each one. Requests with an earlier epoch are refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BrokerEpoch(pub i64);

/// A request to permit a broker that has caught up to lead partitions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UnfenceBroker {
    /// The id of the broker that may lead partitions from now on.
    pub id: BrokerId,
    /// The epoch that the broker received when it registered. The request is refused if the broker has registered again
    /// since.
    pub epoch: i64,
}

/// A request to fence a broker that has stopped or whose session has expired.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FenceBroker {
    pub id: BrokerId,
    /// The epoch that the broker received when it registered. The request is refused if the broker has registered again
    /// since.
    pub epoch: i64,
}

/// A request to take the leaderships from a broker that is about to stop. It may stop when the other brokers know of
/// that.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ShutDownBroker {
    /// The id of the broker that is about to stop.
    pub id: BrokerId,
    /// The epoch that the broker received when it registered. The request is refused if the broker has registered again
    /// since.
    pub epoch: i64,
}

/// A request to remove a broker from the cluster. The broker must not hold partitions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UnregisterBroker {
    /// The id of the broker to remove.
    pub id: BrokerId,
}

/// Registers a broker, which is fenced at first. A new process loses the leaderships of the previous one, and if that
/// did not shut down gracefully, its replicas are no longer eligible leaders (KIP-966). If the same process registers
/// again, it keeps its epoch, and nothing changes unless its listeners or other properties have.
///
/// The epoch is the offset of the registration's record. Each offset is the base of at most one batch that counts, so
/// every registration has a different epoch.
pub(crate) fn register(
    image: &Image,
    defaults: &TopicReplicationDefaults,
    intent: &RegisterBroker,
) -> Result<ControllerDecision<BrokerEpoch>, Refusal> {
    check_identity(image, intent)?;
    check_log_dirs(image, intent)?;
    check_features(image, intent)?;
    tiering::check_broker(image, &intent.features)?;
    crate::mirror_rules::check_broker(image, &intent.features)?;
    let mut record = RegisterBrokerRecord {
        broker_id: intent.id,
        incarnation_id: intent.incarnation,
        broker_epoch: image.end().offset.0,
        end_points: intent.endpoints.clone(),
        features: intent.features.clone(),
        rack: intent.rack.clone(),
        log_dirs: intent.log_dirs.clone(),
        ..Default::default()
    };
    match image.broker(intent.id).filter(|known| known.incarnation == intent.incarnation) {
        Some(known) => {
            // The process repeats a request whose response was lost, so it keeps its epoch and its state.
            (record.broker_epoch, record.fenced) = (known.epoch, known.fenced);
            record.in_controlled_shutdown = known.in_controlled_shutdown;
            (record.was_unfenced, record.is_rolled_back) = (known.fenced && known.has_served, known.is_rolled_back);
            record.cordoned_log_dirs.clone_from(&known.cordoned_log_dirs);
            let reply = BrokerEpoch(known.epoch);
            let records = if Broker::from(&record) == **known { Vec::new() } else { vec![record.into()] };
            Ok(ControllerDecision { records, reply })
        }
        None => {
            let reply = BrokerEpoch(record.broker_epoch);
            record.is_rolled_back = image.broker(intent.id).is_some_and(|known| is_rolled_back(image, known, intent));
            // In the same batch, so that no partition has a second replica before the feature is on.
            let mut records = eligible_leaders::with_second_broker(image, defaults, &record);
            records.push(Record::RegisterBroker(record));
            let rules = || PartitionChangeRules::new(image, defaults);
            let restart = image.broker(intent.id).map(|known| restart(known, intent));
            // A broker that was never registered has no records to lose.
            let restart =
                restart.unwrap_or(RestartedBrokerLogState { is_clean: true, ..RestartedBrokerLogState::default() });
            let of_restart = elections::after_restart(rules(), image, intent.id, restart);
            // Without a position, a later epoch proves no rollback: the node may have run alone on an old backup.
            let last_epoch = intent.previous_epoch.max(intent.continued_epoch);
            if intent.rollback_noticed_ms.is_some()
                || image.broker(intent.id).is_some_and(|known| last_epoch > known.epoch)
            {
                let mark = intent.rollback_noticed_ms.filter(|_| !rollback::is_pending(image)).map(rollback::mark);
                records.extend(quorum_loss_recovery::after_rollback(&rules(), intent.id, mark, of_restart));
            } else {
                records.extend(of_restart);
            }
            Ok(ControllerDecision { records, reply })
        }
    }
}

/// Returns whether the log directories in `intent` are older than the process `known`, or than one before it.
fn is_rolled_back(image: &Image, known: &Broker, intent: &RegisterBroker) -> bool {
    // A broker notes its epoch before it serves, but only beside other brokers, and not if it is one of Apache Kafka.
    let has_noted = known.is_ottla() && image.brokers().nth(1).is_some();
    match known.has_served {
        true => has_noted && (0..known.epoch).contains(&intent.continued_epoch),
        // The last process may have died before it acted on this knowledge.
        false => known.is_rolled_back,
    }
}

fn restart(known: &Broker, intent: &RegisterBroker) -> RestartedBrokerLogState {
    let kept = known.log_dirs.iter().filter(|dir| intent.log_dirs.contains(dir)).count();
    RestartedBrokerLogState {
        // Only a clean shutdown stores the epoch. After a crash the unflushed records may be gone (KIP-966).
        is_clean: known.epoch == intent.previous_epoch,
        is_continued: known.epoch == intent.continued_epoch && kept == known.log_dirs.len(),
        is_emptied: kept == 0 && !known.log_dirs.is_empty(),
    }
}

fn check_identity(image: &Image, intent: &RegisterBroker) -> Result<(), Refusal> {
    if intent.cluster_id != image.cluster_id() {
        return Err(Refusal::InconsistentClusterId { expected: image.cluster_id(), given: intent.cluster_id });
    }
    if intent.is_other_controller {
        return Err(Refusal::IdOfController(intent.id));
    }
    // A process that shut down gracefully has left its epoch behind.
    let is_gone = |known: &Broker| intent.previous_is_gone || intent.previous_epoch == known.epoch;
    match image.broker(intent.id) {
        // Two running processes with one id would take the registration from each other (KIP-631).
        Some(known) if known.incarnation != intent.incarnation && !is_gone(known) => {
            Err(Refusal::DuplicateBrokerRegistration(intent.id))
        }
        _ if intent.endpoints.is_empty() => {
            let text =
                format!("Broker {} has no listeners, so neither clients nor other brokers could reach it", intent.id);
            Err(Refusal::InvalidRegistration(text))
        }
        _ => Ok(()),
    }
}

/// Checks the ids of the log directories as Apache Kafka does (KIP-858).
fn check_log_dirs(image: &Image, intent: &RegisterBroker) -> Result<(), Refusal> {
    let refuse = |text: &str| Err(Refusal::InvalidRegistration(text.to_owned()));
    let distinct: HashSet<&Uuid> = intent.log_dirs.iter().collect();
    if intent.log_dirs.is_empty() {
        return refuse("No directories specified in request");
    }
    if intent.log_dirs.iter().any(|id| reserved_directory_ids::is_reserved(*id)) {
        return refuse("Reserved directory ID in request");
    }
    if distinct.len() != intent.log_dirs.len() {
        return refuse("Duplicate directory ID in request");
    }
    if let Some(dir) = intent.log_dirs.iter().find(|dir| image.is_removed_log_dir(**dir)) {
        return refuse(&format!("Directory {dir} belongs to a broker that was removed"));
    }
    // A directory id that another broker has shows a copied data directory.
    for other in image.brokers().filter(|other| other.id != intent.id) {
        if let Some(dir) = other.log_dirs.iter().find(|dir| distinct.contains(dir)) {
            return refuse(&format!("Broker {} is already registered with directory {dir}", other.id));
        }
    }
    Ok(())
}

/// Checks that the broker supports the levels of all features that the cluster has (KIP-584).
fn check_features(image: &Image, intent: &RegisterBroker) -> Result<(), Refusal> {
    if !intent.features.iter().any(|range| &*range.name == METADATA_VERSION) {
        let text = format!("Request features do not contain '{METADATA_VERSION}'");
        return Err(Refusal::InvalidRegistration(text));
    }
    if is_too_old(&intent.features) {
        let text = format!("node {} runs a release before 0.41.0: {UPGRADE_STEP}", intent.id);
        return Err(Refusal::UnsupportedVersion(text));
    }
    // Features that the cluster does not use have level 0.
    let unused = intent.features.iter().map(|range| (&range.name, image.feature(&range.name)));
    let unused = unused.filter(|(name, level)| *level == 0 && &***name != METADATA_VERSION);
    for (name, level) in image.features().chain(unused) {
        let range = intent.features.iter().find(|range| range.name == *name);
        if !range.map_or(level == 0, |range| range.contains(level)) {
            let (min, max) = range.map_or((0, 0), |range| (range.min_supported_version, range.max_supported_version));
            return Err(Refusal::UnsupportedVersion(format!(
                "Unable to register because the broker does not support finalized version {level} of {name}. The broker \
                 wants a version between {min} and {max}, inclusive."
            )));
        }
    }
    Ok(())
}

/// Permits a broker to lead partitions. The broker becomes the leader of partitions that have none and whose in-sync
/// replicas include it.
pub(crate) fn unfence(
    image: &Image,
    defaults: &TopicReplicationDefaults,
    intent: &UnfenceBroker,
) -> Result<ControllerDecision<()>, Refusal> {
    let broker = check_epoch(image, intent.id, intent.epoch)?;
    let mut records = Vec::new();
    if broker.fenced {
        records.push(change(broker, |change| change.fenced = BrokerRegistrationChangeRecord::UNFENCE));
        // In the same batch, so that its partitions don't wait for another decision.
        records.extend(elections::after_unfencing(PartitionChangeRules::new(image, defaults), image, intent.id));
    }
    Ok(ControllerDecision { records, reply: () })
}

/// Fences a broker, so that it leads no partitions. The broker also leaves the in-sync replicas of every partition that
/// has others.
pub(crate) fn fence(
    image: &Image,
    defaults: &TopicReplicationDefaults,
    intent: &FenceBroker,
) -> Result<ControllerDecision<()>, Refusal> {
    let broker = check_epoch(image, intent.id, intent.epoch)?;
    let mut records = Vec::new();
    if !broker.fenced {
        records.push(change(broker, |change| change.fenced = BrokerRegistrationChangeRecord::FENCE));
        // In the same batch, so that no image has a fenced broker as a leader.
        records.extend(elections::after_fencing(PartitionChangeRules::new(image, defaults), image, intent.id));
    }
    Ok(ControllerDecision { records, reply: () })
}

/// Moves the leaderships of a broker that is about to stop to other brokers, and gives it no new ones. A repeated
/// request changes nothing.
pub(crate) fn shut_down(
    image: &Image,
    defaults: &TopicReplicationDefaults,
    intent: &ShutDownBroker,
) -> Result<ControllerDecision<()>, Refusal> {
    let broker = check_epoch(image, intent.id, intent.epoch)?;
    let mut records = Vec::new();
    if !broker.in_controlled_shutdown {
        records.push(change(broker, |change| change.in_controlled_shutdown = 1));
    }
    // The broker stays unfenced, so that clients can reach it until they know the new leaders.
    records.extend(elections::after_fencing(PartitionChangeRules::new(image, defaults), image, intent.id));
    Ok(ControllerDecision { records, reply: () })
}

/// Removes a broker that holds no partitions. Apache Kafka also removes others, whose partitions then lack a replica.
pub(crate) fn unregister(image: &Image, intent: &UnregisterBroker) -> Result<ControllerDecision<()>, Refusal> {
    let id = intent.id;
    let broker = image.broker(id).ok_or(Refusal::BrokerIdNotRegistered(id))?;
    let mut held = partition_change::partitions(image).filter(|known| known.partition.replicas.contains(&id));
    if let Some(first) = held.next() {
        return Err(Refusal::PolicyViolation(format!(
            "broker {id} still has {} partition(s), such as {}-{}: move them to other brokers or delete them first",
            held.count() + 1,
            first.topic.name,
            first.index
        )));
    }
    // The cordon of a drain must not pass to the next node with this id.
    const CORDONED: &str = "cordoned.log.dirs";
    let cordon = image.broker_configs(id).and_then(|configs| configs.value(CORDONED));
    let uncordon = cordon.map(|_| ConfigRecord::new(&ConfigResource::Broker(id), CORDONED, None).into());
    let record = UnregisterBrokerRecord { broker_id: id, broker_epoch: broker.epoch };
    // A broker that still runs registers again, and one of Apache Kafka may do so after a restart, as it would there.
    let is_final = broker.fenced && broker.is_ottla();
    let shut_out = is_final.then(|| RemovedLogDirsRecord { log_dirs: broker.log_dirs.to_vec() }.into());
    Ok(ControllerDecision { records: uncordon.into_iter().chain([record.into()]).chain(shut_out).collect(), reply: () })
}

/// Returns the record that changes the registration of `broker` as `set` says.
pub(crate) fn change(broker: &Broker, set: impl FnOnce(&mut BrokerRegistrationChangeRecord)) -> Record {
    let mut record =
        BrokerRegistrationChangeRecord { broker_id: broker.id, broker_epoch: broker.epoch, ..Default::default() };
    set(&mut record);
    record.into()
}

#[cfg(test)]
mod tests;
