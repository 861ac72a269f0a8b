//! Measures how much memory an idle connection takes in a broker.

use anyhow::Result;

use super::setup::{Brokers, Figures};
use crate::protocol_client::raw::Connection;

/// Measures each broker's memory for each number of connections: after the connections are opened, and after one
/// request on each.
pub fn run(brokers: &Brokers<'_>, table: &mut Figures) -> Result<()> {
    for &count in &brokers.options.connections {
        brokers.each(&[], |broker| {
            // The first connection allocates what all later ones share.
            Connection::open(&broker).api_versions();
            let empty = broker.resident_bytes()?;
            let mut note = |what: &str| -> Result<()> {
                let more = broker.resident_bytes()?.saturating_sub(empty);
                table.note(what, count as u64, &broker, more as f64 / 1024.0 / count as f64, "KiB each");
                Ok(())
            };
            let mut connections: Vec<_> = (0..count).map(|_| Connection::open(&broker)).collect();
            // A response on the last connection shows that the broker has accepted all of them.
            connections.last_mut().map(Connection::api_versions);
            note("connections, opened")?;
            connections.iter_mut().for_each(|connection| drop(connection.api_versions()));
            note("connections, a request on each")
        })?;
    }
    Ok(())
}
