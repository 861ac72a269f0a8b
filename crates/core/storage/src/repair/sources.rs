//! Gets the batches of a hole from other replicas, and takes only those that this log has had there.

use std::io;
use std::ops::Range;

use record::{Batch, LeaderEpoch, Offset, ReplicatedBatches, invariant};

use super::RepairError;
use crate::leader_epochs::LeaderEpochs;

/// Another replica, or tiered storage.
pub struct RepairSource<'a> {
    /// The name for messages, such as `node 2`.
    pub name: String,
    /// The function that returns batches from the one with an offset on, of which the last one may be incomplete. Its
    /// error `InvalidData` says that the source lacks them, and `Interrupted` ends the repair.
    pub read: Box<dyn Fn(Offset) -> io::Result<Vec<u8>> + 'a>,
}

/// The knowledge of a log about the batches that it has lost.
pub(super) struct ExpectedBatches<'a> {
    /// The offsets between the intact batches around the hole.
    pub(super) hole: Range<Offset>,
    pub(super) epochs: &'a LeaderEpochs,
    /// `true` if the topic is compacted, so that a source may have removed or changed batches.
    pub(super) is_compacted: bool,
    /// `true` if the log has had gaps of its own, as a mirror has.
    pub(super) has_gaps: bool,
}

/// The batches that one response of a source adds.
struct Fetched {
    batches: Vec<u8>,
    /// The offset from which batches are still wanted.
    next: Offset,
}

impl ExpectedBatches<'_> {
    /// Calls `see` with the batches at the `wanted` offsets, each from the first of `sources` that has it.
    pub(super) fn fetch(
        &self,
        sources: &[RepairSource<'_>],
        mut wanted: Range<Offset>,
        mut see: impl FnMut(&Batch<'_>) -> Result<(), RepairError>,
    ) -> Result<(), RepairError> {
        invariant!(self.hole.start <= wanted.start && wanted.end <= self.hole.end, "{wanted:?} lie in the hole");
        let mut sources = Vec::from_iter(sources);
        while !wanted.is_empty() {
            let Fetched { batches, next } = self.fetch_next(&mut sources, &wanted)?;
            assert!(next > wanted.start, "each response makes progress");
            record::batches(&batches).try_for_each(|batch| see(&batch.expect("the batches were checked")))?;
            wanted.start = next;
        }
        Ok(())
    }

    /// Moves the source that has helped to the front, so that one which is silent costs its timeout only once.
    fn fetch_next(&self, sources: &mut [&RepairSource<'_>], wanted: &Range<Offset>) -> Result<Fetched, RepairError> {
        let (mut reasons, mut is_unanswered) = (Vec::new(), false);
        for (index, source) in sources.iter().enumerate() {
            match (source.read)(wanted.start).and_then(|bytes| self.usable(&bytes, wanted)) {
                Ok(fetched) => {
                    sources.rotate_left(index);
                    return Ok(fetched);
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => return Err(RepairError::Interrupted),
                Err(error) => {
                    is_unanswered |= error.kind() != io::ErrorKind::InvalidData;
                    reasons.push(format!("; {}: {error}", source.name));
                }
            }
        }
        let reason = format!("no other replica has sent offset {}{}", wanted.start, reasons.concat());
        Err(if is_unanswered { RepairError::Unanswered(reason) } else { RepairError::Lacking(reason) })
    }

    /// Returns the first batches in `bytes` that belong at the `wanted` offsets.
    fn usable(&self, bytes: &[u8], wanted: &Range<Offset>) -> io::Result<Fetched> {
        let lacking = |reason: &str| io::Error::new(io::ErrorKind::InvalidData, reason);
        let batches = ReplicatedBatches::check(bytes).map_err(|error| lacking(&error.to_string()))?;
        let (mut fetched, mut objection) = (Fetched { batches: Vec::new(), next: wanted.start }, "it sends none");
        for batch in batches.iter().skip_while(|batch| batch.header().next_offset() <= wanted.start) {
            if let Err(reason) = self.check(&batch, fetched.next..wanted.end) {
                objection = reason;
                break;
            }
            if batch.header().base_offset < wanted.end {
                fetched.batches.extend_from_slice(batch.bytes());
            }
            fetched.next = batch.header().next_offset();
            if fetched.next >= wanted.end {
                break;
            }
        }
        if fetched.next > wanted.start { Ok(fetched) } else { Err(lacking(objection)) }
    }

    /// Checks that `batch` is the first one at the `wanted` offsets, or proves that they have none.
    fn check(&self, batch: &Batch<'_>, wanted: Range<Offset>) -> Result<(), &'static str> {
        let (header, given_up) = (batch.header(), record::given_up_offsets(batch));
        let follows_gap = header.base_offset > wanted.start;
        let is_whole = header.record_count > header.last_offset_delta && !header.attributes.has_delete_horizon();
        if self.is_compacted {
            // After a salvage the source may lack more than this hole, and only a copy makes the two equal.
            if follows_gap || !is_whole || given_up.is_some() {
                return Err("it has compacted the records, or given them up");
            }
        } else if follows_gap && !self.has_gaps && given_up.is_none_or(|offsets| offsets.start > wanted.start) {
            return Err("it lacks the records");
        }
        if header.base_offset >= wanted.end {
            return Ok(());
        }
        // Records can be deleted up to the middle of a batch, so that one may begin before the wanted offsets.
        if header.base_offset < self.hole.start || header.next_offset() > wanted.end {
            return Err("its batch has other offsets");
        }
        // Two logs have the same record wherever they have the same leader epoch (KIP-101).
        let epochs = [header.partition_leader_epoch, self.epochs.at(header.last_offset())];
        if epochs[0] != epochs[1] && !epochs.contains(&LeaderEpoch::NONE) {
            return Err("its batch has another leader epoch");
        }
        Ok(())
    }
}
