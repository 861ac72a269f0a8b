//! Finds the problems of a group, and their remedies. This file sends no requests.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use admin::formatting::{duration, plural};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::events::GroupEventView;
use super::lag::{GroupPartitionLag, GroupTopicLag, has_record};
use super::members::GroupMemberView;
use super::next_records::{self, NextRecord};
use super::summary::GroupSummary;
use crate::ui::{self, Tone};

const MINUTE_MS: i64 = 60_000;
/// The number of minutes in which rebalances and the growth of lag are judged.
const RECENT_MINUTES: i64 = 15;
/// The number of recent minutes with a rebalance from which a group counts as unstable. The start of many members
/// causes many rebalances too, but in one or two minutes.
const UNSTABLE_MINUTES: usize = 4;
/// The time without progress from which a partition counts as stuck. Kafka Connect commits once a minute.
pub const STUCK_AFTER: Duration = Duration::from_secs(90);
/// The time without progress from which a further partition of a stuck member is named too. The coordinator may have
/// measured it a minute later than the first one.
pub const STANDING_AFTER: Duration = Duration::from_secs(20);
/// The largest number of stuck members that get a finding each.
const STUCK_MEMBERS_MAX: usize = 10;
const NO_MEMBERS: &str = "no_members";
/// The kind of the finding for such a partition.
pub const STUCK: &str = "stuck_partition";

/// A problem of a group, or a remark on it.
#[derive(Serialize, JsonSchema)]
pub struct GroupFinding {
    /// The kind of the finding, for programs, such as `no_members` or `repeated_rebalances`.
    pub kind: &'static str,
    /// The severity of the finding.
    pub tone: Tone,
    /// A sentence that says what was found.
    pub message: String,
    /// The remedy for the finding.
    pub advice: &'static str,
    /// The next records in the partitions that the finding is about, the oldest first.
    pub records: Vec<NextRecord>,
}

/// The facts about a group from which findings follow.
pub struct GroupFacts<'a> {
    /// The type, the state and the whole lag of the group.
    pub summary: &'a GroupSummary,
    /// The members; empty if they are unknown.
    pub members: &'a [GroupMemberView],
    /// The lag in each topic.
    pub topics: &'a [GroupTopicLag],
    /// The lag in each partition.
    pub partitions: &'a [GroupPartitionLag],
    /// The recent events, the newest first.
    pub events: &'a [GroupEventView],
    /// The present time.
    pub now_ms: i64,
}

/// Returns the findings about a group.
pub fn findings(facts: &GroupFacts<'_>) -> Vec<GroupFinding> {
    if facts.summary.internal {
        return Vec::new();
    }
    let first = [lost, not_ready, stalled, beyond_the_end, held].into_iter().filter_map(|check| check(facts));
    let last = [frequent_rebalances, unread_topics, unknown_lag, idle_members].into_iter();
    first.chain(stuck(facts)).chain(last.filter_map(|check| check(facts))).collect()
}

/// Adds the finding that a queue can write no dead letters, after which a worker alone is no remedy.
pub fn add_unusable_dead_letter_topic(findings: &mut Vec<GroupFinding>, unusable: GroupFinding) {
    for finding in findings.iter_mut().filter(|finding| finding.kind == NO_MEMBERS) {
        finding.advice = "Mend the dead-letter topic first: some of these records may only wait for their letters.";
    }
    findings.push(unusable);
}

/// Shows the findings about `group`, the most serious first.
pub fn show(group: &str, findings: &[GroupFinding]) -> Html {
    let mut sorted: Vec<&GroupFinding> = findings.iter().collect();
    sorted.sort_by_key(|finding| std::cmp::Reverse(finding.tone));
    html! {
        @for one in sorted {
            (ui::callout(one.tone, ui::text(&one.message), Some(ui::prose(one.advice))))
            @if !one.records.is_empty() { (next_records::table(group, &one.records)) }
        }
    }
}

fn finding(kind: &'static str, tone: Tone, message: String, advice: &'static str) -> Option<GroupFinding> {
    Some(GroupFinding { kind, tone, message, advice, records: Vec::new() })
}

/// Returns the number of the partitions for which `test` holds, with its noun; `None` if there are none.
fn partitions_where(facts: &GroupFacts<'_>, test: fn(&GroupPartitionLag) -> bool) -> Option<String> {
    let count = facts.partitions.iter().filter(|partition| test(partition)).count();
    (count > 0).then(|| plural(count as u64, "partition"))
}

fn lost(facts: &GroupFacts<'_>) -> Option<GroupFinding> {
    let partitions = partitions_where(facts, |partition| partition.lost_records > 0)?;
    let lost = facts.partitions.iter().map(|partition| partition.lost_records).fold(0, i64::saturating_add);
    let message = format!(
        "The group can no longer read {} in {partitions}: deletion came first.",
        plural(lost.unsigned_abs(), "record")
    );
    let advice = "Raise the topic's retention, or read faster. A consumer resumes where its auto.offset.reset says, \
                  which by default skips all other records too: reset the offsets to the first record to prevent that.";
    let for_queue = "Raise the topic's retention above the age of the largest backlog, or add workers.";
    finding("lost_records", Tone::Bad, message, if facts.summary.is_queue() { for_queue } else { advice })
}

