//! Tests that the listed values and sources of configs follow Kafka's rules of precedence.

use metadata::Image;
use metadata::records::{ConfigRecord, TopicRecord};
use metadata::{ConfigResource, LogEnd, Record};
use record::Uuid;

use super::*;
use crate::StartupConfigSources;

fn config(file: &str) -> Config {
    let file = Some(("server.properties".to_owned(), file.to_owned()));
    Config::load(&StartupConfigSources { file, ..StartupConfigSources::default() }).unwrap().config
}

/// Returns cluster metadata with a topic `t` and with `configs`, each as resource, key and value.
fn image(configs: &[(ConfigResource, &str, &str)]) -> Image {
    let mut records = vec![Record::from(TopicRecord { name: "t".into(), topic_id: Uuid([1; 16]) })];
    records.extend(
        configs
            .iter()
            .map(|(resource, key, value)| Record::Config(ConfigRecord::new(resource, *key, Some((*value).into())))),
    );
    Image::restore(Uuid::ZERO, LogEnd::START, &records).unwrap()
}

fn topic() -> ConfigResource {
    ConfigResource::Topic("t".into())
}

fn broker(config: &Config) -> ConfigResource {
    ConfigResource::Broker(config.node_id)
}

/// Returns the config `name` as a text: `value: SOURCE name=value, SOURCE name=value`.
fn line(described: &[DescribedConfig<'_>], name: &str) -> String {
    let found = described.iter().find(|described| described.name == name).unwrap();
    let text = |value: &Option<Cow<'_, str>>| value.as_deref().unwrap_or("null").to_owned();
    let sources = found.synonyms.iter().map(|from| format!("{:?} {}={}", from.source, from.name, text(&from.value)));
    let sources: Vec<_> = sources.collect();
    assert!(found.synonyms.first().is_none_or(|first| first.source == found.source));
    format!("{}: {}", text(&found.value), sources.join(", "))
}

fn of_topic(config: &Config, image: &Image, name: &str) -> String {
    line(&ConfigLayers::new(config, image).topic(&image.topic("t").unwrap().configs, |_| true), name)
}

#[test]
fn setting_a_topics_key_to_its_default_changes_nothing() {
    for info in topic::KEYS.iter().map(|key| key.info) {
        let Some(default) = info.default else { continue };
        let with = config("").topic_defaults.with([(info.name, Some(default))]);
        let mut expected = config("").topic_defaults;
        // An operator who sets this delay wants deleted topics to go after it, as in Kafka.
        if info.name == "file.delete.delay.ms" {
            expected.deleted_topic_delay = expected.file_delete_delay;
        }
        assert_eq!(with.as_ref(), Ok(&expected), "{}={default}", info.name);
    }
}

#[test]
fn a_broker_lists_the_keys_that_kafka_lists_and_hides_secrets() {
    let (config, image) = (config(""), image(&[]));
    let described = ConfigLayers::new(&config, &image).broker();
    assert_eq!(described.len(), 350, "the number of keys that Apache Kafka 4.4.0 lists");
    let password = described.iter().find(|described| described.name == "ssl.key.password").unwrap();
    assert!(password.is_sensitive() && password.value.is_none());
    assert!(described.iter().all(|described| !described.doc.is_empty()));
    assert_eq!(line(&described, "log.retention.ms"), "null: ");
    assert_eq!(line(&described, "log.dirs"), "null: ");
    assert_eq!(line(&described, "offsets.topic.num.partitions"), "50: Default offsets.topic.num.partitions=50");
}

#[test]
fn both_keys_of_the_node_id_have_its_value() {
    let (config, image) = (config("broker.id=7\n"), image(&[]));
    let described = ConfigLayers::new(&config, &image).broker();
    assert_eq!(line(&described, "node.id"), "7: StaticBroker node.id=7, Default node.id=1");
    assert_eq!(line(&described, "broker.id"), "7: StaticBroker broker.id=7, Default broker.id=-1");
}

#[test]
fn values_are_listed_in_their_normal_form() {
    let (config, image) = (config(""), image(&[(topic(), "preallocate", "TRUE"), (topic(), "retention.ms", " 7 ")]));
    assert!(of_topic(&config, &image, "preallocate").starts_with("true: "));
    assert!(of_topic(&config, &image, "retention.ms").starts_with("7: "));
}

#[test]
fn groups_and_subscriptions_list_their_own_values_before_the_brokers() {
    let config = config("group.share.session.timeout.ms=50000\n");
    let image = image(&[
        (ConfigResource::Group("g".into()), "consumer.session.timeout.ms", "46000"),
        (ConfigResource::Group("g".into()), "ottla.share.retry.backoff.ms", "100"),
        (ConfigResource::ClientMetrics("m".into()), "interval.ms", "100"),
    ]);
    let layers = ConfigLayers::new(&config, &image);
    let group = layers.group("g");
    assert_eq!((group.len(), layers.group("other").len()), (22, 21), "keys of Ottla are listed only if set");
    assert_eq!(
        line(&group, "consumer.session.timeout.ms"),
        "46000: DynamicGroup consumer.session.timeout.ms=46000, Default group.consumer.session.timeout.ms=45000"
    );
    assert_eq!(
        line(&group, "share.session.timeout.ms"),
        "50000: StaticBroker group.share.session.timeout.ms=50000, Default group.share.session.timeout.ms=45000"
    );
    assert_eq!(line(&group, "share.auto.offset.reset"), "latest: Default share.auto.offset.reset=latest");
    assert_eq!(line(&layers.client_metrics("m"), "interval.ms"), "100: DynamicClientMetrics interval.ms=100");
    assert_eq!(line(&layers.client_metrics("other"), "interval.ms"), "300000: ");
}

#[test]
fn without_settings_the_default_is_the_only_source() {
    let (config, image) = (config(""), image(&[]));
    assert_eq!(of_topic(&config, &image, "segment.bytes"), "1073741824: Default log.segment.bytes=1073741824");
    // As in Kafka, the default belongs to a synonym (log.retention.hours), and the list begins with the key itself.
    assert_eq!(of_topic(&config, &image, "retention.ms"), "604800000: ");
    assert_eq!(of_topic(&config, &image, "remote.storage.enable"), "false: ");
}

#[test]
fn sources_are_listed_by_precedence() {
    let config = config("log.segment.bytes=2000000\n");
    let layers = [
        (ConfigResource::DefaultBroker, "log.segment.bytes", "3000000"),
        (broker(&config), "log.segment.bytes", "4000000"),
        (topic(), "segment.bytes", "5000000"),
    ];
    let tail = "StaticBroker log.segment.bytes=2000000, Default log.segment.bytes=1073741824";
    assert_eq!(of_topic(&config, &image(&[]), "segment.bytes"), format!("2000000: {tail}"));
    let tail = format!("DynamicDefaultBroker log.segment.bytes=3000000, {tail}");
    assert_eq!(of_topic(&config, &image(&layers[..1]), "segment.bytes"), format!("3000000: {tail}"));
    let tail = format!("DynamicBroker log.segment.bytes=4000000, {tail}");
    assert_eq!(of_topic(&config, &image(&layers[..2]), "segment.bytes"), format!("4000000: {tail}"));
    let tail = format!("DynamicTopic segment.bytes=5000000, {tail}");
    assert_eq!(of_topic(&config, &image(&layers), "segment.bytes"), format!("5000000: {tail}"));
}

#[test]
fn configs_of_other_brokers_are_ignored() {
    let config = config("");
    let other = ConfigResource::Broker(record::BrokerId(config.node_id.0 + 1));
    let image = image(&[(other, "log.segment.bytes", "4000000")]);
    assert!(of_topic(&config, &image, "segment.bytes").starts_with("1073741824: "));
}

#[test]
fn synonyms_are_listed_from_the_key_itself_on() {
    let (config, image) = (
        config(""),
        image(&[(topic(), "retention.ms", "1000000"), (ConfigResource::DefaultBroker, "log.retention.ms", "3600000")]),
    );
    assert_eq!(
        of_topic(&config, &image, "retention.ms"),
        "1000000: DynamicTopic retention.ms=1000000, DynamicDefaultBroker log.retention.ms=3600000, \
         Default log.retention.hours=168"
    );
}

#[test]
fn values_in_other_units_are_converted_to_milliseconds() {
    assert_eq!(in_millis("24".into(), 3_600_000), "86400000");
    assert_eq!(in_millis("-1".into(), 3_600_000), "-1");
    assert_eq!(in_millis("7".into(), 1), "7");
}

#[test]
fn a_broker_lists_its_settings_and_whether_they_can_change() {
    let config = config("num.partitions=3\nnum.io.threads=8\nno.such.key=s3cret\n");
    let image = image(&[(broker(&config), "log.segment.bytes", "4000000")]);
    let described = ConfigLayers::new(&config, &image).broker();
    assert_eq!(line(&described, "num.partitions"), "3: StaticBroker num.partitions=3, Default num.partitions=1");
    assert_eq!(
        line(&described, "log.segment.bytes"),
        "4000000: DynamicBroker log.segment.bytes=4000000, Default log.segment.bytes=1073741824"
    );
    assert_eq!(line(&described, "num.io.threads"), "8: StaticBroker num.io.threads=8, Default num.io.threads=8");
    assert_eq!(line(&described, "log.retention.hours"), "168: Default log.retention.hours=168");
    let changeable = |name| !described.iter().find(|described| described.name == name).unwrap().read_only;
    assert!(
        changeable("log.segment.bytes")
            && changeable("num.io.threads")
            && !changeable("num.partitions")
            && !changeable("log.retention.hours")
    );
    assert!(described.is_sorted_by_key(|described| described.name));
}

#[test]
fn values_of_unknown_keys_are_hidden() {
    let config = config("my.plugin.password=s3cret\n");
    let image = image(&[]);
    let described = ConfigLayers::new(&config, &image).broker();
    assert_eq!(line(&described, "my.plugin.password"), "null: StaticBroker my.plugin.password=null");
    assert!(described.iter().find(|described| described.name == "my.plugin.password").unwrap().is_sensitive());
}

#[test]
fn the_configs_of_all_brokers_are_those_that_were_set_for_all() {
    let config = config("log.segment.bytes=2000000\n");
    let image = image(&[
        (ConfigResource::DefaultBroker, "log.segment.bytes", "3000000"),
        (broker(&config), "message.max.bytes", "4000"),
    ]);
    let described = ConfigLayers::new(&config, &image).default_broker();
    assert_eq!(described.len(), 1);
    assert_eq!(line(&described, "log.segment.bytes"), "3000000: DynamicDefaultBroker log.segment.bytes=3000000");
}

#[test]
fn a_new_topic_lists_each_value_as_it_was_set() {
    let config = config("log.segment.bytes=2000000\nlog.retention.hours=2\nmin.insync.replicas=1\n");
    let image = image(&[(ConfigResource::DefaultBroker, "log.retention.minutes", "5")]);
    let layers = ConfigLayers::new(&config, &image);
    let own = BTreeMap::from([("retention.bytes".to_owned(), " 5 ".to_owned())]);
    let described = layers.new_topic(&own);
    assert_eq!(described.len(), topic::KEYS.iter().filter(|key| !key.info.internal).count());
    assert!(described.iter().all(|config| !config.read_only && config.kind != Some(ConfigType::Password)));
    for (name, expected) in [
        ("retention.bytes", " 5 : DynamicTopic retention.bytes= 5 "),
        ("segment.bytes", "2000000: StaticBroker segment.bytes=2000000"),
        ("retention.ms", "300000: DynamicDefaultBroker retention.ms=300000"),
        ("cleanup.policy", "delete: Default cleanup.policy=delete"),
    ] {
        assert_eq!(line(&described, name), expected);
    }
}

#[test]
fn configs_of_single_listeners_are_listed_without_their_secrets() {
    let config = config(
        "listeners=OUT://:1\nlistener.security.protocol.map=OUT:SSL\nssl.keystore.location=/all\n\
         listener.name.out.ssl.keystore.location=/own\n",
    );
    let key = "listener.name.out.ssl.keystore.key";
    let image = image(&[
        (broker(&config), "listener.name.out.ssl.keystore.location", "/new"),
        (broker(&config), key, "-----BEGIN PRIVATE KEY-----"),
    ]);
    let described = ConfigLayers::new(&config, &image).broker();
    assert_eq!(
        line(&described, "listener.name.out.ssl.keystore.location"),
        "/new: DynamicBroker listener.name.out.ssl.keystore.location=/new, \
         StaticBroker listener.name.out.ssl.keystore.location=/own, StaticBroker ssl.keystore.location=/all"
    );
    assert_eq!(line(&described, key), format!("null: DynamicBroker {key}=null"));
    assert!(described.iter().find(|described| described.name == key).unwrap().is_sensitive());
}
