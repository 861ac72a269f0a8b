//! One TCP connection that this process opens to a broker. Requests leave in the order of the calls, and Kafka responds
//! in that order.
//!
//! ```text
//! call() --requests--> writer task --> socket --> reader task --> the call's oneshot
//!                           \-----awaiting (in order)-----/
//! ```
//!
//! Both tasks end as soon as one of them ends or the connection is dropped. Calls without a response then fail.

#![expect(clippy::disallowed_types, reason = "crate `net` is the only user of sockets")]

use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpStream, UnixStream, lookup_host};
use tokio::sync::{mpsc, oneshot};
use tokio::task::AbortHandle;
use tokio::time::{Instant, timeout, timeout_at};
use wire::messages::api_versions::{ApiVersion, ApiVersionsRequest, ApiVersionsResponse};
use wire::{Api, ApiKey, ErrorCode, Message, Request, RequestHeader, Text, Versions};

use super::address::Address;
use super::connect_options::ConnectOptions;
use super::error::{CallError, ConnectError};
use super::frame_reader::FrameReader;
use super::response_frame::ResponseFrame;
use super::sasl_login::{EncodedRequest, LoginError, LoginExchange, LoginProgress, Sasl};
use super::tls_client::Tls;

/// The number of requests that may wait to be written, and of those that may wait for a response. Further calls wait
/// until there is space.
const QUEUE_LEN: usize = 64;
/// The memory with which the encoding of a request begins, in bytes, so that a small one needs a single allocation.
const USUAL_REQUEST_BYTES: usize = 1000;
/// The first two bytes of a TLS alert: its type and the upper half of the version. A client without TLS takes them for
/// the upper half of a response's size.
const TLS_ALERT: i64 = 0x1503;

/// An open connection to a broker whose API versions are known. Several requests may be under way at a time.
pub struct Connection {
    address: Address,
    client_id: String,
    request_timeout: Duration,
    versions: Vec<ApiVersion>,
    next_correlation_id: AtomicI32,
    requests: mpsc::Sender<WriterCommand>,
    tasks: [AbortHandle; 2],
    /// `true` as soon as a call finds that the connection has failed. The tasks end a moment later.
    has_failed: AtomicBool,
    /// The number of reads that have brought bytes.
    reads: Arc<AtomicU64>,
    /// `true` if a call goes on after its timeout as long as bytes arrive.
    is_patient: bool,
}

/// An order for the writer task.
enum WriterCommand {
    Send(OutgoingRequest),
    /// Logs in again when the session is about to expire.
    Renew(Reauthentication),
}

/// The facts with which the writer task logs in again (KIP-368).
struct Reauthentication {
    sasl: Sasl,
    client_id: String,
    /// The highest version of SaslAuthenticate that the broker supports.
    max_version: Option<i16>,
    address: Address,
    /// The time from which on the client logs in before it sends another request; `None` for never.
    due: Option<Instant>,
}

/// An encoded request on its way to the writer task, which sends it.
struct OutgoingRequest {
    frame: Vec<u8>,
    correlation_id: i32,
    completion: RequestCompletionEvent,
}

/// The event that completes a call: the response, or for Produce with `acks=0`, which has no response, the end of the
/// write.
enum RequestCompletionEvent {
    Response(oneshot::Sender<Result<Bytes, CallError>>),
    Written(oneshot::Sender<()>),
}

struct AwaitedResponse {
    correlation_id: i32,
    answer: oneshot::Sender<Result<Bytes, CallError>>,
}

/// A request that was handed to the writer task and whose response has not been read yet.
pub struct PendingResponse {
    connection: Arc<Connection>,
    answered: oneshot::Receiver<Result<Bytes, CallError>>,
    api: ApiKey,
    version: i16,
    begun: Instant,
    after: Duration,
}

