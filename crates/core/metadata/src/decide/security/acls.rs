//! Decides on CreateAcls and DeleteAcls, which add and remove access control entries.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use access::{Acl, AclFilter};
use record::Uuid;

use crate::decide::decision::ControllerDecision;
use crate::records::{AccessControlEntryRecord, RemoveAccessControlEntryRecord};
use crate::{Image, Refusal, metadata_version};

/// The maximum number of ACLs that one request may add or remove, as in Apache Kafka. It limits the size of the
/// request's batch in the metadata log.
pub const MAX_ACLS_PER_BATCH: usize = 10_000;

/// A request to add ACLs. ACLs that exist already are not added again.
#[derive(Debug, Clone)]
pub struct CreateAcls {
    /// The ACLs to add, each with an unused id.
    pub acls: Vec<(Uuid, Acl)>,
}

/// A request to remove ACLs.
#[derive(Debug, Clone)]
pub struct DeleteAcls {
    /// The filters that select the ACLs. An ACL is removed if one of them matches it.
    pub filters: Vec<AclFilter>,
}

pub(crate) fn create(image: &Image, intent: &CreateAcls) -> Result<ControllerDecision<()>, Refusal> {
    check_ranges(image, intent)?;
    // Also drops an ACL that the request has twice.
    let mut requested = HashSet::new();
    let new = intent.acls.iter().filter(|(_, acl)| !image.acls().contains(acl) && requested.insert(acl));
    let records: Vec<_> = new.map(|(id, acl)| AccessControlEntryRecord::new(*id, acl).into()).collect();
    check_size(records.len())?;
    Ok(ControllerDecision { records, reply: () })
}

/// Refuses ranges of hosts while a broker of Apache Kafka may take them for single hosts, and so admit the clients that
/// an ACL denies. Brokers of Ottla match ranges at every `metadata.version`.
fn check_ranges(image: &Image, intent: &CreateAcls) -> Result<(), Refusal> {
    let has_range = intent.acls.iter().any(|(_, acl)| acl.host.contains('/'));
    if !has_range || image.metadata_version() >= metadata_version::CIDR_HOSTS {
        return Ok(());
    }
    match image.brokers().find(|broker| !broker.features.is_empty() && !broker.is_ottla()) {
        Some(broker) => Err(Refusal::UnsupportedVersion(format!(
            "CIDR-based ACL host patterns require metadata.version {} or higher, because broker {} may not match them",
            metadata_version::CIDR_HOSTS,
            broker.id
        ))),
        None => Ok(()),
    }
}

/// Returns for each filter the ACLs that it matches, even if another filter matches them too.
pub(crate) fn delete(image: &Image, intent: &DeleteAcls) -> Result<ControllerDecision<Vec<Vec<Arc<Acl>>>>, Refusal> {
    check_size(intent.filters.len())?;
    let (mut removed, mut reply, mut matches) = (BTreeSet::new(), Vec::with_capacity(intent.filters.len()), 0);
    for filter in &intent.filters {
        let matching = image.acls().matching(filter);
        matches += matching.len();
        // Checked after each filter, because the reply repeats an ACL for every filter that matches it.
        check_size(matches)?;
        removed.extend(matching.iter().map(|(id, _)| *id));
        reply.push(matching.into_iter().map(|(_, acl)| Arc::clone(acl)).collect());
    }
    let records = removed.into_iter().map(|id| RemoveAccessControlEntryRecord { id }.into()).collect();
    Ok(ControllerDecision { records, reply })
}

fn check_size(acls: usize) -> Result<(), Refusal> {
    match acls {
        0..=MAX_ACLS_PER_BATCH => Ok(()),
        _ => Err(Refusal::PolicyViolation(format!(
            "the request adds or removes {acls} ACLs; at most {MAX_ACLS_PER_BATCH} are changed at once"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use access::{Operation, Pattern, Permission, ResourceType};

    use super::*;
    use crate::features::{METADATA_VERSION, OTTLA_FEATURE, bootstrap_records};
    use crate::records::{FeatureRange, RegisterBrokerRecord};
    use crate::testing::{brokers, committed, image, uuid};

    fn acl(topic: &str, principal: &str) -> Acl {
        Acl {
            resource_type: ResourceType::Topic,
            pattern: Pattern::Literal,
            resource_name: topic.into(),
            principal: principal.into(),
            host: "*".into(),
            operation: Operation::Read,
            permission: Permission::Allow,
        }
    }

    fn of(principal: &str) -> AclFilter {
        AclFilter { principal: Some(principal.to_owned()), ..AclFilter::default() }
    }

    #[test]
    fn a_rule_is_added_once_and_removed_by_any_filter() {
        let image = brokers(&[1], &[]);
        let acls = vec![(uuid(1), acl("a", "User:a")), (uuid(2), acl("b", "User:b")), (uuid(3), acl("a", "User:a"))];
        let created = create(&image, &CreateAcls { acls }).unwrap();
        assert_eq!(created.records.len(), 2);
        let image = committed(&image, &created);
        let again = create(&image, &CreateAcls { acls: vec![(uuid(4), acl("b", "User:b"))] }).unwrap();
        assert_eq!(again.records, []);

        let every = AclFilter::default();
        let deleted = delete(&image, &DeleteAcls { filters: vec![of("User:b"), of("User:c"), every] }).unwrap();
        assert_eq!(deleted.reply.iter().map(Vec::len).collect::<Vec<_>>(), [1, 0, 2]);
        assert_eq!(deleted.records.len(), 2);
        assert_eq!(committed(&image, &deleted).acls().first(), None);
    }

    #[test]
    fn a_range_of_hosts_needs_its_metadata_version_beside_brokers_of_kafka() {
        let intent = CreateAcls { acls: vec![(uuid(1), Acl { host: "10.0.0.0/8".into(), ..acl("a", "User:a") })] };
        let table = [(31, METADATA_VERSION, false), (32, METADATA_VERSION, true), (30, OTTLA_FEATURE, true)];
        for (level, feature, is_accepted) in table {
            let range = FeatureRange { name: feature.into(), min_supported_version: 0, max_supported_version: 33 };
            let mut records = bootstrap_records(&[(METADATA_VERSION, level)]);
            records.push(RegisterBrokerRecord { features: vec![range], ..Default::default() }.into());
            assert_eq!(create(&image(&records), &intent).is_ok(), is_accepted, "{feature} at {level}");
        }
    }

    #[test]
    fn a_request_for_too_many_rules_changes_nothing() {
        let numbered = |number: u32| {
            let mut id = uuid(0);
            id.0[..4].copy_from_slice(&number.to_be_bytes());
            (id, acl(&number.to_string(), "User:a"))
        };
        let create = |acls: std::ops::Range<u32>| {
            create(&brokers(&[1], &[]), &CreateAcls { acls: acls.map(numbered).collect() })
        };
        assert_eq!(create(0..10_000).unwrap().records.len(), MAX_ACLS_PER_BATCH);
        assert!(matches!(create(0..10_001), Err(Refusal::PolicyViolation(_))));
    }
}
