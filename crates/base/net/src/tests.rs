//! Tests over real sockets: blocking clients, and a service that handles a few one-letter commands.

#![expect(clippy::disallowed_types, reason = "the clients of these tests are plain blocking ones")]

mod deadlines;
mod framing;
mod joining;
mod lanes;
mod memory_budget;
mod node_links;
mod responses;
mod server_lifecycle;
mod tls_listener;

use std::future::Future;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use host::{Disk, FileSlice, OpenMode};
use parking_lot::Mutex;
use testkit::Random;
use tokio::time::Instant;

use crate::wake::Wake;
use crate::{
    Config, ConnectedClient, ConnectionLimits, DeferredResponse, EventLoopStats, Frames, Lane, Outbox, PendingResponse,
    RequestHandlingResult, Server, Service, bind,
};

/// The time after which a test fails that waits for an event.
const TIMEOUT: Duration = Duration::from_secs(20);

/// A service for tests, whose request frames begin with a command letter. Its responses are frames too.
///
/// `e`: echo. `n`: no response. `c`: close. `w`: echo after the gate opens. `o`: open the gate, then echo. `f`: a list
/// of (position, length); the response has these bytes of the file, each range between `<` and `>`. `0` to `9`: echo
/// in the lane with that number. `b`: block the event loop until the gate opens, then echo. `j`: block the event
/// loop until the gate releases it, then act as `w`, which one further `w` may join in each read.
#[derive(Default)]
struct TestService {
    gate: Arc<ResponseGate>,
    file: Option<Arc<host::File>>,
    limits: Arc<ConnectionLimits>,
}

impl Service for TestService {
    /// The lane of the connection, and whether requests may join its parked one.
    type Session = (Lane, bool);

    fn connection_limits(&self) -> Arc<ConnectionLimits> {
        Arc::clone(&self.limits)
    }

    fn connect(&self, _: ConnectedClient) -> Self::Session {
        (Lane::COMMON, false)
    }

    fn lane(&self, (lane, _): &Self::Session) -> Lane {
        *lane
    }

    fn turn(
        &self,
        (lane, may_join): &mut Self::Session,
        frames: &mut Frames<'_>,
        outbox: &mut Outbox,
    ) -> RequestHandlingResult {
        while let Some(frame) = frames.peek() {
            if let Some(wanted) = char::from(frame[0]).to_digit(10).map(Lane).filter(|wanted| wanted != lane) {
                *lane = wanted;
                return RequestHandlingResult::Move;
            }
            frames.next();
            *may_join = frame[0] == b'j';
            match frame[0] {
                b'e' | b'0'..=b'9' => echo(outbox, frame),
                b'b' => {
                    self.gate.waiting.fetch_add(1, Ordering::SeqCst);
                    until(|| self.gate.state.lock().0);
                    echo(outbox, frame);
                }
                b'f' => self.send_file(frame, outbox),
                b'n' => {}
                b'c' => return RequestHandlingResult::Close("the client wants it".into()),
                b'w' => return RequestHandlingResult::Parked(Box::pin(self.gate.wait(frame.to_vec()))),
                b'j' => {
                    self.gate.held.store(true, Ordering::SeqCst);
                    until(|| !self.gate.held.load(Ordering::SeqCst));
                    return RequestHandlingResult::Parked(Box::pin(self.gate.wait(frame.to_vec())));
                }
                b'o' => {
                    self.gate.open();
                    echo(outbox, frame);
                }
                other => return RequestHandlingResult::Close(format!("unknown command {other}").into()),
            }
        }
        RequestHandlingResult::Done
    }

    fn may_join(&self, (_, may_join): &Self::Session) -> bool {
        *may_join
    }

    fn join(&self, _: &mut Self::Session, frames: &mut Frames<'_>) -> Option<PendingResponse> {
        let frame = frames.peek().filter(|frame| matches!(frame[0], b'w' | b'c'))?;
        frames.next();
        let response: PendingResponse = match frame[0] {
            b'c' => Box::pin(async { DeferredResponse::Close("the client wants it".into()) }),
            _ => Box::pin(self.gate.wait(frame.to_vec())),
        };
        Some(response)
    }
}

fn echo(outbox: &mut Outbox, frame: &[u8]) {
    outbox.push(
        |out, _| {
            out.extend((frame.len() as u32).to_be_bytes());
            out.extend(frame);
        },
        [],
    );
}

impl TestService {
    fn send_file(&self, frame: &[u8], outbox: &mut Outbox) {
        let number = |bytes: &[u8]| u32::from_be_bytes(bytes.try_into().unwrap());
        let ranges =
            frame[8..].as_chunks::<8>().0.iter().map(|c| (number(&c[..4]), number(&c[4..]))).collect::<Vec<_>>();
        let file = self.file.as_ref().expect("the test has a file");
        let total: u32 = ranges.iter().map(|(_, len)| len + 2).sum();
        outbox.push(
            |out, cuts| {
                out.extend(total.to_be_bytes());
                for &(_, len) in &ranges {
                    out.push(b'<');
                    cuts.push(wire::RecordsHole { at: out.len(), len: len as usize });
                    out.push(b'>');
                }
            },
            ranges.iter().map(|&(at, len)| FileSlice { file: Arc::clone(file), position: u64::from(at), len }),
        );
    }
}

