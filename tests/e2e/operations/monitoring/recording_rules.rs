//! Tests the packaged recording rules with a real Prometheus that scrapes three nodes.

use std::fs;

use harness::batch::{self, Identity, Record};
use harness::connection::Connection;
use harness::tools::output_of;
use harness::{BrokerPlacement, repository_path, unused_address};

use super::commit;
use super::prometheus::{Prometheus, packaged, program};
use crate::operations::small_batch;
use crate::replication::Nodes;

const RULES: &str = "recording-rules.yml";

/// Queries with their results while all nodes run. The topic `orders` has 5 records in partition 0, of which the first
/// is deleted, and 2 in partition 1. The group `billing` has committed 3. `__consumer_offsets` has 3 partitions.
const HEALTHY: &[(&str, u32)] = &[
    ("kafka_brokers{job='ottla', instance='ottla'}", 3),
    ("count(kafka_broker_info == 1)", 3),
    ("kafka_topic_partitions{instance='ottla', topic='orders'}", 2),
    ("kafka_topic_partition_current_offset{instance='ottla', topic='orders', partition='0'}", 5),
    ("kafka_topic_partition_oldest_offset{instance='ottla', topic='orders', partition='0'}", 1),
    ("kafka_consumergroup_lag{instance='ottla', consumergroup='billing', topic='orders'}", 4),
    ("kafka_consumergroup_lag_sum{instance='ottla', consumergroup='billing', topic='orders'}", 4),
    ("kafka_consumergroup_current_offset{instance='ottla', consumergroup='billing', topic='orders'}", 3),
    ("kafka_consumergroup_current_offset_sum{instance='ottla', consumergroup='billing', topic='orders'}", 3),
    ("count(kafka_server_kafkaserver_brokerstate == 3)", 3),
    ("count(kafka_server_kafkaserver_linux_disk_read_bytes)", 3),
    ("count(kafka_server_kafkaserver_linux_disk_write_bytes)", 3),
    ("sum(kafka_controller_kafkacontroller_activecontrollercount)", 1),
    ("max(kafka_controller_kafkacontroller_fencedbrokercount)", 0),
    ("avg(kafka_controller_kafkacontroller_globaltopiccount)", 2),
    ("kafka_controller_kafkacontroller_globalpartitioncount", 5),
    ("sum(kafka_controller_kafkacontroller_offlinepartitionscount)", 0),
    ("sum(kafka_controller_controllerstats_uncleanleaderelections_total)", 0),
    ("sum(kafka_controller_controllerstats_uncleanleaderelectionspersec)", 0),
    ("count(kafka_server_raftmetrics_current_epoch > 0)", 3),
    ("sum(kafka_server_replicamanager_leadercount)", 5),
    ("sum(kafka_server_replicamanager_partitioncount)", 15),
    ("sum(kafka_server_replicamanager_offlinereplicacount)", 0),
    ("sum(kafka_server_replicamanager_underreplicatedpartitions)", 0),
    ("sum(kafka_server_replicamanager_underminisrpartitioncount)", 0),
    ("sum(kafka_cluster_partition_underminisr)", 0),
    ("count(kafka_server_replicafetchermanager_maxlag{clientid='Replica'} == 0)", 3),
    ("sum(kafka_server_brokertopicmetrics_messagesin_total{topic='orders'})", 7),
    ("sum(kafka_server_brokertopicmetrics_messagesinpersec{topic='orders'})", 7),
    ("sum(kafka_server_brokertopicmetrics_totalproducerequests_total{topic='orders'})", 2),
    ("sum(kafka_server_brokertopicmetrics_totalproducerequestspersec{topic='orders'})", 2),
    // Only followers have read the topic.
    ("sum(kafka_server_brokertopicmetrics_bytesout_total{topic='orders'})", 0),
    ("sum(kafka_server_brokertopicmetrics_bytesoutpersec{topic='orders'})", 0),
    // Only the leader counts a record, although three logs have it.
    ("sum(kafka_log_log_size{topic='orders'}) / sum(kafka_server_brokertopicmetrics_bytesin_total{topic='orders'})", 3),
    ("sum(kafka_log_log_size{topic='orders'}) / sum(kafka_server_brokertopicmetrics_bytesinpersec{topic='orders'})", 3),
    ("count(kafka_log_log_logstartoffset{topic='orders', partition='0'} == 1)", 3),
    ("count(kafka_log_log_logendoffset{topic='orders', partition='0'} == 5)", 3),
    ("count(kafka_log_logmanager_offlinelogdirectorycount == 0)", 3),
    ("count(kafka_server_socket_server_metrics_connection_count > 0)", 3),
    ("count(kafka_server_socketservermetrics_connection_count > 0)", 3),
    ("count(kafka_network_socketserver_networkprocessoravgidle_percent > 0 <= 1)", 3),
    ("count(kafka_network_socketserver_networkprocessoravgidlepercent > 0 <= 1)", 3),
    ("count(kafka_network_requestmetrics_requestspersec{request='Fetch'}) > bool 0", 1),
    ("count(kafka_network_requestmetrics_errorspersec{request='Produce', error='UNKNOWN_TOPIC_OR_PARTITION'})", 1),
    ("count(count by (quantile) (kafka_network_requestmetrics_totaltimems{request='Produce'} > 0))", 3),
    ("sum(kafka_coordinator_group_groupmetadatamanager_numgroups)", 1),
    ("sum(kafka_coordinator_group_groupmetadatamanager_numgroupsempty)", 1),
    ("count(kafka_coordinator_group_groupmetadatamanager_numgroupsstable == 0)", 3),
    ("count(kafka_coordinator_group_groupmetadatamanager_numgroupspreparingrebalance == 0)", 3),
    ("count(kafka_coordinator_group_groupmetadatamanager_numgroupscompletingrebalance == 0)", 3),
];

