//! `ottla cluster features` shows and raises the features of a cluster, and the requests about nodes that came with
//! Kafka 4.4 work.

use harness::Broker;
use harness::connection::Connection;
use harness::tools::run;
use record::Uuid;
use serde_json::{Value, json};
use wire::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use wire::messages::broker_registration::{BrokerRegistrationRequest, BrokerRegistrationResponse, Feature, Listener};
use wire::messages::controller_registration::{ControllerRegistrationRequest, ControllerRegistrationResponse};
use wire::messages::unregister_broker::{UnregisterBrokerRequest, UnregisterBrokerResponse};
use wire::messages::unregister_controller::{UnregisterControllerRequest, UnregisterControllerResponse};
use wire::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest, UpdateFeaturesResponse};
use wire::{Api as _, ErrorCode};

use super::{shown, until};
use crate::cli::ottla;

/// Sends a request to a broker on a new connection, and returns the error code of the response.
macro_rules! error_of {
    ($broker:expr, $version:literal, $request:expr => $response:ident) => {{
        let (mut frame, mut connection) = (Vec::new(), Connection::open($broker));
        wire::encode_request(&mut frame, 1, Some("e2e"), $version, &$request);
        connection.send(&frame).unwrap();
        let frame = connection.frame().expect("the broker responds");
        let (_, body) = wire::decode_response_header(&frame, $response::API_KEY, $version).unwrap();
        let response: $response = wire::decode_body(body, $version).unwrap();
        response.error_code
    }};
}

/// Returns the level of `feature` in what `ottla cluster features` shows.
pub fn level_of(shown: &Value, feature: &str) -> i64 {
    let found = shown["features"].as_array().unwrap().iter().find(|shown| shown["name"] == feature);
    found.unwrap_or_else(|| panic!("no feature {feature} in {shown}"))["level"].as_i64().unwrap()
}

fn levels(broker: &Broker) -> [i64; 3] {
    let shown = shown(broker, &["cluster", "features"]);
    ["metadata.version", "share.version", "streams.version"].map(|feature| level_of(&shown, feature))
}

/// Runs `ottla cluster features raise` with `args`. Returns its exit code and all that it has printed.
fn raise(broker: &Broker, args: &[&str]) -> (i32, String) {
    let ended = run(&mut ottla(broker, &[&["cluster", "features", "raise"], args].concat()), b"");
    (ended.status.code().unwrap(), String::from_utf8([ended.stdout, ended.stderr].concat()).unwrap())
}

/// Gives the cluster the features with which Ottla 0.5.0 bootstrapped one.
pub fn lower_features(broker: &Broker) {
    let off = |feature| FeatureUpdateKey { feature, upgrade_type: 2, ..Default::default() };
    let feature_updates = vec![off("share.version"), off("streams.version")].into();
    let request = UpdateFeaturesRequest { feature_updates, ..Default::default() };
    assert_eq!(error_of!(broker, 2, request => UpdateFeaturesResponse), ErrorCode::NONE);
}

/// Registers the broker 7 as one of Apache Kafka without share groups. It never sends a heartbeat, as if it was down.
pub fn register_kafka_broker(broker: &Broker) {
    let cluster = shown(broker, &["cluster"]);
    let feature = |(name, max_supported_version)| Feature { name, min_supported_version: 0, max_supported_version };
    let features = [("metadata.version", 30), ("group.version", 1), ("transaction.version", 2)].map(feature);
    let request = BrokerRegistrationRequest {
        broker_id: 7,
        cluster_id: cluster["cluster"].as_str().unwrap(),
        incarnation_id: Uuid([7; 16]),
        listeners: vec![Listener { name: "OTHER", host: "127.0.0.1", port: 0, security_protocol: 0 }].into(),
        features: features.to_vec().into(),
        log_dirs: vec![Uuid([8; 16])].into(),
        ..Default::default()
    };
    assert_eq!(error_of!(broker, 4, request => BrokerRegistrationResponse), ErrorCode::NONE);
}

