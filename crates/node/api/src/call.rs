//! The contract between the table of APIs and the handlers: a handler receives a [`Call`] and returns
//! [`HandlerResult`].

use std::cell::{Cell, OnceCell, RefCell};
use std::future::Future;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use access::{Operation, Principal, Resource};
use controller_runtime::control::{on_behalf_of, unless_late};
use controller_runtime::peers::ForwardedClient;
use host::FileSlice;
use metrics::requests;
use net::{DeferredResponse, Lane, Outbox};
use parking_lot::Mutex;
use record::Offset;
use replica_runtime::fetch::FullFetchPartitions;
use replica_runtime::view::View;
use security::authentication::{LoginState, SaslAnswer};
use security::authorization::ClientAuthorization;
use security::listeners::audience::ListenerAudience;
use security::quotas::{CachedClientQuotas, ClientQuotaAllowances, ControllerMutationQuota, throttle_time};
use share_runtime::ConnectionSessions;
use wire::messages::api_versions::ApiVersion;
use wire::messages::fetch::FetchResponse;
use wire::messages::node_state::NodeStateRequest;
use wire::{
    Api as _, ApiKey, DecodeError, EncodedResponseInfo, ErrorCode, Message, Reader, RecordsHole, RequestHeader,
    Response, Text, Versions,
};

use crate::clients::activity::response_errors;
use crate::clients::activity::tracker::ConnectionTracker;
use crate::clients::client_software::ClientSoftware;
use crate::clients::produce_rate::ProduceRate;
use crate::node::Node;

/// An API that the broker serves: its number, its versions and its handler.
pub struct Api {
    /// The number of the API in request headers, such as 1 for Fetch.
    pub key: ApiKey,
    /// The versions of the API that the broker serves.
    pub versions: Versions,
    /// The lowest version that the response to ApiVersions reports for the API. It may be below the lowest one that the
    /// broker serves.
    pub advertised_min: i16,
    /// `true` if only the active controller can handle the API, because it changes the cluster metadata. Other nodes
    /// forward such requests to it.
    pub is_decision: bool,
    /// `true` if the node that a client asks does a part of the work before the controller decides. The handler then
    /// sends the rest to the active controller.
    pub is_prepared: bool,
    /// `true` if only nodes of the cluster use the API, and send it to controllers.
    pub is_for_nodes: bool,
    /// `true` if controllers serve the API, too.
    pub is_for_controllers: bool,
    /// The function that handles the requests of the API one by one. Produce has `ApiHandler::PerTurn` instead, because
    /// its batches are appended together.
    pub handler: ApiHandler,
}

/// The way in which the requests of one API reach their handler: one by one, or all of a turn together.
#[derive(Clone, Copy)]
pub enum ApiHandler {
    /// A function that decodes the body of one request and handles the request.
    PerRequest(fn(&Call<'_>, Reader<'_>, &mut Outbox) -> Result<HandlerResult, DecodeError>),
    /// The Produce handler, which appends the requests of a whole turn together.
    PerTurn,
}

/// A request without its body, and everything that its handler may use.
pub struct Call<'c> {
    /// The node that serves the request.
    pub node: &'c Arc<Node>,
    /// The cluster metadata and the open partitions when the broker read the request from the connection.
    pub view: &'c Arc<View>,
    /// The connection from which the request came.
    pub connection: &'c Connection,
    /// The header of the request, with its API, version and correlation id.
    pub header: &'c RequestHeader<'c>,
    /// The client id in the header; empty when the client sent none.
    pub client_id: &'c str,
    /// All APIs that the broker serves, which the response to ApiVersions lists.
    pub apis: &'static [Api],
    /// `true` if another node has forwarded the request of its client to this one, the active controller.
    pub is_forwarded: bool,
    /// `true` if quotas don't limit the request, because nodes send it to each other.
    pub is_exempt: Cell<bool>,
    /// The authorization of the client, which [`Call::authorization`] returns.
    pub authorization: LazyClientAuthorization,
}

/// The authorization of the client that has sent a request; empty until a handler asks for it. The audit log gets all
/// denials together when the handler returns, even if the response follows later.
#[derive(Default)]
pub struct LazyClientAuthorization(OnceCell<ClientAuthorization>);

impl Drop for LazyClientAuthorization {
    fn drop(&mut self) {
        // A pending response may hold a clone for long, and the audit log must not wait for it.
        self.0.get().into_iter().for_each(ClientAuthorization::write_denials);
    }
}

