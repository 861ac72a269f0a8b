//! Reads a whole cluster, and writes it in the format of the files.

mod entries;
mod yaml;

use admin::access::{acls, quotas};
use client::{Admin, ConfigResource, ErrorCode, RequestError, ResourceType};
use serde_json::Value;

use crate::file::INTERNAL_TOPICS;
use crate::state::{ClusterState, read_configs};
use entries::Entry;

/// A top-level key of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Section {
    Topics,
    Users,
    Acls,
    Quotas,
    Groups,
}

impl Section {
    pub const ALL: [Section; 5] = [Section::Topics, Section::Users, Section::Acls, Section::Quotas, Section::Groups];

    pub fn name(self) -> &'static str {
        match self {
            Section::Topics => "topics",
            Section::Users => "users",
            Section::Acls => "acls",
            Section::Quotas => "quotas",
            Section::Groups => "groups",
        }
    }
}

/// The content of an exported file.
#[derive(Default)]
pub struct Export {
    sections: Vec<(&'static str, Vec<Entry>)>,
    /// The reasons why the file may be incomplete.
    pub warnings: Vec<String>,
}

impl Export {
    /// Adds a section with all that the cluster has.
    ///
    /// # Errors
    /// The broker refused to describe something that exists, or did not respond.
    pub async fn read(&mut self, admin: &Admin, section: Section) -> Result<(), RequestError> {
        let mut state = ClusterState::default();
        let entries = match section {
            Section::Topics => self.read_topics(admin, &mut state).await.map(|()| entries::topics(&state)),
            Section::Users => state.read_users(admin).await.map(|()| entries::users(&state)),
            Section::Acls => state.read_acls(admin).await.map(|()| entries::acls(&state)),
            Section::Quotas => self.read_quotas(admin, &mut state).await.map(|()| entries::quotas(&state)),
            Section::Groups => self.read_groups(admin, &mut state).await.map(|()| entries::groups(&state)),
        };
        self.sections.push((section.name(), entries?));
        for (name, configs) in state.topics.iter().map(|(name, topic)| (name, &topic.configs)).chain(&state.groups) {
            let hidden = configs.iter().filter(|(_, config)| config.value.is_none());
            self.warnings.extend(hidden.map(|(key, _)| format!("`{key}` of `{name}` is missing: the broker hides it")));
        }
        Ok(())
    }

    /// Returns the file as YAML, with the warnings as comments.
    pub fn yaml(&self) -> String {
        yaml::document(&self.warnings, &self.sections)
    }

    /// Returns the file as JSON, which is valid YAML too.
    pub fn json(&self) -> Value {
        let list = |entries: &[Entry]| Value::from_iter(entries.iter().cloned().map(Value::from_iter));
        self.sections.iter().map(|(name, entries)| (*name, list(entries))).collect()
    }

    async fn read_topics(&mut self, admin: &Admin, state: &mut ClusterState) -> Result<(), RequestError> {
        let names = match all_names(admin, ConfigResource::Topic).await? {
            Some(names) => names,
            // A Metadata response leaves out the topics that the client may not describe, without a sign of that.
            None => {
                let on_cluster = acls::applying_to(ResourceType::Cluster, acls::CLUSTER_NAME);
                if !matches!(acls::list(admin, &on_cluster).await, Ok(None)) {
                    self.warnings.push(format!("topics that this user may not describe are missing; {FULL_LIST}"));
                }
                admin.list_topics().await?.into_iter().map(|topic| topic.name).collect()
            }
        };
        let registry = admin.schema_registry_topic().await?;
        let mut names: Vec<&str> = names.iter().map(String::as_str).collect();
        names.retain(|name| !INTERNAL_TOPICS.contains(name) && registry.as_deref() != Some(name));
        state.read_topics(admin, &names).await?;
        names.retain(|name| state.topics.contains_key(*name));
        state.add_topic_configs(read_configs(admin, ConfigResource::Topic, &names, |_, _| false).await?);
        Ok(())
    }

    async fn read_quotas(&mut self, admin: &Admin, state: &mut ClusterState) -> Result<(), RequestError> {
        state.read_quotas(admin).await?;
        state.quotas.retain(|owner, _| {
            let is_ambiguous = owner.properties.iter().any(|(_, name)| name.as_deref() == Some(quotas::DEFAULT));
            if is_ambiguous {
                let owner = quotas::describe(owner);
                self.warnings.push(format!("the quotas of {owner} are missing: in a file, `*` stands for the default"));
            }
            !is_ambiguous
        });
        Ok(())
    }

    async fn read_groups(&mut self, admin: &Admin, state: &mut ClusterState) -> Result<(), RequestError> {
        let names = match all_names(admin, ConfigResource::Group).await? {
            Some(names) => names,
            None => {
                self.warnings.push(format!("groups that `ottla group list` doesn't show are missing; {FULL_LIST}"));
                admin.list_groups(&[], &[]).await?.into_iter().map(|group| group.group_id).collect()
            }
        };
        let names: Vec<&str> = names.iter().map(String::as_str).filter(|name| !name.is_empty()).collect();
        match read_configs(admin, ConfigResource::Group, &names, |_, _| false).await {
            // Before Kafka 4, groups have no configs.
            Err(error) if error.code() == Some(ErrorCode::INVALID_REQUEST) => {
                self.warnings.push(format!("the broker describes no configs of groups: {error}"));
            }
            groups => state.groups = groups?,
        }
        Ok(())
    }
}

const FULL_LIST: &str = "the full list needs describe-configs on the cluster, and Ottla or Apache Kafka 4.1";

/// Returns the names of all resources of a kind; `None` if the broker doesn't list them for this client.
async fn all_names(admin: &Admin, kind: fn(String) -> ConfigResource) -> Result<Option<Vec<String>>, RequestError> {
    match admin.list_config_resources(kind).await {
        Err(error) if error.code() == Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => Ok(None),
        names => names,
    }
}
