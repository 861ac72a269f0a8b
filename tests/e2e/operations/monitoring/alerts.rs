//! Tests the packaged alert rules and the dashboard with a real Prometheus. Each alert fires after a real fault.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::thread;

use harness::batch::{self, Identity, Record};
use harness::clocks::Clocks;
use harness::connection::Connection;
use harness::loop_filesystem::LoopFilesystem;
use harness::tools::{output_of, run};
use harness::{Broker, BrokerPlacement, unused_address};
use ottla_client::{BalancerAction, BrokerId};
use rustix::fs::{FallocateFlags, fallocate};
use rustix::process::{Pid, Resource, Rlimit, prlimit};
use serde_json::Value;

use super::names::WITH_ACLS;
use super::prometheus::{Prometheus, RANGE, packaged, program};
use super::{HOUR_MS, commit, create_on, metrics_address, now_ms, produce_aged};
use crate::client_library::{block_on, connect};
use crate::operations::http::{get, observed, scrape};
use crate::operations::links::{self, Profiles, on};
use crate::operations::small_batch;
use crate::replication::Nodes;
use crate::request_cost::strace::{Tracer, require_strace};
use crate::security::tls::certificates::Certificates;

/// The job of three nodes that fail one after the other.
const CLUSTER: &str = "ottla";
/// The job of a node whose disks fail.
const DISKS: &str = "ottla-disks";
/// The job of a node with troubles of its process and its consumers.
const SINGLE: &str = "ottla-single";
/// The job of a node whose tiered storage fails.
const TIERED: &str = "ottla-tiered";
/// The job of a node with a link to another cluster.
const STANDBY: &str = "ottla-standby";

/// The prefixes of the metrics whose panels have data only in the jobs [`STANDBY`] and [`TIERED`].
const LINK_METRICS: &str = "ottla_link_";
const TIER_METRICS: &str = "ottla_tier_";

#[test(needs_root, needs_tools)]
fn each_alert_fires_after_its_fault_and_each_panel_has_data() {
    require_strace();
    let disk = LoopFilesystem::mount(256 << 20).unwrap_or_else(|reason| testkit::cannot_run(reason));
    // A node keeps its address for metrics when it restarts.
    let addresses: Vec<String> = (0..7).map(|_| unused_address()).collect();
    let jobs = [
        (CLUSTER, &addresses[..3]),
        (DISKS, &addresses[3..4]),
        (SINGLE, &addresses[4..5]),
        (TIERED, &addresses[5..6]),
        (STANDBY, &addresses[6..]),
    ];
    // Before the nodes, which start while Prometheus waits for its first scrape.
    let prometheus = Prometheus::start(&jobs.map(|(job, targets)| (job, targets.to_vec())));
    output_of(program("promtool").args(["check", "rules", "--lint-fatal"]).arg(packaged("alerts.yml")), b"");
    let options =
        |index: usize| ["--metrics", &addresses[index], "--set", "ottla.balance=off"].map(str::to_owned).to_vec();
    let mut nodes = Nodes::start_at(3, |id| (BrokerPlacement::default(), options(id as usize - 1)));
    let mut with_disks = start_with_disks(&disk, &addresses[3]);
    let mut single = Broker::own(&["--metrics", &addresses[4], "--set", "ottla.metrics.lag.max.series=1"]);
    let tiered = Broker::own(&["--metrics", &addresses[5], "--set", "remote.log.manager.task.interval.ms=200"]);
    let profiles = Profiles::new();
    let standby = profiles.broker(&["--metrics", &addresses[6]]);
    prometheus.await_targets(addresses.len());
    thread::scope(|scope| {
        scope.spawn(|| {
            consumers_fall_behind(&prometheus, &nodes);
            backups_stop(&prometheus, &nodes);
            assert_panels_have_data(&prometheus, nodes.node(1));
            addresses[..3].iter().for_each(|address| assert_promtool_accepts(address));
            nodes_fail(&prometheus, &mut nodes);
            a_drain_cannot_end(&prometheus, &nodes);
        });
        scope.spawn(|| tiered_storage_fails(&prometheus, &tiered));
        scope.spawn(|| a_link_fails(&prometheus, standby, &profiles));
        scope.spawn(|| disks_fail(&prometheus, &mut with_disks, &disk));
        scope.spawn(|| {
            data_is_at_risk(&prometheus, &mut single);
            limits_are_reached(&prometheus, &mut single);
        });
    });
    assert_eq!(prometheus.alerts_without_fault(), Vec::<String>::new(), "each alert needs a fault in this test");
}

