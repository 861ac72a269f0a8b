//! Tests that settings are read from files, environment variables and options in the right order of precedence, and
//! that dangerous or contradictory ones are refused.

use super::*;
use crate::settings::authorization::AuthorizerMode;
use crate::settings::interdependent_keys::RawInterdependentSettings;
use crate::settings::listener_addresses::{Endpoint, Listener};

fn load(file: &str, overrides: &[(&str, &str)]) -> Result<LoadedConfig, ConfigError> {
    let overrides = overrides.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
    let file = Some(("server.properties".to_owned(), file.to_owned()));
    Config::load(&StartupConfigSources { file, overrides, ..StartupConfigSources::default() })
}

/// Returns the error text for a configuration file that must be refused.
fn refused(file: &str) -> String {
    load(file, &[]).expect_err("this configuration must be refused").to_string()
}

#[test]
fn without_settings_the_node_listens_on_loopback_only() {
    let config = load("", &[]).unwrap().config;
    let bind = Endpoint { host: "127.0.0.1".to_owned(), port: 9092 };
    assert_eq!(
        config.listeners,
        [Listener { name: "PLAINTEXT".to_owned(), bind, advertised: None, is_encrypted: false, has_sasl: false }]
    );
    assert_eq!(config.log_dirs, [PathBuf::from("./ottla-data")]);
    assert_eq!(config.metadata_dir, PathBuf::from("./ottla-data"));
}

#[test]
fn later_sources_take_precedence() {
    let sources = StartupConfigSources {
        file: Some(("f".to_owned(), "num.partitions=3\nlog.dirs=/a\nlisteners=PLAINTEXT://:1\n".to_owned())),
        overrides: vec![("num.partitions".to_owned(), "7".to_owned())],
        data_dirs: vec![PathBuf::from("/b"), PathBuf::from("/c")],
        listen: Some("[::1]:9093".to_owned()),
        environment: vec![("KAFKA_NUM_PARTITIONS".to_owned(), "5".to_owned())],
        reads_environment: true,
        ..StartupConfigSources::default()
    };
    let config = Config::load(&sources).unwrap().config;
    assert_eq!((config.num_partitions, config.metadata_dir), (7, PathBuf::from("/b")));
    assert_eq!(config.log_dirs, [PathBuf::from("/b"), PathBuf::from("/c")]);
    assert_eq!(config.originals["log.dirs"], "/b,/c");
    assert_eq!(config.listeners[0].bind, Endpoint { host: "::1".to_owned(), port: 9093 });
}

#[test]
fn the_brokers_keys_set_the_defaults_of_topics() {
    let loaded = load("log.segment.bytes=2097152\nmessage.max.bytes=5000\n", &[]).unwrap();
    let defaults = &loaded.config.topic_defaults;
    assert_eq!((defaults.segment_bytes, defaults.max_message_bytes), (2 << 20, 5000));
    let own = defaults.with([("max.message.bytes", Some("9"))]).unwrap();
    assert_eq!((own.segment_bytes, own.max_message_bytes), (2 << 20, 9));
}

#[test]
fn settings_that_would_secure_the_broker_are_refused() {
    for (line, key) in [
        ("listeners=SSL://:1\nssl.engine.factory.class=com.example.Engine", "ssl.engine.factory.class"),
        ("listeners=SASL_SSL://:1\nsasl.login.class=com.example.Login", "sasl.login.class"),
    ] {
        let message = refused(line);
        assert!(message.starts_with(key) && message.contains("not supported"), "{line}: {message}");
    }
}

#[test]
fn the_option_listen_does_not_replace_a_secure_listener() {
    let file = Some(("f".to_owned(), "listeners=SSL://:9093\n".to_owned()));
    let mut sources =
        StartupConfigSources { file, listen: Some("127.0.0.1:9092".to_owned()), ..StartupConfigSources::default() };
    assert!(Config::load(&sources).unwrap_err().to_string().contains("--listen would replace"));
    sources.encrypt = true;
    assert!(Config::load(&sources).unwrap().config.listeners[0].is_encrypted);
}

