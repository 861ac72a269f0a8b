//! Connections that send a byte of their handshake every ten seconds.

use std::io::{ErrorKind, Read as _, Write as _};
use std::net::TcpStream;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;

use super::connection_counts::ConnectionCounts;
use crate::servers::measured_server::MeasuredServer;

const PAUSE: Duration = Duration::from_secs(10);
/// The time between two looks at all connections.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// A connection, the time at which it was opened, and the number of bytes that it has sent.
struct SlowHandshake {
    stream: TcpStream,
    opened: Instant,
    sent: usize,
}

impl SlowHandshake {
    fn connect(address: &str) -> Result<SlowHandshake> {
        let stream = TcpStream::connect(address)?;
        stream.set_nonblocking(true)?;
        Ok(SlowHandshake { stream, opened: Instant::now(), sent: 0 })
    }

    /// Sends the next byte if it is due. Returns whether the server has closed the connection.
    fn is_closed(&mut self, hello: &[u8]) -> bool {
        if self.opened.elapsed() >= PAUSE * self.sent as u32 {
            // A closed connection shows when it is read.
            let _ = self.stream.write(&hello[self.sent..=self.sent]);
            self.sent += 1;
        }
        match self.stream.read(&mut [0; 64]) {
            Ok(read) => read == 0,
            Err(error) => error.kind() != ErrorKind::WouldBlock,
        }
    }
}

/// Opens `count` connections and keeps them until the server has closed all, but no longer than `period`.
pub fn connect(
    server: &MeasuredServer,
    address: &str,
    hello: &[u8],
    count: usize,
    period: Duration,
) -> Result<ConnectionCounts> {
    let (begun, before) = (Instant::now(), server.resident_bytes()?);
    let mut strangers = (0..count).map(|_| SlowHandshake::connect(address)).collect::<Result<Vec<_>>>()?;
    strangers.retain_mut(|stranger| !stranger.is_closed(hello));
    thread::sleep(LOOK_EVERY);
    let is_complete = strangers.len() == count;
    let memory = is_complete.then_some(server.resident_bytes()?.saturating_sub(before));
    let mut longest = Duration::ZERO;
    while !strangers.is_empty() && begun.elapsed() < period {
        thread::sleep(LOOK_EVERY);
        for stranger in strangers.extract_if(.., |stranger| stranger.is_closed(hello)) {
            longest = longest.max(stranger.opened.elapsed());
        }
    }
    let longest = strangers.is_empty().then_some(longest.as_secs_f64());
    Ok(ConnectionCounts { connections: count as u64, longest, memory })
}
