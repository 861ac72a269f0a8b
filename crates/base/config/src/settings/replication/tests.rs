//! Tests the settings of replication, and the lists of throttled replicas that `kafka-reassign-partitions.sh` sets.

use super::*;
use crate::settings::Config;
use crate::sources::StartupConfigSources;

/// Returns the settings of replication in the configuration file `text`, and the number of warnings.
fn load(text: &str) -> (ReplicationConfig, usize) {
    let file = Some(("server.properties".to_owned(), text.to_owned()));
    let loaded = Config::load(&StartupConfigSources { file, ..StartupConfigSources::default() }).unwrap();
    (loaded.config.replication, loaded.warnings.len())
}

#[test]
fn without_settings_followers_fetch_as_those_of_kafka() {
    assert_eq!(load(""), (ReplicationConfig::default(), 0));
}

#[test]
fn the_wait_of_a_fetch_stays_below_the_times_after_which_a_follower_counts_as_lost() {
    for (file, wait_ms, warnings) in [
        ("replica.fetch.wait.max.ms=200", 200, 0),
        ("replica.fetch.wait.max.ms=-1", 1, 0),
        ("replica.fetch.wait.max.ms=0", 1, 0),
        ("replica.lag.time.max.ms=600", 300, 1),
        ("replica.socket.timeout.ms=100", 50, 1),
        ("replica.socket.timeout.ms=0", 1, 1),
        ("replica.fetch.wait.max.ms=40000", 15_000, 1),
    ] {
        let (replication, warned) = load(file);
        assert_eq!((replication.max_wait.as_millis(), warned), (wait_ms, warnings), "{file}");
    }
}

#[test]
fn throttled_replicas_are_all_or_listed() {
    for (value, partition, broker, is_throttled) in [
        ("", 0, 1, false),
        ("*", 0, 1, true),
        ("0:1,0:2,3:1", 0, 1, true),
        ("0:1, 3:1", 3, 1, true),
        ("0:1,0:2,3:1", 3, 2, false),
        ("0:1,0:2,3:1", 1, 1, false),
    ] {
        let replicas = ThrottledReplicas::parse(value).unwrap();
        assert_eq!(replicas.contains(PartitionIndex(partition), BrokerId(broker)), is_throttled, "{value}");
    }
    assert!(ThrottledReplicas::parse("0").is_err());
}

#[test]
fn consumers_read_from_their_rack_unless_the_selector_is_empty() {
    assert!(load("").0.reads_from_closest);
    assert!(
        load("replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector").0.reads_from_closest
    );
    assert!(!load("replica.selector.class=").0.reads_from_closest);
    let file = Some(("server.properties".to_owned(), "replica.selector.class=com.example.Nearest".to_owned()));
    assert!(Config::load(&StartupConfigSources { file, ..StartupConfigSources::default() }).is_err());
}
