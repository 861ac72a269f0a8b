//! Finds what a cluster has beyond the files, within the names that they own or list.

use std::collections::{BTreeSet, HashMap};

use admin::access::{acls, quotas};
use admin::escape::on_one_line;
use admin::results::ItemResult;
use client::{Acl, Operation, Pattern, Permission, QuotaOwner, ResourceType};
use serde_json::{Value, json};

use crate::config_values::{is_set_by_ottla, rule_names};
use crate::ownership::Kind;
use crate::state::{ClusterState, Configs, TopicState};
use crate::wanted::{Location, Settings, Wanted, WantedTopic};

/// Something that the cluster has and the files don't.
#[derive(Debug, PartialEq)]
pub struct Drift {
    /// The entry that owns it, or else the one to which it was added.
    pub location: Location,
    /// The relation of the thing to the files.
    pub scope: Scope,
    pub(crate) surplus: Surplus,
}

/// The relation to the files of something that they don't have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// The files own the thing.
    Owned,
    /// The thing was added to an entry that the files list but don't own. Other files may have it.
    Added,
    /// The ACL applies to owned names and to others, and gives more to everybody or to a principal of the files.
    Opening,
    /// The ACL applies to owned names and to others, and is for somebody else.
    Wider,
    /// The files own the ACL, but a running link may have copied it.
    Linked,
}

impl Scope {
    /// Returns the reason why the thing stays although it concerns owned names; `None` for the other scopes.
    fn reason_to_stay(self) -> Option<&'static str> {
        match self {
            Scope::Opening | Scope::Wider => Some("it reaches beyond what the files own"),
            Scope::Linked => Some("a running link may have copied it"),
            Scope::Owned | Scope::Added => None,
        }
    }
}

/// A thing in a cluster. A config or a limit has the name of its holder, and its key.
#[derive(Debug, PartialEq)]
pub(crate) enum Surplus {
    Topic(String),
    User(String),
    TopicConfig(String, String),
    GroupConfig(String, String),
    Acl(Acl),
    Limit(QuotaOwner, String),
    TopicRule(String),
}

impl Drift {
    /// Returns whether `ottla apply` removes it. A topic or a user goes only by `delete: true`.
    pub(crate) fn is_pruned(&self) -> bool {
        self.scope == Scope::Owned && !matches!(self.surplus, Surplus::Topic(_) | Surplus::User(_))
    }

    /// Returns whether the thing makes the cluster differ from the files. The others are only named.
    pub fn is_difference(&self) -> bool {
        matches!(self.scope, Scope::Owned | Scope::Added | Scope::Opening)
    }

    /// Returns the result of a check for the thing.
    pub fn result(&self) -> ItemResult {
        let (kind, name, _) = self.words();
        let left = ItemResult::left(kind, name, self.text());
        if self.is_difference() { left } else { left.tolerated() }
    }

    /// Returns one line for people.
    pub fn text(&self) -> String {
        let thing = match self.words() {
            ("acl", name, _) => format!("the ACL `{name}`"),
            ("quota", name, Some(key)) => format!("`{key}` of {name}"),
            (kind, name, Some(key)) => format!("`{key}` of {kind} `{name}`"),
            (kind, name, None) => format!("{kind} `{name}`"),
        };
        let label = if self.is_difference() { "not in the files" } else { "not in the files, and no drift" };
        let reason = self.scope.reason_to_stay().map(|reason| format!("; it stays, because {reason}"));
        on_one_line(&format!("{label}: {thing}{}", reason.unwrap_or_default())).into_owned()
    }

    /// Returns the line for scripts, which has the fields of a change.
    pub fn json(&self) -> Value {
        let (kind, name, key) = self.words();
        let values = Vec::from_iter(key.map(|key| json!({ "key": key })));
        let location = self.location.to_string();
        let status = if self.is_difference() { "drift" } else { "stays" };
        json!({
            "status": status, "action": "none", "kind": kind, "name": name, "location": location, "values": values,
            "needs": [], "reason": self.scope.reason_to_stay(),
        })
    }

