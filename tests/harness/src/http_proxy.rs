//! An HTTP proxy on the loopback interface, whose responses a test decides.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::thread;

/// A request that the proxy has received.
#[derive(Clone)]
pub struct ProxiedRequest {
    /// The request line and the headers.
    pub head: String,
    /// The whole body.
    pub body: Vec<u8>,
    port: u16,
}

impl ProxiedRequest {
    /// Returns whether the request line begins with `method` and contains `part`.
    pub fn is(&self, method: &str, part: &str) -> bool {
        self.head.starts_with(method) && self.head.lines().next().unwrap().contains(part)
    }

    /// Sends the request to the server, and returns the whole response.
    pub fn forward(&self) -> Vec<u8> {
        let (mut server, mut response) = (TcpStream::connect(("127.0.0.1", self.port)).unwrap(), Vec::new());
        server.write_all(&[self.head.as_bytes(), b"connection: close\r\n\r\n", &self.body].concat()).unwrap();
        let mut server = BufReader::new(server);
        while !response.ends_with(b"\r\n\r\n") && server.read_until(b'\n', &mut response).unwrap() > 0 {}
        // SeaweedFS sometimes leaves the connection open after a whole response.
        let head = String::from_utf8_lossy(&response).to_ascii_lowercase();
        let len = head.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
        let len = if head.starts_with("http/1.1 204") { 0 } else { len.unwrap_or(u64::MAX) };
        server.take(len).read_to_end(&mut response).unwrap();
        response
    }

    fn read(client: &TcpStream, port: u16) -> Option<ProxiedRequest> {
        let (mut reader, mut head) = (BufReader::new(client), String::new());
        while !head.ends_with("\r\n\r\n") {
            reader.read_line(&mut head).ok().filter(|len| *len > 0)?;
        }
        head.truncate(head.len() - 2);
        let len = head.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
        let mut body = vec![0; len.unwrap_or(0)];
        reader.read_exact(&mut body).ok().map(|()| ProxiedRequest { head, body, port })
    }
}

/// Starts a proxy for the server on `port`, and returns its URL. Each connection gets the bytes that `respond` returns
/// for its first request, and is then closed.
pub fn start(port: u16, respond: impl Fn(ProxiedRequest) -> Vec<u8> + Send + Sync + 'static) -> String {
    let (listener, respond) = (TcpListener::bind("127.0.0.1:0").unwrap(), Arc::new(respond));
    let url = format!("http://{}", listener.local_addr().unwrap());
    thread::spawn(move || {
        for mut client in listener.incoming().flatten() {
            let respond = Arc::clone(&respond);
            thread::spawn(move || ProxiedRequest::read(&client, port).map(|one| client.write_all(&respond(one))));
        }
    });
    url
}

/// Returns the bytes of a response.
pub fn response(status: u16, body: &str) -> Vec<u8> {
    let len = body.len();
    format!("HTTP/1.1 {status} X\r\nconnection: close\r\netag: \"1\"\r\ncontent-length: {len}\r\n\r\n{body}").into()
}