#[test]
fn errors_and_warnings_contain_no_secrets() {
    assert!(!refused("ssl.keystore.password=hunter2").contains("hunter2"));
    // A secret with several lines whose first ones lack the backslash.
    let loaded = load("delegation.token.secret.key=one\nhunter2\n\"hunter2\";\nMIIhunter2+/==\n", &[]).unwrap();
    assert_eq!(loaded.warnings.len(), 3);
    assert!(!loaded.warnings.join("\n").contains("hunter2"), "{:?}", loaded.warnings);
    assert!(loaded.config.originals.keys().all(|key| !key.contains("hunter2")));
    let secret = load("delegation.token.secret.key=hunter2", &[]).unwrap();
    assert!(!format!("{secret:?}").contains("hunter2"));
}

#[test]
fn errors_describe_the_valid_values() {
    for (line, hint) in [
        ("num.partitions=0", "must be at least 1"),
        ("num.partitions=many", "Not a number of type INT"),
        ("auto.create.topics.enable=yes", "Expected value to be either true or false"),
        ("log.segment.bytes=1024", "must be at least 1048576"),
        ("listeners=9092", "NAME://HOST:PORT"),
        ("listeners=PLAINTEXT://:9092,PLAINTEXT://:9093", "two listeners are named PLAINTEXT"),
        ("listeners=PLAINTEXT://0.0.0.0:9092\nadvertised.listeners=PLAINTEXT://0.0.0.0:9092", "cannot connect"),
        ("advertised.listeners=OUTSIDE://h:1", "no listener has this name"),
        ("listeners=CLIENT://:9092", "map it to PLAINTEXT"),
        ("log.dirs=", "a directory is needed"),
        ("process.roles=janitor", "String must be one of: broker, controller"),
        ("listeners=SASL_SSL://:1\nsasl.enabled.mechanisms=GSSAPI,PLAIN", "SCRAM-SHA-512 in its place"),
        ("max.connections.per.ip.overrides=localhost:5", "no IP address"),
        ("remote.log.storage.system.enable=true\nremote.log.storage.manager.class.name=a.B", "set ottla.tier.url"),
        ("log.retention.hours=0", "must be unlimited (-1) or, greater than or equal to 1"),
    ] {
        let message = refused(line);
        assert!(message.contains(hint), "{line}: {message}");
    }
}

#[test]
fn unknown_keys_and_keys_without_effect_give_warnings() {
    let loaded = load("no.such.key=1\nnum.io.threads=8\n", &[]).unwrap();
    assert_eq!(loaded.warnings.len(), 2);
    assert!(loaded.warnings[0].contains("no.such.key") && loaded.warnings[1].contains("num.io.threads"));
}

#[test]
fn controller_listeners_are_left_out() {
    let file = "listeners=PLAINTEXT://:9092,CONTROLLER://:9093\ncontroller.listener.names=CONTROLLER\n";
    let config = load(file, &[]).unwrap().config;
    assert_eq!(config.listeners.len(), 1);
}

#[test]
fn the_protocol_map_ignores_the_case_of_listener_names() {
    let map = |protocol| format!("listeners=Client://:9092\nlistener.security.protocol.map= client :{protocol}\n");
    assert_eq!(load(&map("PLAINTEXT"), &[]).unwrap().config.listeners[0].name, "CLIENT");
    assert!(!load(&map("PLAINTEXT"), &[]).unwrap().config.listeners[0].is_encrypted);
    assert!(load(&map("SSL"), &[]).unwrap().config.listeners[0].is_encrypted);
    let plaintext = "listeners=PLAINTEXT://:9092\nlistener.security.protocol.map=plaintext:SSL\n";
    assert!(load(plaintext, &[]).unwrap().config.listeners[0].is_encrypted);
}

#[test]
fn settings_of_a_cluster_give_warnings_on_a_single_broker() {
    let loaded = load("controller.socket.timeout.ms=1000\nlog.cleanup.policy=compact\n", &[]).unwrap();
    assert!(loaded.warnings[0].starts_with("controller.socket.timeout.ms has no effect"), "{:?}", loaded.warnings);
}

