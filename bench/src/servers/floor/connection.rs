//! One connection of the floor: its requests, its responses, and the part of the log file that is being sent.

use std::io::Read as _;
use std::net::TcpStream;
use std::ops::Range;

use anyhow::Result;
use rustix::io::Errno;
use rustix::net::SendFlags;

use super::log::Log;
use super::requests::{Fetch, Request, parse, put_partition, put_response, put_string};

const INPUT_BYTES: usize = 4 << 20;
const CORRUPT_MESSAGE: i16 = 2;

/// The state of a client's connection to the floor, after all requests were served as far as possible.
pub enum ConnectionState {
    /// All responses are sent, and the connection waits for the next request.
    Idle,
    /// All responses are sent, except for that to a Fetch request, for which the log has no records yet.
    Waiting,
    /// Some bytes of the responses are not sent yet, because the send buffer of the socket is full.
    Blocked,
    /// The client has closed the connection or sent an invalid request.
    Closed,
}

/// The connection of one client to the floor.
pub struct Connection {
    stream: TcpStream,
    input: Vec<u8>,
    read: usize,
    filled: usize,
    output: Vec<u8>,
    sent: usize,
    /// The received record batches that the floor has yet to write to its log file, as ranges of bytes in `input`.
    appends: Vec<Range<usize>>,
    fetch: Option<Fetch>,
    /// The position in the log file and the length, both in bytes, of the batches to send after the bytes in `output`.
    file: (u64, u64),
    /// Records that the socket's send buffer is full, so that the connection waits until it can be written.
    pub is_blocked: bool,
}

impl Connection {
    /// Creates the connection for the socket `stream`, without any requests.
    pub fn new(stream: TcpStream) -> Connection {
        Connection {
            stream,
            input: vec![0; INPUT_BYTES],
            read: 0,
            filled: 0,
            output: Vec::with_capacity(1 << 16),
            sent: 0,
            appends: Vec::new(),
            fetch: None,
            file: (0, 0),
            is_blocked: false,
        }
    }

    /// Returns the socket of the connection to the client.
    pub fn stream(&self) -> &TcpStream {
        &self.stream
    }

    /// Reads from the socket once, appends the batches of all complete produce requests to `log`, and sends the
    /// responses.
    pub fn serve(&mut self, log: &mut Log) -> Result<ConnectionState> {
        if self.read > 0 {
            self.input.copy_within(self.read..self.filled, 0);
            (self.read, self.filled) = (0, self.filled - self.read);
        }
        match self.stream.read(&mut self.input[self.filled..]) {
            Ok(0) => return Ok(ConnectionState::Closed),
            Ok(len) => self.filled += len,
            Err(error) if error.kind() == std::io::ErrorKind::WouldBlock => {}
            Err(_) => return Ok(ConnectionState::Closed),
        }
        while let Some(end) = self.frame_end() {
            let start = std::mem::replace(&mut self.read, end) + 4;
            if self.take_frame(log, start..end)?.is_none() {
                return Ok(ConnectionState::Closed);
            }
        }
        // The records are written before any client can learn of them.
        log.write(&self.input, &self.appends)?;
        self.appends.clear();
        self.resume(log)
    }

    /// Responds to the fetch that waits on this connection, if `log` now has records for it, and sends the response.
    pub fn resume(&mut self, log: &Log) -> Result<ConnectionState> {
        self.answer_fetch(log);
        self.flush(log)
    }

    fn frame_end(&self) -> Option<usize> {
        let size = self.input[self.read..self.filled].first_chunk::<4>()?;
        let end = self.read + 4 + u32::from_be_bytes(*size) as usize;
        (end <= self.filled).then_some(end)
    }

