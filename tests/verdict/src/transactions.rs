//! The transactions that clients have begun, with their results and the records that they have processed. The verdict
//! collects them in its first pass over the recorded requests and responses.

use crate::event::{Event, Kind, Phase};

/// The result of a transaction, as its client knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionOutcome {
    /// The client hasn't asked to commit the transaction, has aborted it, or was told that it is not committed.
    NotCommitted,
    /// The client has asked to commit the transaction, and doesn't know whether that happened.
    Unknown,
    /// The broker has confirmed the commit.
    Committed,
}

/// The records of one partition that a transaction has processed for a group: those from the offset `from` on, before
/// `to`.
#[derive(Clone, Copy, Debug)]
pub struct ProcessedRange {
    pub group: u64,
    pub partition: u32,
    pub from: i64,
    pub to: i64,
}

/// A transaction of one client.
pub struct Transaction {
    /// The time when the client asked to commit the transaction, in ns; `u64::MAX` if it never did.
    pub asked_ns: u64,
    pub outcome: TransactionOutcome,
    pub processed: Vec<ProcessedRange>,
}

/// All transactions, each found by its number.
#[derive(Default)]
pub struct Transactions(pub Vec<Transaction>);

impl Transactions {
    /// Stores what an event says about a transaction. `current` is the number of the client's latest transaction.
    pub fn note(&mut self, event: &Event, current: &mut Option<u32>) {
        if event.kind == Kind::Begin && event.phase == Phase::Invoke {
            *current = Some(u32::try_from(self.0.len()).expect("fewer than 2^32 transactions"));
            let (asked_ns, outcome) = (u64::MAX, TransactionOutcome::NotCommitted);
            return self.0.push(Transaction { asked_ns, outcome, processed: Vec::new() });
        }
        let Some(transaction) = current.and_then(|number| self.0.get_mut(number as usize)) else { return };
        match (event.kind, event.phase) {
            (Kind::TransactionOffsets, Phase::Invoke) => transaction.processed.push(ProcessedRange {
                group: event.value,
                partition: event.partition,
                from: event.aux,
                to: event.offset,
            }),
            (Kind::Commit, Phase::Invoke) => {
                transaction.outcome = TransactionOutcome::Unknown;
                transaction.asked_ns = event.time_ns.min(transaction.asked_ns);
            }
            (Kind::Commit, Phase::Ok) => transaction.outcome = TransactionOutcome::Committed,
            (Kind::Commit, Phase::Fail) | (Kind::Abort, Phase::Ok) => {
                transaction.outcome = TransactionOutcome::NotCommitted
            }
            _ => {}
        }
    }
}
