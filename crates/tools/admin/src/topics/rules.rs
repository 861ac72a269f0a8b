//! Reads the operator's rules for topics, and finds the topics that break them.

mod mistakes;

use std::collections::BTreeMap;

use client::{Admin, ConfigResource, ErrorCode, NewTopic, RequestError};
pub use metadata::topic_rules::{MESSAGE_SUFFIX, PREFIX, TopicFacts, TopicRule};
pub use mistakes::check_new;

/// The number of topics whose configs one request describes.
const TOPICS_PER_REQUEST: usize = 200;

/// Returns the configs of all brokers that hold rules, by key. Needs DescribeConfigs on the cluster.
///
/// # Errors
/// The broker refused or did not respond.
pub async fn configs(admin: &Admin) -> Result<BTreeMap<String, String>, RequestError> {
    let all = admin.describe_configs(&ConfigResource::AllBrokers).await?.into_iter();
    Ok(all.filter(|one| one.key.starts_with(PREFIX)).filter_map(|one| Some((one.key, one.value?))).collect())
}

/// Returns whether the rule `name` has refused the request that ended with `error`.
pub fn is_refusal_by(error: &RequestError, name: &str) -> bool {
    error.code() == Some(ErrorCode::POLICY_VIOLATION) && error.to_string().contains(&format!("rule `{name}`: "))
}

/// Returns the refusal with the rule's name, if `error` shows that a rule has refused the automatic creation of
/// `topic`. The response to the client that has caused it has no room for a message.
pub async fn explain_refusal(admin: &Admin, topic: &str, error: &RequestError) -> Option<RequestError> {
    if error.code() != Some(ErrorCode::POLICY_VIOLATION) {
        return None;
    }
    let refusal = admin.validate_topic(&NewTopic::new(topic)).await.err()?;
    (refusal.code() == Some(ErrorCode::POLICY_VIOLATION)).then_some(refusal)
}

/// Returns each topic that breaks any of `rules` for `user`, with the violation.
///
/// # Errors
/// The broker refused or did not respond.
pub async fn violations(admin: &Admin, rules: &[TopicRule], user: &str) -> Result<Vec<(String, String)>, RequestError> {
    let (mut topics, registry) = (admin.list_topics().await?, admin.schema_registry_topic().await?);
    topics.retain(|topic| !topic.is_internal && registry.as_ref() != Some(&topic.name));
    let mut found = Vec::new();
    for topics in topics.chunks(TOPICS_PER_REQUEST) {
        let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
        let mut described = BTreeMap::from_iter(admin.describe_configs_in_batch(ConfigResource::Topic, &names).await?);
        for topic in topics {
            let configs = described.remove(&topic.name).transpose()?.into_iter().flatten();
            let facts = TopicFacts {
                name: topic.name.clone(),
                partitions: topic.partitions.len(),
                replication_factor: topic.partitions.iter().map(|one| one.replicas.len()).min().unwrap_or(0),
                configs: configs.filter_map(|one| Some((one.key, one.value?))).collect(),
            };
            found.extend(rules.iter().filter_map(|rule| Some((topic.name.clone(), rule.violation(user, &facts)?))));
        }
    }
    Ok(found)
}
