//! Watches whether writes to the disks of this node end, and tells the controllers while they don't.

use std::path::Path;

use api::node::Node;
use controller::{StallLevel, StallReport};
use controller_runtime::peers::StallReporter;
use controller_runtime::stalled_disks::StalledDisk;
use metadata::events::{Event, kind};
use tokio::time::sleep;

use super::stall_history::{SAMPLE_INTERVAL, StallHistory, WINDOW_SECONDS};

/// Samples the log directories and the metadata log, for ever.
pub async fn watch(node: &Node) {
    let dirs = node.partitions.log_dirs.all();
    let (mut of_dirs, mut of_metadata) = (vec![StallHistory::default(); dirs.len()], StallHistory::default());
    let mut reporter = StallReporter::new(node.cluster.peers.clone());
    loop {
        sleep(SAMPLE_INTERVAL).await;
        for (dir, history) in dirs.iter().zip(&mut of_dirs) {
            sample(node, history, ("the log directory", dir.path()), dir.present_wait() >= SAMPLE_INTERVAL);
        }
        // A wait for descriptors that no log directory shows keeps new metadata from taking effect.
        let is_unseen = host::is_descriptor_awaited() && dirs.iter().all(|dir| dir.present_wait().is_zero());
        let is_waiting = is_unseen || node.cluster.control.present_wait() >= SAMPLE_INTERVAL;
        sample(node, &mut of_metadata, ("the metadata log in", &node.config.metadata_dir), is_waiting);
        let of_disks = of_dirs.iter().zip(dirs.iter().map(|dir| dir.path()));
        let of_disks = of_disks.chain([(&of_metadata, node.config.metadata_dir.as_path())]);
        let worst = of_disks.filter_map(|(history, path)| Some((history.level()?, path))).max();
        let stall = worst.map(|(level, path)| {
            let (broker, has_lease) = (node.config.node_id, node.cluster.peers.lease().is_held(&node.clock));
            let path = path.display().to_string();
            node.cluster.stalled_disks.note(StalledDisk { broker, path: path.clone(), level }, node.clock.monotonic());
            (StallReport { broker, level, has_lease }, path)
        });
        reporter.report(&stall, node.view().image());
    }
}

/// Adds a sample to the history of the disk with this name and path. A worse level and the recovery are events.
fn sample(node: &Node, history: &mut StallHistory, (name, path): (&str, &Path), is_waiting: bool) {
    let before = history.level();
    history.add(is_waiting);
    let event = |state: &str| {
        let text = format!("{name} {} of node {} {state}", path.display(), node.config.node_id);
        let mut cause = format!("writes have waited for {} s of the last {WINDOW_SECONDS} s", history.waited_seconds());
        if is_waiting && host::is_descriptor_awaited() {
            cause += ", because the node has no file descriptor left";
        }
        Event::new(kind::DISK, text, cause)
    };
    match history.level() {
        None if before.is_some() => node.cluster.events.info(event("works again")),
        level if level <= before => {}
        Some(StallLevel::Hung) => node.cluster.events.warn(event("hangs")),
        Some(StallLevel::Stalling) => node.cluster.events.warn(event("stalls")),
        _ => node.cluster.events.info(event("is slow")),
    }
}
