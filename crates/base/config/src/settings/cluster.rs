//! Holds the settings of a node as a member of a cluster: its roles, the nodes that it knows before it has any
//! metadata, its listeners for other nodes, and the times of the protocol between nodes.

#[cfg(test)]
mod tests;

use std::time::Duration;

use record::BrokerId;
use wire::SecurityProtocol;

use super::listener_addresses::{Endpoint, Listener};
use crate::error::{ConfigError, InvalidConfigValue};

/// The settings of a node as a member of a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterConfig {
    /// The roles that this node may take (`process.roles`); both without the key.
    pub roles: ProcessRoles,
    /// The id of this node, if the operator set it (`node.id` or `broker.id`). With `None`, a node that joins a cluster
    /// gets its id from the cluster, and one that bootstraps a cluster has [`Config::node_id`](crate::Config::node_id).
    pub node_id: Option<BrokerId>,
    /// The nodes at which this one looks for its cluster (`--join`, or `controller.quorum.voters` and
    /// `controller.quorum.bootstrap.servers`). This node may be among them.
    pub named: Vec<SeedAddress>,
    /// The protocol with which this node connects to the nodes in [`ClusterConfig::named`].
    pub named_protocol: SecurityProtocol,
    /// The name of the listener whose settings apply to connections to the nodes in [`ClusterConfig::named`]. This node
    /// may not have such a listener itself.
    pub named_listener: String,
    /// `true` with `--cluster`: this node takes other nodes on a network address.
    pub takes_nodes: bool,
    /// The listeners in `controller.listener.names`, which serve only nodes and tools for controllers. If there are
    /// none, the listeners for clients serve nodes, too.
    pub controller_listeners: Vec<Listener>,
    /// The name of the listener at which brokers connect to each other (`inter.broker.listener.name`,
    /// `security.inter.broker.protocol`), in capitals.
    pub listener_between_brokers: String,
    /// `true` if a stopping broker hands over its leaderships first (`controlled.shutdown.enable`).
    pub has_controlled_shutdown: bool,
    /// The number of bytes of metadata records after which a controller writes a new checkpoint
    /// (`metadata.log.max.record.bytes.between.snapshots`).
    pub checkpoint_after_bytes: u64,
    /// The times of the protocol between nodes.
    pub times: ClusterTimeouts,
}

/// The roles that a node may take in its cluster. At least one of them is `true`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProcessRoles {
    /// `true` if the node stores partitions and serves clients.
    pub broker: bool,
    /// `true` if the node may become a controller, which decides on the cluster metadata.
    pub controller: bool,
}

/// A node that the settings name, at which a starting node looks for its cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SeedAddress {
    /// The id that `controller.quorum.voters` gives to the node; `None` for an address alone.
    pub id: Option<BrokerId>,
    /// The address at which the node listens.
    pub address: Endpoint,
}

/// The times of the protocol between nodes. Each is at least one millisecond.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterTimeouts {
    /// The time between two heartbeats of a broker to the active controller (`broker.heartbeat.interval.ms`).
    pub heartbeat_interval: Duration,
    /// The time without a heartbeat after which the active controller fences a broker (`broker.session.timeout.ms`).
    pub session_timeout: Duration,
    /// `true` unless `broker.session.timeout.ms` is set: other replicas then take over from a silent node before its
    /// session expires.
    pub suspects_silent: bool,
    /// The longest time for a broker's registration after its start (`initial.broker.registration.timeout.ms`).
    pub registration_timeout: Duration,
    /// `true` unless `initial.broker.registration.timeout.ms` is set: only time in which a controller refuses the
    /// registration then counts.
    pub awaits_controller: bool,
    /// The longest time that a broker waits for the response of another node (`request.timeout.ms`).
    pub request_timeout: Duration,
    /// The longest time that a request for metadata waits for its response (`controller.quorum.request.timeout.ms`).
    pub metadata_request_timeout: Duration,
    /// The time between a failed request for metadata and the next one (`controller.quorum.retry.backoff.ms`).
    pub metadata_retry_backoff: Duration,
}

impl Default for ClusterConfig {
    fn default() -> ClusterConfig {
        ClusterConfig {
            roles: ProcessRoles { broker: true, controller: true },
            node_id: None,
            named: Vec::new(),
            named_protocol: SecurityProtocol::Plaintext,
            named_listener: "PLAINTEXT".to_owned(),
            takes_nodes: false,
            controller_listeners: Vec::new(),
            listener_between_brokers: "PLAINTEXT".to_owned(),
            has_controlled_shutdown: true,
            checkpoint_after_bytes: 8 << 20,
            times: ClusterTimeouts::default(),
        }
    }
}

impl Default for ClusterTimeouts {
    /// Returns Kafka's defaults.
    fn default() -> ClusterTimeouts {
        ClusterTimeouts {
            heartbeat_interval: Duration::from_secs(2),
            session_timeout: Duration::from_secs(9),
            suspects_silent: true,
            registration_timeout: Duration::from_secs(60),
            awaits_controller: true,
            request_timeout: Duration::from_secs(30),
            metadata_request_timeout: Duration::from_secs(2),
            metadata_retry_backoff: Duration::from_millis(20),
        }
    }
}

