//! The stream of one connection, unencrypted or encrypted. [`Socket`](crate::socket::Socket) decides when to call it.

use std::io;
use std::task::{Context, Poll};

use host::FileSlice;

use crate::socket::plain_stream::{PlainStream, ReceiveResult, SendResult, TcpPeerState};
use crate::socket::tls_stream::TlsStream;

/// The byte stream of one client's connection, unencrypted or encrypted.
pub(crate) enum Stream {
    Plain(PlainStream),
    Tls(Box<TlsStream>),
}

impl Stream {
    pub fn poll_readable(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.tcp().poll_readable(cx)
    }

    pub fn poll_writable(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.tcp().poll_writable(cx)
    }

    pub fn clear_readable(&self) {
        self.tcp().clear_readable();
    }

    pub fn clear_writable(&self) {
        self.tcp().clear_writable();
    }

    /// Receives bytes, decrypted if necessary, which fill `first`, then `second`.
    pub fn receive(&mut self, first: &mut [u8], second: &mut [u8]) -> io::Result<ReceiveResult> {
        match self {
            Stream::Plain(stream) => stream.receive(first, second),
            Stream::Tls(stream) => stream.receive(first, second),
        }
    }

    /// Sends as many bytes from the front of `bytes` as the stream takes. `more_follows` lets the kernel delay an
    /// incomplete packet until the next call (`MSG_MORE`).
    pub fn send(&mut self, bytes: &[u8], more_follows: bool) -> io::Result<SendResult> {
        match self {
            Stream::Plain(stream) => stream.send(bytes, more_follows),
            Stream::Tls(stream) => stream.send(bytes, more_follows),
        }
    }

    /// Sends at most `len` bytes from the start of the file range `slice`; none at the end of the file.
    pub fn send_file(&mut self, slice: &FileSlice, len: u32) -> io::Result<SendResult> {
        match self {
            Stream::Plain(stream) => stream.send_file(slice, len),
            Stream::Tls(stream) => stream.send_file(slice, len),
        }
    }

    /// Sends the encrypted bytes that the socket did not take before. Fails with `WouldBlock` if the socket is full.
    pub fn flush(&mut self) -> io::Result<()> {
        match self {
            Stream::Plain(_) => Ok(()),
            Stream::Tls(stream) => stream.flush(),
        }
    }

    /// Returns whether the kernel has all bytes that the stream accepted for sending.
    pub fn is_flushed(&self) -> bool {
        match self {
            Stream::Plain(_) => true,
            Stream::Tls(stream) => stream.is_flushed(),
        }
    }

    /// Returns the number of bytes that the stream accepted for sending and holds in memory, because the kernel did not
    /// take them.
    pub fn unsent_len(&self) -> usize {
        match self {
            Stream::Plain(_) => 0,
            Stream::Tls(stream) => stream.unsent_len(),
        }
    }

    pub fn peer_state(&self) -> TcpPeerState {
        self.tcp().peer_state()
    }

    pub fn tcp(&self) -> &PlainStream {
        match self {
            Stream::Plain(stream) => stream,
            Stream::Tls(stream) => stream.tcp(),
        }
    }
}
