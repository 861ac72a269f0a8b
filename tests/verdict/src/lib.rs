//! A checker of histories. Clients record their requests and the responses, and [`judge`] decides whether one Kafka log
//! for each partition explains all of them.
//!
//! - [`event`] is the format of the records, [`Ledger`] a file of them, and [`LedgerWriter`] writes one.
//! - [`judge`] reads the ledgers twice, and keeps arrays indexed by offset and by value. Time and memory are linear in
//!   the size of the history. No search for a valid order is needed, because the offsets define it.
//! - A result that a client cannot know (a time-out, a lost connection, an ambiguous code) is [`Phase::Info`]: the
//!   record may be stored or not. Only [`Phase::Fail`] guarantees that it is not.
//! - The records of a transaction belong together, and so do the offsets that a group commits with it. Consumers of
//!   committed records see all of a transaction or nothing, and only after its client has asked to commit it. So no
//!   transactions can have read from each other in a circle (G1c), and the order of commits explains what each has
//!   read.
//! - The workers of a share group know neither when the broker locked a record for them, nor when the lock ended. The
//!   checks use only the time in which a worker must have held it, and only the leader epochs that it has verified.
//!
//! This crate uses no code of the broker, because a bug in shared code would stay hidden.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "this test program is no part of the broker and opens its files directly"
)]

mod checks;
mod deliveries;
pub mod event;
mod guarantees;
mod history;
mod judge;
mod ledger;
mod partition_facts;
mod sent_records;
mod transactions;
mod violation;
mod violation_context;

pub use event::{Entry, Event, Kind, MARKER, Phase, acknowledge_types, flags};
pub use guarantees::{Damage, Durability, Options};
pub use history::HistoryCounts;
pub use judge::{Verdict, judge};
pub use ledger::{Ledger, LedgerReader, LedgerWriter};
pub use violation::{Violation, ViolationClass};
