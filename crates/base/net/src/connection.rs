//! One connection: a task that takes turns until the peer, the service or a deadline ends it.
//!
//! A turn is one read, [`Service::turn`] over the complete frames, and one send. Received bytes lie in the read buffer
//! of the event loop while the service handles them, so reading and handling happen within one poll. Only the bytes
//! left over are copied.
//!
//! Between two turns a connection may move to another event loop (`transfer`), where a new task serves it.

#![expect(clippy::disallowed_types, reason = "crate `net` is the only user of sockets")]

pub(crate) mod cold_reads;
pub(crate) mod deadlines;
mod joining;
pub(crate) mod loop_context;
mod send_responses;
mod transfer;
pub(crate) mod waiting_client;

use std::cell::Cell;
use std::convert::Infallible;
use std::fmt;
use std::future::poll_fn;
use std::io;
use std::net::{SocketAddr, TcpStream};
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::task::yield_now;

use crate::admission::connection_counts::{AcceptedConnection, ConnectionPermit};
use crate::connection::cold_reads::ColdRead;
use crate::connection::deadlines::{ConnectionMonitor, ConnectionPhase, EventLoopCloseCause};
use crate::connection::loop_context::EventLoopContext;
use crate::connection::send_responses::poll_send_outbox;
use crate::connection::transfer::{MovingConnection, Placement};
use crate::connection::waiting_client::polling_for_client;
use crate::frames::{BadFrameSize, Frames, UnhandledRequestBytes, split};
use crate::memory::budget::{MemoryBudgetCharge, MemoryPurpose};
use crate::memory::receive_buffer::{NO_WAIT_BYTES_MAX, ReceiveBuffer};
use crate::memory::slow_peers::{MemoryHeldForPeer, SlowPeerReport};
use crate::socket::Socket;
use crate::socket::plain_stream::PlainStream;
use crate::socket::stream::Stream;
use crate::socket::task_yield::yield_to_others;
use crate::socket::tls_error::{HandshakeFailure, TlsError};
use crate::socket::tls_stream::TlsStream;
use crate::{
    CloseReason, Config, ConnectedClient, ConnectionEnd, DeferredResponse, NewClient, Outbox, PendingResponse,
    RequestHandlingResult, Service,
};

/// The number of turns that a connection takes before the other tasks of its event loop run.
const TURNS_IN_A_ROW_MAX: u32 = 8;
/// The time for which a connection stays open after the response that refuses its client.
const LINGER: Duration = Duration::from_millis(100);

/// Serves one accepted connection until it ends, and logs the reason.
pub(crate) async fn serve<S: Service>(context: Rc<EventLoopContext>, service: Arc<S>, accepted: AcceptedConnection) {
    let AcceptedConnection { stream, peer, listener, tls, permit, local_user } = accepted;
    let registration = ConnectionRegistryEntry::new(context, permit);
    registration.context.stats.connections_opened.add(1);
    // Pinned here: a future that is passed by value would take its memory twice, in each idle connection.
    let mut connection = match registration.run(pin!(registration.open(stream, tls))).await {
        Ok((socket, certified_user)) => {
            let is_local = local_user.is_some();
            let certified_user = local_user.map_or(certified_user, |user| Ok(user.0));
            let client = ConnectedClient { address: peer, listener, certified_user, is_local };
            Connection::new(&registration, &*service, socket, client)
        }
        Err(end) => {
            registration.log(peer, &end);
            if let Some(reason) = registration.handshake_failure(&end) {
                service.handshake_failed(peer, listener, &reason);
            }
            return;
        }
    };
    let Err(end) = registration.run(pin!(connection.run())).await;
    registration.log(peer, &connection.finish(end, peer));
}

/// Serves a connection that has come from another event loop, until it ends or moves again.
pub(crate) async fn resume<S: Service>(
    context: Rc<EventLoopContext>,
    service: Arc<S>,
    moved: Box<MovingConnection<S::Session>>,
) {
    let MovingConnection { socket, received, session, peer, permit, is_trusted, placement } = *moved;
    let registration = ConnectionRegistryEntry::new(context, permit);
    let EventLoopContext { stats, buffers, tls_buffers, .. } = &*registration.context;
    stats.connections_moved_in.add(1);
    service.connection_moved_in();
    let mut connection = match socket.attach(tls_buffers) {
        Ok(socket) => Connection::of_session(&registration, &*service, socket, session, is_trusted),
        Err(error) => return registration.log(peer, &error.into()),
    };
    (connection.received, connection.placement) = (received.attach(Rc::clone(buffers)), placement);
    // The throughput of a peer with a partial frame counts from the frame's first byte, which came before the move.
    registration.monitor.throughput.add(connection.received.unhandled().len());
    let Err(end) = registration.run(pin!(connection.run())).await;
    registration.log(peer, &connection.finish(end, peer));
}

