//! Checks the schema ids in the records of a batch, for a topic with `confluent.*.schema.validation` (ADR 55).
//!
//! The checks of the records collect the ids, and the node knows those of a usual batch already. For an unknown id the
//! batch waits for the registry, together with the [verifications](super::verify_transactions).

use std::sync::Arc;

use config::{SchemaValidation, SubjectStrategy};
use record::{InvalidRecordReport, SchemaIdUse};
use wire::{ErrorCode, KafkaError};

use super::batch_error::BatchError;
use crate::clients::deferred_batches::BatchOrder;
use crate::node::Node;
use crate::registered_ids;

/// The check of the schema ids in one batch.
pub struct SchemaCheck {
    pub topic: Arc<str>,
    /// The topic's settings for keys, and for values.
    pub validation: [SchemaValidation; 2],
    pub order: Option<BatchOrder>,
}

impl SchemaCheck {
    /// Returns whether the batch needs no [`SchemaCheck::finish`]. `ids` is `None` if its records are not read yet, and
    /// `follows_check` tells whether an earlier batch of the turn waits for its check.
    pub fn passes_at_once(&self, node: &Node, ids: Option<&[SchemaIdUse]>, follows_check: bool) -> bool {
        let may_wait = self.order.is_some_and(|order| follows_check || node.clients.deferred_batches.has_any(order));
        !may_wait && ids.is_some_and(|ids| ids.iter().all(|used| self.is_confirmed(node, used)))
    }

    /// Asks the registry for those of `ids` that the node doesn't know.
    pub async fn finish(self, node: &Arc<Node>, ids: &[SchemaIdUse]) -> Result<(), BatchError> {
        // Producers retry after this error, and don't look for another leader.
        let (retry, deferred) =
            (|text| KafkaError::new(ErrorCode::NOT_ENOUGH_REPLICAS, text), &node.clients.deferred_batches);
        if self.order.is_some_and(|order| !deferred.take_turn(order)) {
            return Err(retry("an earlier batch waits for the schema registry".to_owned()).into());
        }
        let known = &node.clients.known_subjects;
        for used in ids.iter().filter(|used| !self.is_confirmed(node, used)) {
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
                return Err(self.refusal(used));
            }
        }
        Ok(())
    }

    fn is_confirmed(&self, node: &Node, used: &SchemaIdUse) -> bool {
        node.clients.known_subjects.confirms(used.id, node.clock.monotonic(), |subject| {
            let ending = subject.strip_prefix(&*self.topic).and_then(|rest| rest.strip_prefix('-'));
            match self.validation[used.side as usize].strategy {
                SubjectStrategy::Topic => ending == Some(used.side.name()),
                _ if matches!(subject.rsplit_once('-'), Some((_, "key" | "value"))) => false,
                SubjectStrategy::TopicAndRecord => ending.is_some(),
                SubjectStrategy::Record => true,
            }
        })
    }

    fn refusal(&self, &SchemaIdUse { id, side, index }: &SchemaIdUse) -> BatchError {
        let lack = match self.validation[side as usize].strategy {
            SubjectStrategy::Topic => format!("the subject `{}` doesn't have", side.subject(&self.topic)),
            SubjectStrategy::TopicAndRecord => format!("no subject `{}-RECORD` has", self.topic),
            SubjectStrategy::Record => "no subject of a record type has".to_owned(),
        };
        let message =
            format!("the {} of record {index} in the batch has the schema id {id}, which {lack}", side.name());
        BatchError::of_record(InvalidRecordReport { index, message })
    }
}
