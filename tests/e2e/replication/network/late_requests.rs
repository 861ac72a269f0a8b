//! Tests of requests between nodes that arrive after their own retries, or after their senders have died (ADR 57).

mod relays;

use harness::batch::{self, Identity, Record};
use harness::calls::topic_name;
use harness::connection::{Connection, error_name, framed};
use harness::signal;
use harness::tools::output_of;
use kafka_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::{DeleteTopicsRequest, IncrementalAlterConfigsRequest, MetadataRequest};
use kafka_protocol::protocol::StrBytes;
use rustix::process::Signal;
use wire::ApiKey;
use wire::messages::report_stall::ReportStallRequest;

use self::relays::{HeldRequest, Relays};
use crate::cli::ottla;
use crate::cluster::ended;
use crate::replication::Nodes;
use crate::transactions::writer::{Writer, coordinator_of};

const CONTROLLER: i32 = 1;

fn record(value: &str) -> [Record; 1] {
    [Record::of(value)]
}

/// Returns whether the controller's node lists `broker`, which it does unless the broker is fenced.
fn is_in_service(nodes: &Nodes, broker: i32) -> bool {
    let request = MetadataRequest::default().with_topics(Some(Vec::new()));
    Connection::open(nodes.node(CONTROLLER)).call(12, &request).brokers.iter().any(|listed| listed.node_id.0 == broker)
}

/// Leader 2 asks to add follower 3. That request is held, and the controller refuses the retry because the follower
/// hangs. The leader goes on committing records, and the first request arrives when the follower is back.
fn assert_no_follower_joins_late(replicas: &[i32], min_isr: &str) {
    let (relays, mut nodes) = Relays::with_nodes(&[]);
    let mut leader = Connection::open(nodes.node(2));
    leader.create_topic_on("orders", replicas, &[("min.insync.replicas", min_isr)]);
    assert!(nodes.node_mut(3).stop().success());
    nodes.until("orders", "node 3 has left the ISR", |partitions| !partitions[0].isr.contains(&3));

    relays.hold_all(ApiKey::ALTER_PARTITION, 2);
    nodes.node_mut(3).start_again_there();
    let joining = relays.held(ApiKey::ALTER_PARTITION);
    relays.hold_all(ApiKey::FETCH, 3);
    signal(nodes.node(3), Signal::STOP);
    assert_eventually!(!is_in_service(&nodes, 3), "node 3 is not fenced");
    relays.pass(ApiKey::ALTER_PARTITION);

    // The fetch that was under way can bring the follower only the first batch.
    for value in ["first", "second"] {
        leader.produce("orders", 0, batch::encode(Identity::NONE, &record(value))).unwrap();
    }
    signal(nodes.node(3), Signal::CONT);
    assert_eventually!(is_in_service(&nodes, 3), "node 3 is still fenced");
    joining.deliver();
    let isr = &Nodes::partitions_at(nodes.node(CONTROLLER), "orders")[0].isr;
    assert!(!isr.contains(&3), "node 3 lacks committed records, but the ISR is {isr:?}");

    relays.pass(ApiKey::FETCH);
    nodes.until_in_sync("orders");
    nodes.assert_equal_logs("orders");
}

#[test(long)]
fn a_late_request_adds_no_follower_that_lacks_records_to_an_isr_of_two() {
    assert_no_follower_joins_late(&[2, 1, 3], "2");
}

#[test(long)]
fn a_late_request_adds_no_follower_that_lacks_records_to_an_isr_of_one() {
    assert_no_follower_joins_late(&[2, 3], "1");
}

#[test]
fn a_late_marker_does_not_end_the_next_transaction() {
    let (relays, nodes) = Relays::with_nodes(&[]);
    let coordinator = coordinator_of(&mut nodes.connection(), "shop");
    let leader = nodes.others(coordinator)[0];
    let open = |id| Connection::open(nodes.node(id));
    open(leader).create_topic_on("payments", &[leader, coordinator], &[]);
    assert_eventually!(open(coordinator).topics().contains(&"payments".to_owned()), "the topic is unknown");
    let mut writer = Writer::with(open(coordinator), open(leader), "shop", 60_000);

    relays.hold_next(ApiKey::WRITE_TXN_MARKERS);
    writer.write("payments", 0, &record("aborted"));
    writer.abort();
    writer.write("payments", 0, &record("debit"));
    relays.held(ApiKey::WRITE_TXN_MARKERS).deliver();
    writer.write("payments", 0, &record("credit"));
    writer.commit();

    assert_eq!(nodes.ottla(&["consume", "payments"], ""), "debit\ncredit\n");
}

