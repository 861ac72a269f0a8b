//! Serves one turn of a connection: all complete requests of one read, in order.
//!
//! The Produce requests of a turn are collected and their batches appended together, at the end of the turn or before
//! the next request of another API, which must see the records. When their responses have to wait, the turn ends there,
//! and the next turn takes the rest. So it does before a request that must be served in another lane. Only further
//! Produce requests of a bulk producer may join those that wait (ADR 32).

use std::cell::{Cell, OnceCell, RefCell};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use access::Principal;
use host::Shortcut;
use metrics::requests;
use net::{
    CloseReason, ConnectedClient, ConnectionEnd, ConnectionLimits, DeferredResponse, Frames, Lane, Outbox,
    PendingResponse, RequestHandlingResult, ResponseNotes, Server, Service, Timer,
};
use record::{Offset, Timestamp};
use replica_runtime::view::View;
use security::authentication::{LoginState, RequestAuthenticationCheck};
use security::authorization::ClientAuthorization;
use security::listeners::audience::ListenerAudience;
use security::quotas::ClientQuotaAllowances;
use share_runtime::ConnectionSessions;
use wire::messages::balancer::BalancerRequest;
use wire::messages::describe_cluster::DescribeClusterRequest;
use wire::messages::node_state::NodeStateRequest;
use wire::messages::schema_registry::SchemaRegistryRequest;
use wire::{Api as _, ApiKey, Reader, RequestHeader};

use crate::call::{Api, ApiHandler, Call, Connection, HandlerResult, ImpersonatedUser, LazyClientAuthorization};
use crate::clients::activity::tracker::ConnectionTracker;
use crate::clients::connection_limits::within_descriptors;
use crate::clients::produce_rate::ProduceRate;
use crate::data_path::fetch;
use crate::data_path::produce::{BatchedProduce, ProduceValidationContext, gathering};
use crate::node::Node;
use crate::refused_request::{invalid_body, invalid_header, not_served, reject_version};
use crate::{cluster_authorization, lanes, login};

/// The node as the network layer uses it: a service that handles the requests of each connection, turn by turn.
pub struct RequestService {
    node: Arc<Node>,
    apis: &'static [Api],
}

impl RequestService {
    /// Returns the service of `node`, which serves `apis`.
    pub fn new(node: &Arc<Node>, apis: &'static [Api]) -> RequestService {
        RequestService { node: Arc::clone(node), apis }
    }

    /// Starts the event loops that serve the requests. Their generic code is compiled where they start, so
    /// that happens in this crate, which is optimized for speed (ADR 21).
    ///
    /// # Errors
    /// Those of [`Server::start`].
    #[inline(never)]
    pub fn start(self, config: net::Config, listeners: Vec<net::Listener>) -> io::Result<Server> {
        Server::start(config, listeners, Arc::new(self))
    }

    /// Calls `work` with the state of a new turn of `connection`. Returns its result, and the pause that the time of
    /// the turn costs a client with limits.
    #[inline]
    fn in_turn<'f, R>(
        &self,
        connection: &mut Connection,
        work: impl FnOnce(&mut TurnState<'_, 'f>) -> R,
    ) -> (R, Option<Duration>) {
        requests::turn_began();
        let now = Timestamp(self.node.clock.stamp_ms());
        // One view for the whole turn, so that its requests agree on the metadata.
        let view = self.node.view();
        // Borrowed by the turn, because a move would copy its kilobytes of unused room.
        let produce = &mut BatchedProduce::default();
        let Connection { has_early_login, lane: next_lane, produce_rate, .. } = *connection;
        let mut turn = TurnState {
            node: &self.node,
            apis: self.apis,
            view: &view,
            connection,
            now,
            produce,
            limits: RefCell::default(),
            has_early_login,
            next_lane,
            produce_rate,
            is_joinable: false,
        };
        let result = work(&mut turn);
        let pause = turn.limits.take().map(|limits| limits.was_busy(requests::arrival()));
        (connection.has_early_login, connection.lane, connection.produce_rate, connection.is_joinable) =
            (turn.has_early_login, turn.next_lane, turn.produce_rate, turn.is_joinable);
        (result, pause)
    }
}

