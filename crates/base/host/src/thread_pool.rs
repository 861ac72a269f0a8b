//! A few threads for blocking work, such as reads from the disk, syncs and deletions.

use std::collections::VecDeque;
use std::io;
use std::panic::{self, AssertUnwindSafe};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use parking_lot::{Condvar, Mutex, MutexGuard};

/// A fixed number of threads that run queued tasks. Dropping the pool calls [`Pool::stop`].
#[derive(Debug)]
pub struct Pool(ThreadPoolBackend);

#[derive(Debug)]
enum ThreadPoolBackend {
    /// The usual version of a pool, which runs tasks on its own threads. [`Pool::stop`] waits for them.
    Threads {
        shared: Arc<SharedTaskQueue>,
        threads: Mutex<Vec<JoinHandle<()>>>,
    },
    Inline,
}

/// A task for a [`Pool`]. If it panics, the panic hook reports that, and the thread continues with the next task.
pub type Task = Box<dyn FnOnce() + Send>;

/// The pause that the thread of a pool makes after each task.
#[derive(Clone, Copy, Debug)]
pub struct Pace {
    pub pause: Duration,
    /// The number of waiting tasks from which on the thread makes no pause, so that it falls no further behind.
    pub backlog_max: usize,
}

impl Pool {
    /// The number of tasks that may wait for a thread. [`Pool::run`] blocks if there are more.
    pub const QUEUED_MAX: usize = 4096;

    /// Returns a pool of `threads` threads, at least 1, with the names `name-0`, `name-1` and so on.
    ///
    /// # Errors
    /// The system can't start a thread.
    pub fn new(name: &str, threads: usize) -> io::Result<Pool> {
        Pool::start(name, threads, None)
    }

    /// Returns a pool of one thread that spreads a burst of tasks over time.
    ///
    /// # Errors
    /// The system can't start a thread.
    pub fn paced(name: &str, pace: Pace) -> io::Result<Pool> {
        Pool::start(name, 1, Some(pace))
    }

    fn start(name: &str, count: usize, pace: Option<Pace>) -> io::Result<Pool> {
        assert!(count > 0, "a pool needs a thread");
        let shared = Arc::new(SharedTaskQueue::default());
        // The pool exists before its threads, so that dropping it stops them if a later one can't start.
        let mut pool = Pool(ThreadPoolBackend::Threads { shared: shared.clone(), threads: Mutex::default() });
        for index in 0..count {
            let shared = shared.clone();
            let thread = thread::Builder::new().name(format!("{name}-{index}")).spawn(move || shared.work(pace))?;
            if let ThreadPoolBackend::Threads { threads, .. } = &mut pool.0 {
                threads.get_mut().push(thread);
            }
        }
        Ok(pool)
    }

    /// Returns a simulated pool without threads. It runs each task at once on the calling thread.
    pub fn inline() -> Pool {
        Pool(ThreadPoolBackend::Inline)
    }

    /// Queues a task without ever blocking.
    ///
    /// # Errors
    /// Returns the task if [`Pool::QUEUED_MAX`] tasks are waiting or the pool has stopped.
    pub fn try_run(&self, task: Task) -> Result<(), Task> {
        match &self.0 {
            ThreadPoolBackend::Threads { shared, .. } => return shared.try_push(task),
            ThreadPoolBackend::Inline => task(),
        }
        Ok(())
    }

    /// Queues a task. Tasks start in the order in which they were queued. Blocks while [`Pool::QUEUED_MAX`] tasks are
    /// waiting. Drops the task if the pool has stopped.
    pub fn run(&self, task: Task) {
        match &self.0 {
            ThreadPoolBackend::Threads { shared, .. } => shared.push(task),
            ThreadPoolBackend::Inline => task(),
        }
    }

    /// Stops the pool: runs all queued tasks, accepts no more, and returns when the threads have ended. Everything that
    /// the tasks held is dropped by then. A task may call this or drop the pool; then its own thread is not waited for.
    pub fn stop(&self) {
        let ThreadPoolBackend::Threads { shared, threads } = &self.0 else { return };
        shared.close();
        // Taken out of the lock before the wait, so that a task may call this, too.
        let threads = std::mem::take(&mut *threads.lock());
        let here = thread::current().id();
        // A thread that waited for itself would never end.
        for thread in threads.into_iter().filter(|thread| thread.thread().id() != here) {
            // The result tells nothing: a thread catches the panics of its tasks.
            let _ = thread.join();
        }
    }
}

impl Drop for Pool {
    fn drop(&mut self) {
        self.stop();
    }
}

#[derive(Default)]
struct SharedTaskQueue {
    queue: Mutex<TaskQueue>,
    /// Wakes the pool's threads when a task is queued or the pool stops.
    filled: Condvar,
    /// Wakes callers that wait for room in the full queue when a thread takes a task or the pool stops.
    taken: Condvar,
}

#[derive(Default)]
struct TaskQueue {
    tasks: VecDeque<Task>,
    closed: bool,
}

impl SharedTaskQueue {
    fn push(&self, task: Task) {
        let full = |queue: &mut TaskQueue| queue.tasks.len() >= Pool::QUEUED_MAX && !queue.closed;
        let mut queue = self.lock();
        self.taken.wait_while(&mut queue, full);
        if queue.closed {
            // The task is dropped after the lock, because dropping what it holds may use the pool.
            drop(queue);
            return;
        }
        queue.tasks.push_back(task);
        self.filled.notify_one();
    }

    fn try_push(&self, task: Task) -> Result<(), Task> {
        let mut queue = self.lock();
        if queue.closed || queue.tasks.len() >= Pool::QUEUED_MAX {
            return Err(task);
        }
        queue.tasks.push_back(task);
        self.filled.notify_one();
        Ok(())
    }

    fn close(&self) {
        self.lock().closed = true;
        self.filled.notify_all();
        self.taken.notify_all();
    }

    fn work(&self, pace: Option<Pace>) {
        while let Some(task) = self.pop() {
            // The panic hook has already reported the panic.
            let _ = panic::catch_unwind(AssertUnwindSafe(task));
            if let Some(Pace { pause, backlog_max }) = pace {
                let may_pause = |queue: &mut TaskQueue| queue.tasks.len() < backlog_max && !queue.closed;
                self.filled.wait_while_for(&mut self.lock(), may_pause, pause);
            }
        }
    }

    /// Waits for the next task and removes it from the queue. Returns `None` once the pool has stopped and the queue is
    /// empty.
    fn pop(&self) -> Option<Task> {
        // A stopped pool still runs its queued tasks, so only an empty queue ends a thread.
        let idle = |queue: &mut TaskQueue| queue.tasks.is_empty() && !queue.closed;
        let mut queue = self.lock();
        self.filled.wait_while(&mut queue, idle);
        self.taken.notify_one();
        queue.tasks.pop_front()
    }

    fn lock(&self) -> MutexGuard<'_, TaskQueue> {
        self.queue.lock()
    }
}

impl std::fmt::Debug for SharedTaskQueue {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Shared").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
