//! The settings that apply to the share partitions of one group: its own configs, else the broker's.

use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use config_types::share_partitions::Settings;
use metadata::{Configs, Image};

/// The level of `share.version` from which all brokers know dead letters (KIP-1191).
const ARCHIVING_FROM: i16 = 2;

/// The settings that apply to the share partitions of one group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupSettings {
    /// The time for which a member holds a record: `share.record.lock.duration.ms`.
    pub lock_duration: Duration,
    /// The number of deliveries after which a record is given up: `share.delivery.count.limit`.
    pub delivery_count_limit: i16,
    /// The number of unfinished records from which no new ones are delivered: `share.partition.max.record.locks`.
    pub record_locks_max: u32,
    /// `true` if members may renew their locks: `share.renew.acknowledge.enable`.
    pub allows_renewal: bool,
    /// `true` if records of open and aborted transactions are not delivered: `share.isolation.level`.
    pub reads_committed: bool,
    /// The offset at which the group begins in a partition without a stored start: `share.auto.offset.reset`.
    pub offset_reset: OffsetReset,
    /// The wait before the second delivery of a record, which doubles with each further one:
    /// `ottla.share.retry.backoff.ms`.
    pub backoff: Duration,
    /// The longest wait between two deliveries, or zero for no limit: `ottla.share.retry.backoff.max.ms`.
    pub backoff_max: Duration,
    /// The age that a record must have for its first delivery: `ottla.share.delivery.delay.ms`.
    pub delivery_delay: Duration,
    /// The destination of records that are given up; `None` if they are archived at once.
    pub dead_letters: Option<DeadLetterSettings>,
    /// `true` if every broker that may lead the partition knows the stored state Archiving. Kafka 4.3 loads that state
    /// but never leaves it, which stops the partition for the group.
    pub may_store_archiving: bool,
}

/// The destination of the records that a group gives up (KIP-1191).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeadLetterSettings {
    /// The topic of the dead letters: `errors.deadletterqueue.topic.name`.
    pub topic: Arc<str>,
    /// `true` if a dead letter has the content of its record: `errors.deadletterqueue.copy.record.enable`.
    pub copies_records: bool,
}

/// The offset at which a group begins in a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetReset {
    /// The high watermark.
    Latest,
    /// The log start offset.
    Earliest,
    /// The first record that is not older than this.
    ByDuration(Duration),
}

impl GroupSettings {
    /// Returns the settings of `group` in the cluster metadata.
    pub fn of(group: &str, image: &Image, broker: &Settings) -> GroupSettings {
        let configs = image.group_configs().of(group).map(Arc::as_ref);
        let may_store_archiving = image.feature(metadata::features::SHARE_VERSION) >= ARCHIVING_FROM;
        GroupSettings { may_store_archiving, ..GroupSettings::from_configs(configs, broker) }
    }

    /// Returns the settings of a group with these `configs`. A value outside the broker's bounds, which may have
    /// changed since it was set, counts as the nearest bound.
    pub(crate) fn from_configs(configs: Option<&Configs>, broker: &Settings) -> GroupSettings {
        let text = |key| configs.and_then(|configs| configs.value(key)).map(str::trim);
        let is = |key, word: &str| text(key).is_some_and(|value| value.eq_ignore_ascii_case(word));
        let time = |key| number(text(key)).map(Duration::from_millis);
        let dead_letter_topic = text(config_types::keys::DEAD_LETTER_TOPIC).filter(|name| !name.is_empty());
        GroupSettings {
            lock_duration: time("share.record.lock.duration.ms")
                .map_or(broker.lock_duration, |own| within(own, &broker.lock_duration_bounds)),
            delivery_count_limit: number(text("share.delivery.count.limit"))
                .map_or(broker.delivery_count_limit, |own| within(own, &broker.delivery_count_limit_bounds)),
            record_locks_max: number(text("share.partition.max.record.locks"))
                .map_or(broker.record_locks_max, |own| within(own, &broker.record_locks_max_bounds)),
            allows_renewal: !is("share.renew.acknowledge.enable", "false"),
            reads_committed: is("share.isolation.level", "read_committed"),
            offset_reset: text("share.auto.offset.reset").and_then(OffsetReset::parse).unwrap_or(OffsetReset::Latest),
            backoff: time("ottla.share.retry.backoff.ms").unwrap_or_default(),
            backoff_max: time("ottla.share.retry.backoff.max.ms").unwrap_or_default(),
            delivery_delay: time("ottla.share.delivery.delay.ms").unwrap_or_default(),
            dead_letters: dead_letter_topic.map(|topic| DeadLetterSettings {
                topic: topic.into(),
                copies_records: is("errors.deadletterqueue.copy.record.enable", "true"),
            }),
            may_store_archiving: false,
        }
    }