/// The facts about one client connection that request handlers need: its listener, its address and the client's
/// software.
pub struct Connection {
    /// The index of the connection's listener in the config `listeners`. Metadata responses contain the address of that
    /// listener.
    pub listener: usize,
    /// The address and port from which the client has connected.
    pub peer: SocketAddr,
    /// The client's address in the form that Apache Kafka shows in groups: a slash, then the address.
    pub host: Box<str>,
    /// The identity that the client has proved. It is anonymous until then.
    pub principal: RefCell<Principal>,
    /// The progress of the client's login.
    pub login: RefCell<LoginState>,
    /// `true` if the client acts on behalf of the principal: it has logged in with a delegation token, or it is the
    /// console of a node. Such a client gets no delegation tokens.
    pub is_delegated: Cell<bool>,
    /// `true` if the connection is that of a node's console, and has the principal and the address of the console's
    /// user. It has no privilege of a node, and its principal never changes again.
    pub is_impersonated: bool,
    /// The time on the monotonic clock at which the latest ReportStall of the connection was answered.
    pub stall_reported_at: Cell<Option<Duration>>,
    /// The user who takes the connection over at the end of the present turn; `None` unless Impersonate has just
    /// succeeded.
    pub next_user: Cell<Option<Box<ImpersonatedUser>>>,
    /// `true` if the client has logged in while this node was starting. Only its client id said that it is a node,
    /// which must not wait.
    pub has_early_login: bool,
    /// The client software that the latest ApiVersions request named (KIP-511).
    pub software: RefCell<ClientSoftware>,
    /// The limits that quotas set for the client.
    pub limits: RefCell<CachedClientQuotas>,
    /// The partitions that the client has fetched without a session; empty until its first such fetch.
    pub fetched: OnceCell<Arc<Mutex<FullFetchPartitions>>>,
    /// The share sessions that the client has opened on this connection. They end with it.
    pub share_sessions: ConnectionSessions,
    /// The lane in which the connection's present turn runs; between two turns, that of the next one.
    pub lane: Lane,
    /// The bytes that the client has produced lately.
    pub produce_rate: ProduceRate,
    /// `true` if further Produce requests may join those that the latest turn has parked (ADR 32).
    pub is_joinable: bool,
    /// The counters of the connection's traffic and errors, which operators can ask for.
    pub tracker: ConnectionTracker,
}

/// A user of another node's console.
pub struct ImpersonatedUser {
    /// The identity that the user has proved to the other node.
    pub principal: Principal,
    /// The address of the user's browser.
    pub address: IpAddr,
}

impl Connection {
    /// Returns the facts about the client that the active controller gets with a request which this node forwards.
    pub fn forwarded(&self) -> ForwardedClient {
        let (principal, is_delegated) = (self.principal.borrow().clone(), self.is_delegated.get());
        ForwardedClient { principal, is_delegated, address: self.peer.ip() }
    }

    /// Returns the limits that quotas set for the client with this id; `None` without limits.
    #[inline]
    pub fn limits(&self, node: &Node, view: &View, client_id: Option<Text<'_>>) -> Option<Arc<ClientQuotaAllowances>> {
        let quotas = view.image().quotas();
        // Every request passes here, so a cluster without quotas skips the lookup.
        if quotas.is_empty() {
            return None;
        }
        let client_id = client_id.unwrap_or_default().to_str();
        self.limits.borrow_mut().of(quotas, &self.principal.borrow(), &client_id, &node.security.quotas)
    }

    /// Returns whether the client is a user of a console, or has logged in by SASL, and not as the user with whom this
    /// node logs in at others.
    pub fn is_other_user(&self, node: &Node) -> bool {
        let logins = node.security.authentication.at(self.listener);
        self.is_impersonated
            || logins.is_some_and(|logins| logins.user_of_node() != Some(self.principal.borrow().name()))
    }

    /// Stores the user who has logged in with the latest message of the client, if that was the last one. A node that
    /// logs in again on the connection of a console's user doesn't get it back.
    pub fn logged_in(&self, answer: &SaslAnswer) {
        if let Some(user) = answer.user.as_ref().filter(|_| !self.is_impersonated) {
            *self.principal.borrow_mut() = Principal::user(user);
            self.tracker.set_principal(self.principal.borrow().clone());
            self.is_delegated.set(answer.is_delegated);
        }
    }
}

