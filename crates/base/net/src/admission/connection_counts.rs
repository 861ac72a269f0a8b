//! Accepted connections, and the number of open ones.

#![expect(clippy::disallowed_types, reason = "crate `net` is the only user of sockets")]

use std::collections::{HashMap, HashSet};
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::time::Instant;

use crate::ConnectionLimits;
use crate::socket::accepted::AcceptedSocket;

/// An accepted connection on its way to the event loop that will serve it.
#[derive(Debug)]
pub(crate) struct AcceptedConnection {
    pub stream: TcpStream,
    pub peer: SocketAddr,
    /// The index of the listener that accepted the connection, in the order given to
    /// [`Server::start`](crate::Server::start).
    pub listener: usize,
    /// The certificates and keys of the listener; `None` if its connections are unencrypted.
    pub tls: Option<Arc<tls::Listener>>,
    pub permit: ConnectionPermit,
    /// The user of a connection from this process; `None` for one that a listener has accepted.
    pub local_user: Option<Box<LocalUser>>,
}

/// The name of the user of a connection from this process; `None` for an anonymous one.
#[derive(Debug)]
pub(crate) struct LocalUser(pub Option<String>);

/// Counts the connections of a server, and compares them with its [`ConnectionLimits`].
#[derive(Debug, Default)]
pub(crate) struct ConnectionCounter(Mutex<ConnectionCounts>);

/// The time for which new connections may come faster than `max.connection.creation.rate`, after there were fewer.
const BURST: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
struct ConnectionCounts {
    total: usize,
    /// The number of open connections from each address that has any.
    by_ip: HashMap<IpAddr, usize>,
    /// The connections at each listener that had any, by its index.
    at_listener: HashMap<usize, ListenerCounts>,
    /// The pace of new connections at the listeners that [`ConnectionLimits::rate`] limits.
    pace: ConnectionRateLimiter,
    /// The sockets that listeners have accepted.
    sockets: HashSet<AcceptedSocket>,
}

#[derive(Debug, Default)]
struct ListenerCounts {
    open: usize,
    pace: ConnectionRateLimiter,
}

/// The pace of new connections: the time at which all of them so far fit into the largest rate; `None` before the first
/// one.
#[derive(Debug, Default)]
struct ConnectionRateLimiter(Option<Instant>);

/// The limit on open connections that a new connection would exceed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ConnectionLimitReached {
    #[error("max.connections is reached, or the limit of open files")]
    Total,
    #[error("max.connections.per.ip is reached")]
    PerIp,
    #[error("max.connections of the listener is reached")]
    Listener,
}

/// The permission to have one connection open within the limits on open connections. Dropping it makes room for another
/// connection.
#[derive(Debug)]
pub(crate) struct ConnectionPermit {
    connections: Arc<ConnectionCounter>,
    ip: IpAddr,
    listener: usize,
    socket: Option<AcceptedSocket>,
}

impl ConnectionCounter {
    /// Counts a new connection at the listener with this index at the time `now`, and returns the time after which the
    /// listener may accept the next one.
    pub fn pause_after(&self, listener: usize, limits: &ConnectionLimits, now: Instant) -> Duration {
        let own = limits.at(listener);
        let common = limits.rate.filter(|_| !own.is_only_for_nodes);
        // The usual case takes no lock.
        if common.or(own.rate).is_none() {
            return Duration::ZERO;
        }
        let mut counts = self.counts();
        let of_all = counts.pace.pause_after(common, now);
        of_all.max(counts.at_listener.entry(listener).or_default().pace.pause_after(own.rate, now))
    }

    /// Counts a new connection from `ip` at the listener with this index, unless one of the `limits` is reached.
    pub fn admit(
        self: &Arc<ConnectionCounter>,
        ip: IpAddr,
        listener: usize,
        limits: &ConnectionLimits,
    ) -> Result<ConnectionPermit, ConnectionLimitReached> {
        let mut counts = self.counts();
        counts.check(ip, listener, limits)?;
        counts.add(ip, listener);
        Ok(ConnectionPermit { connections: Arc::clone(self), ip, listener, socket: None })
    }

