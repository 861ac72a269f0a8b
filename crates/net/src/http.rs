//! A small HTTP/1.1 server for operators: GET and HEAD, with one response per connection.
//!
//! The server has its own thread and runtime, so it never delays an event loop. All of its resources are limited: the
//! number of connections, the size of a request, and the time for a request and for its response.

#![expect(clippy::disallowed_types, reason = "crate `net` is the only user of sockets")]

mod request;

use std::future::Future;
use std::io;
use std::net::{SocketAddr, TcpListener};
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::sync::{Semaphore, oneshot};
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout};

use request::Request;

/// The largest number of open connections. A further one replaces the oldest whose peer is slow.
const CONNECTIONS_MAX: usize = 16;
/// The time after which an HTTP client that has not sent its whole request counts as slow. When all connections are in
/// use, the oldest slow one is closed for a new one.
const SLOW_REQUEST_AFTER: Duration = Duration::from_millis(250);
/// The time after which an HTTP client that has not taken its whole response counts as slow. When all connections are
/// in use, the oldest slow one is closed for a new one.
const SLOW_RESPONSE_AFTER: Duration = Duration::from_secs(1);
/// The pause between two searches for a slow peer while all connections of the HTTP server are in use.
const PAUSE_WITHOUT_ROOM: Duration = Duration::from_millis(20);
/// The body size above which an HTTP response counts as large, in bytes. Only a few large responses are sent at one
/// time.
const LARGE_BODY_BYTES: usize = 64 << 10;
/// The largest number of large responses that are sent at one time. Bytes that a peer does not take stay in memory.
const LARGE_RESPONSES_MAX: usize = 4;
/// The size above which the head of an HTTP request, its first line and its headers, is refused, in bytes.
const HEAD_BYTES_MAX: usize = 8 << 10;
/// The longest time for an HTTP request to arrive.
const READ_DEADLINE: Duration = Duration::from_secs(5);
/// The longest time for an HTTP response to be sent.
const WRITE_DEADLINE: Duration = Duration::from_secs(30);
/// The pause after a failed accept of a connection, so that repeated failures do not keep a core busy.
const PAUSE_AFTER_ERROR: Duration = Duration::from_millis(100);
/// The number of bytes after which [`get`] stops reading a response.
const GET_BYTES_MAX: u64 = 64 << 20;

/// An HTTP response with its status code, content type and body.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpResponse {
    /// The status code of the response, such as 200.
    pub status: u16,
    /// The value of the header `Content-Type`.
    pub content_type: &'static str,
    /// The bytes of the response after its header.
    pub body: Vec<u8>,
}

impl HttpResponse {
    /// Creates a response with this status code and plain text.
    pub fn text(status: u16, text: impl Into<String>) -> HttpResponse {
        HttpResponse { status, content_type: "text/plain; charset=utf-8", body: text.into().into_bytes() }
    }
}

/// A function that returns the response to a GET request. Its argument is the path without the query.
pub type Handler = Arc<dyn Fn(String) -> Pin<Box<dyn Future<Output = HttpResponse> + Send>> + Send + Sync>;

/// A running HTTP server. Dropping it closes the listener and all connections.
#[derive(Debug)]
pub struct HttpServer {
    local_addr: SocketAddr,
    stop: Option<oneshot::Sender<()>>,
    thread: Option<thread::JoinHandle<()>>,
}

impl HttpServer {
    /// Starts a server on `listener` (see [`bind`](crate::bind)) whose responses come from `handler`.
    ///
    /// # Errors
    /// The system refuses a thread, a runtime or the listener.
    pub fn start(listener: TcpListener, handler: Handler) -> io::Result<HttpServer> {
        let local_addr = listener.local_addr()?;
        listener.set_nonblocking(true)?;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let listener = {
            let _entered = runtime.enter();
            tokio::net::TcpListener::from_std(listener)?
        };
        let (stop, stopped) = oneshot::channel();
        let thread = thread::Builder::new().name("http".to_owned()).spawn(move || {
            runtime.block_on(async {
                tokio::select! {
                    () = accept_forever(listener, handler) => {}
                    _ = stopped => {}
                }
            });
        })?;
        Ok(HttpServer { local_addr, stop: Some(stop), thread: Some(thread) })
    }

    /// Returns the address that the server listens on.
    pub fn local_addr(&self) -> SocketAddr {
        self.local_addr
    }
}

impl Drop for HttpServer {
    fn drop(&mut self) {
        // Dropping the sender ends the thread, so it must come before the join.
        drop(self.stop.take());
        if self.thread.take().is_some_and(|thread| thread.join().is_err()) {
            tracing::error!("the thread of the HTTP server has panicked");
        }
    }
}

/// The present step of an HTTP connection, with the time at which it began if the peer has to act.
#[derive(Clone, Copy)]
enum HttpPhase {
    ReceiveRequest(Instant),
    MakeResponse,
    SendResponse(Instant),
}

struct OpenConnection {
    step: Arc<Mutex<HttpPhase>>,
    task: JoinHandle<()>,
}

impl OpenConnection {
    /// Returns whether the peer is slow to send its request or to read its response, so that its connection may be
    /// closed for another one.
    fn is_slow(&self) -> bool {
        match *self.step.lock().unwrap_or_else(PoisonError::into_inner) {
            HttpPhase::ReceiveRequest(since) => since.elapsed() >= SLOW_REQUEST_AFTER,
            // The time is the server's, not the peer's.
            HttpPhase::MakeResponse => false,
            HttpPhase::SendResponse(since) => since.elapsed() >= SLOW_RESPONSE_AFTER,
        }
    }
}

