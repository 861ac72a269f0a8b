//! Changes of configs give the expected configs, or are refused with the expected reason.

use record::{BrokerId, Uuid};

use super::*;
use crate::decide::topics::delete_topics;
use crate::decide::{DeleteTopics, TopicSelector};
use crate::testing::{add_described, add_topic, brokers, committed, uuid};

/// Rules for tests with two configs: `size`, a number below 100, and `list`. `size` must not be 13 if `list` contains
/// `unlucky`.
#[derive(Debug)]
struct TestConfigRules;

impl ConfigRules for TestConfigRules {
    fn check(&self, _: &ConfigResource, configs: &BTreeMap<&str, &str>) -> Result<(), ConfigRefusal> {
        for (key, value) in configs {
            match *key {
                "size" if value.parse::<u8>().is_ok_and(|size| size < 100) => {}
                "list" => {}
                _ => return Err(ConfigRefusal::InvalidConfig(format!("{key}={value}"))),
            }
        }
        match (configs.get("size"), configs.get("list")) {
            (Some(&"13"), Some(list)) if list.contains("unlucky") => {
                Err(ConfigRefusal::InvalidConfig("unlucky".to_owned()))
            }
            _ => Ok(()),
        }
    }

    fn list_default(&self, _: &ConfigResource, key: &str) -> Option<&'static str> {
        (key == "list").then_some("x")
    }
}

#[derive(Debug)]
struct NoConfigChecks;

impl ConfigRules for NoConfigChecks {
    fn check(&self, _: &ConfigResource, _: &BTreeMap<&str, &str>) -> Result<(), ConfigRefusal> {
        Ok(())
    }

    fn list_default(&self, _: &ConfigResource, _: &str) -> Option<&'static str> {
        None
    }
}

fn cluster() -> Image {
    let mut image = brokers(&[0], &[]);
    add_topic(&mut image, "a", uuid(50), &[(&[0], &[0], Some(0))]);
    add_topic(&mut image, "b", uuid(51), &[]);
    image
}

fn topic(name: &str) -> ConfigResource {
    ConfigResource::Topic(name.into())
}

fn change(key: &str, operation: ConfigOperation, value: Option<&str>) -> ConfigChange {
    ConfigChange { key: key.to_owned(), operation, value: value.map(str::to_owned) }
}

fn set(key: &str, value: &str) -> ConfigChange {
    change(key, ConfigOperation::Set, Some(value))
}

fn intent(resources: Vec<(ConfigResource, Vec<ConfigChange>)>) -> AlterConfigs {
    let resources =
        resources.into_iter().map(|(resource, changes)| ResourceConfigChanges { resource, changes }).collect();
    AlterConfigs {
        resources,
        replace: false,
        validate_only: false,
        chooses_min_isr: true,
        rules: Arc::new(TestConfigRules),
    }
}

/// Returns the cluster metadata after a valid change of the configs of topic `a`.
fn after(image: &Image, changes: Vec<ConfigChange>) -> Image {
    let decision = decide(image, &intent(vec![(topic("a"), changes)])).unwrap();
    assert_eq!(decision.reply[0].result, Ok(()));
    committed(image, &decision)
}

fn of_a(image: &Image) -> Vec<(String, String)> {
    image.topic("a").unwrap().configs.iter().map(|(key, value)| (key.to_string(), value.to_string())).collect()
}

fn pair(key: &str, value: &str) -> (String, String) {
    (key.to_owned(), value.to_owned())
}