    /// Returns the kind of the thing or of its holder, that one's name, and the key of a config or limit.
    fn words(&self) -> (&'static str, String, Option<&str>) {
        match &self.surplus {
            Surplus::Topic(name) => ("topic", name.clone(), None),
            Surplus::User(name) => ("user", name.clone(), None),
            Surplus::TopicConfig(name, key) => ("topic", name.clone(), Some(key)),
            Surplus::GroupConfig(name, key) => ("group", name.clone(), Some(key)),
            Surplus::TopicRule(name) => ("rule", name.clone(), None),
            Surplus::Acl(acl) => ("acl", acl.to_string(), None),
            Surplus::Limit(owner, key) => ("quota", quotas::describe(owner), Some(key)),
        }
    }
}

/// Returns all drift that `state` shows.
pub(crate) fn find(wanted: &Wanted, state: &ClusterState) -> Vec<Drift> {
    let mut found = Vec::new();
    let mut add = |owner: Option<&Location>, entry: Option<&Location>, surplus| {
        let scope = if owner.is_some() { Scope::Owned } else { Scope::Added };
        let drift = |at: &Location| Drift { location: at.clone(), scope, surplus };
        found.extend(owner.or(entry).map(drift));
    };
    let owns = &wanted.owns;
    for name in state.unlisted_topics.iter().filter(|name| !state.linked.mirrors.contains(*name)) {
        add(owns.of(Kind::Topic, name), None, Surplus::Topic(name.clone()));
    }
    for name in state.users.difference(&state.users_of_nodes).filter(|name| !wanted.users.contains_key(*name)) {
        add(owns.of(Kind::User, name), None, Surplus::User(name.clone()));
    }
    for (name, present) in &state.topics {
        let Some((entry, Some(topic))) = wanted.topics.get(name) else { continue };
        for key in added_to_topic(topic, present) {
            add(owns.of(Kind::Topic, name), Some(entry), Surplus::TopicConfig(name.clone(), key.clone()));
        }
    }
    for (name, configs) in state.groups.iter().filter(|(name, configs)| !state.linked.may_have_set(name, configs)) {
        let (entry, settings) = wanted.groups.get(name).map(|(entry, settings)| (entry, settings)).unzip();
        for key in added_keys(settings, configs) {
            add(owns.of(Kind::Group, name), entry, Surplus::GroupConfig(name.clone(), key.clone()));
        }
    }
    for (owner, limits) in &state.quotas {
        let (entry, settings) = wanted.quotas.get(owner).map(|(entry, settings)| (entry, settings)).unzip();
        for key in limits.keys().filter(|key| settings.is_none_or(|settings| !settings.contains_key(*key))) {
            add(owns.of_quota(owner), entry, Surplus::Limit(owner.clone(), key.clone()));
        }
    }
    for name in state.topic_rules.iter().flat_map(rule_names).filter(|name| !wanted.topic_rules.contains_key(*name)) {
        add(owns.of_cluster(), None, Surplus::TopicRule(name.to_owned()));
    }
    found.extend(surplus_acls(wanted, state));
    found
}

/// Returns the ACLs that the files lack, as far as they concern names that the files own or list.
fn surplus_acls(wanted: &Wanted, state: &ClusterState) -> Vec<Drift> {
    let named = NamedByAcls::new(wanted);
    let copied = copied_by_links(state);
    let mut found = Vec::new();
    for acl in state.acls.iter().flatten().filter(|acl| !wanted.acls.contains_key(*acl)) {
        let is_copied = copied.contains(acl);
        let entry = named.entry_for(acl).filter(|_| !is_copied);
        let opens_topics = &*acl.principal == acls::EVERYBODY
            && acl.permission == Permission::Allow
            && acl.resource_type == ResourceType::Topic;

        let (location, scope) = match (wanted.owns.of_acl(acl), wanted.owns.reached_by(acl), entry) {
            (Some(owner), _, _) if is_copied => (owner, Scope::Linked),
            (Some(owner), _, _) => (owner, Scope::Owned),
            (None, Some(_), Some(entry)) => (entry, Scope::Opening),
            (None, Some(owner), None) if opens_topics => (owner, Scope::Opening),
            (None, Some(owner), None) => (owner, Scope::Wider),
            (None, None, Some(entry)) => (entry, Scope::Added),
            (None, None, None) => continue,
        };
        found.push(Drift { location: location.clone(), scope, surplus: Surplus::Acl(acl.clone()) });
    }
    found
}

