//! One run of a backup: reads the state of the cluster, copies the new records, and replaces the manifest.
//!
//! A topic that can't be read keeps its earlier copy, and the run goes on. An error of the disk ends the run.

mod cluster_state;
mod continuation;
mod file_writer;
mod groups;
mod options;
mod partition;
mod source;
mod warning;

use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use client::{Admin, IdentifiedPartition, TopicPartition};
use host::{Clock, Disk};
use record::{Offset, PartitionIndex, Timestamp};

use crate::directory::BackupDir;
use crate::error::BackupError;
use crate::manifest::{CopyState, Manifest, TopicCopy};
use crate::progress::Progress;
use crate::transfers::run_all;
use continuation::{Restart, tombstone_retention_ms};
pub use options::CopyOptions;
use partition::{CopiedPartition, PartitionJob, RunContext};
use source::{Source, SourceTopic};
pub use warning::CopyWarning;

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
}

/// The records that a run has added to the copy of one topic.
#[derive(Debug)]
pub struct CopiedTopic {
    /// The name of the topic.
    pub name: String,
    /// The number of records that were copied.
    pub records: u64,
    /// The size of the batches that were copied, in bytes.
    pub bytes: u64,
    /// `true` if a partition was copied from its start although the backup had it.
    pub is_copied_anew: bool,
}

/// Adds what is new in the cluster to the backup in `path`, or begins a backup there.
///
/// # Errors
/// The directory or the cluster can't be used. The backup is then unchanged, unless the disk failed while the manifest
/// was replaced.
pub async fn copy(
    admin: &Admin,
    disk: &Disk,
    path: &Path,
    options: &CopyOptions,
    progress: &Progress,
) -> Result<CopyReport, BackupError> {
    // Locks before the end offsets are read. If another run finished in between, they would look like a truncation.
    let opened = match BackupDir::open(disk, path, false) {
        Err(BackupError::NoBackup(_)) => None,
        opened => Some(opened?),
    };
    let cluster_id = admin.describe_cluster().await?.id;
    let earlier = opened.as_ref().map(|(_, manifest)| manifest);
    if let Some(earlier) = earlier.filter(|earlier| earlier.cluster_id != cluster_id) {
        return Err(BackupError::OtherCluster { backup: earlier.cluster_id.clone(), cluster: cluster_id });
    }
    let clock = Clock::real();
    let time = Timestamp(clock.now_ms());
    let source = Source::read(admin, earlier.unwrap_or(&Manifest::default()), options).await?;
    let (dir, earlier) = opened.map_or_else(|| BackupDir::create(disk, path, &cluster_id), Ok)?;
    dir.remove_unused_files(&earlier)?;
    let (admin, progress, number) = (admin.clone(), progress.clone(), earlier.run + 1);
    let run = Arc::new(RunContext { admin, dir: Arc::new(dir), clock, progress, number });
    let mut jobs = Vec::new();
    for topic in &source.topics {
        let continued = continued(&earlier, topic).map(|index| &earlier.topics[index]).filter(|_| !options.anew);
        continued.into_iter().try_for_each(|copy| run.dir.check_sizes(copy))?;
        jobs.extend(partition_jobs(&run, topic, continued));
    }
    let results = run_all(&run.admin, jobs, PartitionJob::run).await.inspect_err(|_| {
        // The files of a failed run must not keep a disk full. The next run removes those that stay.
        let _ = run.dir.remove_unused_files(&earlier);
    })?;
    let report = merge(Manifest { run: number, time, ..earlier }, source, results, options.anew);
    run.dir.commit(&report.manifest)?;
    Ok(report)
}

/// Returns the index in `manifest.topics` of the copy that a run continues for `topic`; `None` for a new topic.
fn continued(manifest: &Manifest, topic: &SourceTopic) -> Option<usize> {
    manifest.topics.iter().position(|copy| copy.id == topic.id && copy.state != CopyState::Replaced)
}

