//! Ends a connection from another thread than that of its event loop, which may wait for a disk.

#![expect(clippy::disallowed_types, reason = "crate `net` is the only user of sockets")]

use std::net::{Shutdown, SocketAddr, TcpStream};
use std::os::fd::{AsRawFd as _, BorrowedFd, RawFd};

/// The descriptor and the peer of a socket that an event loop owns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct AcceptedSocket {
    descriptor: RawFd,
    peer: SocketAddr,
}

impl AcceptedSocket {
    pub fn of(stream: &TcpStream, peer: SocketAddr) -> AcceptedSocket {
        AcceptedSocket { descriptor: stream.as_raw_fd(), peer }
    }

    /// Tells the peer that the connection has ended. Does nothing if the owner has closed the socket.
    #[allow(unsafe_code)]
    pub fn shut_down(self) {
        // SAFETY: the descriptor is only duplicated, which fails if it is closed. If its number was given to another
        // file meanwhile, the duplicate has another peer or none, and is closed unused.
        let duplicate = unsafe { BorrowedFd::borrow_raw(self.descriptor) }.try_clone_to_owned();
        if let Ok(stream) = duplicate.map(TcpStream::from)
            && stream.peer_addr().is_ok_and(|peer| peer == self.peer)
        {
            // Fails if the connection has ended already.
            let _ = stream.shutdown(Shutdown::Both);
        }
    }
}
