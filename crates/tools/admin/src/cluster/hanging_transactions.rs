//! The findings for transactions that no coordinator will end. Only an operator can: the result that their producer
//! was told is lost.

use std::collections::HashSet;
use std::time::Duration;

use client::{OpenTransaction, RequestError, Topic};
use tokio::time::timeout;

use super::finding::{Finding, FindingSubject};
use super::status_poll::ClusterStatus;
use crate::formatting::plural;
use crate::transactions::{has_stray_state, open_in_topics, sees_all_ids};

/// The time for the whole search. A frozen node must not hide the rest of the overview.
const TIMEOUT: Duration = Duration::from_secs(3);
/// The largest number of transactions that get a finding each.
const LISTED_MAX: usize = 10;

/// Returns the findings for hanging transactions in `topics`, and a note if further ones can't be ruled out. Sends no
/// request while no transaction is open.
pub async fn search(survey: &ClusterStatus, topics: &[Topic]) -> (Vec<Finding>, Option<String>) {
    let names: HashSet<_> = survey.answers.statuses().flat_map(|status| &status.topics_in_transactions).collect();
    let topics: Vec<_> = topics.iter().filter(|topic| names.contains(&topic.name)).collect();
    let unknown = |reason: &str| Some(format!("whether open transactions hang is unknown: {reason}"));
    if !topics.is_empty() && survey.answers.statuses().any(has_stray_state) {
        return (Vec::new(), unknown("their state may be in the strays of __transaction_state"));
    }
    if !topics.is_empty() && survey.answers.statuses().any(|status| status.is_metadata_rolled_back) {
        return (Vec::new(), unknown("their results wait until you accept the metadata"));
    }
    let has_hidden = survey.answers.statuses().any(|status| status.has_hidden_transactions);
    let has_damage = survey.answers.statuses().any(|status| status.damaged_segments > 0);
    match timeout(TIMEOUT, hanging(survey, &topics)).await {
        Ok(Ok(Some(hanging))) => {
            (findings(&hanging, has_damage), unknown("you may not read their topics").filter(|_| has_hidden))
        }
        Ok(Ok(None)) => (Vec::new(), unknown("you may not describe all transactional ids")),
        Ok(Err(error)) => (Vec::new(), unknown(&error.to_string())),
        Err(_) => (Vec::new(), unknown("a node doesn't answer")),
    }
}

/// Returns the transactions in `topics` that no coordinator has; `None` if coordinators may hide them from the user.
async fn hanging(survey: &ClusterStatus, topics: &[&Topic]) -> Result<Option<Vec<OpenTransaction>>, RequestError> {
    let open = open_in_topics(topics, &survey.client, TIMEOUT).await?;
    let ownerless: Vec<_> = open.into_iter().filter(|(_, id)| id.is_none()).map(|(open, _)| open).collect();
    Ok((ownerless.is_empty() || sees_all_ids(&survey.admin).await?).then_some(ownerless))
}

fn findings(hanging: &[OpenTransaction], has_damage: bool) -> Vec<Finding> {
    let mut found: Vec<_> = hanging.iter().take(LISTED_MAX).map(finding).collect();
    for one in found.iter_mut().filter(|_| has_damage) {
        one.remedy.insert_str(0, "a damaged segment may have its marker, so wait for the repairs. If it still hangs, ");
    }
    if let Some(last) = found.last_mut().filter(|_| hanging.len() > LISTED_MAX) {
        last.remedy += &format!(". The same holds for {}", plural((hanging.len() - LISTED_MAX) as u64, "further one"));
    }
    found
}

fn finding(open: &OpenTransaction) -> Finding {
    let OpenTransaction { partition, start_offset, .. } = open;
    Finding::outage(
        FindingSubject::Partitions,
        format!(
            "a transaction that no coordinator knows hangs in {partition}, so consumers of committed records stop at \
             offset {start_offset}"
        ),
        format!(
            "run `ottla txn abort --topic {} --partition {} --start-offset {start_offset}`, and repeat its writes \
             there if it was committed",
            partition.topic, partition.partition
        ),
    )
}
