//! Requests that read and change the configs of all kinds of resources: topics, brokers, loggers, groups.

use std::fmt::{self, Display, Formatter};
use std::sync::Arc;

use net::outgoing::Connection;
use record::BrokerId;
use wire::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult, DescribeConfigsResponse,
};
use wire::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};
use wire::messages::list_config_resources::{ListConfigResourcesRequest, ListConfigResourcesResponse};

use super::Admin;
use crate::boxed_future::BoxedFuture;
use crate::{CallError, ConnectError, Outcomes, Refusal, RequestError};

const SET: i8 = 0;
const DELETE: i8 = 1;

/// Config keys, each with its new value, or with `None` for its default.
type ConfigChanges = [(String, Option<String>)];

/// A broker, topic, group or other resource that has configs.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ConfigResource {
    /// The configs of the topic with this name.
    Topic(String),
    /// The configs of the broker with this id.
    Broker(BrokerId),
    /// The configs that apply to all brokers without a value of their own.
    AllBrokers,
    /// The log levels of the broker with this id, by the name of the logger (KIP-412).
    BrokerLogger(BrokerId),
    /// The configs of the client metrics subscription with this name (KIP-714).
    ClientMetrics(String),
    /// The configs of the group with this id.
    Group(String),
}

impl ConfigResource {
    /// Returns the number that stands for the kind of resource in Kafka's requests.
    fn code(&self) -> i8 {
        match self {
            ConfigResource::Topic(_) => 2,
            ConfigResource::Broker(_) | ConfigResource::AllBrokers => 4,
            ConfigResource::BrokerLogger(_) => 8,
            ConfigResource::ClientMetrics(_) => 16,
            ConfigResource::Group(_) => 32,
        }
    }

    /// Returns the name of the resource in requests: a topic, a group or the id of a broker; empty for all brokers.
    fn name(&self) -> String {
        match self {
            ConfigResource::Topic(name) | ConfigResource::ClientMetrics(name) | ConfigResource::Group(name) => {
                name.clone()
            }
            ConfigResource::Broker(id) | ConfigResource::BrokerLogger(id) => id.to_string(),
            ConfigResource::AllBrokers => String::new(),
        }
    }
}

impl Display for ConfigResource {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            ConfigResource::Topic(name) => write!(f, "topic `{name}`"),
            ConfigResource::Broker(id) => write!(f, "broker {id}"),
            ConfigResource::AllBrokers => f.write_str("all brokers"),
            ConfigResource::BrokerLogger(id) => write!(f, "the loggers of broker {id}"),
            ConfigResource::ClientMetrics(name) => write!(f, "client metrics subscription `{name}`"),
            ConfigResource::Group(name) => write!(f, "group `{name}`"),
        }
    }
}

/// A config of a topic, broker or other resource, with its present value.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Config {
    /// Kafka's key for the config, such as `retention.ms`.
    pub key: String,
    /// The value of the config; `None` if there is none, or if it is a secret.
    pub value: Option<String>,
    /// The place that the config's value comes from, such as a request or the default.
    pub origin: ConfigOrigin,
    /// `true` if only a restart of the broker can change the value.
    pub is_read_only: bool,
    /// `true` for a secret, whose value brokers never send.
    pub is_sensitive: bool,
}

/// The place that the value of a config comes from (KIP-226).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConfigOrigin {
    /// A request set the value for this topic.
    Topic,
    /// A request set the value for this broker.
    Broker,
    /// A request set the value for all brokers.
    AllBrokers,
    /// The broker was started with the value: from its file, its environment or its arguments.
    Start,
    /// The value is Kafka's or the broker's default.
    Default,
    /// A request set the level of this logger.
    BrokerLogger,
    /// A request set the value for this client metrics subscription.
    ClientMetrics,
    /// A request set the value for this group.
    Group,
    /// The value comes from a place that this client does not know.
    Unknown,
}

impl ConfigOrigin {
    fn from_code(code: i8) -> ConfigOrigin {
        match code {
            1 => ConfigOrigin::Topic,
            2 => ConfigOrigin::Broker,
            3 => ConfigOrigin::AllBrokers,
            4 => ConfigOrigin::Start,
            5 => ConfigOrigin::Default,
            6 => ConfigOrigin::BrokerLogger,
            7 => ConfigOrigin::ClientMetrics,
            8 => ConfigOrigin::Group,
            _ => ConfigOrigin::Unknown,
        }
    }
}

