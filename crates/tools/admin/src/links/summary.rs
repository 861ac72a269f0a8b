//! [`LinkSummary`]: the figures of a link, for people and for JSON. A figure that is unknown is `None`, never zero.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use client::links::{LinkState, LinkStatus, MirrorPartition, MirrorStatus, SourceGap};
use schemars::JsonSchema;
use serde::Serialize;

use super::problems::{self, LinkProblem, is_damaged, listed, mirror_names};

/// A link to another cluster.
#[derive(Debug, Serialize, JsonSchema)]
pub struct LinkSummary {
    /// The name of the link.
    pub link: String,
    /// One of `running`, `paused`, `promoting`, `failing-over`, `promoted` and `failed-over`.
    pub state: &'static str,
    /// The name of the source's profile on the brokers.
    pub source: String,
    /// The id of the source cluster.
    pub source_cluster: String,
    /// The node that takes the checkpoints.
    pub coordinator: i32,
    /// The patterns of the copied topics.
    pub topics: Vec<String>,
    /// The patterns of the topics that are left out.
    pub exclude: Vec<String>,
    /// The patterns of the groups whose offsets are copied.
    pub groups: Vec<String>,
    /// `true` if the link copies ACLs.
    pub acls: bool,
    /// `true` if the link copies the schema registry's topic.
    pub schemas: bool,
    /// The bytes per second that each broker fetches at most; null for no limit.
    pub rate: Option<i64>,
    /// The number of offsets by which the source is ahead; null if unknown.
    pub lag_records: Option<u64>,
    /// The longest time for which a record may have waited for its copy; null if unknown.
    pub lag_ms: Option<u64>,
    /// The age of the group offsets from the source; null before the first checkpoint.
    pub checkpoint_age_ms: Option<u64>,
    /// The time since the last moment of which all mirrors have all records; null if no such moment is known.
    pub complete_age_ms: Option<u64>,
    /// The number of offsets that the mirrors lacked at their last complete fetch; null if unknown.
    pub missing_records: Option<u64>,
    /// The number of offsets that the source has beyond the ends of a link that has ended; null if unknown.
    pub uncopied_records: Option<u64>,
    /// The mirrors, sorted by name.
    pub mirrors: Vec<MirrorSummary>,
    /// Everything that is wrong.
    pub problems: Vec<LinkProblem>,
    /// A sentence for each thing that the link leaves as it is, or waits for.
    pub notes: Vec<String>,
}

/// A topic that a link fills, or has filled.
#[derive(Debug, Serialize, JsonSchema)]
pub struct MirrorSummary {
    /// The name of the topic.
    pub topic: String,
    /// One of `copying`, `unknown`, `stopped`, `paused`, `ending` and `writable`.
    pub state: &'static str,
    /// The number of partitions.
    pub partitions: usize,
    /// The number of offsets by which the source is ahead; null if unknown.
    pub lag_records: Option<u64>,
    /// The longest time for which a record may have waited for its copy; null if unknown.
    pub lag_ms: Option<u64>,
    /// The kind of accident that has stopped the mirror, such as `diverged`.
    pub stopped: Option<String>,
    /// The reason why the mirror copies nothing.
    pub reason: Option<String>,
    /// The end of each partition at the promotion or failover, null if unknown; empty before.
    pub ends: Vec<Option<u64>>,
}

