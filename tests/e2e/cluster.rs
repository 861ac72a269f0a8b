//! Tests of clusters whose nodes are processes of their own: how nodes found a cluster, join it, come back, and are refused.

mod bad_requests;
mod configs;
mod controllers;
mod defaults;
mod founding;
mod invited;
mod joining;
mod refusals;
mod status;

use std::time::Instant;

use serde_json::Value;

use crate::cli::{json_lines, ottla};
use crate::harness::{Broker, PATIENCE};
use crate::tools::run;

/// Returns the first JSON object that `ottla` prints for `args` when it asks `broker`. The command must succeed, but
/// may first report for a while that the cluster has no quorum.
pub fn shown(broker: &Broker, args: &[&str]) -> Value {
    let begun = Instant::now();
    loop {
        let ended = run(&mut ottla(broker, &[args, &["--json"]].concat()), b"");
        if ended.status.success() {
            return json_lines(&ended.stdout).remove(0);
        }
        let said = String::from_utf8_lossy(&ended.stderr);
        assert!(said.contains("no quorum") && begun.elapsed() < PATIENCE, "`ottla {}`: {said}", args.join(" "));
    }
}

/// Asks `broker` with `args` until `is_reached` accepts the JSON object that `ottla` prints. Panics after [`PATIENCE`].
pub fn until(broker: &Broker, args: &[&str], is_reached: impl Fn(&Value) -> bool) -> Value {
    let begun = Instant::now();
    loop {
        let value = shown(broker, args);
        if is_reached(&value) {
            return value;
        }
        assert!(begun.elapsed() < PATIENCE, "`ottla {}` shows {value}", args.join(" "));
    }
}

/// Returns the sorted ids of the brokers that `broker` knows.
fn broker_ids(cluster: &Value) -> Vec<i64> {
    let mut ids: Vec<i64> = cluster["brokers"].as_array().unwrap().iter().map(|b| b["id"].as_i64().unwrap()).collect();
    ids.sort_unstable();
    ids
}

/// Starts `count` nodes one after the other. The first founds the cluster, and the others join it with one option.
pub fn cluster_of(count: usize) -> Option<Vec<Broker>> {
    let mut nodes = vec![Broker::try_own(&[])?];
    while nodes.len() < count {
        let first = nodes[0].bootstrap().to_owned();
        nodes.push(Broker::try_own(&["--join", &first])?);
    }
    Some(nodes)
}
