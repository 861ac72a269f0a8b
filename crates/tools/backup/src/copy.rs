//! One run of a backup: reads the state of the cluster, copies the new records, and replaces the manifest.
//!
//! A topic that can't be read keeps its earlier copy, and the run continues. An error of the disk ends the run.

mod cluster_state;
mod continuation;
mod file_writer;
mod late_commits;
mod merge;
mod offsets;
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

use crate::cluster_reads::is_rolled_back;
use crate::completion;
use crate::cut::decisions::deletes_only_processed;
use crate::cut::lost_logs;
use crate::error::BackupError;
use crate::manifest::{Manifest, TopicCopy};
use crate::progress::Progress;
use crate::repository::Repository;
use crate::transfers::run_all;
use continuation::tombstone_retention_ms;
pub use merge::{CopiedTopic, CopyReport};
use merge::{continued, merge};
pub use options::CopyOptions;
use partition::{PartitionJob, RunContext};
pub(crate) use source::TRANSACTION_TIMEOUT;
use source::{Source, SourceTopic};
pub use warning::CopyWarning;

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
    let opened = match Repository::open(disk, path, false) {
        Err(BackupError::NoBackup(_)) => None,
        opened => Some(opened?),
    };
    let cluster_id = admin.describe_cluster().await?.id;
    let earlier = opened.as_ref().map(|(_, manifest)| manifest);
    if let Some(earlier) = earlier.filter(|earlier| earlier.cluster_id != cluster_id) {
        return Err(BackupError::OtherCluster { backup: earlier.cluster_id.clone(), cluster: cluster_id });
    }
    // Topics that the metadata has lost would count as deleted, and a plain restore would leave them out.
    let names_its_topics = earlier.is_none_or(|earlier| earlier.run == 0) && !options.topics.is_empty();
    if !names_its_topics && is_rolled_back(admin).await? {
        return Err(BackupError::RolledBack);
    }
    let clock = Clock::real();
    let time = Timestamp(clock.now_ms());
    let source = Source::read(admin, earlier.unwrap_or(&Manifest::default()), options).await?;
    let (repository, earlier) = opened.map_or_else(|| Repository::create(disk, path, &cluster_id), Ok)?;
    let (admin, progress, number) = (admin.clone(), progress.clone(), repository.begin_run(&earlier)?);
    let run = Arc::new(RunContext { admin, repository: Arc::new(repository), clock, progress, number });
    let (mut jobs, continued) = (Vec::new(), continued(&earlier));
    for topic in &source.topics {
        let continued = continued.get(&topic.id).map(|index| &earlier.topics[*index]).filter(|_| !options.anew);
        continued.into_iter().try_for_each(|copy| run.repository.check_sizes(copy))?;
        jobs.extend(partition_jobs(&run, topic, continued));
    }
    if jobs.iter().any(PartitionJob::finds_all_expired) {
        // The only replicas of a broker that doesn't respond can't be copied either.
        let lost = lost_logs::read(&run.admin, Default::default()).await?;
        jobs.iter_mut().for_each(|job| {
            job.is_log_lost = job.finds_all_expired() && lost.contains(&(job.partition.name.clone(), job.bounds.start))
        });
    }
    let mut results = run_all(&run.admin, jobs, PartitionJob::run).await;
    if earlier.run > 0 {
        results = results.and_then(|results| run.repository.write_run(&earlier).map(|()| results));
    }
    let results = results.inspect_err(|_| {
        // The files of a failed run must not keep a disk full. The next run removes those that stay.
        let _ = run.repository.abandon_run(&earlier);
    })?;
    let mut report = merge(&earlier, number, time, source, results, options);
    run.repository.commit(&report.manifest)?;
    report.foreign_files = run.repository.foreign_files(&report.manifest)?;
    if let Some(time) = report.complete_as_of {
        report.warnings.extend(completion::report(&run.admin, time).await.err().map(CopyWarning::NotReported));
    }
    Ok(report)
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
            early_mark: topic.early_marks.get(index).copied().unwrap_or_default(),
            earlier,
            is_log_lost: false,
            deletes_only_processed: deletes_only_processed(&topic.name, |key| topic.config(key)),
            tombstone_retention_ms: now.into_iter().chain(before).min(),
        }
    };
    topic.bounds.iter().enumerate().map(job).collect()
}
