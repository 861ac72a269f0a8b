//! Tests a leader whose disk is full.

use super::Nodes;
use crate::request_cost::strace::{Tracer, require_strace};

/// The producer doesn't notice more than a change of the leader. The old leader comes back when its disk has room.
#[test(needs_tools)]
fn another_replica_leads_while_the_disk_of_the_leader_is_full() {
    require_strace();
    let nodes = Nodes::start(3);
    let topic = nodes.create("full", &["--partitions", "1"]);
    nodes.ottla(&["produce", &topic], "before\n");
    let old = nodes.partitions(&topic)[0].leader;
    let segment = nodes.node(old).partition_dir(&topic, 0).join("00000000000000000000.log");
    let options = ["-P", segment.to_str().unwrap(), "-e", "inject=pwritev:error=ENOSPC"];
    let tracer = Tracer::attach_with(nodes.node(old), &options);
    nodes.ottla(&["produce", &topic], "meanwhile\n");
    nodes.until_led_by_another(&topic, 0, old);
    drop(tracer.finish());
    nodes.until_in_sync(&topic);
    nodes.ottla(&["produce", &topic], "after\n");
    assert_eq!(nodes.ottla(&["consume", &topic, "--max", "3"], ""), "before\nmeanwhile\nafter\n");
    nodes.until_in_sync(&topic);
    nodes.assert_equal_logs(&topic);
}
