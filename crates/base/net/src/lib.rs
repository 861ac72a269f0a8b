//! Event loops, listeners, connections with responses in order, and the memory budget for all of them.
//!
//! # Structure
//!
//! [`Server::start`] runs one thread per event loop, each with a single-threaded runtime whose tasks never leave it.
//! Event loop 0 accepts connections and chooses the event loop that serves each. From then on one task per connection
//! takes *turns*: one read, [`Service::turn`] over the complete frames, and one send. Work that would block an event
//! loop runs on other threads ([`BlockingPool`]). If a turn itself may block, the service moves the whole connection to
//! an event loop of another [`Lane`].
//!
//! | folder | holds |
//! |---|---|
//! | `server` | the start and the end of the event loops |
//! | `listener` | listening sockets, and the choice of the event loop for a new connection |
//! | `admission` | the limits on the number and the rate of connections |
//! | `connection` | the task of one connection: its turns, its deadlines, the sending of its responses |
//! | `socket` | the system calls on a client's socket, with or without TLS |
//! | `outbox` | the responses that wait to be sent |
//! | `memory` | the memory budget, and the buffers that are charged to it |
//! | [`outgoing`] | connections that this process opens, for the client library and between nodes |
//! | [`relay`] | the sockets of the proxies in a temporary cluster |
//! | [`http`] | the server for metrics and health checks, and for the console |
//!
//! # Memory
//!
//! A connection without a partial frame owns no buffer: it reads into a buffer of its event loop, and borrows an
//! [`Outbox`] for the responses of a turn. The bytes of a partial frame lie in a `receive_buffer`. Its size follows the
//! bytes that arrived, never the size that the peer declared, and is charged to the `budget` that all event loops
//! share. During a shortage the slowest peers that hold memory are closed (`slow_peers`).
//!
//! # Invariants
//!
//! * In steady state a request costs `epoll_wait`, `recv` and `send` (with `sendfile` for large bodies), and neither a
//!   futex nor an eventfd nor a timer, unless it is parked. One periodic sweep per event loop checks all deadlines
//!   (`deadlines`).
//! * Responses leave in the order of their requests. A turn begins only after the responses to earlier frames are in
//!   the outbox.
//! * Another thread wakes a task through the inbox of the task's event loop (`wake`), with at most one eventfd write
//!   per batch.

mod admission;
mod blocking_pool;
mod close_reason;
mod config;
mod connection;
mod frames;
pub mod http;
mod lanes;
mod listener;
mod loop_inbox;
mod loop_stats;
mod memory;
mod outbox;
pub mod outgoing;
pub mod relay;
mod revocation;
mod sd_notify;
mod server;
mod service;
mod socket;
mod timer;
pub mod wake;
mod yield_pace;

pub use admission::connection_limits::{ConnectionLimits, ListenerLimits};
pub use blocking_pool::{BLOCKING_CALLS_MAX, BlockingPool, BlockingWorkFailed};
pub use close_reason::CloseReason;
pub use config::Config;
pub use connection::waiting_client::has_client_left;
pub use frames::Frames;
pub use lanes::Lane;
pub use listener::{Listener, bind, is_listening};
pub use loop_stats::{Counter, EventLoopStats, HandshakeFailures};
pub use outbox::Outbox;
pub use outbox::response_notes::{NotedError, ResponseNotes};
pub use revocation::Revocation;
pub use sd_notify::notify;
pub use server::Server;
pub use server::disconnector::Disconnector;
pub use server::local_connections::LocalConnections;
pub use server::loop_observer::{EventLoopObserver, LoopObservers};
pub use server::sim_connection::SimConnection;
pub use service::{
    ConnectedClient, ConnectionEnd, DeferredResponse, NewClient, PendingResponse, RequestHandlingResult, Service,
};
pub use socket::tls_error::HandshakeFailure;
pub use timer::Timer;
pub use yield_pace::YieldPace;

#[cfg(test)]
mod tests;
