//! The buffers that the encrypted streams of one event loop share.

use std::cell::{RefCell, RefMut};

/// The largest number of bytes that one write to an encrypted stream encrypts. So much memory is held for a peer that
/// reads nothing.
pub(crate) const WRITE_BYTES_MAX: usize = 64 << 10;
/// The largest TLS record, in bytes.
pub(crate) const RECORD_BYTES_MAX: usize = 17 << 10;
/// The size of the shared buffer for received encrypted bytes. The longest handshake message (64 KiB) fits, and a large
/// read beside it.
const INCOMING_BYTES: usize = 256 << 10;
/// The size of the shared buffer for encrypted bytes to send: one write, what encryption adds to it, and a few messages
/// of the TLS protocol itself.
const OUTGOING_BYTES: usize = WRITE_BYTES_MAX + (16 << 10);

/// The buffers that the encrypted streams of one event loop share. Each is allocated at its first use, so unencrypted
/// listeners cost nothing.
#[derive(Default)]
pub(crate) struct TlsBuffers {
    incoming: RefCell<Vec<u8>>,
    outgoing: RefCell<Vec<u8>>,
    file: RefCell<Vec<u8>>,
}

impl TlsBuffers {
    /// Borrows the buffer for received bytes that are still encrypted.
    pub fn incoming(&self) -> RefMut<'_, Vec<u8>> {
        allocated(&self.incoming, INCOMING_BYTES)
    }

    pub fn outgoing(&self) -> RefMut<'_, Vec<u8>> {
        allocated(&self.outgoing, OUTGOING_BYTES)
    }

    /// Borrows the buffer for the part of a file that is encrypted next.
    pub fn file(&self) -> RefMut<'_, Vec<u8>> {
        allocated(&self.file, WRITE_BYTES_MAX)
    }
}

fn allocated(buffer: &RefCell<Vec<u8>>, len: usize) -> RefMut<'_, Vec<u8>> {
    let mut buffer = buffer.borrow_mut();
    if buffer.is_empty() {
        buffer.resize(len, 0);
    }
    buffer
}
