//! The options of a temporary cluster, and the settings of its nodes that follow from them.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use admin::access::names::user_name;
use broker::{InterNodeCredentials, ServeOptions};
use client::{Mechanism, Password, Sasl, ScramHash};
use commands::FilesToApply;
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

/// The keys by which clients are sent through the proxies of `--faults`.
const RESERVED_FOR_FAULTS: [&str; 4] = [
    "advertised.listeners",
    "inter.broker.listener.name",
    "listener.security.protocol.map",
    "max.incremental.fetch.session.cache.slots",
];

/// The super user of a cluster with `--login`. The name is unlikely to be in a user's files.
const ADMIN: &str = "temporary-admin";
const SUPER_USERS: &str = "super.users";
const AUTHORIZER: &str = "authorizer.class.name";
const STANDARD_AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

/// The options that `ottla serve --temporary` and `ottla run` share.
#[derive(clap::Args)]
pub struct TemporaryArgs {
    /// Number of nodes of the temporary cluster [default: 1]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u8).range(1..=9))]
    nodes: Option<u8>,
    /// File with the topics and records that the temporary cluster begins with, in JSON
    #[arg(long, value_name = "FILE")]
    seed: Option<PathBuf>,
    /// File of `ottla apply` with the topics, users, ACLs and quotas that the temporary cluster begins with; can be
    /// repeated
    #[arg(long, value_name = "FILE")]
    apply: Vec<PathBuf>,
    /// With --login: the user of --apply whose login the tests get, so that a missing ACL fails them [default: a super
    /// user]
    #[arg(long, value_name = "NAME")]
    client_user: Option<String>,
    /// Let tests ask the temporary cluster for faults, with `ottla fault` or by HTTP
    #[arg(long)]
    pub faults: bool,
}

/// A temporary cluster that isn't started yet.
pub struct ClusterPlan {
    /// The number of nodes, at least 1.
    pub nodes: usize,
    /// The topics and records that the cluster begins with.
    pub seed: Seed,
    /// The files of `--apply`, which come before the seed.
    pub files: FilesToApply,
    /// The user of `files` whose login the tests get; `None` for the super user.
    pub client_user: Option<String>,
    /// `true` if clients come through proxies, which make faults on request.
    pub has_faults: bool,
    /// The options of the user, which all nodes have.
    pub options: ServeOptions,
}

impl TemporaryArgs {
    /// Returns whether the user has given one of the options.
    pub fn is_used(&self) -> bool {
        let has_content = self.seed.is_some() || !self.apply.is_empty();
        has_content || self.nodes.is_some() || self.client_user.is_some() || self.faults
    }

    /// Checks the user's `options` for the nodes, reads the files, and returns the plan of the cluster.
    pub fn plan(&self, mut options: ServeOptions) -> Result<ClusterPlan, CommandError> {
        let nodes = usize::from(self.nodes.unwrap_or(1));
        for (key, _) in &options.overrides {
            // The broker ignores blanks and invisible characters around a key.
            let key = key.trim_matches(|one: char| !one.is_ascii_graphic());
            let is_for_faults = self.faults && RESERVED_FOR_FAULTS.contains(&key);
            if RESERVED_KEYS.contains(&key) || is_for_faults || (key == "advertised.listeners" && nodes > 1) {
                return Err(CommandError::usage(format!("a temporary cluster sets {key} itself: leave it out")));
            }
        }
        if nodes > 1 && options.listen.is_some() {
            return Err(CommandError::usage("--listen is for one node; several nodes take free ports on 127.0.0.1"));
        }
        let seed = self.seed.as_deref().map(Seed::read).transpose()?.unwrap_or_default();
        let files = FilesToApply::read(&self.apply, nodes)?;
        if options.authenticate {
            demand_logins(&mut options);
        } else if self.client_user.is_some() {
            return Err(CommandError::usage("--client-user needs --login"));
        } else if files.has_acls() && !options.overrides.iter().any(|(key, _)| key == AUTHORIZER) {
            return Err(CommandError::usage("the ACLs of --apply need --login"));
        }
        let client_user = self.client_user.as_deref().map(|name| user_name(name).to_owned());
        Ok(ClusterPlan { nodes, seed, files, client_user, has_faults: self.faults, options })
    }
}

/// Makes the nodes check ACLs, and gives them a super user with a new password.
fn demand_logins(options: &mut ServeOptions) {
    let rng = host::Rng::os();
    let password = Password::new(format!("{:016x}{:016x}", rng.next_u64(), rng.next_u64()));
    options.login = Some(InterNodeCredentials { user: ADMIN.to_owned(), password });
    let theirs = options.overrides.iter().rfind(|(key, _)| key == SUPER_USERS).map(|(_, users)| format!(";{users}"));
    options.overrides.push((SUPER_USERS.to_owned(), format!("User:{ADMIN}{}", theirs.unwrap_or_default())));
    options.overrides.insert(0, (AUTHORIZER.to_owned(), STANDARD_AUTHORIZER.to_owned()));
}

impl ClusterPlan {
    /// Returns the login of the cluster's super user; `None` without `--login`.
    pub fn login(&self) -> Option<Sasl> {
        let InterNodeCredentials { user, password } = self.options.login.clone()?;
        Some(Sasl::with_password(Mechanism::Scram(ScramHash::Sha512), user, password))
    }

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
            is_temporary: true,
            links: crate::server::node_links::START,
            ..options
        }
    }
}