#[test]
fn every_bad_change_has_kafkas_error() {
    use ConfigOperation::{Append, Delete, Set, Subtract, Unknown};
    let table = [
        (topic("a"), vec![set("size", "7")], "done"),
        (topic("a"), vec![change("size", Delete, None)], "done"),
        (topic("a"), vec![change("no such", Delete, None)], "done"),
        (topic("a"), vec![], "done"),
        (topic("a"), vec![set("no such", "1")], "InvalidConfig"),
        (topic("a"), vec![set("size", "100")], "InvalidConfig"),
        (topic("a"), vec![set("size", "13"), set("list", "unlucky")], "InvalidConfig"),
        (topic("a"), vec![set("size", "7"), change("size", Delete, None)], "InvalidRequest"),
        (topic("a"), vec![change("size", Set, None)], "InvalidRequest"),
        (topic("a"), vec![change("list", Append, None)], "InvalidRequest"),
        (topic("a"), vec![change("size", Append, Some("1"))], "InvalidConfig"),
        (topic("a"), vec![change("size", Subtract, Some("1"))], "InvalidConfig"),
        (topic("a"), vec![change("size", Unknown(9), Some("1"))], "InvalidRequest"),
        (topic("none"), vec![set("size", "7")], "UnknownTopicOrPartition"),
        (topic("none"), vec![set("size", "100")], "InvalidConfig"),
        (topic(""), vec![set("size", "7")], "InvalidRequest"),
        (topic("a/b"), vec![set("size", "7")], "InvalidTopic"),
        (ConfigResource::DefaultBroker, vec![set("size", "7")], "done"),
        (ConfigResource::DefaultBroker, vec![set("size", "100")], "InvalidConfig"),
        (ConfigResource::ClientMetrics("m".into()), vec![set("size", "7")], "done"),
        (ConfigResource::ClientMetrics("".into()), vec![set("size", "7")], "InvalidRequest"),
        (ConfigResource::Group("g".into()), vec![set("size", "7")], "done"),
        (ConfigResource::Group("".into()), vec![set("size", "7")], "InvalidRequest"),
        (ConfigResource::Broker(BrokerId(0)), vec![set("size", "7")], "done"),
        (ConfigResource::Broker(BrokerId(9)), vec![set("size", "7")], "BrokerIdNotRegistered"),
    ];
    for (resource, changes, expected) in table {
        let context = format!("{resource:?} {changes:?}");
        let decision = decide(&cluster(), &intent(vec![(resource, changes)])).unwrap();
        let verdict = match &decision.reply[0].result {
            Ok(()) => "done".to_owned(),
            Err(refusal) => format!("{refusal:?}"),
        };
        assert!(verdict.starts_with(expected), "{context}: {verdict}");
        assert!(expected == "done" || decision.records.is_empty(), "{context}");
    }
}

#[test]
fn a_resource_is_changed_whole_or_not_at_all_and_beside_others() {
    let resources =
        vec![(topic("a"), vec![set("list", "y"), set("size", "100")]), (topic("b"), vec![set("size", "1")])];
    let decision = decide(&cluster(), &intent(resources)).unwrap();
    assert!(decision.reply[0].result.is_err() && decision.reply[1].result.is_ok());
    let image = committed(&cluster(), &decision);
    assert_eq!(of_a(&image), []);
    assert_eq!(image.topic("b").unwrap().configs.value("size"), Some("1"));
}

#[test]
fn a_resource_named_twice_is_refused_both_times() {
    let resources = vec![
        (topic("a"), vec![set("size", "1")]),
        (topic("b"), vec![set("size", "1")]),
        (topic("a"), vec![set("list", "y")]),
    ];
    let decision = decide(&cluster(), &intent(resources)).unwrap();
    let results: Vec<_> = decision.reply.iter().map(|altered| altered.result.is_ok()).collect();
    assert_eq!(results, [false, true, false]);
    assert_eq!(of_a(&committed(&cluster(), &decision)), []);
}

#[test]
fn lists_grow_and_shrink_by_parts_from_their_default() {
    use ConfigOperation::{Append, Delete, Subtract};
    let appended = after(&cluster(), vec![change("list", Append, Some("y,x,z,y"))]);
    assert_eq!(of_a(&appended), [pair("list", "x,y,z")]);
    let fewer = after(&appended, vec![change("list", Subtract, Some("x,y,none"))]);
    assert_eq!(of_a(&fewer), [pair("list", "z")]);
    let empty = after(&fewer, vec![change("list", Subtract, Some("z"))]);
    assert_eq!(of_a(&empty), [pair("list", "")]);
    let again = after(&empty, vec![change("list", Append, Some("w"))]);
    assert_eq!(of_a(&again), [pair("list", "w")]);
    assert_eq!(of_a(&after(&again, vec![change("list", Delete, None)])), []);
}

#[test]
fn a_change_is_judged_with_what_is_there() {
    let unlucky = after(&cluster(), vec![set("list", "unlucky")]);
    let refused =
        |image: &Image, changes| decide(image, &intent(vec![(topic("a"), changes)])).unwrap().reply[0].clone();
    assert!(refused(&unlucky, vec![set("size", "13")]).result.is_err());
    assert!(refused(&unlucky, vec![set("size", "13"), set("list", "fine")]).result.is_ok());
}

