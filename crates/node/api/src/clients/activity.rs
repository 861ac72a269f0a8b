//! Keeps the traffic and the errors of each connection, for DescribeClients.
//!
//! Each connection has a [`tracker`], which counts in the connection's [`record`]. The [`registry`] of the node lists
//! the records of all open connections and of the latest closed ones. A [`measurement`] reads them at both ends of a
//! window, and keeps the connections that match a [`filter`].
//!
//! Only the connection writes to its record, with plain loads and stores. It takes the record's lock only for a change
//! such as a new topic, an error or a pause, and the lock of the registry only when it begins and ends. A measurement
//! runs on one event loop and needs no help from the others, so a side loop that waits for a disk doesn't delay it.

pub mod filter;
pub mod measurement;
pub mod record;
pub mod registry;
pub mod response_errors;
pub mod tracker;
pub mod traffic;
pub mod user_totals;

#[cfg(test)]
mod tests;
