//! The five operations of the share coordinator, and their results.

use record::{LeaderEpoch, Offset};

use super::delivery_state::{StateSummary, StateUpdate, StoredState};
use super::ranges::StateRanges;

/// An operation on the stored state of one share partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StateOperation {
    /// Replaces the state by an empty one (InitializeShareGroupState).
    Initialize {
        /// The epoch of the new state. Writes that name an older one are refused from now on.
        state_epoch: i32,
        /// The start offset; `None` lets the leader of the partition choose it.
        start: Option<Offset>,
        /// The `log_end` of a summary that the sender has read just before; `None` if the operation can't be late.
        seen: Option<Offset>,
    },
    /// Returns the state to a leader of the partition, and fences those with older epochs (ReadShareGroupState).
    Read(LeaderEpoch),
    /// Changes the state (WriteShareGroupState).
    Write(StateUpdate),
    /// Removes the state (DeleteShareGroupState).
    Delete {
        /// The `log_end` of a summary that the sender has read just before; `None` if the operation can't be late.
        seen: Option<Offset>,
    },
    /// Returns the state without its ranges (ReadShareGroupStateSummary).
    Summary,
}

/// The result of a [`StateOperation`] that has succeeded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StateOutcome {
    /// The result of the operations that only change the state.
    Done,
    /// The result of [`StateOperation::Read`].
    State(StoredState),
    /// The result of [`StateOperation::Summary`].
    Summary {
        summary: StateSummary,
        /// The end of the share coordinator's log; `None` if the coordinator doesn't tell it.
        log_end: Option<Offset>,
    },
}

impl StateOperation {
    /// Combines the first of `operations` with the writes in the same epochs that directly follow it, if it is a write.
    /// Returns one operation with the same effect, and the number of operations that it replaces; `None` if there are
    /// none.
    pub fn combine<'o>(mut operations: impl Iterator<Item = &'o StateOperation>) -> Option<(StateOperation, usize)> {
        let first = match operations.next()? {
            StateOperation::Write(first) => first,
            other => return Some((other.clone(), 1)),
        };
        let epochs = |update: &StateUpdate| (update.state_epoch, update.leader_epoch, update.log_epoch);
        let following = operations.map_while(|operation| match operation {
            StateOperation::Write(next) if epochs(next) == epochs(first) => Some(next),
            _ => None,
        });
        let (mut combined, mut ranges) = (StateUpdate { batches: Vec::new(), ..*first }, StateRanges::default());
        let mut count = 0;
        for update in std::iter::once(first).chain(following) {
            if update.start.is_none() || update.start >= combined.start {
                combined.delivery_complete_count = update.delivery_complete_count;
            }
            combined.start = combined.start.max(update.start);
            ranges.merge(&update.batches, combined.start);
            count += 1;
        }
        Some((StateOperation::Write(StateUpdate { batches: ranges.to_batches(), ..combined }), count))
    }
}
