//! [`ThreadPools`]: the threads on which requests do what must not block an event loop.

use std::io;
use std::sync::Arc;

use host::Pool;
use net::{BLOCKING_CALLS_MAX, BlockingPool};

const GENERAL_THREADS: usize = 2;
/// The number of fetches that wait for a disk at the same time. Disks serve several requests at once.
const LOOKUP_THREADS: usize = 4;

/// The thread pools of a node, and the queues through which requests use them.
pub struct ThreadPools {
    /// The threads for work that blocks on the disk or takes long.
    pub general: Arc<Pool>,
    /// The queue through which requests run blocking work on `general`.
    pub blocking_work: BlockingPool,
    /// The queue for queries of the page cache. They run one at a time, so that other work always finds a free thread.
    pub page_cache_queries: BlockingPool,
    /// The queue for the searches in logs that the lag metrics need. They run one at a time.
    pub lag_searches: BlockingPool,
    /// The threads on which fetches look up records that the page cache lacks, and verify batches.
    pub disk_lookups: BlockingPool,
    /// The queue for the steps of undeletes, forks and erasures. They run one at a time, because they may read a log.
    pub topic_copies: BlockingPool,
    /// The thread for responses about all partitions of a large cluster. It never waits for a disk, so that clients
    /// and operators learn of a disk that hangs.
    pub listings: BlockingPool,
}

impl ThreadPools {
    /// Starts the threads.
    ///
    /// # Errors
    /// The operating system refuses another thread.
    pub fn start() -> io::Result<ThreadPools> {
        let (general, lookups) = (Pool::new("pool", GENERAL_THREADS)?, Pool::new("look-up", LOOKUP_THREADS)?);
        Ok(ThreadPools::of(general, lookups, Pool::new("listings", 1)?))
    }

    /// Returns pools without threads, which do all work at once. Only simulations use them.
    pub fn inline() -> ThreadPools {
        ThreadPools::of(Pool::inline(), Pool::inline(), Pool::inline())
    }

    fn of(general: Pool, lookups: Pool, listings: Pool) -> ThreadPools {
        let (general, lookups) = (Arc::new(general), Arc::new(lookups));
        ThreadPools {
            blocking_work: BlockingPool::new(&general, BLOCKING_CALLS_MAX),
            page_cache_queries: BlockingPool::new(&general, 1),
            lag_searches: BlockingPool::new(&general, 1),
            disk_lookups: BlockingPool::new(&lookups, BLOCKING_CALLS_MAX),
            topic_copies: BlockingPool::new(&general, 1),
            listings: BlockingPool::new(&Arc::new(listings), BLOCKING_CALLS_MAX),
            general,
        }
    }
}
