//! Compares what files demand with what a cluster has. The result depends on nothing else.

#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::collections::HashMap;

use admin::access::{acls, users};
use admin::results::{ItemResult, Results};
use admin::topics::configs::{TopicConfigs, description};
use client::{Acl, ConfigOrigin, NewTopic, Permission, ResourceType};
use record::topic_name::collision_form;

use crate::change::{Action, Change, Difference};
use crate::config_values::{are_equal, rule_keys};
use crate::drift::{self, Drift, Surplus};
use crate::risk::Risk;
use crate::state::{ClusterState, ConfigState, Configs, TopicState};
use crate::wanted::{FileError, Location, Rule, Settings, Wanted, WantedTopic};

const QUOTAS: [&str; 5] = [
    "connection_creation_rate",
    "consumer_byte_rate",
    "controller_mutation_rate",
    "producer_byte_rate",
    "request_percentage",
];

/// The way from a cluster's state to the state that files demand.
#[derive(Debug, Default, PartialEq)]
pub struct Plan {
    /// The changes in the order in which they are to be made.
    pub changes: Vec<Change>,
    /// The demands that no change can meet. A plan with a conflict must not be carried out.
    pub conflicts: Vec<FileError>,
    /// The things that the cluster has beyond the files, and that no change removes.
    pub drift: Vec<Drift>,
}

/// The treatment of the passwords of users who exist. A plan doesn't know whether a password differs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExistingPasswords {
    Keep,
    Set,
}

impl Plan {
    pub fn new(wanted: &Wanted, state: &ClusterState, passwords: ExistingPasswords) -> Plan {
        let (pruned, drift): (Vec<_>, _) = drift::find(wanted, state).into_iter().partition(Drift::is_pruned);
        let (listed, wanted) = (wanted, &with_removals(wanted, pruned));
        let mut plan = Plan { drift, ..Plan::default() };
        plan.compare_topics(wanted, state);
        plan.compare_groups(wanted, state);
        plan.compare_users(wanted, state, passwords);
        plan.compare_acls(wanted, state);
        plan.compare_quotas(wanted, state);
        plan.compare_topic_rules(wanted, state);
        plan.changes.iter_mut().for_each(|change| change.is_pruning = removes_unlisted(&change.action, listed));
        // An entry with several operations has its mistake once.
        plan.conflicts.dedup();
        plan.changes.sort_by_key(|change| Phase::of(&change.action));
        plan
    }

    /// Returns whether the cluster has all that the files demand. It may have drift all the same.
    pub fn is_empty(&self) -> bool {
        self.changes.is_empty() && self.conflicts.is_empty()
    }

    /// Returns the result of a check: each change and each piece of drift is something that is left.
    pub fn results(&self) -> Results {
        let changes =
            self.changes.iter().map(|change| ItemResult::left("change", change.action.name(), change.title()));
        let conflicts = self.conflicts.iter().map(|conflict| ItemResult::left("conflict", conflict, conflict));
        changes.chain(conflicts).chain(self.drift.iter().map(Drift::result)).collect()
    }

    fn compare_topics(&mut self, wanted: &Wanted, state: &ClusterState) {
        let mut created = HashMap::new();
        for (name, (at, topic)) in &wanted.topics {
            match (topic, state.topics.get(name)) {
                (None, None) => {}
                (None, Some(present)) => self.add(at, Action::DeleteTopic(name.clone(), present.id), Vec::new()),
                (Some(topic), Some(present)) => {
                    self.compare_sizes(at, name, topic, present);
                    // Brokers list an internal config only while it is set.
                    let exists = |key: &str| present.configs.contains_key(key) || description(key).is_some();
                    self.check_unset(at, &topic.configs, exists);
                    let mut differences = compare_configs(&topic.configs, &present.configs);
                    differences.iter_mut().for_each(|difference| assess(difference, present, state));
                    if !differences.is_empty() {
                        self.add(at, Action::AlterTopic(name.clone(), requested(&differences)), differences);
                    }
                }
                // The brokers validate each request alone, so they would notice this only after the first creation.
                (Some(topic), None) => match created.insert(collision_form(name), name) {
                    Some(other) => {
                        self.refuse(at, format!("`{name}` collides with `{other}`: `.` and `_` count as equal"))
                    }
                    None => self.create_topic(at, name, topic),
                },
            }
        }
    }

