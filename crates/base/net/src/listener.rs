//! Listening sockets, and the tasks that accept connections on event loop 0 and hand each to the event loop that will
//! serve it.

#![expect(clippy::disallowed_types, reason = "crate `net` is the only user of sockets")]

mod congestion_control;
pub(crate) mod event_loop_choice;

use std::cell::RefCell;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener, TcpStream};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use rustix::net::{SocketFlags, acceptfrom_with};
use socket2::{Domain, Protocol, SockRef, Socket, Type};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::task::AbortHandle;
use tokio::time::Instant;

use crate::admission::connection_counts::{AcceptedConnection, ConnectionCounter};
use crate::listener::congestion_control::CongestionControl;
use crate::listener::event_loop_choice::EventLoopBalancer;
use crate::{ConnectionLimits, Service};

/// The number of connections that the kernel keeps until they are accepted.
pub(crate) const BACKLOG: i32 = 1024;
/// The pause after a failed accept. The usual cause, too few file descriptors, lasts a while, and retries would keep a
/// core busy.
const PAUSE_AFTER_ERROR: Duration = Duration::from_millis(100);

/// Opens a non-blocking socket that listens on `addr`. After a restart the address can be used again at once.
///
/// Both `0.0.0.0` and `::` stand for all addresses of IPv4 and IPv6, as in Kafka. The socket's own address is then
/// `::`, unless the machine lacks IPv6.
///
/// # Errors
/// The address cannot be listened on. The message says what to do about it.
pub fn bind(addr: SocketAddr) -> io::Result<TcpListener> {
    open(addr).map_err(|e| io::Error::new(e.kind(), format!("cannot listen on {addr}: {}", advice(addr, &e))))
}

/// Checks that a server accepts connections on `addr`, by opening one and closing it at once.
///
/// # Errors
/// No server accepts within `deadline`.
pub fn is_listening(addr: SocketAddr, deadline: Duration) -> io::Result<()> {
    TcpStream::connect_timeout(&addr, deadline).map(drop)
}

fn open(addr: SocketAddr) -> io::Result<TcpListener> {
    if addr.ip() == Ipv4Addr::UNSPECIFIED {
        match open_exactly((Ipv6Addr::UNSPECIFIED, addr.port()).into()) {
            // A port that is taken stays an error: another program would get the clients that come by IPv6.
            Err(error) if error.kind() != ErrorKind::AddrInUse => tracing::debug!(%addr, %error, "no IPv6"),
            opened => return opened,
        }
    }
    open_exactly(addr)
}

fn open_exactly(addr: SocketAddr) -> io::Result<TcpListener> {
    let socket = Socket::new(Domain::for_address(addr), Type::STREAM, Some(Protocol::TCP))?;
    if addr.is_ipv6() {
        // Otherwise `net.ipv6.bindv6only` would decide whether clients can come by IPv4.
        socket.set_only_v6(false)?;
    }
    // Otherwise connections of the last process in TIME_WAIT would block the port.
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    socket.bind(&addr.into())?;
    socket.listen(BACKLOG)?;
    Ok(socket.into())
}

fn advice(addr: SocketAddr, e: &io::Error) -> String {
    let port = addr.port();
    match e.kind() {
        ErrorKind::AddrInUse => format!(
            "port {port} is taken, perhaps by a broker that still runs; find the process with `ss -ltnp 'sport = :{port}'`, \
             or choose another port in `listeners`"
        ),
        ErrorKind::AddrNotAvailable => {
            format!("no interface of this machine has the address {}; correct `listeners`", addr.ip())
        }
        ErrorKind::PermissionDenied => {
            format!("port {port} needs privileges; choose a port from 1024 up in `listeners`")
        }
        _ => e.to_string(),
    }
}

/// A socket that accepts connections, and how these are encrypted.
#[derive(Debug)]
pub struct Listener {
    /// The listening socket, opened by [`bind`].
    pub socket: TcpListener,
    /// The certificates and keys for connections of the listener; `None` if these are unencrypted.
    pub tls: Option<Arc<tls::Listener>>,
}

impl From<TcpListener> for Listener {
    fn from(socket: TcpListener) -> Listener {
        Listener { socket, tls: None }
    }
}

/// A listening socket on which the options are set that accepted connections inherit.
#[derive(Debug)]
pub(crate) struct PreparedListener {
    listener: TcpListener,
    tls: Option<Arc<tls::Listener>>,
    congestion: CongestionControl,
}

impl PreparedListener {
    /// Sets the socket options for accepted connections on the listener itself, which saves the system calls for each
    /// connection.
    pub fn new(listener: Listener) -> io::Result<PreparedListener> {
        let Listener { socket: listener, tls } = listener;
        listener.set_nonblocking(true)?;
        let socket = SockRef::from(&listener);
        // The responses of a turn leave in one send, so Nagle's algorithm could only delay them.
        socket.set_tcp_nodelay(true)?;
        socket.set_keepalive(true)?;
        let congestion = CongestionControl::prepare(&listener);
        Ok(PreparedListener { listener, tls, congestion })
    }
}

/// The rules of the service for new connections, which may change at any time.
pub(crate) struct ConnectionAdmissionRules {
    /// The function [`Service::connection_limits`].
    limits: Box<dyn Fn() -> Arc<ConnectionLimits> + Send>,
    /// The function [`Service::excess_connection`].
    excess: Box<dyn Fn(IpAddr) -> Option<Duration> + Send>,
}