/// Returns the configs that somebody has set for a topic beyond its entry. A mirror has those of its source.
fn added_to_topic<'s>(topic: &WantedTopic, present: &'s TopicState) -> Vec<&'s String> {
    let value = |key: &str| present.configs.get(key).filter(|one| one.is_own()).and_then(|one| one.value.as_deref());
    let is_mirror = value(client::links::MIRROR).is_some();
    // Brokers of Kafka report the automatic value as the topic's own, and so do all if 0.41.0 has stored it.
    let is_automatic =
        |key: &str| key == "min.insync.replicas" && value(key) == Some("2") && present.replication_factor >= 3;
    let added = added_keys(Some(&topic.configs), &present.configs).into_iter();
    added.filter(|key| !is_automatic(key) && !(is_mirror && client::links::follows_source(key))).collect()
}

fn added_keys<'s>(settings: Option<&Settings<String>>, configs: &'s Configs) -> Vec<&'s String> {
    let is_listed = |key: &str| settings.is_some_and(|settings| settings.contains_key(key));
    let added = configs.iter().filter(|(key, config)| config.is_own() && !is_listed(key) && !is_set_by_ottla(key));
    added.map(|(key, _)| key).collect()
}

/// Returns the ACLs that a link may have copied: those for a mirror, and those of the same principals for groups and
/// producers. Clients can't see who has created an ACL.
fn copied_by_links(state: &ClusterState) -> BTreeSet<&Acl> {
    let for_mirror = |acl: &&Acl| {
        // A link copies an allow for each mirror by its name.
        let is_wide_allow =
            acl.permission == Permission::Allow && (acl.pattern == Pattern::Prefixed || &*acl.resource_name == "*");
        acl.resource_type == ResourceType::Topic && !is_wide_allow && covers_any(acl, &state.linked.with_acls)
    };
    let principals: BTreeSet<&str> =
        state.acls.iter().flatten().filter(for_mirror).map(|acl| &*acl.principal).collect();
    let for_client = |acl: &Acl| {
        matches!(acl.resource_type, ResourceType::Group | ResourceType::TransactionalId)
            || acl.operation == Operation::IdempotentWrite
    };
    let all = state.acls.iter().flatten();
    all.filter(|acl| for_mirror(acl) || (for_client(acl) && principals.contains(&*acl.principal))).collect()
}

fn covers_any(acl: &Acl, names: &BTreeSet<String>) -> bool {
    let name = &*acl.resource_name;
    match acl.pattern {
        Pattern::Prefixed => names.range(name.to_owned()..).next().is_some_and(|first| first.starts_with(name)),
        _ => names.contains(name) || (name == "*" && !names.is_empty()),
    }
}

/// The names in the files to which an ACL can be added.
struct NamedByAcls<'w> {
    wanted: &'w Wanted,
    topics: BTreeSet<String>,
    groups: BTreeSet<String>,
    /// The principals to whom the files give ACLs.
    principals: HashMap<&'w str, &'w Location>,
}

impl<'w> NamedByAcls<'w> {
    fn new(wanted: &'w Wanted) -> NamedByAcls<'w> {
        let topics = wanted.topics.iter().filter(|(_, (_, topic))| topic.is_some()).map(|(name, _)| name.clone());
        let granted = wanted.acls.iter().filter(|(_, (_, exists))| *exists);
        let principals = granted.map(|(acl, (entry, _))| (&*acl.principal, entry)).collect();
        NamedByAcls { wanted, topics: topics.collect(), groups: wanted.groups.keys().cloned().collect(), principals }
    }

    /// Returns the entry of the ACL's user, topic or group. A pattern that reaches further, such as an administrator's,
    /// counts only for a principal of the files.
    fn entry_for(&self, acl: &Acl) -> Option<&'w Location> {
        let (wanted, name) = (self.wanted, &*acl.resource_name);
        let user = acls::short_principal(&acl.principal).and_then(|user| wanted.users.get(user));
        let of_user = user.filter(|(_, user)| user.is_some()).map(|(entry, _)| entry);
        let (names, entry) = match acl.resource_type {
            ResourceType::Topic => (&self.topics, wanted.topics.get(name).map(|(entry, _)| entry)),
            ResourceType::Group => (&self.groups, wanted.groups.get(name).map(|(entry, _)| entry)),
            _ => return of_user,
        };
        let entry = entry.filter(|_| acl.pattern == Pattern::Literal).or(self.principals.get(&*acl.principal).copied());
        of_user.or(entry.filter(|_| covers_any(acl, names)))
    }
}
