//! Turns a cluster's state into the entries of a file, in an order that depends only on their names.

use std::collections::BTreeMap;

use admin::access::{acls, quotas};
use client::{Acl, Operation, Pattern, Permission, ResourceType};
use serde_json::{Map, Value, json};

use crate::config_values::{is_set_by_ottla, rule_keys, rule_names};
use crate::file::{OWNER_KEYS, resource_key};
use crate::state::{ClusterState, Configs};
use crate::wanted::Rule;

/// The fields of an entry, in the order in which they are written.
pub type Entry = Vec<(&'static str, Value)>;

/// The largest number that tools which read numbers as floats, such as Helm and jq, leave as it is.
const EXACT_MAX: u64 = 1 << 53;

/// Returns the topics of a cluster with this number of `brokers`.
pub fn topics(state: &ClusterState, brokers: usize) -> Vec<Entry> {
    let entries = state.topics.iter().map(|(name, topic)| {
        let mut entry = vec![("name", json!(name)), ("partitions", json!(topic.partitions))];
        // A topic with all the replicas that a small cluster can give would get more in a larger one.
        let is_chosen = topic.replication_factor >= 3 || (topic.replication_factor as usize) < brokers;
        entry.extend(is_chosen.then_some(("replication_factor", json!(topic.replication_factor))));
        entry.extend(configs(&topic.configs));
        entry
    });
    entries.collect()
}

pub fn users(state: &ClusterState) -> Vec<Entry> {
    state.users.iter().map(|name| marked(vec![("name", json!(name))], &Rule::User(name.clone()))).collect()
}

pub fn acls(state: &ClusterState) -> Vec<Entry> {
    let mut operations: BTreeMap<_, Vec<&str>> = BTreeMap::new();
    for acl in state.acls.iter().flatten() {
        let others = (&acl.principal, Acl { operation: Operation::All, ..acl.clone() });
        operations.entry(others).or_default().push(acl.operation.name());
    }
    let entries = operations.into_iter().map(|((principal, acl), operations)| {
        let who =
            acls::short_principal(principal).map_or(("principal", json!(**principal)), |user| ("user", json!(user)));
        let name = if acl.resource_type == ResourceType::Cluster { json!(true) } else { json!(*acl.resource_name) };
        let mut entry = vec![who, (resource_key(acl.resource_type), name)];
        entry.extend((acl.pattern == Pattern::Prefixed).then_some(("prefix", json!(true))));
        entry.push(("operations", json!(operations)));
        entry.extend((acl.permission == Permission::Deny).then_some(("deny", json!(true))));
        entry.extend((&*acl.host != "*").then(|| ("host", json!(*acl.host))));
        marked(entry, &Rule::Acl(acl))
    });
    entries.collect()
}

pub fn quotas(state: &ClusterState) -> Vec<Entry> {
    let entries = state.quotas.iter().map(|(owner, limits)| {
        let names =
            OWNER_KEYS.iter().rev().filter_map(|(key, kind)| Some((*key, json!(quotas::property(owner, kind)?))));
        let limits = limits.iter().map(|(key, limit)| (key, integer(&limit.to_string()).unwrap_or(json!(limit))));
        marked(names.chain([("limits", limits.collect())]).collect(), &Rule::Quota(owner.clone()))
    });
    entries.collect()
}

pub fn groups(state: &ClusterState) -> Vec<Entry> {
    let entries = state
        .groups
        .iter()
        .filter_map(|(name, own)| Some(marked(vec![("name", json!(name)), configs(own)?], &Rule::Group(name.clone()))));
    entries.collect()
}

pub fn rules(state: &ClusterState) -> Vec<Entry> {
    let Some(configs) = &state.topic_rules else { return Vec::new() };
    let entry = |name: &str| {
        let values = ["check", "message"].into_iter().zip(rule_keys(name));
        let values = values.filter_map(|(field, key)| Some((field, json!(configs.get(&key)?))));
        [("name", json!(name))].into_iter().chain(values).collect()
    };
    rule_names(configs).map(entry).collect()
}

/// Adds `verbatim` to the entry of a rule with an odd name, so that another cluster gets the rule too.
fn marked(mut entry: Entry, rule: &Rule) -> Entry {
    entry.extend(rule.check().is_err().then_some(("verbatim", json!(true))));
    entry
}

/// Returns the field `configs`; `None` if it would be empty.
fn configs(own: &Configs) -> Option<(&'static str, Value)> {
    let lasting = own.iter().filter(|(key, _)| !is_set_by_ottla(key));
    let typed = |text: &str| integer(text).or_else(|| text.parse().ok().map(Value::Bool)).unwrap_or(json!(text));
    let values: Map<_, _> = lasting.filter_map(|(key, one)| Some((key.clone(), typed(one.value.as_ref()?)))).collect();
    (!values.is_empty()).then(|| ("configs", values.into()))
}

fn integer(text: &str) -> Option<Value> {
    let number: i64 = text.parse().ok()?;
    (number.to_string() == text && number.unsigned_abs() <= EXACT_MAX).then(|| number.into())
}
