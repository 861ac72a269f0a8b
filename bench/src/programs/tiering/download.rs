//! The plain parallel download, with the defaults of `aws s3 cp`. It neither checks nor stores the bytes.

use std::io::{self, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::thread;

use anyhow::{Context as _, Result, ensure};

use super::bucket::Bucket;
use super::http::HttpReader;

const CONNECTIONS: usize = 10;
const RANGE_BYTES: u64 = 8 << 20;

/// The requests for all objects with batches in a bucket.
pub struct Download {
    address: SocketAddr,
    requests: Vec<String>,
    /// The size of the objects.
    pub bytes: u64,
}

impl Download {
    pub fn of(bucket: &Bucket) -> Result<Download> {
        let listing = String::from_utf8(bucket.server.request("GET", "?list-type=2", b"")?)?;
        ensure!(element(&listing, "IsTruncated")? == "false", "the objects don't fit into one listing");
        let (address, mut requests, mut bytes) = (bucket.proxy.address, Vec::new(), 0);
        for entry in listing.split("<Contents>").filter(|entry| entry.contains(".log</Key>")) {
            let (key, size) = (element(entry, "Key")?, element(entry, "Size")?.parse::<u64>()?);
            requests.extend((0..size).step_by(RANGE_BYTES as usize).map(|first| {
                let last = size.min(first + RANGE_BYTES) - 1;
                format!("GET /backups/{key} HTTP/1.1\r\nhost: {address}\r\nrange: bytes={first}-{last}\r\n\r\n")
            }));
            bytes += size;
        }
        Ok(Download { address, requests, bytes })
    }

    /// Downloads the objects through the proxy.
    pub fn run(&self) -> Result<()> {
        let next = AtomicUsize::new(0);
        let bytes = thread::scope(|scope| {
            let workers = [(); CONNECTIONS].map(|()| scope.spawn(|| self.take_requests(&next)));
            workers.into_iter().map(|worker| worker.join().expect("a download doesn't panic")).sum::<Result<u64>>()
        })?;
        ensure!(bytes == self.bytes, "the download got {bytes} of {} bytes", self.bytes);
        Ok(())
    }

    fn take_requests(&self, next: &AtomicUsize) -> Result<u64> {
        let mut socket = &TcpStream::connect(self.address)?;
        let (mut reader, mut bytes) = (HttpReader::new(socket), 0);
        while let Some(request) = self.requests.get(next.fetch_add(1, Relaxed)) {
            socket.write_all(request.as_bytes())?;
            let (head, len) = reader.head()?;
            ensure!(head.starts_with("HTTP/1.1 206"), "the store refused a download: {head}");
            reader.copy(len, io::sink())?;
            bytes += len;
        }
        Ok(bytes)
    }
}

/// Returns the text of the first element with this `name`.
fn element<'a>(xml: &'a str, name: &str) -> Result<&'a str> {
    let text = xml.split_once(&format!("<{name}>")).and_then(|(_, rest)| rest.split('<').next());
    text.with_context(|| format!("the listing has no {name}"))
}