impl LinkSummary {
    /// Sums up `status`.
    pub fn of(status: &LinkStatus) -> LinkSummary {
        let LinkStatus { link, report, .. } = status;
        let mirrors: Vec<_> = status.mirrors.iter().map(|mirror| MirrorSummary::of(mirror, link.state)).collect();
        // The source may have topics that the link hasn't seen.
        let knows_topics = report.has_listed_topics && (report.problem.is_none() || !mirrors.is_empty());
        let has_mirrors = !mirrors.is_empty() && status.deleted_mirrors.is_empty();
        let following = || mirrors.iter().zip(&status.mirrors).filter(|(_, of)| !of.mirror.is_acknowledged());
        let texts = |patterns: &[Arc<str>]| patterns.iter().map(ToString::to_string).collect();
        LinkSummary {
            link: link.name.to_string(),
            state: link.state.name(),
            source: link.settings.profile.to_string(),
            source_cluster: link.source_cluster.to_string(),
            coordinator: status.coordinator.0,
            topics: texts(&link.settings.topics),
            exclude: texts(&link.settings.excluded_topics),
            groups: texts(&link.settings.groups),
            acls: link.settings.copies_acls,
            schemas: link.settings.copies_schemas,
            rate: Some(link.settings.rate).filter(|rate| *rate > 0),
            lag_records: sum(following().map(|(one, _)| one.lag_records)).filter(|_| knows_topics),
            lag_ms: max(following().map(|(one, _)| one.lag_ms)).filter(|_| knows_topics),
            checkpoint_age_ms: problems::checkpoint_age_ms(status),
            // Only a checkpoint shows that the source had no further topics and partitions.
            complete_age_ms: max(status
                .following()
                .map(|one| complete_age_ms(status, one))
                .chain([problems::checkpoint_age_ms(status)]))
            .filter(|_| has_mirrors),
            missing_records: sum(status.following().map(missing_records)).filter(|_| has_mirrors),
            uncopied_records: report.uncopied_records.try_into().ok(),
            mirrors,
            problems: problems::all(status),
            notes: notes(status),
        }
    }
}

impl MirrorSummary {
    fn of(MirrorStatus { mirror, partitions }: &MirrorStatus, link: LinkState) -> MirrorSummary {
        // A leader may not know of a pause or stop yet.
        let is_running = link == LinkState::Running && mirror.stop.is_none();
        let lag_records = sum(partitions.iter().map(MirrorPartition::lag_records)).filter(|_| is_running);
        let problem = partitions.iter().find_map(|one| one.problem.as_ref()).filter(|_| is_running);
        MirrorSummary {
            topic: mirror.name.to_string(),
            state: match link {
                LinkState::Promoted | LinkState::FailedOver => "writable",
                LinkState::Promoting | LinkState::FailingOver => "ending",
                _ if mirror.stop.is_some() => "stopped",
                LinkState::Paused => "paused",
                LinkState::Running => lag_records.map_or("unknown", |_| "copying"),
            },
            partitions: partitions.len(),
            lag_records,
            lag_ms: max(partitions.iter().map(MirrorPartition::lag_ms)).filter(|_| is_running),
            stopped: mirror.stop.as_ref().map(|stop| stop.kind.to_string()),
            reason: mirror.stop.as_ref().map(|stop| &stop.reason).or(problem).map(ToString::to_string),
            ends: mirror.ends.iter().map(|end| end.0.try_into().ok()).collect(),
        }
    }
}

/// Returns the time since `of` had all records. A leader that has restarted doesn't know it, but a checkpoint shows it.
pub fn complete_age_ms(status: &LinkStatus, of: &MirrorStatus) -> Option<u64> {
    if is_unchecked(of) || is_damaged(of) {
        return None;
    }
    let is_in_checkpoint = of.mirror.stop.is_none() && status.link.checkpoint_ms >= of.mirror.running_since_ms;
    let checkpoint = problems::checkpoint_age_ms(status).filter(|_| is_in_checkpoint);
    max(of.partitions.iter().map(|one| u64::try_from(one.complete_age_ms).ok().into_iter().chain(checkpoint).min()))
}

/// Returns whether a partition has no leader that could show a loss, or had none when the link ended.
pub fn is_unchecked(of: &MirrorStatus) -> bool {
    end_offsets(of).any(|end| end.is_none())
}

/// Returns the offset up to which the link has filled each partition; `None` if unknown.
fn end_offsets(MirrorStatus { mirror, partitions }: &MirrorStatus) -> impl Iterator<Item = Option<u64>> {
    partitions.iter().enumerate().map(|(index, one)| mirror.ends.get(index).unwrap_or(&one.end).0.try_into().ok())
}

