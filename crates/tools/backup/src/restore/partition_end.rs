//! Finds the offset at which a restore up to a time ends one partition.

use client::{CutChoice, CutCounts, TimeCut};
use record::{Offset, Timestamp};

use super::transactions::OpenTransactions;
use crate::error::BackupError;
use crate::manifest::{DataFile, PartitionCopy};

/// The search for the end of one partition.
pub struct EndSearch<'a> {
    pub partition: &'a PartitionCopy,
    /// The offset below which the batches were in the log at the time, whatever their timestamps say.
    pub floor: Offset,
    /// The transactions that the restore leaves out.
    pub open: &'a OpenTransactions,
    pub until: Timestamp,
    pub choice: Option<CutChoice>,
}

/// The end of a partition that has a batch from after the time.
pub struct PartitionEnd {
    pub offset: Offset,
    /// The records in which the ends differ from the time. With the early cut as the choice, they are not counted.
    pub counts: CutCounts,
}

impl EndSearch<'_> {
    /// Returns the end; `None` if no batch is later than the time. `read` returns the content of a data file.
    pub fn run(
        &self,
        read: impl Fn(&DataFile) -> Result<Vec<u8>, BackupError>,
    ) -> Result<Option<PartitionEnd>, BackupError> {
        let mut cut = TimeCut::new(self.until);
        // A log that ended in the gap of a compaction would need a marker, which kafka-go takes for a record.
        let mut early_end = self.floor.max(self.partition.start);
        for file in self.partition.files_from(self.floor) {
            let is_in_time = file.max_timestamp <= self.until && file.markers == 0;
            if is_in_time && cut.end(CutChoice::Early).is_none() {
                early_end = early_end.max(file.end);
                continue;
            }

            let bytes = read(file)?;
            for batch in record::batches(&bytes).map_while(Result::ok) {
                let header = batch.header();
                if header.base_offset >= self.floor {
                    let is_visible = !header.attributes.is_control() && !self.open.has(header);
                    cut.add(&batch, is_visible)
                        .map_err(|damage| BackupError::Undecodable(header.base_offset, damage))?;
                }
                match cut.end(CutChoice::Early) {
                    None => early_end = early_end.max(header.next_offset()),
                    Some(first_later) if self.choice == Some(CutChoice::Early) => {
                        return Ok(Some(PartitionEnd {
                            offset: early_end.min(first_later),
                            counts: CutCounts::default(),
                        }));
                    }
                    Some(_) => {}
                }
            }
        }

        let Some(first_later) = cut.end(CutChoice::Early) else { return Ok(None) };
        let counts = cut.counts();
        let offset = match cut.end(CutChoice::Late) {
            Some(late_end) if self.choice == Some(CutChoice::Late) && counts.earlier_records > 0 => late_end,
            _ => early_end.min(first_later),
        };
        Ok(Some(PartitionEnd { offset, counts }))
    }
}