impl PendingResponse {
    /// Waits for the broker's response to this request until the request timeout has passed. Safe to cancel.
    ///
    /// # Errors
    /// Those of [`Connection::call`].
    pub async fn response(&mut self) -> Result<ResponseFrame, CallError> {
        let PendingResponse { connection, answered, api, version, begun, after } = self;
        let (address, api, version, after) = (connection.address.clone(), *api, *version, *after);
        match timeout_at(*begun + after, answered).await {
            Ok(Ok(Ok(frame))) => Ok(ResponseFrame { frame, api, version, address }),
            Ok(Ok(Err(error))) => Err(connection.failed_with(error)),
            Ok(Err(_)) => Err(connection.failed_with(CallError::Closed { address, api })),
            Err(_) => {
                // Responses come in order, so none can follow one that does not come.
                connection.close();
                Err(CallError::TimedOut { address, api, after })
            }
        }
    }

    /// Returns the address of the broker that is to respond to this request.
    pub fn address(&self) -> &Address {
        &self.connection.address
    }

    /// Stops waiting for the response. Closes the connection if the broker has not responded for `time_limit`, so that
    /// other requests do not wait for it as well.
    pub fn abandon(self, time_limit: Duration) {
        if self.begun.elapsed() >= time_limit {
            self.connection.close();
        }
    }
}

impl Connection {
    /// Connects to a broker and requests the API versions that it supports. The tasks of the connection run on the
    /// tokio runtime of the caller.
    ///
    /// # Errors
    /// Nobody responds at the address in time, the responding server is no broker, the TLS handshake fails, or the
    /// broker refuses the login.
    pub async fn open(address: &Address, options: &ConnectOptions) -> Result<Connection, ConnectError> {
        let connecting = timeout(options.connect_timeout, Connection::connect(address, options)).await;
        let mut connection = connecting
            .map_err(|_| ConnectError::TimedOut { address: address.clone(), after: options.connect_timeout })??;
        // Before the login: brokers allow that, and the answer has the version of SaslAuthenticate.
        let versions = connection.fetch_versions(options.software).await;
        let tls = options.protection.tls.as_ref();
        connection.versions = versions.map_err(|error| refused_at_start(address, error, tls))?;
        if let Some(sasl) = &options.protection.sasl {
            connection.log_in(sasl).await?;
        }
        Ok(connection)
    }

    /// Opens a connection to the broker in this process, over a `socket` of
    /// [`LocalConnections`](crate::LocalConnections). `address` names the broker in errors.
    pub(super) async fn open_local(
        socket: std::os::unix::net::UnixStream,
        address: &Address,
        options: &ConnectOptions,
    ) -> Result<Connection, ConnectError> {
        let failed = |source| ConnectError::Io { address: address.clone(), source };
        let (read, write) = UnixStream::from_std(socket).map_err(failed)?.into_split();
        let mut connection = Connection::start(address, options, read, write);
        let versions = connection.fetch_versions(options.software).await;
        connection.versions = versions.map_err(|error| failed(io::Error::other(error)))?;
        Ok(connection)
    }

    /// Logs in, and has the writer task repeat that before the session expires.
    async fn log_in(&self, sasl: &Sasl) -> Result<(), ConnectError> {
        let refused = |reason| refused_login(&self.address, reason);
        let known = self.versions.iter().find(|api| api.api_key == ApiKey::SASL_AUTHENTICATE.0);
        let max_version = known.map(|api| api.max_version);
        let mut login = LoginExchange::new(sasl, &self.client_id, max_version).await.map_err(refused)?;
        loop {
            let EncodedRequest { api, version, correlation_id, frame } = login.request();
            let response = self.call_encoded(api, version, (correlation_id, frame), Duration::ZERO).await;
            let response = response.map_err(|error| match error {
                CallError::Connect(error) => error,
                // The broker may have stopped in this moment.
                error => {
                    ConnectError::Io { address: self.address.clone(), source: io::Error::other(error.to_string()) }
                }
            })?;
            if let LoginProgress::Done(lifetime) = login.receive(&response).map_err(refused)? {
                let Some(lifetime) = lifetime else { return Ok(()) };
                let (sasl, client_id, address) = (sasl.clone(), self.client_id.clone(), self.address.clone());
                let renewal =
                    Reauthentication { sasl, client_id, max_version, address, due: Some(Instant::now() + lifetime) };
                // Fails when the connection has ended, which the next call finds.
                let _ = self.requests.send(WriterCommand::Renew(renewal)).await;
                return Ok(());
            }
        }
    }