fn missing_records(of: &MirrorStatus) -> Option<u64> {
    let missing =
        |(one, end): (&MirrorPartition, Option<u64>)| Some(u64::try_from(one.source_end.0).ok()?.saturating_sub(end?));
    sum(of.partitions.iter().zip(end_offsets(of)).map(missing)).filter(|_| of.mirror.stop.is_none())
}

fn notes(status: &LinkStatus) -> Vec<String> {
    let report = &status.report;
    let is_unwatched = status.link.state.has_ended() && report.uncopied_records < 0;
    let notes = [
        (report.has_listed_topics && status.mirrors.is_empty() && report.skipped.is_empty())
            .then(|| "no topic that the link may describe matches its patterns".to_owned()),
        named("these groups have consumed in this cluster, and keep their own offsets", &report.local_groups),
        named("these groups skip records that `--since` has left out", &report.skipping_groups),
        named("these groups repeat records here that they have finished at the source", &report.trailing_groups),
        named(
            "these share groups lack their dead-letter topic, or may have other configs than at the source",
            &report.differing_share_groups,
        ),
        named("these share groups keep offsets that the source lacks or has deleted", &report.leftover_share_groups),
        named(
            "these share groups have no stored start, and without `ottla group reset` read from the beginning",
            &report.unstarted_share_groups,
        ),
        problems::conflicting_groups(status).filter(|_| status.link.state.has_ended()).map(|problem| problem.text),
        named(
            "these share groups may get records again that they have finished beyond their stored start offsets",
            &report.repeating_groups,
        ),
        named(
            "the source has deleted these topics, and they stay here until you delete them",
            &mirror_names(status, |of| of.mirror.is_acknowledged()),
        ),
        named("these mirrors were deleted here since the last checkpoint", &status.deleted_mirrors),
        named(
            "these topics had no leader when the link ended, and may have lost records",
            &mirror_names(status, is_unchecked),
        )
        .filter(|_| status.link.state.has_ended()),
        named("these users have ACLs for mirrors that the source lacks or has revoked", &report.local_principals),
        (status.link.state.is_mirroring() && !status.link.settings.copies_schemas && has_schemas(status))
            .then(|| format!("the registry stays read-only until you delete the mirror `{}`", status.schema_topic)),
        named("these configs of the source are not copied", &report.ignored_configs),
        problems::open_transactions(status),
        (!status.link.state.is_mirroring()).then(|| uncopied_parts(status)),
        status.link.state.has_ended().then(|| "the source is not fenced, so it still takes writes".to_owned()),
        is_unwatched.then(|| {
            format!(
                "it is unknown whether the source has more records ({})",
                report.problem.as_deref().unwrap_or("no response yet")
            )
        }),
    ];
    let uncopied = uncopied_offsets(status).into_iter().filter(|_| report.uncopied_records > 0);
    let first = lacking_records(status).into_iter().chain(withheld(status)).chain(uncopied);
    let hidden = super::hidden::results(status);
    first.chain(hidden.items().iter().map(ToString::to_string)).chain(notes.into_iter().flatten()).collect()
}

/// Returns a sentence for each topic of which the source has further records, with the offsets at which these begin.
/// While the source is away, any mirror that ran to the end may lack some. Nothing shows them once the link is deleted.
pub fn uncopied_offsets(LinkStatus { link, report, mirrors, .. }: &LinkStatus) -> Vec<String> {
    let mut places = BTreeMap::<&str, Vec<String>>::new();
    for start in &report.uncopied_starts {
        places
            .entry(&start.topic)
            .or_default()
            .push(format!("offset {} of partition {}", start.offset, start.partition));
    }
    let is_unknown = link.state.has_ended() && report.uncopied_records < 0;
    for of in mirrors.iter().filter(|of| is_unknown && of.mirror.stop.is_none()) {
        let place = |(index, end): (usize, Option<u64>)| match end {
            Some(end) => format!("offset {end} of partition {index}"),
            None => format!("an unknown offset of partition {index}"),
        };
        places.insert(&of.mirror.name, end_offsets(of).enumerate().map(place).collect());
    }
    let sentence = |(topic, places): (&str, Vec<String>)| {
        format!("at the source, the records of `{topic}` that were not copied begin at {}", places.join(", "))
    };
    places.into_iter().map(sentence).collect()
}