#[test]
fn each_listener_has_its_own_advertised_address() {
    let file = "listeners=IN://:9092,OUT://:9094\nlistener.security.protocol.map=IN:PLAINTEXT,OUT:PLAINTEXT\n\
                advertised.listeners=IN://kafka:9092,OUT://localhost:9094\n";
    let config = load(file, &[]).unwrap().config;
    let hosts: Vec<_> =
        config.listeners.iter().filter_map(|l| l.advertised.as_ref()).map(|e| e.host.as_str()).collect();
    assert_eq!(hosts, ["kafka", "localhost"]);
}

#[test]
fn blanks_around_keys_and_values_are_ignored() {
    for line in ["ssl.protocol\u{a0}=x", "\u{feff}ssl.protocol=x", "ssl.protocol = x"] {
        assert!(refused(line).starts_with("ssl.protocol=x"), "{line:?}");
    }
    let config = load("num.partitions=3 \t\n", &[(" broker.rack ", " a b\r")]).unwrap().config;
    assert_eq!((config.num_partitions, config.rack.as_deref()), (3, Some("a b")));
    assert_eq!(config.originals["broker.rack"], "a b");
}

#[test]
fn the_option_data_warns_about_the_directories_that_it_replaces() {
    let load = |file: &str| {
        let file = Some(("f".to_owned(), file.to_owned()));
        let sources = StartupConfigSources {
            file,
            data_dirs: vec![PathBuf::from("/b"), PathBuf::from("/c")],
            ..StartupConfigSources::default()
        };
        Config::load(&sources).unwrap().warnings
    };
    assert_eq!(load("log.dirs=/a\n"), ["log.dirs=/a has no effect: --data sets the directories to /b,/c"]);
    assert_eq!(load("log.dir=/b\n"), ["log.dir=/b has no effect: --data sets the directories to /b,/c"]);
    assert_eq!(load("log.dirs=/b, /c\n"), Vec::<String>::new());
}

#[test]
fn the_key_with_the_finest_unit_sets_a_time() {
    let defaults = |file: &str| load(file, &[]).unwrap().config.topic_defaults;
    assert_eq!(defaults("log.retention.minutes=2\nlog.retention.hours=1\n").retention_ms, 120_000);
    assert_eq!(defaults("log.retention.ms=5\nlog.retention.minutes=2\n").retention_ms, 5);
    assert_eq!(defaults("log.retention.hours=-1\n").retention_ms, -1);
    assert_eq!(defaults("log.roll.hours=1\nlog.roll.jitter.hours=2\n").segment_ms, 3_600_000);
    assert_eq!(defaults("log.roll.jitter.hours=2\n").segment_jitter_ms, 7_200_000);
    assert_eq!(defaults("log.flush.scheduler.interval.ms=9\n").flush_ms, 9);
    assert_eq!(defaults("log.flush.scheduler.interval.ms=9\nlog.flush.interval.ms=8\n").flush_ms, 8);
    assert_eq!(defaults("").retention_ms, 604_800_000);
}

#[test]
fn the_option_durable_sets_a_default_that_topics_can_change() {
    let sources = StartupConfigSources { durable: true, ..StartupConfigSources::default() };
    let config = Config::load(&sources).unwrap().config;
    assert!(config.topic_defaults.durability().starts_with("disk (group commit)"));
    assert_eq!(config.topic_defaults.with([("flush.messages", Some("7"))]).unwrap().flush_messages, 7);
    assert_eq!(load("log.flush.interval.messages=1\n", &[]).unwrap().config.topic_defaults.flush_messages, 1);
    assert!(load("", &[]).unwrap().config.topic_defaults.durability().starts_with("page cache"));
}

