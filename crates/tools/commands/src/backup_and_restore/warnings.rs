//! The sentences for what a backup lacks, and for what a restore may do unexpectedly. Each names the way out.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use admin::formatting::{duration, plural, size, time};
use admin::time_cut::PlannedCut;
use backup::{Lack, PlannedTopic, RestorePlan, RestoreRisk, Rewind};
use client::CutChoice;
use host::Clock;
use record::Timestamp;

use super::common::warn;
use crate::output::OutputFormat;

/// The largest number of topics or files that one sentence names.
const NAMES_MAX: usize = 10;

/// Returns the time since `then` in words.
pub fn age(then: Timestamp) -> String {
    duration(Duration::from_millis(Clock::real().now_ms().saturating_sub(then.0).max(0).unsigned_abs()))
}

/// Returns the cells `AS OF` and `AGE` for a copy that is as of `then`, which is `None` if unknown.
pub fn time_and_age(then: Option<Timestamp>) -> (String, String) {
    then.map_or_else(|| ("unknown".to_owned(), "unknown".to_owned()), |then| (time(then), age(then)))
}

/// Prints one warning that names the files in a backup's directory that are not its own, if there are any.
pub fn warn_of_foreign_files(paths: &[PathBuf], output: OutputFormat) -> io::Result<()> {
    if paths.is_empty() {
        return Ok(());
    }
    let names: Vec<String> = paths.iter().map(|path| path.display().to_string()).collect();
    warn(&format!("not part of the backup, and left untouched: {}", some_of(&names)), output)
}

/// Returns the first of `names`, and the number of the others.
pub fn some_of(names: &[String]) -> String {
    let more = if names.len() > NAMES_MAX { format!(" and {} more", names.len() - NAMES_MAX) } else { String::new() };
    format!("{}{more}", names[..names.len().min(NAMES_MAX)].join(", "))
}

/// Returns a sentence for each of `lacks`, which have the names of their topics. Topics that were left out share one,
/// and so do mirrors of the same age.
pub fn of_lacks(lacks: &[(String, Lack)]) -> Vec<String> {
    let mut sentences: Vec<(&Lack, Vec<String>)> = Vec::new();
    for (name, lack) in lacks {
        let is_shared = matches!(lack, Lack::LeftOut | Lack::HiddenTopic | Lack::HiddenGroup | Lack::StaleMirror(_));
        match sentences.iter_mut().find(|(known, _)| is_shared && *known == lack) {
            Some((_, names)) => names.push(format!("`{name}`")),
            None => sentences.push((lack, vec![format!("`{name}`")])),
        }
    }
    sentences.iter().map(|(lack, names)| of_lack(&some_of(names), lack)).collect()
}

fn of_lack(topic: &str, lack: &Lack) -> String {
    let latest = "`ottla restore --latest-offsets` takes the newer ones, with which groups may skip work";
    match lack {
        Lack::Failed(reason) => format!("the backup has no copy of {topic}, which could not be read: {reason}"),
        Lack::LeftOut => format!("the backup has no copy of {topic}: left out by the runs, or pruned"),
        Lack::Hidden => "the backup may lack topics and groups, and can't know: its user may not list those that \
                         ACLs hide. That needs Describe and DescribeConfigs on the cluster, and Ottla or \
                         Apache Kafka 4.1"
            .to_owned(),
        Lack::HiddenTopic => format!("the backup has no copy of {topic}, which ACLs hide from its user"),
        Lack::HiddenGroup => {
            format!("the backup has no new offsets or configs of group {topic}, which ACLs hide from its user")
        }
        Lack::Stale { time: then, reason } => {
            let reason = reason.as_deref().unwrap_or("later runs have left it out");
            format!(
                "{topic} is older than the rest of the backup, as of {} ({} ago): {reason}",
                time(*then),
                age(*then)
            )
        }
        Lack::StaleMirror(Some(then)) => format!(
            "the backup has {topic} only as of {} ({} ago), because the link was behind its source; `ottla link \
             status` shows why",
            time(*then),
            age(*then)
        ),
        Lack::StaleMirror(None) => format!(
            "the age of {topic} is unknown, because the link had no checkpoint or the run could not read it; see \
             `ottla link status`"
        ),
        Lack::BehindTransaction(offsets) => {
            format!("{topic} lacks up to {} behind a transaction that was open", plural(*offsets, "record"))
        }
        Lack::OlderOffsets(Some(then)) => {
            format!("the offsets of groups in {topic} are as of {}; {latest}", time(*then))
        }
        Lack::OlderOffsets(None) => format!("groups begin at the start of {topic}; {latest}"),
        Lack::Missed => format!("{topic} lacks records that were deleted before a run had copied them, or were pruned"),
        Lack::Tombstones => {
            format!("{topic} may lack tombstones, so deleted keys may return; another run of `ottla backup` fixes that")
        }
        Lack::Schemas => format!("records may lack their schemas, because {topic} was not copied with them"),
        Lack::Empty { other, records } => {
            let records = plural(*records, "record");
            format!("{topic} is empty, but its earlier copy has {records}; `ottla restore --topic {other}` brings them")
        }
    }
}