    /// Ends all connections that listeners have accepted, without the help of their event loops.
    pub fn disconnect_all(&self) {
        let sockets = self.counts().sockets.clone();
        sockets.into_iter().for_each(AcceptedSocket::shut_down);
    }

    fn counts(&self) -> MutexGuard<'_, ConnectionCounts> {
        self.0.lock()
    }
}

impl ConnectionRateLimiter {
    /// Counts a new connection at the time `now`, and returns the time after which the next one fits into `rate`, a
    /// number of connections per second.
    fn pause_after(&mut self, rate: Option<u32>, now: Instant) -> Duration {
        let Some(rate) = rate else { return Duration::ZERO };
        // A time in the past counts as now: a quiet hour earns no more than one burst.
        let fits_at = self.0.map_or(now, |fits_at| fits_at.max(now)) + BURST / rate.max(1);
        self.0 = Some(fits_at);
        fits_at.saturating_duration_since(now + BURST)
    }
}

impl ConnectionCounts {
    /// Checks that the `limits` have room for another connection from `ip` at the listener with this index.
    fn check(&self, ip: IpAddr, listener: usize, limits: &ConnectionLimits) -> Result<(), ConnectionLimitReached> {
        let own = limits.at(listener);
        // Clients that use up `max.connections` must not lock the other nodes out.
        if self.total >= limits.max && !own.is_only_for_nodes {
            return Err(ConnectionLimitReached::Total);
        }
        if self.by_ip.get(&ip).copied().unwrap_or(0) >= limits.max_from(ip) {
            return Err(ConnectionLimitReached::PerIp);
        }
        let open = self.at_listener.get(&listener).map_or(0, |here| here.open);
        if own.max.is_some_and(|max| open >= max) {
            return Err(ConnectionLimitReached::Listener);
        }
        Ok(())
    }

    fn add(&mut self, ip: IpAddr, listener: usize) {
        self.total += 1;
        self.at_listener.entry(listener).or_default().open += 1;
        *self.by_ip.entry(ip).or_default() += 1;
    }

    fn remove(&mut self, ip: IpAddr, listener: usize) {
        self.total -= 1;
        if let Some(here) = self.at_listener.get_mut(&listener) {
            here.open -= 1;
        }
        if let Some(from_ip) = self.by_ip.get_mut(&ip) {
            *from_ip -= 1;
            // Otherwise the map would grow with every address that ever connected.
            if *from_ip == 0 {
                self.by_ip.remove(&ip);
            }
        }
    }
}

impl ConnectionPermit {
    /// Names the socket of the connection, so that [`ConnectionCounter::disconnect_all`] ends it.
    pub fn bind(&mut self, stream: &TcpStream) {
        self.socket = AcceptedSocket::of(stream);
        self.connections.counts().sockets.extend(self.socket);
    }

    /// Undoes [`ConnectionPermit::bind`].
    pub fn unbind(&mut self) {
        if let Some(socket) = self.socket.take() {
            self.connections.counts().sockets.remove(&socket);
        }
    }

    /// Returns the socket that is bound.
    pub fn socket(&self) -> Option<AcceptedSocket> {
        self.socket
    }

    /// Counts the connection as one from `ip` at the listener with this index. If one of the `limits` is reached there,
    /// the connection counts as before.
    pub fn transfer(
        &mut self,
        ip: IpAddr,
        listener: usize,
        limits: &ConnectionLimits,
    ) -> Result<(), ConnectionLimitReached> {
        let mut counts = self.connections.counts();
        // First, so that the connection is not in its own way.
        counts.remove(self.ip, self.listener);
        let checked = counts.check(ip, listener, limits);
        if checked.is_ok() {
            (self.ip, self.listener) = (ip, listener);
        }
        counts.add(self.ip, self.listener);
        checked
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        self.unbind();
        self.connections.counts().remove(self.ip, self.listener);
    }
}

#[cfg(test)]
mod tests;
