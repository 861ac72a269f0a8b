//! Has dead letters written for the records that a group has given up, and archives the records afterwards.

use std::future::poll_fn;
use std::sync::Arc;
use std::time::Duration;

use share::{GiveUpCause, GivenUpRange};

use super::HostedSharePartition;
use super::state::HostedState;
use super::state_writes::PendingAcknowledgements;
use crate::dead_letters::{DeadLetterCause, DeadLetters, DeadRange};

/// The largest number of dead letters in one call.
const LETTERS_MAX: i64 = 500;
/// The pause after dead letters could not be written, for example because their topic is missing.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

impl HostedSharePartition {
    /// Tells the node of the records that have run out of deliveries without a dead letter since the last call.
    pub(super) fn report_dropped(&self, state: &mut HostedState) {
        let Some(records) = &state.records else { return };
        let count = records.totals.dropped - state.reported_drops;
        if count <= 0 {
            return;
        }

        state.reported_drops = records.totals.dropped;
        if self.context.dropped_jobs.add(&self.key.group, count, self.context.clock.monotonic()) {
            tracing::warn!(
                group = ?self.key.group,
                topic = %self.topic_name,
                "a queue drops jobs that have run out of deliveries: set its errors.deadletterqueue.topic.name"
            );
        }
    }

    /// Writes the next dead letters. Their records stay unfinished until that has succeeded.
    pub(super) async fn write_dead_letters(self: Arc<Self>) {
        if let Some((letters, mut given_up, stored)) = self.next_dead_letters()
            // A leader that was replaced without knowing it must not write letters for records that others still get.
            && poll_fn(|cx| stored.poll_stored(cx)).await.is_ok()
        {
            // The writer passes over records that are in the dead-letter topic already.
            let has_letters = letters.topic != self.topic_name;
            let written = self.context.dead_letters.write(letters).await;
            if let Err(unwritten) = written {
                given_up.retain(|range| range.offsets.start < unwritten);
                given_up.iter_mut().for_each(|range| range.offsets.end = range.offsets.end.min(unwritten));
            }
            self.update(|state| {
                match state.records_of(stored.generation) {
                    Some(records) if has_letters => records.dead_letters_written(&given_up),
                    Some(records) => records.archive_given_up(&given_up),
                    None => {}
                }
                // The writer has logged the reason. A failure may last for long, and the group may be deleted
                // meanwhile.
                state.wants_read |= written.is_err();
                self.call_fetcher(state);
            });
            if written.is_err() {
                tokio::time::sleep(RETRY_PAUSE).await;
            }
        }
        self.update(|state| state.running.dead_letters = false);
    }

    /// Returns the next dead letters, their records, and the write that stores these as given up.
    fn next_dead_letters(self: &Arc<Self>) -> Option<(DeadLetters, Vec<GivenUpRange>, PendingAcknowledgements)> {
        self.update(|state| {
            let records = state.records.as_ref()?;
            let (settings, given_up) = (records.settings().dead_letters.as_ref()?, records.given_up(LETTERS_MAX));
            let letters = DeadLetters {
                key: self.key.clone(),
                source: Arc::clone(&self.partition),
                topic: Arc::clone(&settings.topic),
                copies_records: settings.copies_records,
                ranges: given_up.iter().map(dead_range).collect(),
            };
            let (generation, version) = (state.generation, records.version());
            Some((letters, given_up, PendingAcknowledgements { hosted: Arc::clone(self), generation, version }))
        })
    }
}

fn dead_range(range: &GivenUpRange) -> DeadRange {
    let cause = match range.cause {
        GiveUpCause::Rejected => DeadLetterCause::Rejected,
        GiveUpCause::DeliveryLimit => DeadLetterCause::DeliveryLimit,
    };
    DeadRange { first: range.offsets.start, last: range.offsets.end + -1, delivery_count: range.delivery_count, cause }
}
