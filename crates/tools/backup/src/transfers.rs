//! Runs the transfers of several partitions at a time.

use std::future::Future;
use std::sync::atomic::{AtomicUsize, Ordering};

use client::{Admin, BatchTransfer};
use tokio::task::{JoinError, JoinSet};

use crate::error::BackupError;

/// The number of partitions that are transferred at a time. Each has up to two data files in memory.
pub const TRANSFERS: usize = 4;

/// Calls `work` for each of `jobs`, and returns the results in the order of the jobs. `work` gives its
/// [`BatchTransfer`] back, so that the next job uses the same connections. The first error ends all jobs.
pub async fn run_all<J, R, F>(
    admin: &Admin,
    jobs: Vec<J>,
    work: fn(J, BatchTransfer) -> F,
) -> Result<Vec<R>, BackupError>
where
    F: Future<Output = Result<(R, BatchTransfer), BackupError>> + Send + 'static,
    R: Send + 'static,
{
    let mut idle: Vec<BatchTransfer> = (0..TRANSFERS).map(|_| admin.batch_transfer()).collect();
    let (mut jobs, mut running, mut results) = (jobs.into_iter().enumerate(), JoinSet::new(), Vec::new());
    loop {
        while let Some(transfer) = idle.pop() {
            let Some((number, job)) = jobs.next() else { break };
            let started = work(job, transfer);
            running.spawn(async move { (number, started.await) });
        }
        let Some(ended) = running.join_next().await else { break };
        let (number, outcome) = joined(ended);
        let (result, transfer) = outcome?;
        results.push((number, result));
        idle.push(transfer);
    }
    results.sort_unstable_by_key(|(number, _)| *number);
    Ok(results.into_iter().map(|(_, result)| result).collect())
}

/// Calls `work` for each of `items` on up to `threads` threads, and returns the results in the order of the items.
/// Blocks. After the first error no more items begin.
pub fn on_threads<T: Sync, R: Send>(
    threads: usize,
    items: &[T],
    work: impl Fn(&T) -> Result<R, BackupError> + Sync,
) -> Result<Vec<R>, BackupError> {
    let next = AtomicUsize::new(0);
    let take = || Some(next.fetch_add(1, Ordering::Relaxed)).filter(|index| *index < items.len());
    let run = |index: usize| (index, work(&items[index]).inspect_err(|_| next.store(items.len(), Ordering::Relaxed)));
    let drain = || std::iter::from_fn(take).map(run).collect::<Vec<_>>();
    let mut results = std::thread::scope(|scope| {
        let others: Vec<_> = (1..threads.min(items.len())).map(|_| scope.spawn(drain)).collect();
        let mut results = drain();
        for other in others {
            results.extend(other.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
        }
        results
    });
    results.sort_unstable_by_key(|(index, _)| *index);
    results.into_iter().map(|(_, result)| result).collect()
}

/// Returns the result of a task, or resumes its panic. The task must not have been aborted.
pub fn joined<T>(ended: Result<T, JoinError>) -> T {
    ended.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
}