/// The name of the user in the certificate of a client; `None` without a certificate.
type CertifiedUser = Result<Option<String>, tls::PrincipalError>;

/// The reason for which a connection ended, which decides how it is logged.
enum ConnectionEndReason {
    /// The peer sent bytes that are no request. Logged as a warning.
    BadFrame(BadFrameSize),
    /// The service refused a request by closing the connection, which gives the client no reason. Logged as a warning.
    Refused(CloseReason),
    /// Other connections waited for the memory that the peer held. Logged as a warning, because the peer may be an
    /// honest one.
    TooSlow(SlowPeerReport),
    /// The TLS handshake with the peer of an encrypted listener failed. Logged as a warning, if it had begun.
    Handshake(TlsError),
    /// The connection ended as expected, or by an I/O error. Logged only for debugging, unless this happened during the
    /// TLS handshake.
    Closed(CloseReason),
    /// The connection continues in another lane.
    Moved,
}

impl ConnectionEndReason {
    /// Returns the description of the end for the service; `None` if the connection continues in another lane.
    fn for_service(&self) -> Option<ConnectionEnd<'_>> {
        let reason: &dyn fmt::Display = match self {
            ConnectionEndReason::BadFrame(bad) => bad,
            ConnectionEndReason::Refused(reason) | ConnectionEndReason::Closed(reason) => reason,
            ConnectionEndReason::TooSlow(slow) => slow,
            ConnectionEndReason::Handshake(error) => error,
            ConnectionEndReason::Moved => return None,
        };
        Some(ConnectionEnd { reason, is_refusal: !matches!(self, ConnectionEndReason::Closed(_)) })
    }
}

impl From<EventLoopCloseCause> for ConnectionEndReason {
    fn from(cause: EventLoopCloseCause) -> ConnectionEndReason {
        match cause {
            EventLoopCloseCause::Deadline(reason) => ConnectionEndReason::Closed(reason.into()),
            EventLoopCloseCause::TooSlow(slow) => ConnectionEndReason::TooSlow(slow),
        }
    }
}

impl From<TlsError> for ConnectionEndReason {
    fn from(error: TlsError) -> ConnectionEndReason {
        ConnectionEndReason::Handshake(error)
    }
}

impl From<BadFrameSize> for ConnectionEndReason {
    fn from(bad: BadFrameSize) -> ConnectionEndReason {
        ConnectionEndReason::BadFrame(bad)
    }
}

impl From<io::Error> for ConnectionEndReason {
    fn from(e: io::Error) -> ConnectionEndReason {
        ConnectionEndReason::Closed(e.to_string().into())
    }
}

impl From<CloseReason> for ConnectionEndReason {
    fn from(reason: CloseReason) -> ConnectionEndReason {
        ConnectionEndReason::Closed(reason)
    }
}

/// The entry of a connection in the registry of its event loop, which checks deadlines. Dropping it removes the entry.
struct ConnectionRegistryEntry {
    context: Rc<EventLoopContext>,
    monitor: Rc<ConnectionMonitor>,
    /// The permit by which the connection counts towards `max.connections`; `None` once it has moved away.
    permit: Cell<Option<ConnectionPermit>>,
}

impl ConnectionRegistryEntry {
    fn new(context: Rc<EventLoopContext>, permit: ConnectionPermit) -> ConnectionRegistryEntry {
        ConnectionRegistryEntry { monitor: context.registry.add(), context, permit: Cell::new(Some(permit)) }
    }