/// The other alerts use no series of topics or groups.
#[test(needs_tools)]
fn metrics_without_names_fire_the_alerts_on_consumers_and_fill_each_panel() {
    let (node, address) = observed(&[&WITH_ACLS[..], &["--set", "ottla.metrics.lag.max.series=1"]].concat());
    let prometheus = Prometheus::start(&[(CLUSTER, vec![address.clone()])]);
    prometheus.await_targets(1);
    let alerts = ["OttlaGroupLagHigh", "OttlaGroupLagOmitted", "OttlaGroupLagUnknown", "OttlaQueueBehind"];
    prometheus.assert_fired_by(CLUSTER, &alerts, || {
        create_on(&node, "jobs", &[1]);
        (0..3).for_each(|_| produce_aged(&node, "jobs", HOUR_MS));
        commit(&[&node], "readers", "jobs", 0);
        commit(&[&node], "beyond-the-end", "jobs", 1 << 40);
        on(&node, "config alter --group workers --set share.auto.offset.reset=earliest");
        on(&node, "consume jobs --queue workers --max 1");
    });
    on(&node, &format!("config alter --group ottla-backup --set ottla.last.complete.backup.ms={}", now_ms()));
    assert_panels_have_data(&prometheus, &node);
    assert_promtool_accepts(&address);
    assert_eq!(prometheus.query(r#"{topic!=""} or {group!=""}"#), Vec::<Value>::new());
}

fn assert_promtool_accepts(address: &str) {
    let checked = run(program("promtool").args(["check", "metrics"]), get(address, "/metrics").1.as_bytes());
    assert!(checked.status.success(), "{}", String::from_utf8_lossy(&checked.stderr));
}

fn all_of(nodes: &Nodes) -> Vec<&Broker> {
    nodes.others(0).into_iter().map(|id| nodes.node(id)).collect()
}

fn consumers_fall_behind(prometheus: &Prometheus, nodes: &Nodes) {
    prometheus.assert_fired_by(CLUSTER, &["OttlaGroupLagHigh", "OttlaQueueBehind"], || {
        create_on(nodes.node(1), "jobs", &[1, 2, 3]);
        nodes.until_in_sync("jobs");
        (0..3).for_each(|_| produce_aged(nodes.node(1), "jobs", HOUR_MS));
        commit(&all_of(nodes), "readers", "jobs", 0);
        nodes.ottla(&["config", "alter", "--group", "workers", "--set", "share.auto.offset.reset=earliest"], "");
        nodes.ottla(&["consume", "jobs", "--queue", "workers", "--max", "1"], "");
    });
}

fn backups_stop(prometheus: &Prometheus, nodes: &Nodes) {
    prometheus.assert_fired_by(CLUSTER, &["OttlaBackupOld"], || {
        let two_days_ago = format!("ottla.last.complete.backup.ms={}", now_ms() - 48 * HOUR_MS);
        nodes.ottla(&["config", "alter", "--group", "ottla-backup", "--set", &two_days_ago], "");
    });
}

fn a_link_fails(prometheus: &Prometheus, mut standby: Broker, profiles: &Profiles) {
    let source = profiles.broker(&[]);
    profiles.add("old", source.bootstrap());
    on(&source, "topic create orders");
    on(&source, "topic create deleted");
    on(&standby, links::CREATE);
    on(&standby, "link wait old");
    assert_feature_has_data(prometheus, STANDBY, LINK_METRICS);
    prometheus.assert_fired_by(STANDBY, &["OttlaLinkIncomplete"], || on(&source, "topic delete deleted"));
    on(&standby, "topic delete deleted");
    prometheus.assert_fired_by(STANDBY, &["OttlaLinkLagUnknown", "OttlaLinkBehind"], || {
        on(&standby, "link pause old");
        standby.stop();
        let clocks = Clocks::of(&mut standby);
        standby.start_again();
        clocks.pass(600);
        clocks
    });
    on(&standby, "link failover old --yes");
    prometheus.assert_fired_by(STANDBY, &["OttlaLinkSourceHasMore"], || links::write(&source, "orders", "late"));
}

/// Checks all panels except those of links and tiered storage.
fn assert_panels_have_data(prometheus: &Prometheus, node: &Broker) {
    let mut connection = Connection::open(node);
    let is_general = |query: &&String| !query.contains(LINK_METRICS) && !query.contains(TIER_METRICS);
    for query in dashboard_queries(CLUSTER).iter().filter(is_general) {
        testkit::wait_until(&format!("`{query}` returns a number"), || {
            // Rates need traffic. The second request fails.
            let _ = ["jobs", "missing"].map(|topic| connection.produce(topic, 0, small_batch()));
            has_number(prometheus, query)
        });
    }
}

/// Checks the panels of the metrics whose names begin with `prefix`.
fn assert_feature_has_data(prometheus: &Prometheus, job: &str, prefix: &str) {
    for query in dashboard_queries(job).iter().filter(|query| query.contains(prefix)) {
        testkit::wait_until(&format!("`{query}` returns a number"), || has_number(prometheus, query));
    }
}

/// Returns the queries of the dashboard's panels and of its list of clusters, as Grafana sends them for `job`.
fn dashboard_queries(job: &str) -> Vec<String> {
    let dashboard: Value = serde_json::from_slice(&fs::read(packaged("dashboard.json")).unwrap()).unwrap();
    let panels = dashboard["panels"].as_array().unwrap().iter().filter(|panel| panel["type"] != "row");
    let targets = panels.flat_map(|panel| panel["targets"].as_array().unwrap());
    let mut queries: Vec<&str> = targets.map(|target| target["expr"].as_str().unwrap()).collect();
    let variable = dashboard["templating"]["list"][1]["query"].as_str().unwrap();
    queries.push(variable.strip_prefix("label_values(").and_then(|rest| rest.strip_suffix(", job)")).unwrap());
    queries.iter().map(|query| query.replace("$job", job).replace("$__rate_interval", RANGE)).collect()
}

fn has_number(prometheus: &Prometheus, query: &str) -> bool {
    prometheus.query(query).iter().any(|series| series["value"][1] != "NaN")
}

/// Node 2 fails and misses a record, which node 3 has when it fails too. The operator continues without that record.
fn nodes_fail(prometheus: &Prometheus, nodes: &mut Nodes) {
    create_on(nodes.node(3), "pair", &[3, 2]);
    nodes.until_in_sync("pair");
    nodes.ottla(&["topic", "alter", "pair", "--set", "min.insync.replicas=1"], "");
    nodes.ottla(&["topic", "alter", "jobs", "--set", "min.insync.replicas=3"], "");
    create_on(nodes.node(2), "alone", &[2]);
    commit(&all_of(nodes), "readers", "alone", 0);
    let one_node_down = [
        "OttlaNodeUnreachable",
        "OttlaBrokerDown",
        "OttlaControllerMissing",
        "OttlaReplicasOutOfSync",
        "OttlaTooFewReplicasInSync",
        "OttlaGroupLagUnknown",
    ];
    prometheus.assert_fired_by(CLUSTER, &one_node_down, || nodes.node_mut(2).kill());
    nodes.ottla(&["produce", "pair"], "only on node 3\n");
    prometheus.assert_fired_by(CLUSTER, &["OttlaNoQuorum", "OttlaNodeNotReady"], || nodes.node_mut(3).kill());
    prometheus.assert_fired_by(CLUSTER, &["OttlaPartitionsWithoutLeader"], || nodes.node_mut(2).start_again_there());
    // The election needs node 3 fenced and node 2 unfenced. The alert above may fire before that.
    nodes.until("pair", "no node leads", |partitions| partitions[0].leader == -1);
    nodes.until("alone", "node 2 leads", |partitions| partitions[0].leader == 2);
    prometheus.assert_fired_by(CLUSTER, &["OttlaUncleanElection", "OttlaRecordsQuarantined"], || {
        nodes.ottla(&["cluster", "elect", "--topic", "pair"], "");
        nodes.node_mut(3).start_again_there();
    });
}

/// The topic `jobs` has a replica on each node. The command line would refuse this drain.
fn a_drain_cannot_end(prometheus: &Prometheus, nodes: &Nodes) {
    prometheus.assert_fired_by(CLUSTER, &["OttlaBalancerStuck"], || {
        block_on(async {
            let admin = connect(&nodes.addresses()).await.admin();
            admin.alter_balancer(BalancerAction::Drain(BrokerId(1))).await.unwrap();
        });
    });
}

/// Starts a node whose first log directory has the metadata, and whose second one is on `disk`.
fn start_with_disks(disk: &LoopFilesystem, metrics: &str) -> Broker {
    let second = disk.mount_point().join("data");
    let scrubbing = ["ottla.scrub.interval.ms=1000", "log.initial.task.delay.ms=0"];
    let checkpoints = ["log.flush.offset.checkpoint.interval.ms=200"];
    let settings = scrubbing.iter().chain(&checkpoints).flat_map(|setting| ["--set", setting]);
    Broker::own(&settings.chain(["--metrics", metrics, "--data", second.to_str().unwrap()]).collect::<Vec<_>>())
}

fn disks_fail(prometheus: &Prometheus, node: &mut Broker, disk: &LoopFilesystem) {
    let mut connection = Connection::open(node);
    connection.create_topic_with("t", 2, &[("segment.bytes", "1048576")]);
    let dir = |partition| disk.mount_point().join(format!("data/t-{partition}"));
    let partition = (0..2).find(|partition| dir(*partition).exists()).expect("each directory gets a partition");
    let mut produce = || connection.produce("t", partition, batch::encode(Identity::NONE, &[Record::of([0; 400_000])]));
    prometheus.assert_fired_by(DISKS, &["OttlaDamagedRecords"], || {
        (0..4).for_each(|_| _ = produce().unwrap());
        let segment = File::options().write(true).open(dir(partition).join("00000000000000000000.log")).unwrap();
        segment.write_all_at(b"damage", 1000).unwrap();
    });
    // The first log directory is on the machine's own disk, which may be slow or nearly full without a fault.
    let data = disk.mount_point().join("data");
    let on_disk = ("dir", data.to_str().unwrap());
    let slow = prometheus.assert_fired_at(on_disk, &["OttlaSlowDisk"], || {
        let tracer = Tracer::attach_with(node, &["-e", "trace=pwritev", "-e", "inject=pwritev:delay_enter=100ms"]);
        testkit::wait_until("the disk has been slow for a while", || {
            Connection::open(node).produce("t", partition, small_batch()).unwrap();
            prometheus.firing(on_disk, "OttlaSlowDisk").is_some()
        });
        tracer
    });
    drop(slow.finish());
    prometheus.assert_fired_at(on_disk, &["OttlaDiskAlmostFull", "OttlaDiskFull"], || {
        let (ballast, mut end) = (File::create(disk.mount_point().join("ballast")).unwrap(), 0);
        while fallocate(&ballast, FallocateFlags::empty(), end, 1 << 20).is_ok() {
            end += 1 << 20;
        }
        testkit::wait_until("the node refuses records", || produce().is_err());
    });
    prometheus.assert_fired_by(DISKS, &["OttlaLogDirFailed", "OttlaPartitionsOffline"], || {
        node.kill();
        disk.cut_power(|| ());
        node.start_again();
    });
}

fn tiered_storage_fails(prometheus: &Prometheus, node: &Broker) {
    let store = node.data_dir().join("tier");
    Connection::open(node).create_topic_with("t", 1, &[("remote.storage.enable", "true"), ("local.retention.ms", "1")]);
    produce_aged(node, "t", HOUR_MS);
    testkit::wait_until("the record is uploaded", || !prometheus.query("ottla_tier_stored_bytes > 0").is_empty());
    assert_feature_has_data(prometheus, TIERED, TIER_METRICS);
    prometheus.assert_fired_by(TIERED, &["OttlaTieredReplicasFailing"], || {
        let below =
            |dir: PathBuf| dir.read_dir().unwrap().map(|entry| entry.unwrap().path()).find(|path| path.is_dir());
        // A file in place of CLUSTER-ID/LOG-ID fails the topic, while the store still has its marker.
        let log = below(store.clone()).and_then(below).unwrap();
        fs::rename(&log, node.home().join("objects")).unwrap();
        File::create(log).unwrap();
        produce_aged(node, "t", HOUR_MS);
    });
    prometheus.assert_fired_by(TIERED, &["OttlaTierStoreFailing"], || {
        fs::rename(&store, node.home().join("unmounted")).unwrap();
    });
}

/// Leaves a new node with the same options.
fn data_is_at_risk(prometheus: &Prometheus, node: &mut Broker) {
    let clocks = Clocks::of(node);
    prometheus.assert_fired_by(SINGLE, &["OttlaRecordsLost"], || {
        create_on(node, "lost", &[1]);
        produce_aged(node, "lost", 0);
        node.stop();
        fs::remove_dir_all(node.partition_dir("lost", 0)).unwrap();
        node.start_again_there();
    });
    prometheus.assert_fired_by(SINGLE, &["OttlaClockInDoubt"], || clocks.set_ahead(86_400));
    let options = node.set_options(Vec::new());
    let options: Vec<&str> = options.iter().map(String::as_str).collect();
    let mut replace = |more: &[&str]| {
        node.kill();
        *node = Broker::own(&[&options, more].concat());
    };
    prometheus.assert_fired_by(SINGLE, &["OttlaMetadataRolledBack"], || {
        replace(&["--set", "ottla.metadata.rolled.back.ms=1"])
    });
    replace(&[]);
}

fn limits_are_reached(prometheus: &Prometheus, node: &mut Broker) {
    prometheus.assert_fired_by(SINGLE, &["OttlaGroupLagOmitted"], || {
        create_on(node, "t", &[1]);
        produce_aged(node, "t", HOUR_MS);
        ["one", "two"].iter().for_each(|group| commit(&[node], group, "t", 0));
    });
    prometheus.assert_fired_by(SINGLE, &["OttlaFileDescriptorsLow"], || {
        let limit = Some(scrape(&metrics_address(node)).value("process_open_fds", &[]).unwrap() as u64 + 100);
        prlimit(Pid::from_raw(node.pid() as i32), Resource::Nofile, Rlimit { current: limit, maximum: limit }).unwrap();
        (0..90).map(|_| Connection::open(node)).collect::<Vec<_>>()
    });
    let certificates = Certificates::signed_at(now_ms() - 360 * 24 * HOUR_MS, "127.0.0.1");
    prometheus.assert_fired_by(SINGLE, &["OttlaCertificateExpiresSoon"], || {
        node.kill();
        let keystore = format!("ssl.keystore.location={}", certificates.server_file());
        let metrics = metrics_address(node);
        *node = Broker::own(&["--metrics", &metrics, "--set", "listeners=SSL://127.0.0.1:0", "--set", &keystore]);
    });
}
