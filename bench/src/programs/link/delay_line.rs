//! A proxy that adds a round trip to each request. Unlike a long line, it has no TCP window that limits the rate.

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

/// A proxy that runs until the program ends.
pub struct DelayLine {
    round_trip_ms: Arc<AtomicU64>,
}

impl DelayLine {
    /// Passes the connections to `address` on to `server`.
    pub fn start(address: &str, server: &str) -> io::Result<DelayLine> {
        let (listener, server, round_trip_ms) = (TcpListener::bind(address)?, server.to_owned(), Arc::default());
        let line = DelayLine { round_trip_ms: Arc::clone(&round_trip_ms) };
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let (server, delay) = (server.clone(), Duration::from_millis(round_trip_ms.load(Ordering::Relaxed)));
                thread::spawn(move || carry(&client, &TcpStream::connect(server)?, delay));
            }
        });
        Ok(line)
    }

    /// Sets the delay of the connections that open from now on.
    pub fn set_round_trip(&self, time: Duration) {
        self.round_trip_ms.store(time.as_millis() as u64, Ordering::Relaxed);
    }
}

/// Holds the requests back for the whole round trip, because they are small.
fn carry(mut client: &TcpStream, mut server: &TcpStream, delay: Duration) -> io::Result<()> {
    [client, server].iter().try_for_each(|socket| socket.set_nodelay(true))?;
    let (sender, requests) = mpsc::sync_channel::<(Instant, Vec<u8>)>(1024);
    thread::scope(|scope| {
        scope.spawn(move || each_read(server, |bytes| client.write_all(bytes)));
        scope.spawn(move || {
            each_read(client, |bytes| sender.send((Instant::now(), bytes.to_vec())).map_err(io::Error::other))
        });
        let sent = requests.into_iter().try_for_each(|(at, bytes)| {
            thread::sleep(delay.saturating_sub(at.elapsed()));
            server.write_all(&bytes)
        });
        sent.and(server.shutdown(Shutdown::Both)).and(client.shutdown(Shutdown::Both))
    })
}

fn each_read(mut socket: &TcpStream, mut take: impl FnMut(&[u8]) -> io::Result<()>) -> io::Result<()> {
    let mut buffer = vec![0; 256 << 10];
    loop {
        match socket.read(&mut buffer)? {
            0 => return Ok(()),
            len => take(&buffer[..len])?,
        }
    }
}
