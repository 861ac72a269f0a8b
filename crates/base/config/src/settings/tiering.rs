//! The settings of tiered storage, for a node and for a topic.

use std::time::Duration;

use crate::error::InvalidConfigValue;

/// The keys of tiered storage that Ottla obeys not only at startup, but also at run time.
pub(crate) const RUN_TIME_KEYS: &[&str] = &[
    "follower.fetch.last.tiered.offset.enable",
    "remote.fetch.max.wait.ms",
    "remote.list.offsets.request.timeout.ms",
    "remote.log.manager.copy.max.bytes.per.second",
    "remote.log.manager.fetch.max.bytes.per.second",
];

/// The value of `local.retention.*` that stands for the value of `retention.*`.
pub(crate) const AS_RETENTION: i64 = -2;

/// The settings of a node for tiered storage.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TieringConfig {
    /// `ottla.tier.url`; `None` for the directory `tier` in the first log directory.
    pub url: Option<String>,
    pub cache_bytes: u64,
    pub interval: Duration,
    pub fetch_wait: Duration,
    pub lookup_timeout: Duration,
    pub upload_bytes_per_second: u64,
    pub download_bytes_per_second: u64,
    /// `true` if a new replica copies only the records that are not uploaded (KIP-1023).
    pub followers_skip_uploaded: bool,
    /// The two settings with which Kafka tiers by a plugin.
    pub(crate) enables_plugin: bool,
    pub(crate) names_plugin: bool,
}

impl Default for TieringConfig {
    fn default() -> Self {
        TieringConfig {
            url: None,
            cache_bytes: 1 << 30,
            interval: Duration::from_secs(30),
            fetch_wait: Duration::from_millis(500),
            lookup_timeout: Duration::from_secs(30),
            upload_bytes_per_second: i64::MAX as u64,
            download_bytes_per_second: i64::MAX as u64,
            followers_skip_uploaded: false,
            enables_plugin: false,
            names_plugin: false,
        }
    }
}

impl TieringConfig {
    /// Refuses the settings of a Kafka tiered storage plugin, because Ottla can't read the plugin's remote segments.
    pub(crate) fn check_plugin(&self) -> Result<(), InvalidConfigValue> {
        let reason =
            "Ottla can't read what a plugin for tiered storage has written; for new topics, set ottla.tier.url";
        if self.enables_plugin && self.names_plugin { Err(InvalidConfigValue::new(reason)) } else { Ok(()) }
    }
}

/// The settings of a topic for tiered storage, with Kafka's special values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TopicTiering {
    pub is_enabled: bool,
    pub local_retention_ms: i64,
    pub local_retention_bytes: i64,
    pub copy_lag_ms: i64,
    pub copy_lag_bytes: i64,
    pub is_copy_disabled: bool,
    /// `true` while all replicas get their records back from the store (`ottla.tier.download`).
    pub is_downloading: bool,
}

impl Default for TopicTiering {
    fn default() -> Self {
        TopicTiering {
            is_enabled: false,
            local_retention_ms: AS_RETENTION,
            local_retention_bytes: AS_RETENTION,
            copy_lag_ms: 0,
            copy_lag_bytes: -1,
            is_copy_disabled: false,
            is_downloading: false,
        }
    }
}

/// Reads the value of `ottla.tier.url`.
pub(crate) fn url(value: &str) -> Result<Option<String>, InvalidConfigValue> {
    match value {
        "" => Ok(None),
        _ if ["s3://", "file:///", "/"].iter().any(|start| value.starts_with(start)) => Ok(Some(value.to_owned())),
        _ => Err(InvalidConfigValue::new("expected s3://BUCKET/PREFIX or file:///PATH")),
    }
}
