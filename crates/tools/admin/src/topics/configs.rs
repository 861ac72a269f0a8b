//! The meaning of a topic's configs: its retention, and values in the units that people use.

use std::time::Duration;

use client::links::MIRROR;
use client::{ConfigSource, TopicConfig, UNFINISHED_RESTORE};

use crate::formatting::{count, duration, plural, size};

/// The configs of one topic. The list is empty if the broker refused to return them.
#[derive(Clone, Copy, Default)]
pub struct TopicConfigs<'a>(pub &'a [TopicConfig]);

impl<'a> TopicConfigs<'a> {
    /// Returns the config `key`; `None` if the topic has no such config.
    pub fn find(self, key: &str) -> Option<&'a TopicConfig> {
        self.0.iter().find(|config| config.key == key)
    }

    /// Returns the value of the config `key`; an empty text if the value is unknown.
    pub fn value(self, key: &str) -> &'a str {
        self.find(key).and_then(|config| config.value.as_deref()).unwrap_or_default().trim()
    }

    /// Returns whether the topic's `cleanup.policy` has `compact`.
    pub fn is_compacted(self) -> bool {
        self.has_policy("compact")
    }

    /// Returns whether the broker deletes records of the topic on request. A topic that is only compacted would lose
    /// the latest records of some keys.
    pub fn allows_delete_records(self) -> bool {
        self.has_policy("delete") || !self.is_compacted()
    }

    /// Returns whether the restore of the topic is unfinished.
    pub fn is_being_restored(self) -> bool {
        !self.value(UNFINISHED_RESTORE).is_empty()
    }

    /// Returns whether a link fills the topic, which takes no records of producers meanwhile.
    pub fn is_mirror(self) -> bool {
        !self.value(MIRROR).is_empty()
    }

    /// Returns the topic's `min.insync.replicas`; 1 if the value is unknown.
    pub fn min_insync_replicas(self) -> usize {
        self.value("min.insync.replicas").parse().unwrap_or(1)
    }

    /// Returns the rules by which the topic loses old records.
    pub fn retention(self) -> Retention {
        let limit = |key| {
            let limit = self.value(key).parse::<i64>().ok().filter(|limit| *limit != i64::MAX);
            limit.and_then(|limit| u64::try_from(limit).ok()).filter(|_| self.has_policy("delete"))
        };
        Retention { ms: limit("retention.ms"), bytes: limit("retention.bytes"), is_compacted: self.is_compacted() }
    }

    /// Returns the time for which an Ottla cluster keeps the topic after its deletion.
    pub fn kept_for(self) -> Duration {
        let set = self.find("file.delete.delay.ms").filter(|config| config.source != ConfigSource::Default);
        let ms = set.and_then(|config| self.value(&config.key).parse().ok());
        ms.map_or_else(|| config::TopicConfig::default().deleted_topic_delay, Duration::from_millis)
    }

    fn has_policy(self, policy: &str) -> bool {
        self.value("cleanup.policy").split(',').any(|entry| entry.trim() == policy)
    }
}

/// The rules by which a topic loses old records. A limit that `cleanup.policy` switches off is `None`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retention {
    /// The age from which records are deleted, in milliseconds.
    pub ms: Option<u64>,
    /// The size of a partition above which its oldest segments are deleted.
    pub bytes: Option<u64>,
    /// `true` if only the last record of each key is kept.
    pub is_compacted: bool,
}

impl Retention {
    /// Returns the rules in a few words for a table, such as `7 days, compacted`.
    pub fn summary(self) -> String {
        let rules = [self.ms.map(span), self.bytes.map(size), self.is_compacted.then(|| "compacted".to_owned())];
        let rules: Vec<String> = rules.into_iter().flatten().collect();
        if rules.is_empty() { "forever".to_owned() } else { rules.join(", ") }
    }

    /// Returns the rules in whole sentences.
    pub fn sentences(self) -> String {
        let limits = match (self.ms.map(span), self.bytes.map(size)) {
            (Some(age), None) => format!("Records are deleted after {age}."),
            (None, Some(bytes)) => format!("The oldest records are deleted when a partition has more than {bytes}."),
            (Some(age), Some(bytes)) => {
                format!("Records are deleted after {age}, or earlier when a partition has more than {bytes}.")
            }
            (None, None) if self.is_compacted => "No record is deleted by age or size.".to_owned(),
            (None, None) => "Records are kept forever.".to_owned(),
        };
        if self.is_compacted { format!("Compaction keeps the last record of each key. {limits}") } else { limits }
    }