impl Service for RequestService {
    type Session = Connection;

    fn connection_limits(&self) -> Arc<ConnectionLimits> {
        let limits = self.node.clients.connection_limits.of(&self.node.config, self.node.view().image());
        within_descriptors(
            limits,
            host::system::open_files_limits().0,
            self.node.partitions.log_dirs.open_files_count(),
        )
    }

    fn excess_connection(&self, address: IpAddr) -> Option<Duration> {
        self.node.security.quotas.excess_connection(self.node.view().image().quotas(), address)
    }

    fn connect(&self, ConnectedClient { address, listener, certified_user, is_local }: ConnectedClient) -> Connection {
        self.node.metrics.install();
        // At a listener with SASL, only the login counts. The console has checked that of its user.
        let (user, login) = match (self.node.security.authentication.at(listener).filter(|_| !is_local), certified_user)
        {
            (Some(_), _) => (None, LoginState::Expected),
            (None, Ok(user)) => (user, LoginState::Unneeded),
            // `connect` can't fail, so the first request closes the connection with this reason.
            (None, Err(error)) => (None, LoginState::Refused(error.to_string())),
        };
        let principal = user.map_or_else(Principal::anonymous, |user| Principal::user(&user));
        let connection = Connection {
            tracker: ConnectionTracker::open(&self.node.clients.connections, address, listener, principal.clone()),
            listener,
            peer: address,
            host: java_host(address.ip()),
            principal: RefCell::new(principal),
            login: RefCell::new(login),
            is_delegated: Cell::new(is_local),
            is_impersonated: is_local,
            stall_reported_at: Cell::new(None),
            next_user: Cell::new(None),
            has_early_login: false,
            software: RefCell::default(),
            limits: RefCell::default(),
            fetched: OnceCell::new(),
            share_sessions: ConnectionSessions::default(),
            lane: Lane::COMMON,
            produce_rate: ProduceRate::default(),
            is_joinable: false,
        };
        self.node.clients.refusals.install();
        login::note_certificate(&self.node, &connection);
        connection
    }

    fn handshake_failed(&self, address: SocketAddr, listener: usize, reason: &str) {
        self.node.clients.refusals.failed_handshake(address.ip(), &self.node.config.listeners[listener].name, reason);
        login::note_handshake(&self.node, address, listener, reason);
    }

    fn responses_written(&self, connection: &mut Connection, notes: &ResponseNotes) {
        connection.tracker.responded(notes);
    }

    fn disconnect(&self, connection: Connection, end: ConnectionEnd<'_>) {
        connection.tracker.ended(&end);
    }

    fn is_trusted(&self, connection: &Connection) -> bool {
        connection.login.borrow().is_trusted()
    }

    fn revocation(&self, connection: &Connection) -> Option<net::Revocation> {
        login::revocation(&self.node, connection)
    }

    fn lane(&self, connection: &Connection) -> Lane {
        connection.lane
    }

    fn connection_moved_in(&self) {
        self.node.metrics.install();
        self.node.clients.refusals.install();
    }

    fn turn(&self, connection: &mut Connection, frames: &mut Frames<'_>, outbox: &mut Outbox) -> RequestHandlingResult {
        let (result, pause) = self.in_turn(connection, |turn| turn.serve(frames, outbox));
        let result = result.unwrap_or_else(|reason| {
            requests::refused();
            RequestHandlingResult::Close(reason)
        });
        // After a request that waits, the client pauses when it gets the response.
        if let Some(pause) = pause.filter(|_| !matches!(result, RequestHandlingResult::Parked(_))) {
            requests::throttled(outbox.pause_client(pause));
        }
        if let Some(user) = connection.next_user.get_mut().take() {
            hand_over(&self.node, connection, *user);
        }
        result
    }

    fn may_join(&self, connection: &Connection) -> bool {
        connection.is_joinable
    }

    fn join(&self, connection: &mut Connection, frames: &mut Frames<'_>) -> Option<PendingResponse> {
        self.in_turn(connection, |turn| turn.join(frames)).0
    }
}