    fn take_frame(&mut self, log: &mut Log, frame: Range<usize>) -> Result<Option<()>> {
        let Some((correlation_id, request)) = parse(&self.input[frame.clone()]) else { return Ok(None) };
        let out = &mut self.output;
        match request {
            Request::Produce { acks, topic, partition, records } => {
                let within = |range: Range<usize>| frame.start + range.start..frame.start + range.end;
                let records = within(records);
                let placed = log.assign_offsets(&mut self.input[records.clone()]);
                self.appends.push(records);
                let topic = &self.input[within(topic)];
                if acks != 0 {
                    put_response(out, correlation_id, 0, |out| {
                        put_partition(out, topic, partition);
                        out.extend(placed.map_or(CORRUPT_MESSAGE, |_| 0).to_be_bytes());
                        out.extend(placed.unwrap_or(-1).to_be_bytes());
                        out.extend((-1_i64).to_be_bytes());
                        out.extend(0_i32.to_be_bytes());
                    });
                }
            }
            Request::Fetch(fetch) => self.fetch = Some(fetch),
            Request::Offsets { topic, partition } => put_response(out, correlation_id, 0, |out| {
                put_partition(out, topic, partition);
                out.extend(0_i16.to_be_bytes());
                out.extend((-1_i64).to_be_bytes());
                out.extend(log.end_offset().to_be_bytes());
            }),
            Request::Versions => put_response(out, correlation_id, 0, |out| {
                out.extend(0_i16.to_be_bytes());
                out.extend(1_i32.to_be_bytes());
                [0_i16, 3, 3].iter().for_each(|number| out.extend(number.to_be_bytes()));
            }),
            Request::Create { topic } => {
                put_response(out, correlation_id, 0, |out| {
                    out.extend(0_i32.to_be_bytes());
                    out.extend(1_i32.to_be_bytes());
                    put_string(out, topic);
                    out.extend(0_i16.to_be_bytes());
                    out.extend((-1_i16).to_be_bytes());
                });
                log.clear()?;
            }
            Request::Delete { topic } => {
                put_response(out, correlation_id, 0, |out| {
                    out.extend(0_i32.to_be_bytes());
                    out.extend(1_i32.to_be_bytes());
                    put_string(out, topic);
                    out.extend(0_i16.to_be_bytes());
                });
                log.clear()?;
            }
        }
        Ok(Some(()))
    }

    fn answer_fetch(&mut self, log: &Log) {
        let Some((fetch, range)) = self.fetch.as_ref().and_then(|f| Some((f, log.range(f.offset, f.bytes_max)?)))
        else {
            return;
        };
        let (_, len) = range;
        put_response(&mut self.output, fetch.correlation_id, len, |out| {
            out.extend(0_i32.to_be_bytes());
            put_partition(out, &fetch.topic, fetch.partition);
            out.extend(0_i16.to_be_bytes());
            out.extend(log.end_offset().to_be_bytes());
            out.extend(log.end_offset().to_be_bytes());
            out.extend((-1_i32).to_be_bytes());
            out.extend((len as i32).to_be_bytes());
        });
        self.file = range;
        self.fetch = None;
    }

    /// Sends the pending responses and then the batches from the log file, as many bytes as the socket accepts.
    pub fn flush(&mut self, log: &Log) -> Result<ConnectionState> {
        while self.sent < self.output.len() {
            let more = if self.file.1 > 0 { SendFlags::MORE } else { SendFlags::empty() };
            match rustix::net::send(&self.stream, &self.output[self.sent..], SendFlags::NOSIGNAL | more) {
                Ok(len) => self.sent += len,
                Err(Errno::AGAIN) => return Ok(ConnectionState::Blocked),
                Err(_) => return Ok(ConnectionState::Closed),
            }
        }
        self.output.clear();
        self.sent = 0;
        while self.file.1 > 0 {
            let mut position = self.file.0;
            match rustix::fs::sendfile(&self.stream, log.file(), Some(&mut position), self.file.1 as usize) {
                Ok(0) => return Ok(ConnectionState::Closed),
                Ok(len) => self.file = (self.file.0 + len as u64, self.file.1 - len as u64),
                Err(Errno::AGAIN) => return Ok(ConnectionState::Blocked),
                Err(_) => return Ok(ConnectionState::Closed),
            }
        }
        Ok(if self.fetch.is_some() { ConnectionState::Waiting } else { ConnectionState::Idle })
    }
}
