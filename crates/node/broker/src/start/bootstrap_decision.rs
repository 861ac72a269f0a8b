//! Decides how a starting node becomes a member of a cluster: it continues in the one that its data directory belongs
//! to, joins an existing one, bootstraps a new one, or waits for other nodes.
//!
//! The decision needs no I/O. The caller asks all nodes that the settings name for their state, calls [`decide`], and
//! repeats both while the result is [`BootstrapStep::Wait`].
//!
//! # Guarantee Nodes with empty directories that name each other found one cluster, never several. Each of them expects
//! the node with the lowest id to bootstrap it, reports that expectation to the others, and bootstraps only when all
//! named nodes expect it. After [`BootstrapStep::Found`], a node must report itself as the expected first node until it
//! is a member. So two nodes can't both be agreed upon, even if their settings name different nodes or one of them
//! restarts in between.

use std::collections::HashSet;

use config::ProcessRoles;
use record::{BrokerId, Uuid};

/// The reason in [`SeedNodeState::Unreachable`] of a node that did not answer in time.
pub const NO_ANSWER: &str = "no answer";

/// The facts about a starting node that decide how it becomes a member of a cluster.
#[derive(Debug, Clone)]
pub struct BootstrapFacts {
    /// The cluster and the node id in the data directory; `None` while the directory is empty.
    pub stored: Option<StoredClusterMembership>,
    /// The path of the data directory, for error messages.
    pub data_dir: String,
    /// The id of this node, if the operator set it.
    pub node_id: Option<BrokerId>,
    /// The `directory.id` of the data directory, by which nodes recognize each other. An empty directory gets a random
    /// one.
    pub directory: Uuid,
    /// The roles that this node may take.
    pub roles: ProcessRoles,
    /// The nodes that the settings name, with their latest answers. This node may be among them.
    pub named: Vec<SeedNode>,
}

/// The cluster of a data directory, and the id of the node that it belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StoredClusterMembership {
    pub cluster: Uuid,
    pub node: BrokerId,
}

/// A node that the settings name.
#[derive(Debug, Clone)]
pub struct SeedNode {
    /// The address in the settings, `HOST:PORT`.
    pub address: String,
    /// The id that `controller.quorum.voters` gives to the node; `None` for an address alone.
    pub id: Option<BrokerId>,
    pub state: SeedNodeState,
}

/// The state of a named node, as far as it is known.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SeedNodeState {
    /// The address is one of this node itself.
    Itself,
    /// The node did not answer. The text is the reason, such as `connection refused`.
    Unreachable(String),
    /// The node's data directory is empty, so the node waits as well.
    Empty {
        /// The id that the operator set for the node; `None` if there is none.
        id: Option<BrokerId>,
        /// The `directory.id` of the node.
        directory: Uuid,
        /// The `directory.id` of the node that this one expects to bootstrap the cluster; `None` while it hasn't
        /// reached all nodes that it names.
        first_node: Option<Uuid>,
    },
    /// The node is a member of a cluster.
    Member {
        /// The id of the node's cluster.
        cluster: Uuid,
        /// `true` if the cluster gives an id to a node without one. Apache Kafka's controllers don't.
        gives_ids: bool,
    },
}

/// The next step of a starting node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BootstrapStep {
    /// The node continues as the member that its data directory belongs to.
    Continue(StoredClusterMembership),
    /// The node bootstraps a new cluster.
    Found,
    /// The node joins a cluster.
    Join {
        cluster: Uuid,
        /// The addresses of the named nodes that are members of the cluster. Each of them can take the node.
        through: Vec<String>,
    },
    /// The node asks the named nodes again after a short time.
    Wait {
        /// A sentence for the operator, which says for which nodes this one waits.
        reason: String,
        /// The `directory.id` of the node that this one expects to bootstrap the cluster, which it reports to nodes
        /// that ask.
        first_node: Option<Uuid>,
    },
}

