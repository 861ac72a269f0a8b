//! Lets a leader pass lost records that its followers have deleted since.
//!
//! Each replica applies retention on its own, but a leader can't tell the age of records whose files are gone. So its
//! followers move on, and then none of them has the first offsets of the leader's hole.

use metadata::features::LEVEL_0_42;
use record::Offset;
use storage::DamagedSegment;

use super::other_replicas::{DamageReport, OtherReplicas};
use crate::maintenance::scrubber::Scrubber;
use crate::partition::Partition;

impl Scrubber {
    /// Raises the log start offset of a leader past those first records of `damaged` that are lost here and deleted on
    /// the other replicas. Returns whether there were any.
    pub(super) fn expire_hole(&self, partition: &Partition, damaged: &DamagedSegment) -> bool {
        let Some(hole) = damaged.lost_offsets().next() else { return false };
        // A follower takes its leader's start. The start that a tiered replica reports is only that of its disk.
        if !partition.is_led_here() || partition.tiered().is_some() || hole.start != partition.log_start_offset() {
            return false;
        }

        let Ok((_, others)) = self.prepare(partition) else { return false };
        let Some(deleted_end) = deleted_end(&others) else { return false };
        let start = deleted_end.min(hole.end).min(partition.high_watermark().offset);
        if start <= hole.start {
            return false;
        }

        // After an error the next repair tries again, and a failed log directory is reported elsewhere.
        let Ok(files) = partition.advance_start(start, &partition.retention()) else { return false };
        let due = self.clock.monotonic() + partition.file_delete_delay();
        for path in files {
            self.trash.add(path, due);
        }
        true
    }
}

/// Returns the offset below which no other replica has records. Returns `None` if one of them may have more than it
/// reports, or if none proves that the records were deleted rather than lost.
fn deleted_end(others: &OtherReplicas<'_>) -> Option<Offset> {
    let mut end = Offset(i64::MAX);
    let mut is_proved = false;
    for broker in others.brokers() {
        let DamageReport::Known { is_damaged, is_copying: false, lacking, .. } = others.damage_of(broker) else {
            return None;
        };
        let first = lacking.first().filter(|first| first.start == Offset(0))?;
        end = end.min(first.end);
        // An earlier release may have taken missing files for a deletion.
        is_proved |= !is_damaged && others.assignment().isr.contains(&broker) && others.supports(broker, LEVEL_0_42);
    }
    is_proved.then_some(end)
}
