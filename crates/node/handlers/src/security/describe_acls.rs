//! DescribeAcls (key 29), versions 1-3: the ACLs, the entries of access control lists (KIP-140). v2 flexible, v3 user
//! resources (KIP-373).

use std::sync::Arc;

use access::Acl;
use api::call::{Call, HandlerResult};
use net::Outbox;
use wire::ErrorCode;
use wire::messages::delete_acls::DeleteAclsFilter;
use wire::messages::describe_acls::{AclDescription, DescribeAclsRequest, DescribeAclsResource, DescribeAclsResponse};

use super::acl_request_checks;

/// Responds with the ACLs that match the filter, by resource.
pub fn handle(call: &Call<'_>, request: DescribeAclsRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    if call.view.authorizer().is_none() {
        let response = DescribeAclsResponse {
            error_code: ErrorCode::SECURITY_DISABLED,
            error_message: Some("No Authorizer is configured on the broker"),
            ..Default::default()
        };
        call.respond(outbox, &response);
        return HandlerResult::Done;
    }
    let filter = match acl_request_checks::filter(&fields(&request)) {
        Ok(filter) => filter,
        Err(error) => {
            let (error_code, error_message) = (error.code, error.message.as_deref());
            call.respond(outbox, &DescribeAclsResponse { error_code, error_message, ..Default::default() });
            return HandlerResult::Done;
        }
    };
    let mut matching = Vec::from_iter(call.view.image().acls().matching(&filter).into_iter().map(|(_, acl)| acl));
    matching.sort_unstable();
    let resource = |acl: &Acl| (acl.resource_type, acl.pattern, Arc::clone(&acl.resource_name));
    let resources = matching.chunk_by(|one, next| resource(one) == resource(next)).map(described);
    call.respond(outbox, &DescribeAclsResponse { resources: resources.collect(), ..Default::default() });
    HandlerResult::Done
}

/// Returns the filter in a request, in the form in which DeleteAcls has it.
fn fields<'r>(request: &DescribeAclsRequest<'r>) -> DeleteAclsFilter<'r> {
    DeleteAclsFilter {
        resource_type_filter: request.resource_type_filter,
        resource_name_filter: request.resource_name_filter,
        pattern_type_filter: request.pattern_type_filter,
        principal_filter: request.principal_filter,
        host_filter: request.host_filter,
        operation: request.operation,
        permission_type: request.permission_type,
    }
}

/// Describes ACLs that are all about the same resource.
fn described<'r>(acls: &[&'r Arc<Acl>]) -> DescribeAclsResource<'r> {
    let first = acls[0];
    let description = |acl: &&'r Arc<Acl>| AclDescription {
        principal: &acl.principal,
        host: &acl.host,
        operation: acl.operation.code(),
        permission_type: acl.permission.code(),
    };
    DescribeAclsResource {
        resource_type: first.resource_type.code(),
        resource_name: &first.resource_name,
        pattern_type: first.pattern.code(),
        acls: acls.iter().map(description).collect(),
    }
}