    /// Creates the socket of a connection, and completes the TLS handshake if the listener is encrypted. Returns the
    /// user in the client's certificate, too.
    async fn open(
        &self,
        stream: TcpStream,
        tls: Option<Arc<tls::Listener>>,
    ) -> Result<(Socket, CertifiedUser), ConnectionEndReason> {
        let stream = PlainStream::new(stream)?;
        let Some(listener) = tls else { return Ok((Socket::new(Stream::Plain(stream)), Ok(None))) };
        self.start_phase(ConnectionPhase::Handshake);
        // Taken once: the handshake and the principal come from one configuration, even if it is replaced meanwhile.
        let server = listener.current();
        let config = Arc::clone(&server.config);
        let stream = TlsStream::new(stream, config, Rc::clone(&self.context.tls_buffers)).map_err(TlsError::from)?;
        let mut socket = Socket::new(Stream::Tls(Box::new(stream)));
        poll_fn(|cx| socket.poll_handshake(cx)).await?;
        self.context.stats.handshakes.add(1);
        self.start_phase(ConnectionPhase::Idle);
        let certificates = socket.certificates();
        let user = certificates.map(|certificates| server.principals.name_of_peer(Some(certificates))).transpose();
        Ok((socket, user))
    }

    /// Runs `serving`, which serves the connection, until it ends or the event loop has a reason to close the
    /// connection. So a deadline ends the connection at whichever await it is.
    async fn run<T>(
        &self,
        mut serving: Pin<&mut impl Future<Output = Result<T, ConnectionEndReason>>>,
    ) -> Result<T, ConnectionEndReason> {
        poll_fn(|cx| {
            self.monitor.set_waker(cx);
            // Before `serving`, so that a connection that must close handles no further request.
            match self.monitor.close_cause() {
                Some(cause) => Poll::Ready(Err(cause.into())),
                None => self.context.stats.timed(|| serving.as_mut().poll(cx)),
            }
        })
        .await
    }

    fn log(&self, peer: SocketAddr, end: &ConnectionEndReason) {
        match end {
            ConnectionEndReason::Handshake(reason @ TlsError::Unused) => {
                tracing::debug!(%peer, %reason, "connection closed");
            }
            ConnectionEndReason::Handshake(error) => {
                self.context.stats.handshakes_failed.add(HandshakeFailure::from(error));
                self.warn(peer, error, "connection closed: the TLS handshake failed");
            }
            ConnectionEndReason::Closed(reason) if self.monitor.phase() == ConnectionPhase::Handshake => {
                self.context.stats.handshakes_failed.add(HandshakeFailure::TimedOut);
                self.warn(peer, reason, "connection closed: the TLS handshake was not completed");
            }
            ConnectionEndReason::Closed(reason) => tracing::debug!(%peer, %reason, "connection closed"),
            ConnectionEndReason::TooSlow(slow) => {
                self.context.stats.connections_too_slow.add(1);
                self.warn(
                    peer,
                    slow,
                    "connection closed: its peer was the slowest while memory for requests was short",
                );
            }
            ConnectionEndReason::Refused(reason) => self.warn(peer, reason, "connection closed: a request was refused"),
            ConnectionEndReason::BadFrame(bad) => self.warn(peer, bad, "connection closed: not a request"),
            ConnectionEndReason::Moved => {}
        }
    }

    /// Returns the reason for which the TLS handshake failed; `None` if the connection ended before or after it.
    fn handshake_failure(&self, end: &ConnectionEndReason) -> Option<String> {
        match end {
            ConnectionEndReason::Handshake(TlsError::Unused) => None,
            ConnectionEndReason::Handshake(error) => Some(error.to_string()),
            ConnectionEndReason::Closed(reason) if self.monitor.phase() == ConnectionPhase::Handshake => {
                Some(reason.to_string())
            }
            _ => None,
        }
    }

    /// Logs the warning `what` with the reason why the connection was closed. Logs only a debug message if the event
    /// loop has logged too many warnings since it last checked all deadlines.
    fn warn(&self, peer: SocketAddr, reason: &dyn fmt::Display, what: &'static str) {
        match self.context.warning_limit.allow(self.context.registry.tick()) {
            true => tracing::warn!(%peer, %reason, "{what}"),
            false => tracing::debug!(%peer, %reason, "{what}"),
        }
    }

    fn start_phase(&self, phase: ConnectionPhase) {
        self.context.registry.start_phase(&self.monitor, phase);
    }

    /// Sets the phase, but restarts the deadline only if the phase changes: waiting is no progress.
    fn stay_in_phase(&self, phase: ConnectionPhase) {
        if self.monitor.phase() != phase {
            self.start_phase(phase);
        }
    }

