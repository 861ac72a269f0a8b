//! Decides on the ACLs that links copy. A copied allow opens only mirrors, never a topic of this cluster's own.
//!
//! The controller narrows the patterns, because only it knows which mirrors exist when the ACLs take effect.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use access::{Acl, Pattern, Permission, ResourceType};
use record::{TopicId, Uuid};
use wire::messages::commit_link::{LINK_BYTES_OF_ACL_ID, LinkedAcl, NarrowedAcl, is_acl_of_link};

use super::acls::MAX_ACLS_PER_BATCH;
use crate::records::{AccessControlEntryRecord, RemoveAccessControlEntryRecord};
use crate::{Image, Record, Refusal};

/// The largest number of ACLs of one link. Each pattern counts once for each mirror that it covers.
const ACLS_MAX: usize = 200_000;

/// The ACLs that a link shall have in this cluster.
#[derive(Default)]
pub struct WantedAcls {
    link: Uuid,
    /// The ACLs, each with the id that it gets if it is new.
    acls: Vec<(Uuid, Acl)>,
    narrowed: BTreeSet<NarrowedAcl>,
}

impl WantedAcls {
    /// Takes the ACLs `of_source`, and replaces each allow on topics by one for each mirror of `link` that it covers.
    pub fn of(image: &Image, link: Uuid, of_source: &[LinkedAcl]) -> Result<WantedAcls, Refusal> {
        let mut mirrors: Vec<_> = image.links().mirrors_of(link).collect();
        mirrors.sort_unstable_by_key(|mirror| &*mirror.name);
        let is_copied = |id| image.links().iter().any(|link| is_acl_of_link(id, link.id));
        let own: HashSet<&Acl> = image.acls().iter().filter(|(id, _)| !is_copied(*id)).map(|(_, acl)| &**acl).collect();
        let mut wanted = WantedAcls { link, ..Default::default() };
        for (id, acl) in of_source.iter().filter_map(|linked| parsed(link, linked.clone())) {
            // An operator who has granted the same pattern here needs no copies of it.
            if !allows_topics(&acl) || own.contains(&acl) {
                wanted.acls.push((id, acl));
                continue;
            }
            let prefix = prefix_of(&acl);
            let first = prefix.unwrap_or(&acl.resource_name);
            let covered = mirrors[mirrors.partition_point(|mirror| *mirror.name < *first)..]
                .iter()
                .take_while(|mirror| prefix.map_or(*mirror.name == *first, |prefix| mirror.name.starts_with(prefix)));
            wanted.acls.extend(covered.map(|mirror| {
                let literal = Acl { pattern: Pattern::Literal, resource_name: Arc::clone(&mirror.name), ..acl.clone() };
                (id_for_mirror(id, mirror.topic_id), literal)
            }));
            let principal = Arc::clone(&acl.principal);
            wanted.narrowed.extend(prefix.map(|prefix| NarrowedAcl { prefix: prefix.into(), principal }));
            if wanted.acls.len() > ACLS_MAX {
                return Err(Refusal::PolicyViolation(format!(
                    "the mirrors need more than {ACLS_MAX} ACLs; grant the widest patterns with `ottla acl add`"
                )));
            }
        }
        Ok(wanted)
    }

    /// Returns the patterns that this cluster gets only for the mirrors.
    pub fn narrowed(&self) -> Vec<NarrowedAcl> {
        self.narrowed.iter().cloned().collect()
    }

    /// Returns the records that add the missing ACLs, and remove the others that the link has created. Beyond
    /// [`MAX_ACLS_PER_BATCH`] records, the next change of the link continues.
    pub fn changes(&self, image: &Image) -> Vec<Record> {
        let mut present: HashSet<&Acl> = image.acls().iter().map(|(_, acl)| &**acl).collect();
        let mut missing: Vec<_> = self.acls.iter().filter(|(_, acl)| present.insert(acl)).collect();
        let wanted: HashSet<&Acl> = self.acls.iter().map(|(_, acl)| acl).collect();
        let is_outdated = |(id, acl): &(Uuid, &Arc<Acl>)| is_acl_of_link(*id, self.link) && !wanted.contains(&***acl);
        let mut outdated: Vec<_> = image.acls().iter().filter(is_outdated).collect();
        // Denies come first and go last, so that no allow is in force without its exceptions between two batches.
        missing.sort_by_key(|(_, acl)| acl.permission == Permission::Allow);
        outdated.sort_by_key(|(_, acl)| acl.permission == Permission::Deny);
        let additions = missing.into_iter().map(|(id, acl)| AccessControlEntryRecord::new(*id, acl).into());
        let removals = outdated.into_iter().map(|(id, _)| RemoveAccessControlEntryRecord { id }.into());
        additions.chain(removals).take(MAX_ACLS_PER_BATCH).collect()
    }
}

/// Returns the records that remove the copied allows of the mirrors among the `deleted` topics. Those would open the
/// next topic of the same name.
pub fn removals_with_mirrors(image: &Image, deleted: impl Iterator<Item = TopicId>) -> Vec<Record> {
    let mirrors = deleted.filter(|id| image.links().filling(*id).is_some()).filter_map(|id| image.links().mirror(id));
    let (names, links): (HashSet<&str>, BTreeSet<Uuid>) = mirrors.map(|one| (&*one.name, one.link_id)).unzip();
    if names.is_empty() {
        return Vec::new();
    }
    let copied = image.acls().iter().filter(|(id, _)| links.iter().any(|link| is_acl_of_link(*id, *link)));
    copied
        .filter(|(_, acl)| allows_topics(acl) && prefix_of(acl).is_none() && names.contains(&*acl.resource_name))
        .map(|(id, _)| RemoveAccessControlEntryRecord { id }.into())
        .collect()
}

/// Returns an ACL of the source with an id that marks it as one of `link`; `None` if its numbers are unknown.
fn parsed(link: Uuid, acl: LinkedAcl) -> Option<(Uuid, Acl)> {
    let LinkedAcl { mut id, resource_type, resource_name, pattern_type, principal, host, operation, permission_type } =
        acl;
    id.0[..LINK_BYTES_OF_ACL_ID].copy_from_slice(&link.0[..LINK_BYTES_OF_ACL_ID]);
    let record = AccessControlEntryRecord {
        id,
        resource_type,
        resource_name,
        pattern_type,
        principal,
        host,
        operation,
        permission_type,
    };
    Some((id, record.acl()?))
}

fn allows_topics(acl: &Acl) -> bool {
    acl.resource_type == ResourceType::Topic && acl.permission == Permission::Allow
}

/// Returns the beginning of the names that `acl` covers, which is empty for `*`; `None` if it has a single name.
fn prefix_of(acl: &Acl) -> Option<&str> {
    match acl.pattern {
        Pattern::Prefixed => Some(&acl.resource_name),
        Pattern::Literal => acl.is_for_every_name().then_some(""),
    }
}

/// Returns the id for the copy of the ACL `id` that covers one mirror. The result is as random as both ids.
fn id_for_mirror(mut id: Uuid, mirror: TopicId) -> Uuid {
    id.0.iter_mut().zip(mirror.0).skip(LINK_BYTES_OF_ACL_ID).for_each(|(byte, other)| *byte ^= other);
    id
}
