//! Answers other nodes while this one belongs to no cluster yet.
//!
//! Nodes that start together with empty directories ask each other for their state, and agree on the one that
//! bootstraps the cluster. Clients that connect meanwhile get at most the answer to ApiVersions. Their connections
//! close when the node has a cluster, and they connect again.

use std::future::pending;
use std::io;
use std::sync::Arc;

use api::call::Responder;
use api::login::is_from_node;
use api::refused_request::{invalid_header, reject_version};
use controller_runtime::membership::join_decision::PROTOCOL_VERSIONS;
use handlers::clients::api_versions::of_joining_node;
use handlers::table;
use host::Clock;
use metadata::Image;
use net::{ConnectedClient, Frames, Outbox, RequestHandlingResult, Server, Service};
use parking_lot::Mutex;
use record::{BrokerId, Uuid};
use security::authentication::{Authentication, LoginContext, LoginState, RequestAuthenticationCheck, SaslListener};
use wire::messages::api_versions::{ApiVersion, ApiVersionsRequest, ApiVersionsResponse};
use wire::messages::node_certificate::NodeCertificateRequest;
use wire::messages::node_state::{NodeStateRequest, NodeStateResponse};
use wire::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use wire::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};
use wire::{Api as _, ApiKey, Array, ErrorCode, Reader, RequestHeader};

use super::pre_join_signer::PreJoinSigner;

/// A node without a cluster, as other nodes see it.
pub struct AwaitingClusterService {
    id: Option<BrokerId>,
    directory: Uuid,
    /// The `directory.id` of the node that this one expects to bootstrap the cluster; `None` while it doesn't know.
    first_node: Mutex<Option<Uuid>>,
    /// The logins at the listeners. Only the user of nodes is known yet.
    logins: Authentication,
    signer: PreJoinSigner,
    clock: Clock,
}

/// The state of one connection to a node without a cluster.
pub struct AwaitingClusterSession {
    listener: usize,
    login: LoginState,
}

impl AwaitingClusterService {
    /// Creates a node with the `directory.id` `directory`, and with the id that the operator set.
    pub fn new(
        id: Option<BrokerId>,
        directory: Uuid,
        logins: Authentication,
        signer: PreJoinSigner,
        clock: Clock,
    ) -> AwaitingClusterService {
        AwaitingClusterService { id, directory, first_node: Mutex::default(), logins, signer, clock }
    }

    /// Sets the node that this one expects to bootstrap the cluster, by its `directory.id`.
    pub fn expect_first_node(&self, first_node: Option<Uuid>) {
        *self.first_node.lock() = first_node;
    }

    fn answer(&self, header: &RequestHeader<'_>, outbox: &mut Outbox) {
        let first_node = *self.first_node.lock();
        let response = NodeStateResponse {
            min_protocol_version: *PROTOCOL_VERSIONS.start(),
            max_protocol_version: *PROTOCOL_VERSIONS.end(),
            node_id: self.id.unwrap_or_default().0,
            directory_id: self.directory,
            founder_directory_id: first_node.unwrap_or_default(),
            ..Default::default()
        };
        Responder::new(header).respond(outbox, &response);
    }
}

/// The server that answers other nodes while this one waits.
pub struct AwaitingClusterServer {
    node: Arc<AwaitingClusterService>,
    listeners: Vec<net::Listener>,
    server: Option<Server>,
}

impl AwaitingClusterServer {
    /// Prepares answers for `node` on these listeners.
    pub fn new(node: Arc<AwaitingClusterService>, listeners: Vec<net::Listener>) -> AwaitingClusterServer {
        AwaitingClusterServer { node, listeners, server: None }
    }

    /// Answers other nodes from now on.
    pub fn resume(&mut self) -> io::Result<()> {
        if self.server.is_none() {
            let config = net::Config { loops: 1, ..net::Config::default() };
            let handle = |listener: &net::Listener| {
                Ok(net::Listener { tls: listener.tls.clone(), ..listener.socket.try_clone()?.into() })
            };
            let handles = self.listeners.iter().map(handle).collect::<io::Result<_>>()?;
            self.server = Some(Server::start(config, handles, Arc::clone(&self.node))?);
        }
        Ok(())
    }

    /// Stops answering. The sockets stay open, so connections wait until this node answers again, here or as a member
    /// of a cluster.
    pub fn pause(&mut self) {
        self.server = None;
    }
}

impl Service for AwaitingClusterService {
    type Session = AwaitingClusterSession;

    fn connect(&self, peer: ConnectedClient) -> AwaitingClusterSession {
        let login = if self.logins.at(peer.listener).is_some() { LoginState::Expected } else { LoginState::Unneeded };
        AwaitingClusterSession { listener: peer.listener, login }
    }

    fn is_trusted(&self, session: &AwaitingClusterSession) -> bool {
        session.login.is_trusted()
    }

