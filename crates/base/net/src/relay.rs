//! The sockets of a proxy for Kafka's protocol in a temporary cluster: whole frames in, whole frames out.

#![expect(clippy::disallowed_types, reason = "crate `net` is the only user of sockets")]

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpSocket, TcpStream};

/// The length of the size with which a frame begins.
pub const SIZE_LEN: usize = 4;
/// The pause after a failed accept of a connection, so that repeated failures do not keep a core busy.
const PAUSE_AFTER_ERROR: Duration = Duration::from_millis(100);

/// The listening socket of a proxy.
pub struct RelayListener {
    listener: TcpListener,
    /// The address of the socket, with the port that the system chose for port 0.
    pub address: SocketAddr,
}

impl RelayListener {
    /// Listens on `address`. Needs a runtime.
    ///
    /// # Errors
    /// The address cannot be listened on.
    pub fn bind(mut address: SocketAddr) -> io::Result<RelayListener> {
        let listener = crate::bind(address)?;
        listener.set_nonblocking(true)?;
        address.set_port(listener.local_addr()?.port());
        Ok(RelayListener { listener: TcpListener::from_std(listener)?, address })
    }

    /// Waits for the next connection.
    pub async fn accept(&self) -> FramedConnection {
        loop {
            match self.listener.accept().await.and_then(|(stream, _)| FramedConnection::of(stream)) {
                Ok(connection) => return connection,
                Err(error) => tracing::warn!(%error, "a proxy could not accept a connection"),
            }
            tokio::time::sleep(PAUSE_AFTER_ERROR).await;
        }
    }
}

/// The two directions of a connection.
pub struct FramedConnection {
    /// The frames of the peer.
    pub incoming: FrameStream,
    /// The way to the peer, who sees the end of the stream when this is dropped.
    pub outgoing: FrameWriter,
}

impl FramedConnection {
    /// Connects to `address`.
    ///
    /// # Errors
    /// Nobody accepts the connection.
    pub async fn open(address: SocketAddr) -> io::Result<FramedConnection> {
        FramedConnection::of(TcpStream::connect(address).await?)
    }

    fn of(stream: TcpStream) -> io::Result<FramedConnection> {
        stream.set_nodelay(true)?;
        let (reader, writer) = stream.into_split();
        Ok(FramedConnection { incoming: FrameStream(BufReader::new(reader)), outgoing: FrameWriter(writer) })
    }
}

/// The frames that a peer sends.
pub struct FrameStream(BufReader<OwnedReadHalf>);

impl FrameStream {
    /// Returns the next frame with its size; `None` if the stream has ended before it.
    ///
    /// # Errors
    /// The connection has failed, has ended within a frame, or the size is above `bytes_max`.
    pub async fn next(&mut self, bytes_max: usize) -> io::Result<Option<Vec<u8>>> {
        if self.0.fill_buf().await?.is_empty() {
            return Ok(None);
        }
        let size = self.0.read_u32().await?;
        if size as usize > bytes_max {
            return Err(io::Error::new(io::ErrorKind::InvalidData, format!("a frame declares {size} bytes")));
        }
        // The frame grows with the bytes that arrive, not by the size that the peer declares.
        let mut frame = size.to_be_bytes().to_vec();
        let read = (&mut self.0).take(size.into()).read_to_end(&mut frame).await?;
        if read < size as usize { Err(io::ErrorKind::UnexpectedEof.into()) } else { Ok(Some(frame)) }
    }
}

/// The way to a peer.
pub struct FrameWriter(OwnedWriteHalf);

impl FrameWriter {
    /// Sends a frame, which begins with its size.
    ///
    /// # Errors
    /// The connection has failed.
    pub async fn send(&mut self, frame: &[u8]) -> io::Result<()> {
        self.0.write_all(frame).await
    }
}

/// A free port of 127.0.0.1 that the system gives to nobody else, while a node can listen on it, stop, and listen
/// again.
pub struct ReservedPort {
    _socket: TcpSocket,
    /// The address with the port.
    pub address: SocketAddr,
}

impl ReservedPort {
    /// Reserves a port.
    ///
    /// # Errors
    /// No port is free.
    pub fn new() -> io::Result<ReservedPort> {
        let socket = TcpSocket::new_v4()?;
        socket.set_reuseaddr(true)?;
        socket.bind((Ipv4Addr::LOCALHOST, 0).into())?;
        Ok(ReservedPort { address: socket.local_addr()?, _socket: socket })
    }
}
