//! Refuses the changes that brokers would accept, but that the user has not explicitly allowed.

use std::collections::BTreeSet;

use admin::access::lockouts::{self, AclChange};
use admin::access::{acls, quotas, users};
use admin::topics::registry_topic::SchemaLoss;
use apply::change::{Action, Change};
use apply::execution::deleted_topics;
use apply::risk::Risk;
use client::{Admin, Client};

use super::report::warn;
use crate::administration::rollback_guards::check_deletion;
use crate::command_error::CommandError;
use crate::input::schema_loss::SchemaLossArgs;

/// Applies the guards of `ottla topic` against a loss of schemas and of strays.
pub async fn check_topics(changes: &[Change], schemas: &SchemaLossArgs, client: &Client) -> Result<(), CommandError> {
    let expiring = changes.iter().filter_map(|change| match &change.action {
        Action::CreateTopic(topic) => SchemaLoss::of_new_topic(&topic.configs).map(|_| topic.name.as_str()),
        Action::AlterTopic(name, configs) => {
            SchemaLoss::of_changes(configs.iter().map(|(key, value)| (&**key, value.as_deref()))).map(|_| name.as_str())
        }
        _ => None,
    });
    let (expiring, deleted) = (Vec::from_iter(expiring), deleted_topics(changes));
    if !expiring.is_empty() {
        schemas.check(Some(SchemaLoss::Retention), &expiring, &client.admin()).await?;
    }
    if !deleted.is_empty() {
        schemas.check(Some(SchemaLoss::Deletion), &deleted, &client.admin()).await?;
        check_deletion(&deleted.into_iter().map(str::to_owned).collect::<Vec<_>>(), client).await?;
    }
    Ok(())
}

/// Fails if `changes` have a risk that isn't `allowed`.
pub async fn check_risks(changes: &[Change], allowed: &[Risk], client: &Client) -> Result<(), CommandError> {
    let mut risks: BTreeSet<Risk> = changes.iter().flat_map(Change::risks).collect();
    risks.extend(warn_of_lockouts(changes, client).await?);
    let missing = risks.iter().filter(|risk| !allowed.contains(risk));
    let reasons: Vec<String> = missing.map(|risk| format!("  {}: {}", risk.name(), risk.consequence())).collect();
    if reasons.is_empty() {
        return Ok(());
    }
    let names: Vec<&str> = risks.into_iter().map(Risk::name).collect();
    Err(CommandError::failed(format!("the plan needs --allow {}\n{}", names.join(","), reasons.join("\n"))))
}

/// Warns of new ACLs that Apache Kafka stores but never applies, because it compares hosts as text.
pub async fn warn_of_hosts(changes: &[Change], admin: &Admin) -> Result<(), CommandError> {
    const IGNORED: &str = "Apache Kafka up to 4.3 never applies an ACL for a range or a short IPv6 address";
    let warnings = changes.iter().filter_map(|change| match &change.action {
        Action::CreateAcl(acl) if acl.host.contains('/') || acl.host.contains("::") => {
            Some(format!("{}: {IGNORED}", change.location))
        }
        _ => None,
    });
    let warnings: BTreeSet<String> = warnings.collect();
    if !warnings.is_empty() && admin.describe_node_briefly().await?.status.is_none() {
        warn(&Vec::from_iter(warnings));
    }
    Ok(())
}

/// Prints the warnings that `ottla acl`, `ottla user` and `ottla quota` give for the same changes.
/// Returns [`Risk::Lockout`] if this client or the nodes may lose access to the cluster.
async fn warn_of_lockouts(changes: &[Change], client: &Client) -> Result<Option<Risk>, CommandError> {
    let (mut added, mut removed, mut logins, mut locks_out) = (Vec::new(), Vec::new(), Vec::new(), false);
    for change in changes {
        match &change.action {
            Action::CreateAcl(acl) => added.push(acl.clone()),
            Action::DeleteAcl(acl) => removed.push(acls::exactly(acl)),
            Action::SetPassword(name, _) => logins.push(name.as_str()),
            Action::DeleteUser(name) => {
                logins.push(name);
                locks_out |= client.user() == Some(name);
            }
            Action::AlterQuota(owner, limits) => {
                for warning in limits.iter().filter_map(|(key, limit)| quotas::warning(key, (*limit)?)) {
                    warn(&[format!("{}: {warning}", change.location)]);
                    locks_out |= quotas::property(owner, quotas::IP).is_some();
                }
            }
            _ => {}
        }
    }
    let admin = &client.admin();
    if !logins.is_empty() {
        warn(&users::warnings(admin, client.user(), &logins).await?);
    }
    let lost = lockouts::of_acls(admin, client.user(), &AclChange { added: &added, removed: &removed }).await?;
    warn(&lost);
    Ok((locks_out || !lost.is_empty()).then_some(Risk::Lockout))
}
