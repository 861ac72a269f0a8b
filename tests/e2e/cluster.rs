//! Tests of clusters whose nodes are processes of their own: how nodes found a cluster, join it, come back, and are
//! refused.

mod bad_requests;
mod bootstrap;
mod configs;
mod controllers;
mod default_replicas;
pub mod features;
mod joining;
mod metadata_fetches;
mod node_certificates;
mod older_nodes;
mod rejected_nodes;
mod status;
mod wrong_cluster;

use harness::Broker;
use harness::tools::run;
use serde_json::Value;

use crate::cli::{json_lines, ottla};

/// Returns the first JSON object that `ottla` prints for `args` when it asks `broker`. The command must succeed, but
/// may first report for a while that the cluster has no quorum.
pub fn shown(broker: &Broker, args: &[&str]) -> Value {
    testkit::wait_for_ok(|| {
        let ended = run(&mut ottla(broker, &[args, &["--json"]].concat()), b"");
        if ended.status.success() {
            return Ok(json_lines(&ended.stdout).remove(0));
        }
        let failure = format!("`ottla {}`: {}", args.join(" "), String::from_utf8_lossy(&ended.stderr));
        assert!(failure.contains("no quorum"), "{failure}");
        Err(failure)
    })
}

/// Asks `broker` with `args` until `is_reached` accepts the JSON object that `ottla` prints. Panics after [`PATIENCE`].
pub fn until(broker: &Broker, args: &[&str], is_reached: impl Fn(&Value) -> bool) -> Value {
    testkit::wait_for_ok(|| {
        let value = shown(broker, args);
        if is_reached(&value) {
            return Ok(value);
        }
        Err(format!("`ottla {}` shows {value}", args.join(" ")))
    })
}

/// Returns the exit code of `ottla` with `args`, and everything that it has printed.
pub fn ended(node: &Broker, args: &[&str]) -> (Option<i32>, String) {
    let ended = run(&mut ottla(node, args), b"");
    (ended.status.code(), String::from_utf8([ended.stdout, ended.stderr].concat()).unwrap())
}

/// Returns the sorted ids of the brokers that `broker` knows.
fn broker_ids(cluster: &Value) -> Vec<i64> {
    let mut ids: Vec<i64> = cluster["brokers"].as_array().unwrap().iter().map(|b| b["id"].as_i64().unwrap()).collect();
    ids.sort_unstable();
    ids
}

/// Starts `count` nodes one after the other. The first bootstraps the cluster, and the others join it with one option.
pub fn cluster_of(count: usize) -> Vec<Broker> {
    let mut nodes = vec![Broker::own(&[])];
    while nodes.len() < count {
        let first = nodes[0].bootstrap().to_owned();
        nodes.push(Broker::own(&["--join", &first]));
    }
    nodes
}
