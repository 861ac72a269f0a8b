//! Asks the other replicas of a partition for their batches and their damage.
//!
//! Batches come by the fetches of a consumer. Every replica answers those (KIP-392), whether it leads the partition or
//! not, up to the high watermark that it knows. That holds for Apache Kafka's brokers, too.

use std::io::{self, ErrorKind};
use std::ops::Range;
use std::sync::Arc;

use metadata::Image;
use metadata::features::OTTLA_FEATURE;
use record::{BrokerId, Offset, ReplicatedBatches};
use replica::Health;
use storage::{DamagedSegment, RepairSource};
use wire::ErrorCode;
use wire::messages::describe_damage::{DescribeDamageRequest, DescribeDamageResponse};
use wire::messages::fetch::{FetchPartition, FetchRequest, FetchResponse, FetchTopic};

use super::route::RepairConnections;
use super::uploaded_records::read_uploaded;
use crate::maintenance::scrubber::Scrubber;
use crate::partition::Partition;

/// The responses of a replica that doesn't have the requested records.
const LACKS_RECORDS: [ErrorCode; 3] =
    [ErrorCode::CORRUPT_MESSAGE, ErrorCode::OFFSET_OUT_OF_RANGE, ErrorCode::KAFKA_STORAGE_ERROR];
/// The size of one response in bytes, unless a single batch is larger.
const READ_BYTES: i32 = 1 << 20;
/// The longest time in milliseconds for which a replica waits until its high watermark has passed the requested offset.
const WAIT_MS: i32 = 500;

/// The other replicas of a partition, for one repair.
pub(super) struct OtherReplicas<'a> {
    scrubber: &'a Scrubber,
    partition: &'a Partition,
    assignment: metadata::Partition,
    image: Arc<Image>,
    connections: RepairConnections<'a>,
}

/// The answer of a replica to the question for its damage.
pub(super) enum DamageReport {
    Known {
        is_damaged: bool,
        /// `true` if the replica has met damage that `lacking` doesn't have yet.
        awaits_check: bool,
        is_copying: bool,
        lacking: Vec<Range<Offset>>,
    },
    /// The broker runs Apache Kafka, and can't be asked.
    Unsupported,
    Away,
}

