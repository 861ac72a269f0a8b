//! Compares what the list of a cluster's users doesn't show: their passwords, and the users of nodes.

use std::collections::HashMap;

use admin::access::users::{self, PasswordCheck};
use admin::escape::on_one_line;
use admin::invalid_input::InvalidInput;
use client::{Admin, Password, RequestError};

use crate::state::ClusterState;
use crate::wanted::{FileError, PasswordSource, Wanted};

const REMEDY: &str = "--set-passwords sets it (in the Helm chart: apply.setPasswords)";

/// The ways in which users differ from the files, or may differ, although a plan has no change for them.
#[derive(Debug, Default)]
pub struct UserFindings {
    /// The demands that the cluster doesn't meet.
    pub conflicts: Vec<FileError>,
    /// A sentence for each password that could not be compared.
    pub warnings: Vec<String>,
}

/// Tries the password of each user who exists, as far as `read` returns it. Also finds the users to delete whom the
/// cluster doesn't store, but a node has in its settings.
///
/// # Errors
/// The broker did not respond.
pub async fn compare(
    admin: &Admin,
    wanted: &Wanted,
    state: &ClusterState,
    read: impl Fn(&PasswordSource) -> Result<Option<Password>, InvalidInput>,
) -> Result<UserFindings, RequestError> {
    let (mut passwords, mut unstored, mut findings) = (HashMap::new(), Vec::new(), UserFindings::default());
    for (name, (at, user)) in &wanted.users {
        match (user, state.users.contains(name)) {
            (Some(user), true) => match user.password.as_ref().map_or(Ok(None), &read) {
                Ok(password) => passwords.extend(password.map(|one| (name.clone(), one))),
                Err(error) => findings.conflicts.push(at.error(error.to_string())),
            },
            (None, false) => unstored.push((name.as_str(), None)),
            _ => {}
        }
    }
    for (name, check) in users::check_passwords(admin, &passwords).await? {
        let (at, shown) = (&wanted.users[&name].0, on_one_line(&name));
        match check {
            PasswordCheck::Same => {}
            PasswordCheck::Differs => {
                findings.conflicts.push(at.error(format!("user `{shown}` has another password; {REMEDY}")));
            }
            PasswordCheck::Unknown => findings.warnings.push(format!(
                "{at}: the password of user `{shown}` was not compared, which needs a listener with SCRAM, or \
                 cluster-action on an Ottla cluster; {REMEDY}"
            )),
        }
    }
    for (name, refusal) in users::refusals_for_nodes(admin, &unstored).await? {
        findings.conflicts.push(wanted.users[&name].0.error(refusal));
    }
    Ok(findings)
}
