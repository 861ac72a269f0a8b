//! The interface between sockets and the broker: a [`Service`] handles the frames of each connection.

use std::fmt;
use std::future::Future;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use tls::PrincipalError;

use crate::{CloseReason, ConnectionLimits, Frames, Lane, Outbox, ResponseNotes, Revocation};

/// A handler for the request frames of connections, which writes the responses. All methods run on the connection's
/// event loop. Only a turn outside of the common [`Lane`] may block.
pub trait Service: Send + Sync + 'static {
    /// The service's own state for one connection. It moves with the connection from one event loop to another.
    type Session: Send;

    /// Returns the limits on connections that apply now. The event loop that accepts connections calls this for each
    /// one.
    fn connection_limits(&self) -> Arc<ConnectionLimits> {
        Arc::default()
    }

    /// Counts a new connection from `address`. Returns the time after which the connection is closed, because the
    /// address opens too many; `None` to serve the connection. The event loop that accepts connections calls this.
    fn excess_connection(&self, _address: IpAddr) -> Option<Duration> {
        None
    }

    /// Creates the state of a new connection from `peer`.
    fn connect(&self, peer: ConnectedClient) -> Self::Session;

    /// Notes that the client at `address` could not complete the TLS handshake at the listener with the index
    /// `listener`. The connection is closed.
    fn handshake_failed(&self, _address: SocketAddr, _listener: usize, _reason: &str) {}

    /// Returns whether the client of a connection may send large requests and take its time. Others are limited by
    /// [`Config::login_frame_bytes`](crate::Config) and [`Config::handshake`](crate::Config), until the service trusts
    /// them.
    fn is_trusted(&self, _session: &Self::Session) -> bool {
        true
    }

    /// Returns the flag that ends the connection of a trusted client; `None` if its login can't be revoked.
    fn revocation(&self, _session: &Self::Session) -> Option<Revocation> {
        None
    }

    /// Returns the lane in which the next turn of a connection must run. If that is not its present one, the connection
    /// moves there once all responses so far are sent.
    fn lane(&self, _session: &Self::Session) -> Lane {
        Lane::COMMON
    }

    /// Prepares the calling event loop for a connection that has come from another one, as [`Service::connect`] may do
    /// for a new connection.
    fn connection_moved_in(&self) {}

    /// Handles the request frames of one turn in order, and writes their responses to `outbox`. Returns when no frame
    /// is left, when a response has to be waited for, or when the connection must move or close.
    fn turn(&self, session: &mut Self::Session, frames: &mut Frames<'_>, outbox: &mut Outbox) -> RequestHandlingResult;

    /// Returns whether frames that have arrived behind the parked requests are offered to [`Service::join`] at once,
    /// before any other task of the event loop runs.
    fn may_join(&self, _session: &Self::Session) -> bool {
        false
    }

    /// Handles request frames that have arrived behind parked requests, up to the first one that must wait for the
    /// earlier responses. Returns their responses; `None` if it has taken no frame.
    fn join(&self, _session: &mut Self::Session, _frames: &mut Frames<'_>) -> Option<PendingResponse> {
        None
    }

    /// Takes the facts about the responses that a turn or a parked request has just written to the outbox.
    fn responses_written(&self, _session: &mut Self::Session, _notes: &ResponseNotes) {}

    /// Takes the state of a connection that has ended. A connection that ends while it moves to another event loop only
    /// drops its session.
    fn disconnect(&self, _session: Self::Session, _end: ConnectionEnd<'_>) {}
}

/// The way in which a connection has ended.
pub struct ConnectionEnd<'e> {
    pub reason: &'e dyn fmt::Display,
    /// `true` if the node has closed the connection because of its client: for a refused request or login, for bytes
    /// that are no request, or because the client was too slow.
    pub is_refusal: bool,
}

/// A client that has connected.
#[derive(Debug)]
pub struct ConnectedClient {
    /// The address and port from which the client has connected.
    pub address: SocketAddr,
    /// The index of the listener that accepted the connection, in the order given to
    /// [`Server::start`](crate::Server::start).
    pub listener: usize,
    /// The name of the user in the client's certificate, by the rules of the listener. `None` for an unencrypted
    /// connection, and for a client without a certificate.
    pub certified_user: Result<Option<String>, PrincipalError>,
    /// `true` if this process has opened the connection for a user whom it knows already
    /// ([`LocalConnections`](crate::LocalConnections)). `certified_user` then has the name of that user.
    pub is_local: bool,
}

/// The result of [`Service::turn`], which decides how the connection continues.
pub enum RequestHandlingResult {
    /// All frames were handled: [`Frames::next`] returned `None`.
    Done,
    /// The last frame that was taken gets its response later. The connection handles no further frames until then, as
    /// Kafka mutes the channel.
    Parked(PendingResponse),
    /// The frames that are left must be handled in another lane, which [`Service::lane`] returns from now on.
    Move,
    /// The connection closes after the responses in the outbox have left.
    Close(CloseReason),
}

/// The future response to a parked request, such as a fetch that waits for records or the creation of a topic. The
/// connection's event loop polls it. A peer that has finished sending still gets the response, as from Kafka, if it
/// comes within [`Config::write_deadline`](crate::Config). The future is dropped when the peer resets the connection.
pub type PendingResponse = Pin<Box<dyn Future<Output = DeferredResponse>>>;

/// The response to a parked request, or the reason why there is none.
pub enum DeferredResponse {
    /// The function writes the response to the outbox. It is called at once.
    Write(Box<dyn FnOnce(&mut Outbox)>),
    /// The function writes the responses that are ready. The connection sends them, and awaits the future for more.
    WriteAndWait(Box<dyn FnOnce(&mut Outbox)>, PendingResponse),
    /// The function writes the response to the outbox, and the connection closes after the response has left.
    WriteAndClose(Box<dyn FnOnce(&mut Outbox)>, CloseReason),
    /// The connection continues for another client, if the limits on open connections have room for that client.
    ChangeClient(Box<NewClient>),
    /// The request has no response, such as a produce request with `acks=0`.
    None,
    /// The connection closes without a response to this request.
    Close(CloseReason),
}

/// A client that takes over an open connection. The limits on open connections then count it for this client.
pub struct NewClient {
    pub address: IpAddr,
    /// The index of the listener whose limits apply to the client.
    pub listener: usize,
    /// The function that writes the response to the parked request.
    pub write: WriteAdmission,
}

/// A function that writes a response. It gets the limit that the client would exceed, in words, or `None` if the client
/// is admitted. After a refusal the connection closes.
type WriteAdmission = Box<dyn FnOnce(&mut Outbox, Option<&str>)>;

impl DeferredResponse {
    /// Creates a response to a parked request. `write` writes it to the outbox.
    pub fn write(write: impl FnOnce(&mut Outbox) + 'static) -> DeferredResponse {
        DeferredResponse::Write(Box::new(write))
    }
}