    /// Charges `bytes` of responses, which the peer did not take at once, to the memory budget. If `unsent` has an
    /// earlier charge for them, its number of bytes changes. Dropping the charge releases them.
    fn charge_responses(&self, unsent: &mut Option<MemoryBudgetCharge>, received: &ReceiveBuffer, bytes: usize) {
        let throughput = &self.monitor.throughput;
        // The start of the measurement stays, or a peer that takes a few bytes at a time would never be judged.
        if let Some(charge) = unsent {
            charge.change_to(bytes);
            throughput.set_held(throughput.held().with_responses(bytes));
            return;
        }
        // One more byte marks this moment: earlier samples of the total are smaller, so they do not count.
        throughput.add(1);
        throughput.set_held(MemoryHeldForPeer::new(received.charged(), throughput.total_bytes()).with_responses(bytes));
        *unsent = Some(MemoryBudgetCharge::new(&self.context.buffers.budget, MemoryPurpose::Responses, bytes));
    }
}

impl Drop for ConnectionRegistryEntry {
    fn drop(&mut self) {
        let stats = &self.context.stats;
        match self.permit.get_mut() {
            Some(_) => stats.connections_closed.add(1),
            None => stats.connections_moved_out.add(1),
        }
        self.context.registry.remove();
    }
}

struct Connection<'r, S: Service> {
    registration: &'r ConnectionRegistryEntry,
    service: &'r S,
    session: S::Session,
    socket: Socket,
    received: ReceiveBuffer,
    /// `false` until the client has logged in, if it has to.
    is_trusted: bool,
    max_frame_bytes: u32,
    /// The responses that the connection has to send, in an outbox borrowed from the event loop; `None` without
    /// responses.
    outbox: Option<Box<Outbox>>,
    /// The memory of the responses in the outbox and of those already encrypted, charged to the budget while the peer
    /// does not take them.
    unsent: Option<MemoryBudgetCharge>,
    /// The disk read that the next bytes of the outbox wait for; `None` if they can be sent.
    cold_read: Option<ColdRead>,
    /// The time for which the client must pause now, because it has used up a quota; zero without a pause.
    pause: Duration,
    turns_in_a_row: u32,
    placement: Placement,
}

impl<'r, S: Service> Connection<'r, S> {
    fn new(registration: &'r ConnectionRegistryEntry, service: &'r S, socket: Socket, peer: ConnectedClient) -> Self {
        let session = service.connect(peer);
        let is_trusted = service.is_trusted(&session);
        Connection::of_session(registration, service, socket, session, is_trusted)
    }

    fn of_session(
        registration: &'r ConnectionRegistryEntry,
        service: &'r S,
        socket: Socket,
        session: S::Session,
        is_trusted: bool,
    ) -> Self {
        let context = &registration.context;
        if is_trusted {
            registration.monitor.trust(service.revocation(&session));
        } else {
            context.registry.start_login_deadline(&registration.monitor);
        }
        let Config { max_frame_bytes, login_frame_bytes, .. } = *context.config;
        // A client that has not logged in must not be able to hold much of the memory budget.
        let max_frame_bytes = if is_trusted { max_frame_bytes } else { max_frame_bytes.min(login_frame_bytes) };
        Connection {
            registration,
            service,
            session,
            socket,
            received: ReceiveBuffer::new(Rc::clone(&context.buffers), max_frame_bytes),
            is_trusted,
            max_frame_bytes,
            outbox: None,
            unsent: None,
            cold_read: None,
            pause: Duration::ZERO,
            turns_in_a_row: 0,
            placement: Placement::default(),
        }
    }

    async fn run(&mut self) -> Result<Infallible, ConnectionEndReason> {
        loop {
            self.take_turn().await?;
            // Here no response is pending, so the next event loop can't send one out of order.
            if self.service.lane(&self.session) != self.placement.lane() {
                return Err(ConnectionEndReason::Moved);
            }
        }
    }

