//! Node 3 of three starts with an empty disk and its old id, and copies one partition from node 1.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use super::bucket::Bucket;
use super::plan::Plan;
use super::topics::{self, COLD, PATIENCE};
use crate::load::producer;
use crate::load::record_values::batch_of;
use crate::load::workload::{BULK, Workload};
use crate::results::Figures;
use crate::servers::broker_process::Setup;
use crate::servers::nodes::{self, Nodes};

/// The number of the partition's segments. A tenth of them stays local.
const SEGMENTS: u64 = 30;
/// The value of `broker.session.timeout.ms`. A node with a new disk joins only when its old session has ended.
const SESSION: Duration = Duration::from_secs(4);

pub fn measure(setup: &Setup, plan: &Plan) -> Result<Figures> {
    let (bucket, mut figures) = (Bucket::start(setup)?, Figures::default());
    for (name, is_tiered) in [("local", false), ("tiered", true)] {
        let mut nodes = start_filled(&bucket, plan, is_tiered, &mut figures)?;
        for _ in 0..plan.rounds {
            std::fs::remove_dir_all(nodes.node(3).data())?;
            rustix::fs::sync();
            std::thread::sleep(SESSION);
            let begin = Instant::now();
            nodes.node_mut(3).restart()?;
            figures.add(format!("{name}: ready"), "s", begin.elapsed().as_secs_f64());
            nodes.restore(COLD)?;
            figures.add(format!("{name}: in sync"), "s", begin.elapsed().as_secs_f64());
            nodes.until_complete()?;
            stop_follower(&mut nodes)?;
        }
    }
    figures.add("in sync, tiered / local", "", figures.ratio("tiered: in sync s", "local: in sync s")?);
    Ok(figures)
}

/// Returns a cluster with the records, whose node 3 is down.
fn start_filled(bucket: &Bucket, plan: &Plan, is_tiered: bool, figures: &mut Figures) -> Result<Nodes> {
    let own_options = [Vec::new(), Vec::new(), vec!["--set".to_owned(), "node.id=3".to_owned()]];
    let session = format!("broker.session.timeout.ms={}", SESSION.as_millis());
    let mut nodes = Nodes::with_options(&bucket.setup, &[&session], &own_options)?;
    let (leader, bytes) = (nodes.target(1)?, plan.replaced_megabytes * 1_000_000);
    let batch_bytes = batch_of(&BULK).len() as u64;
    let batches = bytes / SEGMENTS / batch_bytes;
    let workload = Workload { requests: SEGMENTS * batches, ..BULK };
    let [segment, local] = [1, SEGMENTS / 10].map(|segments| (segments * batches * batch_bytes).to_string());
    nodes.create_with(COLD, 1, &[1, 3], &topics::configs(is_tiered, &segment, &local))?;
    stop_follower(&mut nodes)?;
    producer::run(&leader, COLD, &workload)?;
    if is_tiered {
        let start = topics::await_local_start(&leader, workload.records() * 9 / 10)?;
        figures.add("tiered: only in the bucket", "%", 100.0 * start as f64 / workload.records() as f64);
        bucket.await_quiet()?;
        bucket.proxy.set_delay_ms(plan.delay_ms);
    }
    Ok(nodes)
}

fn stop_follower(nodes: &mut Nodes) -> Result<()> {
    nodes.node_mut(3).stop()?;
    testkit::poll_ok(PATIENCE, || {
        ensure!(nodes::partitions(nodes.node(1).bootstrap(), COLD)?[0].isr_nodes.len() == 1, "node 3 stays in the ISR");
        Ok(())
    })
}
