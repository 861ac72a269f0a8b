//! The findings for links to other clusters.

use client::{Admin, ErrorCode};

use super::finding::{Finding, FindingSubject};
use crate::links::problems;

/// Adds the problems of all links to `findings`, or a sentence to `unknowns` if the brokers don't report them.
pub(super) async fn search(admin: &Admin, findings: &mut Vec<Finding>, unknowns: &mut Vec<String>) {
    match admin.describe_links(None).await {
        Ok(links) => findings.extend(links.iter().flat_map(|status| {
            problems::all(status).into_iter().map(|problem| {
                let text = format!("link `{}`: {}", status.link.name, problem.text);
                Finding::warning(FindingSubject::Cluster, text, problem.remedy)
            })
        })),
        Err(error) if error.code() == Some(ErrorCode::UNSUPPORTED_VERSION) => {}
        Err(error) => unknowns.push(format!("the state of links is unknown: {error}")),
    }
}
