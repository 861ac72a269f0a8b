//! The manifest: everything that a backup contains except for the batches, and the list of the data files.
//!
//! The manifest has no paths. The names of data files follow from topic ids and numbers, so no manifest leads to a file
//! outside of its directory.

mod encoding;
mod file_checks;
mod json;

use std::collections::BTreeMap;
use std::ops::Range;

use client::{Acl, QuotaOwner, ScramCredential};
use record::{BatchHeader, LeaderEpoch, Offset, PartitionIndex, ReplicatedBatches, Timestamp, TopicId};

/// The content of a backup after its latest finished run.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Manifest {
    /// The id of the cluster that is copied.
    pub cluster_id: String,
    /// The number of the latest run, from 1; 0 if no run has finished yet.
    pub run: u32,
    /// The time at which the latest run began.
    pub time: Timestamp,
    /// The copies of topics, sorted by name and then from the oldest to the newest.
    pub topics: Vec<TopicCopy>,
    /// The state of the cluster that belongs to no topic.
    pub cluster: ClusterState,
    /// The time by which the latest run had read everything but the records; `None` for a run of Ottla 0.16 or earlier.
    pub read_by: Option<Timestamp>,
    /// The topics that the latest run which tried could not copy, sorted by name.
    pub failures: Vec<FailedTopic>,
    /// The names of the cluster's topics that have no copy because the options of the runs left them out.
    pub left_out: Vec<String>,
    /// `true` if ACLs hide topics or groups from the user of the latest run, or may do so.
    pub has_limited_rights: bool,
    /// `true` if that user may list all topics and groups, so that the next two fields have all hidden ones.
    pub names_all_hidden: bool,
    /// The names of the topics that the user of the latest run may list, but not describe.
    pub hidden_topics: Vec<String>,
    /// The ids of the groups that the user of the latest run may list, but not describe.
    pub hidden_groups: Vec<String>,
    /// The name of the schema registry's topic, if the cluster has that topic.
    pub schema_topic: Option<String>,
    /// `true` if only open transactions have kept the offsets of the latest run from being consistent. A later run
    /// that reaches the high watermarks of the latest run makes them so.
    pub is_cut_pending: bool,
    /// The earlier runs whose state the backup has, from the oldest to the newest.
    pub earlier_runs: Vec<EarlierRun>,
}

/// A topic that a run could not copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailedTopic {
    pub name: String,
    /// The text of the error.
    pub reason: String,
}

/// A run before the latest one. A file of its own has its manifest, without the lists of data files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EarlierRun {
    /// The number of the run.
    pub run: u32,
    /// The time at which the run began.
    pub time: Timestamp,
    /// The time by which the run had read everything but the records.
    pub read_by: Timestamp,
}

/// The number of replicas at which a topic stops growing (ADR 16).
pub(crate) const GROWN_REPLICAS: i16 = 3;

/// The copy of one topic, with its configs and the offsets of its groups.
#[derive(Clone, Debug, PartialEq)]
pub struct TopicCopy {
    pub name: String,
    /// The id of the topic in the cluster that was copied.
    pub id: TopicId,
    /// The relation of the copy to the cluster.
    pub state: CopyState,
    /// The latest run that copied a partition from its start. Later runs have only added records.
    pub first_run: u32,
    /// The start time of the latest run that read the topic. The copy has all records that were stable then.
    pub time: Timestamp,
    /// The number of replicas of each partition.
    pub replication_factor: i16,
    /// `true` if nobody had chosen the number of replicas, and the topic was still to get more as brokers joined.
    /// `None` if that is unknown, because the run or its broker was older than 0.42.0, or the broker was Kafka's.
    pub is_growing: Option<bool>,
    /// The configs that were set for the topic.
    pub configs: BTreeMap<String, String>,
    /// The configs for retention and compaction that the topic inherited from the brokers' defaults.
    pub defaults: BTreeMap<String, String>,
    /// The partitions, in the order of their numbers.
    pub partitions: Vec<PartitionCopy>,
    /// The offsets of groups in the topic. The backup has all records that the groups wrote before these commits.
    pub offsets: Vec<GroupOffset>,
    /// The age of `offsets` if they are older than the copy, and the latest offsets.
    pub held: Option<HeldOffsets>,
    /// `true` if a run has added to the copy while the topic wasn't compacted. No run writes `false` any more, because
    /// runs of 0.40 and earlier remove superseded copies that have it.
    pub was_uncompacted: Option<bool>,
    /// `true` if the copy was replaced only because a compaction had made it obsolete.
    pub is_superseded: bool,
    /// The checkpoint that the topic had before the latest run that read it; `None` if the topic was no mirror.
    pub mirror: Option<MirrorCheckpoint>,
}