fn partition_jobs(run: &Arc<RunContext>, topic: &SourceTopic, earlier: Option<&TopicCopy>) -> Vec<PartitionJob> {
    let now = tombstone_retention_ms(|key| topic.config(key));
    let before = earlier.and_then(|copy| tombstone_retention_ms(|key| copy.config(key)));
    let job = |(index, bounds): (usize, &Range<Offset>)| {
        let name = TopicPartition { topic: topic.name.clone(), partition: PartitionIndex(index as i32) };
        let earlier = earlier.and_then(|copy| Some((copy.partitions.get(index)?.clone(), copy.time)));
        let from = earlier.as_ref().map_or(bounds.start, |(copy, _)| copy.end.clamp(bounds.start, bounds.end));
        run.progress.expect(from.0.abs_diff(bounds.end.0));
        PartitionJob {
            run: Arc::clone(run),
            partition: IdentifiedPartition { name, topic_id: topic.id },
            bounds: bounds.clone(),
            earlier,
            tombstone_retention_ms: now.into_iter().chain(before).min(),
        }
    };
    topic.bounds.iter().enumerate().map(job).collect()
}

/// Returns the report with the new manifest. `manifest` has the earlier copies, and the number and time of this run.
/// `results` has one entry for each partition of the topics in `source`, in order.
fn merge(
    mut manifest: Manifest,
    source: Source,
    results: Vec<Result<CopiedPartition, BackupError>>,
    anew: bool,
) -> CopyReport {
    let Source { topics, topic_ids, cluster, mut warnings, failures } = source;
    manifest.cluster = cluster;
    for copy in manifest.topics.iter_mut().filter(|copy| copy.state == CopyState::Current) {
        if !topic_ids.contains(&copy.id) {
            copy.state = CopyState::Deleted;
            warnings.push(CopyWarning::Deleted { label: copy.label() });
        }
    }
    let mut report = CopyReport { manifest, topics: Vec::new(), warnings, failures };
    let mut results = results.into_iter();
    for topic in topics {
        let of_topic: Vec<_> = results.by_ref().take(topic.bounds.len()).collect();
        match of_topic.into_iter().collect() {
            Ok(partitions) => add_topic(&mut report, topic, partitions, anew),
            Err(error) => report.failures.push((topic.name, error)),
        }
    }
    report.manifest.topics.sort_by(|a, b| (&a.name, a.first_run).cmp(&(&b.name, b.first_run)));
    report
}

/// Replaces the earlier copy of `topic` in the manifest by the new copy. After a truncation, or with `anew`, the
/// earlier copy stays in the state [`CopyState::Replaced`].
fn add_topic(report: &mut CopyReport, topic: SourceTopic, partitions: Vec<CopiedPartition>, anew: bool) {
    let CopyReport { manifest, topics, warnings, .. } = report;
    let earlier = continued(manifest, &topic).map(|index| manifest.topics.swap_remove(index));
    let has_fewer_partitions = earlier.as_ref().is_some_and(|earlier| earlier.partitions.len() > partitions.len());
    let is_truncated = has_fewer_partitions || partitions.iter().any(|one| one.restart == Some(Restart::Truncated));
    let is_copied_anew = anew || is_truncated || partitions.iter().any(|one| one.restart.is_some());
    topics.push(CopiedTopic {
        name: topic.name.clone(),
        records: partitions.iter().map(|one| one.records).sum(),
        bytes: partitions.iter().map(|one| one.bytes).sum(),
        is_copied_anew: is_copied_anew && earlier.is_some(),
    });
    let mut copy = TopicCopy {
        state: CopyState::Current,
        first_run: earlier.as_ref().filter(|_| !is_copied_anew).map_or(manifest.run, |earlier| earlier.first_run),
        time: manifest.time,
        partitions: Vec::new(),
        offsets: topic.offsets.or_else(|| earlier.as_ref().map(|earlier| earlier.offsets.clone())).unwrap_or_default(),
        name: topic.name,
        id: topic.id,
        replication_factor: topic.replication_factor,
        configs: topic.configs,
        defaults: topic.defaults,
    };
    for partition in partitions {
        copy.partitions.push(partition.copy);
        warnings.extend(partition.warnings);
    }
    // A group may have an offset in a partition that was added after the topics were listed.
    copy.offsets.retain(|of_group| (of_group.partition.0 as usize) < copy.partitions.len());
    if let Some(earlier) = earlier.filter(|_| anew || is_truncated) {
        warnings.extend(is_truncated.then(|| CopyWarning::Truncated { label: earlier.label() }));
        manifest.topics.push(TopicCopy { state: CopyState::Replaced, ..earlier });
    }
    manifest.topics.push(copy);
}
