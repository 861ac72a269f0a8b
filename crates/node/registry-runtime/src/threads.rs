//! The threads `registry-N`, which start with the first request that needs them.

use std::sync::Arc;

use host::Pool;
use net::BlockingPool;
use parking_lot::Mutex;
use wire::KafkaError;

use crate::errors::{stopping, unavailable};

/// The number of requests that are parsed or decided at a time, beside the one that writes.
const CHECKS_MAX: usize = 2;

/// The queues for the work of the registry. Each has threads for all its places, so neither delays the other.
#[derive(Clone)]
pub struct Threads {
    /// The queue for parsing and deciding, which may take long for a large schema.
    pub checks: BlockingPool,
    /// The queue for replays, and for the change whose turn it is.
    pub log: BlockingPool,
}

/// The threads of a registry, which may not run yet.
#[derive(Default)]
pub struct LazyThreads(Mutex<ThreadsState>);

#[derive(Default)]
enum ThreadsState {
    #[default]
    NotStarted,
    Running(Threads),
    Stopped,
}

impl LazyThreads {
    /// Returns the queues, and starts their threads if necessary.
    ///
    /// # Errors
    /// The node is stopping, or the operating system refuses another thread.
    pub fn started(&self) -> Result<Threads, KafkaError> {
        let mut state = self.0.lock();
        match &*state {
            ThreadsState::NotStarted => {}
            ThreadsState::Running(threads) => return Ok(threads.clone()),
            ThreadsState::Stopped => return Err(stopping()),
        }
        let pool = Pool::new("registry", CHECKS_MAX + 1);
        let pool = Arc::new(pool.map_err(|error| unavailable(format!("the broker can't start a thread: {error}")))?);
        let threads = Threads { checks: BlockingPool::new(&pool, CHECKS_MAX), log: BlockingPool::new(&pool, 1) };
        *state = ThreadsState::Running(threads.clone());
        Ok(threads)
    }

    /// Waits for the work that has begun, and ends the threads permanently.
    pub fn stop(&self) {
        let state = std::mem::replace(&mut *self.0.lock(), ThreadsState::Stopped);
        if let ThreadsState::Running(threads) = state {
            threads.log.stop();
        }
    }
}