#[test]
fn defaults_of_groups_must_lie_within_the_bounds_for_single_groups() {
    for (file, key, other) in [
        ("group.consumer.session.timeout.ms=6000", "group.consumer.session.timeout.ms=6000", "min.session"),
        ("group.consumer.heartbeat.interval.ms=15001", "group.consumer.heartbeat.interval.ms=15001", "max.heartbeat"),
        ("group.consumer.max.session.timeout.ms=44999", "group.consumer.max.session.timeout.ms=44999", "min.session"),
        (
            "group.consumer.min.session.timeout.ms=1\ngroup.consumer.session.timeout.ms=5000",
            "group.consumer.heartbeat.interval.ms=5000",
            "less than group.consumer.session.timeout.ms",
        ),
    ] {
        let error = refused(file);
        assert!(error.starts_with(key) && error.contains(other), "{error}");
    }
    let short = "group.consumer.min.session.timeout.ms=6000\ngroup.consumer.session.timeout.ms=6000";
    assert!(load(short, &[]).is_ok());
}

#[test]
fn defaults_of_share_and_streams_groups_outside_of_their_bounds_get_a_warning() {
    for (file, other) in [
        ("group.share.record.lock.duration.ms=2000", "min.record.lock"),
        ("group.share.max.share.sessions=199", "group.share.max.size"),
        ("group.streams.num.standby.replicas=3", "max.standby.replicas"),
    ] {
        let warnings = load(file, &[]).unwrap().warnings;
        assert!(matches!(&warnings[..], [one] if one.starts_with(file) && one.contains(other)), "{warnings:?}");
    }
}

#[test]
fn the_keys_of_share_and_streams_groups_reach_their_settings() {
    let file = "group.share.min.record.lock.duration.ms=1000\ngroup.share.max.record.lock.duration.ms=90000\n\
                group.share.record.lock.duration.ms=2000\nshare.coordinator.state.topic.num.partitions=3\n\
                group.streams.rack.aware.assignment.tags=zone, rack\ngroup.coordinator.rebalance.protocols=classic";
    let LoadedConfig { config, warnings } = load(file, &[]).unwrap();
    assert_eq!(warnings, [""; 0]);
    assert_eq!(config.queues.lock_duration, Duration::from_secs(2));
    assert_eq!(config.queues.lock_duration_bounds, Duration::from_secs(1)..=Duration::from_secs(90));
    assert_eq!(config.share_state.partitions, 3);
    let streams = config.groups.settings.streams;
    assert_eq!((streams.is_served, streams.rack_aware_tags), (false, vec!["zone".into(), "rack".into()]));
}

#[test]
fn both_keys_of_the_node_id_must_agree() {
    let id = |text: &str| load(text, &[]).map(|loaded| loaded.config.node_id.0);
    assert_eq!(id("broker.id=7\nnode.id=7\n").unwrap(), 7);
    assert_eq!(id("node.id=7\nbroker.id=-1\n").unwrap(), 7, "-1 means that the key is not set");
    assert_eq!(id("broker.id=-1\n").unwrap(), 1);
    for text in ["node.id=1\nbroker.id=2\n", "broker.id=2\nnode.id=1\n"] {
        assert!(id(text).unwrap_err().to_string().starts_with("broker.id=2: "), "{text}");
    }
    assert!(id("broker.id=-2\n").is_err());
}

/// Loads the configuration files of Apache Kafka 4.3.1, and the one that Kafka's container image writes from its usual
/// variables.
#[test]
fn ottla_starts_with_the_configuration_files_of_kafka() {
    for (name, text) in [
        ("server", include_str!("tests/stock/server.properties")),
        ("broker", include_str!("tests/stock/broker.properties")),
        ("docker", include_str!("tests/stock/docker.properties")),
        ("controller", include_str!("tests/stock/controller.properties")),
    ] {
        let loaded = load(text, &[]).unwrap_or_else(|error| panic!("{name}: {error}"));
        assert!(!loaded.warnings.iter().any(|warning| warning.contains("unknown")), "{name}: {:?}", loaded.warnings);
        assert_eq!(loaded.config.listeners.len(), usize::from(name != "controller"), "{name}: listeners for clients");
    }
}

