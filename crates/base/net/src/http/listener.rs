//! [`HttpListener`]: the socket on which an HTTP server accepts connections.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, ToSocketAddrs as _};

/// A socket that listens for HTTP connections. Peers wait in the kernel's backlog until a server starts on it.
#[derive(Debug)]
pub struct HttpListener {
    pub(super) socket: TcpListener,
    address: SocketAddr,
}

impl HttpListener {
    /// Listens on `address`, which is `HOST:PORT`. With port 0 the system chooses a free port.
    ///
    /// # Errors
    /// The address can't be resolved or listened on. The error has no advice, because the caller knows the setting.
    pub fn bind(address: &str) -> io::Result<HttpListener> {
        let resolved = address.to_socket_addrs()?.next().ok_or(io::ErrorKind::AddrNotAvailable)?;
        HttpListener::of(crate::listener::bind(resolved).map_err(|error| error.kind())?)
    }

    pub(super) fn of(socket: TcpListener) -> io::Result<HttpListener> {
        socket.set_nonblocking(true)?;
        let mut address = socket.local_addr()?;
        if address.ip().is_unspecified() {
            // Programs connect to the address that they are told, and `::` leads nowhere if IPv6 is switched off.
            address.set_ip(Ipv4Addr::UNSPECIFIED.into());
        }
        Ok(HttpListener { socket, address })
    }

    /// Returns the address that the socket listens on; `0.0.0.0` for all addresses of IPv4 and IPv6.
    pub fn address(&self) -> SocketAddr {
        self.address
    }
}
