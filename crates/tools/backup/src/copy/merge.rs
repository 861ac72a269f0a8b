//! Decides what a backup contains after a run: which copies continue, which stay beside them, and what is missing.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::PathBuf;

use record::{Offset, Timestamp, TopicId};

use super::continuation::Restart;
use super::offsets::{self, ReadTopic};
use super::options::CopyOptions;
use super::partition::CopiedPartition;
use super::source::{Source, SourceTopic};
use super::warning::CopyWarning;
use crate::error::BackupError;
use crate::manifest::{CopyState, FailedTopic, Manifest, PartitionCopy, TopicCopy, has_policy};
use crate::part::Part;

/// The result of a run of a backup.
#[derive(Debug)]
pub struct CopyReport {
    /// The content of the backup after the run.
    pub manifest: Manifest,
    /// The topics that the run has read.
    pub topics: Vec<CopiedTopic>,
    /// The facts that the operator should know, such as records that the backup lacks.
    pub warnings: Vec<CopyWarning>,
    /// The topics that could not be read, with the reasons. Their earlier copies are unchanged.
    pub failures: Vec<(String, BackupError)>,
    /// The time up to which this run has made the backup a consistent cut of the whole cluster; `None` if it hasn't.
    pub complete_as_of: Option<Timestamp>,
    /// The files and directories in the backup's directory that are not its own, and stay.
    pub foreign_files: Vec<PathBuf>,
}

/// The records that a run has added to the copy of one topic.
#[derive(Debug)]
pub struct CopiedTopic {
    pub name: String,
    /// The number of records that were copied.
    pub records: u64,
    /// The size of the batches that were copied, in bytes.
    pub bytes: u64,
    /// `true` if a partition was copied from its start although the backup had it.
    pub is_recopied: bool,
}

/// Returns the indexes in `manifest.topics` of the copies that a run continues, by the ids of their topics.
pub fn continued(manifest: &Manifest) -> HashMap<TopicId, usize> {
    let copies = manifest.topics.iter().enumerate().rev();
    copies.filter(|(_, copy)| copy.state != CopyState::Replaced).map(|(index, copy)| (copy.id, index)).collect()
}

/// Returns the report of the run that began at `time` and continues `earlier`. `results` has one entry for each
/// partition of the topics in `source`, in order.
pub fn merge(
    earlier: &Manifest,
    run: u32,
    time: Timestamp,
    source: Source,
    results: Vec<Result<CopiedPartition, BackupError>>,
    options: &CopyOptions,
) -> CopyReport {
    let Source { topics, listed, high_watermarks, schema_topic, read_by, cluster, hidden, mut warnings, failures } =
        source;
    let read_by = Some(read_by);
    let mut manifest = Manifest { run, time, read_by, cluster, schema_topic, ..earlier.clone() };
    manifest.earlier_runs.extend((earlier.run > 0).then(|| earlier.latest_run()));
    for copy in manifest.topics.iter_mut().filter(|copy| copy.state == CopyState::Current) {
        if !listed.contains_key(&copy.id) {
            copy.state = CopyState::Deleted;
            warnings.push(CopyWarning::Deleted { label: copy.label() });
        }
    }
    let sees_all = hidden.is_nothing();
    manifest.has_limited_rights = !sees_all;
    manifest.names_all_hidden = !hidden.may_be_more;
    manifest.hidden_topics = hidden.topics;
    manifest.hidden_groups = hidden.groups.into_iter().collect();
    let continued = continued(&manifest);
    let mut earlier_copies: Vec<Option<TopicCopy>> = manifest.topics.drain(..).map(Some).collect();
    let (complete_as_of, foreign_files) = (None, Vec::new());
    let mut report = CopyReport { manifest, topics: Vec::new(), warnings, failures, complete_as_of, foreign_files };
    let (mut results, mut read) = (results.into_iter(), BTreeMap::new());
    for topic in topics {
        let of_topic: Vec<_> = results.by_ref().take(topic.bounds.len()).collect();
        match of_topic.into_iter().collect() {
            Ok(partitions) => {
                let (id, marks) = (topic.id, &high_watermarks[&topic.id]);
                let earlier = continued.get(&id).and_then(|index| earlier_copies[*index].take());
                read.insert(id, add_topic(&mut report, earlier, topic, partitions, marks, options.anew));
            }
            Err(error) => report.failures.push((topic.name, error)),
        }
    }
    report.manifest.topics.extend(earlier_copies.into_iter().flatten());
    report.manifest.sort_topics();
    note_missing_topics(&mut report, &listed, options);
    let failed = report.failures.iter().map(|(name, _)| name.as_str());
    let settled = offsets::settle(&mut report.manifest, earlier, &read, &high_watermarks, failed.collect());
    report.warnings.extend(settled.warning);
    let is_whole = sees_all && options.topics.is_empty() && options.has(Part::Topics) && options.has(Part::Offsets);
    report.complete_as_of = settled.consistent_as_of.filter(|_| is_whole && report.failures.is_empty());
    report
}

