//! The responses of one connection of the floor that are not sent yet.

use std::collections::VecDeque;
use std::net::TcpStream;
use std::os::unix::fs::FileExt as _;

use anyhow::Result;
use rustix::io::Errno;
use rustix::net::{SendFlags, sockopt};

use super::log::Log;
use super::tls::Sealer;
use super::topic::Extent;

/// The size in bytes from which `sendfile` is cheaper than a read into the response.
const SENDFILE_BYTES_MIN: usize = 8 << 10;

/// Encoded responses, the parts of files that belong between their bytes, and the acknowledgements that must wait.
#[derive(Default)]
pub struct Output {
    /// The encoded responses, without the large records.
    pub bytes: Vec<u8>,
    /// The number of `bytes` that the socket has taken.
    sent: usize,
    /// The large records, each with the position in `bytes` before which it is sent.
    extents: VecDeque<(usize, Extent)>,
    holds: VecDeque<Hold>,
    /// The encryption of the connection; `None` without TLS.
    pub sealer: Option<Sealer>,
}

/// A response that may leave only when all replicas of a partition have its batch.
struct Hold {
    /// The position of the response in the bytes of the output.
    at: usize,
    partition: usize,
    offset: i64,
}

impl Output {
    /// Adds the records in `extent` to the last response. Returns the number of bytes that stay in the file for now.
    pub fn put_records(&mut self, logs: &[Log], extent: Extent) -> Result<usize> {
        let (at, len) = (self.bytes.len(), extent.len());
        if len >= SENDFILE_BYTES_MIN {
            self.extents.push_back((at, extent));
            return Ok(len);
        }
        self.bytes.resize(at + len, 0);
        logs[extent.partition].file.read_exact_at(&mut self.bytes[at..], extent.positions.start)?;
        Ok(0)
    }

    /// Keeps back the response at position `at`, and all later ones, until the high watermark of `partition` has passed
    /// `offset`.
    pub fn hold(&mut self, at: usize, partition: usize, offset: i64) {
        self.holds.push_back(Hold { at, partition, offset });
    }

    /// Returns whether a response waits for followers.
    pub fn is_held(&self) -> bool {
        !self.holds.is_empty()
    }

    /// Sends all responses that may leave. Fails with `AGAIN` if the socket is full.
    pub fn send(&mut self, socket: &TcpStream, logs: &[Log]) -> Result<(), Errno> {
        let end = self.release(logs);
        if self.sealer.is_some() {
            return self.seal_until(end, socket, logs).map(|()| self.forget_sent());
        }
        // Each `sendfile` would end with a packet of its own.
        let is_corked = self.extents.len() > 1;
        if is_corked {
            sockopt::set_tcp_cork(socket, true)?;
        }
        let result = self.send_until(end, socket, logs);
        if is_corked {
            sockopt::set_tcp_cork(socket, false)?;
        }
        result?;
        self.forget_sent();
        Ok(())
    }

    /// Ends the holds whose batches all replicas have. Returns the number of `bytes` that may be sent.
    fn release(&mut self, logs: &[Log]) -> usize {
        while self.holds.front().is_some_and(|hold| logs[hold.partition].high_watermark.offset > hold.offset) {
            self.holds.pop_front();
        }
        self.holds.front().map_or(self.bytes.len(), |hold| hold.at)
    }

    fn send_until(&mut self, end: usize, socket: &TcpStream, logs: &[Log]) -> Result<(), Errno> {
        loop {
            let next = self.extents.front_mut().filter(|(at, _)| *at <= end);
            let (until, more) = next.as_ref().map_or((end, SendFlags::empty()), |(at, _)| (*at, SendFlags::MORE));
            while self.sent < until {
                self.sent += rustix::net::send(socket, &self.bytes[self.sent..until], SendFlags::NOSIGNAL | more)?;
            }
            let Some((_, extent)) = next else { return Ok(()) };
            while let len @ 1.. = extent.len() {
                let file = &logs[extent.partition].file;
                if rustix::fs::sendfile(socket, file, Some(&mut extent.positions.start), len)? == 0 {
                    return Err(Errno::NODATA);
                }
            }
            self.extents.pop_front();
        }
    }

    fn seal_until(&mut self, end: usize, socket: &TcpStream, logs: &[Log]) -> Result<(), Errno> {
        let Some(sealer) = &mut self.sealer else { return Ok(()) };
        loop {
            let next = self.extents.front_mut().filter(|(at, _)| *at <= end);
            let until = next.as_ref().map_or(end, |(at, _)| *at);
            let added = if self.sent < until {
                let len = sealer.add_bytes(&self.bytes[self.sent..until]);
                self.sent += len;
                len
            } else if let Some((_, extent)) = next {
                let len = sealer.add_file(&logs[extent.partition].file, &extent.positions)?;
                extent.positions.start += len as u64;
                if extent.positions.is_empty() {
                    self.extents.pop_front();
                }
                len
            } else {
                return sealer.flush(socket, SendFlags::empty());
            };
            if added == 0 {
                sealer.flush(socket, SendFlags::MORE)?;
            }
        }
    }

    fn forget_sent(&mut self) {
        let sent = std::mem::take(&mut self.sent);
        if sent > 0 {
            self.bytes.drain(..sent);
            self.holds.iter_mut().for_each(|hold| hold.at -= sent);
            self.extents.iter_mut().for_each(|(at, _)| *at -= sent);
        }
    }
}
