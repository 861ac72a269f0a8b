//! Reads the state of a cluster that belongs to no topic: settings, quotas, users and ACLs.

use std::collections::BTreeSet;

use client::{AclFilter, Admin, ErrorCode, RequestError, ScramCredential};

use super::options::CopyOptions;
use super::warning::CopyWarning;
use crate::cluster_reads::{read_quotas, read_settings};
use crate::error::BackupError;
use crate::manifest::{ClusterState, Setting};
use crate::part::Part;

/// Returns the state of the cluster. A part that is left out, or that the brokers don't support, comes from `earlier`.
/// A group that ACLs hide keeps its configs from `earlier`, and its name is added to `hidden_groups`.
pub async fn read_cluster_state(
    admin: &Admin,
    earlier: &ClusterState,
    options: &CopyOptions,
    warnings: &mut Vec<CopyWarning>,
    hidden_groups: &mut BTreeSet<String>,
) -> Result<ClusterState, BackupError> {
    let mut state = earlier.clone();
    if options.has(Part::Settings) {
        let settings = all_settings(admin, &earlier.settings, hidden_groups).await;
        state.settings = settings.map_err(BackupError::of_part(Part::Settings))?;
    }
    if options.has(Part::Quotas) {
        state.quotas = read_quotas(admin).await.map_err(BackupError::of_part(Part::Quotas))?;
    }
    if options.has(Part::Users) {
        match users(admin).await {
            Err(error) if error.code() == Some(ErrorCode::UNSUPPORTED_VERSION) => {
                warnings.push(CopyWarning::NoUsers(error));
            }
            users => state.users = users.map_err(BackupError::of_part(Part::Users))?,
        }
    }
    if options.has(Part::Acls) {
        match admin.describe_acls(&AclFilter::default()).await {
            Err(error) if error.code() == Some(ErrorCode::SECURITY_DISABLED) => {}
            acls => state.acls = acls.map_err(BackupError::of_part(Part::Acls))?,
        }
    }
    Ok(state)
}

async fn all_settings(
    admin: &Admin,
    earlier: &[Setting],
    hidden_groups: &mut BTreeSet<String>,
) -> Result<Vec<Setting>, RequestError> {
    let mut settings = read_settings(admin, None).await?;
    // The controller stores this default when a second broker joins. A client that sets it would switch off the higher
    // value for topics with three replicas.
    settings.retain(|setting| (setting.key.as_str(), setting.value.as_str()) != ("min.insync.replicas", "1"));
    // A group without a coordinator is not listed, but still has its configs.
    let mut groups: BTreeSet<String> = earlier.iter().filter_map(|setting| setting.group.clone()).collect();
    groups.extend(admin.list_groups(&[], &[]).await?.into_iter().map(|listed| listed.group_id));
    for group in groups.iter().filter(|group| !group.is_empty()) {
        match read_settings(admin, Some(group)).await {
            Ok(of_group) => settings.extend(of_group),
            // Before Kafka 4, groups have no configs.
            Err(error) if error.code() == Some(ErrorCode::INVALID_REQUEST) => break,
            Err(error) if is_denied(&error) && is_hidden(admin, group).await => {
                settings.extend(earlier.iter().filter(|setting| setting.group.as_ref() == Some(group)).cloned());
                hidden_groups.insert(group.clone());
            }
            Err(error) => return Err(error),
        }
    }
    Ok(settings)
}

/// Returns whether the user may not even describe `group`. A user who only lacks DescribeConfigs was set up wrongly.
async fn is_hidden(admin: &Admin, group: &str) -> bool {
    admin.last_committed_offsets(group).await.is_err_and(|error| is_denied(&error))
}

fn is_denied(error: &RequestError) -> bool {
    error.code() == Some(ErrorCode::GROUP_AUTHORIZATION_FAILED)
}

/// Returns the credentials of all users. Requests the export, which needs Ottla and ClusterAction, only if the
/// cluster has users.
async fn users(admin: &Admin) -> Result<Vec<ScramCredential>, RequestError> {
    if admin.list_scram_users().await?.is_empty() { Ok(Vec::new()) } else { admin.export_scram_credentials().await }
}
