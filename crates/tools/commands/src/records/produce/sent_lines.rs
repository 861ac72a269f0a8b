//! The way of the input lines from the task that sends them to the task that counts their results. They travel in
//! groups, because a channel would cost more for each line than the producer does.

use std::sync::Arc;

use client::Delivery;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{Semaphore, mpsc};

use crate::command_error::CommandError;

/// The largest number of lines without a result. Further lines are sent when the oldest have one.
const UNCOUNTED_MAX: usize = 1 << 17;
/// The largest number of lines that travel together.
const GROUP_MAX: usize = 256;

/// A line of the input, with the pending delivery of its record or the reason why it wasn't sent.
pub struct ProducedInputLine {
    /// The number of the line, from 1.
    pub number: u64,
    /// The length of the line in bytes without its line end; for JSON, that of the key, the value and the headers.
    pub len: usize,
    /// `true` if the record comes from a JSON object, which may have several lines or share its line.
    pub is_object: bool,
    pub delivery: Result<Delivery, CommandError>,
}

/// The end of the sending task. Dropping it hands over the last lines, so a cancellation loses none.
pub struct SentLines {
    group: Vec<ProducedInputLine>,
    groups: mpsc::Sender<Vec<ProducedInputLine>>,
    room: Arc<Semaphore>,
}

/// The end of the counting task.
pub struct UncountedLines {
    groups: mpsc::Receiver<Vec<ProducedInputLine>>,
    room: Arc<Semaphore>,
}

/// Returns the two ends.
pub fn channel() -> (SentLines, UncountedLines) {
    // Room for groups of one line, for the group that waits for permits, and for the last one.
    let ((sender, receiver), room) = (mpsc::channel(UNCOUNTED_MAX + 2), Arc::new(Semaphore::new(UNCOUNTED_MAX)));
    let sent = SentLines { group: Vec::new(), groups: sender, room: Arc::clone(&room) };
    (sent, UncountedLines { groups: receiver, room })
}

impl SentLines {
    /// Adds a line. Returns `true` if it is time for [`SentLines::hand_over`].
    pub fn push(&mut self, line: ProducedInputLine) -> bool {
        self.group.push(line);
        self.group.len() >= GROUP_MAX
    }

    /// Gives the lines so far to the counting task, and waits while too many lack a result. Always lets other tasks
    /// run, so that a failure or a signal stops the sending soon.
    pub async fn hand_over(&mut self) {
        let count = self.send_group();
        self.room.acquire_many(count as u32).await.expect("nobody closes the semaphore").forget();
        tokio::task::yield_now().await;
    }

    fn send_group(&mut self) -> usize {
        let count = self.group.len();
        if count > 0 {
            let sent = self.groups.try_send(std::mem::replace(&mut self.group, Vec::with_capacity(count)));
            assert!(!matches!(sent, Err(TrySendError::Full(_))), "the permits bound the number of groups");
        }
        count
    }
}

impl Drop for SentLines {
    fn drop(&mut self) {
        self.send_group();
    }
}

impl UncountedLines {
    /// Returns whether the next lines are there already.
    pub fn has_more(&self) -> bool {
        !self.groups.is_empty()
    }

    /// Returns the next lines; `None` after the last ones.
    pub async fn next(&mut self) -> Option<Vec<ProducedInputLine>> {
        let group = self.groups.recv().await?;
        self.room.add_permits(group.len());
        Some(group)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn the_counting_task_gets_its_turn_although_there_is_room() {
        let (mut sent, uncounted) = channel();
        sent.push(ProducedInputLine { number: 1, len: 0, is_object: false, delivery: Err(CommandError::failed("no")) });
        assert!(sent.hand_over().now_or_never().is_none() && uncounted.has_more());
    }
}
