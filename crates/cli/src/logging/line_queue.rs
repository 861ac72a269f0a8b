//! Writes the log lines of a node on a thread of its own, because stderr may be a file on a disk that hangs, or a pipe
//! that nobody reads. The threads that must report such a disk would otherwise wait for it, too.
//!
//! A thread that logs waits a short time for its line. So while stderr works, a crash loses no line.

use std::io::{self, Write};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::{Condvar, Mutex, MutexGuard};

/// The time that a thread waits for its line. After that, no thread waits until all lines are written.
const TIMEOUT: Duration = Duration::from_millis(500);
/// The time that a process waits for its lines before it ends.
const LAST_TIMEOUT: Duration = Duration::from_secs(10);
/// The size in bytes of the waiting lines from which on further ones are dropped.
const WAITING_BYTES_MAX: usize = 1 << 20;

/// The queue of this process, if it has one.
static STARTED: OnceLock<Arc<LineQueue>> = OnceLock::new();

/// Waits a limited time until the lines that were logged are written. The process calls this before it ends.
pub fn await_last_lines() {
    if let Some(queue) = STARTED.get() {
        queue.has_written.wait_while_for(&mut queue.lock(), |state| state.written < state.added, LAST_TIMEOUT);
    }
}

/// The lines on their way to stderr. Each write takes one line.
#[derive(Default)]
pub struct LineQueue {
    state: Mutex<QueueState>,
    has_lines: Condvar,
    has_written: Condvar,
}

#[derive(Default)]
struct QueueState {
    waiting: Vec<u8>,
    /// The number of lines that were ever added to `waiting`.
    added: u64,
    written: u64,
    /// The number of dropped lines of which no line has told yet.
    dropped: u64,
    is_stalled: bool,
}

impl LineQueue {
    /// Starts the thread `stderr`, which runs until the process ends.
    pub fn start() -> io::Result<Arc<LineQueue>> {
        let queue = Arc::clone(STARTED.get_or_init(Arc::default));
        let shared = Arc::clone(&queue);
        std::thread::Builder::new().name("stderr".to_owned()).spawn(move || {
            loop {
                shared.write_next(&mut io::stderr());
            }
        })?;
        Ok(queue)
    }

    /// Waits for lines, and writes them to `target`.
    fn write_next(&self, target: &mut impl Write) {
        let mut state = self.lock();
        self.has_lines.wait_while(&mut state, |state| state.waiting.is_empty());
        let (lines, added, dropped) =
            (std::mem::take(&mut state.waiting), state.added, std::mem::take(&mut state.dropped));
        // This thread must not wait for a line of its own.
        state.is_stalled |= dropped > 0;
        drop(state);
        if dropped > 0 {
            tracing::warn!(lines = dropped, "log lines were dropped, because stderr took none for too long");
        }
        // There is no other place to report an error.
        let _ = target.write_all(&lines);
        let mut state = self.lock();
        state.written = added;
        state.is_stalled &= !state.waiting.is_empty();
        self.has_written.notify_all();
    }

    fn lock(&self) -> MutexGuard<'_, QueueState> {
        self.state.lock()
    }
}

impl Write for &LineQueue {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let mut state = self.lock();
        if state.waiting.len() >= WAITING_BYTES_MAX {
            state.dropped += 1;
            return Ok(line.len());
        }
        state.waiting.extend_from_slice(line);
        state.added += 1;
        self.has_lines.notify_one();
        let own = state.added;
        let wait =
            self.has_written.wait_while_for(&mut state, |state| state.written < own && !state.is_stalled, TIMEOUT);
        state.is_stalled |= wait.timed_out();
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_wait_in_bounded_memory_while_nothing_is_written() {
        let (queue, line) = (LineQueue::default(), [b'x'; 1024]);
        (0..1030).for_each(|_| (&queue).write_all(&line).unwrap());
        assert_eq!(queue.lock().dropped, 6);
        let mut target = Vec::new();
        queue.write_next(&mut target);
        assert_eq!(target.len(), WAITING_BYTES_MAX);
        assert!(!queue.lock().is_stalled);
    }
}
