//! [`HttpConnection`]: a connection to the HTTP port of a node that serves many requests, as those of programs do.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;

use anyhow::{Context as _, Result, ensure};
use serde_json::json;

/// The media type of JSON.
pub const JSON: &str = "application/json";

/// A connection to the HTTP port of a node.
pub struct HttpConnection(BufReader<TcpStream>);

impl HttpConnection {
    /// Connects to `address`, which is `HOST:PORT`.
    pub fn open(address: &str) -> Result<HttpConnection> {
        let socket = TcpStream::connect(address)?;
        socket.set_nodelay(true)?;
        Ok(HttpConnection(BufReader::new(socket)))
    }

    /// Gets `path`. Fails unless the status is 200.
    pub fn get(&mut self, path: &str) -> Result<()> {
        self.call("GET", path, JSON, "").map(drop)
    }

    /// Registers `schema` under `subject`. `format` is the `schemaType`. Fails unless the status is 200.
    pub fn register(&mut self, subject: &str, format: &str, schema: &str) -> Result<()> {
        let body = json!({"schemaType": format, "schema": schema}).to_string();
        self.call("POST", &format!("/subjects/{subject}/versions"), JSON, &body).map(drop)
    }

    /// Sends a request with a `body` of the type `media`, and returns that of the response. Fails unless the status is
    /// 200.
    pub fn call(&mut self, method: &str, path: &str, media: &str, body: &str) -> Result<Vec<u8>> {
        let headers = format!("Host: localhost\r\nContent-Type: {media}\r\nContent-Length: {}", body.len());
        self.0.get_mut().write_all(format!("{method} {path} HTTP/1.1\r\n{headers}\r\n\r\n{body}").as_bytes())?;
        let mut head = String::new();
        while self.0.read_line(&mut head)? > "\r\n".len() {}
        let length = head.lines().find_map(|line| line.strip_prefix("Content-Length: "));
        let mut response = vec![0; length.context("the response has no length")?.parse()?];
        self.0.read_exact(&mut response)?;
        ensure!(head.starts_with("HTTP/1.1 200"), "{method} {path} has failed: {}", String::from_utf8_lossy(&response));
        Ok(response)
    }
}
