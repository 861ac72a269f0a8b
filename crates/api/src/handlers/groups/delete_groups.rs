//! DeleteGroups (key 42), versions 0-3: removes groups without members (KIP-229). v2 flexible, v3 error messages.

use access::{Operation, Resource};
use net::Outbox;
use record::Uuid;
use wire::messages::delete_groups::{DeletableGroupResult, DeleteGroupsRequest, DeleteGroupsResponse};

use super::PerGroupResults;
use crate::call::{Call, HandlerResult};

/// Deletes consumer groups without members. Responds with one result for each group, however often the request names
/// it.
pub fn handle(call: &Call<'_>, request: DeleteGroupsRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let authorization = call.authorization();
    let delete = |group: &str| {
        authorization.check(Operation::Delete, Resource::group(group))?;
        let coordinator = super::writable_coordinator(call, group)?;
        coordinator.run(Uuid::ZERO, |shard, step| shard.delete_group(step, group))
    };
    let PerGroupResults { names, results } = super::query_each(request.groups_names.iter(), delete);
    super::respond_all(call, outbox, results, move |responder, results, outbox| {
        let results = names.iter().zip(results).map(|(name, result)| DeletableGroupResult {
            group_id: name,
            error_code: result.unwrap_or_else(|error| error),
            error_message: None,
        });
        responder.respond(outbox, &DeleteGroupsResponse { results: results.collect(), ..Default::default() });
    })
}