/// The reason why a node must not start with its settings. The text says what to do.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum IdentityConflictError {
    /// The operator set another node id than that of the data directory.
    #[error(
        "{dir} has the data of node {stored}, but node.id={set}: remove node.id, or choose the directory of node {set} with --data"
    )]
    OtherNode {
        /// The path of the data directory.
        dir: String,
        /// The node id in the data directory.
        stored: BrokerId,
        /// The node id that the operator set.
        set: BrokerId,
    },
    /// A named node is a member of another cluster than the data directory.
    #[error(
        "{dir} belongs to the cluster {own}, but {address} to the cluster {other}. To continue in {own}, remove the address from \
         --join or controller.quorum.bootstrap.servers; to join {other}, choose an empty directory with --data"
    )]
    OtherCluster {
        /// The path of the data directory.
        dir: String,
        /// The id of the cluster in the data directory.
        own: Uuid,
        /// The address of the named node.
        address: String,
        /// The id of the named node's cluster.
        other: Uuid,
    },
    /// The named nodes are members of different clusters.
    #[error("{one} and {other} belong to different clusters: name only nodes of the cluster that this node is to join")]
    TwoClusters {
        /// The address of a node in one of the clusters.
        one: String,
        /// The address of a node in the other cluster.
        other: String,
    },
    /// A named node has another id than `controller.quorum.voters` says.
    #[error("{address} has node.id={set}, but controller.quorum.voters has {named}@{address}: correct one of them")]
    OtherVoter {
        /// The address of the named node.
        address: String,
        /// The node id that the operator set for the named node.
        set: BrokerId,
        /// The node id in `controller.quorum.voters`.
        named: BrokerId,
    },
    /// Two nodes that are to bootstrap a cluster have the same id.
    #[error("{one} and {other} both have node.id={id}: set another id for one of them, or remove node.id from both")]
    SameId {
        /// The name of the first node with this id: its address, or `this node`.
        one: String,
        /// The address of the second node with this id.
        other: String,
        /// The node id that both nodes have.
        id: BrokerId,
    },
    /// The node only fetches the metadata, and the settings name no controller.
    #[error(
        "{dir} has the data of a broker whose controllers are other nodes: name them in controller.quorum.bootstrap.servers"
    )]
    NoController {
        /// The path of the data directory.
        dir: String,
    },
    /// Controllers of Apache Kafka decide in the cluster, and this node has metadata of its own.
    #[error(
        "{address} is a controller of Apache Kafka in the cluster of this node, and two kinds of controllers would decide differently: \
         stop all of Kafka's controllers, the active one last"
    )]
    TwoControllerKinds {
        /// The address of the controller.
        address: String,
    },
    /// The node would continue metadata of Apache Kafka that another node has continued already.
    #[error(
        "{address} has continued the metadata of Apache Kafka's controllers already: start this node with an empty directory, and without \
         --replace-kafka"
    )]
    Continued {
        /// The address of the other node.
        address: String,
    },
    /// The cluster's controllers are those of Apache Kafka, and the node is only a controller.
    #[error(
        "{address} is a controller of Apache Kafka, which shares its decisions only with others of its kind: set process.roles=broker"
    )]
    NeedsBroker {
        /// The address of the controller.
        address: String,
    },
    /// The cluster gives no ids, and the operator set none.
    #[error(
        "{address} is a controller of Apache Kafka, which gives no ids to new nodes: set node.id to one that no other node has"
    )]
    NeedsId {
        /// The address of the controller.
        address: String,
    },
}

/// A node with an empty directory that could found the cluster.
#[derive(Debug)]
struct FirstNodeCandidate {
    /// The node's id; a node without one bootstraps a cluster only with others of the kind.
    id: Option<BrokerId>,
    directory: Uuid,
    name: String,
}

/// Returns the next step of a starting node.
///
/// # Errors
/// The settings contradict the data directory or the named nodes, and waiting wouldn't help.
pub fn decide(starting: &BootstrapFacts) -> Result<BootstrapStep, IdentityConflictError> {
    let members = starting.members();
    if let Some(stored) = starting.stored {
        return starting.check_stored(stored, &members).map(|()| BootstrapStep::Continue(stored));
    }
    let others: Vec<&SeedNode> = starting.named.iter().filter(|named| !starting.is_itself(named)).collect();
    if others.is_empty() {
        return Ok(BootstrapStep::Found);
    }
    // One member is enough, also if other nodes are silent: to join creates no second cluster.
    if let Some((first, cluster, gives_ids)) = members.first() {
        if let Some((other, ..)) = members.iter().find(|(_, other, _)| other != cluster) {
            return Err(IdentityConflictError::TwoClusters {
                one: first.address.clone(),
                other: other.address.clone(),
            });
        }
        if !gives_ids && !starting.roles.broker {
            return Err(IdentityConflictError::NeedsBroker { address: first.address.clone() });
        }
        if !gives_ids && starting.own_id().is_none() {
            return Err(IdentityConflictError::NeedsId { address: first.address.clone() });
        }
        let through = members.iter().map(|(named, ..)| named.address.clone()).collect();
        return Ok(BootstrapStep::Join { cluster: *cluster, through });
    }
    starting.check_ids(&others)?;
    // A silent node may be a member of a cluster, so nobody bootstraps one before all have answered.
    match unreachable(&others) {
        Some(reason) => Ok(BootstrapStep::Wait { reason, first_node: None }),
        None => Ok(starting.agree(&others)),
    }
}