fn not_ready(facts: &GroupFacts<'_>) -> Option<GroupFinding> {
    if facts.summary.state != "NotReady" {
        return None;
    }
    let reason = facts.events.iter().find(|event| event.text.starts_with("The group assigns no tasks"));
    let message = reason.map_or("The group assigns no tasks.", |event| event.text.as_str()).to_owned();
    let advice = "Create missing source topics, and give joined topics the same number of partitions. The log of a \
                  member says why an internal topic can't be created.";
    finding("not_ready", Tone::Bad, message, advice)
}

fn stalled(facts: &GroupFacts<'_>) -> Option<GroupFinding> {
    let (summary, waiting) =
        (facts.summary, || facts.partitions.iter().filter(|one| one.first_unread_offset.is_some()));
    waiting().next().filter(|_| summary.is_stalled())?;
    let records = plural(summary.known_lag_records.unsigned_abs(), "record");
    if summary.is_queue() {
        let message = format!(
            "The queue has {}{records} and no workers.",
            if summary.is_lag_upper_bound { "at most " } else { "" }
        );
        return finding(NO_MEMBERS, Tone::Warning, message, "Start a worker. Retention doesn't wait for a queue.");
    }
    let message = format!("The group is up to {records} behind and has no members.");
    let advice = "Start its consumers. If they fail on a record, skip only the one that their log names: the others are \
                  merely next. Consumers that choose their partitions themselves commit offsets without being members.";
    let records = next_records::of(waiting().filter(|one| has_record(&one.unread)));
    Some(GroupFinding { kind: NO_MEMBERS, tone: Tone::Warning, message, advice, records })
}

fn beyond_the_end(facts: &GroupFacts<'_>) -> Option<GroupFinding> {
    let partitions = partitions_where(facts, |one| one.end_offset.is_some() && one.committed_offset > one.end_offset)?;
    let advice = "The partition has lost records, or a client has committed a wrong offset. Reset the offsets, or the \
                  group may skip new records.";
    finding("beyond_the_end", Tone::Warning, format!("The group's offset lies beyond the end in {partitions}."), advice)
}

fn held(facts: &GroupFacts<'_>) -> Option<GroupFinding> {
    // Each transaction holds its records back for a moment.
    let partitions = partitions_where(facts, |one| one.is_held_by_transaction && one.lag_ms > Some(MINUTE_MS))?;
    let message = format!("An open transaction holds consumers of committed records back in {partitions}.");
    finding(
        "held_by_transaction",
        Tone::Warning,
        message,
        "The Transactions page shows its producer, and can abort it.",
    )
}

/// Returns a finding for each member with a partition that is stuck. A member that blocks on one record stands still
/// in all its partitions, and no offset shows in which one the cause lies.
fn stuck(facts: &GroupFacts<'_>) -> Vec<GroupFinding> {
    if facts.summary.is_queue() || facts.members.is_empty() {
        return Vec::new();
    }
    let stood =
        |one: &GroupPartitionLag| one.committed_offset.map_or_else(|| uncommitted_for(one, facts), |_| one.standstill);
    let mut by_member: BTreeMap<Option<usize>, Vec<&GroupPartitionLag>> = BTreeMap::new();
    for one in facts.partitions.iter().filter(|one| has_record(&one.unread) && stood(one) >= STANDING_AFTER) {
        let member = facts.members.iter().position(|member| member.reads(&one.topic, one.partition));
        // A member that crashes and restarts keeps its group rebalancing. A stable group no longer reads the topic.
        if member.is_some() || facts.summary.state != "Stable" {
            by_member.entry(member).or_default().push(one);
        }
    }
    let of_member = |(member, partitions): (Option<usize>, Vec<&GroupPartitionLag>)| {
        let longest = partitions.iter().map(|one| stood(one)).max().filter(|time| *time >= STUCK_AFTER)?;
        Some(stuck_finding(member.map(|member| &facts.members[member]), &partitions, longest))
    };
    by_member.into_iter().filter_map(of_member).take(STUCK_MEMBERS_MAX).collect()
}

/// Returns the time for which members have had the first record of a partition in which the group never committed: at
/// least since the group's latest event, or through several recent rebalances.
fn uncommitted_for(partition: &GroupPartitionLag, facts: &GroupFacts<'_>) -> Duration {
    let recent = facts.events.iter().filter(|event| event.time_ms >= facts.now_ms - RECENT_MINUTES * MINUTE_MS);
    let since = recent.filter(|event| event.is_rebalance).nth(UNSTABLE_MINUTES - 1).or(facts.events.first());
    let ms = since.map(|event| facts.now_ms - event.time_ms).min(partition.lag_ms);
    Duration::from_millis(ms.unwrap_or(0).max(0).unsigned_abs())
}

