//! Decides who may use up a deleted topic, by an undelete or a discard.

use access::{Operation, Resource, ResourceType};
use api::call::Call;
use wire::ErrorCode;
use wire::messages::commit_link::is_acl_of_link;

/// Checks that the client may delete the kept topic `name`.
///
/// The ACLs that a link has copied for that name are meant for its mirror, so then only Delete on the cluster counts.
pub(super) fn check_delete(call: &Call<'_>, name: &str) -> Result<(), ErrorCode> {
    let (image, authorization) = (call.view.image(), call.authorization());
    let mut of_name = image.acls().of_resource(ResourceType::Topic, Some(name));
    if of_name.any(|(id, _)| image.links().iter().any(|link| is_acl_of_link(id, link.id))) {
        return authorization.check(Operation::Delete, Resource::CLUSTER);
    }
    authorization.check_topic_or_cluster(Operation::Delete, name)
}