#[test]
fn what_does_not_change_makes_no_record() {
    let image = after(&cluster(), vec![set("size", "7")]);
    let same = intent(vec![(topic("a"), vec![set("size", "7"), change("list", ConfigOperation::Delete, None)])]);
    assert_eq!(decide(&image, &same).unwrap().records, []);
}

#[test]
fn validating_changes_nothing() {
    let wanted = intent(vec![(topic("a"), vec![set("size", "7")]), (topic("b"), vec![set("size", "100")])]);
    let decision = decide(&cluster(), &AlterConfigs { validate_only: true, ..wanted }).unwrap();
    assert!(decision.reply[0].result.is_ok() && decision.reply[1].result.is_err());
    assert_eq!(decision.records, []);
}

#[test]
fn replacing_returns_the_keys_that_are_not_named_to_their_defaults() {
    let image = after(&cluster(), vec![set("size", "7"), set("list", "y")]);
    let wanted = AlterConfigs { replace: true, ..intent(vec![(topic("a"), vec![set("size", "8")])]) };
    let image = committed(&image, &decide(&image, &wanted).unwrap());
    assert_eq!(of_a(&image), [pair("size", "8")]);
}

#[test]
fn a_deleted_topics_configs_are_not_those_of_the_next_of_its_name() {
    let mut image = after(&cluster(), vec![set("size", "7")]);
    let selector = TopicSelector { name: Some("a".to_owned()), id: Uuid::ZERO };
    image = committed(&image, &delete_topics::decide(&image, &DeleteTopics { topics: vec![selector], keep: None }));
    add_topic(&mut image, "a", uuid(52), &[]);
    assert_eq!(of_a(&image), []);
}

#[test]
fn a_request_of_too_many_changes_is_refused_as_a_whole() {
    let changes = |count: usize| (0..count).map(|i| set(&i.to_string(), "1")).collect();
    let wanted = |count| AlterConfigs { rules: Arc::new(NoConfigChecks), ..intent(vec![(topic("a"), changes(count))]) };
    assert!(decide(&cluster(), &wanted(MAX_CONFIGS_PER_BATCH)).is_ok());
    let refused = decide(&cluster(), &wanted(MAX_CONFIGS_PER_BATCH + 1));
    assert!(matches!(refused, Err(Refusal::PolicyViolation(_))), "{refused:?}");
}

#[test]
fn a_list_does_not_grow_beyond_what_can_be_told() {
    let image = after(&cluster(), vec![set("list", &"x".repeat(20_000))]);
    let append = |len: usize| change("list", ConfigOperation::Append, Some(&"y".repeat(len)));
    let result = |change| {
        let intent = intent(vec![(topic("a"), vec![change])]);
        decide(&image, &intent).unwrap().reply.remove(0).result
    };
    assert_eq!(result(append(CONFIG_BYTES_MAX - 20_001)), Ok(()));
    assert!(matches!(result(append(CONFIG_BYTES_MAX - 20_000)), Err(Refusal::InvalidConfig(_))));
}

#[test]
fn there_are_no_more_subscriptions_than_there_is_room_for() {
    let subscribe = |number: usize| {
        let name = format!("m{number}");
        (ConfigResource::ClientMetrics(name.as_str().into()), vec![set("size", "1")])
    };
    let image = cluster();
    let decision = decide(&image, &intent((0..MAX_SUBSCRIPTIONS + 1).map(subscribe).collect())).unwrap();
    assert_eq!(decision.records.len(), MAX_SUBSCRIPTIONS);
    assert!(matches!(decision.reply[MAX_SUBSCRIPTIONS].result, Err(Refusal::PolicyViolation(_))));
    let full = committed(&image, &decision);
    let again = decide(&full, &intent(vec![subscribe(MAX_SUBSCRIPTIONS)])).unwrap();
    assert!(matches!(again.reply[0].result, Err(Refusal::PolicyViolation(_))));
    let changed = (subscribe(0).0, vec![set("size", "2")]);
    assert_eq!(decide(&full, &intent(vec![changed])).unwrap().reply[0].result, Ok(()));
}

#[test]
fn a_replacement_that_repeats_one_in_sync_is_no_choice() {
    let stored = ConfigRecord::new(&ConfigResource::DefaultBroker, MIN_IN_SYNC, Some("1".into()));
    let image = crate::testing::after(&cluster(), vec![stored.into()]);
    for (replace, records) in [(true, 0), (false, 1)] {
        let wanted = intent(vec![(ConfigResource::DefaultBroker, vec![set(MIN_IN_SYNC, "1")])]);
        let decision = decide(&image, &AlterConfigs { replace, rules: Arc::new(NoConfigChecks), ..wanted }).unwrap();
        assert_eq!(decision.records.len(), records, "{:?}", decision.records);
    }
}

