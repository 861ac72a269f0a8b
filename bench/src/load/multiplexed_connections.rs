//! Many connections to a broker, served by a single thread. One thread for each would take more CPU time than the
//! broker.

use std::io::Write as _;
use std::net::TcpStream;
use std::time::Duration;

use anyhow::{Result, ensure};
use rustix::buffer::spare_capacity;
use rustix::event::epoll::{self, Event, EventData, EventFlags};
use rustix::fd::OwnedFd;
use rustix::fs::Timespec;
use rustix::io::Errno;
use rustix::net::{RecvFlags, recv};

const READ_AT_ONCE: usize = 64 << 10;
const EVENTS_AT_ONCE: usize = 256;

/// Open connections to a broker, numbered from 0, that one thread serves.
pub struct MultiplexedConnections {
    epoll: OwnedFd,
    members: Vec<OpenConnection>,
    chunk: Vec<u8>,
}

struct OpenConnection {
    socket: TcpStream,
    /// Received bytes of a response that is not complete yet.
    input: Vec<u8>,
}

impl MultiplexedConnections {
    /// Opens `count` connections to the broker at `address`, which is `HOST:PORT`.
    pub fn open(address: &str, count: usize) -> Result<MultiplexedConnections> {
        let epoll = epoll::create(epoll::CreateFlags::CLOEXEC)?;
        let mut members = Vec::with_capacity(count);
        for n in 0..count {
            let socket = TcpStream::connect(address)?;
            socket.set_nodelay(true)?;
            epoll::add(&epoll, &socket, EventData::new_u64(n as u64), EventFlags::IN)?;
            members.push(OpenConnection { socket, input: Vec::new() });
        }
        Ok(MultiplexedConnections { epoll, members, chunk: vec![0; READ_AT_ONCE] })
    }

    /// Sends `frame`, a complete request with its size, on connection `n`.
    pub fn send(&mut self, n: usize, frame: &[u8]) -> Result<()> {
        Ok(self.members[n].socket.write_all(frame)?)
    }

    /// Waits up to `wait` for responses, and calls `each` with the number of the connection, one complete response
    /// without its size, and an empty buffer. The function then sends the bytes that `each` has put into the buffer on
    /// that connection.
    pub fn poll(
        &mut self,
        wait: Duration,
        mut each: impl FnMut(usize, &[u8], &mut Vec<u8>) -> Result<()>,
    ) -> Result<()> {
        let mut events: Vec<Event> = Vec::with_capacity(EVENTS_AT_ONCE);
        let wait = Timespec { tv_sec: wait.as_secs() as i64, tv_nsec: wait.subsec_nanos().into() };
        epoll::wait(&self.epoll, spare_capacity(&mut events), Some(&wait))?;
        for event in &events {
            let n = event.data.u64() as usize;
            self.members[n].read(&mut self.chunk)?;
            let mut out = Vec::new();
            self.members[n].frames(|frame| each(n, frame, &mut out))?;
            if !out.is_empty() {
                self.send(n, &out)?;
            }
        }
        Ok(())
    }
}

impl OpenConnection {
    fn read(&mut self, chunk: &mut [u8]) -> Result<()> {
        loop {
            match recv(&self.socket, &mut *chunk, RecvFlags::DONTWAIT) {
                Ok((len, _)) => {
                    ensure!(len > 0, "the server closed a connection");
                    self.input.extend_from_slice(&chunk[..len]);
                    if len < chunk.len() {
                        return Ok(());
                    }
                }
                Err(Errno::AGAIN | Errno::INTR) => return Ok(()),
                Err(error) => return Err(std::io::Error::from(error).into()),
            }
        }
    }

    fn frames(&mut self, mut each: impl FnMut(&[u8]) -> Result<()>) -> Result<()> {
        let mut rest = &self.input[..];
        while let Some((size, behind)) = rest.split_first_chunk::<4>() {
            let Some((frame, next)) = behind.split_at_checked(u32::from_be_bytes(*size) as usize) else { break };
            each(frame)?;
            rest = next;
        }
        let taken = self.input.len() - rest.len();
        self.input.drain(..taken);
        Ok(())
    }
}
