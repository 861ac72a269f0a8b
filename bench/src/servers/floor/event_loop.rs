//! The only thread of the floor: waits for its sockets, and resumes the connections that wait for each other.

use std::net::{TcpListener, TcpStream};
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use rustix::event::Timespec;
use rustix::event::epoll::{self, EventData, EventFlags};
use rustix::net::sockopt;
use rustls::ServerConfig;

use super::connection::{Connection, ConnectionState, Node};
use super::group::Group;
use super::options::Options;
use super::replication::LastResponse;
use super::tls;
use super::topic::Topic;
use crate::servers::measured_server::allow_descriptors;

const LISTENER: u64 = u64::MAX;
/// The longest time that a node waits for another one to listen.
const START_MAX: Duration = Duration::from_secs(60);

/// Runs one node of the floor until the process is killed.
pub fn run(options: &Options) -> Result<()> {
    allow_descriptors()?;
    let listener =
        TcpListener::bind(&options.listen).with_context(|| format!("cannot listen on {}", options.listen))?;
    listener.set_nonblocking(true)?;
    // BBR paces each response with a timer, so Ottla replaces it by Reno too. Accepted sockets inherit the choice.
    if sockopt::tcp_congestion(&listener)?.starts_with("bbr") {
        sockopt::set_tcp_congestion(&listener, "reno")?;
    }
    let address = listener.local_addr()?;
    let topic = Topic::create(options, address.to_string())?;
    let mut floor = EventLoop {
        epoll: epoll::create(epoll::CreateFlags::CLOEXEC)?,
        node: Node { topic, group: Group::create(options)?, last_response: LastResponse::default() },
        connections: Vec::new(),
        waiting: Vec::new(),
    };
    epoll::add(&floor.epoll, &listener, EventData::new_u64(LISTENER), EventFlags::IN)?;
    floor.follow_leaders()?;
    let tls = options.keystore.as_deref().map(tls::config).transpose()?;
    println!("ready on {address}");
    let mut events = Vec::with_capacity(256);
    loop {
        events.clear();
        match epoll::wait(&floor.epoll, rustix::buffer::spare_capacity(&mut events), floor.timeout().as_ref()) {
            // A tracer that attaches interrupts the wait.
            Ok(_) | Err(rustix::io::Errno::INTR) => {}
            Err(error) => return Err(error.into()),
        }
        for event in &events {
            match event.data.u64() {
                LISTENER => floor.accept(&listener, tls.as_ref())?,
                id if { event.flags } == EventFlags::OUT => floor.step(id as usize, Connection::resume)?,
                id => floor.step(id as usize, Connection::receive)?,
            }
        }
        floor.node.topic.has_news |= events.is_empty();
        while std::mem::take(&mut floor.node.topic.has_news) {
            floor.resume_waiting()?;
        }
    }
}

struct EventLoop {
    epoll: OwnedFd,
    node: Node,
    /// The connections with their last states, indexed by their file descriptors.
    connections: Vec<Option<(Connection, ConnectionState)>>,
    /// The file descriptors of the connections that are in the state `Waiting`.
    waiting: Vec<usize>,
}

impl EventLoop {
    /// Connects to each other node that leads partitions, and sends the first pull.
    fn follow_leaders(&mut self) -> Result<()> {
        let (begin, own) = (Instant::now(), self.node.topic.node);
        for leader in (0..self.node.topic.leaders).filter(|&leader| leader != own) {
            let address = &self.node.topic.nodes[leader];
            let socket = loop {
                match TcpStream::connect(address) {
                    Err(_) if begin.elapsed() < START_MAX => std::thread::sleep(Duration::from_millis(5)),
                    result => break result.with_context(|| format!("cannot connect to {address}"))?,
                }
            };
            socket.set_nodelay(true)?;
            let id = self.add(Connection::to_leader(socket, &self.node.topic))?;
            self.step(id, Connection::resume)?;
        }
        Ok(())
    }

    fn accept(&mut self, listener: &TcpListener, tls: Option<&Arc<ServerConfig>>) -> Result<()> {
        while let Ok((socket, _)) = listener.accept() {
            socket.set_nodelay(true)?;
            match tls.map(|config| tls::accept(config, &socket)) {
                None => drop(self.add(Connection::accepted(socket))?),
                Some(Ok(keys)) => drop(self.add(Connection::encrypted(socket, keys))?),
                Some(Err(error)) => eprintln!("a TLS handshake of the floor failed: {error}"),
            }
        }
        Ok(())
    }

    fn add(&mut self, connection: Connection) -> Result<usize> {
        let socket = &connection.socket;
        socket.set_nonblocking(true)?;
        let id = socket.as_raw_fd() as usize;
        epoll::add(&self.epoll, socket, EventData::new_u64(id as u64), EventFlags::IN)?;
        self.connections.resize_with(self.connections.len().max(id + 1), || None);
        self.connections[id] = Some((connection, ConnectionState::Idle));
        Ok(id)
    }

    /// Returns the time until the first parked fetch must get a response.
    fn timeout(&self) -> Option<Timespec> {
        let first = self.waiting.iter().filter_map(|&id| self.connections[id].as_ref()?.0.deadline()).min()?;
        first.saturating_duration_since(Instant::now()).try_into().ok()
    }

    fn resume_waiting(&mut self) -> Result<()> {
        // A step removes at most its own connection from the list, and moves the last one into its place.
        for at in (0..self.waiting.len()).rev() {
            self.step(self.waiting[at], Connection::resume)?;
        }
        Ok(())
    }

    /// Lets the connection `id` do `work`, and arranges for what it waits for afterwards.
    fn step(&mut self, id: usize, work: fn(&mut Connection, &mut Node) -> Result<ConnectionState>) -> Result<()> {
        use ConnectionState::{Blocked, Closed, Waiting};
        let Some((connection, state)) = self.connections[id].as_mut() else { return Ok(()) };
        let now = work(connection, &mut self.node)?;
        let before = std::mem::replace(state, now);
        if (before == Blocked) != (now == Blocked) {
            let flags = if now == Blocked { EventFlags::IN | EventFlags::OUT } else { EventFlags::IN };
            epoll::modify(&self.epoll, &connection.socket, EventData::new_u64(id as u64), flags)?;
        }
        match (self.waiting.iter().position(|&waiting| waiting == id), now == Waiting) {
            (Some(at), false) => drop(self.waiting.swap_remove(at)),
            (None, true) => self.waiting.push(id),
            _ => {}
        }
        if now == Closed {
            self.connections[id] = None;
        }
        Ok(())
    }
}
