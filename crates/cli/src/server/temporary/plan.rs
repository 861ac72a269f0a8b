//! The options of a temporary cluster, and the settings of its nodes that follow from them.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use broker::ServeOptions;
use commands::command_error::CommandError;

use super::seed::Seed;

/// The defaults in which a temporary node differs from an ordinary node. The user's settings override them.
const DEFAULTS: [(&str, &str); 12] = [
    ("group.initial.rebalance.delay.ms", "0"),
    ("group.streams.initial.rebalance.delay.ms", "0"),
    ("group.consumer.assignment.interval.ms", "0"),
    ("group.share.assignment.interval.ms", "0"),
    ("group.streams.assignment.interval.ms", "0"),
    // The first group or transaction waits until all partitions of its internal topic are created.
    ("offsets.topic.num.partitions", "3"),
    ("transaction.state.log.num.partitions", "3"),
    ("share.coordinator.state.topic.num.partitions", "3"),
    // The timestamps in a seed file grow old. The other keys for retention take precedence over this one.
    ("log.retention.hours", "-1"),
    ("remote.log.manager.task.interval.ms", "500"),
    // A test suite may run one cluster for each core.
    ("num.network.threads", "2"),
    // All nodes stop together, so none could take over.
    ("controlled.shutdown.enable", "false"),
];

/// The name of the directory for tiered storage.
pub const TIER: &str = "tier";

/// The keys that would put data elsewhere, or the nodes into another cluster.
const RESERVED_KEYS: [&str; 10] = [
    "log.dir",
    "log.dirs",
    "metadata.log.dir",
    "listeners",
    "node.id",
    "broker.id",
    "process.roles",
    "controller.listener.names",
    "controller.quorum.voters",
    "controller.quorum.bootstrap.servers",
];

/// The options that `ottla serve --temporary` and `ottla run` share.
#[derive(clap::Args)]
pub struct TemporaryArgs {
    /// Number of nodes of the temporary cluster [default: 1]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u8).range(1..=9))]
    nodes: Option<u8>,
    /// File with the topics and records that the temporary cluster begins with, in JSON
    #[arg(long, value_name = "FILE")]
    seed: Option<PathBuf>,
}

/// A temporary cluster that isn't started yet.
pub struct ClusterPlan {
    /// The number of nodes, at least 1.
    pub nodes: usize,
    /// The topics and records that the cluster begins with.
    pub seed: Seed,
    /// The options of the user, which all nodes have.
    pub options: ServeOptions,
}

impl TemporaryArgs {
    /// Returns whether the user has given one of the options.
    pub fn is_used(&self) -> bool {
        self.nodes.is_some() || self.seed.is_some()
    }

    /// Checks the user's `options` for the nodes, reads the seed file, and returns the plan of the cluster.
    pub fn plan(&self, options: ServeOptions) -> Result<ClusterPlan, CommandError> {
        let nodes = usize::from(self.nodes.unwrap_or(1));
        for (key, _) in &options.overrides {
            // The broker ignores blanks and invisible characters around a key.
            let key = key.trim_matches(|one: char| !one.is_ascii_graphic());
            if RESERVED_KEYS.contains(&key) || (key == "advertised.listeners" && nodes > 1) {
                return Err(CommandError::usage(format!("a temporary cluster sets {key} itself: leave it out")));
            }
        }
        if nodes > 1 && options.listen.is_some() {
            return Err(CommandError::usage("--listen is for one node; several nodes take free ports on 127.0.0.1"));
        }
        let seed = self.seed.as_deref().map(Seed::read).transpose()?.unwrap_or_default();
        Ok(ClusterPlan { nodes, seed, options })
    }
}

impl ClusterPlan {
    /// Returns the options of the node `id` with the data directory `dir`. The node joins the node at `first_node`.
    /// With `None`, the node bootstraps the cluster.
    pub fn node_options(&self, id: usize, dir: &Path, first_node: Option<SocketAddr>) -> ServeOptions {
        let options = self.options.clone();
        let defaults = DEFAULTS.iter().map(|&(key, value)| (key.to_owned(), value.to_owned()));
        // One store for all nodes, beside their data directories.
        let defaults = defaults.chain([("ottla.tier.url".to_owned(), dir.with_file_name(TIER).display().to_string())]);
        ServeOptions {
            overrides: defaults.chain([("node.id".to_owned(), id.to_string())]).chain(options.overrides).collect(),
            data_dirs: vec![dir.to_owned()],
            listen: options.listen.or_else(|| Some("127.0.0.1:0".to_owned())),
            join: first_node.iter().map(SocketAddr::to_string).collect(),
            metrics: options.metrics.filter(|_| first_node.is_none()),
            links: crate::server::node_links::START,
            ..options
        }
    }
}
