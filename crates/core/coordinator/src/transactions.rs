//! Coordinates the transactions of producers (KIP-98): which partitions belong to a transaction, and how it ends.
//!
//! A [`TransactionalIdStates`] is the state of one partition of `__transaction_state`. Its transactional ids change
//! only through records. A transaction ends in two steps. First the decision is written, which nothing can take back.
//! When all partitions of the transaction have a marker, its end is written.
//!
//! Version 2 of transactions (KIP-890) gives each transaction an epoch of its own. So a late request of one transaction
//! can't affect the next one.

mod add_partitions;
mod end_txn;
mod expiry;
mod init_producer_id;
mod kept_markers;
mod list_transactions;
mod records;
mod state_transitions;
#[cfg(test)]
mod tests;
mod topic_ids;

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use record::{ProducerEpoch, ProducerId, TopicId, TransactionResult};
use wire::ErrorCode;

use crate::runtime::monotonic_timestamps::JumpLimitedWallClock;
use crate::runtime::operation_input_and_result::{CoordinatorStep, Now};
use crate::runtime::state_machine::CoordinatorStateMachine;
use crate::runtime::timers::Timers;

pub use crate::runtime::producer_identity::ProducerIdentity;
pub use add_partitions::TransactionalProducerIdentity;
pub use config_types::transactions::TransactionSettings;
pub use end_txn::DecidedTransaction;
pub use init_producer_id::ProducerInitRequest;
pub use list_transactions::{ListedTransaction, TransactionFilter};
pub use records::{KeptMarker, Transaction, TransactionRecord, TransactionState};
pub use topic_ids::AddedTopicIds;

/// The partitions of a transaction: the partition numbers by topic name.
pub type TransactionPartitions = BTreeMap<Arc<str>, BTreeSet<i32>>;

/// The reason why a request of a transactional producer has changed nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionError {
    /// The producer gets this error code.
    Refused(ErrorCode),
    /// The request needs an unused producer id. The caller repeats it with one.
    NeedsProducerId,
}

impl From<ErrorCode> for TransactionError {
    fn from(code: ErrorCode) -> TransactionError {
        TransactionError::Refused(code)
    }
}

/// The step of a change of transactions. Their coordinator answers every request at once.
pub type TransactionStep<'s> = CoordinatorStep<'s, TransactionRecord, Infallible>;

/// The transactional ids in one partition of `__transaction_state`.
pub struct TransactionalIdStates {
    settings: Arc<TransactionSettings>,
    transactions: BTreeMap<Arc<str>, TransactionalIdEntry>,
    /// The markers that deleted topics have missed, by the ids of the topic and of the producer.
    kept_markers: BTreeMap<(TopicId, ProducerId), KeptMarker>,
    /// The keys of the kept markers that are being written, because the metadata has lost the deletion of their topic.
    taken_markers: BTreeSet<(TopicId, ProducerId)>,
    timers: Timers<TransactionTimer>,
    clock: JumpLimitedWallClock,
    /// The transactional ids whose transactions were decided since the last call of
    /// [`TransactionalIdStates::take_decided`].
    decided: Vec<Arc<str>>,
    /// The transactional id with which the search for expired ones continues; `None` between two searches.
    expiry_from: Option<Arc<str>>,
}

/// A transactional id, with what only the present coordinator knows.
struct TransactionalIdEntry {
    transaction: Transaction,
    /// The epoch before the present one, with which its producer may still request the present one: it has lost the
    /// response, or the coordinator has aborted its transaction. -1 after a new instance of the producer has started.
    last_epoch: ProducerEpoch,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum TransactionTimer {
    /// The time by which the transaction must have ended; otherwise it is aborted.
    Timeout(Arc<str>),
    /// The time at which the next part of the expired transactional ids is removed.
    Expiry,
}

impl TransactionalIdStates {
    /// Returns the transaction of a transactional id, if the coordinator knows the id.
    pub fn get(&self, id: &str) -> Option<&Transaction> {
        self.transactions.get(id).map(|entry| &entry.transaction)
    }

    /// Returns the number of transactional ids, and the time at which each open transaction began.
    pub fn counts(&self) -> (usize, Vec<i64>) {
        let all = self.transactions.values().map(|entry| &entry.transaction);
        let open = all.filter(|transaction| transaction.state == TransactionState::Ongoing);
        (self.transactions.len(), open.map(|transaction| transaction.started_at).collect())
    }