    /// Opens the socket to a broker and starts the tasks that read and write it. Plain and encrypted connections differ
    /// only here.
    async fn connect(address: &Address, options: &ConnectOptions) -> Result<Connection, ConnectError> {
        let stream = connect(address).await?;
        let Some(tls) = &options.protection.tls else {
            let (read, write) = stream.into_split();
            return Ok(Connection::start(address, options, read, write));
        };
        let encrypted = tls.encrypt(&address.host, stream).await;
        let stream = encrypted.map_err(|source| ConnectError::Io { address: address.clone(), source })?;
        let (read, write) = tokio::io::split(stream);
        Ok(Connection::start(address, options, read, write))
    }

    fn start(
        address: &Address,
        options: &ConnectOptions,
        read: impl AsyncRead + Unpin + Send + 'static,
        write: impl AsyncWrite + Unpin + Send + 'static,
    ) -> Connection {
        let (requests, outgoing) = mpsc::channel(QUEUE_LEN);
        let (awaiting, awaited) = mpsc::channel(QUEUE_LEN);
        let (max_bytes, tls) = (options.max_response_bytes, options.protection.tls.clone());
        let reader = ResponseReader { address: address.clone(), max_bytes, tls, frames: FrameReader::new(read) };
        let reads = Arc::clone(&reader.frames.reads);
        let tasks = [
            tokio::spawn(write_requests(write, outgoing, awaiting)).abort_handle(),
            tokio::spawn(reader.read_responses(awaited)).abort_handle(),
        ];
        Connection {
            address: address.clone(),
            client_id: options.client_id.clone(),
            request_timeout: options.request_timeout,
            versions: Vec::new(),
            next_correlation_id: AtomicI32::new(0),
            requests,
            tasks,
            has_failed: AtomicBool::new(false),
            reads,
            is_patient: false,
        }
    }

    /// Lets calls time out only if no byte arrives for their timeout. On a slow line, a large response would otherwise
    /// be requested again and again.
    pub fn wait_for_slow_responses(&mut self) {
        self.is_patient = true;
    }

    /// Returns a function whose result grows whenever bytes arrive.
    pub fn read_count(&self) -> impl Fn() -> u64 + use<> {
        let reads = Arc::clone(&self.reads);
        move || reads.load(Ordering::Relaxed)
    }

    /// Returns whether further requests can be sent on the connection.
    pub fn is_open(&self) -> bool {
        !self.has_failed.load(Ordering::Relaxed) && !self.requests.is_closed()
    }

    /// Waits until the connection has ended, for whatever reason.
    pub async fn closed(&self) {
        self.requests.closed().await;
    }

    /// Returns the address to which the connection was opened.
    pub fn address(&self) -> &Address {
        &self.address
    }

    /// Returns the APIs that the broker supports, with their versions.
    pub fn versions(&self) -> &[ApiVersion] {
        &self.versions
    }

    /// Returns the highest version of the request `R` that both the broker and this client support, at most `ceiling`.
    ///
    /// # Errors
    /// The broker and this client have no version in common.
    pub fn version_of<R: Api>(&self, ceiling: i16) -> Result<i16, CallError> {
        let ours = Versions { min: R::VERSIONS.min, max: R::VERSIONS.max.min(ceiling) };
        let theirs = self.versions.iter().find(|theirs| theirs.api_key == R::API_KEY.0);
        let common = theirs
            .map(|theirs| ours.max.min(theirs.max_version))
            .filter(|&version| theirs.is_some_and(|theirs| version >= theirs.min_version) && version >= ours.min);
        common.ok_or_else(|| CallError::Unsupported { address: self.address.clone(), api: R::API_KEY, ours })
    }

    /// Sends a request in the highest version that both the broker and this client support, and waits for the response.
    ///
    /// # Errors
    /// The versions do not match, the connection has ended, or the response is missing after the request timeout, which
    /// closes the connection.
    pub async fn call<'q, Q: Request + Message<'q>>(&self, request: &Q) -> Result<ResponseFrame, CallError> {
        self.call_up_to(i16::MAX, request, Duration::ZERO).await
    }

