//! The floor: a server that does the least that is possible with one log in Kafka's protocol. Other servers are
//! compared with it.
//!
//! One thread reads requests, checks the checksum of each batch and sets its offset. It appends all batches of one read
//! with one write, and acknowledges them with one send. It responds to fetches with `sendfile`; fetches at the end of
//! the log wait for the next append. The floor has one topic with one partition, which is emptied when a topic is
//! created or deleted. It has no metadata and no producer state.

mod connection;
mod log;
mod requests;

use std::net::{TcpListener, TcpStream};
use std::os::fd::AsRawFd as _;
use std::path::Path;

use anyhow::{Context as _, Result};
use rustix::event::epoll;

use connection::{Connection, ConnectionState};
use log::Log;

const LISTENER: u64 = u64::MAX;

/// Accepts connections at `listen` (`HOST:PORT`), and keeps the records in `file`. Runs until the process is killed.
pub fn run(listen: &str, file: &Path) -> Result<()> {
    let listener = TcpListener::bind(listen).with_context(|| format!("cannot listen on {listen}"))?;
    listener.set_nonblocking(true)?;
    println!("ready on {}", listener.local_addr()?);
    let mut floor = Floor {
        epoll: epoll::create(epoll::CreateFlags::CLOEXEC)?,
        log: Log::create(file)?,
        connections: Vec::new(),
        waiting: Vec::new(),
    };
    epoll::add(&floor.epoll, &listener, epoll::EventData::new_u64(LISTENER), epoll::EventFlags::IN)?;
    let mut events = Vec::with_capacity(256);
    loop {
        events.clear();
        epoll::wait(&floor.epoll, rustix::buffer::spare_capacity(&mut events), None)?;
        let end = floor.log.end_offset();
        for event in &events {
            match event.data.u64() {
                LISTENER => floor.accept(&listener)?,
                id => floor.handle(id as usize, event.flags)?,
            }
        }
        if floor.log.end_offset() != end {
            floor.resume_fetches()?;
        }
    }
}

struct Floor {
    epoll: rustix::fd::OwnedFd,
    log: Log,
    /// The connections to clients, indexed by their file descriptors.
    connections: Vec<Option<Connection>>,
    /// The file descriptors of the connections whose fetch waits for new records.
    waiting: Vec<usize>,
}

impl Floor {
    fn accept(&mut self, listener: &TcpListener) -> Result<()> {
        while let Ok((stream, _)) = listener.accept() {
            stream.set_nonblocking(true)?;
            stream.set_nodelay(true)?;
            let id = stream.as_raw_fd() as usize;
            epoll::add(&self.epoll, &stream, epoll::EventData::new_u64(id as u64), epoll::EventFlags::IN)?;
            self.connections.resize_with(self.connections.len().max(id + 1), || None);
            self.connections[id] = Some(Connection::new(stream));
        }
        Ok(())
    }

    fn handle(&mut self, id: usize, flags: epoll::EventFlags) -> Result<()> {
        let Some(connection) = self.connections[id].as_mut() else { return Ok(()) };
        let mut progress = ConnectionState::Idle;
        if flags.contains(epoll::EventFlags::OUT) {
            progress = connection.flush(&self.log)?;
        }
        if flags.intersects(epoll::EventFlags::IN | epoll::EventFlags::HUP | epoll::EventFlags::ERR) {
            progress = connection.serve(&mut self.log)?;
        }
        self.follow(id, progress)
    }

    /// Responds to the fetches that waited for the records just appended.
    fn resume_fetches(&mut self) -> Result<()> {
        let mut waiting = std::mem::take(&mut self.waiting);
        for id in waiting.drain(..) {
            let Some(connection) = self.connections[id].as_mut() else { continue };
            let progress = connection.resume(&self.log)?;
            self.follow(id, progress)?;
        }
        if self.waiting.is_empty() {
            self.waiting = waiting;
        }
        Ok(())
    }

    fn follow(&mut self, id: usize, progress: ConnectionState) -> Result<()> {
        let Some(connection) = self.connections[id].as_mut() else { return Ok(()) };
        match progress {
            ConnectionState::Closed => self.connections[id] = None,
            ConnectionState::Blocked => interest(&self.epoll, connection, id, true)?,
            ConnectionState::Waiting | ConnectionState::Idle => interest(&self.epoll, connection, id, false)?,
        }
        if matches!(progress, ConnectionState::Waiting) {
            self.waiting.push(id);
        }
        Ok(())
    }
}

/// Makes `epoll` report when the connection's socket can be written again if `blocked` is true, and stops these reports
/// otherwise.
fn interest(epoll: &rustix::fd::OwnedFd, connection: &mut Connection, id: usize, blocked: bool) -> Result<()> {
    if std::mem::replace(&mut connection.is_blocked, blocked) != blocked {
        let out = if blocked { epoll::EventFlags::OUT } else { epoll::EventFlags::empty() };
        let stream: &TcpStream = connection.stream();
        epoll::modify(epoll, stream, epoll::EventData::new_u64(id as u64), epoll::EventFlags::IN | out)?;
    }
    Ok(())
}
