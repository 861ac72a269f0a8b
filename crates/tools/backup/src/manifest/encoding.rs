//! The file of a manifest: `{"format": 2, "crc32c": N, "backup": {...}}`.
//!
//! The checksum covers the value of `backup` without white space, so the file may be indented in any way.

use std::io::ErrorKind;
use std::path::Path;

use record::{Offset, ReplicatedBatches};
use serde_json::{Value, json};

use super::json::Json as _;
use super::{Claim, CopyState, DataFile, Manifest, PartitionCopy, TopicCopy};
use crate::error::BackupError;

/// The number of the format. The data files of format 1 have no commit markers.
const FORMAT: u64 = 2;

impl Manifest {
    /// The largest size of a manifest in bytes, which is enough for several million data files.
    pub(crate) const BYTES_MAX: u64 = 1 << 30;

    /// Returns whether a run of Ottla 0.16 may have dropped the list of earlier runs. Such a run leaves their files.
    pub(crate) fn may_lack_earlier_runs(&self) -> bool {
        self.read_by.is_none() && self.earlier_runs.is_empty()
    }

    /// Returns the content for the file `path`. A manifest that can't be read must not replace one that can.
    pub(crate) fn encode_checked(&self, claim: Option<Claim>, path: &Path) -> Result<Vec<u8>, BackupError> {
        let bytes = self.encode_claimed(claim);
        if bytes.len() as u64 > Manifest::BYTES_MAX {
            return Err(BackupError::at(path)(ErrorKind::FileTooLarge.into()));
        }
        Manifest::decode(&bytes, path).map(|_| bytes)
    }

    /// Returns the content of the file in `runs` for the run that made this manifest.
    pub(crate) fn encode_state(&self) -> Vec<u8> {
        let mut state = Manifest { earlier_runs: Vec::new(), ..self.clone() };
        // A compacted topic may leave a replaced copy each night, and each run's file would list them all.
        state.topics.retain(|topic| topic.state != CopyState::Replaced);
        state.topics.iter_mut().flat_map(|topic| &mut topic.partitions).for_each(|partition| partition.files.clear());
        state.encode()
    }

    /// Returns the content of the manifest's file.
    pub(crate) fn encode(&self) -> Vec<u8> {
        self.encode_claimed(None)
    }

    fn encode_claimed(&self, claim: Option<Claim>) -> Vec<u8> {
        let backup = self.to_json();
        let mut file = json!({"format": FORMAT, "crc32c": checksum(&backup)});
        if let Some(Claim { run, writer }) = claim {
            file["claim"] = json!({"run": run, "writer": format!("{writer:016x}")});
        }
        file["backup"] = backup;
        format!("{file}\n").into_bytes()
    }

    /// Reads a manifest from `bytes`, the content of the file `path`, and checks that its numbers fit together.
    pub(crate) fn decode(bytes: &[u8], path: &Path) -> Result<Manifest, BackupError> {
        Manifest::decode_claimed(bytes, path).map(|(manifest, _)| manifest)
    }

    /// Returns the manifest in `bytes`, and the highest number that a run has taken.
    pub(crate) fn decode_claimed(bytes: &[u8], path: &Path) -> Result<(Manifest, u32), BackupError> {
        let file: Value = serde_json::from_slice(bytes).map_err(|error| BackupError::damaged(path, error))?;
        match file["format"].as_u64() {
            Some(1..=FORMAT) => {}
            Some(later) if later > FORMAT => return Err(BackupError::UnknownFormat(later)),
            _ => return Err(BackupError::damaged(path, "it names no format")),
        }
        if file["crc32c"].as_u64() != Some(checksum(&file["backup"]).into()) {
            return Err(BackupError::damaged(path, "its content does not match its checksum"));
        }
        let manifest = Manifest::from_json(&file["backup"]).map_err(|error| BackupError::damaged(path, error))?;
        let claimed_run = file["claim"]["run"].as_u64().unwrap_or(0).max(manifest.run.into());
        if claimed_run >= u64::from(u32::MAX) {
            return Err(BackupError::damaged(path, "the number of its run is too large"));
        }
        match manifest.topics.iter().find(|topic| !is_consistent(topic, manifest.run)) {
            Some(topic) => Err(BackupError::damaged(path, format!("the numbers of topic `{}` don't fit", topic.name))),
            None => Ok((manifest, claimed_run as u32)),
        }
    }
}

fn checksum(backup: &Value) -> u32 {
    record::crc32c(backup.to_string().as_bytes())
}

fn is_consistent(topic: &TopicCopy, run: u32) -> bool {
    let exists = |index: i32| usize::try_from(index).is_ok_and(|index| index < topic.partitions.len());
    let mut offsets = topic.offsets.iter().chain(topic.latest_offsets());
    topic.replication_factor > 0
        && exists(0)
        && offsets.all(|of_group| exists(of_group.partition.0) && of_group.offset >= Offset(0))
        && topic.held.iter().flat_map(|held| &held.starts).all(|start| *start >= Offset(0))
        && topic.partitions.iter().all(|partition| is_in_order(partition, run))
}

fn is_in_order(partition: &PartitionCopy, run: u32) -> bool {
    let PartitionCopy { start, end, last_batch, files, .. } = partition;
    let offsets = files.iter().flat_map(|file| [file.start, file.end]);
    // The next run would overwrite a file that has its number.
    let is_possible = |file: &DataFile| file.run <= run && file.start < file.end && file.bytes <= DataFile::BYTES_MAX;
    [Offset(0), *start, *end, ReplicatedBatches::OFFSET_MAX].is_sorted()
        && [Offset(0)].into_iter().chain(offsets).chain([*end]).is_sorted()
        && files.iter().all(is_possible)
        && last_batch.is_none_or(|last| [Offset(0), last.start, last.end, *end].is_sorted() && last.start < last.end)
}