#[test]
fn the_registration_of_a_dead_process_does_not_depose_its_successor() {
    let (relays, mut nodes) = Relays::with_nodes(&[]);
    relays.hold_next(ApiKey::BROKER_REGISTRATION);
    for _ in 0..2 {
        nodes.node_mut(3).kill();
        nodes.node_mut(3).start_again_there();
    }
    Connection::open(nodes.node(3)).create_topic_on("orders", &[3, 2], &[]);
    nodes.until_in_sync("orders");

    relays.held(ApiKey::BROKER_REGISTRATION).deliver();
    assert_eq!(Nodes::partitions_at(nodes.node(CONTROLLER), "orders")[0].leader, 3);
}

fn delete_topic(connection: &mut Connection, topic: &str) {
    let request = DeleteTopicsRequest::default().with_topic_names(vec![topic_name(topic)]).with_timeout_ms(30_000);
    assert_eq!(error_name(connection.call(5, &request).responses[0].error_code), "None");
}

fn set_retention(connection: &mut Connection, topic: &'static str, retention_ms: &'static str) {
    let text = StrBytes::from_static_str;
    let config = AlterableConfig::default().with_name(text("retention.ms")).with_value(Some(text(retention_ms)));
    let resource = AlterConfigsResource::default().with_resource_type(2).with_resource_name(text(topic));
    let request = IncrementalAlterConfigsRequest::default().with_resources(vec![resource.with_configs(vec![config])]);
    assert_eq!(error_name(connection.call(1, &request).responses[0].error_code), "None");
}

#[test]
fn late_requests_of_a_dead_broker_for_its_clients_change_nothing() {
    let (relays, mut nodes) = Relays::with_nodes(&["auto.create.topics.enable=true"]);
    let mut controller = Connection::open(nodes.node(CONTROLLER));
    let mut broker = Connection::open(nodes.node(2));
    let mut late = Vec::new();
    let mut hold_while = |api, request: &mut dyn FnMut()| {
        relays.hold_next(api);
        request();
        late.push(relays.held(api));
    };

    hold_while(ApiKey::ENVELOPE, &mut || broker.create_topic_on("deleted", &[2], &[]));
    delete_topic(&mut controller, "deleted");

    let automatic = MetadataRequestTopic::default().with_name(Some(topic_name("automatic")));
    let creation = MetadataRequest::default().with_topics(Some(vec![automatic])).with_allow_auto_topic_creation(true);
    hold_while(ApiKey::CREATE_TOPICS, &mut || drop(broker.call(12, &creation)));
    assert_eventually!(controller.topics().contains(&"automatic".to_owned()), "the topic is not created");
    delete_topic(&mut controller, "automatic");

    controller.create_topic_on("orders", &[CONTROLLER], &[]);
    assert_eventually!(broker.topics() == ["orders"], "node 2 has old metadata");
    hold_while(ApiKey::ENVELOPE, &mut || set_retention(&mut broker, "orders", "1000"));
    hold_while(ApiKey::ENVELOPE, &mut || delete_topic(&mut broker, "orders"));
    controller.create_topic_on("orders", &[CONTROLLER], &[("retention.ms", "987654321")]);

    nodes.node_mut(2).kill();
    for request in late {
        request.deliver();
        assert_eq!(controller.topics(), ["orders"]);
        assert!(
            nodes
                .ottla(&["config", "describe", "--topic", "orders", "retention.ms", "--json"], "")
                .contains("987654321")
        );
    }
}

