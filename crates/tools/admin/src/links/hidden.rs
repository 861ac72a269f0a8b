//! Accounts for the topics and groups that the ACLs of a link's source hide from the link.

use client::links::LinkStatus;

use super::problems::listed;
use crate::formatting::plural;
use crate::results::{ItemResult, Results};

/// Returns what the link doesn't copy because of ACLs. A hidden topic is a failure. Hidden groups only warn, and so
/// does a link that can't know.
pub fn results(status: &LinkStatus) -> Results {
    let report = &status.report;
    let mut results = Results::default();
    if let Some(topics) = names_or_count(&report.hidden_topics, report.unnamed_topics, "topic") {
        let reason = format!("the source's ACLs hide topics from the link that its patterns match: {topics}");
        results.push(ItemResult::hidden("topic", topics, reason));
    }
    if let Some(groups) = names_or_count(&report.denied_groups, report.unnamed_groups, "group") {
        let reason = format!("the link may not describe these groups, and copies none of their offsets: {groups}");
        results.push(ItemResult::hidden("group", groups, reason).tolerated());
    }
    if report.has_listed_topics && !report.lists_all {
        let reason = "the link can't know whether the source's ACLs hide topics or groups from it; that needs Describe \
                      and DescribeConfigs on the source's cluster, and Ottla or Apache Kafka 4.1";
        results.push(ItemResult::hidden("link", &status.link.name, reason).tolerated());
    }
    results
}

/// Returns the `names` for a sentence, or their number if the user may not see them; `None` if there are none.
fn names_or_count(names: &[impl AsRef<str>], unnamed: i32, noun: &str) -> Option<String> {
    if unnamed > 0 {
        let count = plural(unnamed.unsigned_abs().into(), noun);
        return Some(format!("{count}, whose names need Alter on this cluster"));
    }
    if names.is_empty() { None } else { Some(listed(names)) }
}
