//! Tells the other members of the quorum the addresses of this node, when it has started with new ones.

use std::time::Duration;

use metadata::{Voter, VoterEndpoint};
use quorum::{MemberId, is_same_place};
use tokio::time::{Instant, sleep};
use wire::messages::add_raft_voter::Listener;
use wire::messages::update_raft_voter::{KRaftVersionFeature, UpdateRaftVoterRequest};

use crate::peers::Peers;

/// The pause before the active controller gets the addresses again, because it didn't store them.
const PAUSE: Duration = Duration::from_secs(1);

/// Sends the addresses in `own`, this node's part in the quorum, to the active controller until the quorum has them.
/// The active controller itself stores its own addresses without a request.
pub async fn announce(peers: Peers, own: Voter) {
    let id = MemberId::from(&own);
    let mut quorum = peers.0.quorum.clone();
    loop {
        let state = quorum.borrow_and_update().clone();
        let mut members = state.status.voters.iter().chain(&state.status.learners);
        let known = members.find(|replica| MemberId::from(&replica.member) == id);
        // A process that the quorum has had and has replaced by a copy must not take its place back.
        let may_move = |known: &Voter| !state.status.standing.is_settled || is_same_place(known, &own);
        let is_outdated = known.is_some_and(|known| known.member.endpoints != own.endpoints && may_move(&known.member));
        if !is_outdated || state.is_active {
            if quorum.changed().await.is_err() {
                return;
            }
            continue;
        }
        let listeners = own.endpoints.iter().map(|VoterEndpoint { listener, host, port }| Listener {
            name: listener,
            host,
            port: *port,
        });
        // The level that the quorum knows reports whether the node may vote.
        let versions = known.map_or(own.kraft_versions, |replica| replica.member.kraft_versions);
        let request = UpdateRaftVoterRequest {
            cluster_id: None,
            current_leader_epoch: state.status.epoch.0,
            voter_id: own.node.0,
            voter_directory_id: own.directory,
            listeners: listeners.collect(),
            kraft_version_feature: KRaftVersionFeature {
                min_supported_version: versions.min_supported_version,
                max_supported_version: versions.max_supported_version,
            },
        };
        let deadline = Instant::now() + peers.0.connect.request_timeout;
        let _ = peers.call_active_unless_late(&request, deadline).await;
        sleep(PAUSE).await;
    }
}