impl BootstrapFacts {
    fn is_itself(&self, named: &SeedNode) -> bool {
        match &named.state {
            SeedNodeState::Itself => true,
            SeedNodeState::Empty { directory, .. } => *directory == self.directory,
            SeedNodeState::Unreachable(_) | SeedNodeState::Member { .. } => false,
        }
    }

    /// Returns the named nodes that are members of a cluster, each with the id of its cluster, and `true` if the
    /// cluster gives ids.
    fn members(&self) -> Vec<(&SeedNode, Uuid, bool)> {
        let mut members = Vec::new();
        for named in &self.named {
            if let SeedNodeState::Member { cluster, gives_ids } = named.state {
                members.push((named, cluster, gives_ids));
            }
        }
        members
    }

    fn check_stored(
        &self,
        stored: StoredClusterMembership,
        members: &[(&SeedNode, Uuid, bool)],
    ) -> Result<(), IdentityConflictError> {
        let dir = self.data_dir.clone();
        if let Some(set) = self.node_id.filter(|set| *set != stored.node) {
            return Err(IdentityConflictError::OtherNode { dir, stored: stored.node, set });
        }
        match members.iter().find(|(_, cluster, _)| *cluster != stored.cluster) {
            Some((named, other, _)) => {
                let address = named.address.clone();
                Err(IdentityConflictError::OtherCluster { dir, own: stored.cluster, address, other: *other })
            }
            None => Ok(()),
        }
    }

    /// Refuses ids that two empty nodes share, or that differ from those in `controller.quorum.voters`.
    fn check_ids(&self, others: &[&SeedNode]) -> Result<(), IdentityConflictError> {
        let mut seen: Vec<(BrokerId, Uuid, &str)> =
            self.node_id.iter().map(|id| (*id, self.directory, "this node")).collect();
        for named in others {
            let SeedNodeState::Empty { id: Some(id), directory, .. } = &named.state else { continue };
            let address = named.address.clone();
            if let Some(voter) = named.id.filter(|voter| voter != id) {
                return Err(IdentityConflictError::OtherVoter { address, set: *id, named: voter });
            }
            if let Some((_, _, one)) = seen.iter().find(|(other, dir, _)| other == id && dir != directory) {
                return Err(IdentityConflictError::SameId { one: (*one).to_owned(), other: address, id: *id });
            }
            seen.push((*id, *directory, &named.address));
        }
        Ok(())
    }

    /// Returns whether the settings name another node than this one.
    pub fn names_others(&self) -> bool {
        self.named.iter().any(|named| !self.is_itself(named))
    }

    /// Returns the number of other named nodes that wait with an empty directory. One with several names counts once.
    pub fn waiting_nodes(&self) -> usize {
        let directory = |named: &SeedNode| match named.state {
            SeedNodeState::Empty { directory, .. } if directory != self.directory => Some(directory),
            _ => None,
        };
        self.named.iter().filter_map(directory).collect::<HashSet<Uuid>>().len()
    }

    /// Returns the address of a named node that listens but has not answered in time, so that its cluster is unknown.
    pub fn silent(&self) -> Option<&str> {
        let is_silent =
            |named: &&SeedNode| matches!(&named.state, SeedNodeState::Unreachable(reason) if reason == NO_ANSWER);
        self.named.iter().find(is_silent).map(|named| &*named.address)
    }

    /// Returns whether a named node is a controller of Apache Kafka.
    pub fn finds_kafka(&self) -> bool {
        self.named.iter().any(|named| matches!(named.state, SeedNodeState::Member { gives_ids: false, .. }))
    }

    /// Checks that no other controller decides apart from this node, which has metadata of its own. With `is_new`, it
    /// is about to continue those of Apache Kafka's controllers.
    pub fn check_controller_kinds(&self, is_new: bool) -> Result<(), IdentityConflictError> {
        for (named, _, gives_ids) in self.members() {
            let address = named.address.clone();
            match gives_ids {
                false => return Err(IdentityConflictError::TwoControllerKinds { address }),
                true if is_new => return Err(IdentityConflictError::Continued { address }),
                true => {}
            }
        }
        Ok(())
    }