/// The state of a link's mirror, whose records and offsets are older than the run that copies them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MirrorCheckpoint {
    /// The time up to which the mirror had the records and offsets of its source; `None` if unknown.
    pub time: Option<Timestamp>,
    /// `true` if the link was copying the mirror, and taking its checkpoints in time.
    pub is_fresh: bool,
}

/// The state of a copy whose groups keep older offsets than those that the run has read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HeldOffsets {
    /// The start time of the run that read [`TopicCopy::offsets`]; `None` if these are the log start offsets.
    pub time: Option<Timestamp>,
    /// The log start offset of each partition that belongs to [`TopicCopy::offsets`].
    pub starts: Vec<Offset>,
    /// The offsets that were read last. The backup may lack records that the groups wrote before these commits.
    pub latest: Vec<GroupOffset>,
}

/// The relation of a [`TopicCopy`] to the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CopyState {
    /// The cluster has the topic, and the next run continues the copy.
    Current,
    /// The cluster no longer has the topic.
    Deleted,
    /// A later copy of the same topic has taken the place of this one, for example after the cluster lost records.
    Replaced,
}

/// The copy of one partition.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PartitionCopy {
    /// The log start offset in the cluster. The files may have older records, which the cluster has removed since.
    pub start: Offset,
    /// The offset up to which the log was read, at most the last stable offset.
    pub end: Offset,
    /// The high watermark that the run has read. An open transaction keeps `end` below it.
    pub high_watermark: Offset,
    /// The offset after the last records that were deleted before their copy, or pruned; 0 if there are none.
    pub missed_end: Offset,
    /// The offsets that the cluster had given up before their copy.
    pub given_up: Vec<Range<Offset>>,
    /// The last batch that was read, which the next run looks for in the cluster; `None` without batches.
    pub last_batch: Option<LastBatch>,
    /// `true` if a compaction may have removed tombstones before they were read. The next run then copies again.
    pub may_lack_tombstones: bool,
    /// The offset from which the files have the commit markers; `None` if only runs of 0.16.0 have written them.
    pub markers_from: Option<Offset>,
    /// `true` if the latest run has copied a transaction that may have more records beyond the ends of the copies.
    pub has_late_commit: bool,
    /// The files with the committed batches, in the order of their offsets.
    pub files: Vec<DataFile>,
}

/// The header fields that distinguish a batch from another batch at the same offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LastBatch {
    /// The first offset of the batch.
    pub start: Offset,
    /// The offset after the batch.
    pub end: Offset,
    /// The epoch of the leader that appended the batch.
    pub leader_epoch: LeaderEpoch,
    /// The number of records in the batch.
    pub records: i32,
    /// The checksum in the header of the batch.
    pub crc32c: u32,
}

/// A file with whole batches of one partition, byte for byte as the cluster had them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DataFile {
    /// The run that wrote the file.
    pub run: u32,
    /// The first offset of the first batch.
    pub start: Offset,
    /// The offset after the last batch.
    pub end: Offset,
    /// The size of the file in bytes.
    pub bytes: u32,
    /// The number of records in the file.
    pub records: u32,
    /// The number of commit markers in the file. They tell when transactions were committed, and are not restored.
    pub markers: u32,
    /// The largest timestamp of the records.
    pub max_timestamp: Timestamp,
    /// The CRC-32C of the whole file.
    pub crc32c: u32,
}

/// The position of a group in one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupOffset {
    pub group: String,
    /// `true` for the start offset of a share group, `false` for a committed offset.
    pub is_share: bool,
    pub partition: PartitionIndex,
    /// The offset of the next record that the group is to read.
    pub offset: Offset,
    /// The text that the group keeps with a committed offset.
    pub metadata: String,
}

/// The state of a cluster that belongs to no topic.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ClusterState {
    /// The configs that were set at run time for all brokers and for groups, without secrets.
    pub settings: Vec<Setting>,
    /// The quotas of clients.
    pub quotas: Vec<Quota>,
    /// The credentials of users who log in by SCRAM.
    pub users: Vec<ScramCredential>,
    /// The access rules (ACLs) that the cluster had at the time of the backup.
    pub acls: Vec<Acl>,
}

/// A config that was set at run time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// The group that has the config; `None` for all brokers.
    pub group: Option<String>,
    /// The key of the config.
    pub key: String,
    /// The value of the config.
    pub value: String,
}

