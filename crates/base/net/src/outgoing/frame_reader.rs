//! Splits the bytes that a broker sends into frames, with few reads.
//!
//! A frame that fills half of the buffer takes the buffer along, and a smaller one is copied. So a frame holds at most
//! twice its length in memory.

use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::{BufMut as _, Bytes};
use tokio::io::{AsyncRead, AsyncReadExt as _};

/// The smallest buffer in which a connection waits for a frame, in bytes.
const WAITING_BYTES_MIN: usize = 16 << 10;
/// The largest buffer in which a connection waits for a frame, in bytes. Beside a larger frame, a second read is cheap.
const WAITING_BYTES_MAX: usize = 256 << 10;
/// The number of bytes by which a buffer may always grow before they arrive.
const GROWTH_BYTES_MIN: usize = 64 << 10;

/// The reading half of a connection. A frame that is no larger than the ones before mostly takes a single read.
pub(super) struct FrameReader<R> {
    read: R,
    buffer: Vec<u8>,
    /// The number of bytes at the start of `buffer` that were returned already.
    taken: usize,
    /// The length of the last complete frame.
    last_len: usize,
    /// The number of reads that have brought bytes.
    pub reads: Arc<AtomicU64>,
}

impl<R: AsyncRead + Unpin> FrameReader<R> {
    pub fn new(read: R) -> FrameReader<R> {
        FrameReader {
            read,
            buffer: Vec::with_capacity(WAITING_BYTES_MIN),
            taken: 0,
            last_len: 0,
            reads: Arc::default(),
        }
    }

    /// Reads the size that the next frame declares. Fails with `UnexpectedEof` at the end of the connection.
    pub async fn size(&mut self) -> io::Result<i32> {
        let field = self.take(size_of::<i32>()).await?;
        Ok(i32::from_be_bytes(self.buffer[field].try_into().expect("four bytes were taken")))
    }

    /// Reads the `len` bytes of the frame whose [`FrameReader::size`] was just read.
    pub async fn body(&mut self, len: usize) -> io::Result<Bytes> {
        let frame = self.take(len).await?;
        self.last_len = len;
        // A frame keeps its memory as long as any of its records is in use, so a small one doesn't get the buffer.
        if len < self.buffer.capacity() / 2 {
            return Ok(Bytes::copy_from_slice(&self.buffer[frame]));
        }
        let roomy = self.buffer.capacity().max(len + len / 4);
        let mut next = Vec::with_capacity(if roomy <= WAITING_BYTES_MAX { roomy } else { WAITING_BYTES_MIN });
        next.extend_from_slice(&self.buffer[std::mem::take(&mut self.taken)..]);
        Ok(Bytes::from(std::mem::replace(&mut self.buffer, next)).slice(frame))
    }

    /// Waits for the next `len` bytes, and returns their place in the buffer.
    async fn take(&mut self, len: usize) -> io::Result<Range<usize>> {
        while self.buffer.len() - self.taken < len {
            self.make_room(len);
            let mut room = (&mut self.buffer).limit(host::transfer_bytes_max() as usize);
            if self.read.read_buf(&mut room).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            self.reads.fetch_add(1, Ordering::Relaxed);
            host::yield_if_due();
        }
        self.taken += len;
        Ok(self.taken - len..self.taken)
    }

    /// Makes room for at least one more of the next `len` bytes.
    fn make_room(&mut self, len: usize) {
        let is_full = self.buffer.len() == self.buffer.capacity();
        if is_full || self.taken == self.buffer.len() {
            self.buffer.drain(..std::mem::take(&mut self.taken));
        }
        if is_full {
            // The bytes that have arrived decide on the memory, not those that the peer declares.
            let justified = self.buffer.len().max(self.last_len).max(GROWTH_BYTES_MIN);
            // One more byte makes the last read a short one, which shows without another call that the socket is empty.
            self.buffer.reserve_exact(justified.min(len - self.buffer.len()) + 1);
        }
    }
}

#[cfg(test)]
mod tests;