    /// Hands the connection to an event loop of its new lane if `end` says so; otherwise closes it. Returns the reason
    /// for which its task on this event loop ends.
    fn finish(self, end: ConnectionEndReason, peer: SocketAddr) -> ConnectionEndReason {
        if let Some(ended) = end.for_service() {
            self.service.disconnect(self.session, ended);
            return end;
        }
        let Connection { registration, service, session, socket, received, is_trusted, placement, .. } = self;
        let socket = match socket.detach() {
            Ok(socket) => socket,
            Err(error) => return error.into(),
        };
        let (lane, received) = (service.lane(&session), received.detach());
        let permit = registration.permit.take().expect("a task moves its connection once");
        let moving = MovingConnection { socket, received, session, peer, permit, is_trusted, placement };
        moving.send_to(lane, &registration.context);
        ConnectionEndReason::Moved
    }

    /// Takes one turn, and waits for the response to a parked request if there is one.
    async fn take_turn(&mut self) -> Result<(), ConnectionEndReason> {
        // The service does not report the end of a login, so each turn asks until the client is trusted.
        if !self.is_trusted {
            self.check_trust();
        }
        // Frames that a parked request or a full outbox left behind come first: no event of the socket announces them.
        let is_ready = self.received.is_turn_ready();
        let result = if is_ready { self.handle_frames(&[]) } else { poll_fn(|cx| self.poll_turn(cx)).await };
        // The responses to the valid frames before an invalid one leave before the connection ends.
        self.flush().await?;
        match result? {
            RequestHandlingResult::Done => self.yield_sometimes().await,
            RequestHandlingResult::Move => {}
            RequestHandlingResult::Close(reason) => return Err(ConnectionEndReason::Refused(reason)),
            RequestHandlingResult::Parked(response) if self.service.may_join(&self.session) => {
                // Boxed, because the future would take memory in each idle connection.
                Box::pin(self.join_and_respond(response)).await?;
            }
            RequestHandlingResult::Parked(response) => {
                // No frame is handled meanwhile, which keeps the responses in the order of their requests.
                self.respond_later(response).await?;
                self.flush().await?;
            }
        }
        // After the flush: the response tells the client how long it is throttled, and the pause follows (KIP-219).
        let pause = std::mem::take(&mut self.pause);
        if !pause.is_zero() {
            // Boxed, because the timer would take memory in each idle connection.
            Box::pin(self.throttle_client(pause)).await?;
        }
        Ok(())
    }

    /// Reads nothing for the time `pause`, because the client has used up a quota.
    async fn throttle_client(&mut self, pause: Duration) -> Result<(), ConnectionEndReason> {
        self.registration.start_phase(ConnectionPhase::Waiting);
        let mut timer = pin!(tokio::time::sleep(pause));
        poll_fn(|cx| {
            if self.registration.context.registry.is_draining() {
                return Poll::Ready(Err(CloseReason::from("the broker is shutting down").into()));
            }
            match timer.as_mut().poll(cx) {
                Poll::Ready(()) => Poll::Ready(Ok(())),
                // A connection that is reset is given up before the end of its pause.
                Poll::Pending => self.socket.poll_gone(cx).map(|()| Err(closed_by_peer())),
            }
        })
        .await
    }

    /// Ends the limits for clients that haven't logged in, if the client has.
    fn check_trust(&mut self) {
        self.is_trusted = self.service.is_trusted(&self.session);
        if self.is_trusted {
            self.registration.monitor.trust(self.service.revocation(&self.session));
            self.max_frame_bytes = self.registration.context.config.max_frame_bytes;
            self.received.set_max_frame_bytes(self.max_frame_bytes);
        }
    }

    /// Reads from the socket until a frame is complete, then has the service handle the frames.
    fn poll_turn(&mut self, cx: &mut Context<'_>) -> Poll<Result<RequestHandlingResult, ConnectionEndReason>> {
        if self.registration.context.registry.is_draining() {
            return Poll::Ready(Err(CloseReason::from("the broker is shutting down").into()));
        }
        let buffers = Rc::clone(&self.registration.context.buffers);
        // All connections of the loop share this buffer: bytes to keep are copied before this function returns.
        let mut read_buffer = buffers.read_buffer();
        for _ in 0..TURNS_IN_A_ROW_MAX {
            let len = ready!(self.poll_receive(cx, &mut read_buffer))?;
            let fresh = &read_buffer[..len];
            // The partial frame is completed first, because `Frames` needs each frame in one piece.
            let taken = self.received.complete_frame(fresh)?;
            let fresh = &fresh[taken..];
            if self.has_frame(fresh) {
                return Poll::Ready(self.handle_frames(fresh));
            }
            self.received.append(fresh);
        }
        // A large frame that keeps arriving would otherwise hold the event loop until it is complete.
        yield_to_others(cx)
    }

