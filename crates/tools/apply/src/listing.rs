//! Lists all topics or groups of a cluster, and says if the client may not see them all.

use admin::access::acls;
use client::{Admin, ConfigResource, ErrorCode, RequestError, ResourceType};
use record::topic_name::is_internal_topic;

const FULL_LIST: &str = "the full list needs describe-configs on the cluster, and Ottla or Apache Kafka 4.1";

/// Returns the topics, without the internal ones and that of the schema registry.
pub async fn topics(admin: &Admin, warnings: &mut Vec<String>) -> Result<Vec<String>, RequestError> {
    let mut names = match all_names(admin, ConfigResource::Topic).await? {
        Some(names) => names,
        // A Metadata response leaves out the topics that the client may not describe, without a sign of that.
        None => {
            let on_cluster = acls::applying_to(ResourceType::Cluster, acls::CLUSTER_NAME);
            if !matches!(acls::list(admin, &on_cluster).await, Ok(None)) {
                warnings.push(format!("topics that this user may not describe are missing; {FULL_LIST}"));
            }
            admin.list_topics().await?.into_iter().map(|topic| topic.name).collect()
        }
    };
    let registry = admin.schema_registry_topic().await?;
    names.retain(|name| !is_internal_topic(name) && registry.as_ref() != Some(name));
    Ok(names)
}

/// Returns the groups that may have configs.
pub async fn groups(admin: &Admin, warnings: &mut Vec<String>) -> Result<Vec<String>, RequestError> {
    let mut names = match all_names(admin, ConfigResource::Group).await? {
        Some(names) => names,
        None => {
            warnings.push(format!("groups that `ottla group list` doesn't show are missing; {FULL_LIST}"));
            admin.list_groups(&[], &[]).await?.into_iter().map(|group| group.group_id).collect()
        }
    };
    names.retain(|name| !name.is_empty());
    Ok(names)
}

/// Returns the names of all resources of a kind; `None` if the broker doesn't list them for this client.
async fn all_names(admin: &Admin, kind: fn(String) -> ConfigResource) -> Result<Option<Vec<String>>, RequestError> {
    match admin.list_config_resources(kind).await {
        Err(error) if error.code() == Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => Ok(None),
        names => names,
    }
}
