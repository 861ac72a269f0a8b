//! Reads a whole cluster, and writes it in the format of the files.

mod entries;
mod yaml;

use admin::access::quotas;
use client::{Admin, ConfigResource, RequestError};
use serde_json::Value;

use crate::listing;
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
    Rules,
}

impl Section {
    pub const ALL: [Section; 6] =
        [Section::Topics, Section::Users, Section::Acls, Section::Quotas, Section::Groups, Section::Rules];

    pub fn name(self) -> &'static str {
        match self {
            Section::Topics => "topics",
            Section::Users => "users",
            Section::Acls => "acls",
            Section::Quotas => "quotas",
            Section::Groups => "groups",
            Section::Rules => "rules",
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
            Section::Topics => {
                self.read_topics(admin, &mut state).await.map(|brokers| entries::topics(&state, brokers))
            }
            Section::Users => state.read_users(admin).await.map(|()| entries::users(&state)),
            Section::Acls => state.read_acls(admin).await.map(|()| entries::acls(&state)),
            Section::Quotas => self.read_quotas(admin, &mut state).await.map(|()| entries::quotas(&state)),
            Section::Groups => self.read_groups(admin, &mut state).await.map(|()| entries::groups(&state)),
            Section::Rules => state.read_topic_rules(admin).await.map(|()| entries::rules(&state)),
        }?;
        // Apache Kafka has no rules, so only a cluster with some gets the section.
        if section != Section::Rules || !entries.is_empty() {
            self.sections.push((section.name(), entries));
        }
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

    /// Returns the number of brokers.
    async fn read_topics(&mut self, admin: &Admin, state: &mut ClusterState) -> Result<usize, RequestError> {
        let names = listing::topics(admin, &mut self.warnings).await?;
        let mut names: Vec<&str> = names.iter().map(String::as_str).collect();
        state.read_topics(admin, &names).await?;
        names.retain(|name| state.topics.contains_key(*name));
        state.add_topic_configs(read_configs(admin, ConfigResource::Topic, &names, |_, _| false).await?);
        Ok(admin.describe_cluster().await?.brokers.len())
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
        state.read_unlisted_groups(admin, |_| true).await?;
        self.warnings.append(&mut state.warnings);
        Ok(())
    }
}
