//! A TCP stream that is encrypted with TLS. It has the methods of [`PlainStream`], and a handshake comes before them.
//!
//! The streams of one event loop share the buffers for large reads and writes ([`TlsBuffers`]). A stream itself keeps
//! an incomplete TLS record, and the part of one write that the socket did not take. So an idle or slow peer holds
//! little memory.

pub(super) mod transfer;

use std::io::{self, ErrorKind};
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use host::FileSlice;
use rustls::ServerConfig;
use rustls::pki_types::CertificateDer;
use rustls::server::UnbufferedServerConnection;
use rustls::unbuffered::{ConnectionState, EncodeError, EncodeTlsData, UnbufferedStatus};

use crate::socket::byte_queue::ByteQueue;
use crate::socket::plain_stream::{PlainStream, ReceiveResult, SendResult};
use crate::socket::tls_buffers::{FILE_POSITION, PAYLOAD_BYTES_MAX, RECORD_BYTES_MAX, TlsBuffers};
use crate::socket::tls_error::TlsError;
use crate::socket::write_size::WriteSize;

/// The first byte of every TLS connection: the type of a record with a handshake message.
const HANDSHAKE_RECORD: u8 = 22;

/// The server's side of an encrypted TCP connection.
pub(crate) struct TlsStream {
    tcp: PlainStream,
    tls: UnbufferedServerConnection,
    buffers: Rc<TlsBuffers>,
    /// The start of a TLS record, or of a long handshake message, whose rest has not arrived.
    partial: Vec<u8>,
    /// The decrypted bytes for which the last reader had no room. The next read returns them first.
    decrypted: ByteQueue,
    /// The encrypted bytes that the socket has not taken yet.
    unsent: ByteQueue,
    write_size: WriteSize,
    /// `true` until the first bytes from the peer arrive, which show whether it uses TLS.
    is_new: bool,
    is_closed_by_peer: bool,
}

impl TlsStream {
    pub fn new(
        tcp: PlainStream,
        config: Arc<ServerConfig>,
        buffers: Rc<TlsBuffers>,
    ) -> Result<TlsStream, rustls::Error> {
        let tls = UnbufferedServerConnection::new(config)?;
        let (partial, decrypted, unsent) = (Vec::new(), ByteQueue::default(), ByteQueue::default());
        let write_size = WriteSize::default();
        Ok(TlsStream {
            tcp,
            tls,
            buffers,
            partial,
            decrypted,
            unsent,
            write_size,
            is_new: true,
            is_closed_by_peer: false,
        })
    }

    /// Completes the TLS handshake. The peer gets the alert that belongs to an error, but only if it speaks TLS: a
    /// client that expects an unencrypted connection would take an alert for the size of a huge response (KAFKA-4090).
    pub fn poll_handshake(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), TlsError>> {
        loop {
            // Sending comes first: the peer answers only when it has all messages so far.
            while !self.unsent.is_empty() {
                ready!(self.tcp.poll_writable(cx))?;
                match self.flush() {
                    Err(error) if error.kind() == ErrorKind::WouldBlock => self.tcp.clear_writable(),
                    flushed => flushed?,
                }
            }
            if !self.tls.is_handshaking() {
                return Poll::Ready(Ok(()));
            }
            ready!(self.tcp.poll_readable(cx))?;
            // A request that arrives with the end of the handshake is kept in `decrypted`.
            match self.read_records(&mut [], &mut []) {
                Err(TlsError::Io(error)) if error.kind() == ErrorKind::WouldBlock => self.tcp.clear_readable(),
                _ if self.is_new => return Poll::Ready(Err(TlsError::Unused)),
                Ok(read) if read.is_end => return Poll::Ready(Err(TlsError::Closed)),
                Ok(read) if read.is_drained => self.tcp.clear_readable(),
                Ok(_) => {}
                Err(error) => return Poll::Ready(Err(error)),
            }
        }
    }

    /// Returns the certificates that the client has presented, its own one first; `None` without any.
    pub fn certificates(&self) -> Option<&[CertificateDer<'static>]> {
        self.tls.peer_certificates()
    }

    /// Receives decrypted bytes, which fill `first`, then `second`. Reads from the socket at most until the first of
    /// them arrive.
    pub fn receive(&mut self, first: &mut [u8], second: &mut [u8]) -> io::Result<ReceiveResult> {
        if !self.decrypted.is_empty() {
            let len = self.decrypted.take_into(first);
            let len = len + self.decrypted.take_into(second);
            // The socket was not read, so nothing is known about it.
            return Ok(ReceiveResult { len, is_drained: false });
        }
        loop {
            let read = self.read_records(first, second)?;
            if read.len > 0 || read.is_end {
                return Ok(ReceiveResult { len: read.len, is_drained: read.is_drained && self.decrypted.is_empty() });
            }
            // Only a part of a record has arrived. A length of 0 would mean the end of the stream.
            if read.is_drained {
                return Err(ErrorKind::WouldBlock.into());
            }
        }
    }