/// Makes the connection of another node that of a user of its console. `ottla clients` lists it as a new connection.
#[cold]
fn hand_over(node: &Node, connection: &mut Connection, ImpersonatedUser { principal, address }: ImpersonatedUser) {
    connection.tracker.ended(&ConnectionEnd { reason: &"it continues for a user of the console", is_refusal: false });
    (connection.peer, connection.host) = (SocketAddr::new(address, 0), java_host(address));
    connection.tracker =
        ConnectionTracker::open(&node.clients.connections, connection.peer, connection.listener, principal.clone());
    let software = connection.software.get_mut();
    connection.tracker.set_software(&software.name, &software.version);
    (connection.principal, connection.limits) = (RefCell::new(principal), RefCell::default());
    (connection.is_impersonated, connection.is_delegated) = (true, Cell::new(true));
}

/// Returns an IP address as Java's `InetAddress.toString` writes it without a host name: a slash, then the address.
/// IPv6 addresses have all eight groups.
fn java_host(ip: IpAddr) -> Box<str> {
    match ip.to_canonical() {
        IpAddr::V4(ip) => format!("/{ip}").into(),
        IpAddr::V6(ip) => {
            let segments = ip.segments().map(|segment| format!("{segment:x}"));
            format!("/{}", segments.join(":")).into()
        }
    }
}

struct TurnState<'t, 'f> {
    node: &'t Arc<Node>,
    apis: &'static [Api],
    view: &'t Arc<View>,
    connection: &'t Connection,
    now: Timestamp,
    produce: &'t mut BatchedProduce<'f>,
    /// The limits of the client that has sent the latest request of the turn which quotas limit; `None` without limits.
    limits: RefCell<Option<Arc<ClientQuotaAllowances>>>,
    /// The value that [`Connection::has_early_login`] gets after the turn.
    has_early_login: bool,
    /// The value that [`Connection::lane`] gets after the turn.
    next_lane: Lane,
    /// The value that [`Connection::produce_rate`] gets after the turn.
    produce_rate: ProduceRate,
    /// The value that [`Connection::is_joinable`] gets after the turn.
    is_joinable: bool,
}

/// The length of the size field before each request, in bytes.
const SIZE_FIELD_LEN: usize = 4;

/// A request with its header decoded: either a Produce request, which was put aside to be appended together with
/// others, or another one.
enum DecodedRequest<'f> {
    /// A Produce request. It is in [`TurnState::produce`] now, to be appended together with others.
    Produce,
    /// A request of another API than Produce, with its body not decoded yet.
    Other(RequestHeader<'f>, Reader<'f>),
}