/// The result of a request handler: the response is written, or follows later.
pub enum HandlerResult {
    /// The response is in the outbox, from which the connection sends it.
    Done,
    /// The response follows when the future completes. Until then, later requests of the connection wait.
    Later(net::PendingResponse),
}

/// The fields of a request that are needed to write its response after the request itself is gone.
#[derive(Debug, Clone)]
pub struct Responder {
    correlation_id: i32,
    version: i16,
    /// The time when the request arrived, on the monotonic clock, for the latency metrics.
    arrival: Duration,
    /// The limits of the client, which has to pause after the response if it has used up a quota; `None` without
    /// limits.
    limits: Option<Arc<ClientQuotaAllowances>>,
}

/// A response without records, which any thread may have encoded.
pub struct EncodedResponse {
    api: ApiKey,
    /// The bytes of the response, with its size field.
    frame: Vec<u8>,
    info: EncodedResponseInfo,
}

impl Api {
    /// Returns the entry of `apis` for the API and version of a request; `None` if they aren't served.
    pub fn find<'a>(apis: &'a [Api], header: &RequestHeader<'_>) -> Option<&'a Api> {
        apis.iter().find(|api| api.key.0 == header.api_key).filter(|api| api.versions.contains(header.api_version))
    }

    /// Returns the entry of this API in the response to ApiVersions.
    pub fn advertised(&self) -> ApiVersion {
        ApiVersion { api_key: self.key.0, min_version: self.advertised_min, max_version: self.versions.max }
    }

    /// Returns whether a listener with these users serves the API. As in Apache Kafka, a listener for controllers
    /// serves no clients, and a listener for clients doesn't serve what only nodes send to controllers.
    pub fn is_for(&self, audience: ListenerAudience) -> bool {
        match audience {
            ListenerAudience::Everyone => true,
            // The response to NodeState names the right listener.
            ListenerAudience::Clients => !self.is_for_nodes || self.key == NodeStateRequest::API_KEY,
            ListenerAudience::Controllers => self.is_for_controllers,
        }
    }

    /// Returns whether nodes send requests of the API to each other, and clients need none but the one that begins a
    /// connection.
    pub fn is_sent_by_nodes(&self) -> bool {
        self.is_for_nodes || matches!(self.key, ApiKey::WRITE_TXN_MARKERS | ApiKey::API_VERSIONS)
    }
}

impl Call<'_> {
    /// Returns the API version of the request, which is also that of the response.
    pub fn version(&self) -> i16 {
        self.header.api_version
    }

    /// Returns the authorization of the client that has sent the request.
    pub fn authorization(&self) -> ClientAuthorization {
        let authorization = self.authorization.0.get_or_init(|| {
            let Connection { principal, peer, .. } = self.connection;
            let (authorizer, audit) = (self.view.authorizer(), self.node.security.audit.as_ref());
            ClientAuthorization::new(authorizer, audit, &principal.borrow(), peer.ip(), ApiKey(self.header.api_key))
        });
        authorization.clone()
    }

    /// Returns the principal that has sent the request, such as `User:alice`.
    pub fn user(&self) -> String {
        self.connection.principal.borrow().as_str().to_owned()
    }

    /// Returns a responder, which can write the response after the handler has returned.
    pub fn responder(&self) -> Responder {
        Responder::new(self.header).limited(self.limits())
    }

    /// Returns the limits that quotas set for the client; `None` without limits, and for requests of other nodes.
    pub fn limits(&self) -> Option<Arc<ClientQuotaAllowances>> {
        match self.is_exempt.get() {
            true => None,
            false => self.connection.limits(self.node, self.view, self.header.client_id),
        }
    }

    /// Exempts the request from quotas if its client may act as a node. For a request that says that a node has sent it
    /// for itself.
    ///
    /// Without ACLs all clients may act as nodes. But a user whom a quota names is a client, except for this node's own
    /// user.
    pub fn exempt_node(&self) {
        let Some(limits) = self.limits() else { return };
        let is_client =
            self.connection.is_impersonated || (limits.is_user_named && self.connection.is_other_user(self.node));
        if !is_client && self.authorization().may(Operation::ClusterAction, Resource::CLUSTER) {
            self.is_exempt.set(true);
        }
    }

    /// Prepares to count the partitions that the request creates or deletes. From the version `strict_from` on, the
    /// client knows the error for a used-up quota.
    pub fn mutations(&self, strict_from: i16) -> ControllerMutationQuota {
        ControllerMutationQuota::new(self.limits(), self.version() >= strict_from)
    }

    /// Writes the response to the outbox.
    pub fn respond<'r, R: Response + Message<'r>>(&self, outbox: &mut Outbox, response: &R) {
        self.responder().respond(outbox, response);
    }
}

