//! [`TemporaryNode`]: one node of a temporary cluster with its console, which can stop and start again.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use broker::{ClusterError, RunningNode, ServeOptions, StartError};
use commands::command_error::CommandError;
use config::ConsoleConfig;
use tokio::sync::oneshot;

use crate::server::node_console::{BoundConsole, ConsoleByDefault, RunningConsole};
use crate::server::node_errors;

/// A node that runs in this process.
pub struct TemporaryNode {
    options: ServeOptions,
    /// The console; `None` unless this is the first node and the user has asked for one. It ends before the node.
    console: Option<RunningConsole>,
    state: State,
}

enum State {
    Starting(oneshot::Receiver<Result<RunningNode, StartError>>),
    Running(Box<RunningNode>),
    Stopping(oneshot::Receiver<()>),
    Stopped,
}

impl TemporaryNode {
    /// Begins to start a node with these options.
    pub fn start(options: ServeOptions) -> TemporaryNode {
        let mut node = TemporaryNode { options, console: None, state: State::Stopped };
        node.begin_start();
        node
    }

    /// Begins to start the stopped node.
    pub fn begin_start(&mut self) {
        assert!(matches!(self.state, State::Stopped), "only a stopped node starts");
        let options = self.options.clone();
        self.state = State::Starting(on_thread(move || broker::start(&options)));
    }

    /// Begins to stop the node, if it runs.
    pub fn begin_stop(&mut self) {
        self.console = None;
        self.state = match std::mem::replace(&mut self.state, State::Stopped) {
            State::Running(node) => State::Stopping(on_thread(|| node.shutdown())),
            other => other,
        };
    }

    /// Waits until the node has started or stopped. Safe to cancel: the node then still counts as under way.
    pub async fn settle(&mut self) -> Result<(), CommandError> {
        match &mut self.state {
            State::Starting(starting) => {
                let started = starting.await;
                self.state = State::Stopped;
                let started = started.map_err(|_| CommandError::failed("the start of a node has panicked"))?;
                let node = started.map_err(node_errors::of_start)?;
                // A later start takes the same port.
                self.options.metrics = node.metrics_address().map(|address| address.to_string());
                self.state = State::Running(Box::new(node));
            }
            State::Stopping(stopping) => {
                let _ = stopping.await;
                self.state = State::Stopped;
            }
            State::Running(_) | State::Stopped => {}
        }
        Ok(())
    }

    /// Starts the console of the running node, if the user has asked for one.
    pub fn open_console(&mut self) {
        let bound = self.running().and_then(|node| BoundConsole::open(node, &self.options, ConsoleByDefault::Never));
        self.console = bound.and_then(BoundConsole::start);
        let address = self.console.iter().map(|console| console.address.to_string());
        self.options.overrides.extend(address.map(|address| (ConsoleConfig::ADDRESS.to_owned(), address)));
    }

    /// Returns the address of the console for a browser.
    pub fn console_url(&self) -> Option<&str> {
        self.console.as_ref().map(|console| console.url.as_str())
    }

    /// Returns the node while it runs.
    pub fn running(&self) -> Option<&RunningNode> {
        if let State::Running(node) = &self.state { Some(node) } else { None }
    }

    /// Returns the address of the running node's first listener, at which other nodes reach it.
    pub fn address(&self) -> Option<SocketAddr> {
        self.running().map(|node| on_this_machine(node.addresses()[0]))
    }

    /// Waits until the running node can't serve in the cluster any longer, and returns the reason.
    pub async fn error(&self) -> ClusterError {
        match self.running() {
            Some(node) => node.cluster_error().await,
            None => std::future::pending().await,
        }
    }
}

/// Returns the address at which clients on this machine reach a socket that listens on `address`.
pub fn on_this_machine(mut address: SocketAddr) -> SocketAddr {
    if address.ip().is_unspecified() {
        address.set_ip(if address.is_ipv4() { Ipv4Addr::LOCALHOST.into() } else { Ipv6Addr::LOCALHOST.into() });
    }
    address
}

/// Runs `work` on a new thread. Unlike the blocking threads of the runtime, the thread doesn't delay the exit.
fn on_thread<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> oneshot::Receiver<T> {
    let (sender, result) = oneshot::channel();
    std::thread::spawn(move || drop(sender.send(work())));
    result
}