/// Returns a cluster with `min.insync.replicas={for_all}` for all brokers. Its topic `t` has one `partition`, and the
/// value `stored` for that key.
fn with_min_isr(partition: &str, stored: Option<&str>, for_all: &str) -> Image {
    let mut image = crate::testing::with_elr(&brokers(&[1, 2, 3, 4], &[]));
    add_described(&mut image, &[partition]);
    let of_topic = ConfigRecord::new(&topic("t"), MIN_IN_SYNC, stored.map(Arc::from));
    let of_brokers = ConfigRecord::new(&ConfigResource::DefaultBroker, MIN_IN_SYNC, Some(for_all.into()));
    crate::testing::after(&image, vec![of_topic.into(), of_brokers.into()])
}

/// Returns the two requests that reset the `min.insync.replicas` of the topic `t`: one omits it, one deletes it.
fn min_isr_resets() -> [AlterConfigs; 2] {
    let omission = intent(vec![(topic("t"), vec![set("size", "5")])]);
    let deletion = intent(vec![(topic("t"), vec![change(MIN_IN_SYNC, ConfigOperation::Delete, None)])]);
    [
        AlterConfigs { replace: true, rules: Arc::new(NoConfigChecks), ..omission },
        AlterConfigs { rules: Arc::new(NoConfigChecks), ..deletion },
    ]
}

fn min_isr_after(image: &Image, request: &AlterConfigs) -> Option<String> {
    let image = committed(image, &decide(image, request).unwrap());
    image.topic("t").unwrap().configs.value(MIN_IN_SYNC).map(str::to_owned)
}

#[test]
fn a_reset_of_min_isr_leads_to_the_value_of_a_new_topic() {
    const THREE: &str = "on 1,2,3 isr 1,2 leader 1";
    const AUTOMATIC: Option<&str> = Some(topic_growth::SAFE_IN_SYNC);
    for (partition, stored, for_all, expected) in [
        (THREE, AUTOMATIC, "1", AUTOMATIC),
        // Also what 0.41.0 has stored by itself.
        (THREE, Some("2"), "1", AUTOMATIC),
        (THREE, Some("1"), "1", AUTOMATIC),
        (THREE, Some("3"), "1", AUTOMATIC),
        (THREE, None, "1", None),
        (THREE, AUTOMATIC, "3", None),
        ("on 1,2 isr 1,2 leader 1", AUTOMATIC, "1", None),
        ("on 1,2,3,4 isr 1,2,3 leader 1 adding 4 removing 1", AUTOMATIC, "1", AUTOMATIC),
        ("on 1,2,3 isr 1,2 leader 1 adding 3", Some("1"), "1", None),
        ("on 1,2,3 isr 1 leader 1 removing 1", AUTOMATIC, "1", None),
    ] {
        let image = with_min_isr(partition, stored, for_all);
        for request in min_isr_resets() {
            assert_eq!(min_isr_after(&image, &request).as_deref(), expected, "{partition}, {stored:?}, {for_all}");
            assert_eq!(min_isr_after(&image, &AlterConfigs { chooses_min_isr: false, ..request }), None);
        }
    }
}

#[test]
fn eligible_leaders_stay_when_a_chosen_min_isr_becomes_the_automatic_one() {
    let image = with_min_isr("on 1,2,3 isr 1 leader 1 elr 2", Some("2"), "1");
    for request in min_isr_resets() {
        let image = committed(&image, &decide(&image, &request).unwrap());
        assert_eq!(image.topic("t").unwrap().partitions[0].elr(), [BrokerId(2)]);
    }
}

#[test]
fn a_topic_with_a_config_of_kafka_3_can_be_changed() {
    let old = ConfigRecord::new(&topic("a"), "message.format.version", Some("3.0".into()));
    let image = after(&crate::testing::after(&cluster(), vec![old.into()]), vec![set("size", "5")]);
    assert_eq!(image.topic("a").unwrap().configs.value("size"), Some("5"));
    let changed = decide(&image, &intent(vec![(topic("a"), vec![set("message.format.version", "2.8")])])).unwrap();
    assert_eq!(changed.records, [], "the rules don't know the key");
}
