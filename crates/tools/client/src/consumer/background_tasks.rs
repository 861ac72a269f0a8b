//! Background tasks that send a consumer's requests.
//!
//! [`Consumer::fetch`] waits for their results. A cancelled call cancels no task, so that requests end even when the
//! caller only makes short calls.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use super::background_task_result::ConsumerTaskResult;
use super::partition_reader::PartitionReader;
use super::{Consumer, PollError};
use crate::{Client, RequestError, Topic};

/// The longest wait for the result of a background task before the consumer checks again which requests to send.
/// Retries may be due earlier.
const RECHECK_INTERVAL: Duration = Duration::from_secs(1);

impl Consumer {
    /// Sends the requests that are needed, waits for the next result of a background task, and handles it. Returns
    /// `false` when no partition is left to read.
    pub(super) async fn fetch(&mut self) -> Result<bool, PollError> {
        let now = Instant::now();
        self.ask(now)?;
        if self.partitions.iter().all(|reader| reader.paused || reader.is_done()) {
            return Ok(false);
        }
        let wake = self.wake(now);
        // Both branches are safe to cancel, and a result is handled without another wait, so none is lost.
        let done = tokio::select! {
            Some(joined) = self.tasks.join_next() => joined.expect("a task does not panic and is not cancelled"),
            () = sleep_until(wake) => return Ok(true),
        };
        let taken = self.take(done);
        // The next requests leave before the records are used, so that the broker works meanwhile.
        let asked = if self.arrived.is_empty() { Ok(()) } else { self.ask(Instant::now()) };
        taken.and(asked).map(|()| true)
    }

    /// Returns the next time at which a retry or a refresh of the metadata is due.
    fn wake(&self, now: Instant) -> Instant {
        let paused =
            self.partitions.iter().filter(|reader| reader.is_wanted()).filter_map(|reader| reader.retries.not_before());
        let next = paused.filter(|not_before| *not_before > now).min();
        next.unwrap_or(now + RECHECK_INTERVAL).min(self.refresh)
    }

    fn take(&mut self, done: ConsumerTaskResult) -> Result<(), PollError> {
        match done {
            ConsumerTaskResult::Fetched(fetched) => self.take_fetched(fetched),
            ConsumerTaskResult::LookedUp(topic, found) => {
                self.looking_up.retain(|looked_up| *looked_up != topic);
                self.take_topic(&topic, found)
            }
            ConsumerTaskResult::Reset(token, found) => self.take_reset(token, found),
            ConsumerTaskResult::Validated(changed, end) => self.take_validated(&changed, end),
        }
    }

    /// Requests the metadata of a topic in the background, unless a request for it is under way.
    pub(super) fn look_up_topic(&mut self, topic: &Arc<str>) {
        if self.looking_up.contains(topic) {
            return;
        }
        self.looking_up.push(Arc::clone(topic));
        let (client, topic) = (self.client.clone(), Arc::clone(topic));
        self.tasks.spawn(async move {
            let found = client.refresh_topic(&topic, false).await;
            ConsumerTaskResult::LookedUp(topic, found)
        });
    }

    /// Requests the metadata of all topics if their refresh is due. A leader may have changed without an error from the
    /// old one.
    pub(super) fn refresh_topics(&mut self, now: Instant) {
        if now < self.refresh {
            return;
        }
        self.refresh = now + self.client.config().metadata_max_age;
        let mut topics: Vec<Arc<str>> = self.partitions.iter().map(|reader| Arc::clone(&reader.topic)).collect();
        topics.sort_unstable();
        topics.dedup();
        topics.iter().for_each(|topic| self.look_up_topic(topic));
    }

    /// Handles the result of a metadata request for the topic `name`. Delays the next request for each of its
    /// partitions that has no leader, or for all of them if the metadata request failed. Returns the error if it is
    /// permanent, or if a partition had only errors for the retry timeout.
    fn take_topic(&mut self, name: &Arc<str>, found: Result<Arc<Topic>, RequestError>) -> Result<(), PollError> {
        let of_topic = self.partitions.iter().filter(|reader| reader.topic == *name && reader.is_wanted());
        let has_leader = |reader: &PartitionReader| found.as_ref().is_ok_and(|topic| reader.led_in(topic).is_some());
        let failed: Vec<&PartitionReader> = of_topic.filter(|reader| !has_leader(reader)).collect();
        let Some(first) = failed.first() else { return Ok(()) };
        let index = first.topic_partition().partition;
        let tokens: Vec<u64> = failed.iter().map(|reader| reader.token).collect();
        self.retry_later(&tokens, found.map_or_else(|error| error, |topic| topic.no_leader(index).into()))
    }

    /// Delays the next request for the partition readers with these tokens. Returns the error if it is permanent, or if
    /// one of the readers had only errors for the retry timeout.
    pub(super) fn retry_later(&mut self, tokens: &[u64], error: RequestError) -> Result<(), PollError> {
        let (now, patience) = (Instant::now(), self.config.retry_timeout);
        let client: &Client = &self.client;
        // Kafka counts damage as temporary, but a broker of Ottla reports only what it can't repair.
        let is_damage =
            matches!(&error, RequestError::Refused(refusal) if refusal.code == wire::ErrorCode::CORRUPT_MESSAGE);
        let mut is_over = is_damage || !error.is_retriable();
        for reader in self.partitions.iter_mut().filter(|reader| tokens.contains(&reader.token)) {
            is_over |= reader.retries.fail(now, patience, |tries| client.next_pause(tries));
            // The next metadata request, which retries, shows whether the topic still exists.
            client.forget_topic(&reader.topic);
        }
        if is_over {
            return Err(error.into());
        }
        tracing::debug!(%error, "repeating a fetch");
        Ok(())
    }
}
