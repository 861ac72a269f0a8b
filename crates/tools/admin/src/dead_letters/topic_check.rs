//! Finds the reason why a topic can get no dead letters.

use client::{Admin, ConfigResource, ErrorCode, Operation};

use crate::config_keys::{broker_value, value_of};
use crate::escape::on_one_line;

/// The config of a share group that names the topic for its dead letters.
pub const TOPIC_KEY: &str = "errors.deadletterqueue.topic.name";
/// The config of a topic that allows dead letters.
pub const ENABLE_KEY: &str = "errors.deadletterqueue.group.enable";
const PREFIX_KEY: &str = "errors.deadletterqueue.topic.name.prefix";
const DEFAULT_PREFIX: &str = "dlq.";
/// The size in bytes that the header of a batch and the headers of one letter exceed.
const LETTER_BYTES_MIN: u32 = 200;

/// Returns the beginning that the brokers demand of the names of dead-letter topics, or its default if that is hidden.
pub async fn topic_prefix(admin: &Admin) -> String {
    broker_value(PREFIX_KEY, admin).await.unwrap_or_else(|| DEFAULT_PREFIX.to_owned())
}

/// Returns a warning if `topic` is known to take no dead letters. An empty name stands for no topic.
pub async fn topic_warning(topic: &str, admin: &Admin) -> Option<String> {
    if topic.is_empty() {
        return None;
    }
    let prefix = broker_value(PREFIX_KEY, admin).await;
    let fault = match prefix {
        _ if topic.starts_with("__") => "must not begin with `__`".to_owned(),
        Some(prefix) if !topic.starts_with(&prefix) => {
            format!("must begin with `{prefix}` (the brokers' {PREFIX_KEY})")
        }
        // A worker needs no permission to read the configs of brokers.
        _ => match topic_fault(topic, admin).await {
            Some(fault) => fault.to_owned(),
            None if prefix.is_some() || topic.starts_with(DEFAULT_PREFIX) => return None,
            None => format!("must begin with `{DEFAULT_PREFIX}`, unless the brokers have another {PREFIX_KEY}"),
        },
    };
    Some(format!(
        "the dead-letter topic `{}` {fault}; records that are rejected or given up stay unfinished until their \
         letters are written",
        on_one_line(topic)
    ))
}

async fn topic_fault(topic: &str, admin: &Admin) -> Option<&'static str> {
    // A request that is refused would be audited as a denial.
    if !admin.unauthorized_topics(&[topic], Operation::DescribeConfigs).await.ok()?.is_empty() {
        return None;
    }
    match admin.describe_configs(&ConfigResource::Topic(topic.to_owned())).await {
        Ok(configs) if value_of(&configs, ENABLE_KEY) == Some("false") => {
            Some("lacks errors.deadletterqueue.group.enable=true")
        }
        Ok(configs) => (value_of(&configs, "max.message.bytes")?.parse::<u32>().ok()? < LETTER_BYTES_MIN)
            .then_some("has a max.message.bytes into which no letter fits"),
        Err(error) => match error.code()? {
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => {
                let creates = broker_value("errors.deadletterqueue.auto.create.topics.enable", admin).await;
                (creates.as_deref() != Some("true")).then_some("does not exist")
            }
            ErrorCode::INVALID_TOPIC_EXCEPTION => Some("has an invalid name"),
            _ => None,
        },
    }
}