/// Returns sentences with the topics that the patterns match in vain, and with the ACLs that were narrowed. They have
/// all names, because nothing else shows them.
pub fn withheld(status: &LinkStatus) -> Vec<String> {
    let mut topics = BTreeMap::<&str, BTreeSet<String>>::new();
    for note in &status.report.left_out {
        topics.entry(&note.text).or_default().insert(format!("`{}`", note.topic));
    }
    let left_out = topics
        .into_iter()
        .map(|(kind, names)| format!("the link leaves out {kind}: {}", Vec::from_iter(names).join(", ")));
    let patterns = status.link.narrowed_acls.iter().map(|acl| match &*acl.prefix {
        "" => format!("`*` for `{}`", acl.principal),
        prefix => format!("the prefix `{prefix}` for `{}`", acl.principal),
    });
    let narrowed = Some(Vec::from_iter(patterns)).filter(|all| !all.is_empty()).map(|all| {
        format!(
            "these allow ACLs were narrowed to the mirrors, and cover other or new topics only after \
             `ottla acl add`: {}",
            all.join(", ")
        )
    });
    left_out.chain(narrowed).collect()
}

/// Returns a sentence for each kind of records that running mirrors may lack for good.
pub fn lacking_records(status: &LinkStatus) -> Vec<String> {
    const GAPS: &str = "the source has lost records before their copy, unless it has compacted them; there are gaps \
                        here, and maybe elsewhere in these partitions";
    let places: Vec<_> = status.mirrors.iter().flat_map(gap_places).collect();
    let mut shorter = mirror_names(status, |of| of.mirror.is_shorter);
    shorter.sort_unstable();
    let notes = [named(GAPS, &places), named("these mirrors lack the oldest records of the source", &shorter)];
    notes.into_iter().flatten().collect()
}

/// Returns the places of the gaps that the start of a mirror may not have passed yet.
fn gap_places(MirrorStatus { mirror, partitions }: &MirrorStatus) -> Vec<Arc<str>> {
    let is_passed =
        |gap: &SourceGap| partitions.get(gap.index.0 as usize).is_some_and(|one| one.start >= gap.covered_end);
    mirror.gaps.iter().filter(|gap| !is_passed(gap)).map(|gap| gap.place(&mirror.name)).collect()
}

fn named(text: &str, names: &[Arc<str>]) -> Option<String> {
    (!names.is_empty()).then(|| format!("{text}: {}", listed(names)))
}

/// Returns a sentence with the parts of the source that clients may miss after a promotion or failover.
pub fn uncopied_parts(status: &LinkStatus) -> String {
    let (settings, topic) = (&status.link.settings, &status.schema_topic);
    let mut parts = vec!["users".to_owned(), "quotas".to_owned(), "configs of consumer groups".to_owned()];
    parts.extend((!status.report.knows_share_configs).then(|| "maybe those of share groups".to_owned()));
    parts.extend((!settings.copies_acls).then(|| "ACLs".to_owned()));
    parts.extend(settings.groups.is_empty().then(|| "group offsets".to_owned()));
    if !has_schemas(status) {
        parts.push(format!("schemas (no mirror of `{topic}`; see `ottla schema import`)"));
    }
    format!("not copied: {}", parts.join(", "))
}

/// Returns whether the link has a mirror of the schema registry's topic.
pub fn has_schemas(status: &LinkStatus) -> bool {
    status.mirrors.iter().any(|one| one.mirror.name == status.schema_topic)
}

fn sum(mut figures: impl Iterator<Item = Option<u64>>) -> Option<u64> {
    figures.try_fold(0_u64, |sum, figure| Some(sum.saturating_add(figure?)))
}

fn max(mut figures: impl Iterator<Item = Option<u64>>) -> Option<u64> {
    figures.try_fold(0, |max, figure| Some(figure?.max(max)))
}
