//! Exchanges rosters with other nodes while this one runs, and stops the node if one shows that it must not continue.
//!
//! Each connection to another member begins with the exchange, before any message of the quorum. A node without a
//! leader also calls all nodes that it knows of, because it may have a new address, or its cluster may have continued
//! without it.

use std::collections::{HashMap, HashSet};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use access::Acl;
use config::Config;
use host::Disk;
use metadata::Voter;
use metadata::features::UPGRADE_STEP;
use net::outgoing::{Address, ConnectOptions, Connection, LinkFailure, greeting_refusal};
use parking_lot::Mutex;
use quorum::{Roster, RosterComparisonResult};
use record::Uuid;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use wire::messages::node_state::NodeStateResponse;

use super::fatal_error::ClusterError;
use super::peer_addresses::addresses;
use super::quorum_roster_request::{self, QuorumRosterAnswer};
use super::stale_node_marker_file;
use crate::control::{MetadataControlHandle, QuorumState};

/// The time between two calls of one address by a node without a leader. A member that has lost its disk
/// [holds its first writes](super::first_write_hold) only for two such calls.
const PAUSE: Duration = Duration::from_millis(250);
/// The time between two calls by a sole voter of the nodes that its settings name.
const LONG_PAUSE: Duration = Duration::from_secs(5);

/// The directory and the seed nodes with which this node started, which an exchange of rosters needs.
pub struct RosterExchangeContext {
    disk: Disk,
    /// The directory for the metadata.
    dir: PathBuf,
    /// The `directory.id` of that directory.
    directory: Uuid,
    /// The addresses of the nodes that the settings name.
    named: Vec<Address>,
    has_broker: bool,
    reports_rollback: bool,
}

/// The side of this node in exchanges of rosters. It doesn't keep the connections alive that use it.
pub struct QuorumRosterExchange {
    pub(crate) origin: RosterExchangeContext,
    pub(crate) cluster: Uuid,
    pub(crate) own: Voter,
    pub(crate) listener: Arc<str>,
    pub(crate) quorum: watch::Receiver<Arc<QuorumState>>,
    pub(crate) control: Arc<OnceLock<MetadataControlHandle>>,
    pub(crate) errors: watch::Sender<Option<ClusterError>>,
    /// `true` if no process with this node's identity listens at the address that the node had before.
    pub(crate) has_vacated: AtomicBool,
    pub(crate) cluster_acls: Mutex<Vec<Arc<Acl>>>,
}

impl RosterExchangeContext {
    /// Returns the facts of a node with `config`, whose directory for metadata has the id `directory`.
    pub fn new(disk: &Disk, config: &Config, directory: Uuid) -> RosterExchangeContext {
        let named = config.cluster.named.iter().map(|node| &node.address);
        RosterExchangeContext {
            disk: disk.clone(),
            dir: config.metadata_dir.clone(),
            directory,
            named: named.map(|named| Address { host: named.host.clone(), port: named.port }).collect(),
            has_broker: config.cluster.roles.broker,
            reports_rollback: config.reports_rollback,
        }
    }
}

impl QuorumRosterExchange {
    /// Returns the present roster of this node.
    pub fn roster(&self) -> Roster {
        let roster = Roster::of(&self.quorum.borrow().status, self.own.clone(), self.origin.directory);
        Roster {
            has_vacated: self.has_vacated.load(Ordering::Relaxed),
            is_restored: self.origin.reports_rollback,
            ..roster
        }
    }

    /// Returns the ACLs on the cluster that this node has last got from a member that it called.
    pub fn cluster_acls(&self) -> Vec<Arc<Acl>> {
        self.cluster_acls.lock().clone()
    }

    /// Acts on the roster of another node of the cluster. Returns whether this node may continue.
    pub fn meet(&self, theirs: &Roster) -> bool {
        let may_go_on = self.judge(theirs);
        if let Some(control) = self.control.get().filter(|_| may_go_on) {
            control.meet(theirs.clone());
        }
        may_go_on
    }

