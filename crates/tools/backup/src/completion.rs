//! The time of the last complete backup, which a cluster of Ottla stores for its metric.

use client::{Admin, BACKUP_GROUP, ErrorCode, LAST_COMPLETE_BACKUP, RequestError};
use record::Timestamp;

use crate::cluster_reads::{read_settings, settings_owner};

/// Stores `time` in the cluster. Apache Kafka refuses the config, which is no error.
pub async fn report(admin: &Admin, time: Timestamp) -> Result<(), RequestError> {
    let change = [(LAST_COMPLETE_BACKUP.to_owned(), Some(time.0.to_string()))];
    match admin.alter_configs(&settings_owner(Some(BACKUP_GROUP)), &change).await {
        Err(error) if matches!(error.code(), Some(ErrorCode::INVALID_CONFIG | ErrorCode::INVALID_REQUEST)) => Ok(()),
        stored => stored,
    }
}

/// Returns the time of the cluster's last complete backup in any directory; `None` if the cluster doesn't tell one.
pub async fn last_complete_backup(admin: &Admin) -> Option<Timestamp> {
    let settings = read_settings(admin, Some(BACKUP_GROUP)).await.ok()?;
    settings.into_iter().find(|setting| setting.key == LAST_COMPLETE_BACKUP)?.value.parse().ok().map(Timestamp)
}
