//! The way from a connection to a route: guards, logins, sessions and limits.
//!
//! `dispatch` takes each request through these steps:
//!
//! 1. `ingress` undoes the work of proxies. `guards` refuses foreign hosts and origins, also without logins.
//! 2. `logins` finds the credentials, in the request or in `sessions`, and `admissions` has the gate check them.
//! 3. `routes` finds the route, and the request waits for one of its user's `places`.
//! 4. Only then the body is read, and the route responds.

mod admissions;
mod assets;
mod cookie;
mod dispatch;
mod expiring;
mod guards;
mod identity_provider;
mod ingress;
mod login_attempts;
mod login_page;
mod logins;
mod options;
mod page_frame;
mod places;
mod routes;
mod session;
mod session_store;
mod sessions;
mod single_sign_on;

use std::cell::LazyCell;
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use net::http::{HttpLimits, HttpListener, HttpOptions, HttpServer, Responder};

use dispatch::Dispatcher;
pub use options::{Admission, ConsoleOptions};
pub use sessions::{PeerAnswer, Peers, SessionAnswers};

/// A running console. Dropping it closes its listener and all connections at once.
#[derive(Debug)]
pub struct Console(HttpServer);

impl Console {
    /// Starts the thread `console`, which serves `listener`.
    ///
    /// # Errors
    /// The system refuses a thread, a runtime or the listener.
    pub fn start(listener: HttpListener, options: ConsoleOptions) -> io::Result<Console> {
        let http = HttpOptions { thread_name: "console", limits: limits(), tls: options.tls.clone() };
        HttpServer::serve(listener, http, Box::new(|| responder(options))).map(Console)
    }

    /// Returns the address that the console listens on.
    pub fn address(&self) -> SocketAddr {
        self.0.local_addr()
    }
}

fn limits() -> HttpLimits {
    // Five eighths of a broker's descriptors are for its logs, and its own clients need some of the rest.
    let connections_max = host::system::open_files_limits().0.map_or(u64::MAX, |limit| limit / 4).clamp(512, 2048);
    HttpLimits {
        keep_alive: true,
        connections_max: connections_max as usize,
        // Behind a gateway, all instances of an application have one address. They ask for their schemas at once.
        connections_per_address_max: connections_max as usize / 2,
        // Browsers send the cookies of all programs on localhost.
        head_bytes_max: 64 << 10,
        // Load balancers reuse an idle connection for up to a minute.
        head_deadline: Duration::from_secs(75),
        body_deadline: Duration::from_secs(30),
        write_deadline: Duration::from_secs(30),
        // Nearly twice what the requests of one user can hold, and more than that under any memory limit.
        bodies_bytes_max: host::memory_budget(128 << 20).max(80 << 20),
    }
}

fn responder(options: ConsoleOptions) -> Responder {
    // Most consoles are never opened, so the first request builds the routes.
    let dispatcher = LazyCell::new(move || Dispatcher::start(options));
    Rc::new(move |request| Box::pin(Rc::clone(&*dispatcher).respond(request)))
}