impl HandlerResult {
    /// Lets the response follow later: waits for the future `work`, then calls the function that it returned, which
    /// writes the response.
    pub fn later<F, W>(work: F) -> HandlerResult
    where
        F: Future<Output = W> + 'static,
        W: FnOnce(&mut Outbox) + 'static,
    {
        HandlerResult::Later(Box::pin(async move { DeferredResponse::Write(Box::new(work.await)) }))
    }

    /// Lets the events that the rest of the work causes at the controller name the user of `call`.
    pub fn on_behalf_of(self, call: &Call<'_>) -> HandlerResult {
        match self {
            HandlerResult::Later(work) => HandlerResult::Later(Box::pin(on_behalf_of(Some(call.user()), work))),
            HandlerResult::Done => HandlerResult::Done,
        }
    }

    /// Lets the controller refuse the rest of the work if it comes too late for a sender that has `seen` the metadata
    /// log end at this offset.
    pub fn unless_late(self, seen: Offset) -> HandlerResult {
        match self {
            HandlerResult::Later(work) => HandlerResult::Later(Box::pin(unless_late(seen, work))),
            HandlerResult::Done => HandlerResult::Done,
        }
    }

    /// Returns the result of a handler that has told the client where leaders are; see [`directions`].
    pub fn after_directions(node: &Node) -> HandlerResult {
        match node.partitions.may_be_replaced.load(Ordering::Relaxed) {
            true => HandlerResult::Later(Box::pin(std::future::ready(directions(node, |_| {})))),
            false => HandlerResult::Done,
        }
    }
}

/// Returns a response that tells the client where leaders are. A node that may have been replaced closes the connection
/// after it, because the client would continue asking it and learn nothing new.
pub fn directions(node: &Node, write: impl FnOnce(&mut Outbox) + 'static) -> DeferredResponse {
    let reason = "this node may have been replaced, so the client must ask another one";
    match node.partitions.may_be_replaced.load(Ordering::Relaxed) {
        true => DeferredResponse::WriteAndClose(Box::new(write), reason.into()),
        false => DeferredResponse::write(write),
    }
}

impl Responder {
    /// Creates a responder to the request with this header, in the version of the request.
    pub fn new(header: &RequestHeader<'_>) -> Responder {
        Responder::in_version(header, header.api_version)
    }

    /// Creates a responder that encodes the response in `version`, for a request in a version that the broker doesn't
    /// serve.
    pub fn in_version(header: &RequestHeader<'_>, version: i16) -> Responder {
        Responder { correlation_id: header.correlation_id, version, arrival: requests::arrival(), limits: None }
    }

    /// Returns the same responder for a client with these `limits`.
    pub fn limited(self, limits: Option<Arc<ClientQuotaAllowances>>) -> Responder {
        Responder { limits, ..self }
    }

    /// Returns the largest number of bytes of records in a response, if the client has a limit for them; otherwise
    /// `max`.
    pub fn fetch_bytes_max(&self, max: u32) -> u32 {
        self.limits.as_ref().map_or(max, |limits| limits.fetch_bytes_max().min(max))
    }

    /// Returns whether the client has fetched more bytes than its quota allows so far.
    pub fn is_in_debt(&self) -> bool {
        self.limits.as_ref().is_some_and(|limits| limits.has_fetched_too_much())
    }

    /// Writes the response to a fetch of a client in debt: no partitions, and the pause until the debt is paid, as in
    /// Apache Kafka. Partitions without records would say that the log has none. The response adds no debt, or the
    /// clients of one quota could keep each other waiting for ever.
    pub fn respond_in_debt(&self, session_id: i32, outbox: &mut Outbox) {
        self.respond_in_debt_with(&FetchResponse { session_id, ..Default::default() }, outbox);
    }