/// Waits until there is room for one more HTTP connection. Closes the first slow one of `open`, which are in order of
/// age, if there are too many.
async fn make_room(open: &mut Vec<OpenConnection>) {
    loop {
        open.retain(|connection| !connection.task.is_finished());
        if open.len() < CONNECTIONS_MAX {
            return;
        }
        match open.iter().position(OpenConnection::is_slow) {
            Some(slow) => open.remove(slow).task.abort(),
            None => tokio::time::sleep(PAUSE_WITHOUT_ROOM).await,
        }
    }
}

async fn accept_forever(listener: tokio::net::TcpListener, handler: Handler) {
    let (mut open, large) = (Vec::new(), Arc::new(Semaphore::new(LARGE_RESPONSES_MAX)));
    loop {
        match listener.accept().await {
            Ok((stream, peer)) => {
                make_room(&mut open).await;
                let (handler, large) = (Arc::clone(&handler), Arc::clone(&large));
                let step = Arc::new(Mutex::new(HttpPhase::ReceiveRequest(Instant::now())));
                let step_of_task = Arc::clone(&step);
                let task = tokio::spawn(async move {
                    if let Err(error) = serve(stream, &handler, &large, &step_of_task).await {
                        tracing::debug!(%peer, %error, "an HTTP connection failed");
                    }
                });
                open.push(OpenConnection { step, task });
            }
            Err(error) => {
                tracing::debug!(%error, "an HTTP connection could not be accepted");
                tokio::time::sleep(PAUSE_AFTER_ERROR).await;
            }
        }
    }
}

/// Reads one HTTP request and sends its response. `large` limits the number of large responses at one time; `step` is
/// updated for [`make_room`].
async fn serve(mut stream: TcpStream, handler: &Handler, large: &Semaphore, step: &Mutex<HttpPhase>) -> io::Result<()> {
    let enter = |next| *step.lock().unwrap_or_else(PoisonError::into_inner) = next;
    let mut head = Vec::new();
    let request = timeout(READ_DEADLINE, read(&mut stream, &mut head)).await.map_err(|_| io::ErrorKind::TimedOut)??;
    enter(HttpPhase::MakeResponse);
    let (mut response, with_body) = match request {
        Request::Get { path } => (handler(path).await, true),
        Request::Head { path } => (handler(path).await, false),
        Request::OtherMethod => (HttpResponse::text(405, "only GET and HEAD are supported\n"), true),
        Request::TooLong => (HttpResponse::text(431, "the head of the request is too long\n"), true),
        Request::Invalid => (HttpResponse::text(400, "not an HTTP/1.1 request\n"), true),
    };
    // Held until the response is sent, because the body stays in memory that long.
    let permit = (response.body.len() > LARGE_BODY_BYTES).then(|| large.try_acquire());
    if matches!(permit, Some(Err(_))) {
        response = HttpResponse::text(503, "too many large responses are being sent; try again\n");
    }
    enter(HttpPhase::SendResponse(Instant::now()));
    timeout(WRITE_DEADLINE, write(&mut stream, &response, with_body)).await.map_err(|_| io::ErrorKind::TimedOut)?
}

async fn read(stream: &mut TcpStream, head: &mut Vec<u8>) -> io::Result<Request> {
    let mut chunk = [0; 1024];
    loop {
        if let Some(request) = request::parse(head) {
            return Ok(request);
        }
        if head.len() > HEAD_BYTES_MAX {
            return Ok(Request::TooLong);
        }
        match stream.read(&mut chunk).await? {
            0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            n => head.extend_from_slice(&chunk[..n]),
        }
    }
}

async fn write(stream: &mut TcpStream, response: &HttpResponse, with_body: bool) -> io::Result<()> {
    let allow = if response.status == 405 { "Allow: GET, HEAD\r\n" } else { "" };
    let head = format!(
        "HTTP/1.1 {} {}\r\nContent-Type: {}\r\nContent-Length: {}\r\n{allow}Cache-Control: no-store\r\nConnection: close\r\n\r\n",
        response.status,
        reason(response.status),
        response.content_type,
        response.body.len(),
    );
    stream.write_all(head.as_bytes()).await?;
    if with_body {
        stream.write_all(&response.body).await?;
    }
    stream.shutdown().await
}

fn reason(status: u16) -> &'static str {
    match status {
        200 => "OK",
        400 => "Bad Request",
        404 => "Not Found",
        405 => "Method Not Allowed",
        431 => "Request Header Fields Too Large",
        _ => "Service Unavailable",
    }
}

/// Sends a GET request to another [`HttpServer`] and returns the status and the body of its response. Blocks.
/// `deadline` limits the whole exchange.
///
/// # Errors
/// The server does not respond, or not with HTTP.
pub fn get(addr: SocketAddr, path: &str, deadline: Duration) -> io::Result<(u16, String)> {
    let config = ureq::Agent::config_builder().proxy(None).max_redirects(0).http_status_as_error(false);
    let agent = config.timeout_global(Some(deadline)).build().new_agent();
    let mut response = agent.get(format!("http://{addr}{path}")).call().map_err(ureq::Error::into_io)?;
    let body = response.body_mut().with_config().limit(GET_BYTES_MAX).lossy_utf8(true).read_to_string();
    Ok((response.status().as_u16(), body.map_err(ureq::Error::into_io)?))
}

#[cfg(test)]
mod tests;