/// Queries with their results while one node is down, and `orders` needs all three.
const DEGRADED: &[(&str, u32)] = &[
    ("kafka_brokers", 2),
    ("max(kafka_controller_kafkacontroller_fencedbrokercount)", 1),
    ("sum(kafka_controller_kafkacontroller_activecontrollercount)", 1),
    ("sum(kafka_server_replicamanager_underreplicatedpartitions)", 5),
    ("sum(kafka_server_replicamanager_underminisrpartitioncount)", 2),
    ("sum(kafka_cluster_partition_underminisr)", 2),
    ("kafka_topic_partitions{topic='orders'}", 2),
    ("kafka_consumergroup_lag{consumergroup='billing'}", 4),
];

#[test(needs_tools)]
fn the_series_of_kafkas_exporters_describe_the_cluster() {
    let addresses: Vec<String> = (0..3).map(|_| unused_address()).collect();
    let prometheus = Prometheus::start_with(RULES, &[("ottla", addresses.clone())]);
    output_of(program("promtool").args(["check", "rules", "--lint-fatal"]).arg(packaged(RULES)), b"");
    let options =
        |index: usize| ["--metrics", &addresses[index], "--set", "ottla.balance=off"].map(str::to_owned).to_vec();
    let mut nodes = Nodes::start_at(3, |id| (BrokerPlacement::default(), options(id as usize - 1)));
    nodes.ottla(&["topic", "create", "orders", "--partitions", "2"], "");
    nodes.until_in_sync("orders");
    for (partition, records) in [(0, 5), (1, 2)] {
        let leader = nodes.partitions("orders").iter().find(|one| one.index == partition).unwrap().leader;
        let mut connection = Connection::open(nodes.node(leader));
        connection.await_leader("orders", partition);
        let records: Vec<Record> = (0..records).map(|_| Record::of("an order")).collect();
        connection.produce("orders", partition, batch::encode(Identity::NONE, &records)).unwrap();
    }
    nodes.ottla(&["topic", "delete-records", "orders", "--partition", "0", "--before", "1"], "");
    commit(&[1, 2, 3].map(|id| nodes.node(id)), "billing", "orders", 3);
    prometheus.await_targets(3);
    assert_results(&prometheus, &nodes, HEALTHY);

    nodes.ottla(&["topic", "alter", "orders", "--set", "min.insync.replicas=3"], "");
    nodes.node_mut(3).kill();
    assert_results(&prometheus, &nodes, DEGRADED);
}

#[test]
fn each_rule_has_a_query_and_the_chart_has_the_same_rules() {
    let rules = fs::read_to_string(packaged(RULES)).unwrap();
    for name in rules.lines().filter_map(|line| line.trim().strip_prefix("- record: ")) {
        let has_name = |query: &str| query.split(['(', ')', '{', ' ']).any(|word| word == name);
        assert!(HEALTHY.iter().any(|(query, _)| has_name(query)), "{name} needs a query in this test");
    }
    let copy = repository_path("packaging/helm/ottla/files").join(RULES);
    assert!(fs::read_to_string(&copy).unwrap() == rules, "{} differs from the packaged rules", copy.display());
}

/// Waits until each query returns one series with the expected value.
fn assert_results(prometheus: &Prometheus, nodes: &Nodes, expected: &[(&str, u32)]) {
    let mut connection = Connection::open(nodes.node(1));
    for (query, value) in expected {
        testkit::wait_for_ok(|| {
            // Errors and latencies need requests. This one changes no topic.
            connection.produce("missing", 0, small_batch()).unwrap_err();
            match &prometheus.query(query)[..] {
                [series] if series["value"][1].as_str() == Some(&value.to_string()) => Ok(()),
                found => Err(format!("`{query}` returns {found:?}, not {value}")),
            }
        });
    }
}
