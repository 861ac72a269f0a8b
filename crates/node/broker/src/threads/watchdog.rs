//! The thread `watchdog`: notices that this node can't do its work, and has it step aside (ADR 36).
//!
//! The thread touches no file and takes no lock of a log, so no disk can block it.

mod active_controller;
mod conditions;
mod disks;
mod replacement;
mod stall_history;
mod tiering;

use std::io;
use std::sync::Arc;
use std::thread::{self, JoinHandle};

use api::node::Node;
use net::Disconnector;
use tokio::runtime::Builder;
use tokio::sync::oneshot;

/// The running thread `watchdog`.
pub struct WatchdogThread {
    stop: oneshot::Sender<()>,
    thread: JoinHandle<()>,
}

impl WatchdogThread {
    /// Starts the thread.
    pub fn start(node: &Arc<Node>, clients: Disconnector) -> io::Result<WatchdogThread> {
        let (runtime, node) = (Builder::new_current_thread().enable_all().build()?, Arc::clone(node));
        let (stop, stopped) = oneshot::channel();
        let thread = thread::Builder::new().name("watchdog".to_owned()).spawn(move || {
            runtime.block_on(async {
                tokio::select! {
                    _ = stopped => {}
                    () = disks::watch(&node) => {}
                    () = conditions::watch(&node) => {}
                    () = tiering::watch(&node) => {}
                    () = active_controller::watch(&node) => {}
                    () = replacement::watch(&node, &clients) => {}
                }
            });
            node.partitions.remote_store.stop.set();
            // The lookup of a name may still be under way.
            runtime.shutdown_background();
        })?;
        Ok(WatchdogThread { stop, thread })
    }

    /// Waits until the thread has ended.
    pub fn stop(self) {
        drop(self.stop);
        if self.thread.join().is_err() {
            tracing::error!("the thread that watches the disks panicked");
        }
    }
}