impl ConnectionAdmissionRules {
    pub fn of<S: Service>(service: Arc<S>) -> ConnectionAdmissionRules {
        let limits = Arc::clone(&service);
        ConnectionAdmissionRules {
            limits: Box::new(move || limits.connection_limits()),
            excess: Box::new(move |address| service.excess_connection(address)),
        }
    }
}

/// Starts to accept connections on the event loop of this thread. Aborting the returned tasks closes the listeners.
pub(crate) fn accept_on(
    listeners: Vec<PreparedListener>,
    placement: EventLoopBalancer,
    rules: ConnectionAdmissionRules,
    connections: &Arc<ConnectionCounter>,
) -> Vec<AbortHandle> {
    let rules = Rc::new(rules);
    let placement = Rc::new(RefCell::new(placement));
    let mut tasks = vec![tokio::task::spawn_local(sample_forever(Rc::clone(&placement))).abort_handle()];
    for (index, PreparedListener { listener, tls, congestion }) in listeners.into_iter().enumerate() {
        let (placement, connections, rules) = (Rc::clone(&placement), Arc::clone(connections), Rc::clone(&rules));
        let acceptor = Acceptor { index, tls, congestion, placement, connections, rules };
        tasks.push(tokio::task::spawn_local(acceptor.accept_forever(listener)).abort_handle());
    }
    tasks
}

/// Measures the load of the event loops once a second, so that the load is known when the next connection comes.
async fn sample_forever(placement: Rc<RefCell<EventLoopBalancer>>) {
    let mut ticks = tokio::time::interval(Duration::from_secs(1));
    loop {
        let now = ticks.tick().await;
        placement.borrow_mut().sample(now);
    }
}

#[allow(unsafe_code)]
fn register(listener: TcpListener) -> io::Result<AsyncFd<TcpListener>> {
    // SAFETY: a `TcpListener` owns its descriptor, returns the same one for as long as it lives, and is only borrowed
    // from here on.
    Ok(unsafe { AsyncFd::register_with_interest(listener, Interest::READABLE) }?)
}

/// The settings with which the connections of one listener are accepted, and the means to place them on event loops.
struct Acceptor {
    index: usize,
    tls: Option<Arc<tls::Listener>>,
    congestion: CongestionControl,
    placement: Rc<RefCell<EventLoopBalancer>>,
    connections: Arc<ConnectionCounter>,
    rules: Rc<ConnectionAdmissionRules>,
}

impl Acceptor {
    async fn accept_forever(self, listener: TcpListener) {
        let listener = match register(listener) {
            Ok(listener) => listener,
            Err(e) => {
                return tracing::error!(error = %e, "a listener cannot be registered; it accepts no connections");
            }
        };
        loop {
            if let Err(e) = self.accept(&listener).await {
                tracing::warn!(error = %e, "a connection could not be accepted");
                tokio::time::sleep(PAUSE_AFTER_ERROR).await;
            }
        }
    }

    async fn accept(&self, listener: &AsyncFd<TcpListener>) -> io::Result<()> {
        let mut ready = listener.readable().await?;
        match ready.try_io(|listener| accept_one(listener.get_ref())) {
            Ok(Ok((stream, peer))) => {
                // Asked for each connection, because the limits can change at run time.
                let limits = (self.rules.limits)();
                self.admit(stream, peer, &limits);
                let pause = self.connections.pause_after(self.index, &limits, Instant::now());
                // Further connections wait in the backlog of the kernel meanwhile; the rate refuses none.
                if !pause.is_zero() {
                    tokio::time::sleep(pause).await;
                }
            }
            // These concern one attempt and not the listener, so they cause no pause.
            Ok(Err(e)) if matches!(e.kind(), ErrorKind::ConnectionAborted | ErrorKind::Interrupted) => {}
            Ok(Err(e)) => return Err(e),
            Err(_would_block) => {}
        }
        Ok(())
    }

    /// Hands an accepted connection to an event loop, or closes it if a limit on the number of connections is reached.
    fn admit(&self, stream: TcpStream, peer: SocketAddr, limits: &ConnectionLimits) {
        if let Err(error) = self.congestion.apply(&stream, peer) {
            tracing::debug!(%peer, %error, "the connection keeps the congestion control for local connections");
        }
        let mut permit = match self.connections.admit(peer.ip(), self.index, limits) {
            Ok(permit) => permit,
            Err(reason) => return tracing::debug!(%peer, %reason, "connection refused"),
        };
        if let Some(delay) = (self.rules.excess)(peer.ip()) {
            tracing::debug!(%peer, "connection refused: its address opens too many");
            // A client that is refused at once would try again at once.
            tokio::task::spawn_local(async move {
                tokio::time::sleep(delay).await;
                // The permit is held until here, so the limits on open connections bound these tasks too.
                drop((stream, permit));
            });
            return;
        }
        permit.bind(&stream);
        let (listener, tls) = (self.index, self.tls.clone());
        let connection = AcceptedConnection { stream, peer, listener, tls, permit, local_user: None };
        self.placement.borrow_mut().place(connection);
    }
}

fn accept_one(listener: &TcpListener) -> io::Result<(TcpStream, SocketAddr)> {
    let (fd, peer) = acceptfrom_with(listener, SocketFlags::NONBLOCK | SocketFlags::CLOEXEC)?;
    let mut peer = peer.and_then(|peer| SocketAddr::try_from(peer).ok()).ok_or(ErrorKind::ConnectionAborted)?;
    // A socket of IPv6 gives the peer 10.0.0.7 as ::ffff:10.0.0.7, which no ACL, limit or reader of the log expects.
    peer.set_ip(peer.ip().to_canonical());
    Ok((fd.into(), peer))
}
