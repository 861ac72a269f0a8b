//! An unencrypted TCP stream: the only code that reads from a client's socket, writes to it, or passes it to
//! `sendfile`.
//!
//! A stream only moves bytes; [`Socket`](crate::socket::Socket) decides when to call it.

#![expect(clippy::disallowed_types, reason = "crate `net` is the only user of sockets")]

mod transfer;

use std::cell::RefCell;
use std::io::{self, ErrorKind, IoSliceMut};
use std::pin::pin;
use std::sync::Once;
use std::task::{Context, Poll, Waker};

use host::FileSlice;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use rustix::net::{RecvFlags, SendFlags, recv, send};
use tokio::io::Interest;
use tokio::net::TcpStream;

/// The largest number of bytes that are read from a file for one `send`, where `sendfile` doesn't work. The part that a
/// full socket doesn't take is read again later, so a slow peer holds no memory.
const COPY_BYTES_MAX: usize = 128 << 10;

thread_local! {
    /// The buffer for those reads, which is allocated at its first use.
    static COPY_BUFFER: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// A non-blocking, unencrypted TCP stream, registered with the event loop of its thread.
pub(crate) struct PlainStream(TcpStream);

/// The result of one [`PlainStream::receive`].
pub(crate) struct ReceiveResult {
    /// The number of bytes received; 0 when the peer sends nothing more.
    pub len: usize,
    /// `true` if the socket has no further bytes for now.
    pub is_drained: bool,
}

/// The result of one `send` or `sendfile` on a socket.
pub(crate) struct SendResult {
    /// The number of bytes that the socket accepted.
    pub len: usize,
    /// `true` if the socket takes no further bytes for now.
    pub is_full: bool,
    /// `true` if the kernel has sent the bytes from a file, without a copy in this process.
    pub is_by_sendfile: bool,
}

/// The state of a client's connection as the kernel reports it.
pub(crate) struct TcpPeerState {
    /// `true` if the connection is reset, or closed in both directions.
    pub is_gone: bool,
    /// `true` if the peer has announced that it sends nothing more. It may still read responses.
    pub has_finished_sending: bool,
}

impl PlainStream {
    /// Registers a non-blocking stream with the event loop of this thread.
    pub fn new(stream: std::net::TcpStream) -> io::Result<PlainStream> {
        Ok(PlainStream(TcpStream::from_std(stream)?))
    }

    /// Waits until the socket may have bytes to receive.
    pub fn poll_readable(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.0.poll_read_ready(cx)
    }

    /// Waits until the socket may take bytes to send.
    pub fn poll_writable(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.0.poll_write_ready(cx)
    }

    /// Records that the socket has no bytes to receive, so that [`PlainStream::poll_readable`] waits for the next event
    /// of the kernel.
    pub fn clear_readable(&self) {
        // Tokio clears the readiness when the closure reports `WouldBlock`; no system call is made.
        let _: io::Result<()> = self.0.try_io(Interest::READABLE, || Err(ErrorKind::WouldBlock.into()));
    }

    /// Records that the socket is full, so that [`PlainStream::poll_writable`] waits for the next event of the kernel.
    pub fn clear_writable(&self) {
        let _: io::Result<()> = self.0.try_io(Interest::WRITABLE, || Err(ErrorKind::WouldBlock.into()));
    }

    /// Receives bytes with one `recv` or `readv`, which fills `first`, then `second`.
    pub fn receive(&mut self, first: &mut [u8], second: &mut [u8]) -> io::Result<ReceiveResult> {
        let room = first.len() + second.len();
        let len = match first.is_empty() {
            true => recv(&self.0, second, RecvFlags::empty())?.0,
            false => rustix::io::readv(&self.0, &mut [IoSliceMut::new(first), IoSliceMut::new(second)])?,
        };
        // A short read has emptied the socket, which saves the call that would return `EAGAIN`.
        Ok(ReceiveResult { len, is_drained: len < room })
    }

    /// Sends `bytes` with one `send`. `more_follows` lets the kernel delay an incomplete packet until the next call
    /// (`MSG_MORE`).
    pub fn send(&mut self, bytes: &[u8], more_follows: bool) -> io::Result<SendResult> {
        let more = if more_follows { SendFlags::MORE } else { SendFlags::empty() };
        // `NOSIGNAL`: a closed peer gives an error, not SIGPIPE.
        let len = send(&self.0, bytes, SendFlags::NOSIGNAL | more)?;
        Ok(SendResult { len, is_full: len < bytes.len(), is_by_sendfile: false })
    }

    /// Sends at most `len` bytes from the start of `slice` with one `sendfile`; none at the end of the file. Fewer
    /// bytes than asked for may mean either a full socket or the end of the file, so only another call shows whether
    /// the socket is full.
    ///
    /// If the filesystem or a sandbox refuses `sendfile`, reads the bytes and sends them from memory.
    ///
    /// # Panics
    /// If the file has no descriptor, as on a simulated disk.
    pub fn send_file(&mut self, slice: &FileSlice, len: u32) -> io::Result<SendResult> {
        let file = slice.file.fd().expect("an outbox copies the bytes of a file without a descriptor");
        // With a position of its own, `sendfile` leaves the offset of the shared descriptor alone.
        let mut position = slice.position;
        match rustix::fs::sendfile(&self.0, file, Some(&mut position), len as usize) {
            Ok(len) => Ok(SendResult { len, is_full: false, is_by_sendfile: true }),
            // The refusal is not remembered: it costs little, and the next file may lie on another filesystem.
            Err(error @ (Errno::INVAL | Errno::NOSYS | Errno::OPNOTSUPP | Errno::PERM)) => {
                warn_of_refused_sendfile(error);
                self.read_and_send(slice, len)
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Sends at most `len` bytes from the start of `slice` with one `pread` and one `send`.
    /// Sends nothing if the file ends before the slice begins.
    fn read_and_send(&mut self, slice: &FileSlice, len: u32) -> io::Result<SendResult> {
        debug_assert!(len <= slice.len, "the bytes behind a slice belong to no response");

        COPY_BUFFER.with_borrow_mut(|buffer| {
            buffer.resize(COPY_BYTES_MAX, 0);
            let wanted = COPY_BYTES_MAX.min(len as usize);
            let read = slice.file.read_at(&mut buffer[..wanted], slice.position)?;
            self.send(&buffer[..read], false)
        })
    }

    /// Returns the state of the connection after an event. Unless the event only brought bytes, it asks the kernel with
    /// one `poll`. A failed call counts as a lost connection.
    pub fn peer_state(&self) -> TcpPeerState {
        // A reset closes the reading side, too.
        let event = pin!(self.0.ready(Interest::READABLE)).poll(&mut Context::from_waker(Waker::noop()));
        if matches!(event, Poll::Ready(Ok(ready)) if !ready.is_read_closed()) {
            return TcpPeerState { is_gone: false, has_finished_sending: false };
        }
        let mut fds = [PollFd::new(&self.0, PollFlags::RDHUP)];
        let now = Timespec { tv_sec: 0, tv_nsec: 0 };
        let flags = poll(&mut fds, Some(&now)).map_or(PollFlags::ERR, |_| fds[0].revents());
        TcpPeerState {
            is_gone: flags.intersects(PollFlags::HUP | PollFlags::ERR),
            has_finished_sending: flags.contains(PollFlags::RDHUP),
        }
    }
}

/// Logs the first refusal of `sendfile` in this process.
fn warn_of_refused_sendfile(error: Errno) {
    static WARNING: Once = Once::new();
    WARNING.call_once(|| {
        tracing::warn!(
            %error,
            "the filesystem or a sandbox refuses sendfile; the broker reads and sends the records instead, which takes \
             more CPU time"
        );
    });
}
