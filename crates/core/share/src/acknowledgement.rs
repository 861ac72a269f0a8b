//! The acknowledgements that a request has for one partition, and the reasons to refuse them.

use std::ops::{Range, RangeInclusive};

use record::Offset;
use wire::messages::share_fetch::AcknowledgementBatch;
use wire::{Array, ErrorCode, KafkaError};

/// The result that a member reports for a record that it holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AcknowledgeType {
    /// The offset has no record for the application: it is a marker, or was compacted away.
    Gap,
    /// The record was processed.
    Accept,
    /// The record may be delivered again.
    Release,
    /// The record can't be processed.
    Reject,
    /// The member needs more time (KIP-1222).
    Renew,
}

/// The reason why none of a request's acknowledgements for a partition took effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AcknowledgeError {
    /// The ranges don't ascend, or their types don't fit them.
    #[error("The acknowledgement batches must ascend, and have one valid type, or one for each offset.")]
    Malformed,
    /// An offset lies above all that the group has acquired.
    #[error("An acknowledged offset was never acquired.")]
    NeverAcquired,
    /// The member doesn't hold one of the records.
    #[error("The member does not hold an acknowledged record. Its lock may have expired.")]
    NotHeld,
    /// The group has `share.renew.acknowledge.enable=false`.
    #[error("The group does not allow its members to renew locks.")]
    RenewalDisabled,
}

/// The well-formed acknowledgements of a request for one partition. They are read from the request each time, so their
/// number allocates no memory.
#[derive(Clone, Copy)]
pub struct Acknowledgements<'r, 'a> {
    batches: &'r Array<'a, AcknowledgementBatch<'a>>,
    renews: bool,
    /// The offsets at which a rejection counts as a release.
    spared: Option<&'r Range<Offset>>,
}

impl AcknowledgeType {
    fn from_code(code: i8) -> Option<AcknowledgeType> {
        use AcknowledgeType::{Accept, Gap, Reject, Release, Renew};
        [Gap, Accept, Release, Reject, Renew].get(usize::try_from(code).ok()?).copied()
    }
}

impl From<AcknowledgeError> for KafkaError {
    fn from(error: AcknowledgeError) -> KafkaError {
        let code = match error {
            AcknowledgeError::Malformed | AcknowledgeError::NeverAcquired => ErrorCode::INVALID_REQUEST,
            AcknowledgeError::NotHeld | AcknowledgeError::RenewalDisabled => ErrorCode::INVALID_RECORD_STATE,
        };
        KafkaError::new(code, error.to_string())
    }
}

impl<'r, 'a> Acknowledgements<'r, 'a> {
    /// Checks the form of `batches`. `may_renew` is the request's `IsRenewAck`.
    ///
    /// # Errors
    /// [`AcknowledgeError::Malformed`].
    pub fn new(
        batches: &'r Array<'a, AcknowledgementBatch<'a>>,
        may_renew: bool,
    ) -> Result<Acknowledgements<'r, 'a>, AcknowledgeError> {
        let (mut previous_last, mut renews) = (-1, false);
        for AcknowledgementBatch { first_offset, last_offset, acknowledge_types: types } in batches.iter() {
            let has_fitting_types = (types.len() as u64)
                .checked_sub(1)
                .is_some_and(|more| more == 0 || more == last_offset.abs_diff(first_offset));
            if first_offset < previous_last || last_offset < first_offset || !has_fitting_types {
                return Err(AcknowledgeError::Malformed);
            }
            for code in types.iter() {
                renews |=
                    AcknowledgeType::from_code(code).ok_or(AcknowledgeError::Malformed)? == AcknowledgeType::Renew;
            }
            previous_last = last_offset;
        }
        if renews && !may_renew {
            Err(AcknowledgeError::Malformed)
        } else {
            Ok(Acknowledgements { batches, renews, spared: None })
        }
    }

    /// Returns the offsets from the first rejected record to the last one.
    pub fn rejected(&self) -> Option<RangeInclusive<Offset>> {
        let mut all: Option<RangeInclusive<Offset>> = None;
        self.for_each_sent_run(|offsets, kind| {
            if kind == AcknowledgeType::Reject {
                all = Some(*all.as_ref().unwrap_or(&offsets).start()..=*offsets.end());
            }
        });
        all
    }

    /// Makes the rejections at `offsets` count as releases, because the member has never seen the true records.
    #[must_use]
    pub fn sparing(self, offsets: Option<&'r Range<Offset>>) -> Acknowledgements<'r, 'a> {
        Acknowledgements { spared: offsets, ..self }
    }

    /// Returns whether a lock is to be renewed.
    pub(crate) fn renews(&self) -> bool {
        self.renews
    }

    /// Returns the offsets of each batch. A batch may begin with the last offset of the one before.
    pub(crate) fn offsets(&self) -> impl Iterator<Item = RangeInclusive<Offset>> {
        self.batches.iter().map(|batch| Offset(batch.first_offset)..=Offset(batch.last_offset))
    }

    /// Calls `apply` for each run of offsets with the same type, in ascending order.
    pub(crate) fn for_each_run(&self, mut apply: impl FnMut(RangeInclusive<Offset>, AcknowledgeType)) {
        self.for_each_sent_run(|offsets, kind| {
            let Some(spared) = self.spared.filter(|_| kind == AcknowledgeType::Reject) else {
                return apply(offsets, kind);
            };
            let (first, last) = offsets.into_inner();
            let parts = [
                (first..=last.min(spared.start + -1), kind),
                (first.max(spared.start)..=last.min(spared.end + -1), AcknowledgeType::Release),
                (first.max(spared.end)..=last, kind),
            ];
            parts.into_iter().filter(|(part, _)| !part.is_empty()).for_each(|(part, kind)| apply(part, kind));
        });
    }

    fn for_each_sent_run(&self, mut apply: impl FnMut(RangeInclusive<Offset>, AcknowledgeType)) {
        for batch in self.batches.iter() {
            let mut types = batch.acknowledge_types.iter().filter_map(AcknowledgeType::from_code);
            let mut first = Offset(batch.first_offset);
            let Some(mut kind) = types.next() else { continue };
            for (next, distance) in types.zip(1..) {
                if next != kind {
                    let offset = Offset(batch.first_offset + distance);
                    apply(first..=offset + -1, kind);
                    (first, kind) = (offset, next);
                }
            }
            apply(first..=Offset(batch.last_offset), kind);
        }
    }
}