    /// Sends a request in the highest version up to `ceiling` that both the broker and this client support, and waits
    /// for the response. `extra_time` is the time for which the request itself allows the broker to wait; it is added
    /// to the timeout.
    ///
    /// # Errors
    /// Those of [`Connection::call`].
    pub async fn call_up_to<'q, Q: Request + Message<'q>>(
        &self,
        ceiling: i16,
        request: &Q,
        extra_time: Duration,
    ) -> Result<ResponseFrame, CallError> {
        self.call_in(self.version_of::<Q>(ceiling)?, request, extra_time).await
    }

    /// Sends a request in exactly this version, and waits for the response. `extra_time` is the time for which the
    /// request itself allows the broker to wait; it is added to the timeout.
    ///
    /// # Errors
    /// Those of [`Connection::call`]. A broker that does not support the version closes the connection.
    ///
    /// # Panics
    /// If the request does not have this version.
    pub async fn call_in<'q, Q: Request + Message<'q>>(
        &self,
        version: i16,
        request: &Q,
        extra_time: Duration,
    ) -> Result<ResponseFrame, CallError> {
        self.call_encoded(Q::API_KEY, version, self.encode(version, request), extra_time).await
    }

    /// Sends a request like [`Connection::call_in`], with the end of the metadata log that this process has `seen` at
    /// the broker's controller. The controller then refuses the request if it comes too late.
    ///
    /// # Errors
    /// Fails like [`Connection::call`]. A refusal of a late request is a response, not an error.
    pub async fn call_after<'q, Q: Request + Message<'q>>(
        &self,
        seen: i64,
        version: i16,
        request: &Q,
    ) -> Result<ResponseFrame, CallError> {
        let correlation_id = self.next_correlation_id();
        let client_id = Some(Text::from(self.client_id.as_str()));
        let header = RequestHeader { api_key: Q::API_KEY.0, api_version: version, correlation_id, client_id };
        let mut frame = Vec::with_capacity(USUAL_REQUEST_BYTES);
        wire::encode_request_after(&mut frame, &header, seen, request);
        self.call_encoded(Q::API_KEY, version, (correlation_id, frame), Duration::ZERO).await
    }

    /// Sends a request whose body is encoded already, such as one that is forwarded for a client, and waits for the
    /// response.
    ///
    /// # Errors
    /// Those of [`Connection::call`]. A broker that does not support the version closes the connection.
    pub async fn call_raw(&self, api: ApiKey, version: i16, body: &[u8]) -> Result<ResponseFrame, CallError> {
        let correlation_id = self.next_correlation_id();
        let client_id = Some(Text::from(self.client_id.as_str()));
        let header = RequestHeader { api_key: api.0, api_version: version, correlation_id, client_id };
        let mut frame = Vec::new();
        wire::encode_raw_request(&mut frame, &header, body);
        self.call_encoded(api, version, (correlation_id, frame), Duration::ZERO).await
    }

    /// Sends a request that brokers do not list among their API versions, in its first version.
    ///
    /// # Errors
    /// Those of [`Connection::call`].
    pub async fn call_unlisted<'q, Q: Request + Message<'q>>(&self, request: &Q) -> Result<ResponseFrame, CallError> {
        self.call_unlisted_patiently(request, Duration::ZERO).await
    }

    /// Sends a request like [`Connection::call_unlisted`], whose timeout is longer by `extra_time`.
    ///
    /// # Errors
    /// Those of [`Connection::call`].
    pub async fn call_unlisted_patiently<'q, Q: Request + Message<'q>>(
        &self,
        request: &Q,
        extra_time: Duration,
    ) -> Result<ResponseFrame, CallError> {
        self.call_in(Q::VERSIONS.min, request, extra_time).await
    }

    /// Hands a request to the writer task, in the highest version up to `ceiling` that both the broker and this client
    /// support. Requests leave in the order of these calls. `extra_time` is the time for which the request itself
    /// allows the broker to wait; it is added to the timeout.
    ///
    /// # Errors
    /// The versions do not match, or the connection has ended.
    pub async fn submit<'q, Q: Request + Message<'q>>(
        self: &Arc<Self>,
        ceiling: i16,
        request: &Q,
        extra_time: Duration,
    ) -> Result<PendingResponse, CallError> {
        let version = self.version_of::<Q>(ceiling)?;
        let (correlation_id, frame) = self.encode(version, request);
        let (answer, answered) = oneshot::channel();
        let sent = OutgoingRequest { frame, correlation_id, completion: RequestCompletionEvent::Response(answer) };
        let (api, begun, after) = (Q::API_KEY, Instant::now(), self.request_timeout + extra_time);
        match timeout(after, self.requests.send(WriterCommand::Send(sent))).await {
            Ok(Ok(())) => Ok(PendingResponse { connection: Arc::clone(self), answered, api, version, begun, after }),
            _ => {
                self.close();
                Err(CallError::Closed { address: self.address.clone(), api })
            }
        }
    }

