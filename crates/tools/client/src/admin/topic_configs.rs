//! Requests that read and change the configs of topics.

use std::collections::BTreeMap;

use metadata::topic_growth::GROWING_KEY;
use wire::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult, DescribeConfigsResponse,
};

use super::{Admin, Config, ConfigResource};
use crate::{Outcomes, Refusal, RequestError};

const TOPIC: i8 = 2;

/// The topic configs whose default a broker also takes in a larger unit. Each entry has the key of the topic, that of
/// the broker, and the unit in milliseconds. Of two entries for one config, the first takes precedence.
const DEFAULTS_IN_LARGER_UNITS: [(&str, &str, i64); 4] = [
    ("retention.ms", "log.retention.minutes", 60_000),
    ("retention.ms", "log.retention.hours", 3_600_000),
    ("segment.ms", "log.roll.hours", 3_600_000),
    ("segment.jitter.ms", "log.roll.jitter.hours", 3_600_000),
];

/// A config of a topic with its present value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicConfig {
    /// Kafka's key for the config, such as `retention.ms`.
    pub key: String,
    /// The value of the config; `None` if it is a secret.
    pub value: Option<String>,
    /// The place that the config's value comes from, such as the topic itself or the default.
    pub source: ConfigSource,
}

/// The place that the value of a config comes from (KIP-226).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigSource {
    /// The value was set for the topic itself.
    Topic,
    /// The value was set at run time for the responding broker, or for all brokers.
    DynamicBroker,
    /// The value is from the settings that the broker was started with.
    StaticBroker,
    /// The value is Kafka's or the broker's default.
    Default,
    /// The value comes from a place that this client does not know.
    Unknown,
}

impl std::fmt::Display for ConfigSource {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            ConfigSource::Topic => "topic",
            ConfigSource::DynamicBroker => "dynamic broker",
            ConfigSource::StaticBroker => "static broker",
            ConfigSource::Default => "default",
            ConfigSource::Unknown => "unknown",
        })
    }
}

impl ConfigSource {
    fn from_code(code: i8) -> ConfigSource {
        match code {
            1 => ConfigSource::Topic,
            2 | 3 => ConfigSource::DynamicBroker,
            4 => ConfigSource::StaticBroker,
            5 => ConfigSource::Default,
            _ => ConfigSource::Unknown,
        }
    }
}

impl Admin {
    /// Returns all configs of these topics, sorted by key.
    ///
    /// # Errors
    /// The broker did not respond.
    pub async fn describe_topic_configs(
        &self,
        topics: &[&str],
    ) -> Result<Outcomes<String, Vec<TopicConfig>>, RequestError> {
        let resource =
            |&name| DescribeConfigsResource { resource_type: TOPIC, resource_name: name, configuration_keys: None };
        let resources = topics.iter().map(resource).collect();
        let request = DescribeConfigsRequest { resources, ..DescribeConfigsRequest::default() };
        let frame = self.client.any_connection().await?.call(&request).await?;
        let response = frame.read::<DescribeConfigsResponse<'_>>()?;
        let outcomes = response.results.iter().map(|result| {
            let name = result.resource_name;
            let checked = Refusal::check_with(result.error_code, result.error_message, || format!("topic `{name}`"));
            (name.to_owned(), checked.map(|()| by_key(result.configs.iter())))
        });
        Ok(outcomes.collect())
    }

