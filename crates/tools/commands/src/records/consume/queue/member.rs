//! The membership of `ottla consume --queue` in its share group: commits, renewals and the end.

use std::io;
use std::time::Duration;

use admin::escape::{KeptControlChars, escaped};
use client::{Acknowledgement, Outcomes, ShareConsumer, ShareRecord, TopicPartition};

use crate::input::signals::{SignalListener, StopSignal};

/// The longest time that the command waits at its end for the member to release its records and leave the group.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

/// A member of a share group, with the signals that stop it.
pub struct QueueMember {
    /// The consumer that holds the records.
    pub consumer: ShareConsumer,
    /// The signals so far.
    pub signals: StopRequests,
    /// The number of deliveries after which the group gives a record up, as it was at the start of the worker.
    pub delivery_limit: Option<i64>,
    /// `true` if the group's configs had no dead-letter topic at the start. Apache Kafka tells that only there.
    pub drops_jobs: bool,
    /// The number of records that this member has released in their last delivery, and that got no dead letter.
    pub dropped: u64,
}

/// A receiver of Ctrl-C and SIGTERM that remembers them, so that it doesn't matter which wait has caught one.
pub struct StopRequests {
    listener: SignalListener,
    /// `true` after the first signal: the member takes no further records.
    pub is_stopping: bool,
    /// The latest signal after the first one: the member does not finish its work.
    pub repeated: Option<StopSignal>,
}

impl StopRequests {
    /// Starts to receive the signals, which from then on no longer end the process.
    pub fn listen() -> io::Result<StopRequests> {
        Ok(StopRequests { listener: SignalListener::listen()?, is_stopping: false, repeated: None })
    }

    /// Waits for the next signal.
    pub async fn next(&mut self) {
        let signal = self.listener.caught().await;
        self.repeated = self.is_stopping.then_some(signal);
        self.is_stopping = true;
    }
}

impl QueueMember {
    /// Queues an acknowledgement for the next commit.
    pub fn acknowledge(&mut self, delivery: &ShareRecord, acknowledgement: Acknowledgement) {
        self.consumer.acknowledge(delivery, acknowledgement);
        if acknowledgement == Acknowledgement::Release {
            self.note_release(delivery);
        }
    }

    /// Notes that a record goes back to the queue, now or when the member closes.
    pub fn note_release(&mut self, delivery: &ShareRecord) {
        if delivery.is_dropped_if_released || (self.drops_jobs && self.is_last(delivery)) {
            self.dropped += 1;
        }
    }

    /// Returns whether the group gives the record up unless this delivery succeeds.
    pub fn is_last(&self, delivery: &ShareRecord) -> bool {
        let is_at_limit = self.delivery_limit.is_some_and(|limit| i64::from(delivery.delivery_count) >= limit);
        is_at_limit || delivery.is_dropped_if_released
    }

    /// Waits until the acknowledgements are stored, or a signal comes. A failure is only a warning, because the records
    /// stay in the queue.
    pub async fn commit(&mut self) {
        tokio::select! {
            results = self.consumer.commit() => warn_of(results),
            () = self.signals.next() => {}
        }
    }

    /// Renews the locks of records.
    pub async fn renew(&mut self, records: &[ShareRecord]) {
        for record in records {
            self.consumer.acknowledge(record, Acknowledgement::Renew);
        }
        self.commit().await;
    }

    /// Stores the last acknowledgements, releases all other records, and leaves the group.
    pub async fn close(self) {
        warn_of(self.consumer.close(CLOSE_TIMEOUT).await);
    }
}

/// Returns the time between two renewals of the lock of a record, such that one of them may fail.
pub fn renewal_interval(record: &ShareRecord) -> Duration {
    record.lock_duration / 3
}

fn warn_of(results: Outcomes<TopicPartition, ()>) {
    for refusal in results.into_iter().filter_map(|(_, result)| result.err()) {
        warn(&format!("records may be delivered again: {refusal}"));
    }
}

/// Logs a warning. Its text may have names that others have chosen.
pub fn warn(text: &str) {
    tracing::warn!("{}", escaped(text.as_bytes(), KeptControlChars::Nothing));
}
