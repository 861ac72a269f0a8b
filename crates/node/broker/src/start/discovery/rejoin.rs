//! Asks other nodes before a starting node acts on its stored metadata, and brings it back into a cluster that has
//! continued without it.
//!
//! That happens when the node's directory is an old backup, when the node was removed, or after `ottla cluster recover`
//! on another node. The metadata of such a node may contradict those of the cluster, so they are set aside and copied
//! again. The logs of the partitions stay.

use std::sync::Arc;
use std::time::Duration;

use controller::MetadataLog;
use controller_runtime::membership::fatal_error::ClusterError;
use controller_runtime::membership::quorum_roster_request::{self, QuorumRosterAnswer};
use controller_runtime::membership::stale_node_marker_file;
use host::Disk;
use metadata::Endpoint;
use metadata::rollback::AppliedPosition;
use net::outgoing::Address;
use quorum::Roster;
use storage::LogDir;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::peer_requests::{JoinResult, connect_options};
use super::rejoin_decision::{RejoinStep, decide};
use super::seed_nodes::{ClusterJoinRefusals, SeedQueryContext, TIMEOUT, address, is_own, join};
use crate::start::bootstrap_decision::{BootstrapFacts, StoredClusterMembership};
use crate::start::error::StartError;
use crate::start::meta_properties::METADATA;

/// The longest time that a node waits for each answer, if it needs other nodes to decide anything.
pub const MEMBER_TIMEOUT: Duration = Duration::from_millis(300);
/// The longest time that a sole voter waits for the nodes that it learns of. Once it runs, nothing keeps it from
/// deciding.
const SOLE_VOTER_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause before the cluster is asked again.
const PAUSE: Duration = Duration::from_millis(200);

/// A starting node that has metadata of its own.
pub struct ReturningNode<'a> {
    /// The facts for questions to other nodes.
    pub seed_query: &'a SeedQueryContext<'a>,
    /// The disk with the data directories.
    pub disk: &'a Disk,
    /// The cluster and the id of the node.
    pub membership: StoredClusterMembership,
    /// The roster that the node has stored.
    pub own: &'a Roster,
    /// The addresses that the node tells other nodes, the preferred one first.
    pub endpoints: &'a [Endpoint],
}

/// The result of asking all nodes once.
#[derive(Default)]
struct CollectedQuorumRosters {
    rosters: Vec<(Address, Roster)>,
    /// The addresses at which nobody answered.
    missing: Vec<Address>,
}