    /// Returns the wait before the next delivery of a record that was delivered `delivery_count` times.
    pub(crate) fn backoff_after(&self, delivery_count: i16) -> Duration {
        let doublings = u32::try_from(delivery_count.saturating_sub(1)).unwrap_or(0);
        let wait = self.backoff.saturating_mul(2u32.saturating_pow(doublings));
        if self.backoff_max.is_zero() { wait } else { wait.min(self.backoff_max) }
    }
}

impl OffsetReset {
    /// Reads a value of `share.auto.offset.reset`; `None` if it is invalid.
    pub fn parse(text: &str) -> Option<OffsetReset> {
        match text {
            "latest" => Some(OffsetReset::Latest),
            "earliest" => Some(OffsetReset::Earliest),
            _ => iso_duration(text.strip_prefix("by_duration:")?).map(OffsetReset::ByDuration),
        }
    }
}

fn number<T: FromStr>(text: Option<&str>) -> Option<T> {
    text?.parse().ok()
}

fn within<T: Ord + Copy>(value: T, bounds: &std::ops::RangeInclusive<T>) -> T {
    // Not `clamp`, which panics if an operator has swapped the bounds.
    value.max(*bounds.start()).min(*bounds.end())
}

/// Reads a duration of the form `PnDTnHnMn.nS` (ISO 8601), in which each part may be missing.
fn iso_duration(text: &str) -> Option<Duration> {
    let text = text.to_ascii_uppercase();
    let parts = text.strip_prefix('P').filter(|parts| !parts.is_empty())?;
    let (date, time) = parts.split_once('T').unwrap_or((parts, ""));
    let mut seconds = 0.0;
    for (mut rest, units) in [(date, &[('D', 86_400.0)][..]), (time, &[('H', 3600.0), ('M', 60.0), ('S', 1.0)])] {
        for (unit, factor) in units {
            if let Some((count, after)) = rest.split_once(*unit) {
                seconds += count.parse::<f64>().ok()? * factor;
                rest = after;
            }
        }
        if !rest.is_empty() {
            return None;
        }
    }
    Duration::try_from_secs_f64(seconds).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_have_the_form_of_iso_8601() {
        let ms = |text| iso_duration(text).map(|duration| duration.as_millis());
        assert_eq!(ms("P2DT3H4M5.25S"), Some(183_845_250));
        assert_eq!((ms("PT10M"), ms("p1d"), ms("PT0S")), (Some(600_000), Some(86_400_000), Some(0)));
        for invalid in ["", "P", "1H", "P1H", "PT1S1H", "PT-1S", "PTS", "PT1"] {
            assert_eq!(ms(invalid), None, "{invalid}");
        }
    }

    #[test]
    fn the_back_off_doubles_up_to_its_limit() {
        let defaults = GroupSettings::from_configs(None, &Settings::default());
        assert_eq!(defaults.backoff_after(4), Duration::ZERO);
        let unlimited = GroupSettings { backoff: Duration::from_secs(1), ..defaults };
        let limited = GroupSettings { backoff_max: Duration::from_secs(5), ..unlimited.clone() };
        assert_eq!([1, 2, 3, 4].map(|count| unlimited.backoff_after(count).as_secs()), [1, 2, 4, 8]);
        assert_eq!([1, 3, 4, i16::MAX].map(|count| limited.backoff_after(count).as_secs()), [1, 4, 5, 5]);
    }
}
