//! Sending the responses of an outbox in order: encoded bytes by `send`, large file bodies by `sendfile`.

use std::io::{self, ErrorKind};
use std::task::{Context, Poll};

use crate::loop_stats::EventLoopStats;
use crate::outbox::page_cache_probe::PageCacheProbe;
use crate::outbox::{Outbox, ResponseQueuePart};
use crate::socket::plain_stream::SendResult;
use crate::socket::stream::Stream;
use crate::socket::{NextSendAction, Socket};

/// The number of bytes that one connection may send before the other tasks of its event loop run; sending them takes
/// about half a millisecond.
const BYTES_PER_POLL: u64 = 4 << 20;

/// Sends responses until the outbox is empty or its next bytes must first be read from the disk. Calls `on_sent` with
/// the number of bytes whenever the socket took some.
pub(crate) fn poll_send_outbox(
    socket: &mut Socket,
    outbox: &mut Outbox,
    page_cache: &PageCacheProbe,
    stats: &EventLoopStats,
    cx: &mut Context<'_>,
    on_sent: impl Fn(usize),
) -> Poll<io::Result<()>> {
    // No other task of the loop runs during this call, so the growth of its counter is what this connection sent.
    let start = stats.bytes_out.value();
    let send = |stream: &mut Stream| {
        let before = stats.bytes_out.value();
        if before - start > BYTES_PER_POLL {
            return Ok(NextSendAction::Yield);
        }
        let step = send_segment(stream, outbox, page_cache, stats)?;
        on_sent((stats.bytes_out.value() - before) as usize);
        Ok(step)
    };
    socket.poll_send(cx, send)
}

/// Sends the next part of the responses in the outbox with one system call.
fn send_segment(
    stream: &mut Stream,
    outbox: &mut Outbox,
    page_cache: &PageCacheProbe,
    stats: &EventLoopStats,
) -> io::Result<NextSendAction> {
    // Asked even if encoded bytes come first, because the answer decides whether they wait for the body.
    let needs_disk = outbox.needs_disk_read(page_cache);
    match outbox.segment() {
        // An encrypted stream may hold the rest of the last write.
        None => stream.flush().map(|()| NextSendAction::Done),
        Some(ResponseQueuePart::Bytes { bytes, is_before_file }) => {
            // The head of a response may share a packet with the body that follows, unless the body must wait for the
            // disk.
            let sent = stream.send(bytes, is_before_file && !needs_disk)?;
            // The socket may have taken only a part; the rest stays in the outbox.
            outbox.advance_bytes(sent.len);
            stats.bytes_out.add(sent.len as u64);
            Ok(next_step(&sent))
        }
        // `sendfile` would block the event loop. The caller has the range read on another thread.
        Some(ResponseQueuePart::File(_)) if needs_disk => Ok(NextSendAction::Done),
        Some(ResponseQueuePart::File(slice)) => {
            host::yield_if_due();
            let sent = stream.send_file(slice, outbox.cached_len().min(host::transfer_bytes_max()))?;
            // The size of the response has left already, so the connection can only be closed.
            if sent.len == 0 {
                return Err(io::Error::new(
                    ErrorKind::UnexpectedEof,
                    "a file is shorter than the response that sends it",
                ));
            }
            outbox.advance_file(sent.len as u32);
            stats.bytes_out.add(sent.len as u64);
            if sent.is_by_sendfile {
                stats.bytes_by_sendfile.add(sent.len as u64);
            }
            Ok(next_step(&sent))
        }
    }
}

fn next_step(sent: &SendResult) -> NextSendAction {
    if sent.is_full { NextSendAction::SocketFull } else { NextSendAction::Continue }
}
