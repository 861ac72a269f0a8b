//! [`ReaderThread`]: a thread that reads records for one user. It has a low priority and connections of its own, so
//! that a search delays neither the console nor the broker's clients.

use std::io;
use std::time::Duration;

use client::Client;
use futures_util::future::LocalBoxFuture;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::gate::Connector;

/// The time without a job after which a thread ends, with its connections.
const IDLE_MAX: Duration = Duration::from_secs(10);

/// The work of a thread. The future is created on that thread, so it need not be `Send`.
pub type ReaderJob = Box<dyn FnOnce(Client) -> LocalBoxFuture<'static, ()> + Send>;

/// A thread that runs one job at a time. After the value is dropped, the thread ends with its job.
pub struct ReaderThread(mpsc::Sender<ReaderJob>);

impl ReaderThread {
    /// Starts a thread with its first `job`.
    pub fn start(connector: Connector, job: ReaderJob) -> io::Result<ReaderThread> {
        let (sender, jobs) = mpsc::channel(1);
        let run = move || {
            host::lower_thread_priority();
            // The job is dropped otherwise, which its caller reports.
            if let Ok(runtime) = runtime().inspect_err(|error| tracing::error!(%error, "no runtime to read records")) {
                runtime.block_on(work(&connector, job, jobs));
                // A lookup of a host name may still block.
                runtime.shutdown_background();
            }
        };
        std::thread::Builder::new().name("console-records".to_owned()).spawn(run)?;
        Ok(ReaderThread(sender))
    }

    /// Gives the thread its next `job`. Returns the job if the thread has ended.
    pub fn run(self, job: ReaderJob) -> Result<ReaderThread, ReaderJob> {
        self.0.try_send(job).map_err(|refused| refused.into_inner())?;
        Ok(self)
    }
}

async fn work(connector: &Connector, first: ReaderJob, mut jobs: mpsc::Receiver<ReaderJob>) {
    let mut client = connector.client();
    first(client.clone()).await;
    loop {
        if client.is_held_up() {
            client = connector.client();
        }
        match timeout(IDLE_MAX, jobs.recv()).await {
            Ok(Some(job)) => job(client.clone()).await,
            Ok(None) => return,
            // A job that has just arrived still runs.
            Err(_) => jobs.close(),
        }
    }
}

/// Creates the runtime of a thread. Its blocking threads render records, and inherit the low priority.
fn runtime() -> io::Result<Runtime> {
    Builder::new_current_thread().enable_all().on_thread_start(host::work_in_slices).build()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_thread_that_renders_works_in_slices_too() {
        let runtime = runtime().unwrap();
        let sliced = runtime.block_on(runtime.spawn_blocking(host::transfer_bytes_max)).unwrap();
        assert!(sliced < host::transfer_bytes_max());
    }
}