    fn create_topic(&mut self, at: &Location, name: &str, topic: &WantedTopic) {
        let WantedTopic { partitions, replication_factor, ref configs } = *topic;
        self.check_unset(at, configs, |key| description(key).is_some());
        let configs: Vec<_> = configs.iter().filter_map(|(key, value)| Some((key.clone(), value.clone()?))).collect();
        let mut differences = vec![
            Difference::new("partitions", None, partitions),
            Difference::new("replication_factor", None, replication_factor),
        ];
        differences.retain(|difference| !difference.is_unset);
        differences.extend(configs.iter().map(|(key, value)| Difference::new(key, None, Some(value))));
        let topic = NewTopic { name: name.to_owned(), partitions, replication_factor, configs };
        self.add(at, Action::CreateTopic(topic), differences);
    }

    fn compare_sizes(&mut self, at: &Location, name: &str, topic: &WantedTopic, present: &TopicState) {
        let (has, wants) = (present.partitions, topic.partitions.unwrap_or(present.partitions));
        if wants < has {
            self.refuse(at, format!("topic `{name}` has {has} partitions, not {wants}; partitions can't be removed"));
        } else if wants > has {
            let difference = Difference::new("partitions", Some(has), Some(wants));
            let difference = Difference { risk: Some(Risk::MorePartitions), ..difference };
            self.add(at, Action::AddPartitions(name.to_owned(), wants), vec![difference]);
        }
        let has = present.replication_factor;
        // Copying replicas can take hours and needs a throttle, which is no job for a deployment's hook.
        if let Some(wants) = topic.replication_factor.filter(|wants| *wants != has) {
            let advice = format!("run `ottla topic replicas {wants} {name}` first, or change the file");
            self.refuse(at, format!("topic `{name}` has the replication factor {has}, not {wants}; {advice}"));
        }
    }

    fn compare_groups(&mut self, wanted: &Wanted, state: &ClusterState) {
        let none = Configs::new();
        for (name, (at, settings)) in &wanted.groups {
            let configs = state.groups.get(name).unwrap_or(&none);
            self.check_unset(at, settings, |key| configs.contains_key(key));
            let mut differences = compare_configs(settings, configs);
            for one in &mut differences {
                one.risk = Risk::of_group_config(&one.key, one.before.as_deref(), one.after.as_deref());
            }
            if differences.is_empty() {
                continue;
            }
            match wanted.check_new(&Rule::Group(name.clone())) {
                Err(error) if !configs.values().any(ConfigState::is_own) => self.refuse(at, error),
                _ => self.add(at, Action::AlterGroup(name.clone(), requested(&differences)), differences),
            }
        }
    }

    /// Refuses to unset unknown keys. Brokers accept that, so a typing error would look like a success.
    fn check_unset(&mut self, at: &Location, settings: &Settings<String>, exists: impl Fn(&str) -> bool) {
        for (key, _) in settings.iter().filter(|(key, value)| value.is_none() && !exists(key)) {
            self.refuse(at, format!("there is no config `{key}` to unset"));
        }
    }

    fn compare_users(&mut self, wanted: &Wanted, state: &ClusterState, passwords: ExistingPasswords) {
        for (name, (at, user)) in &wanted.users {
            let action = match (user.as_ref().map(|user| user.password.clone()), state.users.contains(name)) {
                (None, true) => Action::DeleteUser(name.clone()),
                (Some(Some(source)), false) => Action::CreateUser(name.clone(), source),
                (Some(Some(source)), true) if passwords == ExistingPasswords::Set => {
                    Action::SetPassword(name.clone(), source)
                }
                (Some(None), false) => {
                    self.refuse(at, format!("the new user `{}` needs a `password`", name.escape_debug()));
                    continue;
                }
                _ => continue,
            };
            match (users::check_text("name", name), wanted.check_new(&Rule::User(name.clone()))) {
                (_, Err(error)) if !state.users.contains(name) => self.refuse(at, error),
                (Err(error), _) if user.is_some() => self.refuse(at, error),
                _ => self.add(at, action, Vec::new()),
            }
        }
    }

