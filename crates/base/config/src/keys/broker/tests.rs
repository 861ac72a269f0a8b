//! Compares the tables of configuration keys with `tests/kafka-4.4.0.txt`, a list of all keys that Apache Kafka 4.4.0
//! wrote.

use std::collections::BTreeMap;

use super::*;
use crate::definition::validator::{ConfigType, ConfigValueValidator};
use crate::keys::{client_metrics, group};

/// The names of the configuration keys with another default than Kafka's: Ottla listens on loopback only, keeps its
/// data below the directory in which it is started, uses all cores, limits connections, memory and the journal of its
/// metadata, and has no Kerberos.
const OWN_DEFAULTS: &[&str] = &[
    "listeners",
    "log.cleaner.dedupe.buffer.size",
    "log.dir",
    "max.connections",
    "max.connections.per.ip",
    "metadata.log.max.record.bytes.between.snapshots",
    "node.id",
    "num.network.threads",
    "num.recovery.threads.per.data.dir",
    "queued.max.request.bytes",
    "sasl.enabled.mechanisms",
    "sasl.mechanism.controller.protocol",
    "sasl.mechanism.inter.broker.protocol",
];

/// The beginning of the names of the configuration keys that only Ottla has.
const OWN: &str = "ottla.";

/// The text that stands for no default in the list of keys that Apache Kafka wrote.
const NO_DEFAULT: &str = "-";

/// Returns the keys that Apache Kafka has for `resource`, each with its type, default and scope, from the list that
/// Kafka wrote.
fn kafkas(resource: &str) -> BTreeMap<&'static str, (String, String, String)> {
    let lines = include_str!("tests/kafka-4.4.0.txt").lines().filter(|line| !line.starts_with('#'));
    let words = lines.map(|line| line.splitn(5, ' ').collect::<Vec<_>>());
    let of_resource = words.filter(|words| words[0] == resource);
    of_resource.map(|words| (words[1], (words[2].to_owned(), words[3].to_owned(), words[4].to_owned()))).collect()
}

/// Returns the type, default and scope of one of Ottla's keys, in the form of the list that Apache Kafka wrote.
fn ours(info: &ConfigKeyInfo) -> (String, String, String) {
    let default = match info.default {
        None => NO_DEFAULT,
        Some("") => "''",
        Some(default) => default,
    };
    let scope = match info.scope {
        ConfigUpdateMode::ReadOnly => "read-only",
        ConfigUpdateMode::PerBroker => "per-broker",
        ConfigUpdateMode::ClusterWide => "cluster-wide",
        ConfigUpdateMode::RunTime => "dynamic",
    };
    let scope = format!("{}{scope}", if info.internal { "internal " } else { "" });
    (info.kind.name().to_owned(), default.to_owned(), scope)
}

fn compare(resource: &str, info: impl Iterator<Item = ConfigKeyInfo>) {
    let ours: BTreeMap<_, _> = info.map(|info| (info.name, ours(&info))).collect();
    let kafkas = kafkas(resource);
    for (name, kafka) in &kafkas {
        assert_eq!(ours.get(name), Some(kafka), "{resource} {name}");
    }
    assert_eq!(ours.keys().collect::<Vec<_>>(), kafkas.keys().collect::<Vec<_>>(), "{resource}");
}

#[test]
fn all_keys_have_kafkas_names_types_defaults_and_scopes() {
    let is_kafkas = |info: &ConfigKeyInfo| info.scope != ConfigUpdateMode::RunTime && !info.name.starts_with(OWN);
    compare("broker", all().map(|key| key.info()).filter(is_kafkas));
    let of_topics =
        topic::KEYS.iter().filter(|key| ![OWN, "confluent."].iter().any(|of| key.info.name.starts_with(of)));
    compare("topic", of_topics.map(|key| ConfigKeyInfo { scope: ConfigUpdateMode::RunTime, ..key.info }));
    compare("group", group::KEYS.iter().map(|key| key.info).filter(|info| !info.name.starts_with(OWN)));
    compare("metrics", client_metrics::KEYS.iter().map(|key| key.info));
}

#[test]
fn only_the_listed_keys_have_other_defaults_than_kafka() {
    let mut own: Vec<_> =
        all().map(|key| key.info()).filter(|info| info.own_default.is_some()).map(|info| info.name).collect();
    own.sort_unstable();
    assert_eq!(own, OWN_DEFAULTS);
    assert!(topic::KEYS.iter().all(|key| key.info.own_default.is_none()));
}

#[test]
fn every_key_refuses_values_of_another_type_or_out_of_bounds() {
    for key in all() {
        let info = key.info();
        let refuses = |value: &str| assert!(info.check(value).is_err(), "{} takes {value:?}", info.name);
        match info.kind {
            ConfigType::Int | ConfigType::Short | ConfigType::Long | ConfigType::Double | ConfigType::Boolean => {
                ["many", ""].map(refuses)
            }
            _ => continue,
        };
        if let ConfigValueValidator::AtLeast(least) | ConfigValueValidator::Between(least, _) = info.valid {
            refuses(&(least - 1).to_string());
            assert!(info.check(&least.to_string()).is_ok(), "{}", info.name);
        }
        if let ConfigValueValidator::Between(_, most) = info.valid {
            refuses(&(most + 1).to_string());
            assert!(info.check(&most.to_string()).is_ok(), "{}", info.name);
        }
    }
}

#[test]
fn every_key_has_a_description() {
    for key in all() {
        let doc = key.doc();
        assert!(doc.ends_with('.') && doc.len() > 10, "{}: {doc}", key.info().name);
    }
}