    /// Returns the values that the configs `keys` of a topic would have after a reset. A config is left out if the
    /// brokers don't tell that value. Some times, such as `retention.ms`, may need DescribeConfigs on the cluster.
    ///
    /// # Errors
    /// The broker refused or did not respond.
    pub async fn describe_topic_defaults(
        &self,
        topic: &str,
        keys: &[&str],
    ) -> Result<BTreeMap<String, String>, RequestError> {
        let resource = DescribeConfigsResource {
            resource_type: TOPIC,
            resource_name: topic,
            configuration_keys: Some(keys.into()),
        };
        let request =
            DescribeConfigsRequest { resources: vec![resource].into(), include_synonyms: true, ..Default::default() };
        let frame = self.client.any_connection().await?.call(&request).await?;
        let response = frame.read::<DescribeConfigsResponse<'_>>()?;
        let mut defaults = BTreeMap::new();
        for result in response.results.iter() {
            Refusal::check_with(result.error_code, result.error_message, || format!("topic `{topic}`"))?;
            defaults.extend(result.configs.iter().filter_map(|config| default_of(&config)));
        }
        // The synonyms of a topic's config (KIP-226) lack the broker's keys in larger units.
        let mut missing = DEFAULTS_IN_LARGER_UNITS.to_vec();
        missing.retain(|(key, ..)| keys.contains(key) && !defaults.contains_key(*key));
        let of_broker = if missing.is_empty() { Vec::new() } else { self.configs_of_any_broker().await };
        for (key, broker_key, unit_ms) in missing {
            let value = of_broker.iter().find(|config| config.key == broker_key).and_then(|one| one.value.as_deref());
            if let Some(count) = value.and_then(|value| value.trim().parse::<i64>().ok()) {
                defaults.entry(key.to_owned()).or_insert(count.saturating_mul(unit_ms).max(-1).to_string());
            }
        }
        Ok(defaults)
    }

    /// Returns whether `topic` gets more replicas as brokers join, because nobody has chosen their number. Returns
    /// `None` if the broker doesn't report that: it is one of Apache Kafka, or of Ottla before 0.42.0.
    ///
    /// # Errors
    /// The broker refused or did not respond.
    pub async fn is_topic_growing(&self, topic: &str) -> Result<Option<bool>, RequestError> {
        let keys = [GROWING_KEY];
        let resource = DescribeConfigsResource {
            resource_type: TOPIC,
            resource_name: topic,
            configuration_keys: Some(keys.as_slice().into()),
        };
        let request = DescribeConfigsRequest { resources: vec![resource].into(), ..Default::default() };
        let frame = self.client.call_any(&request).await?;
        let response = frame.read::<DescribeConfigsResponse<'_>>()?;

        let Some(result) = response.results.iter().next() else { return Ok(None) };
        Refusal::check_with(result.error_code, result.error_message, || format!("topic `{topic}`"))?;
        let flag = result.configs.iter().find(|config| config.name == GROWING_KEY);
        Ok(flag.and_then(|flag| flag.value?.parse().ok()))
    }

    /// Returns the configs of one broker; none if the broker refuses or doesn't respond.
    async fn configs_of_any_broker(&self) -> Vec<Config> {
        let Some(broker) = self.describe_cluster().await.unwrap_or_default().brokers.pop() else { return Vec::new() };
        self.describe_configs(&ConfigResource::Broker(broker.id)).await.unwrap_or_default()
    }

    /// Sets the configs of a topic that have a value in `changes`, and resets those with `None` to their defaults.
    /// Either all changes take effect or none.
    ///
    /// # Errors
    /// The broker refused, or did not respond. Without a response the configs may have been changed.
    pub async fn alter_topic_configs(
        &self,
        topic: &str,
        changes: &[(String, Option<String>)],
    ) -> Result<(), RequestError> {
        self.alter_configs(&ConfigResource::Topic(topic.to_owned()), changes).await
    }
}

/// Returns the key of a config with the value of its first synonym that is not the topic's own.
fn default_of(config: &DescribeConfigsResourceResult<'_>) -> Option<(String, String)> {
    let synonym = config.synonyms.iter().find(|one| ConfigSource::from_code(one.source) != ConfigSource::Topic)?;
    Some((config.name.to_owned(), synonym.value?.to_owned()))
}

fn by_key<'a>(configs: impl Iterator<Item = DescribeConfigsResourceResult<'a>>) -> Vec<TopicConfig> {
    let config = |config: DescribeConfigsResourceResult<'_>| TopicConfig {
        key: config.name.to_owned(),
        value: config.value.filter(|_| !config.is_sensitive).map(str::to_owned),
        source: ConfigSource::from_code(config.config_source),
    };
    let mut configs: Vec<TopicConfig> = configs.map(config).collect();
    configs.sort_unstable_by(|a, b| a.key.cmp(&b.key));
    configs
}
