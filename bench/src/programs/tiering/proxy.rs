//! A proxy that delays and counts requests. Unlike the tests' proxy for faults, it keeps connections open and streams
//! the bodies, so that it adds little but the delay.

use std::io::{self, Write as _};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::thread;
use std::time::Duration;

use super::http::HttpReader;

/// A proxy for one server on the loopback interface. It listens until the program ends.
pub struct Proxy {
    pub address: SocketAddr,
    server_port: u16,
    delay_ms: AtomicU64,
    requests: AtomicU64,
    marker_requests: AtomicU64,
    uploaded_bytes: AtomicU64,
}

impl Proxy {
    /// Starts a proxy that has no delay yet.
    pub fn start(server_port: u16) -> io::Result<Arc<Proxy>> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        // BBR would pace the responses.
        rustix::net::sockopt::set_tcp_congestion(&listener, "reno")?;
        let address = listener.local_addr()?;
        let [delay_ms, requests, marker_requests, uploaded_bytes] = [0; 4].map(AtomicU64::new);
        let proxy = Arc::new(Proxy { address, server_port, delay_ms, requests, marker_requests, uploaded_bytes });
        let shared = Arc::clone(&proxy);
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let proxy = Arc::clone(&shared);
                thread::spawn(move || proxy.serve(&client));
            }
        });
        Ok(proxy)
    }

    pub fn set_delay_ms(&self, delay_ms: u64) {
        self.delay_ms.store(delay_ms, Relaxed);
    }

    /// Returns the number of requests whose delay has passed, without those for the marker and the claim.
    pub fn requests(&self) -> u64 {
        self.requests.load(Relaxed)
    }

    /// Returns the number of requests for the marker and the claim, with which a broker checks its store at intervals.
    pub fn marker_requests(&self) -> u64 {
        self.marker_requests.load(Relaxed)
    }

    /// Returns the size of the bodies of all requests.
    pub fn uploaded_bytes(&self) -> u64 {
        self.uploaded_bytes.load(Relaxed)
    }

    fn serve(&self, client: &TcpStream) -> io::Result<()> {
        let server = &TcpStream::connect(("127.0.0.1", self.server_port))?;
        client.set_nodelay(true).and(server.set_nodelay(true))?;
        // Each direction ends with an error when its sender closes the connection.
        thread::scope(|scope| {
            scope.spawn(|| HttpReader::new(server).copy(u64::MAX, client).or_else(|_| client.shutdown(Shutdown::Both)));
            self.forward_requests(client, server).or_else(|_| server.shutdown(Shutdown::Both))
        })
    }

    fn forward_requests(&self, client: &TcpStream, mut server: &TcpStream) -> io::Result<()> {
        let mut reader = HttpReader::new(client);
        loop {
            let (head, len) = reader.head()?;
            thread::sleep(Duration::from_millis(self.delay_ms.load(Relaxed)));
            let is_check = head.contains("/marker") || head.contains("/claim.");
            let counter = if is_check { &self.marker_requests } else { &self.requests };
            counter.fetch_add(1, Relaxed);
            server.write_all(head.as_bytes())?;
            reader.copy(len, server)?;
            self.uploaded_bytes.fetch_add(len, Relaxed);
        }
    }
}