impl<'f> TurnState<'_, 'f> {
    fn serve(&mut self, frames: &mut Frames<'f>, outbox: &mut Outbox) -> Result<RequestHandlingResult, CloseReason> {
        if self.is_in_wrong_cluster() {
            self.check_caller(frames.peek())?;
        }
        while let Some(frame) = frames.peek() {
            // The login comes first: a client that hasn't logged in must not reach a handler or the decoder of a body.
            let admission =
                login::admit(self.connection, frame).inspect_err(|reason| self.note_missing_login(reason))?;
            if !self.node.partitions.logs_open.is_open() {
                if !self.is_early(frame) {
                    // The request stays in `frames` until the logs are open.
                    return Ok(RequestHandlingResult::Parked(self.until_logs_open()));
                }
                // Such a login is checked against the stored users, which may be outdated.
                self.has_early_login |= self.logs_in_as_node(frame);
            } else if self.has_early_login {
                self.check_early_login(frame)?;
            }
            let jwks = login::wait_for_jwks(self.node, self.connection, frame);
            if let Some(wait) = jwks.or_else(|| self.until_writes_are_taken(frame)) {
                // The request stays in `frames` until then. The next turn checks again for the wrong cluster.
                return Ok(RequestHandlingResult::Parked(wait));
            }
            // After SaslHandshake v0, SASL messages have no request header (KIP-43), so they can't be decoded below.
            if admission == RequestAuthenticationCheck::Message {
                frames.next();
                match login::take_message(self.node, self.connection, self.view, frame, outbox) {
                    HandlerResult::Done => continue,
                    HandlerResult::Later(wait) => return Ok(RequestHandlingResult::Parked(wait)),
                }
            }
            // Before the request is decoded, which counts it for quotas and metrics: it stays in `frames`.
            if let Some(lane) = self.other_lane(frame) {
                self.next_lane = lane;
                return Ok(self
                    .produce
                    .flush(self.node, outbox)?
                    .map_or(RequestHandlingResult::Move, RequestHandlingResult::Parked));
            }
            let request = self.decode(frame);
            if let Ok(DecodedRequest::Produce) = request {
                self.take_produce(frames, frame);
                if !Shortcut::CommonAppends.is_on()
                    && let Some(wait) = self.produce.flush(self.node, outbox)?
                {
                    return Ok(RequestHandlingResult::Parked(wait));
                }
                continue;
            }
            // Flushes even if this request is invalid, because those before it were valid. If they have to wait, this
            // request stays in `frames` for the next turn.
            if let Some(wait) = self.produce.flush(self.node, outbox)? {
                return Ok(RequestHandlingResult::Parked(wait));
            }
            frames.next();
            let DecodedRequest::Other(header, body) = request? else {
                unreachable!("Produce requests end the iteration above")
            };
            self.count_request(&header, frame);
            self.connection.tracker.note_group(ApiKey(header.api_key), &body);
            self.next_lane = lanes::after_response(self.connection.lane);
            match self.handle(frame, &header, body, outbox)? {
                HandlerResult::Done => {}
                HandlerResult::Later(wait) => return Ok(RequestHandlingResult::Parked(wait)),
            }
        }
        // Produce requests at the end of the turn borrow the read buffer, so they can't stay for the next turn.
        self.flush_last_requests(outbox)
    }

    /// Appends the batches of the Produce requests with which the turn ends, if there are any.
    fn flush_last_requests(&mut self, outbox: &mut Outbox) -> Result<RequestHandlingResult, CloseReason> {
        let time = self.node.config.gathering_time;
        let may_gather = self.produce.may_gather(time, self.now);
        self.is_joinable = self.may_be_joined();
        Ok(match self.produce.flush(self.node, outbox)? {
            None => RequestHandlingResult::Done,
            Some(wait) if may_gather => RequestHandlingResult::Parked(gathering::then_wait(wait, Timer::after(time))),
            Some(wait) => RequestHandlingResult::Parked(wait),
        })
    }

    /// Appends the batches of the Produce requests with which `frames` begin, while earlier responses still wait.
    /// Leaves each request that needs more than that, or that closes the connection, to the next turn.
    fn join(&mut self, frames: &mut Frames<'f>) -> Option<PendingResponse> {
        while let Some(frame) = frames.peek()
            && !self.is_in_wrong_cluster()
            && matches!(login::admit(self.connection, frame), Ok(RequestAuthenticationCheck::Serve))
            && self.other_lane(frame).is_none()
            && let Ok(DecodedRequest::Produce) = self.decode(frame)
        {
            self.take_produce(frames, frame);
        }
        self.is_joinable = self.may_be_joined();
        self.produce.flush_behind_others(self.node)
    }

    /// Returns whether further requests may [join](TurnState::join) the Produce requests of this turn. A client with
    /// limits may have to pause first.
    fn may_be_joined(&self) -> bool {
        self.produce.may_be_joined() && self.limits.borrow().is_none() && Shortcut::Joining.is_on()
    }

    /// Takes `frame`, a Produce request that [`TurnState::decode`] has put aside, out of `frames`.
    fn take_produce(&mut self, frames: &mut Frames<'f>, frame: &[u8]) {
        frames.next();
        self.produce_rate.add(frame.len(), host::coarse_monotonic_ms(), &self.node.clients.small_producers);
    }

    /// Returns the lane to which the connection must move for the request in `frame`; `None` if it is served here.
    fn other_lane(&self, frame: &[u8]) -> Option<Lane> {
        let lane = lanes::choose(self.node, self.view, self.connection, &self.produce_rate, frame);
        (lane != self.connection.lane).then_some(lane)
    }

    /// Decodes the header of a request. Adds a Produce request to those that are appended together.
    fn decode(&mut self, frame: &'f [u8]) -> Result<DecodedRequest<'f>, CloseReason> {
        let (header, body) =
            wire::decode_request_header(frame).map_err(|error| invalid_header(self.apis, frame, &error))?;
        if let Some(ApiHandler::PerTurn) = self.find(&header).map(|api| api.handler) {
            self.count_request(&header, frame);
            let has_valid_headers = self.connection.software.borrow().has_valid_headers;
            let (view, now, Connection { listener, principal, peer, tracker, .. }) =
                (self.view, self.now, self.connection);
            let authorization = ClientAuthorization::new(
                view.authorizer(),
                self.node.security.audit.as_ref(),
                &principal.borrow(),
                peer.ip(),
                ApiKey::PRODUCE,
            );
            let limits = self.connection.limits(self.node, view, header.client_id);
            // As in Apache Kafka, the whole request counts for the quota, even if its batches are rejected.
            limits.iter().for_each(|limits| limits.produced(SIZE_FIELD_LEN + frame.len()));
            self.charge(limits.clone());
            let context = ProduceValidationContext {
                node: self.node,
                view,
                listener: *listener,
                now,
                has_valid_headers,
                authorization,
                limits,
                tracker,
            };
            let added = self.produce.add(&context, &header, body);
            return added.map(|()| DecodedRequest::Produce).map_err(|error| invalid_body(&header, &error));
        }
        Ok(DecodedRequest::Other(header, body))
    }

    fn handle(
        &self,
        frame: &[u8],
        header: &RequestHeader<'f>,
        body: Reader<'f>,
        outbox: &mut Outbox,
    ) -> Result<HandlerResult, CloseReason> {
        let api = self.find(header);
        // NodeState itself responds with the reason, for the operator of the other node.
        if api.is_some_and(|api| api.is_for_nodes && api.key != NodeStateRequest::API_KEY) {
            let Connection { listener, peer, .. } = self.connection;
            self.node
                .cluster
                .peer_admission
                .check(*listener, peer.ip(), self.view.image())
                .map_err(|refusal| refusal.to_string())?;
        }
        let client_id = header.client_id.unwrap_or_default().to_str();
        let call = Call {
            node: self.node,
            view: self.view,
            connection: self.connection,
            header,
            client_id: &client_id,
            apis: self.apis,
            is_forwarded: false,
            // Until the login has ended, nobody knows whose quotas apply.
            is_exempt: Cell::new(is_login(ApiKey(header.api_key)) || !self.connection.login.borrow().is_trusted()),
            authorization: LazyClientAuthorization::default(),
        };
        if api.is_some_and(Api::is_sent_by_nodes) {
            call.exempt_node();
        }
        if api.is_some_and(|api| api.is_for_nodes || api.key == ApiKey::WRITE_TXN_MARKERS) {
            self.connection.tracker.note_node_request();
        }
        let handled = self.answer(&call, api, frame, body, outbox);
        // After the handler, which may exempt the request: only its body shows that a follower has sent it.
        self.charge(call.limits());
        handled
    }

    fn answer(
        &self,
        call: &Call<'_>,
        api: Option<&Api>,
        frame: &[u8],
        body: Reader<'f>,
        outbox: &mut Outbox,
    ) -> Result<HandlerResult, CloseReason> {
        let header = call.header;
        let is_for_controller = api.is_some_and(|api| api.is_decision || api.is_for_nodes);
        let seen = if is_for_controller { wire::seen_offset(frame).map(Offset) } else { None };
        // A late request of another node would pass for a new one in an envelope. Its sender finds the controller
        // itself.
        let may_forward = api.is_some_and(|api| api.is_decision && !api.is_prepared) && seen.is_none();
        if may_forward && !self.node.cluster.quorum.state().is_active {
            // The active controller authorizes the request, with the client's principal from the envelope (KIP-590).
            return Ok(forward(call, frame));
        }
        match api.map(|api| api.handler) {
            Some(ApiHandler::PerRequest(handle)) => {
                if cluster_authorization::refuses(call, outbox) {
                    return Ok(HandlerResult::Done);
                }
                let result = handle(call, body, outbox).map_err(|error| invalid_body(header, &error))?;
                let is_of_user = api.is_some_and(|api| api.is_decision && !api.is_for_nodes);
                let result = if is_of_user { result.on_behalf_of(call) } else { result };
                Ok(match seen {
                    Some(seen) => result.unless_late(seen),
                    None => result,
                })
            }
            // A newer client can't know our versions yet, so it gets them with the error and tries again (KIP-511).
            _ if header.api_key == ApiKey::API_VERSIONS.0 => {
                reject_version(self.apis, header, outbox);
                Ok(HandlerResult::Done)
            }
            _ => Err(not_served(self.apis, header, self.audience())),
        }
    }
}

