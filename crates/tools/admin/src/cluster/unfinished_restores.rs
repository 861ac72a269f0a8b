//! The finding for topics whose restore from a backup is unfinished.

use std::collections::HashSet;

use client::{Admin, Operation, RequestError, Topic};

use super::finding::{Finding, FindingSubject};
use crate::formatting::plural;

/// The largest number of topics that the finding names.
const NAMES_MAX: usize = 10;

/// Returns a finding if some of `topics` serve no clients because their restore is unfinished. For a user who
/// `is_restricted`, it first finds the topics whose configs are secret, because a refused request is audited.
pub(super) async fn finding(
    topics: &[Topic],
    admin: &Admin,
    is_restricted: bool,
) -> Result<Option<Finding>, RequestError> {
    let mut names: Vec<&str> = topics.iter().filter(|topic| !topic.is_internal).map(|topic| &*topic.name).collect();
    if is_restricted {
        let secret: HashSet<_> =
            admin.unauthorized_topics(&names, Operation::DescribeConfigs).await?.into_iter().collect();
        names.retain(|name| !secret.contains(*name));
    }
    let unfinished = admin.list_unfinished_restores(&names).await?;
    Ok((!unfinished.is_empty()).then(|| {
        let named = unfinished[..unfinished.len().min(NAMES_MAX)].join(", ");
        let more = if unfinished.len() > NAMES_MAX { " and more" } else { "" };
        let topics = plural(unfinished.len() as u64, "topic");
        Finding::outage(
            FindingSubject::Partitions,
            format!("an unfinished restore keeps clients out of {topics} ({named}{more})"),
            "wait if `ottla restore` is running. Otherwise run the same command again, or delete these topics",
        )
    }))
}
