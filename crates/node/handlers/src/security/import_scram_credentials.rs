//! ImportScramCredentials (key 20019), version 0: stores SCRAM credentials from a backup.
//!
//! The client needs Alter on the cluster, as for AlterUserScramCredentials. That API takes a salted password, which the
//! cluster doesn't keep and a backup therefore lacks.

use std::sync::Arc;

use api::call::{Call, HandlerResult};
use api::node::Node;
use metadata::decide::AlterScramCredentials;
use metadata::records::UserScramCredentialRecord;
use metadata::{MetadataOp, Reply};
use net::Outbox;
use replica_runtime::error_codes::refusal_error;
use sasl::ScramHash;
use security::audit::AuditedChange;
use security::authorization::ClientAuthorization;
use wire::messages::export_scram_credentials::StoredScramCredential;
use wire::messages::import_scram_credentials::{ImportScramCredentialsRequest, ImportScramCredentialsResponse};
use wire::{ErrorCode, KafkaError};

use super::node_users;

/// The largest number of credentials in one request, which limits the size of its batch in the metadata log.
const CREDENTIALS_MAX: usize = 1_000;
/// The largest length of a salt in bytes. Those of Kafka's tools and of Ottla have a few dozen.
const SALT_BYTES_MAX: usize = 1_024;

/// Stores the credentials, and responds when they are in force.
pub fn handle(call: &Call<'_>, request: ImportScramCredentialsRequest<'_>, _outbox: &mut Outbox) -> HandlerResult {
    let wanted = alteration(call, &request);
    let (responder, node, authorization) = (call.responder(), Arc::clone(call.node), call.authorization());
    HandlerResult::later(async move {
        let error = async { store(&node, wanted?, &authorization).await }.await.err();
        move |outbox: &mut Outbox| {
            let response = ImportScramCredentialsResponse {
                error_code: error.as_ref().map_or(ErrorCode::NONE, |error| error.code),
                error_message: error.as_ref().and_then(|error| error.message.as_deref()),
                ..Default::default()
            };
            responder.respond(outbox, &response);
        }
    })
}

fn alteration(
    call: &Call<'_>,
    request: &ImportScramCredentialsRequest<'_>,
) -> Result<AlterScramCredentials, KafkaError> {
    if request.credentials.len() > CREDENTIALS_MAX {
        let reason = format!("a request may have at most {CREDENTIALS_MAX} credentials");
        return Err(KafkaError::new(ErrorCode::POLICY_VIOLATION, reason));
    }
    let users = call.view.image().scram();
    // Left out here already, so that the audit log names only credentials that change.
    let wanted = request
        .credentials
        .iter()
        .filter(|one| request.overwrite || users.credential(one.name, one.mechanism).is_none());
    let upsertions = wanted.map(|credential| record(&credential)).collect::<Result<_, _>>()?;
    let wanted = AlterScramCredentials { deletions: Vec::new(), upsertions, only_new: !request.overwrite };
    // A restore may add the user of the nodes: that claims to end no password.
    match request.overwrite.then(|| node_users::refusals(call, &wanted).pop_first()).flatten() {
        Some((user, error)) => {
            Err(KafkaError::new(error.code, format!("user `{user}`: {}", error.message.unwrap_or_default())))
        }
        None => Ok(wanted),
    }
}

fn record(credential: &StoredScramCredential<'_>) -> Result<UserScramCredentialRecord, KafkaError> {
    let StoredScramCredential { name, mechanism, iterations, salt, stored_key, server_key } = *credential;
    let key_len = ScramHash::from_number(mechanism).ok_or(ErrorCode::UNSUPPORTED_SASL_MECHANISM)?.output_len();
    if stored_key.len() != key_len || server_key.len() != key_len || salt.len() > SALT_BYTES_MAX {
        let reason = format!("the keys or the salt of user `{name}` have a wrong length");
        return Err(KafkaError::new(ErrorCode::UNACCEPTABLE_CREDENTIAL, reason));
    }
    let (salt, stored_key, server_key) = (salt.into(), stored_key.into(), server_key.into());
    Ok(UserScramCredentialRecord { name: name.into(), mechanism, salt, stored_key, server_key, iterations })
}

/// Has the controller store the credentials, and writes the changes to the audit log. Returns the first refusal.
async fn store(
    node: &Node,
    wanted: AlterScramCredentials,
    authorization: &ClientAuthorization,
) -> Result<(), KafkaError> {
    let changes: Vec<_> =
        wanted.upsertions.iter().map(|set| AuditedChange::of_user(&set.name, set.mechanism, true)).collect();
    let asked = node.cluster.control.ask(MetadataOp::AlterScramCredentials(wanted)).await;
    let results = match asked.map_err(|error| KafkaError::new(error.code(), error.to_string()))? {
        Reply::AlterScramCredentials(results) => results,
        other => unreachable!("the reply does not match the request: {other:?}"),
    };
    let is_stored = |name: &str| results.iter().any(|(user, result)| user == name && result.is_ok());
    authorization.note_changes(changes.into_iter().filter(|change| is_stored(&change.name)));
    results.iter().try_for_each(|(_, result)| result.as_ref().map(drop).map_err(refusal_error))
}