/// One limit for some clients.
#[derive(Clone, Debug, PartialEq)]
pub struct Quota {
    /// The clients that have the limit.
    pub owner: QuotaOwner,
    /// The name of the quota, such as `producer_byte_rate`.
    pub key: String,
    /// The limit that the quota sets, in the unit that `key` names.
    pub value: f64,
}

/// The field `claim` beside `backup`, which only a manifest in a bucket gets. Readers need not know it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Claim {
    /// The highest number that a run has taken, whether or not that run has finished.
    pub run: u32,
    /// A random number of the process that has written the manifest.
    pub writer: u64,
}

impl Manifest {
    /// Puts the copies into the order of their names, and the older ones of a name first.
    pub(crate) fn sort_topics(&mut self) {
        self.topics.sort_by(|a, b| (&a.name, a.first_run).cmp(&(&b.name, b.first_run)));
    }

    /// Returns the copies of the topics that have had `name`.
    pub(crate) fn copies_named(&self, name: &str) -> impl Iterator<Item = &TopicCopy> {
        debug_assert!(self.topics.is_sorted_by_key(|copy| &copy.name));
        let first = self.topics.partition_point(|copy| copy.name.as_str() < name);
        self.topics[first..].iter().take_while(move |copy| copy.name == name)
    }

    /// Returns the copy that `label` names: `NAME@RUN` as [`TopicCopy::label`] returns it, or `NAME` for the copy of
    /// that topic that was read last.
    pub fn find(&self, label: &str) -> Option<&TopicCopy> {
        let named = self.topics.iter().filter(|copy| copy.name == label || copy.label() == label);
        named.max_by_key(|copy| (copy.state == CopyState::Current, copy.time))
    }

    /// Returns the copies that the next run continues.
    pub fn current(&self) -> impl Iterator<Item = &TopicCopy> {
        self.topics.iter().filter(|copy| copy.state == CopyState::Current)
    }

    /// Returns the start time of the latest run, or the checkpoint of its oldest mirror; `None` if that is unknown.
    pub fn as_of(&self) -> Option<Timestamp> {
        let mut mirrors = self.current().filter_map(|copy| copy.mirror);
        mirrors.try_fold(self.time, |oldest, mirror| Some(oldest.min(mirror.time?)))
    }

    /// Returns the run whose state a restore until `time` brings; `None` if no such run is left.
    pub fn last_run_before(&self, time: Timestamp) -> Option<EarlierRun> {
        let mut runs = [&self.earlier_runs[..], &[self.latest_run()]].concat().into_iter();
        // A run that was still reading at that time may have seen the accident. Its own start time names a run, too.
        runs.rfind(|run| run.read_by <= time || run.time == time)
    }

    /// Returns the start time of the run with the number `run`; `None` if the backup no longer has that run.
    pub(crate) fn time_of_run(&self, run: u32) -> Option<Timestamp> {
        let mut runs = self.earlier_runs.iter().copied().chain([self.latest_run()]);
        runs.find(|known| known.run == run).map(|known| known.time)
    }

    /// Returns the entry for the latest run in the `earlier_runs` of the next one.
    pub(crate) fn latest_run(&self) -> EarlierRun {
        EarlierRun { run: self.run, time: self.time, read_by: self.read_by.unwrap_or(self.time) }
    }
}

impl TopicCopy {
    /// Returns the label that distinguishes this copy from other copies with the same topic name, such as `orders@3`.
    pub fn label(&self) -> String {
        format!("{}@{}", self.name, self.first_run)
    }

    /// Returns the time up to which the copy has what producers wrote; `None` for a mirror of unknown age.
    pub fn as_of(&self) -> Option<Timestamp> {
        self.mirror.map_or(Some(self.time), |mirror| Some(mirror.time?.min(self.time)))
    }

    /// Returns the value that the topic had for `key`, a config for retention or compaction.
    pub fn config(&self, key: &str) -> Option<&str> {
        self.configs.get(key).or_else(|| self.defaults.get(key)).map(String::as_str)
    }

    /// Returns whether the topic was compacted when the copy was read last.
    pub fn is_compacted(&self) -> bool {
        has_policy(self.config("cleanup.policy"), "compact")
    }

    /// Returns whether the copy is known to have records from a time when the topic wasn't compacted.
    pub(crate) fn has_uncompacted_records(&self) -> bool {
        self.was_uncompacted == Some(true) || !self.is_compacted()
    }

    /// Returns whether a transaction of the topic was committed while the run that read it last was under way.
    pub(crate) fn has_late_commit(&self) -> bool {
        self.partitions.iter().any(|partition| partition.has_late_commit)
    }

