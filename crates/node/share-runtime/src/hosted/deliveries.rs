//! Remembers the bytes that members have got, to tell a rejection by the application from one of a damaged batch.
//!
//! Java's consumer rejects all records of a batch whose checksum is wrong. They would be finished, although a repair
//! brings them back. Batches are sent unseen, so the first rejection in a delivery has its bytes verified. If they have
//! left the page cache, the records are delivered once more, after a verification on the disk.

use std::collections::VecDeque;
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;

use host::FileSlice;
use record::Offset;
use share::SharePartition;
use storage::LogPosition;

/// The number of deliveries below which no search for ended ones is worth its time.
const SWEEP_MIN: usize = 64;

/// The latest deliveries of a share partition.
#[derive(Default)]
pub struct Deliveries {
    /// The position and the end offset of the last batch that was sent. The next fetch mostly begins in it or after it.
    pub(super) last_sent: Option<(LogPosition, Offset)>,
    /// The deliveries that members may still reject, the oldest first.
    latest: VecDeque<Delivery>,
    /// The number of deliveries that the last search for ended ones has left.
    swept_len: usize,
    /// The offsets at which damage may have been delivered.
    suspect: Option<Range<Offset>>,
}

struct Delivery {
    member: Arc<str>,
    offsets: Range<Offset>,
    /// The bytes that were sent, until they are verified. A repair may have replaced their file since.
    unverified: Option<FileSlice>,
    /// `true` if the bytes were intact just before they were sent.
    was_intact: bool,
    /// The offsets whose rejection doesn't count.
    damaged: Option<Range<Offset>>,
}

impl Deliveries {
    /// Notes that `member` gets `batches` for its records at `offsets`.
    pub(super) fn add(&mut self, member: &Arc<str>, offsets: Range<Offset>, batches: &FileSlice, was_intact: bool) {
        if was_intact {
            // These bytes were verified, so the member's next rejection counts.
            let is_repeated = |damaged: &Range<Offset>| overlap(damaged, &offsets);
            self.latest.retain(|one| one.member != *member || !one.damaged.as_ref().is_some_and(is_repeated));
        }
        let (member, unverified) = (Arc::clone(member), Some(batches.clone()));
        self.latest.push_back(Delivery { member, offsets, unverified, was_intact, damaged: None });
    }

    /// Forgets deliveries that nobody can reject any more, because they keep the files of removed segments open.
    pub(super) fn forget_ended(&mut self, records: &SharePartition) {
        let (start, is_any_held) = (records.start(), records.is_any_held());
        while self.latest.pop_front_if(|first| !is_any_held || first.offsets.end <= start).is_some() {}
        // One slow record holds the start back, while thousands of later deliveries end.
        if self.latest.len() > SWEEP_MIN.max(2 * self.swept_len) {
            self.latest.retain(|one| records.holds_any(&one.member, one.offsets.clone()));
            self.swept_len = self.latest.len();
        }
        self.suspect.take_if(|suspect| suspect.end <= start);
    }

    /// Returns whether the batches at `offsets` must be verified before they are delivered again.
    pub(super) fn is_suspect(&self, offsets: &Range<Offset>) -> bool {
        self.suspect.as_ref().is_some_and(|suspect| overlap(suspect, offsets))
    }

    /// Returns the offsets that `member` may have got in damaged batches, together with its `rejected` records.
    pub(super) fn damage_near(&mut self, member: &str, rejected: &RangeInclusive<Offset>) -> Option<Range<Offset>> {
        let rejected = *rejected.start()..Offset(rejected.end().0.saturating_add(1));
        let concerned = self.latest.iter_mut().filter(|one| *one.member == *member && overlap(&one.offsets, &rejected));
        let damaged = concerned.filter_map(Delivery::damaged).reduce(span);
        self.suspect = self.suspect.take().into_iter().chain(damaged.clone()).reduce(span);
        damaged
    }
}

impl Delivery {
    fn damaged(&mut self) -> Option<Range<Offset>> {
        if let Some(sent) = self.unverified.take() {
            let mut bytes = vec![0; sent.len as usize];
            // An event loop doesn't wait for the disk.
            if sent.file.read_cached_at(&mut bytes, sent.position).unwrap_or(false) {
                self.damaged = damage_in(&bytes, self.offsets.clone());
            } else if !self.was_intact {
                self.damaged = Some(self.offsets.clone());
            }
        }
        self.damaged.clone()
    }
}

/// Returns the part of `offsets` from the first damaged batch in `bytes` to the last one.
fn damage_in(bytes: &[u8], mut offsets: Range<Offset>) -> Option<Range<Offset>> {
    let (mut is_damaged, mut intact_from) = (false, None);
    for batch in record::batches(bytes) {
        match batch.ok().filter(record::Batch::crc_ok) {
            Some(intact) if is_damaged => intact_from = intact_from.or(Some(intact.header().base_offset)),
            Some(intact) => offsets.start = intact.header().next_offset(),
            None => (is_damaged, intact_from) = (true, None),
        }
    }
    Some(offsets.start..intact_from.unwrap_or(offsets.end)).filter(|damaged| is_damaged && !damaged.is_empty())
}

fn overlap(one: &Range<Offset>, other: &Range<Offset>) -> bool {
    one.start < other.end && other.start < one.end
}

fn span(one: Range<Offset>, other: Range<Offset>) -> Range<Offset> {
    one.start.min(other.start)..one.end.max(other.end)
}
