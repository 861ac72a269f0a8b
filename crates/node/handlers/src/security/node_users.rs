//! Refuses to change or remove a user as whom a node logs in.
//!
//! A node accepts the password in its own settings whatever the cluster stores. So such a change would leave the old
//! password valid, and could lock the node out of others.

use std::collections::BTreeMap;

use access::{Client, Operation, Resource};
use api::call::Call;
use controller_runtime::peers::is_client_id;
use metadata::decide::AlterScramCredentials;
use metadata::records::UserScramCredentialRecord;
use record::BrokerId;
use sasl::{Password, ScramHash, ScramKeys};
use wire::{ErrorCode, KafkaError};

const STEPS: &str = "To rotate it: (1) with `ottla user add`, store this user's present password and a second user, \
    who needs the same permissions (super.users); (2) restart one node at a time with --as and --password-file of \
    the second user; (3) remove this user. A single node needs only a restart with a new --password-file, and then \
    `ottla user add` with that password";

/// Returns the users in `wanted` that must stay as they are, each with its error. A node's own password may be stored,
/// because a rotation begins with that.
pub fn refusals(call: &Call<'_>, wanted: &AlterScramCredentials) -> BTreeMap<String, KafkaError> {
    let (logins, others) = (&call.node.security.authentication, users_of_other_nodes(call));
    let deleted = wanted.deletions.iter().map(|(name, _)| (name.as_str(), None));
    let mut refusals = BTreeMap::new();
    for (user, credential) in deleted.chain(wanted.upsertions.iter().map(|one| (&*one.name, Some(one)))) {
        let own: Vec<&Password> = logins.scram_passwords_of_node(user).collect();
        let node = if own.is_empty() { others.get(user).copied() } else { Some(call.node.config.node_id) };
        let is_unchanged = || credential.is_some_and(|one| own.iter().any(|password| is_made_from(one, password)));
        if let Some(node) = node.filter(|_| !refusals.contains_key(user) && !is_unchanged()) {
            let reason =
                format!("node {node} logs in as this user, and the password in its settings would stay valid. {STEPS}");
            refusals.insert(user.to_owned(), KafkaError::new(ErrorCode::POLICY_VIOLATION, reason));
        }
    }
    refusals
}

/// Returns the users as whom nodes of the cluster are connected at listeners with SCRAM, each with one such node. All
/// running nodes are connected to the active controller.
fn users_of_other_nodes(call: &Call<'_>) -> BTreeMap<String, BrokerId> {
    let (image, mut users) = (call.view.image(), BTreeMap::new());
    let authorizer = call.view.authorizer();
    for record in call.node.clients.connections.open_records() {
        let has_scram = call.node.security.authentication.at(record.listener).is_some_and(|one| one.has_scram());
        let details = record.details();
        let id = details.client_id.rsplit('-').next().and_then(|id| id.parse().ok()).map(BrokerId);
        // A node that was removed must not prevent the removal of its user.
        let member = id.filter(|id| image.broker(*id).is_some() || image.controller(*id).is_some());
        let Some(node) = member.filter(|_| has_scram && is_client_id(&details.client_id)) else { continue };
        // Any client can send a node's client id.
        let client = Client { principal: details.principal.as_str(), host: record.peer.ip().to_canonical() };
        if authorizer.is_none_or(|acls| acls.decide(&client, Operation::ClusterAction, Resource::CLUSTER).is_allowed())
        {
            users.insert(details.principal.name().to_owned(), node);
        }
    }
    users
}

fn is_made_from(credential: &UserScramCredentialRecord, password: &Password) -> bool {
    ScramHash::from_number(credential.mechanism)
        .and_then(|hash| ScramKeys::try_of_password(hash, password, &credential.salt, credential.iterations))
        .is_some_and(|keys| keys.stored == credential.stored_key)
}