impl<'a> OtherReplicas<'a> {
    /// Prepares the connections, which open with the first request.
    pub(super) fn new(
        scrubber: &'a Scrubber,
        partition: &'a Partition,
        assignment: metadata::Partition,
    ) -> io::Result<OtherReplicas<'a>> {
        let (image, connections) =
            (Arc::clone(scrubber.published.load().image()), scrubber.route.connect(&scrubber.stop)?);
        Ok(OtherReplicas { scrubber, partition, assignment, image, connections })
    }

    pub(super) fn assignment(&self) -> &metadata::Partition {
        &self.assignment
    }

    /// Returns the other brokers with a replica: the leader, then those in sync, then the rest.
    pub(super) fn brokers(&self) -> Vec<BrokerId> {
        let mut others =
            Vec::from_iter(self.assignment.replicas.iter().copied().filter(|id| *id != self.scrubber.broker));
        others.sort_by_key(|id| (Some(*id) != self.assignment.leader, !self.assignment.isr.contains(id)));
        others
    }

    /// Returns the running brokers, and then tiered storage.
    pub(super) fn sources(&self) -> Vec<RepairSource<'_>> {
        let running = self.brokers().into_iter().filter(|id| self.image.broker(*id).is_some_and(|one| !one.fenced));
        let of_broker =
            |id| RepairSource { name: format!("node {id}"), read: Box::new(move |from| self.read(id, from)) };
        let of_store = |tiered| RepairSource {
            name: "tiered storage".to_owned(),
            read: Box::new(move |from| read_uploaded(&tiered, from, &self.scrubber.stop)),
        };
        running.map(of_broker).chain(self.partition.tiered().map(of_store)).collect()
    }

    /// Returns the health of each replica. First has it read the offsets that `damaged` has lost, because it may have
    /// the same damage without knowing it.
    pub(super) fn health_after_reading(&self, damaged: &DamagedSegment) -> Vec<(BrokerId, Health)> {
        let health = |id| {
            let is_in_sync = self.assignment.isr.contains(&id);
            match self.damage_of(id) {
                DamageReport::Away => Health::Away,
                // The metadata of this node may still have it in sync.
                DamageReport::Known { is_copying: true, .. } => Health::Behind,
                DamageReport::Known { is_damaged: true, .. } => Health::Damaged,
                _ if !is_in_sync => Health::Behind,
                _ => match damaged.lost_offsets().try_for_each(|offsets| self.read_through(id, offsets)) {
                    Err(error) if error.kind() == ErrorKind::InvalidData => Health::Damaged,
                    _ => Health::Intact,
                },
            }
        };
        self.brokers().into_iter().map(|id| (id, health(id))).collect()
    }

    /// Has `broker` verify all of its batches that this replica has as committed ones, by reading them.
    pub(super) fn verify_log_of(&self, broker: BrokerId) -> io::Result<()> {
        let start = match self.damage_of(broker) {
            DamageReport::Known { is_damaged: false, awaits_check: false, lacking, .. } => {
                lacking.first().filter(|first| first.start == Offset(0)).map_or(Offset(0), |first| first.end)
            }
            DamageReport::Unsupported => return Ok(()),
            _ => return Err(io::Error::other("it is away, or has damage of its own")),
        };
        match self.read_through(broker, start..self.partition.high_watermark().offset) {
            // A compaction may have removed the last records.
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => Ok(()),
            read => read,
        }
    }

    /// Returns whether `broker` runs a release that has this level of `ottla.version`.
    pub(super) fn supports(&self, broker: BrokerId, level: i16) -> bool {
        self.image.broker(broker).is_some_and(|registered| registered.supports(OTTLA_FEATURE, level))
    }

    /// Asks `broker` for the damage that it knows.
    pub(super) fn damage_of(&self, broker: BrokerId) -> DamageReport {
        match self.image.broker(broker).filter(|registered| !registered.fenced) {
            None => return DamageReport::Away,
            Some(registered) if !registered.is_ottla() => return DamageReport::Unsupported,
            Some(_) => {}
        }
        let request =
            DescribeDamageRequest { topic_id: self.partition.topic_id(), partition_index: self.partition.index().0 };
        let Ok(Some(frame)) = self.connections.describe_damage(broker, &request) else { return DamageReport::Away };
        match frame.read() {
            Ok(DescribeDamageResponse {
                error_code: ErrorCode::NONE,
                is_damaged,
                awaits_check,
                is_copying,
                lacking,
            }) => {
                let lacking = Vec::from_iter(lacking.iter().map(Range::from));
                let is_valid =
                    lacking.iter().flat_map(|offsets| [offsets.start, offsets.end]).is_sorted_by(|a, b| a < b);
                if is_valid {
                    DamageReport::Known { is_damaged, awaits_check, is_copying, lacking }
                } else {
                    DamageReport::Away
                }
            }
            _ => DamageReport::Away,
        }
    }

    fn read_through(&self, broker: BrokerId, mut offsets: Range<Offset>) -> io::Result<()> {
        while !offsets.is_empty() {
            let bytes = self.read(broker, offsets.start)?;
            let last = ReplicatedBatches::check(&bytes).map_err(|_| ErrorKind::InvalidData)?.last();
            let next = last.map(|last| last.next_offset()).filter(|next| *next > offsets.start);
            offsets.start = next.ok_or(ErrorKind::InvalidData)?;
        }
        Ok(())
    }

    /// Returns the batches that `broker` has from an offset on, with the errors of [`RepairSource::read`].
    fn read(&self, broker: BrokerId, from: Offset) -> io::Result<Vec<u8>> {
        match self.fetch(broker, from) {
            Ok(bytes) => self.scrubber.pace(bytes.len() as u64, &self.scrubber.repairs).map(|()| bytes),
            // A replica that is out of sync may never get further, so nothing waits for its answer.
            Err(error) if error.kind() != ErrorKind::Interrupted && !self.assignment.isr.contains(&broker) => {
                Err(io::Error::new(ErrorKind::InvalidData, error))
            }
            failed => failed,
        }
    }

    fn fetch(&self, broker: BrokerId, from: Offset) -> io::Result<Vec<u8>> {
        let partition = FetchPartition {
            partition: self.partition.index().0,
            fetch_offset: from.0,
            partition_max_bytes: READ_BYTES,
            // The replica then finds its own damage even in bytes that it trusts.
            is_doubted: true,
            ..FetchPartition::default()
        };
        let topic = FetchTopic { topic: "", topic_id: self.partition.topic_id(), partitions: vec![partition].into() };
        let request = FetchRequest {
            max_wait_ms: WAIT_MS,
            min_bytes: 1,
            max_bytes: READ_BYTES,
            is_repair: true,
            is_copy: true,
            topics: vec![topic].into(),
            ..FetchRequest::default()
        };
        let frame = self.connections.fetch(broker, request)?.ok_or_else(|| io::Error::other("it doesn't respond"))?;
        let response: FetchResponse<'_> = frame.read().map_err(io::Error::other)?;
        let data = response.responses.iter().find_map(|topic| topic.partitions.iter().next());
        let code = data.as_ref().map_or(response.error_code, |data| data.error_code);
        match data.and_then(|data| data.records?.bytes()).unwrap_or_default() {
            _ if LACKS_RECORDS.contains(&code) => {
                Err(io::Error::new(ErrorKind::InvalidData, format!("it responds {code}")))
            }
            _ if code != ErrorCode::NONE => Err(io::Error::other(format!("it responds {code}"))),
            [] => Err(io::Error::new(ErrorKind::UnexpectedEof, "it has no committed records there yet")),
            bytes => Ok(bytes.to_vec()),
        }
    }
}
