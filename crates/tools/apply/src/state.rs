//! Reads what a cluster has of the things that files can name.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use admin::access::acls;
use client::{Acl, AclFilter, Admin, ConfigOrigin, ConfigResource, ErrorCode, QuotaOwner, RequestError, TopicId};
use regex::Regex;

use crate::listing;
use crate::ownership::Kind;
use crate::wanted::{Settings, Wanted};

const MIN_ISR: &str = "min.insync.replicas";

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
    /// The topics that the files don't list; none unless they own topics.
    pub(crate) unlisted_topics: Vec<String>,
    /// The owned and unlisted users as whom nodes log in.
    pub(crate) users_of_nodes: BTreeSet<String>,
    pub(crate) linked: Linked,
    /// The configs of all brokers that hold rules for topics; `None` if the cluster is one of Apache Kafka.
    pub(crate) topic_rules: Option<BTreeMap<String, String>>,
    /// The reasons why the cluster may have more than this.
    pub warnings: Vec<String>,
}

/// The names for which links to other clusters decide.
#[derive(Debug, Default)]
pub(crate) struct Linked {
    pub mirrors: BTreeSet<String>,
    /// The mirrors of the links that copy ACLs, and have not ended.
    pub with_acls: BTreeSet<String>,
    /// The patterns for the groups of the links that run.
    groups: Vec<Regex>,
}

impl Linked {
    /// Returns whether a link may have set the `configs` of `group`. It copies those of the share groups that it names.
    pub fn may_have_set(&self, group: &str, configs: &Configs) -> bool {
        let is_of_share_group = |key: &String| key.starts_with("share.") || key.starts_with("errors.deadletterqueue.");
        let mut own = configs.iter().filter(|(_, config)| config.is_own()).map(|(key, _)| key);
        own.any(is_of_share_group) && self.groups.iter().any(|pattern| pattern.is_match(group))
    }
}

#[derive(Debug)]
pub(crate) struct TopicState {
    pub id: TopicId,
    pub partitions: i32,
    /// The lowest number of replicas that a partition has when the running reassignments have ended.
    pub replication_factor: i16,
    pub configs: Configs,
    /// The values after a reset of those configs whose default differs between topics.
    pub defaults: BTreeMap<String, String>,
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
    /// Reads the state of what `wanted` names or owns, and so needs no permission for anything else.
    ///
    /// # Errors
    /// The broker refused or did not respond.
    pub async fn read(admin: &Admin, wanted: &Wanted) -> Result<ClusterState, RequestError> {
        let (mut state, owns) = (ClusterState::default(), &wanted.owns);
        state.read_topics(admin, &wanted.topics.keys().map(String::as_str).collect::<Vec<_>>()).await?;
        state.read_topic_configs(admin, wanted, false).await?;
        let groups: Vec<&str> = wanted.groups.keys().map(String::as_str).collect();
        state.groups = read_configs(admin, ConfigResource::Group, &groups, |_, _| true).await?;
        if !wanted.users.is_empty() || owns.has_any(Kind::User) {
            state.read_users(admin).await?;
        }
        if !wanted.acls.is_empty() || !owns.0.is_empty() {
            state.read_acls(admin).await?;
        }
        if !wanted.quotas.is_empty() || owns.has_any(Kind::User) {
            state.read_quotas(admin).await?;
        }
        if !wanted.topic_rules.is_empty() || owns.of_cluster().is_some() {
            state.read_topic_rules(admin).await?;
        }
        if !owns.0.is_empty() {
            state.read_owned(admin, wanted).await?;
        }
        Ok(state)
    }

    /// Also reads what may have been added to the things that `wanted` names but doesn't own.
    ///
    /// # Errors
    /// The broker did not respond, or refused to describe a topic.
    pub async fn read_additions(&mut self, admin: &Admin, wanted: &Wanted) -> Result<(), RequestError> {
        self.read_topic_configs(admin, wanted, true).await?;
        if wanted.owns.0.is_empty() {
            // A file with only topics or groups needs no permission on the cluster.
            match self.read_acls(admin).await {
                Err(error) if error.code() == Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => {
                    self.warnings.push("added ACLs can't be seen without describe on the cluster".to_owned());
                }
                read => read.and(self.read_links(admin).await)?,
            }
        }
        Ok(())
    }