    /// Returns the offsets of groups that were read last, which may be ahead of the records that the groups wrote.
    pub fn latest_offsets(&self) -> &[GroupOffset] {
        self.held.as_ref().map_or(&self.offsets, |held| &held.latest)
    }

    /// Returns the log start offset of each partition that belongs to [`TopicCopy::offsets`].
    pub(crate) fn consistent_starts(&self) -> Vec<Offset> {
        let held = |index: usize| self.held.as_ref().and_then(|held| held.starts.get(index).copied());
        let start = |(index, of): (usize, &PartitionCopy)| held(index).map_or(of.start, |held| held.min(of.start));
        self.partitions.iter().enumerate().map(start).collect()
    }

    /// Returns all data files of the topic, each with the number of its partition.
    pub fn files(&self) -> impl Iterator<Item = (PartitionIndex, &DataFile)> {
        let numbered = (0..).map(PartitionIndex).zip(&self.partitions);
        numbered.flat_map(|(index, partition)| partition.files.iter().map(move |file| (index, file)))
    }

    /// Returns the size of all data files of the topic, in bytes.
    pub fn bytes(&self) -> u64 {
        self.files().map(|(_, file)| u64::from(file.bytes)).sum()
    }

    /// Returns the number of records in all data files of the topic.
    pub fn records(&self) -> u64 {
        self.files().map(|(_, file)| u64::from(file.records)).sum()
    }
}

impl CopyState {
    /// Returns the name of the state in the manifest and in the output of commands.
    pub fn name(self) -> &'static str {
        match self {
            CopyState::Current => "current",
            CopyState::Deleted => "deleted",
            CopyState::Replaced => "replaced",
        }
    }
}

impl PartitionCopy {
    /// Returns the files that have records from `offset` on.
    pub fn files_from(&self, offset: Offset) -> &[DataFile] {
        &self.files[self.files.partition_point(|file| file.end <= offset)..]
    }
}

impl LastBatch {
    pub(crate) fn of(header: &BatchHeader) -> LastBatch {
        LastBatch {
            start: header.base_offset,
            end: header.next_offset(),
            leader_epoch: header.partition_leader_epoch,
            records: header.record_count,
            crc32c: header.crc,
        }
    }
}

impl DataFile {
    /// The largest size of a data file in bytes. It bounds the memory that a manifest can ask for.
    pub(crate) const BYTES_MAX: u32 = 1 << 30;

    /// Returns the size in bytes of the batches with records. It may be too large by a few bytes for each marker.
    pub(crate) fn record_bytes(&self) -> u64 {
        const MARKER_BYTES_MIN: u64 = 78;
        match self.records {
            0 if self.markers > 0 => 0,
            _ => u64::from(self.bytes).saturating_sub(u64::from(self.markers) * MARKER_BYTES_MIN),
        }
    }

    /// Returns the manifest entry for a data file with the content `bytes`.
    /// Returns `None` unless `bytes` are whole record batches with ascending offsets.
    pub(crate) fn describe(run: u32, bytes: &[u8]) -> Option<DataFile> {
        let (mut batches, mut file) = (record::batches(bytes), None::<DataFile>);
        let len = u32::try_from(bytes.len()).ok().filter(|len| *len <= DataFile::BYTES_MAX)?;
        for batch in &mut batches {
            let header = *batch.ok()?.header();
            let (start, max_timestamp) = (header.base_offset, Timestamp::NONE);
            let first =
                DataFile { run, start, end: start, bytes: len, records: 0, markers: 0, max_timestamp, crc32c: 0 };
            let file = file.get_or_insert(first);
            let is_in_order = file.end <= start && start < header.next_offset();
            if !is_in_order || header.next_offset() > ReplicatedBatches::OFFSET_MAX {
                return None;
            }
            file.end = header.next_offset();
            if header.attributes.is_control() {
                file.markers += 1;
            } else {
                file.records = file.records.saturating_add(u32::try_from(header.record_count).ok()?);
                file.max_timestamp = file.max_timestamp.max(header.max_timestamp);
            }
        }
        file.filter(|_| batches.rest().is_empty()).map(|file| DataFile { crc32c: record::crc32c(bytes), ..file })
    }
}

/// Returns whether the value `policies` of `cleanup.policy` has `policy`, which is `delete` or `compact`.
pub(crate) fn has_policy(policies: Option<&str>, policy: &str) -> bool {
    policies.is_some_and(|policies| policies.split(',').any(|one| one.trim() == policy))
}

#[cfg(test)]
pub(crate) mod tests;
