//! Checks the schema ids in the records of a batch, for a topic with `confluent.*.schema.validation` (ADR 55).
//!
//! The event loop reads a usual batch, and knows its ids already. A large compressed batch is read on the pool, and for
//! an unknown id the batch waits for the registry, together with the [verifications](super::verify_transactions).

use std::sync::Arc;

use config::{SchemaValidation, SubjectStrategy};
use record::framing::{Framed, KEY_HEADER, SchemaId, VALUE_HEADER};
use record::{Batch, Compression, InvalidRecordReport, Record};
use wire::{ErrorCode, KafkaError};

use super::batch_error::BatchError;
use crate::clients::deferred_batches::BatchOrder;
use crate::node::Node;
use crate::registered_ids;

/// The word and the header for each side of a record, in the order of a topic's [`SchemaValidation`]s.
const SIDES: [(&str, &str); 2] = [("key", KEY_HEADER), ("value", VALUE_HEADER)];
/// The most bytes that the event loop decompresses for the checks of one turn.
const LOOP_BYTES_MAX: usize = 1 << 20;
/// The largest number of different ids in one batch. Each may cost a request to the registry.
const IDS_MAX: usize = 1000;

/// The first use of an id in a batch.
#[derive(Clone, Copy)]
struct IdUse {
    id: SchemaId,
    /// The index in [`SIDES`].
    side: usize,
    /// The index of the record in the batch.
    index: i32,
}

/// The check of one batch that isn't finished.
pub struct SchemaCheck {
    topic: Arc<str>,
    validation: [SchemaValidation; 2],
    /// The ids for which the registry must be asked.
    unknown: Vec<IdUse>,
    /// A copy of the batch if the pool must read it.
    unread: Option<Vec<u8>>,
    order: Option<BatchOrder>,
}

impl SchemaCheck {
    /// Checks `batch` as far as the event loop can. Returns the rest of the check; `None` if the batch has passed.
    /// `spent` has the bytes that the turn has decompressed so far, and `follows_check` tells whether it has a check
    /// left.
    pub fn begin(
        node: &Node,
        (topic, validation): (&Arc<str>, [SchemaValidation; 2]),
        (batch, order): (&[u8], Option<BatchOrder>),
        (spent, follows_check): (&mut usize, bool),
    ) -> Result<Option<SchemaCheck>, BatchError> {
        let mut check = SchemaCheck { topic: Arc::clone(topic), validation, unknown: Vec::new(), unread: None, order };
        let mut left = LOOP_BYTES_MAX - *spent;
        let used = ids_in(batch, validation, LOOP_BYTES_MAX, &mut left);
        *spent = LOOP_BYTES_MAX - left;
        match used? {
            Some(used) => check.unknown = used.into_iter().filter(|one| !check.is_confirmed(node, one)).collect(),
            None => check.unread = Some(batch.to_vec()),
        }
        let may_wait = order.is_some_and(|order| follows_check || node.clients.deferred_batches.has_any(order));
        Ok((may_wait || check.unread.is_some() || !check.unknown.is_empty()).then_some(check))
    }

    /// Finishes the check.
    pub async fn finish(mut self, node: &Arc<Node>) -> Result<(), BatchError> {
        // Producers retry after this error, and don't look for another leader.
        let (retry, deferred) =
            (|text| KafkaError::new(ErrorCode::NOT_ENOUGH_REPLICAS, text), &node.clients.deferred_batches);
        if self.order.is_some_and(|order| !deferred.take_turn(order)) {
            return Err(retry("an earlier batch waits for the schema registry".to_owned()).into());
        }
        if let Some(batch) = self.unread.take() {
            let (validation, record_bytes_max) = (self.validation, node.config.max_request_bytes as usize);
            let read =
                node.pools.blocking_work.run(move || ids_in(&batch, validation, record_bytes_max, &mut { usize::MAX }));
            let used = read.await.map_err(|_| KafkaError::from(ErrorCode::NOT_LEADER_OR_FOLLOWER))??;
            let unreadable = KafkaError::new(ErrorCode::INVALID_RECORD, "the records of the batch can't be read");
            self.unknown = used.ok_or(unreadable)?;
        }
        let known = &node.clients.known_subjects;
        for used in self.unknown.iter().filter(|used| !self.is_confirmed(node, used)) {
            match registered_ids::subjects_of(node, used.id).await {
                Ok(subjects) => known.store(used.id, subjects, node.clock.monotonic()),
                Err(error) => {
                    known.renew(used.id, node.clock.monotonic());
                    if !self.is_confirmed(node, used) {
                        self.order.into_iter().for_each(|order| deferred.defer(order));
                        return Err(
                            retry(format!("the schema registry can't confirm the id {}: {error}", used.id)).into()
                        );
                    }
                }
            }
            if !self.is_confirmed(node, used) {
                let reason = format!("has the schema id {}, which {}", used.id, self.lacking_subject(used.side));
                return Err(refusal(used.side, used.index, &reason));
            }
        }
        Ok(())
    }

