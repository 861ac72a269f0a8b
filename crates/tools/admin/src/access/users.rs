//! The checks and the warnings for changes of the users who log in by SCRAM.

use std::collections::{BTreeMap, HashMap};

use client::{
    Admin, ErrorCode, Mechanism, Operation, Password, Refusal, RequestError, ScramCredential, ScramHash, ScramUser,
};

use super::lockouts::Connected;
use super::names::{self, NameKind, Reach};
use crate::invalid_input::InvalidInput;

/// The result of comparing a password with that of a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PasswordCheck {
    Same,
    /// At least one of the user's mechanisms has another password.
    Differs,
    /// The client may not read the credentials, and its listener has none of the user's mechanisms.
    Unknown,
}

/// Returns the names of the mechanisms by which `user` can log in.
pub fn mechanisms(user: &ScramUser) -> Vec<&'static str> {
    user.credentials.iter().map(|credential| credential.mechanism.name()).collect()
}

/// Returns the names of the mechanisms by which a user with a new password can log in.
pub fn new_mechanisms() -> Vec<&'static str> {
    ScramHash::ALL.iter().map(|hash| hash.mechanism_name()).collect()
}

/// Checks that all clients can log in with `text`. `what` is `name` or `password`; the error doesn't contain the text.
///
/// # Errors
/// The text is empty, or has a character that SASL forbids or replaces.
pub fn check_text(what: &str, text: &str) -> Result<(), InvalidInput> {
    sasl::check_text(text).map_err(|error| InvalidInput::new(format!("the {what} can't be used: {error}")))
}

/// Checks the name of a new user.
///
/// # Errors
/// The name is plainly mistyped.
pub fn check_new(name: &str) -> Result<(), InvalidInput> {
    names::check(NameKind::User, name, Reach::One)
}

/// Compares `passwords` with those of the users who exist. Reads the stored credentials if it may, because that works
/// at any listener and causes no failed login. Otherwise it logs in as each user.
///
/// # Errors
/// The broker refused or did not respond.
pub async fn check_passwords(
    admin: &Admin,
    passwords: &HashMap<String, Password>,
) -> Result<BTreeMap<String, PasswordCheck>, RequestError> {
    let mut checks = BTreeMap::new();
    if passwords.is_empty() {
        return Ok(checks);
    }
    if let Some(credentials) = readable_credentials(admin).await? {
        for stored in credentials {
            let Some(password) = passwords.get(&stored.user) else { continue };
            let is_same = stored.is_made_from(password);
            note(checks.entry(stored.user).or_insert(PasswordCheck::Unknown), is_same);
        }
        return Ok(checks);
    }
    for user in admin.list_scram_users().await? {
        let Some(password) = passwords.get(&user.name) else { continue };
        let mut check = PasswordCheck::Unknown;
        for hash in hashes(&user) {
            if check != PasswordCheck::Differs
                && let Some(is_same) = admin.try_scram_password(&user.name, hash, password).await?
            {
                note(&mut check, is_same);
            }
        }
        checks.insert(user.name, check);
    }
    Ok(checks)
}

/// Returns the stored credentials of all users; `None` if the cluster doesn't give them to this client.
async fn readable_credentials(admin: &Admin) -> Result<Option<Vec<ScramCredential>>, RequestError> {
    // Asked first, so that no broker logs a denial or an unknown request.
    if admin.describe_node_briefly().await?.status.is_none()
        || admin.is_unauthorized_on_cluster(Operation::ClusterAction).await?
    {
        return Ok(None);
    }
    match admin.export_scram_credentials().await {
        Err(RequestError::Refused(_)) => Ok(None),
        exported => exported.map(Some),
    }
}

/// Adds the result for one mechanism to `check`.
fn note(check: &mut PasswordCheck, is_same: bool) {
    *check = if is_same && *check != PasswordCheck::Differs { PasswordCheck::Same } else { PasswordCheck::Differs };
}