    /// Returns those of the rules that may delete records which the rules `before` keep.
    pub fn stricter_than(self, before: Retention) -> Retention {
        let lower = |new: Option<u64>, old: Option<u64>| new.filter(|new| old.is_none_or(|old| *new < old));
        Retention {
            ms: lower(self.ms, before.ms),
            bytes: lower(self.bytes, before.bytes),
            is_compacted: self.is_compacted && !before.is_compacted,
        }
    }
}

/// Returns the `value` of the topic config `key` for people, such as `7 days`; `None` if it is no time and no size.
pub fn in_units(key: &str, value: &str) -> Option<String> {
    let number: i64 = value.trim().parse().ok()?;
    if number == i64::MAX || (number < 0 && key.starts_with("retention.")) {
        return Some("no limit".to_owned());
    }
    let number = u64::try_from(number).ok()?;
    match key.rsplit('.').next() {
        Some("ms") => Some(span(number)),
        Some("bytes") => Some(size(number)),
        _ => None,
    }
}

/// Formats milliseconds in the largest unit that divides them, such as `7 days` and `90 minutes`.
pub fn span(ms: u64) -> String {
    let units = [(86_400_000, "day"), (3_600_000, "hour"), (60_000, "minute"), (1_000, "second")];
    match units.into_iter().find(|(unit, _)| ms > 0 && ms.is_multiple_of(*unit) && ms / unit < 10_000) {
        Some((unit, noun)) => plural(ms / unit, noun),
        None if ms < 60_000 => format!("{} ms", count(ms)),
        None => duration(Duration::from_millis(ms)),
    }
}

/// Returns the description of the topic config `key`; `None` for a key that Ottla doesn't have.
pub fn description(key: &str) -> Option<&'static str> {
    config::topic::KEYS.iter().find(|known| known.info.name == key).map(|known| known.info.doc)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(key: &str, value: &str, source: ConfigSource) -> TopicConfig {
        TopicConfig { key: key.to_owned(), value: Some(value.to_owned()), source }
    }

    fn retention(policy: &str, ms: &str, bytes: &str) -> Retention {
        let values = [("cleanup.policy", policy), ("retention.ms", ms), ("retention.bytes", bytes)];
        TopicConfigs(&values.map(|(key, value)| config(key, value, ConfigSource::Topic))).retention()
    }

    #[test]
    fn limits_apply_only_with_the_policy_delete() {
        assert_eq!(retention("delete", "604800000", "-1").summary(), "7 days");
        assert_eq!(retention("compact, delete", "3600000", "1024").summary(), "1 hour, 1.0 KiB, compacted");
        assert_eq!(retention("compact", "3600000", "1024").summary(), "compacted");
        assert_eq!(retention("", "3600000", "1024").sentences(), "Records are kept forever.");
        assert_eq!(retention("delete", "9223372036854775807", "-1").summary(), "forever");
    }

    #[test]
    fn a_rule_is_stricter_if_it_is_new_or_lower() {
        let stricter = |new: Retention, old| new.stricter_than(old).summary();
        let week = retention("delete", "604800000", "-1");
        assert_eq!(stricter(retention("delete", "1000", "-1"), week), "1 second");
        assert_eq!(stricter(retention("delete", "604800001", "2048"), week), "2.0 KiB");
        assert_eq!(stricter(week, retention("compact", "604800000", "-1")), "7 days");
        assert_eq!(stricter(retention("compact", "1", "1"), week), "compacted");
        assert_eq!(stricter(week, week), "forever");
    }

    #[test]
    fn times_and_sizes_are_shown_in_units() {
        let shown = |key, value| in_units(key, value).unwrap_or_default();
        assert_eq!(shown("retention.ms", "5400000"), "90 minutes");
        assert_eq!(shown("retention.ms", "604800001"), "7 d 0 h");
        assert_eq!(shown("segment.jitter.ms", "1500"), "1,500 ms");
        assert_eq!(shown("segment.bytes", "1073741824"), "1.0 GiB");
        assert_eq!([shown("retention.bytes", "-1"), shown("flush.ms", "9223372036854775807")], ["no limit"; 2]);
        assert_eq!([shown("local.retention.ms", "-2"), shown("min.insync.replicas", "2")], [""; 2]);
    }

    #[test]
    fn a_deleted_topic_is_kept_for_a_day_unless_its_delay_is_set() {
        let kept_for = |source| TopicConfigs(&[config("file.delete.delay.ms", "60000", source)]).kept_for().as_secs();
        assert_eq!([ConfigSource::Default, ConfigSource::StaticBroker].map(kept_for), [86_400, 60]);
    }
}