    /// Sends a request that has no response. Returns when the system has taken its bytes.
    ///
    /// # Errors
    /// Those of [`Connection::call`].
    pub async fn send_without_response<'q, Q: Request + Message<'q>>(
        &self,
        ceiling: i16,
        request: &Q,
    ) -> Result<(), CallError> {
        let version = self.version_of::<Q>(ceiling)?;
        let (correlation_id, frame) = self.encode(version, request);
        let (written, done) = oneshot::channel();
        let sent = OutgoingRequest { frame, correlation_id, completion: RequestCompletionEvent::Written(written) };
        self.exchange(Q::API_KEY, sent, done, Duration::ZERO).await
    }

    fn next_correlation_id(&self) -> i32 {
        self.next_correlation_id.fetch_add(1, Ordering::Relaxed)
    }

    fn encode<'q, Q: Request + Message<'q>>(&self, version: i16, request: &Q) -> (i32, Vec<u8>) {
        let correlation_id = self.next_correlation_id();
        let mut frame = Vec::with_capacity(USUAL_REQUEST_BYTES);
        wire::encode_request(&mut frame, correlation_id, Some(&self.client_id), version, request);
        (correlation_id, frame)
    }

    async fn exchange<T>(
        &self,
        api: ApiKey,
        sent: OutgoingRequest,
        completion: oneshot::Receiver<T>,
        extra_time: Duration,
    ) -> Result<T, CallError> {
        let closed = || self.failed_with(CallError::Closed { address: self.address.clone(), api });
        let after = self.request_timeout + extra_time;
        let mut exchange = pin!(async {
            self.requests.send(WriterCommand::Send(sent)).await.map_err(|_| closed())?;
            completion.await.map_err(|_| closed())
        });
        loop {
            let reads = self.reads.load(Ordering::Relaxed);
            if let Ok(completed) = timeout(after, &mut exchange).await {
                return completed;
            }
            if !self.is_patient || self.reads.load(Ordering::Relaxed) == reads {
                // Responses come in order, so none can follow one that does not come.
                self.close();
                return Err(CallError::TimedOut { address: self.address.clone(), api, after });
            }
        }
    }

    /// Records that the connection has failed with `error`, so that no later call uses it. Earlier ones may still get
    /// responses.
    fn failed_with(&self, error: CallError) -> CallError {
        self.has_failed.store(true, Ordering::Relaxed);
        error
    }

    /// Ends the connection at once. Calls without a response fail.
    pub(super) fn close(&self) {
        self.has_failed.store(true, Ordering::Relaxed);
        self.tasks.iter().for_each(AbortHandle::abort);
    }

    /// Requests the API versions of the broker. A broker that does not know this version of the request responds in
    /// version 0 and names the versions that it knows (KIP-511).
    async fn fetch_versions(&self, software: &str) -> Result<Vec<ApiVersion>, CallError> {
        let request = ApiVersionsRequest {
            client_software_name: software.into(),
            client_software_version: env!("CARGO_PKG_VERSION").into(),
            ..Default::default()
        };
        // Version 5 only adds the expected cluster and node, and costs a second request with brokers that lack it.
        let mut version = 4;
        loop {
            let mut answer = self.call_in(version, &request, Duration::ZERO).await?;
            // In all versions the error code follows the correlation id.
            let refused = answer.frame.get(4..6) == Some(&ErrorCode::UNSUPPORTED_VERSION.0.to_be_bytes());
            answer.version = if refused { 0 } else { version };
            let versions = answer.read::<ApiVersionsResponse<'_>>()?.api_keys.to_vec();
            if !refused || version == 0 {
                return Ok(versions);
            }
            let own = versions.iter().find(|api| api.api_key == ApiKey::API_VERSIONS.0);
            // Always lower than the last attempt, so the loop ends whatever the broker names.
            version = own.map_or(0, |own| own.max_version.clamp(0, version - 1));
        }
    }