#[test]
fn an_older_cluster_is_told_of_its_features_and_raises_them_when_all_nodes_can() {
    let mut broker = Broker::own(&[]);
    assert_eq!(levels(&broker), [30, 1, 1]);
    assert_eq!(shown(&broker, &["cluster"])["features_to_raise"], json!([]));
    lower_features(&broker);
    register_kafka_broker(&broker);
    let (code, said) = raise(&broker, &["share.version"]);
    assert!(code == 1 && said.contains("Broker 7 does not support this feature"), "{said}");
    assert_eq!(
        error_of!(&broker, 0, UnregisterBrokerRequest { broker_id: 7 } => UnregisterBrokerResponse),
        ErrorCode::NONE
    );

    assert!(broker.stop().success());
    broker.start_again_there();
    let command = "`ottla cluster features raise share.version streams.version`";
    assert_eventually!(broker.stderr().contains(command), "{}", broker.stderr());
    until(&broker, &["cluster"], |cluster| cluster["features_to_raise"] == json!(["share.version", "streams.version"]));
    let overview = run(&mut ottla(&broker, &["cluster", "--check"]), b"");
    assert!(overview.status.success() && String::from_utf8(overview.stdout).unwrap().contains(command));

    assert_eq!(
        raise(&broker, &["streams.version", "--dry-run"]),
        (0, "would raise streams.version from 0 to 1\n".into())
    );
    assert_eq!(raise(&broker, &["share.version=3", "streams.version"]).0, 1);
    assert_eq!(raise(&broker, &["metadata.version=29"]).0, 1);
    assert_eq!(raise(&broker, &["no.version"]).0, 4);
    assert_eq!(levels(&broker), [30, 0, 0]);
    let raised = shown(&broker, &["cluster", "features", "raise", "share.version=1"]);
    assert_eq!(raised, json!({"raised": [{"name": "share.version", "from": 0, "to": 1}], "dry_run": false}));
    assert_eq!(raise(&broker, &[]).0, 0);
    assert_eq!(levels(&broker), [33, 2, 1]);
    assert_eq!(shown(&broker, &["cluster", "features", "raise"])["raised"], json!([]));
}

#[test]
fn a_former_controller_is_unregistered_from_metadata_version_33_on() {
    let mut broker = Broker::own(&[]);
    let former = ControllerRegistrationRequest { controller_id: 9, ..Default::default() };
    assert_eq!(error_of!(&broker, 0, former => ControllerRegistrationResponse), ErrorCode::NONE);
    let unregister = |broker: &Broker, controller_id| error_of!(broker, 0, UnregisterControllerRequest { controller_id } => UnregisterControllerResponse);
    assert_eq!(unregister(&broker, 9), ErrorCode::UNSUPPORTED_VERSION);
    assert_eq!(raise(&broker, &["metadata.version"]).0, 0);
    assert_eq!(unregister(&broker, 1), ErrorCode::INVALID_REQUEST, "the node votes");
    assert_eq!(unregister(&broker, 9), ErrorCode::NONE);
    broker.kill();
    broker.start_again_there();
    assert_eq!(unregister(&broker, 9), ErrorCode::CONTROLLER_ID_NOT_REGISTERED);
}

/// KIP-1242.
#[test]
fn a_client_that_expects_another_node_is_sent_to_its_bootstrap_servers() {
    let broker = Broker::own(&[]);
    let cluster = shown(&broker, &["cluster"]);
    let (own, other) = (cluster["cluster"].as_str(), Some("LO2UPbEzRpOvGJVYrP2oxA"));
    for (cluster_id, node_id, expected) in [
        (None, -1, ErrorCode::NONE),
        (own, 1, ErrorCode::NONE),
        (own, 2, ErrorCode::REBOOTSTRAP_REQUIRED),
        (other, 1, ErrorCode::REBOOTSTRAP_REQUIRED),
        (own, -1, ErrorCode::INVALID_REQUEST),
        (None, 1, ErrorCode::INVALID_REQUEST),
    ] {
        let (client_software_name, client_software_version) = ("e2e".into(), "1".into());
        let request = ApiVersionsRequest {
            client_software_name,
            client_software_version,
            cluster_id,
            node_id,
            ..Default::default()
        };
        assert_eq!(error_of!(&broker, 5, request => ApiVersionsResponse), expected, "{cluster_id:?} {node_id}");
    }
}
