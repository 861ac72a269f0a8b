//! AlterUserScramCredentials (key 51), version 0: sets and removes SCRAM credentials (KIP-554).

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use access::{Operation, Resource};
use api::call::{Call, HandlerResult, Responder};
use metadata::decide::AlterScramCredentials;
use metadata::records::UserScramCredentialRecord;
use metadata::{MetadataOp, Reply};
use net::{DeferredResponse, Outbox};
use replica_runtime::error_codes::refusal_error;
use sasl::{ScramHash, ScramKeys};
use security::audit::AuditedChange;
use wire::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, AlterUserScramCredentialsResult,
    ScramCredentialUpsertion,
};
use wire::{ApiKey, ErrorCode, KafkaError};

use super::node_users;

/// The name of a user, with the reason why the user's credentials were not changed.
type UserResult = (String, Option<KafkaError>);

/// Changes credentials, and responds with one result for each user when the changes are in force. The cluster metadata
/// get only keys from which the password can't be found. A request that names the user of a node changes nothing.
pub fn handle(call: &Call<'_>, request: AlterUserScramCredentialsRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let deletions = request.deletions.iter().map(|deletion| (deletion.name.to_owned(), deletion.mechanism));
    let wanted = AlterScramCredentials {
        deletions: deletions.collect(),
        upsertions: request.upsertions.iter().map(|upsertion| record(&upsertion)).collect(),
        only_new: false,
    };
    // Before the forwarding too, because a node that is only a controller may know nothing of the brokers' logins.
    if call.authorization().may(Operation::Alter, Resource::CLUSTER) {
        let refusals = node_users::refusals(call, &wanted);
        if !refusals.is_empty() {
            respond(&call.responder(), &none_attempted(&wanted, refusals), outbox);
            return HandlerResult::Done;
        }
    }
    if !call.is_forwarded && !call.node.cluster.quorum.state().is_active {
        return forward(call, &request);
    }
    let checked = call.authorization().check(Operation::Alter, Resource::CLUSTER);
    let (responder, node, authorization) = (call.responder(), Arc::clone(call.node), call.authorization().clone());
    HandlerResult::later(async move {
        let names: Vec<String> = names(&wanted);
        let changes = changes(&wanted);
        let altered = match checked {
            Ok(()) => {
                let asked = node.cluster.control.ask(MetadataOp::AlterScramCredentials(wanted)).await;
                asked.map_err(|error| KafkaError::new(error.code(), error.to_string()))
            }
            Err(code) => Err(KafkaError::new(code, code.message())),
        };
        let results = match altered {
            Ok(Reply::AlterScramCredentials(results)) => results
                .into_iter()
                .map(|(user, result)| (user, result.err().map(|refusal| refusal_error(&refusal))))
                .collect(),
            Ok(other) => unreachable!("the reply does not match the request: {other:?}"),
            Err(error) => names.into_iter().map(|user| (user, Some(error.clone()))).collect::<Vec<_>>(),
        };
        let changed: HashSet<&str> =
            results.iter().filter(|(_, error)| error.is_none()).map(|(user, _)| &**user).collect();
        authorization.note_changes(changes.into_iter().filter(|change| changed.contains(&*change.name)));
        move |outbox: &mut Outbox| respond(&responder, &results, outbox)
    })
}

/// Returns the results of a request that `refusals` prevent.
fn none_attempted(wanted: &AlterScramCredentials, mut refusals: BTreeMap<String, KafkaError>) -> Vec<UserResult> {
    let other = KafkaError::new(ErrorCode::OPERATION_NOT_ATTEMPTED, "the request also names the user of a node");
    let result = |user: String| {
        let error = refusals.remove(&user).unwrap_or_else(|| other.clone());
        (user, Some(error))
    };
    names(wanted).into_iter().map(result).collect()
}

/// Passes the request on to the active controller, which authorizes it (KIP-590).
fn forward(call: &Call<'_>, request: &AlterUserScramCredentialsRequest<'_>) -> HandlerResult {
    let mut frame = Vec::new();
    wire::encode_request(&mut frame, call.header.correlation_id, Some(call.client_id), call.version(), request);
    let (node, client, responder) = (Arc::clone(call.node), call.connection.forwarded(), call.responder());
    HandlerResult::Later(Box::pin(async move {
        let api = ApiKey::ALTER_USER_SCRAM_CREDENTIALS;
        match node.cluster.peers.forward(&frame[size_of::<i32>()..], &client).await {
            Ok(response) => DeferredResponse::write(move |outbox| responder.pass_on(api, &response, outbox)),
            Err(error) => DeferredResponse::Close(format!("no active controller took a request: {error}").into()),
        }
    }))
}

fn respond(responder: &Responder, results: &[UserResult], outbox: &mut Outbox) {
    let results = results.iter().map(|(user, error)| AlterUserScramCredentialsResult {
        user,
        error_code: error.as_ref().map_or_else(Default::default, |error| error.code),
        error_message: error.as_ref().and_then(|error| error.message.as_deref()),
    });
    responder.respond(outbox, &AlterUserScramCredentialsResponse { results: results.collect(), ..Default::default() });
}

/// Returns the record of a new credential. An unknown mechanism has no keys, and the controller refuses it.
fn record(upsertion: &ScramCredentialUpsertion<'_>) -> UserScramCredentialRecord {
    let keys =
        ScramHash::from_number(upsertion.mechanism).map(|hash| ScramKeys::of_salted(hash, upsertion.salted_password));
    let (stored_key, server_key) = keys.map_or_else(|| ([].into(), [].into()), |keys| (keys.stored, keys.server));
    UserScramCredentialRecord {
        name: upsertion.name.into(),
        mechanism: upsertion.mechanism,
        salt: upsertion.salt.into(),
        stored_key,
        server_key,
        iterations: upsertion.iterations,
    }
}

/// Returns the changes in a request, for the audit log.
fn changes(wanted: &AlterScramCredentials) -> Vec<AuditedChange> {
    let removed = wanted.deletions.iter().map(|(name, mechanism)| AuditedChange::of_user(name, *mechanism, false));
    removed.chain(wanted.upsertions.iter().map(|set| AuditedChange::of_user(&set.name, set.mechanism, true))).collect()
}

/// Returns the names of all users in a request, each once.
fn names(wanted: &AlterScramCredentials) -> Vec<String> {
    let deleted = wanted.deletions.iter().map(|(name, _)| name.as_str());
    let mut names: Vec<String> = Vec::new();
    for name in deleted.chain(wanted.upsertions.iter().map(|upsertion| &*upsertion.name)) {
        if !names.iter().any(|known| known == name) {
            names.push(name.to_owned());
        }
    }
    names
}
