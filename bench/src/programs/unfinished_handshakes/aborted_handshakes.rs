//! Connections that end at any byte of their handshake.

use std::io::Write as _;
use std::net::TcpStream;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;

use super::connection_counts::ConnectionCounts;

/// Opens `per_second` connections a second for the time `period`. Each sends some of the bytes of `hello`, from none to
/// all, and leaves.
pub fn connect(address: &str, hello: &[u8], per_second: u64, period: Duration) -> Result<ConnectionCounts> {
    let begun = Instant::now();
    let connections = per_second * period.as_secs();
    for n in 0..connections {
        let due = Duration::from_nanos(n * 1_000_000_000 / per_second);
        thread::sleep(due.saturating_sub(begun.elapsed()));
        let mut stream = TcpStream::connect(address)?;
        stream.write_all(&hello[..n as usize % (hello.len() + 1)])?;
    }
    Ok(ConnectionCounts { connections, ..ConnectionCounts::default() })
}