impl Display for ConfigOrigin {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            ConfigOrigin::Topic => "topic",
            ConfigOrigin::Broker => "broker",
            ConfigOrigin::AllBrokers => "all brokers",
            ConfigOrigin::Start => "start",
            ConfigOrigin::Default => "default",
            ConfigOrigin::BrokerLogger => "logger",
            ConfigOrigin::ClientMetrics => "client metrics",
            ConfigOrigin::Group => "group",
            ConfigOrigin::Unknown => "unknown",
        })
    }
}

impl Admin {
    /// Returns all configs of a resource, sorted by key.
    ///
    /// # Errors
    /// The resource does not exist, or a broker did not respond.
    pub fn describe_configs<'a>(
        &'a self,
        resource: &'a ConfigResource,
    ) -> BoxedFuture<'a, Result<Vec<Config>, RequestError>> {
        Box::pin(async move {
            let name = resource.name();
            let asked = DescribeConfigsResource {
                resource_type: resource.code(),
                resource_name: &name,
                configuration_keys: None,
            };
            let request = DescribeConfigsRequest { resources: vec![asked].into(), ..DescribeConfigsRequest::default() };
            let frame = self.connection_for(resource).await?.call(&request).await?;
            let response = frame.read::<DescribeConfigsResponse<'_>>()?;
            let mut configs = Vec::new();
            for result in response.results.iter() {
                Refusal::check_with(result.error_code, words(result.error_message), || resource.to_string())?;
                configs.extend(result.configs.iter().map(|config| Config::from_wire(&config)));
            }
            configs.sort_unstable_by(|a, b| a.key.cmp(&b.key));
            Ok(configs)
        })
    }

    /// Sets the configs of a resource that have a value in `changes`, and resets those with `None` to their defaults.
    /// Either all changes take effect or none.
    ///
    /// # Errors
    /// The broker refused, or did not respond. Without a response the configs may have been changed.
    pub async fn alter_configs(
        &self,
        resource: &ConfigResource,
        changes: &[(String, Option<String>)],
    ) -> Result<(), RequestError> {
        self.send_changes(resource, changes, false).await
    }

    /// Checks whether [`Admin::alter_configs`] would accept `changes`, and changes nothing.
    ///
    /// # Errors
    /// The broker would refuse, or did not respond.
    pub async fn validate_configs(
        &self,
        resource: &ConfigResource,
        changes: &[(String, Option<String>)],
    ) -> Result<(), RequestError> {
        self.send_changes(resource, changes, true).await
    }

    /// Returns the configs of several resources with one request. `kind` is [`ConfigResource::Topic`] or
    /// [`ConfigResource::Group`].
    ///
    /// # Errors
    /// The broker did not respond.
    pub async fn describe_configs_in_batch(
        &self,
        kind: fn(String) -> ConfigResource,
        names: &[&str],
    ) -> Result<Outcomes<String, Vec<Config>>, RequestError> {
        let resource_type = kind(String::new()).code();
        let asked = |&resource_name| DescribeConfigsResource { resource_type, resource_name, configuration_keys: None };
        let request = DescribeConfigsRequest { resources: names.iter().map(asked).collect(), ..Default::default() };
        let frame = self.client.call_any(&request).await?;
        let response = frame.read::<DescribeConfigsResponse<'_>>()?;
        let outcomes = response.results.iter().map(|result| {
            let name = result.resource_name.to_owned();
            let subject = || kind(name.clone()).to_string();
            let checked = Refusal::check_with(result.error_code, words(result.error_message), subject);
            (name, checked.map(|()| result.configs.iter().map(|config| Config::from_wire(&config)).collect()))
        });
        Ok(outcomes.collect())
    }

    /// Changes the configs of several resources like [`Admin::alter_configs`] with one request, or with `validate_only`
    /// checks the changes. `kind` is [`ConfigResource::Topic`] or [`ConfigResource::Group`].
    ///
    /// # Errors
    /// The broker did not respond. Some of the configs may have been changed.
    pub async fn alter_configs_in_batch(
        &self,
        kind: fn(String) -> ConfigResource,
        changes: &[(&str, &ConfigChanges)],
        validate_only: bool,
    ) -> Result<Outcomes<String, ()>, RequestError> {
        let resources = changes.iter().map(|(name, changes)| altered(&kind(String::new()), name, changes)).collect();
        let request = IncrementalAlterConfigsRequest { resources, validate_only };
        let frame = self.client.any_connection().await?.call(&request).await?;
        let response = frame.read::<IncrementalAlterConfigsResponse<'_>>()?;
        let outcomes = response.responses.iter().map(|result| {
            let subject = || kind(result.resource_name.to_owned()).to_string();
            let checked = Refusal::check_with(result.error_code, words(result.error_message), subject);
            (result.resource_name.to_owned(), checked)
        });
        Ok(outcomes.collect())
    }

    /// Returns the names of all topics, or of all groups that have configs, also of those that this client may not
    /// describe (KIP-1142). `kind` is [`ConfigResource::Topic`] or [`ConfigResource::Group`]. Returns `None` for Apache
    /// Kafka before 4.1.
    ///
    /// # Errors
    /// The client may not describe the configs of the cluster, or the broker did not respond.
    pub async fn list_config_resources(
        &self,
        kind: fn(String) -> ConfigResource,
    ) -> Result<Option<Vec<String>>, RequestError> {
        let (wanted, broker) = (kind(String::new()).code(), ConfigResource::AllBrokers.code());
        let request = ListConfigResourcesRequest { resource_types: vec![wanted, broker].into() };
        let frame = match self.client.call_any(&request).await {
            Err(CallError::Unsupported { .. }) => return Ok(None),
            frame => frame?,
        };
        let response = frame.read::<ListConfigResourcesResponse<'_>>()?;
        Refusal::check(response.error_code, || "the list of resources with configs".to_owned())?;
        let of_type = |code| response.config_resources.iter().filter(move |one| one.resource_type == code);
        // Version 0 ignores the types, so its response lacks the brokers too.
        Ok(of_type(broker).next().map(|_| of_type(wanted).map(|one| one.resource_name.to_owned()).collect()))
    }

    async fn send_changes(
        &self,
        resource: &ConfigResource,
        changes: &[(String, Option<String>)],
        validate_only: bool,
    ) -> Result<(), RequestError> {
        let name = resource.name();
        let altered = altered(resource, &name, changes);
        let request = IncrementalAlterConfigsRequest { resources: vec![altered].into(), validate_only };
        let frame = self.connection_for(resource).await?.call(&request).await?;
        let response = frame.read::<IncrementalAlterConfigsResponse<'_>>()?;
        for result in response.responses.iter() {
            Refusal::check_with(result.error_code, words(result.error_message), || resource.to_string())?;
        }
        Ok(())
    }

    /// Returns the connection for a request about the configs of a resource: to the broker itself if the resource is a
    /// broker or its loggers, otherwise to any broker.
    async fn connection_for(&self, resource: &ConfigResource) -> Result<Arc<Connection>, ConnectError> {
        match resource {
            ConfigResource::Broker(id) | ConfigResource::BrokerLogger(id) => self.client.broker_connection(*id).await,
            _ => self.client.any_connection().await,
        }
    }
}

impl Config {
    fn from_wire(config: &DescribeConfigsResourceResult<'_>) -> Config {
        Config {
            key: config.name.to_owned(),
            value: config.value.filter(|_| !config.is_sensitive).map(str::to_owned),
            origin: ConfigOrigin::from_code(config.config_source),
            is_read_only: config.read_only,
            is_sensitive: config.is_sensitive,
        }
    }
}

fn altered<'a>(resource: &ConfigResource, name: &'a str, changes: &'a ConfigChanges) -> AlterConfigsResource<'a> {
    let configs = changes.iter().map(|(name, value)| AlterableConfig {
        name,
        config_operation: if value.is_some() { SET } else { DELETE },
        value: value.as_deref(),
    });
    AlterConfigsResource { resource_type: resource.code(), resource_name: name, configs: configs.collect() }
}

/// Returns the broker's error message, or `None` if it is empty, as when the error code says everything.
fn words(message: Option<&str>) -> Option<&str> {
    message.filter(|message| !message.is_empty())
}