/// Returns all warnings of `plan`.
pub fn of_plan(plan: &RestorePlan) -> Vec<String> {
    let mut warnings = Vec::from_iter(plan.rewind.as_ref().and_then(of_rewind));
    let lacks = plan.topics.iter().flat_map(|of| of.lacks.iter().map(|lack| (of.target.name.clone(), lack.clone())));
    warnings.extend(of_lacks(&lacks.collect::<Vec<_>>()));
    for topic in &plan.topics {
        let (PlannedTopic { copy, replicas, risks, .. }, name) = (topic, &topic.target.name);
        warnings.extend(risks.iter().map(|risk| of_risk(topic, risk)));
        warnings.extend(cut_of(plan, topic).and_then(|cut| cut.note(name)));
        if *replicas < copy.replication_factor {
            warnings.push(format!("`{name}` gets a replication factor of {replicas}, not {}", copy.replication_factor));
        }
    }
    warnings.extend(of_unknown_growth(&plan.topics));
    warnings.extend(of_lacks(&plan.lacks));
    warnings.extend(plan.existing.iter().map(|name| format!("`{name}` is left out, because it exists")));
    let deleted = |label| format!("`{label}` is left out, because it had been deleted; --topic {label} restores it");
    warnings.extend(plan.deleted.iter().map(deleted));
    let unfinished = |name| format!("`{name}` belongs to another restore that is unfinished, and serves no clients");
    warnings.extend(plan.other_unfinished.iter().map(unfinished));
    warnings
}

/// Returns the cut of `topic` at the time of `plan`; `None` if the topic has no later records.
pub fn cut_of(plan: &RestorePlan, topic: &PlannedTopic) -> Option<PlannedCut> {
    let choice = plan.rewind.as_ref()?.choice;
    let counts = topic.cut_counts?;
    Some(PlannedCut { choice, counts: (choice != Some(CutChoice::Early)).then_some(counts) })
}

/// Returns one sentence for all `topics` that keep fewer than three replicas, although they may have been growing.
fn of_unknown_growth(topics: &[PlannedTopic]) -> Option<String> {
    let concerned = topics.iter().filter(|topic| topic.may_lack_growth);
    let names: Vec<String> = concerned.map(|topic| format!("`{}`", topic.target.name)).collect();
    if names.is_empty() {
        return None;
    }
    Some(format!(
        "the backup doesn't say whether somebody chose fewer than three replicas for {}, so none are added as brokers \
         join; with three brokers, use --replication-factor 3, or run `ottla topic replicas 3 TOPIC` afterwards",
        some_of(&names)
    ))
}

fn of_rewind(rewind: &Rewind) -> Option<String> {
    (!rewind.is_run_before).then(|| {
        format!(
            "the backup has no run before {}: groups begin at the start of the logs, and configs, users and ACLs are \
             those of {}",
            time(rewind.until),
            time(rewind.state.time)
        )
    })
}

fn of_risk(topic: &PlannedTopic, risk: &RestoreRisk) -> String {
    let (name, label) = (&topic.target.name, topic.copy.label());
    match risk {
        RestoreRisk::TooOld(bytes) if *bytes >= topic.bytes => {
            format!("retention will empty `{name}` at once; --config retention.ms=-1 keeps the records")
        }
        RestoreRisk::TooOld(bytes) => {
            let size = size(*bytes);
            format!("`{name}` has {size} of records older than its retention; --config retention.ms=-1 keeps them")
        }
        RestoreRisk::TooLarge(bytes) => {
            let size = size(*bytes);
            format!("`{name}` has {size} of records more than its retention; --config retention.bytes=-1 keeps them")
        }
        RestoreRisk::Compaction => format!(
            "compaction will remove the records of `{name}` from the time when it wasn't compacted; --config \
             cleanup.policy=delete --config retention.ms=-1 keeps them"
        ),
        RestoreRisk::ExpiredKeys => {
            format!("deleted keys may return in the compacted topic `{name}`; without --with-expired they don't")
        }
        RestoreRisk::ReplacedKeys => format!(
            "keys that were deleted after {} return in `{name}`; --topic {} restores the latest copy",
            time(topic.copy.as_of().unwrap_or(topic.copy.time)),
            topic.copy.name
        ),
        RestoreRisk::LatestOffsets => {
            format!("groups of `{name}` may skip work whose output is lost; without --latest-offsets they don't")
        }
        RestoreRisk::LaterCopy => {
            format!("`{name}` may lack records: copy `{label}` was begun later, after a compaction or a loss")
        }
        RestoreRisk::CompactedSince => format!(
            "`{name}` may lack keys from after the last run before the time, because a compaction has removed them \
             before they were copied; an earlier --until gives the whole state of that run"
        ),
        RestoreRisk::SplitTransaction => format!(
            "`{name}` may get a part of a transaction that was open at the time, because the backup doesn't know when \
             it was committed; --until with the time of a run from `ottla backup list` gives what that run has read"
        ),
        RestoreRisk::TransactionAtEnd => format!(
            "`{name}` may get a part of a transaction, because the backup has not read all partitions at one \
             moment; --until with a time before the oldest copy and its open transactions gives only whole ones"
        ),
        RestoreRisk::AllExpired(records) => format!(
            "`{name}` gets no records, because the cluster had deleted them; --with-expired brings the copy's {}",
            plural(*records, "record")
        ),
        RestoreRisk::InPlaceOfEmpty(empty) => {
            format!("`{name}` comes from copy `{label}`, because the newer one is empty; --topic {empty} restores that")
        }
    }
}
