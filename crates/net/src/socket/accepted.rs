//! Ends a connection from another thread than that of its event loop, which may wait for a disk.

#![expect(clippy::disallowed_types, reason = "crate `net` is the only user of sockets")]

use std::net::{Shutdown, TcpStream};
use std::num::NonZeroU32;
use std::os::fd::{AsRawFd as _, BorrowedFd, RawFd};

/// The identity of a socket that an event loop owns. It is small, because each idle connection holds several copies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct AcceptedSocket {
    descriptor: RawFd,
    /// Linux counts the inodes of sockets in 32 bits, and leaves out 0.
    inode: NonZeroU32,
}

impl AcceptedSocket {
    /// Returns the identity of `stream`; `None` if the system doesn't tell it.
    pub fn of(stream: &TcpStream) -> Option<AcceptedSocket> {
        Some(AcceptedSocket { descriptor: stream.as_raw_fd(), inode: inode_of(stream)? })
    }

    /// Tells the peer that the connection has ended. Does nothing if the owner has closed the socket.
    #[allow(unsafe_code)]
    pub fn shut_down(self) {
        // SAFETY: the descriptor is only duplicated, which fails if it is closed. If its number was given to another
        // file meanwhile, the duplicate has another inode or is no socket, and is closed unused.
        let duplicate = unsafe { BorrowedFd::borrow_raw(self.descriptor) }.try_clone_to_owned();
        if let Ok(stream) = duplicate.map(TcpStream::from)
            && inode_of(&stream) == Some(self.inode)
        {
            // Fails if the connection has ended already.
            let _ = stream.shutdown(Shutdown::Both);
        }
    }
}

fn inode_of(stream: &TcpStream) -> Option<NonZeroU32> {
    NonZeroU32::new(u32::try_from(rustix::fs::fstat(stream).ok()?.st_ino).ok()?)
}
