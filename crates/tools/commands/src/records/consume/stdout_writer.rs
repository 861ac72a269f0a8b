//! Standard output for members of groups, whose heartbeats must continue while the reader of the output is slow.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{FileType, fstat};
use rustix::io::retry_on_intr;
use tokio::sync::{mpsc, oneshot};

use crate::command_error::CommandError;

/// The number of bytes of formatted records that are collected before they are written to stdout.
pub const BUFFER_BYTES: usize = 256 << 10;
/// The number of bytes after which the writing thread reports its progress: the capacity of a pipe.
const STEP_BYTES: usize = 64 << 10;
/// The first and the longest time between two checks how much the reader of a pipe has read. No event reports that.
pub const FIRST_CHECK: Duration = Duration::from_millis(1);
pub const LONGEST_CHECK: Duration = Duration::from_millis(50);
/// The time that the reader gets after a signal for the lines that are under way. Their records come again otherwise.
pub const GRACE: Duration = Duration::from_secs(1);

/// Standard output, written by a separate thread.
pub struct StdoutWriter {
    /// The formatted lines that are not handed to the writing thread yet.
    pub formatted: Vec<u8>,
    writer: mpsc::Sender<WriteRequest>,
    progress: OutputProgress,
}

/// The lines to write to stdout, and the channel that returns their buffer empty, or the error.
type WriteRequest = (Vec<u8>, oneshot::Sender<io::Result<Vec<u8>>>);

/// The amount of output that has reached its reader.
#[derive(Clone)]
pub struct OutputProgress {
    written: Arc<AtomicU64>,
    is_pipe: bool,
}

impl StdoutWriter {
    /// Starts the writing thread, which keeps stdout to itself.
    pub fn start() -> StdoutWriter {
        let (writer, mut requests) = mpsc::channel::<WriteRequest>(1);
        let is_pipe = fstat(io::stdout()).is_ok_and(|stat| FileType::from_raw_mode(stat.st_mode) == FileType::Fifo);
        let progress = OutputProgress { written: Arc::default(), is_pipe };
        let written = Arc::clone(&progress.written);
        std::thread::spawn(move || {
            let out = io::stdout().lock();
            while let Some((mut formatted, done)) = requests.blocking_recv() {
                let outcome = write_counted(&out, &formatted, &written);
                formatted.clear();
                // After a signal the receiver is gone.
                let _ = done.send(outcome.map(|()| formatted));
            }
        });
        StdoutWriter { formatted: Vec::with_capacity(BUFFER_BYTES), writer, progress }
    }

    /// Writes all formatted lines to stdout, and waits until they are written.
    /// Cancelling the call does not stop the write.
    pub async fn flush(&mut self) -> Result<(), CommandError> {
        if self.formatted.is_empty() {
            return Ok(());
        }
        let (done, written) = oneshot::channel();
        let gone = || CommandError::failed("cannot write to standard output");
        self.writer.send((std::mem::take(&mut self.formatted), done)).await.map_err(|_| gone())?;
        self.formatted = written.await.map_err(|_| gone())??;
        Ok(())
    }

    /// Returns a view of the progress, which can be read during a flush.
    pub fn progress(&self) -> OutputProgress {
        self.progress.clone()
    }
}

impl OutputProgress {
    /// Returns the number of bytes that were written to stdout so far.
    pub fn written(&self) -> u64 {
        self.written.load(Ordering::Acquire)
    }

    /// Returns a number of bytes that have certainly reached the reader. Bytes in a pipe don't count, because they are
    /// lost when the reader exits.
    pub fn delivered(&self) -> u64 {
        // In this order, a write in between makes the result smaller.
        let written = self.written();
        let unread = if self.is_pipe { rustix::io::ioctl_fionread(io::stdout()).unwrap_or(0) } else { 0 };
        written.saturating_sub(unread)
    }
}

/// Writes `bytes` without a buffer, and adds their number to `written`. The part of a write that a pipe has taken
/// before its reader exits counts too, because the pipe reports that part as unread.
fn write_counted(out: &io::StdoutLock<'_>, mut bytes: &[u8], written: &AtomicU64) -> io::Result<()> {
    while !bytes.is_empty() {
        let len = retry_on_intr(|| rustix::io::write(out, &bytes[..bytes.len().min(STEP_BYTES)]))?;
        if len == 0 {
            return Err(io::ErrorKind::WriteZero.into());
        }
        written.fetch_add(len as u64, Ordering::Release);
        bytes = &bytes[len..];
    }
    Ok(())
}

/// Fails as a write would if stdout is a pipe whose reader has exited.
pub fn check_stdout_is_open() -> io::Result<()> {
    let stdout = io::stdout();
    let mut polled = [PollFd::new(&stdout, PollFlags::empty())];
    let has_event = poll(&mut polled, Some(&Timespec { tv_sec: 0, tv_nsec: 0 })).is_ok_and(|ready| ready > 0);
    match has_event && polled[0].revents().intersects(PollFlags::ERR | PollFlags::HUP) {
        true => Err(io::ErrorKind::BrokenPipe.into()),
        false => Ok(()),
    }
}
