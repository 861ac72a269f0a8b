//! A live or kept log from which a new topic takes its records, and the summary of what it holds.

use std::sync::Arc;

use config_types::log::LogConfig;
use record::{Offset, PartitionIndex, Uuid};

use crate::leader_epochs::LeaderEpochs;
use crate::log::Log;
use crate::log_dir::{KeptLog, KeptTopicPin, LogDir};
use crate::reader::LogReader;
use crate::recovery::OpenError;

/// A live or kept log from which a new topic can take its records. A kept log is not removed as long as this value
/// exists. Its methods block on the disk, and take no lock for which an append waits.
#[derive(Debug)]
pub struct LogSource {
    pub(super) dir: Arc<LogDir>,
    pub(super) reader: LogReader,
    /// The end of the log when this value was made. `epochs` covers the records below it.
    pub(super) end: Offset,
    pub(super) epochs: LeaderEpochs,
    /// The number of truncations of the log when this value was made. A later truncation outdates `epochs`.
    pub(super) truncations: u64,
    pub(super) high_watermark: Offset,
    pub(super) config: Arc<LogConfig>,
    pub(super) kept: Option<(KeptLog, KeptTopicPin)>,
}

/// The state of one replica's log of a live or deleted partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogSummary {
    /// The log end offset.
    pub end: Offset,
    /// The offset below which the replica knew the records to be committed.
    pub high_watermark: Offset,
    /// `true` if records from the log start offset up to `end` are known to be missing, or damaged in a live log.
    pub is_damaged: bool,
    /// `true` if a kept log ends earlier than it did when its topic was deleted, or may do so.
    pub has_lost_end: bool,
}

impl Log {
    /// Returns this log as the source of a new topic's log. `high_watermark` is that of its partition.
    pub fn source(&self, high_watermark: Offset) -> LogSource {
        let (dir, reader, epochs) = (Arc::clone(self.dir()), self.reader(), self.epochs().clone());
        let truncations = reader.shared().sealed().truncations;
        let (end, config) = (reader.end().offset, Arc::clone(self.config()));
        LogSource { dir, reader, end, epochs, truncations, high_watermark, config, kept: None }
    }
}

impl LogDir {
    /// Opens the kept log of a partition of the deleted `topic`; `None` if this log directory keeps none. The first
    /// call verifies the records that were not on disk at the deletion, and syncs them.
    pub fn open_kept(self: &Arc<Self>, topic: Uuid, index: PartitionIndex) -> Result<Option<LogSource>, OpenError> {
        let Some((kept, pin)) = self.pin_kept(topic, index)? else { return Ok(None) };
        // Kafka or an earlier version may have removed the log.
        if !self.has(&kept.dir_name)? {
            return Ok(None);
        }
        let source = Log::open_kept(self, &kept)?.source(kept.high_watermark);
        Ok(Some(LogSource { kept: Some((kept, pin)), ..source }))
    }
}

impl LogSource {
    /// Returns the end of the log, its high watermark, and whether the log has lost records.
    pub fn summary(&self) -> LogSummary {
        LogSummary {
            end: self.end,
            high_watermark: self.high_watermark,
            is_damaged: self.is_damaged_below(self.end),
            has_lost_end: self.has_lost_end(),
        }
    }

    /// Returns a reader of the log, for lookups by timestamp for example.
    pub fn reader(&self) -> &LogReader {
        &self.reader
    }

    /// Returns whether a segment with records from the log start offset up to `end` is damaged or missing. A kept
    /// log takes its damage along, because only the log of a topic can be repaired.
    pub(super) fn is_damaged_below(&self, end: Offset) -> bool {
        let list = self.reader.segment_list();
        let mut segments = list.from(self.reader.log_start_offset()).iter().filter(|segment| segment.base_offset < end);
        let has_shrunk = |kept: &KeptLog| kept.end == Some(self.end) && self.reader.size_bytes() < kept.bytes;
        match &self.kept {
            Some((kept, _)) => has_shrunk(kept),
            None => segments.any(|segment| segment.is_damaged()),
        }
    }

    fn has_lost_end(&self) -> bool {
        self.kept.as_ref().is_some_and(|(kept, _)| self.end < kept.end.unwrap_or(kept.high_watermark))
    }
}