    /// Waits for memory for the rest of the partial frame, if there is one, and then does [`Connection::poll_read`].
    fn poll_receive(
        &mut self,
        cx: &mut Context<'_>,
        read_buffer: &mut [u8],
    ) -> Poll<Result<usize, ConnectionEndReason>> {
        if self.received.poll_grow(cx).is_pending() {
            // The broker is short of memory, which is no fault of the peer: no deadline runs.
            self.registration.stay_in_phase(ConnectionPhase::Waiting);
            return Poll::Pending;
        }
        self.poll_read(cx, read_buffer)
    }

    /// Reads from the socket once: first the rest of the partial frame, as far as its buffer has room, then into
    /// `read_buffer`. Returns the number of bytes in `read_buffer`.
    fn poll_read(&mut self, cx: &mut Context<'_>, read_buffer: &mut [u8]) -> Poll<Result<usize, ConnectionEndReason>> {
        let is_short = self.registration.context.buffers.budget.is_short();
        // Bytes that were read are charged without waiting, so in a shortage each read takes only a few.
        let limit = if is_short { NO_WAIT_BYTES_MAX } else { read_buffer.len() };
        let unfilled = self.received.unfilled();
        let room = unfilled.len();
        let Poll::Ready(received) = self.socket.poll_recv(cx, unfilled, &mut read_buffer[..limit]) else {
            // The task waits for the socket now, so the other tasks get to run.
            self.turns_in_a_row = 0;
            if self.received.is_empty() {
                self.registration.stay_in_phase(ConnectionPhase::Idle);
            } else {
                self.registration.stay_in_phase(ConnectionPhase::PartialFrame);
                // The peer's throughput counts from the arrival of the first unhandled byte.
                let throughput = &self.registration.monitor.throughput;
                let since = throughput.total_bytes() + 1 - self.received.unhandled().len() as u64;
                throughput.set_held(MemoryHeldForPeer::new(self.received.charged(), since));
            }
            return Poll::Pending;
        };
        let n = received?;
        if n == 0 {
            return Poll::Ready(Err(closed_by_peer()));
        }
        self.registration.start_phase(ConnectionPhase::Idle);
        self.registration.monitor.throughput.add(n);
        self.registration.context.stats.bytes_in.add(n as u64);
        // The read fills `unfilled` first, so only the bytes beyond `room` are in `read_buffer`.
        self.received.advance(n.min(room));
        Poll::Ready(Ok(n.saturating_sub(room)))
    }

    /// Returns whether the service must be called: the received bytes, the latest of which are in `fresh`, begin with a
    /// complete frame or with an invalid size.
    fn has_frame(&self, fresh: &[u8]) -> bool {
        let max = self.max_frame_bytes;
        if self.received.is_empty() { !matches!(split(fresh, max), Ok(None)) } else { self.received.is_turn_ready() }
    }

    /// Has the service handle the frames in the receive buffer and then those in `fresh`, and keeps the bytes left
    /// over.
    fn handle_frames(&mut self, fresh: &[u8]) -> Result<RequestHandlingResult, ConnectionEndReason> {
        let context = &self.registration.context;
        let outbox = self.outbox.get_or_insert_with(|| context.buffers.take_outbox());
        let is_outbox_full = outbox.is_full();
        let max = self.max_frame_bytes;
        let mut frames = Frames::new(self.received.unhandled(), fresh, &is_outbox_full, max);
        let result = self.service.turn(&mut self.session, &mut frames, outbox);
        let left = frames.finish();
        hand_over_notes(self.service, &mut self.session, outbox);
        context.stats.turns.add(1);
        self.keep_unhandled(&left, fresh);
        match (result, left.bad_size) {
            (RequestHandlingResult::Done, Some(bad)) => Err(bad.into()),
            (RequestHandlingResult::Done, None) => {
                // A service that left frames without a reason would be called for them again and again.
                let is_done = is_outbox_full.get() || !self.received.is_turn_ready();
                assert!(is_done, "a service takes all frames before it returns `Done`");
                Ok(RequestHandlingResult::Done)
            }
            // An invalid size behind a parked request stays in the buffer, and ends a later turn.
            (result, _) => Ok(result),
        }
    }

