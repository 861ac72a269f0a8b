//! The state of the damage that readers have met in a segment.

/// The progress of the scrubber with such damage. A check that marks damage, and a repair, begin without suspicion.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Suspicion {
    #[default]
    None,
    /// The scrubber has been woken, and may repair the segment.
    Open,
    /// The scrubber has found nothing to repair, or has no intact copy.
    Unrepaired,
}
