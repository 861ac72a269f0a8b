//! A cluster for the tests of applications, and `ottla serve --temporary`, which runs one until it is stopped.
//!
//! All nodes run in this process, so none outlives it. Their data is in one directory, which the end of the process
//! removes, or after `kill -9` the next temporary cluster.

pub mod cluster;
mod data_dir;
mod node;
pub mod plan;
mod proxied_ports;
mod seed;
pub mod signals;

use std::io::{self, Write};

use commands::command_error::CommandError;
use tokio::sync::oneshot;

use crate::server::node_errors;
use cluster::TemporaryCluster;
use plan::ClusterPlan;
use signals::EndingSignals;

/// Runs the cluster of `plan` until a signal comes, or with `stops_with_stdin` until standard input ends.
pub async fn serve(plan: ClusterPlan, stops_with_stdin: bool) -> Result<(), CommandError> {
    let mut signals = EndingSignals::listen()?;
    let mut cluster = TemporaryCluster::start(&plan, &mut signals).await?;
    let served = async {
        print_ready_line(&cluster)?;
        tokio::select! {
            _ = signals.next() => Ok(()),
            () = end_of_stdin(), if stops_with_stdin => Ok(()),
            error = cluster.serve() => Err(node_errors::of_cluster(&error)),
        }
    };
    let served = served.await;
    served.and(cluster.stop().await)
}

fn print_ready_line(cluster: &TemporaryCluster) -> io::Result<()> {
    let mut stdout = io::stdout();
    writeln!(stdout, "{}", cluster.description())?;
    stdout.flush()
}

/// Waits until standard input ends or fails. A pipe ends when its writer does, even by `kill -9`.
async fn end_of_stdin() {
    let (sender, ended) = oneshot::channel();
    // The runtime would wait for one of its own blocking threads when it ends.
    std::thread::spawn(move || sender.send(io::copy(&mut io::stdin().lock(), &mut io::sink())));
    let _ = ended.await;
}