    /// Writes `response`, which has no records, to a client in debt, like [`Responder::respond_in_debt`].
    pub fn respond_in_debt_with<'r, R: Response + Message<'r>>(&self, response: &R, outbox: &mut Outbox) {
        self.clone().limited(None).respond(outbox, response);
        self.apply_throttle(R::API_KEY, 0, outbox);
    }

    /// Lets the client pause if it has used up a quota, after a request of `api` that gets no response.
    pub fn leave_unanswered(&self, api: ApiKey, outbox: &mut Outbox) {
        self.apply_throttle(api, 0, outbox);
    }

    /// Writes the `response` of the active controller to a forwarded request of `api`, without its size field. The
    /// client pauses for the time that the controller demands, or for that of this node if it is longer, as in Apache
    /// Kafka.
    pub fn pass_on(&self, api: ApiKey, response: &[u8], outbox: &mut Outbox) {
        let start = outbox.push_frame(response);
        requests::answered(api, self.arrival, response.len() as u64, &[]);
        outbox.notes().bytes += response.len() as u64;
        response_errors::note(outbox.notes(), api, &response_errors::of_forwarded(api, self.version, response));
        if let Some((pause, at)) = throttle_time(api, self.version, response) {
            outbox.set_throttle_time_at(Some(start + at));
            requests::throttled(outbox.pause_client(pause));
        }
        self.apply_throttle(api, response.len() as u64, outbox);
    }

    fn apply_throttle(&self, api: ApiKey, bytes: u64, outbox: &mut Outbox) {
        if let Some(limits) = &self.limits {
            requests::throttled(outbox.pause_client(limits.answered(api, bytes)));
        }
    }

    /// Returns the API version in which the responder encodes the response.
    pub fn version(&self) -> i16 {
        self.version
    }

    /// Writes `response`, which contains no records from segment files, to the outbox.
    pub fn respond<'r, R: Response + Message<'r>>(&self, outbox: &mut Outbox, response: &R) {
        self.respond_with_files(outbox, response, std::iter::empty());
    }

    /// Writes a response to the outbox. Where the response leaves out its records, the connection sends the ranges of
    /// segment files in `files`, in order.
    pub fn respond_with_files<'r, R: Response + Message<'r>>(
        &self,
        outbox: &mut Outbox,
        response: &R,
        files: impl IntoIterator<Item = FileSlice>,
    ) {
        let (mut bytes, mut encoded) = (0, EncodedResponseInfo::default());
        let encode = |out: &mut Vec<u8>, cuts: &mut Vec<RecordsHole>| {
            let start = out.len();
            encoded = wire::encode_response(out, cuts, self.correlation_id, self.version, response);
            bytes = frame_bytes(&out[start..]);
        };
        outbox.push(encode, files);
        outbox.set_throttle_time_at(encoded.throttle_time_at);
        self.count(R::API_KEY, bytes, &encoded.errors, outbox);
    }

    /// Encodes `response`, which contains no records from segment files, for [`Responder::send`].
    pub fn encode<'r, R: Response + Message<'r>>(&self, response: &R) -> EncodedResponse {
        let mut frame = Vec::new();
        let info = wire::encode_response(&mut frame, &mut Vec::new(), self.correlation_id, self.version, response);
        EncodedResponse { api: R::API_KEY, frame, info }
    }

    /// Writes an encoded response to the outbox.
    pub fn send(&self, EncodedResponse { api, frame, info }: &EncodedResponse, outbox: &mut Outbox) {
        let start = outbox.push_frame(&frame[4..]) - 4;
        outbox.set_throttle_time_at(info.throttle_time_at.map(|at| start + at));
        self.count(*api, frame.len() as u64, &info.errors, outbox);
    }

    /// Counts the latest response for the metrics and the quotas. The client's pause depends on its size, so
    /// `throttle_time_ms` is filled in only here, after the encoding.
    fn count(&self, api: ApiKey, bytes: u64, errors: &[ErrorCode], outbox: &mut Outbox) {
        requests::answered(api, self.arrival, bytes, errors);
        outbox.notes().bytes += bytes;
        response_errors::note(outbox.notes(), api, errors);
        self.apply_throttle(api, bytes, outbox);
    }
}

/// Returns the length in bytes of the response that begins `frame`, with its size field and the records that are sent
/// from files.
fn frame_bytes(frame: &[u8]) -> u64 {
    let size = frame.first_chunk().map_or(0, |size| i32::from_be_bytes(*size));
    4 + u64::try_from(size).unwrap_or(0)
}