    /// Hands an encoded request to the writer task and waits for the response.
    async fn call_encoded(
        &self,
        api: ApiKey,
        version: i16,
        (correlation_id, frame): (i32, Vec<u8>),
        extra_time: Duration,
    ) -> Result<ResponseFrame, CallError> {
        let (answer, answered) = oneshot::channel();
        let sent = OutgoingRequest { frame, correlation_id, completion: RequestCompletionEvent::Response(answer) };
        let frame = self.exchange(api, sent, answered, extra_time).await?.map_err(|error| self.failed_with(error))?;
        Ok(ResponseFrame { frame, api, version, address: self.address.clone() })
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.close();
    }
}

async fn connect(address: &Address) -> Result<TcpStream, ConnectError> {
    let (host, port) = (address.host.as_str(), address.port);
    let unknown = |source| ConnectError::UnknownHost { address: address.clone(), source };
    let resolved: Vec<_> = lookup_host((host, port)).await.map_err(unknown)?.collect();
    let stream = TcpStream::connect(&*resolved).await.map_err(|source| match source.kind() {
        io::ErrorKind::ConnectionRefused => ConnectError::NobodyListens { address: address.clone() },
        _ => ConnectError::Io { address: address.clone(), source },
    })?;
    stream.set_nodelay(true).map_err(|source| ConnectError::Io { address: address.clone(), source })?;
    Ok(stream)
}

/// Returns the error for a server that did not answer the first request of a connection properly. A server whose
/// listener is encrypted closes a plain connection, or sends a TLS alert, whose first bytes read as a size of 352 MB.
fn refused_at_start(address: &Address, error: CallError, tls: Option<&Tls>) -> ConnectError {
    let address = address.clone();
    match (error, tls) {
        (CallError::TimedOut { after, .. }, _) => ConnectError::TimedOut { address, after },
        (CallError::Connect(error), _) => error,
        (CallError::Closed { .. }, Some(tls)) => ConnectError::Io { address, source: tls.closed_after_handshake() },
        (CallError::TooLarge { size, .. }, None) if size >> 16 == TLS_ALERT => {
            let reason = "the port is encrypted, so connect with TLS (`--tls`)".to_owned();
            ConnectError::NotABroker { address, reason }
        }
        (error @ CallError::Closed { .. }, None) => {
            let advice = "if the port is encrypted, connect with TLS (`--tls`)";
            let reason = format!("{error}; it may have just stopped, or not be a Kafka broker; {advice}");
            ConnectError::NotABroker { address, reason }
        }
        (error, _) => {
            let reason = format!("{error}; it is not a Kafka broker, or expects TLS or SASL");
            ConnectError::NotABroker { address, reason }
        }
    }
}

fn refused_login(address: &Address, reason: LoginError) -> ConnectError {
    ConnectError::Io { address: address.clone(), source: io::Error::new(io::ErrorKind::PermissionDenied, reason) }
}

async fn write_requests(
    mut write: impl AsyncWrite + Unpin,
    mut outgoing: mpsc::Receiver<WriterCommand>,
    awaiting: mpsc::Sender<AwaitedResponse>,
) {
    let mut renewal: Option<Reauthentication> = None;
    loop {
        let next = tokio::select! {
            next = outgoing.recv() => next,
            // The reader task has ended, so no response can come.
            () = awaiting.closed() => None,
        };
        let OutgoingRequest { frame, correlation_id, completion } = match next {
            Some(WriterCommand::Send(request)) => request,
            Some(WriterCommand::Renew(next)) => {
                renewal = Some(next);
                continue;
            }
            None => return,
        };
        // Only before a request: the broker checks the expiry of a session when a request comes (KIP-368).
        if let Some(renewal) = renewal.as_mut().filter(|renewal| renewal.is_due())
            && let Err(reason) = renewal.log_in(&mut write, &awaiting).await
        {
            let (address, reason) = (&renewal.address, reason.to_string());
            tracing::warn!(%address, reason, "the connection ends, because the client can't log in again");
            return;
        }
        let written = match completion {
            RequestCompletionEvent::Response(answer) => {
                // Before the write, so that the reader knows of the request when its response comes.
                if awaiting.send(AwaitedResponse { correlation_id, answer }).await.is_err() {
                    return;
                }
                None
            }
            RequestCompletionEvent::Written(written) => Some(written),
        };
        // An encrypted stream may keep the last bytes until it is flushed.
        if write.write_all(&frame).await.is_err() || write.flush().await.is_err() {
            return;
        }
        // The caller may have stopped waiting.
        written.map(|written| written.send(()));
    }
}