    /// Reads the configs of the listed topics: of all, or of those that have some in the files or are owned.
    async fn read_topic_configs(&mut self, admin: &Admin, wanted: &Wanted, of_all: bool) -> Result<(), RequestError> {
        let is_owned = |name: &str| wanted.owns.of(Kind::Topic, name).is_some();
        let settings = self.topics.keys().filter_map(|name| {
            let (name, (_, topic)) = wanted.topics.get_key_value(name)?;
            Some((name.as_str(), &topic.as_ref()?.configs))
        });
        let settings: BTreeMap<&str, &Settings<String>> =
            settings.filter(|(name, configs)| of_all || !configs.is_empty() || is_owned(name)).collect();
        let names: Vec<&str> = settings.keys().copied().collect();
        let is_named = |name: &str, key: &str| settings.get(name).is_some_and(|configs| configs.contains_key(key));
        self.add_topic_configs(read_configs(admin, ConfigResource::Topic, &names, is_named).await?);
        let unset = settings.values().copied().flatten().filter(|(_, value)| value.is_none()).map(|(key, _)| key);
        let owned = self.topics.iter().filter(|(name, _)| is_owned(name)).flat_map(|(_, topic)| topic.configs.keys());
        let unset: BTreeSet<&str> = unset.chain(owned).map(String::as_str).collect();
        if let Some(any_topic) = names.first().filter(|_| !unset.is_empty()) {
            self.topic_defaults = admin.describe_topic_defaults(any_topic, &Vec::from_iter(unset)).await?;
        }

        for (name, configs) in settings {
            let may_reset = configs.get(MIN_ISR).map_or_else(|| is_owned(name), Option::is_none);
            if may_reset {
                self.read_min_isr_default(admin, name).await?;
            }
        }
        Ok(())
    }

    /// Reads the `min.insync.replicas` that the topic `name` has after a reset, which depends on its replicas.
    async fn read_min_isr_default(&mut self, admin: &Admin, name: &str) -> Result<(), RequestError> {
        let Some(topic) = self.topics.get_mut(name) else { return Ok(()) };
        if topic.configs.get(MIN_ISR).is_some_and(ConfigState::is_own) {
            topic.defaults = admin.describe_topic_defaults(name, &[MIN_ISR]).await?;
        }
        Ok(())
    }

    /// Reads the topics and groups that `wanted` owns but doesn't list, and what of all is the cluster's own.
    async fn read_owned(&mut self, admin: &Admin, wanted: &Wanted) -> Result<(), RequestError> {
        let owns = &wanted.owns;
        if owns.has_any(Kind::Topic) {
            self.unlisted_topics = listing::topics(admin, &mut self.warnings).await?;
            self.unlisted_topics.retain(|name| !wanted.topics.contains_key(name));
            self.unlisted_topics.sort_unstable();
        }
        if owns.has_any(Kind::Group) {
            self.read_unlisted_groups(admin, |name| owns.of(Kind::Group, name).is_some()).await?;
        }
        let is_unlisted = |name: &&str| owns.of(Kind::User, name).is_some() && !wanted.users.contains_key(*name);
        let unlisted: Vec<&str> = self.users.iter().map(String::as_str).filter(is_unlisted).collect();
        self.users_of_nodes = admin.protected_scram_users(&unlisted).await?.into_iter().map(|(user, _)| user).collect();
        self.read_links(admin).await
    }

    /// Adds the configs of the groups that `is_needed` accepts, unless they are known already.
    pub(crate) async fn read_unlisted_groups(
        &mut self,
        admin: &Admin,
        is_needed: impl Fn(&str) -> bool,
    ) -> Result<(), RequestError> {
        let names = listing::groups(admin, &mut self.warnings).await?;
        let names = names.iter().map(String::as_str).filter(|name| is_needed(name) && !self.groups.contains_key(*name));
        match read_configs(admin, ConfigResource::Group, &Vec::from_iter(names), |_, _| false).await {
            // Before Kafka 4, groups have no configs.
            Err(error) if error.code() == Some(ErrorCode::INVALID_REQUEST) => {
                self.warnings.push(format!("the broker describes no configs of groups: {error}"));
            }
            groups => self.groups.extend(groups?),
        }
        Ok(())
    }

    pub(crate) async fn read_topic_rules(&mut self, admin: &Admin) -> Result<(), RequestError> {
        if admin.describe_node_briefly().await?.status.is_some() {
            self.topic_rules = Some(admin::topics::rules::configs(admin).await?);
        }
        Ok(())
    }

    async fn read_links(&mut self, admin: &Admin) -> Result<(), RequestError> {
        let links = match admin.describe_links(None).await {
            Err(error) if error.code() == Some(ErrorCode::UNSUPPORTED_VERSION) => Vec::new(),
            links => links?,
        };
        for status in links {
            let mirrors = || status.mirrors.iter().map(|mirror| mirror.mirror.name.to_string());
            self.linked.mirrors.extend(mirrors());
            if status.link.state.has_ended() {
                continue;
            }

            if status.link.settings.copies_acls {
                self.linked.with_acls.extend(mirrors());
            }
            let patterns = status.link.settings.groups.iter();
            self.linked.groups.extend(patterns.filter_map(|pattern| Regex::new(&format!("^(?:{pattern})$")).ok()));
        }
        Ok(())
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
                defaults: BTreeMap::new(),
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