#[test]
fn environment_variables_take_precedence_over_the_file() {
    let variables = [("KAFKA_LISTENERS", "INTERNAL://:29092,EXTERNAL://:9092"), ("KAFKA_NUM_PARTITIONS", "4")]
        .into_iter()
        .chain([("KAFKA_LISTENER_SECURITY_PROTOCOL_MAP", "INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT")])
        .chain([("KAFKA_ADVERTISED_LISTENERS", "INTERNAL://broker:29092,EXTERNAL://localhost:9092")]);
    let environment = variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    let file = Some(("f".to_owned(), "num.partitions=3\n".to_owned()));
    let config = Config::load(&StartupConfigSources {
        file,
        environment,
        reads_environment: true,
        ..StartupConfigSources::default()
    })
    .unwrap()
    .config;
    assert_eq!(config.num_partitions, 4);
    let advertised: Vec<_> =
        config.listeners.iter().filter_map(|l| l.advertised.as_ref()).map(ToString::to_string).collect();
    assert_eq!(advertised, ["broker:29092", "localhost:9092"]);
}

#[test]
fn log_dirs_takes_precedence_over_log_dir() {
    let dirs = |file: &str| load(file, &[]).unwrap().config.log_dirs;
    assert_eq!(dirs("log.dirs=/a\nlog.dir=/b\n"), [PathBuf::from("/a")]);
    assert_eq!(dirs("log.dir=/b\nlog.dirs=/a, /c\n"), [PathBuf::from("/a"), PathBuf::from("/c")]);
    assert_eq!(dirs("log.dir=/b\n"), [PathBuf::from("/b")]);
}

#[test]
fn the_metadata_log_is_in_the_first_log_directory_by_default() {
    let dir = |file: &str| load(file, &[]).unwrap().config.metadata_dir;
    assert_eq!(dir("log.dirs=/a,/b\n"), PathBuf::from("/a"));
    assert_eq!(dir("metadata.log.dir=/b\nlog.dirs=/a,/b\n"), PathBuf::from("/b"));
    assert_eq!(dir("metadata.log.dir= /c \nlog.dirs=/a,/b\n"), PathBuf::from("/c"));
    for (value, why) in
        [("/a,/b", "must be one directory"), ("", "a directory is needed"), ("/a,", "a directory is needed")]
    {
        let error = refused(&format!("metadata.log.dir={value}\nlog.dirs=/a,/b\n"));
        assert!(error.contains("metadata.log.dir") && error.contains(why), "{error}");
    }
}

#[test]
fn setting_a_key_to_its_default_changes_nothing() {
    for key in keys::all() {
        let Some(default) = key.default_in_force() else { continue };
        let mut config = Config::default();
        let applied = key.apply(&mut config, &default);
        assert!(applied.is_ok(), "{}={default}: {applied:?}", key.info().name);
        config.resolve_times();
        config.resolve_log_dirs();
        config.listeners = config.unresolved.listeners.resolve().unwrap();
        config.unresolved = RawInterdependentSettings::default();
        // An empty `authorizer.class.name` says more than none.
        config.authorization = AuthorizerMode::default();
        // An operator who sets these times wants nothing to happen earlier.
        config.cluster.times.suspects_silent |= key.info().name == "broker.session.timeout.ms";
        config.cluster.times.awaits_controller |= key.info().name == "initial.broker.registration.timeout.ms";
        config.replication.returns_leaders |= key.info().name == "leader.imbalance.check.interval.seconds";
        config.replication.drops_stuck_followers |= key.info().name == "replica.lag.time.max.ms";
        let mut untouched = Config::default();
        // An operator who sets this delay wants deleted topics to go after it, as in Kafka.
        if key.info().name.ends_with(".delete.delay.ms") {
            untouched.topic_defaults.deleted_topic_delay = untouched.topic_defaults.file_delete_delay;
        }
        untouched.listeners = untouched.unresolved.listeners.resolve().unwrap();
        assert_eq!(format!("{config:?}"), format!("{untouched:?}"), "{}={default}", key.info().name);
    }
}