    /// Writes the state of a transactional id again, without a change. Only the present coordinator can commit that
    /// record.
    pub fn rewrite_state(&mut self, step: &mut TransactionStep<'_>, id: &str) {
        step.write(TransactionRecord::State { id: id.into(), value: self.get(id).cloned() });
    }

    fn apply_record(&mut self, step: &mut TransactionStep<'_>, record: TransactionRecord) {
        self.replay(&record);
        step.write(record);
    }

    fn replay_state(&mut self, id: &Arc<str>, transaction: &Transaction) {
        // The log doesn't have the last epoch, but the end of a transaction shows it, also to the next coordinator.
        let same = self.transactions.get(id).filter(|known| known.transaction.identity() == transaction.identity());
        let last_epoch =
            transaction.ended_epoch().or(same.map(|known| known.last_epoch)).unwrap_or(ProducerEpoch::NONE);
        self.transactions.insert(Arc::clone(id), TransactionalIdEntry { transaction: transaction.clone(), last_epoch });
    }
}

impl CoordinatorStateMachine for TransactionalIdStates {
    type Record = TransactionRecord;
    type Response = Infallible;
    type Settings = TransactionSettings;
    const CONTENT: &'static str = "transactions";

    fn create(settings: Arc<TransactionSettings>) -> TransactionalIdStates {
        TransactionalIdStates {
            settings,
            transactions: BTreeMap::new(),
            kept_markers: BTreeMap::new(),
            taken_markers: BTreeSet::new(),
            timers: Timers::default(),
            clock: JumpLimitedWallClock::default(),
            decided: Vec::new(),
            expiry_from: None,
        }
    }

    fn configure(&mut self, settings: Arc<TransactionSettings>) {
        self.settings = settings;
    }

    fn replay(&mut self, record: &TransactionRecord) {
        match record {
            TransactionRecord::State { id, value: Some(transaction) } => self.replay_state(id, transaction),
            TransactionRecord::State { id, value: None } => drop(self.transactions.remove(id)),
            TransactionRecord::KeptMarker { key, value: Some(marker) } => _ = self.kept_markers.insert(*key, *marker),
            TransactionRecord::KeptMarker { key, value: None } => _ = self.kept_markers.remove(key),
        }
    }

    /// Nobody writes to `__transaction_state` in a transaction.
    fn replay_pending(&mut self, _producer: ProducerId, _record: &TransactionRecord) {}

    fn replay_end(&mut self, _producer: ProducerId, _result: TransactionResult) {}

    fn loaded(&mut self, step: &mut TransactionStep<'_>) {
        self.clock.start(step.now);
        for (id, entry) in &self.transactions {
            let Transaction { state, started_at, timeout_ms, .. } = entry.transaction;
            match state {
                TransactionState::Ongoing => {
                    let left = started_at.saturating_add(i64::from(timeout_ms)).saturating_sub(step.now.wall.0);
                    // The start is by the clock of another coordinator, which must not prolong the timeout.
                    let left = Duration::from_millis(left.clamp(0, i64::from(timeout_ms)).unsigned_abs());
                    self.timers.set(TransactionTimer::Timeout(Arc::clone(id)), step.now.monotonic + left);
                }
                // The decision stands, and the log doesn't say which partitions have their marker. All get one again
                // (KIP-98).
                TransactionState::PrepareCommit | TransactionState::PrepareAbort => self.decided.push(Arc::clone(id)),
                _ => {}
            }
        }
        self.timers.set(TransactionTimer::Expiry, step.now.monotonic + self.settings.expiry_check);
    }

    fn tick(&mut self, step: &mut TransactionStep<'_>) {
        while let Some(timer) = self.timers.take_due(step.now.monotonic) {
            match timer {
                TransactionTimer::Timeout(id) => self.timed_out(step, &id),
                TransactionTimer::Expiry => {
                    self.remove_unused_markers(step);
                    self.expire(step);
                }
            }
        }
    }

    fn next_due(&self) -> Option<Duration> {
        self.timers.next_due()
    }

    /// A transaction with partitions of a deleted topic ends without their markers, which `kept_markers` stores.
    fn topics_deleted(&mut self, _step: &mut TransactionStep<'_>, _topics: &[(Arc<str>, TopicId)]) {}
}

/// Returns the time after `timeout_ms` milliseconds.
fn after(now: Now, timeout_ms: i32) -> Duration {
    now.monotonic + Duration::from_millis(u64::try_from(timeout_ms).unwrap_or(0))
}
