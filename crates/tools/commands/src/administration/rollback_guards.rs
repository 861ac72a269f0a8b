//! Refuses the steps after a loss of metadata that would give up records, or show aborted ones.

use admin::cluster::status_poll::ClusterStatus;
use admin::formatting::plural;
use admin::topics::adoption::StrayTopic;
use admin::topics::stray_survey::stray_topics;
use client::{Client, RequestError, Topic};

use crate::command_error::CommandError;

/// Refuses the acceptance of rolled-back metadata unless all strays are known to be adopted. Afterwards clients create
/// topics in their place, and transactions end without them.
pub async fn check_acceptance(client: &Client) -> Result<(), CommandError> {
    if !client.admin().is_metadata_rolled_back().await? {
        return Ok(());
    }
    let hint = Some("start all nodes, and run `ottla topic adopt --all` first. --force gives up what isn't adopted");
    let survey = ClusterStatus::take(client).await?;
    check_all_reported(&survey).map_err(|error| error.with_hint(hint))?;
    let count = stray_topics(&survey).await?.iter().filter(|topic| !topic.is_deleted).count();
    let text = format!("the stray logs of {} are not adopted", plural(count as u64, "topic"));
    if count > 0 {
        return Err(CommandError::failed(text).with_hint(hint));
    }
    Ok(())
}

/// Refuses the deletion of a topic that has strays, because an undelete would lack them.
pub async fn check_deletion(names: &[String], client: &Client) -> Result<(), CommandError> {
    if !client.admin().is_metadata_rolled_back().await? {
        return Ok(());
    }
    let survey = ClusterStatus::take(client).await?;
    let (strays, topics) = (StrayTopic::all(survey.answers.statuses()), survey.admin.list_topics().await?);
    let has_strays = |topic: &&Topic| names.contains(&topic.name) && strays.iter().any(|of| of.id == topic.id);
    let Some(Topic { name, .. }) = topics.iter().find(has_strays) else { return Ok(()) };
    let text = format!("`{name}` has stray logs, which an undelete would lack");
    Err(CommandError::failed(text)
        .with_hint(Some("run `ottla topic adopt` first, or delete all permanently with --now")))
}

/// Fails if a broker may have strays that it hasn't named. They could be the longest logs, or further partitions.
pub fn check_all_reported(survey: &ClusterStatus) -> Result<(), CommandError> {
    if let Some(denial) = survey.denial() {
        return Err(RequestError::from(denial.clone()).into());
    }
    if survey.answers.statuses().next().is_none() {
        return Err(CommandError::failed("no node has reported its strays; only those of Ottla do"));
    }
    for id in survey.description.brokers.iter().map(|registered| registered.broker.id) {
        let reason = match survey.answers.status(id) {
            None => "it is down, or isn't Ottla",
            Some(status) if status.is_starting => "it is still starting",
            Some(status) if !status.failed_log_dirs.is_empty() => "one of its log directories has failed",
            Some(_) => continue,
        };
        let hint =
            Some("bring the node back. If it is lost permanently, `ottla topic adopt --force` continues without it");
        return Err(CommandError::failed(format!("the strays of node {id} are unknown: {reason}")).with_hint(hint));
    }
    Ok(())
}

/// Fails if a transaction may have ended without the strays. Its producer's next one would decide on its records.
pub fn check_no_result_is_dropped(survey: &ClusterStatus, topics: &[Topic]) -> Result<(), CommandError> {
    let has_transactions = topics.iter().any(|topic| topic.name == "__transaction_state");
    if !has_transactions || survey.answers.statuses().any(|status| status.is_metadata_rolled_back) {
        return Ok(());
    }
    let text = "the metadata is accepted, so transactions may have ended without these logs, and aborted records could \
                become visible";
    let hint = "stop their transactional producers, adopt with --force, and abort what `ottla cluster` then names";
    Err(CommandError::failed(text).with_hint(Some(hint)))
}
