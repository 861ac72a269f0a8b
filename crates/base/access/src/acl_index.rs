//! [`AclIndex`]: ACLs, arranged so that a decision looks at few of them.
//!
//! ```text
//! principal --hash table--> the type of the resource and the kind of the pattern --hash table--> name --> ACLs
//! ```
//!
//! A decision searches the ACLs of the client's principal and those of `User:*`: for the name of the resource, for each
//! beginning of the name that is as long as a prefix, and for `*`. So the number of ACLs for other principals and
//! resources hardly matters. The maps are persistent, so a clone with one more ACL shares the others.

use std::sync::Arc;

use rpds::HashTrieMapSync;

use crate::acl::{Acl, Resource};
use crate::acl_hosts::AclHosts;
use crate::acl_types::{Operation, Pattern, Permission, ResourceType};
use crate::by_resource::ByResource;
use crate::client_identity::Client;

/// The principal in ACLs that are about all clients.
const EVERYBODY: &str = "User:*";

/// ACLs, arranged for fast decisions.
#[derive(Debug, Clone, Default)]
pub struct AclIndex {
    /// The ACLs of each pattern are sorted, so that the reason for a decision doesn't depend on their history.
    by_principal: HashTrieMapSync<Arc<str>, ByResource<IndexedAcl>>,
    /// An item for each ACL of any principal.
    all: ByResource<()>,
}

#[derive(Debug, Clone)]
struct IndexedAcl {
    acl: Arc<Acl>,
    hosts: AclHosts,
    /// The bits of the operations that the ACL allows or denies, also those that it only implies.
    operations: i32,
}

impl FromIterator<Arc<Acl>> for AclIndex {
    fn from_iter<I: IntoIterator<Item = Arc<Acl>>>(acls: I) -> AclIndex {
        let mut index = AclIndex::default();
        acls.into_iter().for_each(|acl| index.add(acl));
        index
    }
}

impl AclIndex {
    pub fn add(&mut self, acl: Arc<Acl>) {
        self.all.edit(&acl, |all| all.push(()));
        let entry = IndexedAcl::new(Arc::clone(&acl));
        self.edit(&acl, |entries| entries.insert(entries.partition_point(|other| other.acl < acl), entry));
    }

    /// Removes one ACL that equals `acl`.
    ///
    /// # Panics
    /// The index has no such ACL.
    pub fn remove(&mut self, acl: &Acl) {
        self.all.edit(acl, |all| _ = all.pop());
        self.edit(acl, |entries| {
            entries.remove(entries.iter().position(|entry| *entry.acl == *acl).expect("the ACL was added"));
        });
    }

    /// Changes the ACLs that have the principal and the pattern of `acl`.
    fn edit(&mut self, acl: &Acl, change: impl FnOnce(&mut Vec<IndexedAcl>)) {
        let mut own = self.by_principal.get(&acl.principal).cloned().unwrap_or_default();
        // Removed first, so that `own` is changed in place unless a clone of the index shares it.
        self.by_principal.remove_mut(&acl.principal);
        own.edit(acl, change);
        if !own.is_empty() {
            self.by_principal.insert_mut(Arc::clone(&acl.principal), own);
        }
    }

    /// Returns the ACL that decides whether the client may use `operation` on `resource`: one that denies it, or else
    /// one that allows it. Returns `None` if no ACL is about that.
    pub fn decide(&self, client: &Client<'_>, operation: Operation, resource: Resource<'_>) -> Option<&Acl> {
        let mut allowing = None;
        for entry in self.of(client).flat_map(|entries| entries.matching(resource)) {
            if entry.operations & operation.bit() == 0 || !entry.hosts.contains(client.host) {
                continue;
            }
            match entry.acl.permission {
                Permission::Deny => return Some(&entry.acl),
                // The search continues, because a denial wins however unspecific it is.
                Permission::Allow => allowing = allowing.or(Some(&*entry.acl)),
            }
        }
        allowing
    }

    /// Returns the ACL that decides whether the client may use `operation` on any resource of the type `kind`. Returns
    /// `None` if no ACL allows it, or if other ACLs deny it wherever one does.
    pub fn decide_any(&self, client: &Client<'_>, operation: Operation, kind: ResourceType) -> Option<&Acl> {
        // As in Apache Kafka, operations that an ACL only implies don't count here.
        let applies = |entry: &IndexedAcl| {
            matches!(entry.acl.operation, named if named == operation || named == Operation::All)
                && entry.hosts.contains(client.host)
        };
        let entries = || self.of(client).flat_map(|entries| entries.of_type(kind)).filter(|entry| applies(entry));
        let for_every_name =
            |permission| entries().find(|entry| entry.acl.permission == permission && entry.acl.is_for_every_name());
        if let Some(entry) = for_every_name(Permission::Deny).or_else(|| for_every_name(Permission::Allow)) {
            return Some(&entry.acl);
        }
        let denies = |entry: &IndexedAcl| entry.acl.permission == Permission::Deny && applies(entry);
        let is_denied = |acl: &Acl| {
            let name = &*acl.resource_name;
            self.of(client).any(|entries| {
                entries.prefixes(Resource { kind, name }).any(denies)
                    || acl.pattern == Pattern::Literal && entries.named(Resource { kind, name }).iter().any(denies)
            })
        };
        let mut allowing = entries().filter(|entry| entry.acl.permission == Permission::Allow);
        allowing.find(|entry| !is_denied(&entry.acl)).map(|entry| &*entry.acl)
    }

    /// Returns whether any ACL is about `resource`, for whichever client.
    pub fn has_any_for(&self, resource: Resource<'_>) -> bool {
        self.all.matching(resource).next().is_some()
    }

    /// Returns the ACLs that may be about the client: those of its principal, and those of everybody.
    fn of(&self, client: &Client<'_>) -> impl Iterator<Item = &ByResource<IndexedAcl>> {
        [client.principal, EVERYBODY].into_iter().filter_map(|principal| self.by_principal.get(principal))
    }
}

impl IndexedAcl {
    fn new(acl: Arc<Acl>) -> IndexedAcl {
        // As in Kafka, only an allowed operation implies another: to deny Read does not deny Describe.
        let implied = match (acl.permission, acl.operation) {
            (_, Operation::All) => i32::MAX,
            (Permission::Allow, Operation::Read | Operation::Write | Operation::Delete | Operation::Alter) => {
                Operation::Describe.bit()
            }
            (Permission::Allow, Operation::AlterConfigs) => Operation::DescribeConfigs.bit(),
            _ => 0,
        };
        IndexedAcl { hosts: AclHosts::parse(&acl.host), operations: acl.operation.bit() | implied, acl }
    }
}

#[cfg(test)]
mod tests;