    /// Returns the id that this node takes when it bootstraps or joins a cluster: the one that the operator set, or
    /// that `controller.quorum.voters` has for its address. `None` to get one from the cluster.
    pub fn own_id(&self) -> Option<BrokerId> {
        let voter = self.named.iter().filter(|named| self.is_itself(named)).find_map(|named| named.id);
        self.node_id.or(voter)
    }

    /// Returns the next step when all named nodes are empty: the node that all of them expect to bootstrap the cluster
    /// does so.
    fn agree(&self, others: &[&SeedNode]) -> BootstrapStep {
        let candidates = self.candidates(others);
        // All nodes must choose alike: by the lowest id, nodes without one last, and then by the directory id.
        let first_node = candidates.iter().min_by_key(|node| (node.id.is_none(), node.id, node.directory));
        let first_node = first_node.expect("all other named nodes are empty, and there is at least one");
        let reason = match first_node.directory == self.directory {
            true if others.iter().all(|named| expectation(named) == Some(self.directory)) => {
                return BootstrapStep::Found;
            }
            true => self.disagreement(others),
            false if others.iter().any(|named| expectation(named) == Some(self.directory)) => format!(
                "waiting for {0} to bootstrap a cluster, but another node waits for this one: name the same nodes in \
                 the settings of all of them, or start {0} without naming others",
                first_node.name
            ),
            false => format!("waiting for {} to bootstrap a cluster", first_node.name),
        };
        BootstrapStep::Wait { reason, first_node: Some(first_node.directory) }
    }

    /// Returns the nodes that could found a cluster: the named ones. This node is one of them only if a name leads to
    /// it.
    fn candidates(&self, others: &[&SeedNode]) -> Vec<FirstNodeCandidate> {
        let other = |named: &&SeedNode| match &named.state {
            SeedNodeState::Empty { id, directory, .. } => {
                Some(FirstNodeCandidate { id: id.or(named.id), directory: *directory, name: named.address.clone() })
            }
            _ => None,
        };
        let is_named = self.roles.controller && self.named.iter().any(|named| self.is_itself(named));
        let own = FirstNodeCandidate { id: self.own_id(), directory: self.directory, name: "this node".to_owned() };
        others.iter().filter_map(other).chain(is_named.then_some(own)).collect()
    }

    /// Returns a sentence that names the nodes that do not expect this one to bootstrap the cluster yet.
    fn disagreement(&self, others: &[&SeedNode]) -> String {
        let is_other = |first_node| first_node != self.directory;
        match others.iter().find(|named| expectation(named).is_some_and(is_other)) {
            Some(other) => format!(
                "waiting for {}, which expects another node than this one to bootstrap the cluster: name the same \
                 nodes in the settings of all of them",
                other.address
            ),
            None => {
                let late = others.iter().filter(|named| expectation(named).is_none());
                let late = list(late.map(|named| named.address.clone()));
                format!("waiting for {late} to reach all nodes that its settings name")
            }
        }
    }
}

/// Returns the `directory.id` of the node that `named` expects to bootstrap the cluster; `None` if it expects none yet.
fn expectation(named: &SeedNode) -> Option<Uuid> {
    match &named.state {
        SeedNodeState::Empty { first_node, .. } => *first_node,
        _ => None,
    }
}

/// Returns a sentence that names the nodes that did not answer; `None` if all did.
fn unreachable(others: &[&SeedNode]) -> Option<String> {
    let reason = |named: &&SeedNode| match &named.state {
        SeedNodeState::Unreachable(reason) => Some(format!("{} ({reason})", named.address)),
        _ => None,
    };
    let missing: Vec<String> = others.iter().filter_map(reason).collect();
    (!missing.is_empty()).then(|| {
        format!(
            "waiting for {}: a node with an empty directory joins the cluster of the nodes that its settings name, and a new cluster \
             begins only when all of them answer",
            list(missing.into_iter())
        )
    })
}

/// Joins `items` to a list for a sentence, such as `a, b and c`.
fn list(items: impl Iterator<Item = String>) -> String {
    let mut items: Vec<String> = items.collect();
    match (items.pop(), items.is_empty()) {
        (Some(last), false) => format!("{} and {last}", items.join(", ")),
        (last, _) => last.unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests;
