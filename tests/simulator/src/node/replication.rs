//! The work of a broker that replicates partitions: fetches from their leaders, and changes of ISRs.

use std::time::Duration;

use broker::simulated::FollowerFetchResponse;
use controller::{ControllerResponse, Request as ControllerRequest, RequestError};
use host::Rng;
use metadata::{MetadataOp, Reply};

use super::hosted_logs::HostedLogs;
use super::process_exit::ProcessExit;
use super::request_ids::RequestIds;
use crate::network::packet::{MachineId, Outbox, Packet, Request};

/// The time after which a request to the controllers without a response counts as lost.
const TIMEOUT: Duration = Duration::from_secs(1);
/// The time between two checkpoints of the log directory.
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(5);
/// The time between two searches for a log to compact.
const COMPACTION_INTERVAL: Duration = Duration::from_millis(400);

/// The requests that a broker has sent or received to replicate its partitions.
#[derive(Default)]
pub(crate) struct Replication {
    /// The number and the time of the request to change ISRs.
    altering: Option<(u64, Duration)>,
    next_checkpoint: Duration,
    next_compaction: Duration,
}

impl Replication {
    /// Takes the response of a leader.
    pub(crate) fn fetched(&mut self, logs: &mut HostedLogs, id: u64, answer: &FollowerFetchResponse) {
        logs.replicas.fetched(id, answer);
    }

    /// Takes the response of a controller. Returns `false` if it belongs to another request.
    pub(crate) fn altered(
        &mut self,
        logs: &mut HostedLogs,
        id: u64,
        response: &Result<ControllerResponse, RequestError>,
    ) -> bool {
        if self.altering.take_if(|(call, _)| *call == id).is_none() {
            return false;
        }
        let results = match response {
            Ok(ControllerResponse::Change(Reply::AlterPartitions(results))) => Some(results.clone()),
            _ => None,
        };
        logs.replicas.altered(results);
        true
    }

    /// Does everything that is due. `active` is the active controller as far as the node knows.
    pub(crate) fn work(
        &mut self,
        logs: &mut HostedLogs,
        active: Option<MachineId>,
        request_ids: &mut RequestIds,
        out: &mut Outbox,
    ) -> Result<(), ProcessExit> {
        let now = logs.now();
        for (leader, id, request) in logs.replicas.next_fetches(|| request_ids.next()) {
            let endpoint = logs.replicas.image().broker(leader).and_then(|leader| leader.endpoints.first());
            out.extend(endpoint.map(|at| (MachineId::from(at.port), Packet::Request(id, Request::Replicate(request)))));
        }
        if self.altering.take_if(|(_, sent_at)| now >= *sent_at + TIMEOUT).is_some() {
            logs.replicas.altered(None);
        }
        if let Some(node) = active.filter(|_| self.altering.is_none())
            && let Some(alterations) = logs.replicas.next_alterations()
        {
            let id = request_ids.next();
            self.altering = Some((id, now));
            let request = ControllerRequest::Change(MetadataOp::AlterPartitions(alterations));
            out.push((node, Packet::Request(id, Request::Controller(request))));
        }
        if now >= self.next_compaction {
            self.next_compaction = now + COMPACTION_INTERVAL;
            logs.replicas.compact(&Rng::seeded(now.as_secs()));
        }
        if now >= self.next_checkpoint {
            self.next_checkpoint = now + CHECKPOINT_INTERVAL;
            logs.write_checkpoints()?;
        }
        logs.check()
    }
}
