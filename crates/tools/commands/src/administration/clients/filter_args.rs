//! The options with which `ottla clients` and `ottla top` choose connections.

use std::net::IpAddr;
use std::time::Duration;

use admin::access::names::user_name;
use admin::datetime::parse_duration;
use admin::invalid_input::InvalidInput;
use client::{BrokerId, ClientFilter, ClientMonitor};

/// The shortest time for which rates are measured.
const INTERVAL_MIN: Duration = Duration::from_millis(100);

/// The conditions that a connection must meet, all together.
#[derive(Debug, clap::Args)]
pub struct ClientFilterArgs {
    /// Only connections that write to this topic or read from it, or whose last error is about it
    #[arg(long, value_name = "TOPIC")]
    topic: Option<String>,
    /// Only connections that write, to the topic of --topic if there is one
    #[arg(long, conflicts_with = "readers")]
    writers: bool,
    /// Only connections that read, from the topic of --topic if there is one
    #[arg(long)]
    readers: bool,
    /// Only the connections of this group's members
    #[arg(long, value_name = "GROUP")]
    group: Option<String>,
    /// Only clients that have logged in as this user, or tried to
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// Only clients with this client id
    #[arg(long, value_name = "ID")]
    client_id: Option<String>,
    /// Only clients from this IP address
    #[arg(long, value_name = "ADDRESS")]
    ip: Option<IpAddr>,
    /// Only connections to the broker with this id
    #[arg(long, value_name = "ID")]
    node: Option<i32>,
    /// Include the connections between nodes
    #[arg(long)]
    include_nodes: bool,
}

impl ClientFilterArgs {
    /// Returns the filter for the open connections that meet these conditions.
    pub fn into_filter(self) -> ClientFilter {
        ClientFilter {
            topic: self.topic,
            only_writers: self.writers,
            only_readers: self.readers,
            group: self.group,
            user: self.user.map(|user| user_name(&user).to_owned()),
            client_id: self.client_id,
            host: self.ip,
            node: self.node.map(BrokerId),
            include_nodes: self.include_nodes,
            ..ClientFilter::default()
        }
    }
}

/// Parses a duration such as `90s` or `2h`.
pub fn parse_time_span(text: &str) -> Result<Duration, InvalidInput> {
    Ok(Duration::from_millis(parse_duration(text)?.unsigned_abs()))
}

/// Parses the time for which rates are measured.
pub fn parse_interval(text: &str) -> Result<Duration, InvalidInput> {
    let (interval, max) = (parse_time_span(text)?, ClientMonitor::WINDOW_MAX);
    match (INTERVAL_MIN..=max).contains(&interval) {
        true => Ok(interval),
        false => Err(InvalidInput::new(format!("a time from {INTERVAL_MIN:?} to {max:?} is expected"))),
    }
}
