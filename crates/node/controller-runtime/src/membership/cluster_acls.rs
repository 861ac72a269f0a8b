//! Converts the ACLs on the cluster for the response to NodeState.
//!
//! The active controller needs ClusterAction at a starting node to send it the metadata, and the ACL for that is part
//! of those metadata. So the node gets these ACLs ahead, from the members that it calls.

use std::sync::Arc;

use access::{Acl, Operation, Pattern, Permission, ResourceType};
use metadata::Image;
use wire::Array;
use wire::messages::create_acls::AclCreation;

/// Returns the ACLs on the cluster that `image` has.
pub fn encode(image: &Image) -> Array<'_, AclCreation<'_>> {
    let on_cluster = image.acls().of_resource(ResourceType::Cluster, None);
    let encoded = on_cluster.map(|(_, acl)| AclCreation {
        resource_type: acl.resource_type.code(),
        resource_name: &acl.resource_name,
        resource_pattern_type: acl.pattern.code(),
        principal: &acl.principal,
        host: &acl.host,
        operation: acl.operation.code(),
        permission_type: acl.permission.code(),
    });
    encoded.collect()
}

/// Returns the ACLs in a response, without those for operations that this release doesn't know.
pub(super) fn decode(acls: &Array<'_, AclCreation<'_>>) -> Vec<Arc<Acl>> {
    let decoded = acls.iter().filter_map(|acl| {
        Some(Acl {
            resource_type: ResourceType::from_code(acl.resource_type)?,
            pattern: Pattern::from_code(acl.resource_pattern_type)?,
            resource_name: acl.resource_name.into(),
            principal: acl.principal.into(),
            host: acl.host.into(),
            operation: Operation::from_code(acl.operation)?,
            permission: Permission::from_code(acl.permission_type)?,
        })
    });
    decoded.map(Arc::new).collect()
}
