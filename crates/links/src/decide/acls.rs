//! Chooses the ACLs of the source that the clients of mirrors need.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use client::{Acl, Operation, Pattern, Permission, ResourceType};

const EVERY_USER: &str = "User:*";

/// Returns the ACLs among `all` that apply to one of the topics `mirrors`, and those that their principals have for
/// groups, transactional ids and idempotent writes. No other permission on the cluster is copied.
pub fn needed<'a>(all: &'a [Acl], mirrors: &BTreeSet<&str>) -> Vec<&'a Acl> {
    let covers_mirror = |acl: &Acl| match (acl.pattern, &*acl.resource_name) {
        _ if acl.resource_type != ResourceType::Topic => false,
        _ if acl.is_for_every_name() => !mirrors.is_empty(),
        (Pattern::Literal, name) => mirrors.contains(name),
        (Pattern::Prefixed, prefix) => mirrors.range(prefix..).next().is_some_and(|name| name.starts_with(prefix)),
    };
    let users: HashSet<&str> = all.iter().filter(|acl| covers_mirror(acl)).map(|acl| &*acl.principal).collect();
    let is_of_user = |acl: &Acl| {
        // A permission of all users must not arrive without its exceptions.
        let is_general = &*acl.principal == EVERY_USER || acl.permission == Permission::Deny;
        is_general && !users.is_empty() || users.contains(EVERY_USER) || users.contains(&*acl.principal)
    };
    let is_needed = |acl: &&Acl| match acl.resource_type {
        ResourceType::Group | ResourceType::TransactionalId => is_of_user(acl),
        ResourceType::Cluster => acl.operation == Operation::IdempotentWrite && is_of_user(acl),
        _ => covers_mirror(acl),
    };
    all.iter().filter(is_needed).collect()
}

/// Returns the principals that have ACLs for `mirrors` among this cluster's `own` ones which the source lacks. After a
/// fail back, the source may have revoked those. `of_source` includes the narrowed copies of its ACLs.
pub fn principals_with_more(own: &[Acl], of_source: &HashSet<&Acl>, mirrors: &BTreeSet<&str>) -> Vec<Arc<str>> {
    let more = needed(own, mirrors).into_iter().filter(|acl| !of_source.contains(acl));
    Vec::from_iter(more.map(|acl| Arc::clone(&acl.principal)).collect::<BTreeSet<_>>())
}