/// Returns those of `changes` that the cluster would refuse because a node logs in as their user. A change is a name
/// with a new password, or with `None` for a removal. Returns none for a client that may not change users.
///
/// # Errors
/// The broker did not respond.
pub async fn refusals_for_nodes(
    admin: &Admin,
    changes: &[(&str, Option<&Password>)],
) -> Result<Vec<(String, Refusal)>, RequestError> {
    if changes.is_empty() || admin.is_unauthorized_on_cluster(Operation::Alter).await? {
        return Ok(Vec::new());
    }
    let (names, mut refusals) = (Vec::from_iter(changes.iter().map(|(name, _)| *name)), Vec::new());
    for (name, refusal) in admin.protected_scram_users(&names).await? {
        // The password that the nodes have may be stored.
        match changes.iter().find(|(user, _)| *user == name).and_then(|(_, password)| *password) {
            None => refusals.push((name, refusal)),
            Some(password) => match admin.validate_scram_password(&name, password).await {
                Err(RequestError::Refused(refusal)) => refusals.push((name, refusal)),
                other => other?,
            },
        }
    }
    Ok(refusals)
}

/// Sets the password of the user `name` for all of [`new_mechanisms`]. Adds the user if there is none.
///
/// # Errors
/// The name or the password can't be used, or the broker refused or did not respond.
pub async fn set_password(admin: &Admin, name: &str, password: &Password) -> Result<(), RequestError> {
    change_credentials(admin, name, &ScramHash::ALL, Some(password)).await
}

/// Removes all credentials of `user`.
///
/// # Errors
/// The broker refused or did not respond.
pub async fn remove(admin: &Admin, user: &ScramUser) -> Result<(), RequestError> {
    change_credentials(admin, &user.name, &hashes(user), None).await
}

fn hashes(user: &ScramUser) -> Vec<ScramHash> {
    let hash = |mechanism| match mechanism {
        Mechanism::Scram(hash) => Some(hash),
        _ => None,
    };
    user.credentials.iter().filter_map(|credential| hash(credential.mechanism)).collect()
}

/// Sets the credentials of a user for `hashes` to `password`, or removes them with `None`. Ottla changes all at once.
/// Apache Kafka refuses a request that names a user twice, so it gets one request for each credential.
async fn change_credentials(
    admin: &Admin,
    name: &str,
    hashes: &[ScramHash],
    password: Option<&Password>,
) -> Result<(), RequestError> {
    let change = async |hashes: &[ScramHash]| match password {
        Some(password) => admin.set_scram_password(name, hashes, password).await,
        None => admin.remove_scram_credentials(name, hashes).await,
    };
    match change(hashes).await {
        Err(error) if error.code() == Some(ErrorCode::DUPLICATE_RESOURCE) => {
            for hash in hashes.chunks(1) {
                change(hash).await?;
            }
            Ok(())
        }
        changed => changed,
    }
}

/// Returns a sentence if the author of a change is among the users `names`, whose passwords the change removes or
/// replaces. `own_user` is the user of `admin`, if the caller knows it.
///
/// # Errors
/// No broker has listed the brokers.
pub async fn warnings(admin: &Admin, own_user: Option<&str>, names: &[&str]) -> Result<Vec<String>, RequestError> {
    let author = Connected::ask(admin, own_user).await?.author.filter(|(user, _)| names.contains(&user.as_str()));
    let warning = |(name, _)| {
        format!(
            "You are logged in as `{name}`. Your present password stops working, unless a node has it in its own \
             settings."
        )
    };
    Ok(author.map(warning).into_iter().collect())
}

/// Returns the one of `users` that a person means by `typed`. A user who was added with `--verbatim` may have a name
/// such as `User:alice`, and goes first.
pub fn find<'u>(users: &'u [ScramUser], typed: &str) -> Option<&'u ScramUser> {
    let named = |name: &str| users.iter().find(|user| user.name == name);
    named(typed).or_else(|| named(super::names::user_name(typed)))
}
