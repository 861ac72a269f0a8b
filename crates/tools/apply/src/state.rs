//! Reads what a cluster has of the things that files can name.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use admin::access::acls;
use client::{Acl, AclFilter, Admin, ConfigOrigin, ConfigResource, ErrorCode, QuotaOwner, RequestError, TopicId};

use crate::wanted::{Settings, Wanted};

/// The number of topics or groups in one request. Ottla describes at most 10,000 configs of groups at once.
const BATCH_LEN: usize = 200;

/// A part of a cluster's state.
#[derive(Debug, Default)]
pub struct ClusterState {
    pub(crate) topics: BTreeMap<String, TopicState>,
    /// The brokers' values for the topic configs that are to be unset, as far as they are known.
    pub(crate) topic_defaults: BTreeMap<String, String>,
    pub(crate) users: BTreeSet<String>,
    /// `None` if the cluster has no authorizer.
    pub(crate) acls: Option<BTreeSet<Acl>>,
    pub(crate) quotas: BTreeMap<QuotaOwner, BTreeMap<String, f64>>,
    pub(crate) groups: BTreeMap<String, Configs>,
}

#[derive(Debug)]
pub(crate) struct TopicState {
    pub id: TopicId,
    pub partitions: i32,
    /// The lowest number of replicas that a partition has when the running reassignments have ended.
    pub replication_factor: i16,
    pub configs: Configs,
}

pub(crate) type Configs = BTreeMap<String, ConfigState>;

#[derive(Debug)]
pub(crate) struct ConfigState {
    /// The effective value; `None` if there is none, or if it is a secret.
    pub value: Option<String>,
    pub origin: ConfigOrigin,
}

impl ConfigState {
    /// Returns whether the value is set for the topic or group itself.
    pub fn is_own(&self) -> bool {
        matches!(self.origin, ConfigOrigin::Topic | ConfigOrigin::Group)
    }
}

impl ClusterState {
    /// Reads the state of what `wanted` names, and so needs no permission for anything else.
    ///
    /// # Errors
    /// The broker refused or did not respond.
    pub async fn read(admin: &Admin, wanted: &Wanted) -> Result<ClusterState, RequestError> {
        let mut state = ClusterState::default();
        state.read_topics(admin, &wanted.topics.keys().map(String::as_str).collect::<Vec<_>>()).await?;
        let settings = state.topics.keys().filter_map(|name| {
            let (name, (_, topic)) = wanted.topics.get_key_value(name)?;
            Some((name.as_str(), &topic.as_ref()?.configs))
        });
        let settings: BTreeMap<&str, &Settings<String>> = settings.filter(|(_, configs)| !configs.is_empty()).collect();
        let names: Vec<&str> = settings.keys().copied().collect();
        let is_named = |name: &str, key: &str| settings.get(name).is_some_and(|configs| configs.contains_key(key));
        state.add_topic_configs(read_configs(admin, ConfigResource::Topic, &names, is_named).await?);
        let unset = settings.values().copied().flatten().filter(|(_, value)| value.is_none());
        let unset: BTreeSet<&str> = unset.map(|(key, _)| key.as_str()).collect();
        if let Some(any_topic) = names.first().filter(|_| !unset.is_empty()) {
            state.topic_defaults = admin.describe_topic_defaults(any_topic, &Vec::from_iter(unset)).await?;
        }
        let groups: Vec<&str> = wanted.groups.keys().map(String::as_str).collect();
        state.groups = read_configs(admin, ConfigResource::Group, &groups, |_, _| true).await?;
        if !wanted.users.is_empty() {
            state.read_users(admin).await?;
        }
        if !wanted.acls.is_empty() {
            state.read_acls(admin).await?;
        }
        if !wanted.quotas.is_empty() {
            state.read_quotas(admin).await?;
        }
        Ok(state)
    }

    /// Adds those of the topics `names` that exist, without their configs.
    pub(crate) async fn read_topics(&mut self, admin: &Admin, names: &[&str]) -> Result<(), RequestError> {
        if names.is_empty() {
            return Ok(());
        }
        // A partition that moves has its old and its new replicas. The move may begin or end during the request for the
        // topics. Not every user may list the moves.
        let before = admin.list_reassignments().await;
        let topics = admin.describe_topics(names).await?;
        let after = if before.is_ok() { admin.list_reassignments().await.unwrap_or_default() } else { Vec::new() };
        let targets = before.iter().flatten().chain(&after).map(|one| {
            ((&*one.partition.topic, one.partition.partition), one.replicas.len().saturating_sub(one.removing.len()))
        });
        let targets: HashMap<_, _> = targets.collect();
        for (name, topic) in topics {
            let topic = match topic {
                Err(refusal) if refusal.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => continue,
                topic => topic?,
            };
            let partitions = topic.partitions.iter();
            let replicas =
                partitions.map(|one| targets.get(&(&*name, one.index)).copied().unwrap_or(one.replicas.len()));
            let state = TopicState {
                id: topic.id,
                partitions: i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX),
                replication_factor: i16::try_from(replicas.min().unwrap_or(0)).unwrap_or(i16::MAX),
                configs: Configs::new(),
            };
            self.topics.insert(name, state);
        }
        Ok(())
    }

    pub(crate) fn add_topic_configs(&mut self, mut configs: BTreeMap<String, Configs>) {
        for (name, topic) in &mut self.topics {
            topic.configs = configs.remove(name).unwrap_or_default();
        }
    }

    pub(crate) async fn read_users(&mut self, admin: &Admin) -> Result<(), RequestError> {
        self.users = admin.list_scram_users().await?.into_iter().map(|user| user.name).collect();
        Ok(())
    }

    pub(crate) async fn read_acls(&mut self, admin: &Admin) -> Result<(), RequestError> {
        self.acls = acls::list(admin, &AclFilter::default()).await?.map(BTreeSet::from_iter);
        Ok(())
    }

    pub(crate) async fn read_quotas(&mut self, admin: &Admin) -> Result<(), RequestError> {
        for mut quotas in admin.list_quotas().await? {
            quotas.owner.properties.sort_unstable();
            self.quotas.insert(quotas.owner, quotas.limits.into_iter().collect());
        }
        Ok(())
    }
}

/// Returns the configs that are set for the topics or groups `names`, and the defaults for which `is_needed` accepts
/// the name and the key.
pub(crate) async fn read_configs(
    admin: &Admin,
    kind: fn(String) -> ConfigResource,
    names: &[&str],
    is_needed: impl Fn(&str, &str) -> bool,
) -> Result<BTreeMap<String, Configs>, RequestError> {
    let mut all = BTreeMap::new();
    for names in names.chunks(BATCH_LEN) {
        for (name, configs) in admin.describe_configs_in_batch(kind, names).await? {
            let configs =
                configs?.into_iter().map(|one| (one.key, ConfigState { value: one.value, origin: one.origin }));
            let configs = configs.filter(|(key, config)| config.is_own() || is_needed(&name, key)).collect();
            all.insert(name, configs);
        }
    }
    Ok(all)
}