/// An event that parked requests of a test wait for. The command `o` triggers it.
#[derive(Default)]
struct ResponseGate {
    /// `true` once the gate is open, and the wakers of the requests that wait for it.
    state: Mutex<(bool, Vec<Wake>)>,
    /// The number of requests that have waited for the gate so far.
    waiting: AtomicUsize,
    /// The number of requests for the gate that have ended, with or without a response.
    dropped: AtomicUsize,
    /// `true` while the command `j` blocks the event loop.
    held: AtomicBool,
}

/// The future response to a request that waits for the gate: an echo of its frame.
struct GatedEcho {
    gate: Arc<ResponseGate>,
    frame: Vec<u8>,
    is_counted: bool,
}

impl ResponseGate {
    fn wait(self: &Arc<ResponseGate>, frame: Vec<u8>) -> GatedEcho {
        GatedEcho { gate: Arc::clone(self), frame, is_counted: false }
    }

    fn open(&self) {
        let mut state = self.state.lock();
        state.0 = true;
        state.1.drain(..).for_each(Wake::wake);
    }
}

impl Future for GatedEcho {
    type Output = DeferredResponse;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<DeferredResponse> {
        let gate = Arc::clone(&self.gate);
        let mut state = gate.state.lock();
        if state.0 {
            let frame = std::mem::take(&mut self.frame);
            return Poll::Ready(DeferredResponse::write(move |outbox| echo(outbox, &frame)));
        }
        state.1.push(Wake::of(cx));
        if !std::mem::replace(&mut self.is_counted, true) {
            gate.waiting.fetch_add(1, Ordering::SeqCst);
        }
        Poll::Pending
    }
}

impl Drop for GatedEcho {
    fn drop(&mut self) {
        self.gate.dropped.fetch_add(1, Ordering::SeqCst);
    }
}

struct TestServer {
    server: Server,
    gate: Arc<ResponseGate>,
}

impl TestServer {
    fn new(config: Config) -> TestServer {
        TestServer::serving(config, TestService::default())
    }

    fn serving(config: Config, service: TestService) -> TestServer {
        let gate = Arc::clone(&service.gate);
        let listener = bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
        TestServer { server: Server::start(config, vec![listener.into()], Arc::new(service)).unwrap(), gate }
    }

    /// Starts a server whose command `f` reads a file of these bytes. The returned directory must outlive the fixture.
    fn with_file(config: Config, bytes: &[u8]) -> (TestServer, tempfile::TempDir) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("log");
        Disk::real().write_atomic(&path, bytes).unwrap();
        let file = Some(Arc::new(Disk::real().open(&path, OpenMode::Read).unwrap()));
        (TestServer::serving(config, TestService { file, ..TestService::default() }), dir)
    }

    fn connect(&self) -> TcpStream {
        let stream = TcpStream::connect(self.server.local_addrs()[0]).unwrap();
        stream.set_nodelay(true).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        stream.set_write_timeout(Some(TIMEOUT)).unwrap();
        stream
    }

    fn stats(&self) -> &EventLoopStats {
        self.server.stats().next().unwrap()
    }
}

/// Returns a request frame with its size prefix. The command letter is repeated to the length of the shortest header,
/// and `body` follows.
fn frame(command: u8, body: &[u8]) -> Vec<u8> {
    let mut frame = vec![command; 8];
    frame.extend(body);
    [&(frame.len() as u32).to_be_bytes()[..], &frame].concat()
}

fn read_exactly(stream: &mut TcpStream, len: usize) -> Vec<u8> {
    let mut bytes = vec![0; len];
    stream.read_exact(&mut bytes).unwrap();
    bytes
}

/// Reads until the server closes or resets the connection, and returns the bytes.
fn read_to_close(stream: &mut TcpStream) -> Vec<u8> {
    let mut bytes = Vec::new();
    if let Err(e) = stream.read_to_end(&mut bytes) {
        assert_eq!(e.kind(), std::io::ErrorKind::ConnectionReset);
    }
    bytes
}

fn exchange(stream: &mut TcpStream, request: &[u8]) -> Vec<u8> {
    stream.write_all(request).unwrap();
    read_exactly(stream, request.len())
}

/// Waits until another thread has made `condition` true.
#[track_caller]
fn until(condition: impl Fn() -> bool) {
    testkit::wait_until("the condition holds", condition);
}

/// Returns `len` pseudo-random bytes. A copy that is shifted by some bytes differs from them.
fn noise(len: usize) -> Vec<u8> {
    let mut random = Random::new(1);
    (0..len).map(|_| random.next_u64() as u8).collect()
}
