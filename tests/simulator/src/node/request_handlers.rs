//! The connections on which the real handlers of a broker serve clients, followers and transaction coordinators.

use std::collections::VecDeque;
use std::time::Duration;

use broker::simulated::{FollowerFetchResponse, SimulatedConnection, frames};

use super::hosted_logs::HostedLogs;
use crate::invariants::violation::Violation;
use crate::network::packet::{MachineId, NewRecord, Outbox, Packet, Response};

/// The time between two searches for a request whose wake-up was lost.
const SEARCH_INTERVAL: Duration = Duration::from_millis(200);

/// The connections with requests that have no response yet. Packets overtake each other, so each has a connection.
#[derive(Default)]
pub(crate) struct RequestHandlers {
    connections: Vec<OpenConnection>,
    next_search: Duration,
}

struct OpenConnection {
    connection: SimulatedConnection,
    from: MachineId,
    kind: RequestKind,
    /// The numbers of the requests without a response, in order.
    ids: VecDeque<u64>,
}

/// The kind of the requests on a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RequestKind {
    Produce,
    Consume,
    Replicate,
    Marker,
}

impl RequestHandlers {
    /// Takes a Produce request for each of `records`, all in one read. Their numbers begin with `id`.
    pub(crate) fn produce(&mut self, logs: &HostedLogs, (from, id): (MachineId, u64), records: &[NewRecord]) {
        let frames: Vec<u8> = records.iter().flat_map(|record| logs.produce_request(record)).collect();
        let (connection, ids) = (logs.replicas.connect(&frames), (id..).take(records.len()).collect());
        self.connections.push(OpenConnection { connection, from, kind: RequestKind::Produce, ids });
    }

    /// Takes the `frame` of a consumer, a follower or a transaction coordinator.
    pub(crate) fn request(&mut self, logs: &HostedLogs, (from, id): (MachineId, u64), kind: RequestKind, frame: &[u8]) {
        let connection = logs.replicas.connect(frame);
        self.connections.push(OpenConnection { connection, from, kind, ids: [id].into() });
    }

    /// Serves the requests that are new or were woken.
    pub(crate) fn work(&mut self, logs: &HostedLogs, out: &mut Outbox) -> Result<(), Violation> {
        // One request may wake another one that comes before it.
        while let Some(open) = self.connections.iter_mut().find(|open| open.connection.has_work()) {
            open.work(logs, out)?;
        }
        self.connections.retain(|open| !open.connection.is_idle());
        if logs.now() >= self.next_search {
            self.next_search = logs.now() + SEARCH_INTERVAL;
            self.connections.iter_mut().try_for_each(|open| open.check_still_waits(logs))?;
        }
        Ok(())
    }
}

impl OpenConnection {
    fn work(&mut self, logs: &HostedLogs, out: &mut Outbox) -> Result<(), Violation> {
        let closed = |reason| Violation(format!("node {} closes a connection of {}: {reason}", logs.id, self.from));
        for frame in frames::split(&self.connection.work().map_err(closed)?) {
            let id = self.ids.pop_front().ok_or_else(|| Violation(format!("node {} responds twice", logs.id)))?;
            let response = match self.kind {
                RequestKind::Produce => Response::Produce(frames::produced(frame).ok()),
                RequestKind::Consume => Response::Consume(frames::fetched(frame)),
                RequestKind::Marker => Response::Marker(frame.to_vec()),
                RequestKind::Replicate => {
                    Response::Replicate(FollowerFetchResponse::new(frame.to_vec(), logs.replicas.view()))
                }
            };
            out.push((self.from, Packet::Response(id, response)));
        }
        Ok(())
    }

    /// Wakes a parked request without a reason. If it responds then, it has missed the wake-up for a change.
    fn check_still_waits(&mut self, logs: &HostedLogs) -> Result<(), Violation> {
        if self.connection.has_work() {
            return Ok(());
        }
        let mut out = Outbox::new();
        self.connection.wake();
        self.work(logs, &mut out)?;
        let Some((from, response)) = out.first() else { return Ok(()) };
        Err(Violation(format!(
            "node {} has not woken a request of {from} whose response is due: {response:?}",
            logs.id
        )))
    }
}
