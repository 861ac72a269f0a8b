//! The requests of a broker that replicates partitions: fetches from their leaders, those of its own followers, changes of in-sync
//! sets, and records of clients that wait until all replicas have them.

use std::collections::BTreeMap;
use std::time::Duration;

use broker::simulated::{Appended, LeaderAnswer, ParkedFetch, PartitionKey};
use controller::{Answer, Refused, Request as ControllerRequest};
use host::Rng;
use metadata::{Intent, Reply};
use record::LeaderEpoch;
use wire::messages::fetch::FetchRequest;

use super::hosted_logs::Hosting;
use super::process_exit::Exit;
use super::request_ids::Calls;
use crate::network::packet::{NewRecord, Node, Outbox, Packet, Request, Response};
use crate::protocol_rules;
use crate::protocol_rules::Rule;

/// The time after which a request to the controllers without a response counts as lost.
const PATIENCE: Duration = Duration::from_secs(1);
/// The time after which a client no longer waits for its record.
const CLIENTS_PATIENCE: Duration = Duration::from_secs(5);
/// The time between two checkpoints of the log directory.
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(5);
/// The time between two searches for a log to compact.
const COMPACTION_INTERVAL: Duration = Duration::from_millis(400);

/// The requests that a broker has sent or received to replicate its partitions.
#[derive(Default)]
pub(crate) struct Replicating {
    fetches: Vec<Fetch>,
    appended: Vec<Waiting>,
    /// The number and the time of the request to change in-sync sets.
    altering: Option<(u64, Duration)>,
    next_checkpoint: Duration,
    next_compaction: Duration,
    /// The leader epochs of all partitions, if followers truncate their logs in each new one.
    epochs: BTreeMap<PartitionKey, LeaderEpoch>,
}

/// A fetch of a follower that waits for records.
struct Fetch {
    from: Node,
    id: u64,
    fetch: ParkedFetch,
    until: Duration,
}

/// A record that waits until all replicas in sync have it.
struct Waiting {
    from: Node,
    id: u64,
    appended: Appended,
    until: Duration,
}

impl Replicating {
    /// Takes the fetch of a follower.
    pub(crate) fn serve(
        &mut self,
        hosting: &mut Hosting,
        (from, id): (Node, u64),
        request: &FetchRequest<'_>,
        out: &mut Outbox,
    ) {
        let wait = Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0));
        match hosting.replicas.park(request) {
            Ok(fetch) => self.fetches.push(Fetch { from, id, fetch, until: hosting.now() + wait }),
            Err(answer) => out.push((from, Packet::Response(id, Response::Replicate(answer)))),
        }
    }

    /// Takes a record of a client.
    pub(crate) fn append(&mut self, hosting: &Hosting, (from, id): (Node, u64), record: NewRecord, out: &mut Outbox) {
        match hosting.append(record) {
            Some(appended) => {
                self.appended.push(Waiting { from, id, appended, until: hosting.now() + CLIENTS_PATIENCE })
            }
            None => out.push((from, Packet::Response(id, Response::Produce(None)))),
        }
    }

    /// Takes the response of a leader.
    pub(crate) fn fetched(&mut self, hosting: &mut Hosting, id: u64, answer: &LeaderAnswer) {
        hosting.replicas.fetched(id, answer);
    }

    /// Takes the response of a controller. Returns `false` if it belongs to another request.
    pub(crate) fn altered(&mut self, hosting: &mut Hosting, id: u64, response: &Result<Answer, Refused>) -> bool {
        if self.altering.take_if(|(call, _)| *call == id).is_none() {
            return false;
        }
        let results = match response {
            Ok(Answer::Change(Reply::AlterPartitions(results))) => Some(results.clone()),
            _ => None,
        };
        hosting.replicas.altered(results);
        true
    }

    /// Does everything that is due. `active` is the active controller as far as the node knows.
    pub(crate) fn work(
        &mut self,
        hosting: &mut Hosting,
        active: Option<Node>,
        calls: &mut Calls,
        out: &mut Outbox,
    ) -> Result<(), Exit> {
        let now = hosting.now();
        if protocol_rules::is_broken(Rule::EpochsDecideTruncation) {
            self.truncate_to_high_watermarks(hosting);
        }
        for (leader, id, mut request) in hosting.replicas.next_fetches(|| calls.next()) {
            spoil(&mut request);
            let endpoint = hosting.replicas.image().broker(leader).and_then(|leader| leader.endpoints.first());
            out.extend(endpoint.map(|at| (Node::from(at.port), Packet::Request(id, Request::Replicate(request)))));
        }
        if self.altering.take_if(|(_, sent_at)| now >= *sent_at + PATIENCE).is_some() {
            hosting.replicas.altered(None);
        }
        if let Some(node) = active.filter(|_| self.altering.is_none())
            && let Some(alterations) = hosting.replicas.next_alterations()
        {
            let id = calls.next();
            self.altering = Some((id, now));
            let request = ControllerRequest::Change(Intent::AlterPartitions(alterations));
            out.push((node, Packet::Request(id, Request::Controller(request))));
        }
        self.respond(hosting, out);
        if now >= self.next_compaction {
            self.next_compaction = now + COMPACTION_INTERVAL;
            hosting.replicas.compact(&Rng::seeded(now.as_secs()));
        }
        if now >= self.next_checkpoint {
            self.next_checkpoint = now + CHECKPOINT_INTERVAL;
            hosting.write_checkpoints()?;
        }
        hosting.check()
    }

    /// Responds to the fetches and records that have waited long enough.
    fn respond(&mut self, hosting: &Hosting, out: &mut Outbox) {
        let now = hosting.now();
        let is_patient = !protocol_rules::is_broken(Rule::AcknowledgementsWaitForReplicas);
        self.appended.retain(|waiting| {
            let is_safe = if is_patient { waiting.appended.acknowledgement() } else { Some(true) };
            if let Some(is_safe) = is_safe {
                let offset = is_safe.then_some(waiting.appended.offset);
                out.push((waiting.from, Packet::Response(waiting.id, Response::Produce(offset))));
            }
            is_safe.is_none() && now < waiting.until
        });
        self.fetches.retain(|parked| {
            let answer = hosting.replicas.answer(&parked.fetch, now >= parked.until);
            let is_parked = answer.is_none();
            out.extend(answer.map(|answer| (parked.from, Packet::Response(parked.id, Response::Replicate(answer)))));
            is_parked
        });
    }

    /// Truncates logs to their high watermarks when their leaders change, as Apache Kafka did before KIP-101.
    fn truncate_to_high_watermarks(&mut self, hosting: &Hosting) {
        for (key, watched) in &hosting.watched {
            let (partition, epoch) = (&watched.partition, watched.partition.leader_epoch());
            if self.epochs.insert(*key, epoch) != Some(epoch) && !partition.is_led_here() {
                // A log that has nothing above needs no change.
                let _ = partition.realign(epoch, partition.log_start_offset(), partition.high_watermark().offset);
            }
        }
    }
}

/// Changes a fetch as a follower would send it that doesn't compare epochs, if that rule is broken.
fn spoil(request: &mut FetchRequest<'static>) {
    if !protocol_rules::is_broken(Rule::EpochsDecideTruncation) {
        return;
    }
    let mut topics: Vec<_> = request.topics.iter().collect();
    for topic in &mut topics {
        let mut partitions: Vec<_> = topic.partitions.iter().collect();
        partitions.iter_mut().for_each(|partition| partition.last_fetched_epoch = -1);
        topic.partitions = partitions.into();
    }
    request.topics = topics.into();
}
