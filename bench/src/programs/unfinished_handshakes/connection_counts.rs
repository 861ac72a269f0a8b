//! The result of connecting strangers to a server.

/// The strangers of one measurement, and their effect on the server.
#[derive(Default)]
pub struct ConnectionCounts {
    /// The number of connections that they opened.
    pub connections: u64,
    /// The longest time in seconds until the server closed one of the connections; `None` if it didn't close all of
    /// them.
    pub longest: Option<f64>,
    /// The memory of the server in bytes while all of them were connected, without that from before; `None` if they
    /// never were.
    pub memory: Option<u64>,
}
