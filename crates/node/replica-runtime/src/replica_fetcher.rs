//! The replica fetchers, which copy the partitions that other brokers lead.
//!
//! ```text
//! thread `hosting` --FollowedPartition--> inbox of a leader --> task: fetch --> append to the logs --> fetch ..
//! ```
//!
//! | module | purpose |
//! |---|---|
//! | `followed_partition`, `partition_inbox` | the way of a partition to its task |
//! | `fetcher_task` | the task that copies all partitions of one leader |
//! | `fetch_loop` | one connection of that task: a fetch, its response, and pauses after failures |
//! | `fetch_states` | the partitions of a leader, and what the next fetch names |
//! | `fetch_outcome`, `backoff`, `session` | what follows from a response, when to try again, the fetch session |
//! | `copy_pace` | the rate at which replicas that a reassignment adds are copied |
//! | `requests` | the requests to leaders |
//! | `appender` | applies responses to the logs |
//!
//! The records of a response go from the buffer in which it arrived to the log, without another copy. One response of
//! each leader is in memory at a time, two for a moment after partitions have come.
//!
//! A partition leaves its task without a message: its leader epoch, or its log, no longer fits.
//!
//! A replica that a reassignment adds is copied by other threads, and so over other connections, until its next leader
//! epoch. Producers wait for the replicas in sync, whose fetches must not wait while old records are read and written.

mod appender;
mod backoff;
mod copy_pace;
mod fetch_loop;
mod fetch_outcome;
mod fetch_states;
mod fetcher_task;
mod followed_partition;
mod partition_inbox;
mod requests;
mod session;
#[cfg(test)]
pub mod testing;

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::thread::{self, JoinHandle};

use parking_lot::Mutex;
use record::BrokerId;
use tokio::runtime::{Builder, Handle};
use tokio::sync::oneshot;

pub use appender::FollowerAppender;
pub use fetch_loop::apply;
pub use fetch_states::{FetchStates, NextFetcherStep};
pub use fetcher_task::FetcherContext;
use fetcher_task::FetcherTask;
pub use followed_partition::{FollowedPartition, PartitionKey};
use partition_inbox::FetcherPartitionInbox;
pub use requests::{FetchSizeLimits, fetch_request};
pub use session::FollowerFetchSession;

/// The threads that copy partitions from other brokers. A clone is another handle to the same threads.
#[derive(Clone)]
pub struct ReplicaFetchers(Arc<FetcherThreadPool>);

struct FetcherThreadPool {
    context: Arc<FetcherContext>,
    /// The threads that were needed so far; `None` once the node stops.
    threads: Mutex<Option<HashMap<FetcherThreadKey, FetcherThread>>>,
}

/// The properties that the partitions of one fetcher thread have in common.
#[derive(PartialEq, Eq, Hash)]
struct FetcherThreadKey {
    /// Each log directory has its own threads, so that a slow disk delays no partition of another one.
    dir: PathBuf,
    /// The number of the thread, below `num.replica.fetchers`.
    number: usize,
    /// `true` for replicas that a reassignment adds.
    is_for_new_replicas: bool,
}

/// A thread that copies a part of the partitions, with a task for each leader.
struct FetcherThread {
    runtime: Handle,
    leaders: HashMap<BrokerId, Arc<FetcherPartitionInbox>>,
    stop: oneshot::Sender<()>,
    thread: JoinHandle<()>,
}

impl ReplicaFetchers {
    /// Prepares the copying of partitions. The threads start with the first partitions.
    pub fn new(context: FetcherContext) -> ReplicaFetchers {
        let threads = Mutex::new(Some(HashMap::new()));
        ReplicaFetchers(Arc::new(FetcherThreadPool { context: Arc::new(context), threads }))
    }

    /// Copies these partitions from their leaders, from now on. Doesn't wait. A partition that has another leader or
    /// epoch now replaces its earlier state.
    pub fn follow(&self, partitions: Vec<FollowedPartition>) {
        if partitions.is_empty() {
            return;
        }
        let mut threads = self.0.threads.lock();
        let Some(threads) = &mut *threads else { return };
        let per_dir = self.0.context.appender.settings.threads.max(1);
        for followed in partitions {
            let Some(partition) = followed.partition() else { continue };
            // The partitions of a topic take turns.
            let (topic, index) = followed.key;
            let spread = usize::from(topic.0[0]).wrapping_add(usize::try_from(index.0).unwrap_or_default());
            let (dir, is_for_new_replicas) = (partition.dir().path().to_owned(), partition.is_being_added());
            let (kind, started_before) = (if is_for_new_replicas { "additions" } else { "followers" }, threads.len());
            let thread = match threads.entry(FetcherThreadKey { dir, number: spread % per_dir, is_for_new_replicas }) {
                Entry::Occupied(thread) => thread.into_mut(),
                Entry::Vacant(missing) => match FetcherThread::start(format!("{kind}-{started_before}")) {
                    Ok(started) => missing.insert(started),
                    Err(error) => {
                        tracing::error!(%error, "cannot start a thread that copies partitions from other brokers");
                        return;
                    }
                },
            };
            thread.follow(followed, &self.0.context);
        }
    }

    /// Ends the copying of all partitions. Must be called before their logs are closed.
    pub fn stop(&self) {
        // Taken out permanently, so that a later `follow` starts no thread.
        let threads = self.0.threads.lock().take();
        for FetcherThread { stop, thread, .. } in threads.into_iter().flat_map(HashMap::into_values) {
            let _ = stop.send(());
            if thread.join().is_err() {
                tracing::error!("a thread that copies partitions from other brokers panicked");
            }
        }
    }
}

impl FetcherThread {
    fn start(name: String) -> io::Result<FetcherThread> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let handle = runtime.handle().clone();
        let (stop, stopped) = oneshot::channel();
        let thread = thread::Builder::new().name(name).spawn(move || {
            let _ = runtime.block_on(stopped);
        })?;
        Ok(FetcherThread { runtime: handle, leaders: HashMap::new(), stop, thread })
    }

    /// Gives a partition to the task for its leader, and starts that task if there is none.
    fn follow(&mut self, followed: FollowedPartition, context: &Arc<FetcherContext>) {
        let leader = followed.leader;
        // A task without partitions closes its inbox and ends. The partition then comes back, and gets a new task.
        let refused = match self.leaders.get(&leader) {
            Some(inbox) => inbox.add(followed).err(),
            None => Some(followed),
        };
        let Some(followed) = refused else { return };
        let inbox = Arc::new(FetcherPartitionInbox::default());
        inbox.add(followed).unwrap_or_else(|_| unreachable!("a new inbox is open"));
        let task = FetcherTask::new(Arc::clone(context), leader, Arc::clone(&inbox), &self.runtime);
        self.runtime.spawn(task.run());
        self.leaders.insert(leader, inbox);
    }
}

#[cfg(test)]
mod tests;
