//! Decides from the latest requests of a connection whether the read of its next request is postponed.

use std::time::Duration;

/// The credit from which on reads are postponed. A request that has waited briefly adds 1.
const CREDIT_NEEDED: i16 = 16;
const CREDIT_MAX: i16 = 32;
/// The credit that a request takes if postponing it saves no wake-up.
const COST_OF_NO_GAIN: i16 = 2;
/// The credit after a postponement has delayed a response. So that happens at most once in this many requests.
const CREDIT_AFTER_DELAY: i16 = -4096;

/// The record of a connection's requests, by which its reads are postponed.
#[derive(Debug, Default)]
pub(crate) struct PostponementPredictor {
    credit: i16,
    /// The time of the latest response after which a waiting request was expected, by the coarse monotonic clock.
    latest_response_ms: u64,
}

/// The reason for which a postponement ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PostponementEnd {
    /// The awaited event has happened, or something else has woken the connection.
    Woken,
    /// The longest time for a postponement has passed.
    Expired,
}

/// A request of the kind that waits for an event, after its response.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ServedRequest {
    /// The end of the postponement during which the request arrived; `None` if it was read without a delay.
    pub postponement: Option<PostponementEnd>,
    /// `true` if the request had to wait after it was read.
    pub was_parked: bool,
}

impl PostponementPredictor {
    pub fn should_postpone(&self) -> bool {
        self.credit >= CREDIT_NEEDED
    }

    /// Records a request that got its response at `now_ms`. A postponement lasts at most the time `longest`.
    pub fn record(&mut self, request: ServedRequest, now_ms: u64, longest: Duration) {
        let interval = Duration::from_millis(now_ms - std::mem::replace(&mut self.latest_response_ms, now_ms));
        let has_waited = request.was_parked || request.postponement.is_some();
        self.credit = match request.postponement {
            // Its response didn't depend on the event.
            Some(PostponementEnd::Expired) if !request.was_parked => CREDIT_AFTER_DELAY,
            _ if has_waited && interval < longest => CREDIT_MAX.min(self.credit + 1),
            _ => (self.credit - COST_OF_NO_GAIN).max(self.credit.min(0)),
        };
    }

    /// Records a request of another kind, which arrived during this `postponement`, if any.
    pub fn record_unexpected(&mut self, postponement: Option<PostponementEnd>) {
        self.credit = if postponement.is_some() { CREDIT_AFTER_DELAY } else { self.credit.min(0) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LONGEST: Duration = Duration::from_millis(20);
    const PARKED: ServedRequest = ServedRequest { postponement: None, was_parked: true };
    const AT_ONCE: ServedRequest = ServedRequest { postponement: None, was_parked: false };
    const POSTPONED: ServedRequest = ServedRequest { postponement: Some(PostponementEnd::Woken), was_parked: false };

    fn after(predictor: &mut PostponementPredictor, interval_ms: u64, request: ServedRequest) -> bool {
        predictor.record(request, predictor.latest_response_ms + interval_ms, LONGEST);
        predictor.should_postpone()
    }

    /// Returns the number of briefly parked requests after which reads are postponed.
    fn requests_until_postponed(predictor: &mut PostponementPredictor) -> usize {
        (1..10_000).find(|_| after(predictor, 1, PARKED)).unwrap()
    }

    fn postponing() -> PostponementPredictor {
        PostponementPredictor { credit: CREDIT_MAX, latest_response_ms: 0 }
    }

    #[test]
    fn reads_are_postponed_while_most_requests_wait_briefly() {
        let mut predictor = PostponementPredictor::default();
        assert_eq!(requests_until_postponed(&mut predictor), 16);
        assert!((0..1000).all(|n| after(&mut predictor, 19, if n % 4 == 3 { AT_ONCE } else { POSTPONED })));
    }

    #[test]
    fn requests_that_wait_long_or_not_at_all_end_the_postponements_without_a_penalty() {
        let after_a_lull = ServedRequest { postponement: Some(PostponementEnd::Expired), was_parked: true };
        for (interval_ms, request) in [(20, PARKED), (500, after_a_lull), (1, AT_ONCE)] {
            let mut predictor = postponing();
            assert_eq!((0..100).filter(|_| after(&mut predictor, interval_ms, request)).count(), 8, "{request:?}");
            assert_eq!(requests_until_postponed(&mut predictor), 16, "{request:?}");
        }
    }

    #[test]
    fn a_connection_that_mixes_its_requests_is_never_postponed() {
        let mut predictor = PostponementPredictor::default();
        for _ in 0..100 {
            assert!(!(0..15).any(|_| after(&mut predictor, 1, PARKED)));
            predictor.record_unexpected(None);
        }
    }

    #[test]
    fn a_delayed_response_is_followed_by_thousands_of_reads_without_a_postponement() {
        let (mut other_kind, mut seek) = (postponing(), postponing());
        other_kind.record_unexpected(Some(PostponementEnd::Woken));
        after(&mut seek, 20, ServedRequest { postponement: Some(PostponementEnd::Expired), was_parked: false });
        for mut predictor in [other_kind, seek] {
            predictor.record_unexpected(None);
            after(&mut predictor, 1, AT_ONCE);
            assert_eq!(requests_until_postponed(&mut predictor), 4096 + 16);
        }
    }
}