impl ClusterTimeouts {
    /// Returns a warning for the operator if a broker would be fenced between two of its heartbeats.
    pub(crate) fn warning(&self) -> Option<String> {
        let (interval, timeout) = (self.heartbeat_interval.as_millis(), self.session_timeout.as_millis());
        (interval * 2 > timeout).then(|| {
            format!(
                "broker.heartbeat.interval.ms={interval} is more than half of broker.session.timeout.ms={timeout}: one late heartbeat \
                 fences the broker"
            )
        })
    }
}

/// The values of the configuration keys that name other nodes, as they were set.
#[derive(Debug, Clone, Default)]
pub struct RawInterNodeSettings {
    /// The value of `controller.quorum.bootstrap.servers`; empty if it is not set.
    pub bootstrap: Vec<SeedAddress>,
    /// The value of `controller.quorum.voters`, without entries that have no real address; empty if it is not set.
    pub voters: Vec<SeedAddress>,
    /// The value of `inter.broker.listener.name`; `None` if it is not set.
    pub listener_between_brokers: Option<String>,
    /// The value of `security.inter.broker.protocol`.
    pub protocol_between_brokers: SecurityProtocol,
}

impl RawInterNodeSettings {
    /// Returns all nodes that the keys name, each address once.
    pub fn named(&self) -> Vec<SeedAddress> {
        let mut named: Vec<SeedAddress> = Vec::new();
        // Voters go first, so that an address in both keys keeps its id.
        for node in self.voters.iter().chain(&self.bootstrap) {
            if !named.iter().any(|other| other.address == node.address) {
                named.push(node.clone());
            }
        }
        named
    }

    /// Returns the listener at which brokers connect to each other: the one that `inter.broker.listener.name` names, or
    /// else the first with the protocol of `security.inter.broker.protocol`. Without such a listener, the one with the
    /// best protection goes first, so that brokers never connect unencrypted by mistake. `None` if there are no
    /// `listeners`.
    pub fn between_brokers<'l>(&self, listeners: &'l [Listener]) -> Option<&'l Listener> {
        let has_name = |listener: &&Listener| {
            self.listener_between_brokers.as_ref().is_some_and(|name| name.eq_ignore_ascii_case(&listener.name))
        };
        let has_protocol = |listener: &&Listener| {
            self.listener_between_brokers.is_none() && listener.protocol() == self.protocol_between_brokers
        };
        let find = |is_it: &dyn Fn(&&Listener) -> bool| listeners.iter().find(is_it);
        find(&has_name)
            .or_else(|| find(&has_protocol))
            .or_else(|| find(&|listener| listener.is_encrypted && listener.has_sasl))
            .or_else(|| find(&|listener| listener.is_encrypted))
            .or_else(|| find(&|listener| listener.has_sasl))
            .or_else(|| listeners.first())
    }
}

/// Parses `process.roles`, whose words were checked before. Refuses an empty list.
pub fn roles(value: &str) -> Result<ProcessRoles, InvalidConfigValue> {
    let has = |role| value.split(',').any(|word| word.trim() == role);
    match (has("broker"), has("controller")) {
        (false, false) => Err(InvalidConfigValue::new("a role is needed: broker, controller, or both")),
        (broker, controller) => Ok(ProcessRoles { broker, controller }),
    }
}

/// Parses a list of `HOST:PORT`, such as the value of `controller.quorum.bootstrap.servers`.
pub fn addresses(value: &str) -> Result<Vec<SeedAddress>, InvalidConfigValue> {
    let parse = |entry: &str| {
        let address = Endpoint::parse(entry)
            .ok_or_else(|| InvalidConfigValue::new(format!("expected HOST:PORT, not {entry}")))?;
        Ok(SeedAddress { id: None, address })
    };
    entries(value).map(parse).collect()
}

/// Parses a list of `ID@HOST:PORT`, the value of `controller.quorum.voters`. Leaves out entries with the host 0.0.0.0,
/// by which Kafka names voters whose address isn't known yet.
pub fn voters(value: &str) -> Result<Vec<SeedAddress>, InvalidConfigValue> {
    let parse = |entry: &str| {
        let (id, address) = entry.split_once('@')?;
        let id: i32 = id.trim().parse().ok().filter(|id| *id >= 0)?;
        Some(SeedAddress { id: Some(BrokerId(id)), address: Endpoint::parse(address)? })
    };
    let parsed = entries(value).map(|entry| {
        parse(entry).ok_or_else(|| InvalidConfigValue::new(format!("expected ID@HOST:PORT, not {entry}")))
    });
    parsed.filter(|voter| !matches!(voter, Ok(voter) if voter.address.host == "0.0.0.0")).collect()
}

/// Parses a number of milliseconds from 0 on. Returns at least one millisecond, because work that repeats after no time
/// would never end.
pub fn period(value: &str) -> Result<Duration, InvalidConfigValue> {
    crate::definition::value_parsers::millis(value).map(|period| period.max(Duration::from_millis(1)))
}

/// Returns the addresses of `--join`.
pub fn joined(addresses: &[String]) -> Result<Vec<SeedAddress>, ConfigError> {
    let parse = |address: &String| {
        let parsed =
            Endpoint::parse(address).ok_or_else(|| ConfigError::invalid("--join", address, "expected HOST:PORT"));
        Ok(SeedAddress { id: None, address: parsed? })
    };
    addresses.iter().map(parse).collect()
}

fn entries(value: &str) -> impl Iterator<Item = &str> {
    value.split(',').map(str::trim).filter(|entry| !entry.is_empty())
}
