//! Reads configuration files and settings of topics with known keys, odd values and damaged bytes. Each is used or
//! refused with a reason.

use std::collections::BTreeMap;

use testkit::Random;
use testkit::fuzz::{Run, mutate};

use crate::definition::key::ConfigKeyInfo;
use crate::file_format::properties;
use crate::keys;
use crate::keys::topic;
use crate::settings::Config;
use crate::settings::topic::TopicConfig;
use crate::sources::StartupConfigSources;

/// Values at the limits of the types that keys have, and values of the keys with a syntax of their own.
const VALUES: [&str; 32] = [
    "",
    "0",
    "1",
    "-1",
    "-2",
    "32767",
    "2147483647",
    "-2147483648",
    "9223372036854775807",
    "-9223372036854775808",
    "0.5",
    "1e308",
    "NaN",
    "true",
    "false",
    ",",
    "a,b,,a",
    "compact,delete",
    "broker,controller",
    "0:1,1:*",
    "localhost:9093",
    "1@localhost:9093,2@[::1]:65535",
    "PLAINTEXT://:9092,CONTROLLER://[::1]:9093",
    "CONTROLLER:SSL,PLAINTEXT:SASL_SSL",
    "SCRAM-SHA-512,PLAIN,OAUTHBEARER",
    "User:a;User:b",
    "127.0.0.1:5,[::1]:0",
    "RULE:^CN=(.*)$/$1/L,DEFAULT",
    "${env:HOME}",
    "file:///keys.json",
    "\\u00e4\\\n  continued",
    "Bücher",
];

/// Returns a value for a key: its default, or one of [`VALUES`].
fn value(random: &mut Random, key: &ConfigKeyInfo) -> &'static str {
    key.default.filter(|_| random.below(2) == 0).unwrap_or_else(|| random.pick(&VALUES))
}

#[test]
fn damaged_configuration_files_are_used_or_refused() {
    let cases = testkit::slice_or_full(3_000, 30_000);
    let (run, keys) = (Run::new("configuration files", cases), keys::all().map(|key| key.info()).collect::<Vec<_>>());
    let mut used = 0;
    for mut case in run.each() {
        let mut random = Random::new(case.seed);
        let mut bytes = Vec::new();
        for _ in 0..=random.index(4) {
            let key = &keys[random.index(keys.len())];
            let prefix = random.pick(&["", "", "", "", "listener.name.plaintext.", "listener.name.controller.plain."]);
            bytes.extend(format!("{prefix}{}={}\n", key.name, value(&mut random, key)).bytes());
        }
        if random.below(2) == 0 {
            bytes = mutate(&mut random, &bytes);
        }
        case.note("server.properties", &bytes);
        let file = |text| StartupConfigSources {
            file: Some(("server.properties".to_owned(), text)),
            ..StartupConfigSources::default()
        };
        match properties::decode("server.properties", &bytes).and_then(|text| Config::load(&file(text))) {
            Ok(_) => used += 1,
            Err(error) => assert!(!error.to_string().is_empty()),
        }
    }
    assert!(run.cases() < 1_000 || (run.cases() / 10..run.cases()).contains(&used), "{used} files were used");
}

#[test]
fn odd_settings_of_topics_are_used_or_refused() {
    let run = Run::new("settings of topics", testkit::slice_or_full(3_000, 200_000));
    let mut used = 0;
    for mut case in run.each() {
        let mut random = Random::new(case.seed);
        let mut settings = BTreeMap::new();
        for _ in 0..=random.index(4) {
            let key = &topic::KEYS[random.index(topic::KEYS.len())].info;
            settings.insert(key.name, value(&mut random, key));
        }
        case.note(format!("{settings:?}"), b"");
        if topic::check(&settings).is_ok() {
            let (config, ignored) = TopicConfig::default().with_stored(settings);
            assert_eq!(ignored, [], "accepted settings are obeyed");
            assert!(config.log_config().segment_bytes > 0);
            used += 1;
        }
    }
    assert!(run.cases() < 1_000 || (run.cases() / 10..run.cases()).contains(&used), "{used} settings were used");
}
