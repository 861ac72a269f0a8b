//! The quorum of the controllers, and how far each node's copy of the metadata log is.

use admin::cluster::status_poll::{ClusterStatus, QuorumState};
use client::{Quorum, QuorumReplica};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::{nodes, survey};
use crate::ui::{self, Column};
use crate::web::Problem;

/// The nodes that keep and agree on the metadata log.
#[derive(Serialize, JsonSchema)]
pub struct MetadataQuorum {
    /// The id of the node with the active controller.
    leader: Option<i32>,
    /// The epoch of the leader, which grows with each election.
    leader_epoch: i32,
    /// The offset below which the voters have agreed on all records.
    high_watermark: i64,
    /// The voters, and then the observers.
    replicas: Vec<MetadataReplica>,
}

/// One node's copy of the metadata log.
#[derive(Serialize, JsonSchema)]
struct MetadataReplica {
    /// The id of the node.
    node: i32,
    /// True if the node votes in elections of the leader.
    is_voter: bool,
    /// The number of committed records that the copy lacks; null if unknown.
    lag: Option<u64>,
    /// The last time at which the copy had all records of the leader; null if unknown.
    caught_up_ms: Option<i64>,
}

impl MetadataQuorum {
    /// Returns the quorum as its active controller has described it.
    pub fn of(status: &ClusterStatus) -> Result<MetadataQuorum, Problem> {
        survey::check_controller(status)?;
        match &status.quorum {
            QuorumState::Working(quorum) => Ok(MetadataQuorum::described(quorum)),
            QuorumState::Unreported(error) => Err(error.into()),
            QuorumState::Lost => unreachable!("the check of the controller fails without a quorum"),
        }
    }

    fn described(quorum: &Quorum) -> MetadataQuorum {
        let replica = |replica: &QuorumReplica, is_voter| MetadataReplica {
            node: replica.id.0,
            is_voter,
            lag: replica.log_end_offset.map(|end| quorum.high_watermark.saturating_sub(end).max(0).unsigned_abs()),
            caught_up_ms: replica.last_caught_up_ms,
        };
        let voters = quorum.voters.iter().map(|one| replica(one, true));
        MetadataQuorum {
            leader: quorum.leader.map(|leader| leader.0),
            leader_epoch: quorum.leader_epoch,
            high_watermark: quorum.high_watermark,
            replicas: voters.chain(quorum.observers.iter().map(|one| replica(one, false))).collect(),
        }
    }

    /// Shows the copies in a table, with the epoch below it.
    pub fn show(&self, now_ms: i64) -> Html {
        let row = |replica: &MetadataReplica| {
            let role = match replica.is_voter {
                _ if self.leader == Some(replica.node) => "leader",
                true => "voter",
                false => "observer",
            };
            let caught_up = replica.caught_up_ms.map_or_else(ui::unknown, |ms| ui::ago(now_ms, ms));
            vec![nodes::link(replica.node), ui::text(role), nodes::count_or_unknown(replica.lag), caught_up]
        };
        let columns = [Column::text("Node"), Column::text("Role"), Column::number("Lag"), Column::text("Caught up")];
        let position = format!("Leader epoch {}, high watermark {}.", self.leader_epoch, self.high_watermark);
        html! { (ui::table("Quorum", &columns, self.replicas.iter().map(row).collect())) (ui::note(position)) }
    }
}
