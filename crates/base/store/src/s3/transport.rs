//! Sends the requests of `object_store` through `net`, each with a deadline and a limit on the size of its response.

use std::collections::HashMap;
use std::io::Read as _;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, UNIX_EPOCH};
use std::{fmt, io};

use bytes::Bytes;
use host::Clock;
use http::request::Parts;
use http::{Request, Response, StatusCode, header};
use http_body::{Body, Frame};
use http_body_util::BodyExt as _;
use net::outgoing::{Tls, Url, WebBody, WebService};
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpResponseBody, HttpService,
};
use parking_lot::Mutex;

use super::refusal::refusal;
use crate::error::StoreError;
use crate::object::PIECE_BYTES;

/// The number of bytes for which a request gets one more time-out.
const BYTES_PER_TIMEOUT: u64 = 4 << 20;
/// The largest size of a response that is no object, such as a page of a listing.
const DOCUMENT_BYTES_MAX: u64 = 16 << 20;
/// The size of an error's description that a response may have in place of a small object.
const ERROR_BYTES_MAX: u64 = 64 << 10;

/// The largest accepted size of the requested object, as an extension of the request.
#[derive(Clone, Copy)]
pub struct ObjectBytesMax(pub u64);

/// The mark of a request for an object of which only the headers are read, as an extension of the request.
#[derive(Clone, Copy)]
pub struct OnlyHeaders;

/// The connections to a store and to the service for its credentials. Clones share the connections.
#[derive(Clone)]
pub struct Transport {
    ca_file: Option<String>,
    timeout: Duration,
    region: String,
    state: Arc<Mutex<TransportState>>,
}

#[derive(Default)]
struct TransportState {
    services: HashMap<String, Arc<WebService>>,
    skew_seconds: Option<u64>,
}

impl Transport {
    pub fn new(ca_file: Option<String>, timeout: Duration, region: String) -> Transport {
        Transport { ca_file, timeout, region, state: Arc::default() }
    }

    pub fn skew_seconds(&self) -> Option<u64> {
        self.state.lock().skew_seconds
    }

    fn send(&self, head: Parts, body: &[u8]) -> Result<HttpResponse, StoreError> {
        // Errors name only the server, because the query of a request for credentials has a token.
        let authority = head.uri.authority().map_or("", |authority| authority.as_str());
        let server = format!("{}://{authority}", head.uri.scheme_str().unwrap_or_default());
        let wanted = head.extensions.get::<ObjectBytesMax>().map(|max| max.0);
        let timeouts = 1 + wanted.unwrap_or(body.len() as u64) / BYTES_PER_TIMEOUT;
        let time_limit = self.timeout.saturating_mul(timeouts.try_into().unwrap_or(u32::MAX));
        let bytes_max = wanted.unwrap_or(DOCUMENT_BYTES_MAX).saturating_add(ERROR_BYTES_MAX);
        let response = self.service(&server)?.exchange(Request::from_parts(head.clone(), body), bytes_max, time_limit);
        let response = response.map_err(|error| explain(&server, &error, time_limit))?;
        let skew_seconds = skew_seconds(&response);
        self.state.lock().skew_seconds = skew_seconds;
        if response.status().is_success() && head.extensions.get::<OnlyHeaders>().is_some() {
            return Ok(response.map(|_| Vec::new().into()));
        }
        if response.status() == StatusCode::PARTIAL_CONTENT && head.headers.contains_key(header::RANGE) {
            return Ok(response.map(|body| HttpResponseBody::new(Pieces { body, server, time_limit })));
        }
        let ((parts, mut body), mut bytes) = (response.into_parts(), Vec::new());
        body.read_to_end(&mut bytes).map_err(|error| explain(&server, &error, time_limit))?;
        let response = Response::from_parts(parts, bytes);
        refusal(&head, &response, &self.region, skew_seconds).map_or(Ok(response.map(Into::into)), Err)
    }

    fn service(&self, server: &str) -> Result<Arc<WebService>, StoreError> {
        let mut state = self.state.lock();
        if let Some(service) = state.services.get(server) {
            return Ok(Arc::clone(service));
        }
        let url: Url = server.parse().map_err(|reason: &str| StoreError::Settings(reason.to_owned()))?;
        let read_tls = || Tls::read(|key| self.ca_file.clone().filter(|_| key == TRUSTSTORE));
        let tls = url.is_encrypted().then(read_tls).transpose().map_err(|error| tls_error(&error.to_string()))?;
        let service = WebService::new(url, tls, "*/*", self.timeout);
        let service = Arc::new(service.map_err(|error| StoreError::Settings(error.to_string()))?);
        state.services.insert(server.to_owned(), Arc::clone(&service));
        Ok(service)
    }
}

/// Kafka's key for the file with the trusted CAs.
const TRUSTSTORE: &str = "ssl.truststore.location";

/// Returns the error for a request to `server` that got no whole response.
fn explain(server: &str, error: &io::Error, time_limit: Duration) -> StoreError {
    match error.kind() {
        io::ErrorKind::FileTooLarge => StoreError::TooLarge,
        io::ErrorKind::TimedOut => StoreError::NoResponse(format!("{server} did not respond within {time_limit:?}")),
        io::ErrorKind::InvalidData if server.starts_with("https") => tls_error(&format!("{server}: {error}")),
        _ => StoreError::NoResponse(format!("no response from {server}: {error}")),
    }
}

/// Returns the error for a `text` of `net`, which names the settings for brokers.
fn tls_error(text: &str) -> StoreError {
    StoreError::Tls(text.replace(" (`--ca FILE`)", "").replace(TRUSTSTORE, "AWS_CA_BUNDLE"))
}

fn skew_seconds(response: &Response<WebBody>) -> Option<u64> {
    let date = httpdate::parse_http_date(response.headers().get(header::DATE)?.to_str().ok()?).ok()?;
    Some(date.duration_since(UNIX_EPOCH).ok()?.as_secs().abs_diff(Clock::real().now_ms().unsigned_abs() / 1_000))
}

fn as_http_error(error: StoreError) -> HttpError {
    HttpError::new(HttpErrorKind::Unknown, error)
}

/// The bytes of a range, as they arrive from `server`. Polling blocks.
struct Pieces {
    body: WebBody,
    server: String,
    time_limit: Duration,
}

impl Body for Pieces {
    type Data = Bytes;
    type Error = HttpError;

    fn poll_frame(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, HttpError>>> {
        let mut piece = Vec::with_capacity(PIECE_BYTES);
        Poll::Ready(match self.body.by_ref().take(PIECE_BYTES as u64).read_to_end(&mut piece) {
            Ok(0) => None,
            Ok(_) => Some(Ok(Frame::data(piece.into()))),
            Err(error) => Some(Err(as_http_error(explain(&self.server, &error, self.time_limit)))),
        })
    }
}

#[async_trait::async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let (head, body) = request.into_parts();
        let body = body.collect().await?.to_bytes();
        self.send(head, &body).map_err(as_http_error)
    }
}

impl HttpConnector for Transport {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

impl fmt::Debug for Transport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Transport").finish_non_exhaustive()
    }
}
