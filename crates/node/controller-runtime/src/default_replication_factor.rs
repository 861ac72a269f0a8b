//! The replicas of new topics where the operator has chosen nothing: as many as there are brokers, up to three, of
//! which two must be in sync. Any one node may then fail without the loss of an acknowledged record (ADR 16).

use config::{Config, effective_settings};
use metadata::Image;
use metadata::decide::{AlterConfigs, CreateTopics, NewTopic};
use metadata::topic_growth::{self, SAFE_IN_SYNC};

const FACTOR: &str = "default.replication.factor";
const MIN_IN_SYNC: &str = "min.insync.replicas";
const SAFE_REPLICAS: i16 = topic_growth::SAFE_REPLICAS as i16;

/// Returns `wanted`, or the number of brokers that take new partitions if that is lower; at least 1. Brokers that are
/// down count, so that a topic which is created during a restart has the same number of replicas as the others.
pub fn possible(image: &Image, wanted: i16) -> i16 {
    let brokers = image.brokers().filter(|broker| image.takes_partitions(broker)).count();
    wanted.min(i16::try_from(brokers).unwrap_or(i16::MAX)).max(1)
}

/// Returns `creation` with the defaults for the cluster in `image`, for this node's own controller.
pub fn decided_here(mut creation: CreateTopics, config: &Config, image: &Image) -> CreateTopics {
    if !config.originals.contains_key(FACTOR) {
        creation.defaults.replication_factor = possible(image, SAFE_REPLICAS);
        creation.defaults.grows = true;
    }
    if has_open_min_in_sync(config, image) {
        let default = creation.defaults.replication_factor;
        let is_open = |topic: &NewTopic| topic.configs.iter().all(|(key, _)| key != MIN_IN_SYNC);
        for topic in creation.topics.iter_mut().filter(|topic| has_safe_replicas(topic, default) && is_open(topic)) {
            topic.configs.push((MIN_IN_SYNC.to_owned(), Some(SAFE_IN_SYNC.to_owned())));
        }
    }
    creation
}

/// Returns `creation` for the controller of another node, which chooses the number of replicas unless this node has a
/// setting for it.
pub fn decided_elsewhere(mut creation: CreateTopics, config: &Config) -> CreateTopics {
    if !config.originals.contains_key(FACTOR) {
        creation.defaults.replication_factor = -1;
    }
    creation
}

/// Returns whether nobody has chosen the `min.insync.replicas` that topics without an own value get. The value 1 in the
/// metadata is no choice, because the controller stores one when the second broker joins. Without a stored value, the
/// file of each broker counts, which the controller doesn't know.
fn has_open_min_in_sync(config: &Config, image: &Image) -> bool {
    let for_all = image.default_broker_configs().value(MIN_IN_SYNC);
    let for_this = image.broker_configs(config.node_id).and_then(|configs| configs.value(MIN_IN_SYNC));
    for_all.is_some_and(|value| value.trim().parse() == Ok(1))
        && for_this.is_none()
        && chooses_min_in_sync(config, image)
}

/// Returns whether the settings of this node let the cluster choose `min.insync.replicas`.
pub fn chooses_min_in_sync(config: &Config, image: &Image) -> bool {
    let wants_one = config.originals.contains_key(MIN_IN_SYNC) && config.topic_defaults.min_insync_replicas == 1;
    !wants_one && effective_settings::flag(config, image, AlterConfigs::AUTO_MIN_IN_SYNC).unwrap_or(true)
}

fn has_safe_replicas(topic: &NewTopic, default: i16) -> bool {
    match (topic.assignments.first(), topic.replication_factor) {
        (Some(assignment), _) => assignment.replicas.len() >= SAFE_REPLICAS as usize,
        (None, -1) => default >= SAFE_REPLICAS,
        (None, factor) => factor >= SAFE_REPLICAS,
    }
}

#[cfg(test)]
mod tests {
    use config::StartupConfigSources;
    use metadata::decide::TopicDefaults;
    use metadata::features::bootstrap_records;
    use metadata::records::{ConfigRecord, RegisterBrokerRecord};
    use metadata::{ConfigResource, LogEnd, Record};
    use record::{BrokerId, Uuid};

