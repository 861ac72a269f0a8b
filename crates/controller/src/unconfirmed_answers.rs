//! The answers that wait until a majority of the voters has confirmed that their controller is still the active one.
//!
//! A commit proves that for an answer with a change. An answer without a change needs a proof of its own, because a
//! controller that was frozen or cut off doesn't know of its successor at once. Its answer to a heartbeat would give a
//! lease to a broker whose partitions have other leaders by now.

use std::collections::VecDeque;

use quorum::{LeadershipCheck, LeadershipCheckResult, Quorum};

use crate::request::{ControllerRequestId, ControllerResponse, RequestError};

/// The answers without a change that have not left yet, oldest first.
#[derive(Debug, Default)]
pub(crate) struct UnconfirmedAnswers(VecDeque<(LeadershipCheck, ControllerRequestId, ControllerResponse)>);

impl UnconfirmedAnswers {
    /// Keeps `answer` until the quorum confirms the present leadership. [`Quorum::ready`] must follow.
    pub(crate) fn hold(&mut self, quorum: &mut Quorum, ticket: ControllerRequestId, answer: ControllerResponse) {
        self.0.push_back((quorum.check_leadership(), ticket, answer));
    }

    /// Removes the oldest answer if its check has ended. Returns a refusal in its place if the leadership is lost.
    pub(crate) fn release(
        &mut self,
        quorum: &Quorum,
    ) -> Option<(ControllerRequestId, Result<ControllerResponse, RequestError>)> {
        let is_confirmed = match quorum.result_of(self.0.front()?.0) {
            LeadershipCheckResult::Pending => return None,
            LeadershipCheckResult::Confirmed => true,
            LeadershipCheckResult::Lost => false,
        };
        let (_, ticket, answer) = self.0.pop_front()?;
        Some((ticket, if is_confirmed { Ok(answer) } else { Err(RequestError::NotController) }))
    }
}