    fn is_confirmed(&self, node: &Node, used: &IdUse) -> bool {
        node.clients.known_subjects.confirms(used.id, node.clock.monotonic(), |subject| {
            let ending = subject.strip_prefix(&*self.topic).and_then(|rest| rest.strip_prefix('-'));
            match self.validation[used.side].strategy {
                SubjectStrategy::Topic => ending == Some(SIDES[used.side].0),
                _ if SIDES.iter().any(|(side, _)| subject.rsplit_once('-').is_some_and(|(_, end)| end == *side)) => {
                    false
                }
                SubjectStrategy::TopicAndRecord => ending.is_some(),
                SubjectStrategy::Record => true,
            }
        })
    }

    fn lacking_subject(&self, side: usize) -> String {
        match self.validation[side].strategy {
            SubjectStrategy::Topic => format!("the subject `{}-{}` doesn't have", self.topic, SIDES[side].0),
            SubjectStrategy::TopicAndRecord => format!("no subject `{}-RECORD` has", self.topic),
            SubjectStrategy::Record => "no subject of a record type has".to_owned(),
        }
    }
}

/// Returns the first use of each id in `batch`; `None` if its records can't be read within the limits. The bytes that
/// are decompressed are subtracted from `left`.
fn ids_in(
    batch: &[u8],
    validation: [SchemaValidation; 2],
    record_bytes_max: usize,
    left: &mut usize,
) -> Result<Option<Vec<IdUse>>, BatchError> {
    let Ok(batch) = Batch::parse(batch) else { return Ok(None) };
    let is_compressed = batch.header().attributes.compression() != Ok(Compression::None);
    let Ok(mut pieces) = batch.record_pieces(record_bytes_max) else { return Ok(None) };
    let (mut used, mut last_prefixes, mut index) = (Vec::<IdUse>::new(), [None; 2], 0);
    while *left > 0 || !is_compressed {
        let Ok(piece) = pieces.next_piece() else { break };
        let Some(piece) = piece else { return Ok(Some(used)) };
        *left = left.saturating_sub(if is_compressed { piece.rest().len() } else { 0 });
        for record in piece {
            let Ok(record) = record else { return Ok(None) };
            for (side, data) in [record.key, record.value].into_iter().enumerate() {
                let Some(data) = data.filter(|_| validation[side].is_on) else { continue };
                // Nearly all records of a batch begin with the same magic byte 0 and id.
                let prefix =
                    data.first_chunk::<5>().copied().filter(|[magic, ..]| *magic == 0 && record.headers.len() == 0);
                if prefix.is_some() && prefix == last_prefixes[side] {
                    continue;
                }
                last_prefixes[side] = prefix;
                let id = id_of(&record, side, data).ok_or_else(|| refusal(side, index, "has no schema id"))?;
                if !used.iter().any(|one| (one.id, one.side) == (id, side)) {
                    used.push(IdUse { id, side, index });
                }
                if used.len() > IDS_MAX {
                    return Err(refusal(side, index, &format!("has another schema id after {IDS_MAX} different ones")));
                }
            }
            index += 1;
        }
    }
    Ok(None)
}

fn id_of(record: &Record<'_>, side: usize, data: &[u8]) -> Option<SchemaId> {
    let header = record.headers.filter(|header| header.key == SIDES[side].1.as_bytes()).last();
    Framed::of(data, header.and_then(|header| header.value)).map(|framed| framed.id)
}

#[cold]
fn refusal(side: usize, index: i32, reason: &str) -> BatchError {
    let message = format!("the {} of record {index} in the batch {reason}", SIDES[side].0);
    BatchError::of_record(InvalidRecordReport { index, message })
}
