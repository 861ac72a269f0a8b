//! Finds the open transactions of a cluster, from what leaders and coordinators say. `admin::transactions` explains
//! the order of the requests.

use std::collections::HashMap;

use admin::transactions::{NotHanging, TransactionOwners, is_still_open, sees_all_ids};
use client::{HeldPartition, OpenTransaction, Survey, TopicPartition, TransactionDescription};
use schemars::JsonSchema;
use serde::Serialize;

use crate::web::{Call, PART_DEADLINE, Problem, within};

/// A transaction that has begun and is not complete.
#[derive(Default, Serialize, JsonSchema)]
pub struct TransactionRow {
    /// The transactional id; null if no coordinator has reported the transaction.
    pub transactional_id: Option<String>,
    /// The status of the transaction, which says whether and how it will end.
    pub status: TransactionStatus,
    /// The id of the producer; null if the user may not read the topic.
    pub producer_id: Option<i64>,
    /// The time at which the transaction began; without a transactional id, that of its last record.
    pub since_ms: Option<i64>,
    /// The time after which the coordinator aborts the transaction.
    pub deadline_ms: Option<i64>,
    /// The offsets from the transaction's first record to the end, in all its partitions together.
    pub held_records: i64,
    /// The partitions of the transaction.
    pub partitions: Vec<TransactionPartition>,
    /// The reason why the status is `unknown`.
    pub problem: Option<Problem>,
}

/// The prospects of an open transaction.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum TransactionStatus {
    /// The producer will end the transaction, or else the coordinator after the timeout.
    Open,
    /// The result is decided, and the coordinator writes the markers.
    Ending,
    /// No coordinator knows the transaction, so only an abort ends it.
    Hanging,
    /// The transaction may be open or hanging.
    #[default]
    Unknown,
}

/// A partition of an open transaction.
#[derive(Serialize, JsonSchema)]
pub struct TransactionPartition {
    /// The name of the topic.
    pub topic: String,
    /// The number of the partition.
    pub partition: i32,
    /// The offset of the transaction's first record; null if it has none there yet, or if that is unknown.
    pub start_offset: Option<i64>,
    /// The offsets from the transaction's first record to the end.
    pub held_records: Option<i64>,
}

/// Returns the open transactions, the oldest first. `held` are the partitions that `survey` has found to be held.
pub async fn find(call: &Call, survey: &mut Survey, held: &[HeldPartition]) -> Result<Vec<TransactionRow>, Problem> {
    let ends: HashMap<&TopicPartition, i64> = held.iter().map(|held| (&held.partition, held.end.0)).collect();
    let place = |partition: &TopicPartition, start_offset: Option<i64>| TransactionPartition {
        topic: partition.topic.clone(),
        partition: partition.partition.0,
        start_offset,
        held_records: start_offset.zip(ends.get(partition)).map(|(start, end)| (end - start).max(0)),
    };
    let (mut rows, mut open) = (Vec::new(), Vec::<OpenTransaction>::new());
    let names: Vec<TopicPartition> = held.iter().map(|held| held.partition.clone()).collect();
    for ((partition, found), held) in survey.open_transactions(&names).await.into_iter().zip(held) {
        match found {
            Ok(found) => open.extend(found),
            Err(refusal) => {
                let partitions = vec![place(&partition, Some(held.stable.0))];
                rows.push(TransactionRow { partitions, problem: Some(refusal.into()), ..TransactionRow::default() });
            }
        }
    }
    let running = survey.running_transactions().await?;
    let owners = TransactionOwners::new(&running);
    let (owned, ownerless): (Vec<_>, Vec<_>) = open.into_iter().partition(|open| owners.of(open).is_some());
    let starts: HashMap<(i64, &TopicPartition), i64> =
        owned.iter().map(|open| ((open.producer_id, &open.partition), open.start_offset.0)).collect();
    for (id, transaction) in &running {
        let start = |partition| place(partition, starts.get(&(transaction.producer_id, partition)).copied());
        rows.push(running_row(id, transaction, transaction.partitions.iter().map(start).collect()));
    }
    let (ownerless, doubt) = confirm(call, survey, ownerless).await;
    rows.extend(ownerless.iter().map(|open| TransactionRow {
        status: if doubt.is_some() { TransactionStatus::Unknown } else { TransactionStatus::Hanging },
        producer_id: Some(open.producer_id),
        since_ms: Some(open.last_write.0).filter(|ms| *ms >= 0),
        partitions: vec![place(&open.partition, Some(open.start_offset.0))],
        problem: doubt.clone(),
        ..TransactionRow::default()
    }));
    for row in &mut rows {
        row.held_records = row.partitions.iter().filter_map(|one| one.held_records).fold(0, i64::saturating_add);
    }
    rows.sort_by_key(|row| row.since_ms);
    Ok(rows)
}

fn running_row(
    id: &str,
    transaction: &TransactionDescription,
    partitions: Vec<TransactionPartition>,
) -> TransactionRow {
    let since_ms = transaction.started.map(|started| started.0);
    TransactionRow {
        transactional_id: Some(id.to_owned()),
        status: if transaction.state == "Ongoing" { TransactionStatus::Open } else { TransactionStatus::Ending },
        producer_id: Some(transaction.producer_id),
        since_ms,
        deadline_ms: since_ms.map(|ms| ms.saturating_add(transaction.timeout.as_millis() as i64)),
        partitions,
        ..TransactionRow::default()
    }
}

/// Returns those of `ownerless` that have not ended meanwhile, and a reason to doubt that they are hanging.
async fn confirm(
    call: &Call,
    survey: &mut Survey,
    mut ownerless: Vec<OpenTransaction>,
) -> (Vec<OpenTransaction>, Option<Problem>) {
    let mut partitions: Vec<TopicPartition> = ownerless.iter().map(|open| open.partition.clone()).collect();
    partitions.dedup();
    let later: HashMap<_, _> = survey.open_transactions(&partitions).await.into_iter().collect();
    ownerless.retain(|open| !later[&open.partition].as_ref().is_ok_and(|later| !is_still_open(open, later)));
    let doubt = if ownerless.is_empty() {
        None
    } else if survey.misses_coordinator() || later.values().any(Result::is_err) {
        Some(Problem::new(503, "A node that may know the transaction did not answer."))
    } else if call.check_sees_cluster().is_err() {
        Some(Problem::from(NotHanging::MaybeHidden))
    } else {
        match within(PART_DEADLINE, sees_all_ids(&call.admin())).await {
            Ok(true) => None,
            Ok(false) => Some(Problem::from(NotHanging::MaybeHidden)),
            Err(problem) => Some(problem),
        }
    };
    (ownerless, doubt)
}
