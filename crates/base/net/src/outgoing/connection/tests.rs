use tokio::io::AsyncReadExt as _;
use tokio::net::TcpListener;
use wire::messages::metadata::{MetadataRequest, MetadataResponse};

use super::*;
use crate::outgoing::ClientSecurity;

mod tls_handshakes;

/// Returns the settings of a connection without TLS.
fn options() -> ConnectOptions {
    ConnectOptions {
        client_id: "test".to_owned(),
        software: "ottla-rust",
        connect_timeout: Duration::from_secs(10),
        request_timeout: Duration::from_secs(30),
        max_response_bytes: 256 << 20,
        protection: ClientSecurity::default(),
    }
}

/// Returns a connection that is ready for requests, and the server's end of it, on which the test plays the broker.
async fn connected(options: &ConnectOptions) -> (Connection, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = Address { host: "127.0.0.1".to_owned(), port: listener.local_addr().unwrap().port() };
    let accept = async {
        let (mut stream, _) = listener.accept().await.unwrap();
        let id = request(&mut stream).await;
        answer(&mut stream, id, &versions()).await;
        stream
    };
    let (connection, stream) = tokio::join!(Connection::open(&address, options), accept);
    (connection.unwrap(), stream)
}

/// Reads the next request from the client and returns its correlation id.
async fn request(stream: &mut (impl AsyncRead + Unpin)) -> i32 {
    let mut frame = vec![0; usize::try_from(stream.read_i32().await.unwrap()).unwrap()];
    stream.read_exact(&mut frame).await.unwrap();
    i32::from_be_bytes(frame[4..8].try_into().unwrap())
}

/// Returns the body of an ApiVersions response of version 4 that lists only Metadata, in version 0.
fn versions() -> Vec<u8> {
    let mut body = vec![0, 0, 2];
    body.extend([0, 3, 0, 0, 0, 0, 0]);
    body.extend([0; 5]);
    body
}

async fn answer(stream: &mut (impl AsyncWrite + Unpin), correlation_id: i32, body: &[u8]) {
    let size = i32::try_from(body.len() + 4).unwrap();
    let frame = [&size.to_be_bytes(), &correlation_id.to_be_bytes()[..], body].concat();
    stream.write_all(&frame).await.unwrap();
}

/// Returns a Metadata response of version 0 with one broker of this id.
fn metadata(broker: i32) -> Vec<u8> {
    let mut body = vec![0, 0, 0, 1];
    body.extend(broker.to_be_bytes());
    body.extend([0, 1, b'h', 0, 0, 0, 1, 0, 0, 0, 0]);
    body
}

fn broker_of(answer: &ResponseFrame) -> i32 {
    answer.read::<MetadataResponse<'_>>().unwrap().brokers.iter().next().unwrap().node_id
}

#[tokio::test]
async fn requests_are_pipelined_and_each_call_gets_its_response() {
    let (connection, mut stream) = connected(&options()).await;
    let serve = async {
        let ids = [request(&mut stream).await, request(&mut stream).await];
        for id in ids {
            answer(&mut stream, id, &metadata(100 + id)).await;
        }
        ids
    };
    let all = MetadataRequest::default();
    let (first, second, ids) = tokio::join!(connection.call(&all), connection.call(&all), serve);
    assert_eq!([broker_of(&first.unwrap()), broker_of(&second.unwrap())], ids.map(|id| 100 + id));
}

#[tokio::test]
async fn a_response_to_another_request_ends_the_connection() {
    let (connection, mut stream) = connected(&options()).await;
    let serve = async {
        let id = request(&mut stream).await;
        answer(&mut stream, id + 1, &metadata(1)).await;
    };
    let all = MetadataRequest::default();
    let (called, ()) = tokio::join!(connection.call(&all), serve);
    assert!(matches!(called, Err(CallError::OutOfStep { .. })));
    connection.closed().await;
    assert!(matches!(connection.call(&all).await, Err(CallError::Closed { .. })));
}