    use super::*;

    /// Returns the default number of replicas and the own `min.insync.replicas` of a topic that asks for `factor`
    /// replicas. The node has the settings in `file`; the cluster has `brokers` fenced ones and the configs `stored`.
    fn chosen(brokers: i32, file: &str, stored: &[(&str, &str)], factor: i16) -> (i16, Option<String>) {
        let file = Some(("server.properties".to_owned(), file.to_owned()));
        let config = Config::load(&StartupConfigSources { file, ..StartupConfigSources::default() }).unwrap().config;
        let broker = |id| RegisterBrokerRecord { broker_id: BrokerId(id), fenced: true, ..Default::default() }.into();
        let set = |&(key, value): &(&str, &str)| {
            ConfigRecord::new(&ConfigResource::DefaultBroker, key, Some(value.into())).into()
        };
        let records: Vec<Record> = (1..=brokers).map(broker).chain(stored.iter().map(set)).collect();
        let image = Image::restore(Uuid::ZERO, LogEnd::START, &records).unwrap();
        let topic = NewTopic {
            name: "t".to_owned(),
            id: Uuid([1; 16]),
            num_partitions: -1,
            replication_factor: factor,
            assignments: Vec::new(),
            configs: Vec::new(),
        };
        let defaults =
            TopicDefaults { num_partitions: 1, replication_factor: config.default_replication_factor, grows: false };
        let creation = CreateTopics {
            topics: vec![topic],
            validate_only: false,
            unfit: Vec::new(),
            defaults,
            check_configs: |_| Ok(()),
        };
        let mut decided = decided_here(creation, &config, &image);
        (decided.defaults.replication_factor, decided.topics[0].configs.pop().and_then(|(_, value)| value))
    }

    #[test]
    fn a_drained_broker_does_not_count_where_registrations_have_no_cordons() {
        let broker = |id| RegisterBrokerRecord { broker_id: BrokerId(id), ..Default::default() }.into();
        let mut records = bootstrap_records(&[("metadata.version", 29)]);
        records.extend((1..=3).map::<Record, _>(broker));
        let factor = |records: &[Record]| possible(&Image::restore(Uuid::ZERO, LogEnd::START, records).unwrap(), 3);
        assert_eq!(factor(&records), 3);
        let drain = ConfigRecord::new(&ConfigResource::Broker(BrokerId(3)), "cordoned.log.dirs", Some("*".into()));
        records.push(drain.into());
        assert_eq!(factor(&records), 2);
    }

    #[test]
    fn only_keys_that_nobody_has_set_get_safe_values() {
        let (automatic, two) = (&[(MIN_IN_SYNC, "1")][..], Some(SAFE_IN_SYNC));
        for (brokers, file, stored, factor, expected) in [
            (1, "", &[][..], -1, (1, None)),
            (2, "", automatic, -1, (2, None)),
            (3, "", automatic, -1, (3, two)),
            (5, "", automatic, -1, (3, two)),
            (5, "", automatic, 4, (3, two)),
            (5, "", automatic, 2, (3, None)),
            (3, "default.replication.factor=1", automatic, -1, (1, None)),
            (3, "default.replication.factor=3", automatic, -1, (3, two)),
            // A cluster that came from Apache Kafka without eligible leader replicas.
            (3, "", &[], -1, (3, None)),
            (3, "min.insync.replicas=1", automatic, -1, (3, None)),
            (3, "min.insync.replicas=3", &[(MIN_IN_SYNC, "3")], -1, (3, None)),
            // The value in the file is not in force, and must not make the topic less safe than no value.
            (3, "min.insync.replicas=2", automatic, -1, (3, two)),
            (3, "", &[(MIN_IN_SYNC, "1"), (AlterConfigs::AUTO_MIN_IN_SYNC, "false")], -1, (3, None)),
            (3, "ottla.auto.min.insync.replicas=false", automatic, -1, (3, None)),
        ] {
            let (replicas, in_sync) = chosen(brokers, file, stored, factor);
            assert_eq!((replicas, in_sync.as_deref()), expected, "{brokers} brokers, `{file}`, {stored:?}, {factor}");
        }
    }
}
