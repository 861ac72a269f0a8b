//! Marks cluster metadata that has lost committed changes, as after a restore of the controllers from a backup.
//!
//! Such metadata may have a shorter retention than the users have set, or lack topics and moves. Each broker notes in
//! its log directories how much metadata it has applied, and names that position when it registers. If the active
//! controller lacks the position, it sets the config [`NOTICED_MS`] for all brokers. That config is a gate: until an
//! operator removes it, the cluster creates no partition, lets nothing expire, and ends no earlier transaction.

use std::fmt;

use record::{LeaderEpoch, Offset, Timestamp};

use crate::balance::marks::OWNER;
use crate::records::ConfigRecord;
use crate::{ConfigResource, Image, LogEnd, Record, Refusal};

/// The config of all brokers with the time at which the rollback was noticed, in milliseconds since the Unix epoch.
pub const NOTICED_MS: &str = config_types::keys::ROLLBACK_NOTICED_MS;

/// The hidden config with the offset and the epoch at which the latest recovery of a lost quorum began.
const RECOVERED_AT: &str = "quorum.recovered.at";

/// The position up to which a broker has applied the metadata log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AppliedPosition {
    /// The end of the last applied batch.
    pub end: LogEnd,
    /// The timestamp of that batch; -1 if unknown. A restored quorum uses offsets and epochs again, but at other times.
    pub timestamp_ms: i64,
}

impl AppliedPosition {
    /// A position that all metadata lacks. A broker names it if it knows of a rollback in another way.
    pub const LOST: AppliedPosition =
        AppliedPosition { end: LogEnd { offset: Offset(i64::MAX), epoch: LeaderEpoch(0) }, timestamp_ms: -1 };

    /// Returns the position of a broker that has applied `image`.
    pub fn of(image: &Image) -> AppliedPosition {
        AppliedPosition { end: image.end(), timestamp_ms: image.last_batch_ms().unwrap_or(-1) }
    }

    /// Parses the text that `Display` writes.
    pub fn parse(text: &str) -> Option<AppliedPosition> {
        let mut words = text.split_whitespace();
        let (offset, epoch) = (Offset(words.next()?.parse().ok()?), LeaderEpoch(words.next()?.parse().ok()?));
        Some(AppliedPosition { end: LogEnd { offset, epoch }, timestamp_ms: words.next()?.parse().ok()? })
    }

    /// Returns whether `image`, the latest metadata, proves without its log that it never had this position.
    pub fn is_missing_from(&self, image: &Image) -> bool {
        let recovery = image.broker_configs(OWNER).and_then(|configs| configs.value(RECOVERED_AT));
        let is_of_lost_quorum = |at: AppliedPosition| self.end.offset > at.end.offset && self.end.epoch < at.end.epoch;
        self.end.offset > image.end().offset
            || self.end.epoch > image.end().epoch
            || recovery.and_then(AppliedPosition::parse).is_some_and(is_of_lost_quorum)
    }
}

impl fmt::Display for AppliedPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.end.offset.0, self.end.epoch.0, self.timestamp_ms)
    }
}

/// Returns the value of [`NOTICED_MS`]; `None` without a rollback, or if an operator has accepted it.
fn noticed_ms(image: &Image) -> Option<i64> {
    image.default_broker_configs().value(NOTICED_MS)?.trim().parse().ok()
}

/// Returns whether `image` has lost changes, and no operator has accepted that yet.
pub fn is_pending(image: &Image) -> bool {
    noticed_ms(image).is_some()
}

/// Returns whether a transaction that began at `started_at` must wait for the acceptance before it gets its markers.
/// The logs that have its records may still be strays.
pub fn holds_transaction(image: &Image, started_at: Timestamp) -> bool {
    noticed_ms(image).is_some_and(|noticed_ms| started_at.0 < noticed_ms)
}

/// Refuses new partitions until the acceptance. An empty log would hide a stray: groups would start over, and
/// transactions would never end.
pub(crate) fn check_creation(image: &Image) -> Result<(), Refusal> {
    let text = "the cluster's metadata has lost changes, and maybe these partitions: adopt any strays with `ottla topic \
                adopt`, and accept the metadata first";
    if is_pending(image) { Err(Refusal::PolicyViolation(text.into())) } else { Ok(()) }
}

/// Returns the record that marks the metadata as rolled back.
pub(crate) fn mark(now_ms: i64) -> Record {
    ConfigRecord::new(&ConfigResource::DefaultBroker, NOTICED_MS, Some(now_ms.to_string().into())).into()
}

/// Returns the record which notes that one controller continues `image` alone in `epoch`. Its log starts over there, so
/// only this record reports whether a broker has got further with the lost quorum.
pub fn recovery_record(image: &Image, epoch: LeaderEpoch) -> Record {
    let at = AppliedPosition { end: LogEnd { epoch, ..image.end() }, timestamp_ms: -1 };
    ConfigRecord::new(&ConfigResource::Broker(OWNER), RECOVERED_AT, Some(at.to_string().into())).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_after_the_end_or_of_a_lost_quorum_are_missing() {
        let position = |text| AppliedPosition::parse(text).unwrap();
        let mut image = Image::default().at(position("10 2 -1").end);
        image.apply(&recovery_record(&image, LeaderEpoch(100))).unwrap();
        let image = image.at(position("50 101 -1").end);
        for (text, is_missing) in [
            ("10 2 7", false),
            ("11 2 7", true),
            ("11 100 7", false),
            ("50 101 7", false),
            ("51 101 7", true),
            ("40 102 7", true),
        ] {
            assert_eq!(position(text).is_missing_from(&image), is_missing, "{text}");
        }
    }
}