impl ReturningNode<'_> {
    /// Returns when the node may open its quorum: `true` as a new member with the directory id in `starting`, `false`
    /// as the member that it was.
    pub async fn find_place(&self, starting: &BootstrapFacts) -> Result<bool, StartError> {
        let (dir, member) = (&self.seed_query.config.metadata_dir, self.own.own.directory);
        let in_dir = |error| StartError::in_dir(dir, error);
        let mut remembered = stale_node_marker_file::read(self.disk, dir, member).map_err(in_dir)?;
        let (begun, mut refusals, mut last_reason) = (Instant::now(), ClusterJoinRefusals::default(), String::new());
        loop {
            let answers = self.ask(remembered.as_deref().unwrap_or_default()).await?;
            let step = decide(self.own, &answers.rosters, remembered.is_some());
            // Stored before the node acts: at its next start, the nodes that know better may be down.
            if remembered.is_none() && matches!(step, RejoinStep::JoinAgain(_) | RejoinStep::Wait) {
                let cluster: Vec<Address> = answers.rosters.iter().map(|(address, _)| address.clone()).collect();
                stale_node_marker_file::write(self.disk, dir, member, &cluster).map_err(in_dir)?;
                remembered = Some(cluster);
            }
            let reason = match step {
                RejoinStep::Continue if self.may_be_backup(&answers) && begun.elapsed() < SOLE_VOTER_TIMEOUT => {
                    format!(
                        "the metadata of this node know no other node: waiting a moment for {}",
                        list(&answers.missing)
                    )
                }
                RejoinStep::Continue => {
                    return stale_node_marker_file::remove(self.disk, dir).map(|()| false).map_err(in_dir);
                }
                RejoinStep::Refuse(address) => {
                    return Err(StartError::Cluster(ClusterError::Twin(address.to_string())));
                }
                RejoinStep::Wait => self.reason_to_wait(&answers),
                RejoinStep::JoinAgain(through) => {
                    match join(self.seed_query, starting, self.endpoints, (self.membership.cluster, &through)).await {
                        JoinResult::Taken { .. } => return self.reset_for_rejoin(starting, &answers).map(|()| true),
                        JoinResult::Refused { reason, is_retriable } => {
                            refusals.handle_refusal(self.seed_query.config, reason, is_retriable)?
                        }
                        JoinResult::Nothing(reason) => format!("waiting for the cluster: {reason}"),
                    }
                }
            };
            if reason != last_reason {
                tracing::warn!("{reason}");
                last_reason = reason;
            }
            sleep(PAUSE).await;
        }
    }

    /// Asks the nodes in the settings, in the stored roster and in `remembered`, and then those that their answers
    /// name. Fails if one of them runs a release before 0.41.0.
    async fn ask(&self, remembered: &[Address]) -> Result<CollectedQuorumRosters, StartError> {
        let listener = self.endpoints.first().map_or("", |endpoint| &endpoint.listener);
        let named = self.seed_query.config.cluster.named.iter().map(|node| address(&node.address));
        let mut due: Vec<Address> = named.chain(remembered.iter().cloned()).collect();
        due.extend(quorum_roster_request::peers_to_query(self.own, self.own, listener));
        let (mut asked, mut calls, mut answers) = (Vec::new(), JoinSet::new(), CollectedQuorumRosters::default());
        loop {
            for address in due.drain(..) {
                if !asked.contains(&address) {
                    asked.push(address.clone());
                    calls.spawn(self.ask_one(address, !remembered.is_empty()));
                }
            }
            match calls.join_next().await {
                Some(Ok((address, Some(QuorumRosterAnswer::Roster(theirs, _))))) => {
                    due = quorum_roster_request::peers_to_query(self.own, &theirs, listener);
                    answers.rosters.push((address, *theirs));
                }
                Some(Ok((address, Some(QuorumRosterAnswer::Vacant | QuorumRosterAnswer::Unknown)))) => {
                    answers.missing.push(address)
                }
                Some(Ok((_, Some(QuorumRosterAnswer::TooOld(node))))) => {
                    return Err(StartError::Cluster(ClusterError::OlderNode(node)));
                }
                Some(_) => {}
                None => return Ok(answers),
            }
        }
    }

    /// Asks the node at `address`. The answer is `None` if the address is one of this node.
    fn ask_one(
        &self,
        address: Address,
        is_outdated: bool,
    ) -> impl Future<Output = (Address, Option<QuorumRosterAnswer>)> + use<> {
        let time_limit = match self.own.votes_alone() {
            true => SOLE_VOTER_TIMEOUT,
            false if is_outdated || self.own.former_self().is_some() => TIMEOUT,
            false => MEMBER_TIMEOUT,
        };
        let (own, options) =
            (Arc::clone(&self.seed_query.own), connect_options(self.seed_query.protection.clone(), time_limit));
        let request = quorum_roster_request::request(self.membership.cluster, &self.own.own, &[]);
        async move {
            let endpoint = config::Endpoint { host: address.host.clone(), port: address.port };
            if own.has(&endpoint) || is_own(own, address.clone(), time_limit).await {
                return (address, None);
            }
            let answer = quorum_roster_request::ask(&address, &options, &request).await;
            (address, Some(answer))
        }
    }

    /// Returns whether the node looks like a backup from the time when it was alone, and nobody has told otherwise: the
    /// settings name nodes, and the metadata know none.
    fn may_be_backup(&self, answers: &CollectedQuorumRosters) -> bool {
        let is_alone = self.own.votes_alone() && self.own.learners.is_empty() && !self.own.is_renewed();
        is_alone && answers.rosters.is_empty() && !answers.missing.is_empty()
    }

    fn reason_to_wait(&self, answers: &CollectedQuorumRosters) -> String {
        let file = stale_node_marker_file::path(&self.seed_query.config.metadata_dir);
        let running: Vec<Address> = answers.rosters.iter().map(|(address, _)| address.clone()).collect();
        match running.is_empty() {
            true => format!(
                "the metadata of this node are outdated, so it waits for its cluster at {}. If all other nodes are \
                 lost permanently, remove {} and start this node again",
                list(&answers.missing),
                file.display()
            ),
            false => format!(
                "the metadata of this node are older than those at {}, so it waits for an active controller there: \
                 start the other controllers, or if none is left, run `ottla cluster recover` on one of these nodes. \
                 If this is the only controller, and its backup is to count, start it with `--set \
                 ottla.metadata.rolled.back.ms=1`",
                list(&running)
            ),
        }
    }

    /// Sets the metadata of this node aside, after the cluster has taken it as a new member. After a crash before that,
    /// the next start joins again.
    fn reset_for_rejoin(&self, starting: &BootstrapFacts, answers: &CollectedQuorumRosters) -> Result<(), StartError> {
        let StoredClusterMembership { cluster, node } = self.membership;
        tracing::warn!(
            %cluster,
            "the cluster has continued without this node: it joins again, and keeps the logs of its partitions"
        );
        let dir = &self.seed_query.config.metadata_dir;
        let in_dir = |error| StartError::in_dir(dir, error);
        self.correct_applied_metadata(answers);
        // The marker goes last, so that a crash between these steps never lets the node act on its old metadata.
        MetadataLog::set_aside(self.disk, dir).map_err(in_dir)?;
        quorum::reset_for_rejoin(&self.disk.private(), &dir.join(METADATA), node, starting.directory)?;
        stale_node_marker_file::remove(self.disk, dir).map_err(in_dir)
    }

    /// Corrects the notes by which the node's registration shows a rollback, while it still has its old metadata.
    fn correct_applied_metadata(&self, answers: &CollectedQuorumRosters) {
        let is_rolled_back = answers.rosters.iter().any(|(_, theirs)| self.own.shows_rollback_of(theirs));
        // Errors are ignored, because the note of a failed directory isn't read.
        for dir in self.seed_query.config.log_dirs.iter().map(|path| LogDir::new(self.disk.clone(), path.clone())) {
            if self.own.votes_alone() {
                // The changes that an old backup has decided alone were never those of the cluster.
                let _ = dir.forget_applied_metadata();
            } else if is_rolled_back {
                // The controller's log may no longer reach back to the noted position.
                let _ = replica_runtime::applied_metadata::store(&dir, self.membership.cluster, AppliedPosition::LOST);
            }
        }
    }
}

fn list(addresses: &[Address]) -> String {
    let mut names: Vec<String> = addresses.iter().map(Address::to_string).collect();
    names.sort();
    names.join(", ")
}