    /// Counts the frames that the service has taken, and keeps the bytes that it has `left` of the receive buffer and
    /// of `fresh`.
    fn keep_unhandled(&mut self, left: &UnhandledRequestBytes, fresh: &[u8]) {
        self.registration.context.stats.frames.add(left.taken);
        // In the order of arrival: the rest of the kept bytes, then the rest of this read.
        self.received.keep_last(left.first);
        self.received.append(&fresh[fresh.len() - left.second..]);
    }

    /// Writes the responses to parked requests to the outbox as they come. Sends the outbox before each wait, so that
    /// no response waits for a later one, and those that are ready together leave together.
    async fn respond_later(&mut self, first: PendingResponse) -> Result<(), ConnectionEndReason> {
        let mut next = Some(first);
        while let Some(mut pending) = next {
            let has_unsent = self.outbox.is_some();
            let at_once = poll_fn(|cx| Poll::Ready(if has_unsent { pending.as_mut().poll(cx) } else { Poll::Pending }));
            let response = match at_once.await {
                Poll::Ready(response) => response,
                Poll::Pending => {
                    self.flush().await?;
                    self.wait_for_response(pending).await?
                }
            };
            next = self.take_response(response).await?;
        }
        Ok(())
    }

    /// Waits for the response to a parked request. Fails if the connection ends before the response comes.
    async fn wait_for_response(
        &mut self,
        mut response: PendingResponse,
    ) -> Result<DeferredResponse, ConnectionEndReason> {
        self.registration.start_phase(ConnectionPhase::Waiting);
        let response = poll_fn(|cx| {
            let has_left = self.socket.has_peer_finished_sending();
            if let Poll::Ready(response) = polling_for_client(has_left, || response.as_mut().poll(cx)) {
                return Poll::Ready(Some(response));
            }
            // A fetch may wait long. A reset of the connection drops it at once, with its waiters.
            let gone = self.socket.poll_gone(cx).map(|()| None);
            // From now on a close of the peer goes unnoticed, so a deadline has to end the wait.
            if self.socket.has_peer_finished_sending() {
                self.registration.stay_in_phase(ConnectionPhase::WaitingForFinishedPeer);
            }
            gone
        });
        response.await.ok_or_else(closed_by_peer)
    }

    /// Writes the response to a parked request to the outbox, and returns the responses that follow it. Fails if the
    /// connection ends with that response.
    async fn take_response(
        &mut self,
        response: DeferredResponse,
    ) -> Result<Option<PendingResponse>, ConnectionEndReason> {
        match response {
            DeferredResponse::Write(write) => {
                self.write_deferred(write);
                Ok(None)
            }
            DeferredResponse::WriteAndWait(write, rest) => {
                self.write_deferred(write);
                Ok(Some(rest))
            }
            DeferredResponse::WriteAndClose(write, reason) => {
                self.write_deferred(write);
                self.flush().await?;
                self.linger().await;
                Err(ConnectionEndReason::Refused(reason))
            }
            DeferredResponse::ChangeClient(client) => {
                let Err(reason) = self.change_client(*client) else { return Ok(None) };
                self.flush().await?;
                Err(ConnectionEndReason::Refused(reason))
            }
            DeferredResponse::None => Ok(None),
            DeferredResponse::Close(reason) => {
                // The responses to the requests that this one has joined.
                self.flush().await?;
                Err(reason.into())
            }
        }
    }

    /// Counts the connection for another client from now on, and writes the response. Fails if a limit is reached.
    #[cold]
    fn change_client(&mut self, NewClient { address, listener, write }: NewClient) -> Result<(), CloseReason> {
        let limits = self.service.connection_limits();
        let mut permit = self.registration.permit.take().expect("a connection has its permit until it moves");
        let reached_limit = permit.transfer(address, listener, &limits).err().map(|limit| limit.to_string());
        self.registration.permit.set(Some(permit));
        let refusal = reached_limit.clone().map(CloseReason::from);
        self.write_deferred(Box::new(move |outbox| write(outbox, reached_limit.as_deref())));
        refusal.map_or(Ok(()), Err)
    }

    /// Lets the peer close the connection first, for a short time. A client that learns of the end together with the
    /// last response may show its user only the end.
    async fn linger(&mut self) {
        let gone = poll_fn(|cx| self.socket.poll_gone(cx));
        // Boxed, because the timer would take memory in each idle connection.
        let _ = Box::pin(tokio::time::timeout(LINGER, gone)).await;
    }

