//! The ACLs of the cluster.

use std::sync::Arc;

use access::{Acl, AclFilter, Authorizer, PatternFilter, ResourceType};
use record::Uuid;
use rpds::{RedBlackTreeMapSync, RedBlackTreeSetSync};

use super::change_log::ChangeLog;
use crate::Record;
use crate::records::AccessControlEntryRecord;

/// The ACLs of the cluster by their ids. Clones share all that neither of them changes.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Acls {
    by_id: RedBlackTreeMapSync<Uuid, AclEntry>,
    by_resource: RedBlackTreeSetSync<AclKey>,
    changes: ChangeLog,
}

/// The type and the name of an ACL's resource, its principal, and its id.
type AclKey = (ResourceType, Arc<str>, Arc<str>, Uuid);

#[derive(Debug, Clone, PartialEq)]
struct AclEntry {
    record: AccessControlEntryRecord,
    /// The ACL in `record`; `None` if a newer version of Apache Kafka wrote it, with numbers that this software doesn't
    /// know.
    acl: Option<Arc<Acl>>,
}

impl Acls {
    /// Returns the ACLs with their ids, in the order of the ids. Leaves out ACLs that this software doesn't know.
    pub fn iter(&self) -> impl Iterator<Item = (Uuid, &Arc<Acl>)> {
        self.by_id.iter().filter_map(|(id, entry)| Some((*id, entry.acl.as_ref()?)))
    }

    /// Returns the ACL with this id; `None` if there is none, or if this software doesn't know it.
    pub fn by_id(&self, id: Uuid) -> Option<&Arc<Acl>> {
        self.by_id.get(&id)?.acl.as_ref()
    }

    /// Returns the ACLs that `filter` selects, with their ids. A filter with a type and a name looks at no others.
    pub fn matching(&self, filter: &AclFilter) -> Vec<(Uuid, &Arc<Acl>)> {
        let is_match = |(_, acl): &(Uuid, &Arc<Acl>)| filter.matches(acl);
        let Some(kind) = filter.resource_type else { return self.iter().filter(is_match).collect() };
        let name = filter.resource_name.as_deref().filter(|_| filter.pattern != PatternFilter::Match);
        self.about(kind, name, name.and(filter.principal.as_deref())).filter(is_match).collect()
    }

    /// Returns whether the cluster has `acl`, under any id.
    pub fn contains(&self, acl: &Acl) -> bool {
        self.about(acl.resource_type, Some(&acl.resource_name), Some(&acl.principal)).any(|(_, known)| **known == *acl)
    }

    /// Returns the ACLs for resources of the type `kind` that have `name` in a pattern of any kind, with their ids.
    pub fn of_resource(&self, kind: ResourceType, name: Option<&str>) -> impl Iterator<Item = (Uuid, &Arc<Acl>)> {
        self.about(kind, name, None)
    }

    /// Returns the ACLs whose [`AclKey`] begins with the given parts.
    fn about(
        &self,
        kind: ResourceType,
        name: Option<&str>,
        principal: Option<&str>,
    ) -> impl Iterator<Item = (Uuid, &Arc<Acl>)> {
        let first = (kind, name.unwrap_or_default().into(), principal.unwrap_or_default().into(), Uuid::ZERO);
        let keys = self.by_resource.range(first..).take_while(move |key: &&AclKey| {
            key.0 == kind && name.is_none_or(|name| *key.1 == *name) && principal.is_none_or(|who| *key.2 == *who)
        });
        keys.filter_map(|(.., id)| Some((*id, self.acl(*id)?)))
    }

    /// Makes `authorizer`, which decides by the ACLs `before`, decide by these.
    pub fn update(&self, authorizer: &mut Authorizer, before: &Acls) {
        let all = || self.by_id.keys().chain(before.by_id.keys()).copied().collect();
        for id in self.changes.since(&before.changes).unwrap_or_else(all) {
            let (old, new) = (before.acl(id), self.acl(id));
            if old != new {
                old.inspect(|acl| authorizer.remove(acl));
                new.inspect(|acl| authorizer.add(Arc::clone(acl)));
            }
        }
    }

    fn acl(&self, id: Uuid) -> Option<&Arc<Acl>> {
        self.by_id.get(&id)?.acl.as_ref()
    }

    /// Returns the principal of the ACL with this id.
    pub fn principal(&self, id: Uuid) -> Option<&str> {
        Some(&self.by_id.get(&id)?.record.principal)
    }

    /// Returns a description of the first ACL, such as `the ACL for User:alice`; `None` if there is none.
    pub fn first(&self) -> Option<String> {
        let AccessControlEntryRecord { id, principal, resource_name, .. } = &self.by_id.values().next()?.record;
        Some(format!("the ACL {id} for {principal} on '{resource_name}'"))
    }

    /// Applies a record about ACLs, and ignores all others.
    pub(super) fn apply(&mut self, record: &Record) {
        match record {
            Record::AccessControlEntry(r) => self.assign(r.id, Some(r)),
            Record::RemoveAccessControlEntry(r) => self.assign(r.id, None),
            _ => {}
        }
    }

    fn assign(&mut self, id: Uuid, record: Option<&AccessControlEntryRecord>) {
        let key = |acl: &Arc<Acl>| (acl.resource_type, Arc::clone(&acl.resource_name), Arc::clone(&acl.principal), id);
        if let Some(former) = self.acl(id).map(key) {
            self.by_resource.remove_mut(&former);
        }
        match record {
            Some(r) => self.by_id.insert_mut(id, AclEntry { acl: r.acl().map(Arc::new), record: r.clone() }),
            None => _ = self.by_id.remove_mut(&id),
        }
        if let Some(new) = self.acl(id).map(key) {
            self.by_resource.insert_mut(new);
        }
        self.changes.note(id, self.by_id.size());
    }

    pub(super) fn records(&self) -> impl Iterator<Item = Record> {
        self.by_id.values().map(|entry| Record::AccessControlEntry(entry.record.clone()))
    }
}
