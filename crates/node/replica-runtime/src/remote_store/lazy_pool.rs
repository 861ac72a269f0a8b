//! Threads that start on first use, and for which no shutdown waits.

use std::io;
use std::sync::OnceLock;

use host::Pool;
use tokio::sync::oneshot;

/// Threads for requests to the store. A request may hang for minutes, so nobody joins them. They reach a log only
/// through its partition, which refuses them once the log is closed.
pub struct LazyPool {
    name: &'static str,
    threads: usize,
    pool: OnceLock<&'static Pool>,
}

impl LazyPool {
    pub fn new(name: &'static str, threads: usize) -> LazyPool {
        LazyPool { name, threads, pool: OnceLock::new() }
    }

    /// Returns a pool without threads, which does all work at once.
    pub(super) fn inline() -> LazyPool {
        LazyPool::new("", 0)
    }

    /// Has a thread run `task`.
    ///
    /// # Errors
    /// Too many tasks wait, or the operating system refuses another thread.
    pub fn spawn(&self, task: impl FnOnce() + Send + 'static) -> io::Result<()> {
        let pool = match self.pool.get() {
            None if self.threads == 0 => &Pool::inline(),
            None => {
                let started = Pool::new(self.name, self.threads)?;
                *self.pool.get_or_init(|| Box::leak(Box::new(started)))
            }
            Some(pool) => *pool,
        };
        pool.try_run(Box::new(task)).map_err(|_| io::Error::other("too many requests wait for the store"))
    }

    /// Has a thread begin `work` now, and returns the future of its result.
    pub fn run<T, W>(&self, work: W) -> impl Future<Output = io::Result<T>> + use<T, W>
    where
        T: Send + 'static,
        W: FnOnce() -> T + Send + 'static,
    {
        let (sender, result) = oneshot::channel();
        let spawned = self.spawn(move || {
            if !sender.is_closed() {
                drop(sender.send(work()));
            }
        });
        async move {
            spawned?;
            result.await.map_err(io::Error::other)
        }
    }
}