fn stuck_finding(
    member: Option<&GroupMemberView>,
    partitions: &[&GroupPartitionLag],
    longest: Duration,
) -> GroupFinding {
    let who = member.map_or("The group".to_owned(), |member| format!("Member {}", member.in_words()));
    let (count, time) = (plural(partitions.len() as u64, "partition"), duration(longest));
    let mut message = format!("{who} stands still in {count}, for up to {time} so far.");
    if partitions.iter().any(|one| one.committed_offset.is_none()) {
        message += " Where the group has never committed, it may also have begun at the end by auto.offset.reset.";
    }
    let advice = "The consumer may fail on one of these records or on a later one, hang, or no longer commit. Only its log \
                  tells. To skip the record that the log names, stop the members first.";
    let records = next_records::of(partitions.iter().copied());
    GroupFinding { kind: STUCK, tone: Tone::Warning, message, advice, records }
}

fn frequent_rebalances(facts: &GroupFacts<'_>) -> Option<GroupFinding> {
    let since = facts.now_ms - RECENT_MINUTES * MINUTE_MS;
    let recent = || facts.events.iter().filter(|event| event.time_ms >= since);
    let rebalances: Vec<i64> = recent().filter(|event| event.is_rebalance).map(|event| event.time_ms).collect();
    let minutes: BTreeSet<i64> = rebalances.iter().map(|time_ms| time_ms / MINUTE_MS).collect();
    // The workers of a queue continue during a rebalance.
    if minutes.len() < UNSTABLE_MINUTES || facts.summary.is_queue() {
        return None;
    }
    let mentions = |words: &str| recent().any(|event| event.text.contains(words));
    let advice = if mentions("rebalance timeout") || mentions("poll timeout") || mentions("max.poll") {
        "Members need too long between two polls. Lower max.poll.records, or raise max.poll.interval.ms."
    } else if mentions("session timeout") {
        "Members stop without leaving. Look for crashes, long pauses and network faults, or raise session.timeout.ms."
    } else if mentions("same group.instance.id") {
        "Static members replace each other. Give each process its own group.instance.id."
    } else {
        "Members come and go, and the events below say which. With a group.instance.id, a restart causes no rebalance."
    };
    let message = format!("The group has rebalanced {} times in the last {RECENT_MINUTES} minutes.", rebalances.len());
    finding("repeated_rebalances", Tone::Warning, message, advice)
}

fn unread_topics(facts: &GroupFacts<'_>) -> Option<GroupFinding> {
    let is_settled = facts.summary.state == "Stable" && !facts.members.is_empty();
    let topic = facts.topics.iter().find(|topic| is_settled && !topic.is_read && topic.known_lag_records > 0)?;
    let advice = "If the group no longer needs the topic, delete its offsets there, so that they don't count as lag.";
    finding(
        "unread_topic",
        Tone::Warning,
        format!("No member reads topic {}, in which the group is behind.", topic.topic),
        advice,
    )
}

fn unknown_lag(facts: &GroupFacts<'_>) -> Option<GroupFinding> {
    let partitions = partitions_where(facts, |partition| partition.lag_records.is_none())?;
    let advice = match facts.partitions.iter().any(|partition| partition.end_offset.is_none()) {
        true => "A partition has no leader, or its leader did not answer. The overview shows what is wrong.",
        false => "A queue has no start offset in a partition until a worker fetches from it.",
    };
    finding("unknown_lag", Tone::Unknown, format!("The lag is unknown in {partitions}."), advice)
}

fn idle_members(facts: &GroupFacts<'_>) -> Option<GroupFinding> {
    let is_consumers = facts.summary.protocol == "consumer" && facts.summary.state == "Stable";
    let idle = facts.members.iter().filter(|member| is_consumers && member.assignment.is_empty()).count();
    let message = (idle > 0).then(|| format!("The group has {} without partitions.", plural(idle as u64, "member")))?;
    finding(
        "idle_members",
        Tone::Neutral,
        message,
        "Only one member reads a partition, so more members need more partitions.",
    )
}

/// Returns a finding if the lag has grown steadily of late. `history` has times with the lag, the oldest first.
pub fn growing(history: &[(i64, Option<i64>)], group: &GroupSummary, now_ms: i64) -> Option<GroupFinding> {
    let recent = history.iter().filter(|(time_ms, _)| *time_ms >= now_ms - RECENT_MINUTES * MINUTE_MS);
    let lags: Vec<i64> = recent.filter_map(|(_, lag)| *lag).collect();
    // Lag rises between commits and drops at each. It grows only if each third lies wholly above the one before.
    let third = Some(lags.len() / 3).filter(|third| *third >= 3 && group.member_count > Some(0))?;
    let parts: Vec<&[i64]> = lags[lags.len() - 3 * third..].chunks(third).collect();
    let grows = parts.windows(2).all(|pair| pair[1].iter().min() > pair[0].iter().max());
    let message = grows.then(|| "The lag keeps growing: producers write faster than the group reads.".to_owned())?;
    let advice = "If only some partitions are behind, look at their members and at their first unread records. \
                  Otherwise add members, and partitions for them.";
    finding("growing_lag", Tone::Warning, message, advice)
}

#[cfg(test)]
mod tests;
