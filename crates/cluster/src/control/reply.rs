//! The way of an answer from the thread `controller` to the task that has asked.

use std::time::Duration;

use controller::ControllerResponse;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};

use super::error::ControllerCommandError;

/// The result of a request to the controller.
pub type ControllerAnswer = Result<ControllerResponse, ControllerCommandError>;

/// The controller's end of the way.
pub struct ControllerReply {
    answer: oneshot::Sender<ControllerAnswer>,
    hold: AnswerHold,
}

/// Holds an answer back until this value is dropped, which happens when its metadata are in force on this node.
pub struct AnswerHold {
    _released_by_drop: oneshot::Sender<()>,
}

/// The asking task's end of the way.
pub struct AwaitedAnswer {
    answer: oneshot::Receiver<ControllerAnswer>,
    release: oneshot::Receiver<()>,
}

/// Returns both ends of the way for one answer.
pub fn channel() -> (ControllerReply, AwaitedAnswer) {
    let ((sender, answer), (_released_by_drop, release)) = (oneshot::channel(), oneshot::channel());
    (ControllerReply { answer: sender, hold: AnswerHold { _released_by_drop } }, AwaitedAnswer { answer, release })
}

impl ControllerReply {
    /// Sends the answer. The task takes it when the result is dropped.
    pub fn send(self, answer: ControllerAnswer) -> AnswerHold {
        // Fails when the client has closed its connection.
        let _ = self.answer.send(answer);
        self.hold
    }
}

impl AwaitedAnswer {
    /// Waits for the answer, and until its metadata are in force on this node.
    pub async fn in_force(self) -> ControllerAnswer {
        let _ = self.release.await;
        self.answer.await.map_err(|_| ControllerCommandError::Stopping)?
    }

    /// Waits like [`AwaitedAnswer::in_force`], but at most for `timeout`. A node whose disk hangs, or that has no file
    /// descriptors, puts no metadata in force. After half of the time, the client gets what was decided all the same,
    /// as from Apache Kafka: it would repeat a request that has timed out, and be told that its topic exists already.
    /// That half includes the time for which the node has `stood_still` already, so that the waits of requests behind
    /// each other don't add up.
    pub async fn within(self, timeout: Duration, stood_still: Duration) -> ControllerAnswer {
        let began = Instant::now();
        let _ = timeout_at(began + (timeout / 2).saturating_sub(stood_still), self.release).await;
        let answer = timeout_at(began + timeout, self.answer).await.map_err(|_| ControllerCommandError::TimedOut)?;
        answer.map_err(|_| ControllerCommandError::Stopping)?
    }
}