impl TurnState<'_, '_> {
    /// Counts the request in `frame` for the metrics and for its connection.
    #[inline]
    fn count_request(&self, header: &RequestHeader<'_>, frame: &[u8]) {
        requests::received(header.api_key, SIZE_FIELD_LEN + frame.len());
        self.connection.tracker.received(header, SIZE_FIELD_LEN + frame.len(), self.now);
    }

    /// Keeps among the node's refusals that the client has sent a request without a valid login.
    #[cold]
    fn note_missing_login(&self, reason: &CloseReason) {
        let (Connection { listener, peer, .. }, node) = (self.connection, self.node);
        let listener = &node.config.listeners[*listener].name;
        node.clients.refusals.refused_login(peer.ip(), listener, None, &reason.to_string());
    }

    /// Has the client with these `limits` pay for the time of the turn; `None` changes nothing.
    fn charge(&self, limits: Option<Arc<ClientQuotaAllowances>>) {
        if limits.is_some() {
            *self.limits.borrow_mut() = limits;
        }
    }

    fn audience(&self) -> ListenerAudience {
        self.node.cluster.peer_admission.audience(self.connection.listener)
    }

    /// Returns the API of a request; `None` if the listener doesn't serve it.
    fn find(&self, header: &RequestHeader<'_>) -> Option<&'static Api> {
        Api::find(self.apis, header).filter(|api| api.is_for(self.audience()))
    }

    /// Returns whether a request is served before the logs of the node are open.
    fn is_early(&self, frame: &[u8]) -> bool {
        let of_login = login::is_early(self.node, self.connection, frame);
        of_login.unwrap_or_else(|| is_served_early(self.apis, frame))
    }

    /// Returns whether a request that is served before the logs are open is the login of a client that calls itself a
    /// node.
    fn logs_in_as_node(&self, frame: &[u8]) -> bool {
        let header = wire::decode_request_header(frame);
        self.audience() != ListenerAudience::Controllers
            && header.is_ok_and(|(header, _)| header.api_key == ApiKey::SASL_AUTHENTICATE.0)
    }

    /// Refuses the requests of clients on a connection whose login was checked with the users of this node's last run.
    /// The user may have been removed since. The password of this node's own user is in its settings, and can't be
    /// outdated.
    #[cold]
    fn check_early_login(&self, frame: &[u8]) -> Result<(), CloseReason> {
        let is_logged_in = self.connection.login.borrow().is_trusted();
        match is_logged_in && self.connection.is_other_user(self.node) && !is_served_early(self.apis, frame) {
            true => Err("the client logged in before this node knew the present users, and must connect again".into()),
            false => Ok(()),
        }
    }

    #[inline]
    fn is_in_wrong_cluster(&self) -> bool {
        self.node.cluster.peers.foreign_calls().is_in_wrong_cluster(&self.node.clock)
    }

    /// Closes the connection of a client of a node in the wrong cluster, so that the client tries another node. The
    /// calls of other nodes go on, because they tell this node how long its state lasts.
    #[cold]
    fn check_caller(&self, frame: Option<&[u8]>) -> Result<(), CloseReason> {
        let is_of_node =
            |frame| wire::decode_request_header(frame).is_ok_and(|(header, _)| login::is_from_node(&header));
        match frame.is_none_or(|frame| is_of_node(frame) && self.is_early(frame)) {
            true => Ok(()),
            false => Err("this node serves no client, because it is in the wrong cluster".into()),
        }
    }

    /// Returns a wait for the request in `frame` if it is a write, and this node still holds its first writes.
    #[inline]
    fn until_writes_are_taken(&self, frame: &[u8]) -> Option<PendingResponse> {
        let remaining = self.node.cluster.peers.first_write_hold().remaining(&self.node.clock)?;
        if !is_write_of_client(self.apis, frame) {
            return None;
        }

        let timer = Timer::after(remaining);
        Some(Box::pin(async move {
            timer.await;
            DeferredResponse::None
        }))
    }

    /// Returns a wait that ends when the logs of this node are open. It belongs to no request.
    fn until_logs_open(&self) -> PendingResponse {
        let mut opened = self.node.partitions.logs_open.subscribe();
        Box::pin(async move {
            // Fails when the node stops, which also closes the connection.
            let _ = opened.wait_for(|is_open| *is_open).await;
            DeferredResponse::None
        })
    }
}

/// Forwards a request to the active controller, because this node doesn't have it.
fn forward(call: &Call<'_>, frame: &[u8]) -> HandlerResult {
    let (node, request) = (Arc::clone(call.node), frame.to_vec());
    let (client, responder, api) = (call.connection.forwarded(), call.responder(), ApiKey(call.header.api_key));
    HandlerResult::Later(Box::pin(async move {
        match node.cluster.peers.forward(&request, &client).await {
            Ok(response) => DeferredResponse::write(move |outbox| responder.pass_on(api, &response, outbox)),
            Err(error) => DeferredResponse::Close(format!("no active controller took a request: {error}").into()),
        }
    }))
}

fn is_login(api: ApiKey) -> bool {
    matches!(api, ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE)
}

/// Returns whether the response to a request may tell a client that the cluster has stored something.
#[cold]
fn is_write_of_client(apis: &[Api], frame: &[u8]) -> bool {
    let Ok((header, _)) = wire::decode_request_header(frame) else { return false };
    let Some(api) = Api::find(apis, &header) else { return false };
    match api.key {
        ApiKey::PRODUCE | ApiKey::OFFSET_COMMIT | ApiKey::TXN_OFFSET_COMMIT | SchemaRegistryRequest::API_KEY => true,
        // The active controller serves these too, and tools send them to learn whether the cluster is ready.
        ApiKey::DESCRIBE_QUORUM | ApiKey::LIST_PARTITION_REASSIGNMENTS | BalancerRequest::API_KEY => false,
        _ => api.is_decision && !api.is_for_nodes,
    }
}

/// Returns whether a request is served before the logs of the node are open: those of other nodes, and the one that
/// begins each connection.
fn is_served_early(apis: &[Api], frame: &[u8]) -> bool {
    // An invalid request need not wait for the logs to close its connection.
    let Ok((header, body)) = wire::decode_request_header(frame) else { return true };
    // Operators ask why a node waits.
    let wants_status = || {
        let request = wire::decode_request::<DescribeClusterRequest>(body.clone(), header.api_version);
        request.is_ok_and(|request| request.include_status)
    };
    header.api_key == ApiKey::API_VERSIONS.0
        || header.api_key == ApiKey::DESCRIBE_CLUSTER.0 && Api::find(apis, &header).is_some() && wants_status()
        || header.api_key == ApiKey::FETCH.0 && fetch::is_of_metadata_log(body, header.api_version)
        || Api::find(apis, &header).is_some_and(|api| api.is_for_nodes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_have_the_form_of_java() {
        for (ip, host) in [
            ("127.0.0.1", "/127.0.0.1"),
            ("::ffff:10.0.0.7", "/10.0.0.7"),
            ("::1", "/0:0:0:0:0:0:0:1"),
            ("fe80::ab:1", "/fe80:0:0:0:0:0:ab:1"),
        ] {
            assert_eq!(&*java_host(ip.parse().unwrap()), host);
        }
    }
}
