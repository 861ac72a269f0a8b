//! Finds the topics that ACLs hide from a user. A list of topics leaves them out without a sign.

use std::collections::HashSet;

use client::{AclFilter, Admin, ConfigResource, ErrorCode, Operation, RequestError, ResourceType};
use record::topic_name::is_internal_topic;

/// Returns the sorted names of the topics that the user may not describe, without the internal ones. Returns `None` if
/// there may be some that the user may not list either: that needs DescribeConfigs on the cluster.
pub async fn topics(admin: &Admin) -> Result<Option<Vec<String>>, RequestError> {
    let all = match admin.list_config_resources(ConfigResource::Topic).await {
        Ok(Some(all)) => all,
        // Apache Kafka has that list from 4.1 on.
        Ok(None) if has_no_acls(admin).await => return Ok(Some(Vec::new())),
        Ok(None) => return Ok(None),
        Err(error) if error.code() == Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => return Ok(None),
        Err(error) => return Err(error),
    };

    let visible: HashSet<String> = admin.list_topics().await?.into_iter().map(|topic| topic.name).collect();
    let unlisted = all.iter().map(String::as_str).filter(|name| !visible.contains(*name) && !is_internal_topic(name));
    let unlisted: Vec<&str> = unlisted.collect();
    if unlisted.is_empty() {
        return Ok(Some(Vec::new()));
    }

    // A topic is also missing from the second list if it was deleted in between.
    let mut hidden = Vec::new();
    for (name, described) in admin.describe_topics(&unlisted).await? {
        if described.is_err_and(|refusal| refusal.code == ErrorCode::TOPIC_AUTHORIZATION_FAILED) {
            hidden.push(name);
        }
    }
    hidden.sort_unstable();
    Ok(Some(hidden))
}

/// Returns whether ListGroups gives the user all groups, also those that the user may not describe.
/// Brokers list them all to a user who has Describe on the cluster.
pub async fn lists_all_groups(admin: &Admin) -> Result<bool, RequestError> {
    Ok(!admin.is_unauthorized_on_cluster(Operation::Describe).await?)
}

/// Returns whether the cluster says that it has no authorizer.
async fn has_no_acls(admin: &Admin) -> bool {
    let on_cluster = AclFilter { resource_type: Some(ResourceType::Cluster), ..AclFilter::default() };
    admin.describe_acls(&on_cluster).await.is_err_and(|error| error.code() == Some(ErrorCode::SECURITY_DISABLED))
}
