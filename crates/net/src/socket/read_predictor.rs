//! Prediction of whether a peer has sent another request while its last ones were handled.
//!
//! Producers send several requests without waiting for responses. A read right after a turn finds the next request
//! without a call of `epoll_wait`. For a peer that waits for its response first, such a read is a wasted system call,
//! so it is rarely tried.

/// The number of reads that wait for an event of the kernel after too many reads without waiting have found nothing.
/// Then a read without waiting is tried again.
const READS_TO_SKIP: u8 = 64;
/// The number of further reads without waiting for an event that may find nothing, after one such read has found bytes.
const FAILURES_PER_SUCCESS: u8 = 2;
/// The largest number of reads without waiting for an event that may find nothing in a row, before the connection waits
/// for events again.
const FAILURES_MAX: u8 = 4;

/// The outcome of the latest early reads of one connection, by which the next ones are decided. An early read is one
/// that does not wait for an event of the kernel.
#[derive(Debug, Default)]
pub(crate) struct SpeculativeReadPredictor {
    /// The number of reads that wait for an event of the kernel until a read without waiting is tried again.
    reads_to_skip: u8,
    /// The number of reads without waiting for an event that may still find nothing before the connection waits for
    /// events again.
    failures_left: u8,
}

impl SpeculativeReadPredictor {
    /// Returns whether to read from the connection at once instead of waiting for an event. Must be called once after
    /// each read.
    pub fn should_read_early(&mut self) -> bool {
        if self.failures_left == 0 && self.reads_to_skip > 0 {
            self.reads_to_skip -= 1;
            return false;
        }
        true
    }

    /// Records whether an early read, one that did not wait for an event, found bytes.
    pub fn record(&mut self, has_found_bytes: bool) {
        if has_found_bytes {
            self.failures_left = FAILURES_MAX.min(self.failures_left + FAILURES_PER_SUCCESS);
        } else {
            self.failures_left = self.failures_left.saturating_sub(1);
            self.reads_to_skip = READS_TO_SKIP;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the indexes of those of `reads` reads after which the predictor tries to read without waiting for an
    /// event. `finds_bytes` gives the outcome of each attempt.
    fn early_reads(reads: usize, finds_bytes: impl Fn(usize) -> bool) -> Vec<usize> {
        let mut predictor = SpeculativeReadPredictor::default();
        let mut is_early = |read: &usize| {
            let is_early = predictor.should_read_early();
            if is_early {
                predictor.record(finds_bytes(*read));
            }
            is_early
        };
        (0..reads).filter(|read| is_early(read)).collect()
    }

    #[test]
    fn a_peer_that_sends_ahead_is_read_early_after_each_read() {
        assert_eq!(early_reads(20, |_| true).len(), 20);
        assert_eq!(early_reads(20, |read| read % 2 == 0).len(), 20, "one success in two attempts is enough");
    }

    #[test]
    fn a_peer_that_waits_for_responses_is_rarely_read_early() {
        let skipped = usize::from(READS_TO_SKIP);
        assert_eq!(early_reads(3 * skipped, |_| false), [0, skipped + 1, 2 * (skipped + 1)]);
        assert_eq!(early_reads(skipped, |read| read < 2), [0, 1, 2, 3, 4, 5], "four failures end the early reads");
    }
}