    fn turn(
        &self,
        session: &mut AwaitingClusterSession,
        frames: &mut Frames<'_>,
        outbox: &mut Outbox,
    ) -> RequestHandlingResult {
        while let Some(frame) = frames.next() {
            let (header, body) = match wire::decode_request_header(frame) {
                Ok(decoded) => decoded,
                Err(error) => return RequestHandlingResult::Close(invalid_header(table::TABLE, frame, &error)),
            };
            match session.login.admit(|| Some(header.api_key), self.clock.monotonic()) {
                Ok(RequestAuthenticationCheck::Serve) => {}
                Ok(RequestAuthenticationCheck::Message) => return RequestHandlingResult::Parked(Box::pin(pending())),
                Err(reason) => return RequestHandlingResult::Close(reason),
            }
            let logins = self.logins.at(session.listener);
            let ended = match (ApiKey(header.api_key), logins) {
                (ApiVersionsRequest::API_KEY, _) if !is_from_librdkafka(&header, body.clone()) => {
                    list_versions(&header, outbox);
                    None
                }
                (NodeStateRequest::API_KEY, _) => {
                    self.answer(&header, outbox);
                    None
                }
                (NodeCertificateRequest::API_KEY, _) => self.sign((&header, body), outbox),
                (SaslHandshakeRequest::API_KEY, Some(logins)) => {
                    begin_login(logins, &mut session.login, (&header, body), outbox)
                }
                (SaslAuthenticateRequest::API_KEY, Some(logins)) => {
                    self.log_in(logins, &mut session.login, (&header, body), outbox)
                }
                // A client gets no error to give up on. It waits until this server closes the connection, and connects
                // again.
                _ => Some(RequestHandlingResult::Parked(Box::pin(pending()))),
            };
            if let Some(ended) = ended {
                return ended;
            }
        }
        RequestHandlingResult::Done
    }
}

impl AwaitingClusterService {
    /// Handles the request of another node for its certificate. Returns the end of the turn if it is malformed.
    fn sign(
        &self,
        (header, body): (&RequestHeader<'_>, Reader<'_>),
        outbox: &mut Outbox,
    ) -> Option<RequestHandlingResult> {
        let Ok(request) = wire::decode_request::<NodeCertificateRequest<'_>>(body, header.api_version) else {
            return Some(RequestHandlingResult::Close("invalid NodeCertificate request".into()));
        };
        self.signer.respond(request.request, self.clock.now_ms(), Responder::new(header), outbox);
        None
    }

    /// Handles a message of another node that logs in. Returns the end of the turn if the login failed, or has to wait:
    /// a client may be a user of the cluster to which this node will belong, so all of them wait.
    fn log_in(
        &self,
        logins: &SaslListener,
        login: &mut LoginState,
        (header, body): (&RequestHeader<'_>, Reader<'_>),
        outbox: &mut Outbox,
    ) -> Option<RequestHandlingResult> {
        let Ok(request) = wire::decode_request::<SaslAuthenticateRequest<'_>>(body, header.api_version) else {
            return Some(RequestHandlingResult::Close("invalid SaslAuthenticate request".into()));
        };
        let (image, now_ms) = (Image::default(), self.clock.now_ms());
        if !is_from_node(header) || logins.wait_for_jwks(login, request.auth_bytes, now_ms).is_some() {
            return Some(RequestHandlingResult::Parked(Box::pin(pending())));
        }
        let facts = LoginContext { image: &image, delegation: None, now_ms, now: self.clock.monotonic() };
        match logins.accept(login, request.auth_bytes, facts) {
            Ok(answer) => {
                let response = SaslAuthenticateResponse { auth_bytes: &answer.message, ..Default::default() };
                Responder::new(header).respond(outbox, &response);
                None
            }
            Err(refusal) => {
                let (error_code, error_message) = (ErrorCode::SASL_AUTHENTICATION_FAILED, Some(refusal.text.as_str()));
                let response = SaslAuthenticateResponse { error_code, error_message, ..Default::default() };
                Responder::new(header).respond(outbox, &response);
                Some(RequestHandlingResult::Close(refusal.reason.into()))
            }
        }
    }
}

/// Begins the login of another node. Returns the end of the turn if the listener lacks the mechanism.
fn begin_login(
    logins: &SaslListener,
    login: &mut LoginState,
    (header, body): (&RequestHeader<'_>, Reader<'_>),
    outbox: &mut Outbox,
) -> Option<RequestHandlingResult> {
    let Ok(request) = wire::decode_request::<SaslHandshakeRequest<'_>>(body, header.api_version) else {
        return Some(RequestHandlingResult::Close("invalid SaslHandshake request".into()));
    };
    if !matches!(login, LoginState::Expected) {
        return Some(RequestHandlingResult::Close("another node began to log in twice".into()));
    }
    let has_begun = logins.begin(login, request.mechanism, header.api_version == 0);
    let error_code = if has_begun { ErrorCode::NONE } else { ErrorCode::UNSUPPORTED_SASL_MECHANISM };
    let names = logins.names();
    Responder::new(header).respond(outbox, &SaslHandshakeResponse { error_code, mechanisms: Array::Slice(&names) });
    (!has_begun).then(|| RequestHandlingResult::Close("the listener lacks the mechanism of another node".into()))
}

/// Returns whether an ApiVersions request comes from librdkafka or one of its bindings. After a response, it would send
/// the requests of its application, and may fail them instead of repeating them when the connection closes.
fn is_from_librdkafka(header: &RequestHeader<'_>, body: Reader<'_>) -> bool {
    let is_its_name = |name: &str| name.contains("rdkafka") || name.starts_with("confluent-kafka");
    ApiVersionsRequest::VERSIONS.contains(header.api_version)
        && wire::decode_request::<ApiVersionsRequest<'_>>(body, header.api_version)
            .is_ok_and(|request| is_its_name(&request.client_software_name.to_str()))
}

/// Responds to ApiVersions. Other nodes get only that API, so that they send no request which would wait. Clients get
/// all that this node will serve, because some give up on a broker without Metadata.
fn list_versions(header: &RequestHeader<'_>, outbox: &mut Outbox) {
    let versions = ApiVersionsRequest::VERSIONS;
    if !versions.contains(header.api_version) {
        return reject_version(table::TABLE, header, outbox);
    }
    let own =
        ApiVersion { api_key: ApiVersionsRequest::API_KEY.0, min_version: versions.min, max_version: versions.max };
    let listed = if is_from_node(header) { vec![own] } else { of_joining_node(table::TABLE) };
    let response = ApiVersionsResponse { api_keys: listed.into(), ..Default::default() };
    Responder::new(header).respond(outbox, &response);
}
