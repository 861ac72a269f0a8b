//! Sends requests to one of the compared brokers, each on a connection of its own, and reads the response or the reason
//! why there is none.

use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::{ApiKey, RequestHeader, RequestKind, ResponseHeader, ResponseKind};
use kafka_protocol::protocol::{Decodable, Encodable, StrBytes};

/// The result of a request for which the broker closed the connection without a response.
const CLOSED: &str = "closed";
/// The result of a request that got no response within [`PATIENCE`], while the connection stayed open.
const SILENT: &str = "silent";
/// The maximum time from a request to its response, and between the bytes of the response. After that, the result of
/// the request is `SILENT`.
const PATIENCE: Duration = Duration::from_secs(15);
/// The time for which the test waits at least, even if the request was sent long ago.
const GRACE: Duration = Duration::from_secs(1);

/// The result of a request to one of the compared brokers: a response, or the reason why there is none.
pub enum RequestOutcome {
    /// A decoded response, and the bytes that followed it in its frame, which should be none.
    Response(Box<ResponseKind>, Bytes),
    /// No response: the text is [`CLOSED`] if the broker closed the connection, and [`SILENT`] if it sent nothing in
    /// time.
    None(&'static str),
    /// The bytes of a response that cannot be decoded in the version of the request.
    Undecodable(Bytes),
}

/// Sends a request to the broker at `address` and returns the response. Panics without one.
pub fn call(address: &str, version: i16, request: &RequestKind) -> ResponseKind {
    match ask(address, key_of(request), version, request) {
        RequestOutcome::Response(response, _) => *response,
        RequestOutcome::None(why) => panic!("the connection is {why}, without a response to {request:?}"),
        RequestOutcome::Undecodable(bytes) => panic!("{bytes:?} is no response to {request:?}"),
    }
}

/// Sends a request on its own connection and waits for the result.
pub fn ask(address: &str, api: ApiKey, version: i16, request: &RequestKind) -> RequestOutcome {
    SentRequest::new(address, api, version, request).answer()
}

/// A request that was sent on its own connection, and whose response the test has not read yet. If the connection
/// failed, the value holds the reason.
pub struct SentRequest {
    stream: Result<TcpStream, &'static str>,
    sent: Instant,
    api: ApiKey,
    schema: i16,
}

impl SentRequest {
    /// Opens a connection to the broker at `address` and sends a request in the given version, without waiting for the
    /// response.
    pub fn new(address: &str, api: ApiKey, version: i16, request: &RequestKind) -> SentRequest {
        let schema = schema(api, version);
        let mut frame = header(api as i16, version, api.request_header_version(schema));
        request.encode(&mut frame, schema).unwrap_or_else(|error| panic!("{api:?} {version}: {error}: {request:?}"));
        SentRequest { stream: send(address, &frame), sent: Instant::now(), api, schema }
    }

    /// Waits for the response to the request, and decodes it.
    pub fn answer(self) -> RequestOutcome {
        let patience = PATIENCE.saturating_sub(self.sent.elapsed()).max(GRACE);
        let mut answer = match self.stream.and_then(|stream| receive(stream, patience)) {
            Ok(answer) => answer,
            Err(why) => return RequestOutcome::None(why),
        };
        let whole = answer.clone();
        let header = ResponseHeader::decode(&mut answer, self.api.response_header_version(self.schema));
        match header.and_then(|_| ResponseKind::decode(self.api, &mut answer, self.schema)) {
            Ok(response) => RequestOutcome::Response(Box::new(response), answer),
            Err(_) => RequestOutcome::Undecodable(whole),
        }
    }
}

/// Sends `payload` as a frame on a new connection to the broker at `address`. Returns the response without its size, or
/// [`CLOSED`] or [`SILENT`] if there is none.
pub fn exchange(address: &str, payload: &[u8]) -> Result<Bytes, &'static str> {
    send(address, payload).and_then(|stream| receive(stream, PATIENCE))
}

fn send(address: &str, payload: &[u8]) -> Result<TcpStream, &'static str> {
    let mut stream = TcpStream::connect(address).unwrap();
    stream.set_nodelay(true).unwrap();
    let size = u32::try_from(payload.len()).unwrap().to_be_bytes();
    stream.write_all(&[&size, payload].concat()).map_err(|_| CLOSED)?;
    Ok(stream)
}

fn receive(mut stream: TcpStream, patience: Duration) -> Result<Bytes, &'static str> {
    stream.set_read_timeout(Some(patience)).unwrap();
    let mut size = [0; 4];
    fill(&mut stream, &mut size)?;
    let mut answer = vec![0; usize::try_from(i32::from_be_bytes(size)).unwrap()];
    fill(&mut stream, &mut answer)?;
    Ok(answer.into())
}

/// Returns the encoded header of a request to the API `api` in `version`, with the correlation id 7. `header_version`
/// is the version of the header's own format.
pub fn header(api: i16, version: i16, header_version: i16) -> BytesMut {
    let header = RequestHeader::default()
        .with_request_api_key(api)
        .with_request_api_version(version)
        .with_correlation_id(7)
        .with_client_id(Some(StrBytes::from_static_str("words")));
    let mut frame = BytesMut::new();
    header.encode(&mut frame, header_version).unwrap();
    frame
}

/// Returns the API key of a request.
pub fn key_of(request: &RequestKind) -> ApiKey {
    let text = format!("{request:?}");
    let name = text.split(['(', ' ']).next().expect("a first word");
    (0..=100).filter_map(|key| ApiKey::try_from(key).ok()).find(|key| format!("{key:?}") == name).expect("a known API")
}

/// Returns the version that the crate `kafka_protocol` must use to encode a request in `version`. The crate lacks the
/// last versions of a few messages, whose fields are those of the version before.
fn schema(api: ApiKey, version: i16) -> i16 {
    let valid = api.valid_versions();
    version.clamp(valid.min, valid.max)
}

fn fill(stream: &mut TcpStream, buffer: &mut [u8]) -> Result<(), &'static str> {
    stream.read_exact(buffer).map_err(|error| match error.kind() {
        ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset => CLOSED,
        ErrorKind::WouldBlock => SILENT,
        _ => panic!("neither a response nor a closed connection: {error}"),
    })
}