    fn compare_acls(&mut self, wanted: &Wanted, state: &ClusterState) {
        let Some(present) = &state.acls else {
            if let Some((at, _)) = wanted.acls.values().find(|(_, exists)| *exists) {
                self.refuse(at, format!("the cluster has no authorizer for ACLs; {}", acls::HOW_TO_SWITCH_ON));
            }
            return;
        };
        for (acl, (at, exists)) in wanted.acls.iter().filter(|(acl, (_, exists))| *exists != present.contains(acl)) {
            // Other tools create ACLs that never apply. A file may keep or delete those, but adds none.
            let resource = [(acl.resource_type, &*acl.resource_name)];
            let checked = acls::combine(&resource, &[acl.operation]).and_then(|_| acls::hosts(&acl.host));
            match checked.and_then(|_| wanted.check_new(&Rule::Acl(acl.clone()))) {
                _ if !exists => self.add(at, Action::DeleteAcl(acl.clone()), Vec::new()),
                Ok(()) => self.add(at, Action::CreateAcl(acl.clone()), Vec::new()),
                Err(error) => self.refuse(at, error),
            }
        }
    }

    fn compare_quotas(&mut self, wanted: &Wanted, state: &ClusterState) {
        for (owner, (at, limits)) in &wanted.quotas {
            let (mut changed, mut differences) = (Vec::new(), Vec::new());
            for (key, limit) in limits {
                let before = state.quotas.get(owner).and_then(|limits| limits.get(key)).copied();
                if before != *limit {
                    changed.push((key.clone(), *limit));
                    differences.push(Difference::new(key, before, *limit));
                } else if limit.is_none() && !QUOTAS.contains(&key.as_str()) {
                    self.refuse(at, format!("there is no quota `{key}` to unset"));
                }
            }
            match wanted.check_new(&Rule::Quota(owner.clone())) {
                _ if changed.is_empty() => {}
                Err(error) if !state.quotas.contains_key(owner) => self.refuse(at, error),
                _ => self.add(at, Action::AlterQuota(owner.clone(), changed), differences),
            }
        }
    }

    fn compare_topic_rules(&mut self, wanted: &Wanted, state: &ClusterState) {
        for (name, (at, settings)) in &wanted.topic_rules {
            let Some(present) = &state.topic_rules else { return self.refuse(at, "only Ottla has rules for topics") };
            let changed = ["check", "message"].into_iter().zip(settings);
            let changed = changed.filter(|(_, (key, value))| present.get(*key) != value.as_ref());
            let differences =
                changed.map(|(field, (key, value))| Difference::new(field, present.get(key), value.as_ref()));
            let differences: Vec<_> = differences.collect();
            if !differences.is_empty() {
                self.add(at, Action::AlterRule(name.clone(), Vec::from_iter(settings.clone())), differences);
            }
        }
    }

    fn add(&mut self, at: &Location, action: Action, differences: Vec<Difference>) {
        self.changes.push(Change { location: at.clone(), action, differences, is_pruning: false });
    }

    fn refuse(&mut self, at: &Location, reason: impl ToString) {
        self.conflicts.push(at.error(reason));
    }
}

/// Returns `wanted` as if it had an entry that removes each of `pruned`.
fn with_removals(wanted: &Wanted, pruned: Vec<Drift>) -> Cow<'_, Wanted> {
    let mut wanted = Cow::Borrowed(wanted);
    for Drift { location, surplus, .. } in pruned {
        let wanted = wanted.to_mut();
        match surplus {
            Surplus::TopicConfig(name, key) => {
                let topic = wanted.topics.get_mut(&name).and_then(|(_, topic)| topic.as_mut());
                topic.expect("only listed topics have drifted configs").configs.insert(key, None);
            }
            Surplus::GroupConfig(name, key) => {
                wanted.groups.entry(name).or_insert((location, Settings::new())).1.insert(key, None);
            }
            Surplus::Limit(owner, key) => {
                wanted.quotas.entry(owner).or_insert((location, Settings::new())).1.insert(key, None);
            }
            Surplus::TopicRule(name) => {
                let settings = rule_keys(&name).map(|key| (key, None)).into();
                wanted.topic_rules.insert(name, (location, settings));
            }
            Surplus::Acl(acl) => drop(wanted.acls.insert(acl, (location, false))),
            Surplus::Topic(_) | Surplus::User(_) => unreachable!("topics and users are never pruned"),
        }
    }
    wanted
}