impl Reauthentication {
    fn is_due(&self) -> bool {
        self.due.is_some_and(|due| Instant::now() >= due)
    }

    /// Logs in again. The responses to earlier requests come first, and no other request is sent meanwhile.
    async fn log_in(
        &mut self,
        write: &mut (impl AsyncWrite + Unpin),
        awaiting: &mpsc::Sender<AwaitedResponse>,
    ) -> Result<(), LoginError> {
        let closed = || LoginError::new("the connection was closed");
        let mut login = LoginExchange::new(&self.sasl, &self.client_id, self.max_version).await?;
        loop {
            let EncodedRequest { api, version, correlation_id, frame } = login.request();
            let (answer, answered) = oneshot::channel();
            awaiting.send(AwaitedResponse { correlation_id, answer }).await.map_err(|_| closed())?;
            write.write_all(&frame).await.map_err(LoginError::new)?;
            write.flush().await.map_err(LoginError::new)?;
            let frame = answered.await.map_err(|_| closed())?.map_err(LoginError::new)?;
            let response = ResponseFrame { frame, api, version, address: self.address.clone() };
            if let LoginProgress::Done(lifetime) = login.receive(&response)? {
                self.due = lifetime.map(|lifetime| Instant::now() + lifetime);
                return Ok(());
            }
        }
    }
}

struct ResponseReader<R> {
    address: Address,
    max_bytes: usize,
    tls: Option<Tls>,
    frames: FrameReader<R>,
}

impl<R: AsyncRead + Unpin> ResponseReader<R> {
    async fn read_responses(mut self, mut awaited: mpsc::Receiver<AwaitedResponse>) {
        while let Some(frame) = self.next_frame().await.transpose() {
            // The writer task registers a request before it sends it. So a response without a registered request comes
            // from a broken peer.
            let Ok(next) = awaited.try_recv() else { return };
            let frame = frame.and_then(|frame| self.check_correlation_id(frame, next.correlation_id));
            // After an error the stream is out of step, and later responses cannot be matched.
            let ended = frame.is_err();
            // The caller may have stopped waiting.
            let _ = next.answer.send(frame);
            if ended {
                return;
            }
        }
    }

    fn check_correlation_id(&self, frame: Bytes, expected: i32) -> Result<Bytes, CallError> {
        match frame.first_chunk().map(|&id| i32::from_be_bytes(id)) {
            Some(got) if got == expected => Ok(frame),
            got => Err(CallError::OutOfStep { address: self.address.clone(), expected, got: got.unwrap_or(-1) }),
        }
    }

    /// Reads the next response frame and returns its bytes without the size field; `None` at the end of the connection.
    async fn next_frame(&mut self) -> Result<Option<Bytes>, CallError> {
        let size = match self.frames.size().await {
            Ok(size) => size,
            // With TLS 1.3 a server refuses the client's certificate only after the handshake.
            Err(error) => {
                let refusal = self.tls.as_ref().and_then(|tls| tls.explain(&error));
                let refused = |source| CallError::Connect(ConnectError::Io { address: self.address.clone(), source });
                return refusal.map_or(Ok(None), |source| Err(refused(source)));
            }
        };
        let accepted = usize::try_from(size).ok().filter(|&size| size <= self.max_bytes);
        let Some(len) = accepted else {
            return Err(CallError::TooLarge { address: self.address.clone(), size: size.into(), max: self.max_bytes });
        };
        Ok(self.frames.body(len).await.ok())
    }
}

#[cfg(test)]
mod tests;