    /// Encrypts as many bytes from the front of `bytes` as fit into one write, and sends them with one `send`.
    /// `more_follows` lets the kernel delay an incomplete packet until the next call (`MSG_MORE`).
    pub fn send(&mut self, bytes: &[u8], more_follows: bool) -> io::Result<SendResult> {
        // Records must leave in order, and a peer that reads nothing holds at most one write.
        self.flush()?;
        let len = bytes.len().min(self.write_size.next());
        let buffers = Rc::clone(&self.buffers);
        let mut outgoing = buffers.outgoing();
        let end = self.encrypt(&bytes[..len], &mut outgoing)?;
        self.send_records(&outgoing[..end], len, more_follows || len < bytes.len())
    }

    /// Encrypts and sends at most `len` bytes from the start of the file range `slice`. They are read from the page
    /// cache with one call. `rustls` copies each record before and after it encrypts it, and in return counts the
    /// records and renews the keys.
    pub fn send_file(&mut self, slice: &FileSlice, len: u32) -> io::Result<SendResult> {
        self.flush()?;
        let len = (slice.len.min(len) as usize).min(self.write_size.next());
        let buffers = Rc::clone(&self.buffers);
        let mut outgoing = buffers.outgoing();
        let outgoing = &mut outgoing[..FILE_POSITION + len];
        slice.file.read_exact_at(&mut outgoing[FILE_POSITION..], slice.position)?;
        // Each encrypted record overwrites bytes that are encrypted already. With a second buffer, a large write would
        // not stay in the processor's cache, and would cost more than small ones.
        let mut end = 0;
        for at in (FILE_POSITION..outgoing.len()).step_by(PAYLOAD_BYTES_MAX) {
            let (done, rest) = outgoing.split_at_mut(at);
            end += self.encrypt(&rest[..rest.len().min(PAYLOAD_BYTES_MAX)], &mut done[end..])?;
        }
        self.send_records(&outgoing[..end], len, slice.len as usize > len)
    }

    /// Sends the encrypted bytes that the socket did not take before. Fails with `WouldBlock` if the socket does not
    /// take all of them now.
    pub fn flush(&mut self) -> io::Result<()> {
        while !self.unsent.is_empty() {
            let sent = self.tcp.send(self.unsent.bytes(), false)?;
            self.unsent.skip(sent.len);
        }
        Ok(())
    }

    /// Returns whether the socket has taken all encrypted bytes.
    pub fn is_flushed(&self) -> bool {
        self.unsent.is_empty()
    }

    /// Returns the number of encrypted bytes in memory that the socket did not take at once, including those sent
    /// since.
    pub fn unsent_len(&self) -> usize {
        self.unsent.len()
    }

    /// Returns the TCP stream that carries the encrypted bytes, for waiting and for the state of the peer.
    pub fn tcp(&self) -> &PlainStream {
        &self.tcp
    }

    /// Sends the encrypted `records`, which carry `len` bytes, with one `send`.
    fn send_records(&mut self, records: &[u8], len: usize, more_follows: bool) -> io::Result<SendResult> {
        let sent = match self.tcp.send(records, more_follows) {
            Err(error) if error.kind() == ErrorKind::WouldBlock => 0,
            sent => sent?.len,
        };
        // Encrypted records have used up their sequence numbers and cannot be made again. So the rest is kept, and all
        // of their bytes count as sent.
        self.unsent.append(&records[sent..]);
        let is_full = sent < records.len();
        self.write_size.record(sent, is_full);
        Ok(SendResult { len, is_full, is_by_sendfile: false })
    }
}

impl TlsStream {
    /// Reads from the socket once, and decrypts the complete TLS records into `first`, then `second`, then
    /// `self.decrypted`.
    fn read_records(&mut self, first: &mut [u8], second: &mut [u8]) -> Result<TlsReadResult, TlsError> {
        let buffers = Rc::clone(&self.buffers);
        let mut incoming = buffers.incoming();
        let kept = self.partial.len();
        incoming[..kept].copy_from_slice(&self.partial);
        // Decrypted bytes are fewer than encrypted ones, so the reader's room is enough for them, except for the rest
        // of a record.
        let room = (first.len() + second.len()).max(RECORD_BYTES_MAX);
        let end = (kept + room).min(incoming.len());
        let received = self.tcp.receive(&mut [], &mut incoming[kept..end])?;
        if received.len == 0 {
            return Ok(TlsReadResult { len: 0, is_drained: true, is_end: true });
        }
        // Before `rustls` sees the bytes, because it would answer with an alert.
        if std::mem::take(&mut self.is_new) && incoming[0] != HANDSHAKE_RECORD {
            return Err(TlsError::NotTls);
        }
        let mut target = TlsPlaintextSink { first, second, decrypted: &mut self.decrypted, len: 0 };
        let incoming = &mut incoming[..kept + received.len];
        let mut replies = Vec::new();
        let processed = process(&mut self.tls, incoming, &mut replies, &mut target);
        let len = target.len;
        // An alert, a part of the handshake, or a new key. The socket takes it at once, unless the peer reads nothing.
        self.unsent.append(&replies);
        match self.flush() {
            Err(error) if error.kind() != ErrorKind::WouldBlock && processed.is_ok() => return Err(error.into()),
            _ => {}
        }
        // Only now, so that the peer has got the alert that explains the error.
        let processed = processed?;
        self.is_closed_by_peer |= processed.is_closed_by_peer;
        // A new vector each time, so that a connection without a partial record owns no memory for one.
        self.partial = incoming[processed.len..].to_vec();
        Ok(TlsReadResult { len, is_drained: received.is_drained, is_end: self.is_closed_by_peer && len == 0 })
    }