    /// Makes the first exchange on a connection to the node `expected`. Fails if another node responds, or if the
    /// response shows that this node must stop.
    pub(crate) async fn greet(&self, connection: &Connection, expected: Option<i32>) -> Result<(), LinkFailure> {
        let roster = self.roster().encode();
        let request = quorum_roster_request::request(self.cluster, &self.own, &roster);
        let response = connection.call_unlisted(&request).await?;
        let (response, address) = (response.read::<NodeStateResponse<'_>>()?, connection.address());
        let answer = QuorumRosterAnswer::of(&response, self.cluster);
        let misfit = (!self.take(&answer)).then(|| match answer {
            QuorumRosterAnswer::TooOld(_) => format!("runs a release before 0.41.0: {UPGRADE_STEP}"),
            _ => "has metadata that don't fit those of this node".to_owned(),
        });
        match greeting_refusal(&request, expected, &response).or(misfit) {
            None => Ok(()),
            Some(reason) => Err(LinkFailure::Refused { address: address.clone(), reason }),
        }
    }

    /// Calls other nodes whenever this one lacks contact with a leader, until the node stops.
    pub(crate) async fn keep_calling(self: Arc<Self>, options: ConnectOptions) {
        let (mut calls, mut under_way) = (JoinSet::new(), HashSet::new());
        let (mut reported, mut next_check) = (HashSet::new(), Instant::now());
        let mut answers = HashMap::new();
        loop {
            let own = self.roster();
            while let Some(Ok((address, answer))) = calls.try_join_next() {
                under_way.remove(&address);
                let theirs = QuorumRosterAnswer::roster(&answer).into_iter();
                reported.extend(
                    theirs.flat_map(|theirs| quorum_roster_request::peers_to_query(&own, theirs, &self.listener)),
                );
                answers.insert(address, answer);
            }
            // A new member has no voters yet, and may get answers from before it joined.
            if own.standing.has_leader || own.voters.is_empty() || !self.origin.has_broker {
                answers.clear();
            }
            let rosters = Vec::from_iter(answers.values().filter_map(QuorumRosterAnswer::roster));
            if let Some(leader) = own.disowning_leader(&rosters) {
                self.stop(ClusterError::Outdated(leader.own.node), &own, leader);
            }
            let mut due: Vec<Address> = reported.drain().collect();
            if !own.standing.has_leader || !own.standing.is_settled {
                due.extend(quorum_roster_request::peers_to_query(&own, &own, &self.listener));
                due.extend_from_slice(&self.origin.named);
            } else if own.votes_alone() && Instant::now() >= next_check {
                // A sole voter always has a leader, but may run on an old backup. Only the named nodes can tell.
                (due, next_check) = (self.origin.named.clone(), Instant::now() + LONG_PAUSE);
            } else {
                due.clear();
            }
            for address in due.into_iter().filter(|address| under_way.insert(address.clone())) {
                calls.spawn(Arc::clone(&self).call(address, options.clone()));
            }
            sleep(PAUSE).await;
        }
    }

    async fn call(self: Arc<Self>, address: Address, options: ConnectOptions) -> (Address, QuorumRosterAnswer) {
        let own = self.roster();
        let answer = quorum_roster_request::ask(
            &address,
            &options,
            &quorum_roster_request::request(self.cluster, &self.own, &own.encode()),
        )
        .await;
        if own.former_self().is_some_and(|former| addresses(&former.endpoints, &self.listener).contains(&address)) {
            // The old address may be another name of the present one. A copy of this node there is a reason to stop.
            self.has_vacated.store(!matches!(answer, QuorumRosterAnswer::Unknown), Ordering::Relaxed);
        }
        self.take(&answer);
        (address, answer)
    }

    /// Acts on an answer. Returns whether this node may continue beside the node that has answered.
    fn take(&self, answer: &QuorumRosterAnswer) -> bool {
        match answer {
            QuorumRosterAnswer::Roster(theirs, acls) => {
                // A member that is starting itself sends none.
                if !acls.is_empty() {
                    self.cluster_acls.lock().clone_from(acls);
                }
                self.meet(theirs)
            }
            QuorumRosterAnswer::TooOld(node) => {
                // A starting node yields, as if the answer had come in time. A working quorum only shuts the node out.
                if !self.roster().standing.is_settled {
                    self.errors.send_modify(|known| _ = known.get_or_insert(ClusterError::OlderNode(*node)));
                }
                false
            }
            QuorumRosterAnswer::OtherCluster | QuorumRosterAnswer::Vacant | QuorumRosterAnswer::Unknown => true,
        }
    }

    /// Stops this node if `theirs` demands it. Returns whether the node may continue.
    fn judge(&self, theirs: &Roster) -> bool {
        let own = self.roster();
        let place = |member: &Voter| addresses(&member.endpoints, &self.listener).first().map(Address::to_string);
        let error = match own.judge(theirs) {
            RosterComparisonResult::Current => return true,
            // A new member has no metadata by which it could tell a roster from before it joined.
            RosterComparisonResult::Forgotten if own.voters.is_empty() => return true,
            // A controller that was removed while it runs has no clients and no say.
            RosterComparisonResult::Forgotten if !self.origin.has_broker && !own.standing.has_leader => return false,
            RosterComparisonResult::Outdated | RosterComparisonResult::Forgotten => {
                ClusterError::Outdated(theirs.own.node)
            }
            RosterComparisonResult::Displaced => {
                ClusterError::Twin(theirs.member(own.id()).and_then(place).unwrap_or_default())
            }
            RosterComparisonResult::Forked => return false,
            RosterComparisonResult::Outvoted => ClusterError::Forked(theirs.own.node),
            RosterComparisonResult::Copy => ClusterError::Twin(place(&theirs.own).unwrap_or_default()),
        };
        self.stop(error, &own, theirs);
        false
    }

    /// Stops this node with the `error` that follows from `theirs`, unless it stops already.
    fn stop(&self, error: ClusterError, own: &Roster, theirs: &Roster) {
        self.errors.send_if_modified(|known| {
            let is_first = known.is_none();
            // The marker is on disk before anybody sees the error and stops the node.
            if is_first && matches!(error, ClusterError::Outdated(_)) {
                self.remember(own, theirs);
            }
            known.get_or_insert(error);
            is_first
        });
    }

    /// Tells the next start that this node is outdated, and where its cluster is.
    fn remember(&self, own: &Roster, theirs: &Roster) {
        let mut cluster = addresses(&theirs.own.endpoints, &self.listener);
        cluster.extend(quorum_roster_request::peers_to_query(own, theirs, &self.listener));
        if let Err(error) =
            stale_node_marker_file::write(&self.origin.disk, &self.origin.dir, self.own.directory, &cluster)
        {
            tracing::warn!(%error, "cannot note that this node is outdated: start it with --join");
        }
    }
}