#[tokio::test]
async fn a_response_that_is_too_large_is_refused_before_it_is_read() {
    let options = ConnectOptions { max_response_bytes: 1_000, ..options() };
    let (connection, mut stream) = connected(&options).await;
    let serve = async {
        request(&mut stream).await;
        stream.write_all(&1_001_i32.to_be_bytes()).await.unwrap();
    };
    let all = MetadataRequest::default();
    let (called, ()) = tokio::join!(connection.call(&all), serve);
    assert!(matches!(called, Err(CallError::TooLarge { size: 1_001, max: 1_000, .. })));
}

#[tokio::test]
async fn a_lost_connection_is_noticed_without_a_request() {
    let (connection, stream) = connected(&options()).await;
    assert!(connection.is_open());
    drop(stream);
    connection.closed().await;
    assert!(!connection.is_open());
}

#[tokio::test]
async fn the_error_for_an_unsupported_version_names_it() {
    let (connection, _stream) = connected(&options()).await;
    let unsupported = connection.version_of::<ApiVersionsRequest<'_>>(i16::MAX).unwrap_err().to_string();
    assert!(unsupported.contains("ApiVersions"), "{unsupported}");
    assert_eq!(connection.version_of::<MetadataRequest<'_>>(i16::MAX).unwrap(), 0);
}

#[tokio::test]
async fn a_broker_that_does_not_respond_is_a_timeout() {
    let options = ConnectOptions { request_timeout: Duration::from_millis(50), ..options() };
    let (connection, _stream) = connected(&options).await;
    let called = connection.call(&MetadataRequest::default()).await;
    assert!(matches!(called, Err(CallError::TimedOut { .. })));
    connection.closed().await;
}

#[tokio::test]
async fn a_patient_call_times_out_only_when_its_response_stops() {
    let call = async |missing: usize| {
        let (mut connection, mut stream) = connected(&options()).await;
        connection.request_timeout = Duration::from_secs(2);
        connection.wait_for_slow_responses();
        let slow_line = async {
            let mut response = Vec::new();
            answer(&mut response, request(&mut stream).await, &metadata(1)).await;
            let mut ticks = tokio::time::interval(Duration::from_secs(3) / response.len() as u32);
            for byte in &response[..response.len() - missing] {
                ticks.tick().await;
                stream.write_all(&[*byte]).await.unwrap();
            }
        };
        let request = MetadataRequest::default();
        tokio::join!(connection.call(&request), slow_line).0.map(drop)
    };
    let called = tokio::join!(call(0), call(1));
    assert!(matches!(called, (Ok(()), Err(CallError::TimedOut { .. }))), "{called:?}");
}

#[tokio::test]
async fn the_error_for_a_closed_port_says_what_to_do() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address: Address = listener.local_addr().unwrap().to_string().parse().unwrap();
    drop(listener);
    let error = Connection::open(&address, &options()).await.err().unwrap().to_string();
    assert!(error.starts_with(&format!("nobody listens at {address}: start a broker there")), "{error}");
    assert!(error.ends_with("correct its advertised.listeners"), "{error}");
}

#[tokio::test]
async fn a_server_that_is_no_broker_is_reported() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address: Address = listener.local_addr().unwrap().to_string().parse().unwrap();
    let serve = async {
        let (mut stream, _) = listener.accept().await.unwrap();
        stream.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n").await.unwrap();
        stream
    };
    let options = options();
    let (opened, _stream) = tokio::join!(Connection::open(&address, &options), serve);
    assert!(matches!(opened, Err(ConnectError::NotABroker { .. })));
}

#[tokio::test]
async fn abandoning_an_old_request_ends_the_connection() {
    let (connection, _stream) = connected(&options()).await;
    let connection = Arc::new(connection);
    let all = MetadataRequest::default();
    connection.submit(i16::MAX, &all, Duration::ZERO).await.unwrap().abandon(Duration::from_secs(60));
    assert!(connection.is_open(), "the response may still come");
    connection.submit(i16::MAX, &all, Duration::ZERO).await.unwrap().abandon(Duration::ZERO);
    connection.closed().await;
}