    /// Encrypts `bytes` into `outgoing` and returns the number of encrypted bytes.
    fn encrypt(&mut self, bytes: &[u8], outgoing: &mut [u8]) -> io::Result<usize> {
        let mut replies = Vec::new();
        loop {
            let UnbufferedStatus { discard, state } = self.tls.process_tls_records(&mut self.partial);
            match state.map_err(TlsError::Refused)? {
                ConnectionState::EncodeTlsData(mut message) => encode(&mut message, &mut replies),
                ConnectionState::TransmitTlsData(message) => message.done(),
                ConnectionState::WriteTraffic(mut traffic) => {
                    // Messages of the protocol, such as a key update, must precede the data.
                    outgoing[..replies.len()].copy_from_slice(&replies);
                    let encrypted = traffic.encrypt(bytes, &mut outgoing[replies.len()..]).map_err(io::Error::other)?;
                    self.partial.drain(..discard);
                    return Ok(replies.len() + encrypted);
                }
                _ => return Err(ErrorKind::BrokenPipe.into()),
            }
            self.partial.drain(..discard);
        }
    }
}

/// The result of [`TlsStream::read_records`], one read of encrypted bytes.
struct TlsReadResult {
    /// The number of decrypted bytes that the reader got.
    len: usize,
    /// `true` if the socket has no further bytes for now.
    is_drained: bool,
    /// `true` if the peer sends nothing more.
    is_end: bool,
}

/// The memory that takes decrypted bytes, in the order in which it is filled.
struct TlsPlaintextSink<'a> {
    first: &'a mut [u8],
    second: &'a mut [u8],
    decrypted: &'a mut ByteQueue,
    /// The number of decrypted bytes that were written to the buffers `first` and `second`, not to `decrypted`.
    len: usize,
}

impl TlsPlaintextSink<'_> {
    fn write(&mut self, mut bytes: &[u8]) {
        for part in [&mut self.first, &mut self.second] {
            let len = bytes.len().min(part.len());
            let (filled, free) = std::mem::take(part).split_at_mut(len);
            filled.copy_from_slice(&bytes[..len]);
            *part = free;
            bytes = &bytes[len..];
            self.len += len;
        }
        self.decrypted.append(bytes);
    }
}

/// The result of [`process`], which decrypts received TLS records.
struct TlsDecryptResult {
    /// The number of bytes at the front of the input that are decrypted and no longer needed.
    len: usize,
    is_closed_by_peer: bool,
}

/// Decrypts the complete TLS records in `incoming` into `target`, and appends the protocol messages that must be sent
/// in reply to `replies`.
fn process(
    tls: &mut UnbufferedServerConnection,
    incoming: &mut [u8],
    replies: &mut Vec<u8>,
    target: &mut TlsPlaintextSink<'_>,
) -> Result<TlsDecryptResult, rustls::Error> {
    let (mut len, mut is_closed_by_peer, mut failure) = (0, false, None);
    loop {
        let UnbufferedStatus { mut discard, state } = tls.process_tls_records(&mut incoming[len..]);
        match state {
            Ok(ConnectionState::ReadTraffic(mut traffic)) => {
                while let Some(record) = traffic.next_record() {
                    let record = record?;
                    discard += record.discard;
                    target.write(record.payload);
                }
            }
            Ok(ConnectionState::EncodeTlsData(mut message)) => encode(&mut message, replies),
            Ok(ConnectionState::TransmitTlsData(message)) => message.done(),
            Ok(ConnectionState::PeerClosed) => is_closed_by_peer = true,
            // The alert for the peer comes with the next call.
            Err(error) => match failure {
                None => failure = Some(error),
                Some(first) => return Err(first),
            },
            Ok(_) => {
                len += discard;
                return failure.map_or(Ok(TlsDecryptResult { len, is_closed_by_peer }), Err);
            }
        }
        len += discard;
    }
}

fn encode<D>(message: &mut EncodeTlsData<'_, D>, replies: &mut Vec<u8>) {
    let start = replies.len();
    while let Err(EncodeError::InsufficientSize(error)) = message.encode(&mut replies[start..]) {
        replies.resize(start + error.required_size, 0);
    }
}