    /// Calls `write`, which writes the response to a parked request to the outbox.
    fn write_deferred(&mut self, write: Box<dyn FnOnce(&mut Outbox)>) {
        let buffers = &self.registration.context.buffers;
        let outbox = self.outbox.get_or_insert_with(|| buffers.take_outbox());
        write(outbox);
        hand_over_notes(self.service, &mut self.session, outbox);
    }

    /// Sends all responses in the outbox. Waits while the peer does not take them.
    async fn flush(&mut self) -> Result<(), ConnectionEndReason> {
        poll_fn(|cx| self.poll_flush(cx)).await
    }

    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), ConnectionEndReason>> {
        let Some(outbox) = &mut self.outbox else { return Poll::Ready(Ok(())) };
        // Nothing is sent: the size of a response counts a body that could not be read.
        if let Some(reason) = outbox.take_failure() {
            return Poll::Ready(Err(reason.into()));
        }
        let registration = self.registration;
        loop {
            ready!(poll_cold_read(&mut self.cold_read, outbox, registration, cx))?;
            // An encrypted stream may still hold bytes that the outbox counts as sent.
            if outbox.is_empty() && self.socket.is_flushed() {
                break;
            }
            let EventLoopContext { cold_reads, stats, .. } = &*registration.context;
            let on_sent = |bytes| {
                registration.start_phase(ConnectionPhase::Sending);
                registration.monitor.throughput.add(bytes);
            };
            let sent = poll_send_outbox(&mut self.socket, outbox, cold_reads.page_cache(), stats, cx, on_sent);
            if sent.is_pending() {
                outbox.recheck_page_cache();
                registration.stay_in_phase(ConnectionPhase::Sending);
                // Charged only now: most responses leave at once and never touch the shared budget.
                let held = outbox.encoded_len() + self.socket.unsent_len();
                registration.charge_responses(&mut self.unsent, &self.received, held);
            }
            ready!(sent)?;
            // A file range is left only if sending stopped because its bytes are not in the page cache.
            let Some(window) = outbox.window() else { continue };
            let missing = u64::from(outbox.missing());
            stats.bytes_cold.add(missing);
            window.file.count_cache_miss(missing);
            self.cold_read = Some(cold_reads.read(window));
        }
        self.unsent = None;
        // An idle connection owns no outbox. The pause is taken first, because giving the outbox back clears it.
        if let Some(mut outbox) = self.outbox.take() {
            self.pause = self.pause.max(outbox.take_pause());
            self.registration.context.buffers.give_outbox(outbox);
        }
        Poll::Ready(Ok(()))
    }

    /// Lets the other tasks of the event loop run when this connection has taken several turns without a pause.
    async fn yield_sometimes(&mut self) {
        self.turns_in_a_row += 1;
        if self.turns_in_a_row < TURNS_IN_A_ROW_MAX {
            return;
        }
        self.turns_in_a_row = 0;
        yield_now().await;
    }
}

/// Gives the service the notes about the responses that were just written to `outbox`, and clears the notes.
fn hand_over_notes<S: Service>(service: &S, session: &mut S::Session, outbox: &mut Outbox) {
    let notes = outbox.notes();
    // A turn that parks its request, or has only requests with `acks=0`, writes no response.
    if !notes.is_empty() {
        service.responses_written(session, notes);
        notes.clear();
    }
}

/// Waits for the disk read of the next bytes to send, if there is one. Meanwhile the peer has no deadline.
fn poll_cold_read(
    cold_read: &mut Option<ColdRead>,
    outbox: &mut Outbox,
    registration: &ConnectionRegistryEntry,
    cx: &mut Context<'_>,
) -> Poll<Result<(), ConnectionEndReason>> {
    let Some(reading) = cold_read else { return Poll::Ready(Ok(())) };
    let Poll::Ready(result) = reading.as_mut().poll(cx) else {
        registration.stay_in_phase(ConnectionPhase::Waiting);
        return Poll::Pending;
    };
    *cold_read = None;
    result?;
    outbox.window_was_read();
    registration.start_phase(ConnectionPhase::Sending);
    Poll::Ready(Ok(()))
}

fn closed_by_peer() -> ConnectionEndReason {
    CloseReason::from("closed by the peer").into()
}
