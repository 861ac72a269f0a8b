//! Finds what is wrong with a link, and the remedies.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use client::links::{LinkState, LinkStatus, MirrorPartition, MirrorStatus, NAME_TAKEN, stop_kind};
use schemars::JsonSchema;
use serde::Serialize;

use crate::formatting::{duration, plural};

/// The largest number of topics, partitions or groups that one sentence names.
const NAMES_MAX: usize = 5;
/// The time in milliseconds by which a checkpoint may be overdue before it is a problem.
const OVERDUE_MS: u64 = 60_000;

/// Something that is wrong with a link. Its texts have commands between backticks.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct LinkProblem {
    /// The statement of what is wrong.
    pub text: String,
    /// The advice on what to do.
    pub remedy: String,
}

fn problem(text: impl Into<String>, remedy: impl Into<String>) -> LinkProblem {
    LinkProblem { text: text.into(), remedy: remedy.into() }
}

/// Returns everything that is wrong with a link, or not known to be right.
pub fn all(status: &LinkStatus) -> Vec<LinkProblem> {
    let (name, report) = (&status.link.name, &status.report);
    match status.link.state {
        LinkState::Running | LinkState::Paused => {
            lasting(status).into_iter().chain(passing(status)).chain(conflicting_groups(status)).collect()
        }
        LinkState::Promoting | LinkState::FailingOver => {
            let reason = report.problem.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
            vec![problem(format!("its topics are not writable yet{reason}"), "the brokers finish this by themselves")]
        }
        LinkState::Promoted | LinkState::FailedOver => Vec::from_iter((report.uncopied_records > 0).then(|| {
            problem(
                format!(
                    "this cluster lacks {} of the source, in {}",
                    plural(report.uncopied_records.unsigned_abs(), "offset"),
                    listed(&report.uncopied_topics)
                ),
                format!("stop the producers there, recover what you need, then run `ottla link delete {name}`"),
            )
        })),
    }
}

/// Returns the problems that stay until an operator acts.
pub fn lasting(status: &LinkStatus) -> Vec<LinkProblem> {
    let (name, mut problems) = (&status.link.name, Vec::new());
    if status.link.state == LinkState::Paused {
        problems.push(problem("it is paused", format!("run `ottla link resume {name}`")));
    }
    let stops = status.following().filter_map(|one| Some((one.mirror.stop.as_ref()?, &one.mirror.name)));
    for (kind, stopped) in grouped(stops.map(|(stop, topic)| (&*stop.kind, (topic, &stop.reason)))) {
        let ((topic, reason), others) = (stopped[0], stopped.len() as u64 - 1);
        let more = if others > 0 { format!(", and so have {others} more") } else { String::new() };
        problems.push(problem(format!("the mirror `{topic}` has stopped ({reason}){more}"), remedy(kind, name, topic)));
    }
    for (reason, topics) in grouped(status.report.skipped.iter().map(|note| (&*note.text, &note.topic))) {
        let mut remedy = format!("`ottla link alter {name} --exclude PATTERN` leaves topics out");
        if topics.contains(&&status.schema_topic) {
            remedy += ", `--schemas=false` keeps the schemas of this cluster";
        }
        if reason == NAME_TAKEN {
            remedy += &format!(", and `ottla link resync {name} TOPIC` sets a topic of this cluster aside");
        }
        problems.push(problem(format!("there is no mirror of {} ({reason})", listed(&topics)), remedy));
    }
    problems
}

/// Returns the problem of the groups that are of another kind here than at the source.
pub(super) fn conflicting_groups(status: &LinkStatus) -> Option<LinkProblem> {
    let groups = Some(&status.report.conflicting_groups).filter(|groups| !groups.is_empty())?;
    Some(problem(
        format!("these groups get no offsets, because they are share groups in only one cluster: {}", listed(groups)),
        "`ottla group delete` in this cluster lets them follow the source",
    ))
}

fn remedy(kind: &str, link: &str, topic: &str) -> String {
    let resync = format!("`ottla link resync {link} {topic}` keeps its records under another name, and copies again");
    let accept = format!("`ottla link resume {link} {topic} --accept-gap` continues without what is missing");
    match kind {
        stop_kind::DELETED => format!(
            "`ottla link acknowledge {link} {topic}` keeps it, read-only; `ottla topic delete {topic}` follows the source"
        ),
        stop_kind::EXPIRED => format!("{resync}; {accept}"),
        stop_kind::COMPACTED => format!("{resync}, which must take less than delete.retention.ms; {accept}"),
        stop_kind::OLD_FORMAT => format!(
            "skip them with `ottla link alter {link} --since TIME`, or in a compacted topic write their keys again \
             and let the source compact; then {resync}"
        ),
        _ => resync,
    }
}