/// Returns whether `action` removes something of which the files themselves say nothing.
fn removes_unlisted(action: &Action, listed: &Wanted) -> bool {
    fn lacks_any<T>(settings: Option<&Settings<T>>, changed: &[(String, Option<T>)]) -> bool {
        changed.iter().any(|(key, _)| settings.is_none_or(|settings| !settings.contains_key(key)))
    }
    match action {
        Action::AlterTopic(name, changed) => {
            lacks_any(listed.topics.get(name).and_then(|(_, topic)| Some(&topic.as_ref()?.configs)), changed)
        }
        Action::AlterGroup(name, changed) => lacks_any(listed.groups.get(name).map(|(_, settings)| settings), changed),
        Action::AlterQuota(owner, changed) => lacks_any(listed.quotas.get(owner).map(|(_, limits)| limits), changed),
        Action::AlterRule(name, _) => !listed.topic_rules.contains_key(name),
        Action::DeleteAcl(acl) => !listed.acls.contains_key(acl),
        _ => false,
    }
}

fn compare_configs(settings: &Settings<String>, configs: &Configs) -> Vec<Difference> {
    let differences = settings.iter().filter_map(|(key, value)| {
        let config = configs.get(key);
        let before = config.and_then(|config| config.value.as_ref());
        let is_own = config.is_some_and(|config| config.is_own());
        match value {
            None if !is_own => None,
            Some(value) if is_own && before.is_some_and(|before| are_equal(key, before, value)) => None,
            // A value that equals the default is set too, so that it outlasts a change of the default.
            _ => Some(Difference { was_default: !is_own, ..Difference::new(key, before, value.as_ref()) }),
        }
    });
    differences.collect()
}

/// Adds the effective values and the risk to the change of a config of `topic`.
fn assess(difference: &mut Difference, topic: &TopicState, state: &ClusterState) {
    let key = &difference.key;
    if difference.is_unset {
        difference.after = topic.defaults.get(key).or_else(|| state.topic_defaults.get(key)).cloned();
    }
    let mut before = difference.before.clone();
    // Ottla reports Kafka's default of a minute, but keeps a deleted topic longer while nobody has set the delay.
    if key == "file.delete.delay.ms" && topic.configs.get(key).is_some_and(|one| one.origin == ConfigOrigin::Default) {
        before = Some(TopicConfigs::default().kept_for().as_millis().to_string());
    }
    difference.risk = Risk::of_config(key, before.as_deref(), difference.after.as_deref());
}

fn requested(differences: &[Difference]) -> Vec<(String, Option<String>)> {
    differences.iter().map(|one| (one.key.clone(), one.after.clone().filter(|_| !one.is_unset))).collect()
}

/// The kinds of changes in their order. Changes of one phase can share a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Phase {
    /// First, because brokers can't validate a deletion: after a refusal, nothing else has changed.
    DeleteTopics,
    CreateTopics,
    AlterTopics,
    AddPartitions,
    AlterGroups,
    /// After the topics, which were validated under the rules from before. A rule that refuses one of them goes first.
    Rules,
    /// After the topics and groups, which a new ACL may hide from its author. Denials are added first and removed last,
    /// so that a permission is never without its exceptions.
    CreateDenials,
    CreateAllowances,
    DeleteAllowances,
    DeleteDenials,
    Users,
    /// Late, because a quota may throttle its author.
    Quotas,
    /// Last and in one request: the first ACL on the cluster can take away the permission to add a second one.
    CreateClusterAcls,
    DeleteClusterAcls,
}

impl Phase {
    pub fn of(action: &Action) -> Phase {
        match action {
            Action::DeleteTopic(..) => Phase::DeleteTopics,
            Action::CreateTopic(_) => Phase::CreateTopics,
            Action::AlterTopic(..) => Phase::AlterTopics,
            Action::AddPartitions(..) => Phase::AddPartitions,
            Action::AlterGroup(..) => Phase::AlterGroups,
            Action::AlterRule(..) => Phase::Rules,
            Action::CreateAcl(Acl { resource_type: ResourceType::Cluster, .. }) => Phase::CreateClusterAcls,
            Action::DeleteAcl(Acl { resource_type: ResourceType::Cluster, .. }) => Phase::DeleteClusterAcls,
            Action::CreateAcl(Acl { permission: Permission::Deny, .. }) => Phase::CreateDenials,
            Action::DeleteAcl(Acl { permission: Permission::Deny, .. }) => Phase::DeleteDenials,
            Action::CreateAcl(_) => Phase::CreateAllowances,
            Action::DeleteAcl(_) => Phase::DeleteAllowances,
            Action::CreateUser(..) | Action::SetPassword(..) | Action::DeleteUser(_) => Phase::Users,
            Action::AlterQuota(..) => Phase::Quotas,
        }
    }
}
