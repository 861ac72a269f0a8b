//! Finds the offset at which the copy of a log ends for a time.
//!
//! A record is *earlier* if its timestamp is at most that time, and otherwise *later*. Timestamps need not ascend, and
//! a copy ends at one offset. So there are two ends to choose from, which are the same for a log in order:
//!
//! ```text
//! earlier earlier LATER earlier earlier LATER LATER
//!                ^ early               ^ late
//! ```

use record::{Batch, DecompressionLimits, Offset, Timestamp};

use crate::{Damage, TimeRange};

/// The end that a copy takes where earlier records follow later ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CutChoice {
    /// The copy ends before the first batch with a later record. It has no later record, and may lack earlier ones.
    Early,
    /// The copy ends behind the last batch with an earlier record. It has all earlier records, and may have later ones.
    Late,
}

impl CutChoice {
    /// The early and the late cut, in that order.
    pub const ALL: [CutChoice; 2] = [CutChoice::Early, CutChoice::Late];

    /// Returns the name of the choice in options and in JSON.
    pub fn name(self) -> &'static str {
        match self {
            CutChoice::Early => "early",
            CutChoice::Late => "late",
        }
    }
}

/// The numbers of records in which the two ends of a copy differ from its time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CutCounts {
    /// The number of earlier records that the early end leaves out.
    pub earlier_records: u64,
    /// The number of later records that the late end takes.
    pub later_records: u64,
    /// `true` if the ends of a partition differ by more than one batch that spans the time.
    pub needs_choice: bool,
}

impl CutCounts {
    /// Adds the numbers of another partition.
    pub fn add(&mut self, other: CutCounts) {
        self.earlier_records += other.earlier_records;
        self.later_records += other.later_records;
        self.needs_choice |= other.needs_choice;
    }
}

/// The search for both ends in the batches of one partition.
#[derive(Debug)]
pub struct TimeCut {
    earlier: TimeRange,
    early_end: Option<Offset>,
    late_end: Option<Offset>,
    counts: CutCounts,
    /// The number of later records behind the late end so far.
    later_behind: u64,
    scratch: Vec<u8>,
}

impl TimeCut {
    /// Begins the search for the ends at the time `until`.
    pub fn new(until: Timestamp) -> TimeCut {
        TimeCut {
            earlier: TimeRange { since: None, until: Some(until) },
            early_end: None,
            late_end: None,
            counts: CutCounts::default(),
            later_behind: 0,
            scratch: Vec::new(),
        }
    }

    /// Takes the next batch of the log. The records of a batch count only with `is_visible`, which is `false` for
    /// markers and for transactions that the copy lacks anyway.
    ///
    /// # Errors
    /// The records of the batch are damaged.
    pub fn add(&mut self, batch: &Batch<'_>, is_visible: bool) -> Result<(), Damage> {
        let header = batch.header();
        if self.early_end.is_none() && self.earlier.contains(header.max_timestamp) {
            return Ok(());
        }
        let early_end = *self.early_end.get_or_insert(header.base_offset);
        if !is_visible {
            return Ok(());
        }

        let earlier_records = self.count_earlier(batch)?;
        self.later_behind += u64::from(header.record_count.unsigned_abs()).saturating_sub(earlier_records);
        if earlier_records > 0 {
            self.late_end = Some(header.next_offset());
            self.counts.earlier_records += earlier_records;
            self.counts.later_records += std::mem::take(&mut self.later_behind);
            self.counts.needs_choice |= header.base_offset > early_end;
        }
        Ok(())
    }

    /// Returns the offset at which the copy ends with `choice`; `None` if no batch so far has a later record.
    pub fn end(&self, choice: CutChoice) -> Option<Offset> {
        match choice {
            CutChoice::Early => self.early_end,
            CutChoice::Late => self.late_end.or(self.early_end),
        }
    }

    /// Returns the numbers of records in which the ends differ from the time.
    pub fn counts(&self) -> CutCounts {
        self.counts
    }

    fn count_earlier(&mut self, batch: &Batch<'_>) -> Result<u64, Damage> {
        let header = batch.header();
        if self.earlier.contains(header.max_timestamp) {
            return Ok(u64::from(header.record_count.unsigned_abs()));
        }
        if self.earlier.rules_out(header) {
            return Ok(0);
        }

        let mut count = 0;
        for record in batch.records(&DecompressionLimits::LARGEST_BATCH, &mut self.scratch)? {
            if self.earlier.contains(record?.timestamp) {
                count += 1;
            }
        }
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use record::{BatchBuilder, BatchHeader, Compression, LeaderEpoch, STAMP_LEN};

    use super::*;

    /// Searches batches with these timestamps for the time 5.
    fn search(batches: &[&[i64]]) -> TimeCut {
        let mut cut = TimeCut::new(Timestamp(5));
        let mut offset = Offset(0);
        for times in batches {
            let mut builder = BatchBuilder::new(Compression::Lz4);
            for time in *times {
                builder.append(Timestamp(*time), None, Some(b"value"), &[]);
            }
            let mut bytes = builder.build();
            let header = BatchHeader::decode(bytes.first_chunk().unwrap());
            bytes[..STAMP_LEN].copy_from_slice(&record::stamp(&header, offset, LeaderEpoch::NONE));

            let batch = Batch::parse(&bytes).unwrap();
            offset = batch.header().next_offset();
            cut.add(&batch, true).unwrap();
        }
        cut
    }

    #[test]
    fn only_disorder_beyond_one_batch_needs_a_choice() {
        type Case = (&'static [&'static [i64]], [Option<i64>; 2], [u64; 2], bool);
        let cases: [Case; 6] = [
            (&[&[1, 5]], [None, None], [0, 0], false),
            (&[&[1, 5], &[6, 7]], [Some(2), Some(2)], [0, 0], false),
            (&[&[1], &[4, 5, 6], &[7]], [Some(1), Some(4)], [2, 1], false),
            (&[&[1], &[9], &[2, 3], &[7]], [Some(1), Some(4)], [2, 1], true),
            (&[&[4, 6], &[5, 7], &[8]], [Some(0), Some(4)], [2, 2], true),
            (&[&[9], &[8, 1, 8], &[7]], [Some(0), Some(4)], [1, 3], true),
        ];
        for (batches, ends, [earlier_records, later_records], needs_choice) in cases {
            let cut = search(batches);
            assert_eq!(CutChoice::ALL.map(|choice| cut.end(choice).map(|end| end.0)), ends, "{batches:?}");
            assert_eq!(cut.counts(), CutCounts { earlier_records, later_records, needs_choice }, "{batches:?}");
        }
    }
}