/// Returns the problems of a link that may go away by themselves.
pub fn passing(status: &LinkStatus) -> Vec<LinkProblem> {
    const RETRIES: &str = "the link keeps trying";
    let (report, mut problems) = (&status.report, losses(status));
    if status.link.state != LinkState::Running {
        return problems;
    }
    let age_ms = checkpoint_age_ms(status);
    if let Some(reason) = &report.problem {
        problems.push(problem(format!("it takes no checkpoints ({reason})"), RETRIES));
    } else if !report.has_listed_topics {
        problems.push(problem("it has not read the source's topics yet", RETRIES));
    } else if is_checkpoint_overdue(status) {
        let old = age_ms.map(|ms| format!("its last checkpoint is {} old", duration(Duration::from_millis(ms))));
        let remedy = open_transactions(status).map_or_else(
            || "the offsets of groups follow once all mirrors have caught up".to_owned(),
            |open| format!("{open}; `ottla txn` finds one that hangs"),
        );
        problems.push(problem(old.as_deref().unwrap_or("it has no checkpoint yet"), remedy));
    }
    problems.extend(report.outdated.iter().map(|what| problem(format!("it can't update {what}"), RETRIES)));
    let unknown = running_partitions(status).filter(|(_, one)| !one.is_current);
    let reasons = unknown.map(|(name, one)| (one.problem.as_deref().unwrap_or("no fetch has succeeded yet"), name));
    for (reason, partitions) in grouped(reasons).into_iter().take(NAMES_MAX) {
        problems.push(problem(format!("the lag of {} is unknown ({reason})", listed(&partitions)), RETRIES));
    }
    problems
}

/// Returns whether the link has no checkpoint, or should long have taken another one.
pub fn is_checkpoint_overdue(status: &LinkStatus) -> bool {
    let due_ms = OVERDUE_MS + u64::from(status.link.settings.checkpoint_interval_ms.unsigned_abs());
    checkpoint_age_ms(status).is_none_or(|age_ms| age_ms > due_ms)
}

/// Returns the age of the last checkpoint, or a longer time; `None` before the first one.
pub fn checkpoint_age_ms(status: &LinkStatus) -> Option<u64> {
    let stored = (status.link.checkpoint_ms >= 0).then(|| status.now_ms.abs_diff(status.link.checkpoint_ms));
    u64::try_from(status.report.checkpoint_age_ms).ok().into_iter().chain(stored).min()
}

/// Returns the problems of the mirrors that can't serve records which they had copied.
fn losses(status: &LinkStatus) -> Vec<LinkProblem> {
    let of = |names: Vec<Arc<str>>, text: &str, remedy: &str| {
        (!names.is_empty()).then(|| problem(format!("this cluster has {text} in {}", listed(&names)), remedy))
    };
    let lost = of(
        mirror_names(status, MirrorStatus::has_lost_records),
        "lost records of the last checkpoint",
        "the link copies them again; after a failover before that, groups may skip work",
    );
    let damaged = of(
        mirror_names(status, is_damaged),
        "damaged segments",
        "a replica in sync repairs them; without one, delete the mirror for a new copy, but only if the source \
         still has all its records",
    );
    lost.into_iter().chain(damaged).collect()
}

/// Returns whether the leader of a partition has a damaged segment.
pub fn is_damaged(of: &MirrorStatus) -> bool {
    of.partitions.iter().any(|one| one.is_damaged)
}

/// Returns the names of the mirrors for which `is_wanted` returns `true`.
pub fn mirror_names(status: &LinkStatus, is_wanted: fn(&MirrorStatus) -> bool) -> Vec<Arc<str>> {
    status.mirrors.iter().filter(|of| is_wanted(of)).map(|of| Arc::clone(&of.mirror.name)).collect()
}

/// Returns a sentence that names the partitions which wait for a transaction at the source.
pub(super) fn open_transactions(status: &LinkStatus) -> Option<String> {
    let held: Vec<_> =
        running_partitions(status).filter(|(_, one)| one.awaits_transaction).map(|(name, _)| name).collect();
    (!held.is_empty()).then(|| format!("a transaction is open at the source in {}", listed(&held)))
}

fn running_partitions(status: &LinkStatus) -> impl Iterator<Item = (String, &MirrorPartition)> {
    let running = status.mirrors.iter().filter(|one| one.mirror.stop.is_none());
    running.flat_map(|of| of.partitions.iter().map(|one| (format!("{}-{}", of.mirror.name, one.index), one)))
}

fn grouped<'k, T>(items: impl Iterator<Item = (&'k str, T)>) -> BTreeMap<&'k str, Vec<T>> {
    let mut groups = BTreeMap::<_, Vec<T>>::new();
    items.for_each(|(key, item)| groups.entry(key).or_default().push(item));
    groups
}

/// Returns the first few `names` between backticks, and the number of the others.
pub fn listed(names: &[impl AsRef<str>]) -> String {
    let first: Vec<String> = names.iter().take(NAMES_MAX).map(|name| format!("`{}`", name.as_ref())).collect();
    let more = (names.len() > NAMES_MAX).then(|| format!(" and {} more", names.len() - NAMES_MAX));
    first.join(", ") + &more.unwrap_or_default()
}
