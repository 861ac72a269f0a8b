//! Decides whether a link has caught up, and whether a promotion would lose or repeat anything.

use std::time::Duration;

use client::links::LinkStatus;

use super::problems::{conflicting_groups, listed, open_transactions, passing};
use super::summary::lacking_records;

/// The conditions that an operator sets for a promotion.
#[derive(Clone, Copy, Debug)]
pub struct PromotionRules {
    /// The time for which no end and no group may have moved at the source.
    pub quiet: Duration,
    /// `true` if groups may still have members at the source, or be behind or of another kind here.
    pub ignores_members: bool,
}

/// Returns why the link doesn't have everything that the source had `waited` before the request for `status`.
pub fn behind_because(status: &LinkStatus, waited: Duration) -> Option<String> {
    let is_recent = u128::try_from(status.report.checkpoint_age_ms).is_ok_and(|age_ms| age_ms < waited.as_millis());
    let held = open_transactions(status).filter(|_| !is_recent);
    let behind = (!is_recent || !status.is_known_to_all).then(|| "the mirrors have not caught up".to_owned());
    let problems: Vec<String> = passing(status).into_iter().map(|problem| problem.text).collect();
    held.or((!problems.is_empty()).then(|| problems.join("; "))).or(behind)
}

/// Returns why a promotion that has `waited` for that long must wait further.
pub fn unpromotable_because(status: &LinkStatus, waited: Duration, rules: PromotionRules) -> Option<String> {
    let (report, mut partitions) = (&status.report, status.following().flat_map(|mirror| &mirror.partitions));
    if !rules.ignores_members && !report.source_groups.is_empty() {
        return Some(format!("groups have members at the source: {}", listed(&report.source_groups)));
    }
    if !rules.ignores_members && !report.trailing_groups.is_empty() {
        return Some(format!(
            "groups read here, behind their offsets at the source: {}; stop their members, or they repeat records",
            listed(&report.trailing_groups)
        ));
    }
    if let Some(problem) = conflicting_groups(status).filter(|_| !rules.ignores_members) {
        return Some(format!("{}; {}", problem.text, problem.remedy));
    }
    let is_quiet = u128::try_from(report.quiet_ms).is_ok_and(|quiet_ms| quiet_ms >= rules.quiet.as_millis());
    let is_still = is_quiet && partitions.all(|one| one.lag_records() == Some(0));
    behind_because(status, waited).or((!is_still).then(|| "clients may still write or commit at the source".to_owned()))
}

/// Returns why a link that has caught up may lack records that consumers of the source have got, or can get.
pub fn incomplete_because(status: &LinkStatus) -> Option<String> {
    const REMEDY: &str = "if you need these records and the source's leaders have them, delete the mirrors for a new \
                          copy";
    let reasons = lacking_records(status);
    (status.link.state.is_mirroring() && !reasons.is_empty()).then(|| format!("{}; {REMEDY}", reasons.join("; ")))
}

/// Returns why share groups would repeat records if a link were promoted now that its source is quiet.
pub fn repeats_because(LinkStatus { report, .. }: &LinkStatus) -> Option<String> {
    let reasons = [
        (&report.repeating_groups, "may have finished records beyond their stored start", "let them finish the rest"),
        (
            &report.unstarted_share_groups,
            "have no stored start in some partitions, and would read these from the beginning",
            "give them a start with `ottla group reset`",
        ),
    ];
    let found = reasons.into_iter().filter(|(groups, ..)| !groups.is_empty());
    let texts = found
        .map(|(groups, fault, remedy)| format!("the share groups {} {fault}: {remedy} at the source", listed(groups)));
    texts.reduce(|first, second| format!("{first}; {second}"))
}