/// Adds the new copy of `topic` to the manifest, without offsets of groups yet. It replaces the `earlier` one. If a
/// partition was copied again, that one stays in the state [`CopyState::Replaced`].
fn add_topic(
    report: &mut CopyReport,
    earlier: Option<TopicCopy>,
    topic: SourceTopic,
    partitions: Vec<CopiedPartition>,
    high_watermarks: &[Offset],
    anew: bool,
) -> ReadTopic {
    let CopyReport { manifest, topics, warnings, .. } = report;
    let has_fewer_partitions = earlier.as_ref().is_some_and(|earlier| earlier.partitions.len() > partitions.len());
    let is_truncated = has_fewer_partitions || partitions.iter().any(|one| one.restart == Some(Restart::Truncated));
    let is_recopied = anew || is_truncated || partitions.iter().any(|one| one.restart.is_some());
    topics.push(CopiedTopic {
        name: topic.name.clone(),
        records: partitions.iter().map(|one| one.records).sum(),
        bytes: partitions.iter().map(|one| one.bytes).sum(),
        is_recopied: is_recopied && earlier.is_some(),
    });
    let extended = earlier.as_ref().filter(|_| !is_recopied);
    let is_compacted = has_policy(topic.config("cleanup.policy"), "compact");
    let mut copy = TopicCopy {
        state: CopyState::Current,
        first_run: extended.map_or(manifest.run, |earlier| earlier.first_run),
        time: manifest.time,
        partitions: Vec::new(),
        offsets: Vec::new(),
        held: None,
        was_uncompacted: (!is_compacted || extended.is_some_and(TopicCopy::has_uncompacted_records)).then_some(true),
        is_superseded: false,
        mirror: topic.mirror,
        name: topic.name,
        id: topic.id,
        replication_factor: topic.replication_factor,
        is_growing: topic.is_growing,
        configs: topic.configs,
        defaults: topic.defaults,
    };
    for (partition, &high_watermark) in partitions.into_iter().zip(high_watermarks) {
        copy.partitions.push(PartitionCopy { high_watermark, ..partition.copy });
        warnings.extend(partition.warnings);
    }
    if let Some(earlier) = earlier.filter(|_| is_recopied) {
        let (label, is_superseded) = (earlier.label(), !anew && !is_truncated);
        if is_truncated {
            warnings.push(CopyWarning::Truncated { label });
        } else if is_superseded && earlier.has_uncompacted_records() {
            warnings.push(CopyWarning::Compacted { label });
        }
        manifest.topics.push(TopicCopy { state: CopyState::Replaced, is_superseded, ..earlier });
    }
    manifest.topics.push(copy);
    ReadTopic { offsets: topic.offsets, is_truncated }
}

/// Stores in the manifest which of the cluster's topics, `listed`, have failed or were never copied.
fn note_missing_topics(report: &mut CopyReport, listed: &BTreeMap<TopicId, String>, options: &CopyOptions) {
    let (manifest, names) = (&mut report.manifest, BTreeSet::from_iter(listed.values()));
    manifest.failures.retain(|failed| !options.has_topic(&failed.name) && names.contains(&failed.name));
    let failed = |(name, error): &(String, BackupError)| FailedTopic { name: name.clone(), reason: error.to_string() };
    manifest.failures.extend(report.failures.iter().map(failed));
    manifest.failures.sort_unstable_by(|a, b| a.name.cmp(&b.name));
    let known: BTreeSet<&String> =
        manifest.current().map(|copy| &copy.name).chain(manifest.failures.iter().map(|failed| &failed.name)).collect();
    manifest.left_out = names.difference(&known).map(|name| (*name).clone()).collect();
}