#[test]
fn a_broker_does_not_repeat_the_request_of_a_client_that_has_left() {
    let (relays, nodes) = Relays::with_nodes(&[]);
    let mut controller = Connection::open(nodes.node(CONTROLLER));
    controller.create_topic_on("orders", &[CONTROLLER], &[]);
    relays.hold_all(ApiKey::ENVELOPE, 2);
    let mut leaving = Connection::open(nodes.node(2));
    let request = DeleteTopicsRequest::default().with_topic_names(vec![topic_name("orders")]).with_timeout_ms(30_000);
    leaving.send(&framed(5, 1, &request)).unwrap();
    relays.held(ApiKey::ENVELOPE);
    leaving.finish_sending();

    delete_topic(&mut controller, "orders");
    controller.create_topic_on("orders", &[CONTROLLER], &[]);
    relays.pass(ApiKey::ENVELOPE);
    assert_eq!(leaving.frame(), None, "the broker has sent the request again");
    assert_eq!(controller.topics(), ["orders"]);
}

#[test]
fn late_changes_of_the_schema_registry_undo_no_later_ones() {
    let (relays, nodes) = Relays::with_nodes(&[]);
    // Clients reach node 2 only through its relay.
    Connection::open(nodes.node(2)).create_topic_on("_schemas", &[2, 3], &[("cleanup.policy", "compact")]);
    let schema = |args: &[&str], input: &str| {
        let output = output_of(ottla(nodes.node(CONTROLLER), &["schema"]).args(args), input.as_bytes());
        String::from_utf8(output).unwrap()
    };
    let register = || schema(&["register", "orders-value", "-"], r#""string""#);
    let deliver = |late: Vec<HeldRequest>| {
        assert!(!late.is_empty(), "no request has passed a relay");
        late.into_iter().for_each(HeldRequest::deliver);
    };

    register();
    let registration = relays.take_registry_requests();
    schema(&["delete", "orders-value", "--yes"], "");
    let deletion = relays.take_registry_requests();
    deliver(registration);
    assert!(!schema(&["list"], "").contains("orders-value"), "the deleted subject is back");

    register();
    deliver(deletion);
    assert!(schema(&["list"], "").contains("orders-value"), "the new subject is deleted");
}

#[test]
fn late_requests_to_a_share_coordinator_leave_the_progress_of_a_queue() {
    let (relays, nodes) = Relays::with_nodes(&["share.coordinator.state.topic.num.partitions=3"]);
    let topic = nodes.create("jobs", &["--partitions", "24"]);
    for partition in 0..24 {
        let leader = nodes.partitions(&topic)[partition].leader;
        let batch = batch::encode(Identity::NONE, &record("job"));
        Connection::open(nodes.node(leader)).produce(&topic, partition as i32, batch).unwrap();
    }
    let reset =
        |to| nodes.ottla(&["group", "reset", "workers", "--type", "share", "--topic", &topic, to, "--execute"], "");
    let apis = [ApiKey::INITIALIZE_SHARE_GROUP_STATE, ApiKey::DELETE_SHARE_GROUP_STATE];

    for api in apis {
        relays.hold_next(api);
    }
    reset("--to-earliest");
    nodes.ottla(&["group", "delete", "workers"], "");
    reset("--to-latest");

    let progress = nodes.ottla(&["group", "lag", "workers", "--json"], "");
    for api in apis {
        relays.held(api).deliver();
        assert_eq!(nodes.ottla(&["group", "lag", "workers", "--json"], ""), progress, "{api:?}");
    }
}

#[test]
fn a_report_of_a_stalled_disk_counts_only_right_after_another_one() {
    let nodes = Nodes::start(2);
    let report = ReportStallRequest { broker_id: 2, level: 3, path: "/recovered", ..Default::default() };
    let mut frame = Vec::new();
    wire::encode_request(&mut frame, 1, Some("ottla-node-2"), 0, &report);
    let mut connection = Connection::open(nodes.node(CONTROLLER));
    let mut counts = || {
        connection.send(&frame).unwrap();
        connection.frame().expect("the controller responds");
        ended(nodes.node(CONTROLLER), &["cluster"]).1.contains("/recovered")
    };

    assert!(!counts(), "the first report on a connection may be of any age");
    assert_eventually!(counts(), "repeated reports don't count");
}
