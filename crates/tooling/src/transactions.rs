//! Open transactions: which transactional id each belongs to, and which ones are hanging (KIP-664).
//!
//! A partition knows only the producer id of an open transaction. The transaction is hanging if no coordinator has a
//! running transaction of that producer in that partition. The partitions are asked before the coordinators, so that a
//! transaction that begins in between is not seen. They are asked again afterwards, because a coordinator also forgets
//! a transaction that has just ended.

use std::collections::HashMap;
use std::time::Duration;

use client::{Client, Offset, OpenTransaction, RequestError, TopicPartition, TransactionDescription};

/// The transactional ids with a running transaction, by their producer ids.
pub struct TransactionOwners<'a>(HashMap<i64, &'a (String, TransactionDescription)>);

impl<'a> TransactionOwners<'a> {
    /// Indexes the running transactions that the coordinators have reported.
    pub fn new(running: &'a [(String, TransactionDescription)]) -> TransactionOwners<'a> {
        TransactionOwners(running.iter().map(|running| (running.1.producer_id, running)).collect())
    }

    /// Returns the transactional id to which `open` belongs; `None` if no coordinator has reported the transaction.
    pub fn of(&self, open: &OpenTransaction) -> Option<&'a str> {
        let (id, transaction) = *self.0.get(&open.producer_id)?;
        transaction.partitions.contains(&open.partition).then_some(id.as_str())
    }
}

/// Returns whether `open` is among `later`, the open transactions of a later request.
pub fn is_still_open(open: &OpenTransaction, later: &[OpenTransaction]) -> bool {
    let identity = (&open.partition, open.producer_id, open.start_offset);
    later.iter().any(|later| (&later.partition, later.producer_id, later.start_offset) == identity)
}

/// Returns the open transactions of a topic, each with its transactional id. Those without one are hanging. Each
/// coordinator has the time `patience` to respond.
///
/// # Errors
/// A broker refused or did not respond. Without a coordinator's answer, its transactions would seem to be hanging.
pub async fn open_in_topic(
    topic: &str,
    client: &Client,
    patience: Duration,
) -> Result<Vec<(OpenTransaction, Option<String>)>, RequestError> {
    let admin = client.admin();
    let topic = admin.describe_topics(&[topic]).await?.remove(0).1?;
    let before = admin.open_transactions(&topic).await?;
    if before.is_empty() {
        return Ok(Vec::new());
    }
    let mut survey = client.survey(patience);
    let running = survey.running_transactions().await?;
    let owners = TransactionOwners::new(&running);
    let with_owner = |open: OpenTransaction| {
        let id = owners.of(&open).map(str::to_owned);
        (open, id)
    };
    let mut found: Vec<_> = before.into_iter().map(with_owner).collect();
    if found.iter().any(|(_, id)| id.is_none()) {
        if let Some(gap) = survey.into_gaps().pop() {
            return Err(gap.error);
        }
        let after = admin.open_transactions(&topic).await?;
        found.retain(|(open, id)| id.is_some() || is_still_open(open, &after));
    }
    Ok(found)
}

/// The reason why a transaction can't be aborted as a hanging one.
#[derive(Debug, thiserror::Error)]
pub enum NotHanging {
    /// A broker refused a request, or did not respond.
    #[error(transparent)]
    Request(#[from] RequestError),
    /// No open transaction begins at this offset of this partition.
    #[error("no open transaction begins at offset {1} of {0}")]
    NotOpen(TopicPartition, Offset),
    /// The transaction belongs to this transactional id. An abort in only one partition would tear it apart.
    #[error("the transaction isn't hanging, it belongs to `{0}`")]
    Owned(String),
}

/// Returns the hanging transaction that begins at the offset `start` of `partition`.
///
/// # Errors
/// No transaction begins there, a coordinator knows it, or a broker did not respond within `patience`.
pub async fn hanging_at(
    partition: &TopicPartition,
    start: Offset,
    client: &Client,
    patience: Duration,
) -> Result<OpenTransaction, NotHanging> {
    let all = open_in_topic(&partition.topic, client, patience).await?;
    match all.into_iter().find(|(open, _)| open.partition == *partition && open.start_offset == start) {
        None => Err(NotHanging::NotOpen(partition.clone(), start)),
        Some((_, Some(id))) => Err(NotHanging::Owned(id)),
        Some((open, None)) => Ok(open),
    }
}
