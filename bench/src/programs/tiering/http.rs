//! Reads messages of HTTP/1.1 in large pieces, without work for each byte of a body.

use std::io::{self, BufRead as _, BufReader, ErrorKind, Write};
use std::net::TcpStream;

/// The receiving side of a connection.
pub struct HttpReader<'a>(BufReader<&'a TcpStream>);

impl HttpReader<'_> {
    pub fn new(socket: &TcpStream) -> HttpReader<'_> {
        HttpReader(BufReader::with_capacity(256 << 10, socket))
    }

    /// Returns the next message up to its body, and its `Content-Length`.
    pub fn head(&mut self) -> io::Result<(String, u64)> {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            if self.0.read_line(&mut head)? == 0 {
                return Err(ErrorKind::UnexpectedEof.into());
            }
        }
        let mut headers = head.lines().filter_map(|line| line.split_once(':'));
        let header = headers.find(|(name, _)| name.eq_ignore_ascii_case("content-length"));
        let len = header.map_or(Ok(0), |(_, value)| value.trim().parse()).map_err(io::Error::other)?;
        Ok((head, len))
    }

    /// Writes the next `len` bytes to `target` as they arrive.
    pub fn copy(&mut self, mut len: u64, mut target: impl Write) -> io::Result<()> {
        while len > 0 {
            let received = self.0.fill_buf()?;
            let count = len.min(received.len() as u64) as usize;
            if count == 0 {
                return Err(ErrorKind::UnexpectedEof.into());
            }
            target.write_all(&received[..count])?;
            self.0.consume(count);
            len -= count as u64;
        }
        Ok(())
    }
}
