//! Lets elections wait longer after some have failed. A vote needs a sync on the candidate and one on the voter, so on
//! slow disks no election ends within Raft's usual timeout.

use record::LeaderEpoch;

/// The largest factor for the timeouts. An election then lasts 8 to 16 s.
const FACTOR_MAX: u32 = 8;
/// The number of ticks with one leader after which the factor halves: a minute.
const CALM_TICKS: u32 = 600;

/// One member's record of the latest elections.
#[derive(Debug, Default)]
pub(super) struct ElectionBackoff {
    doublings: u32,
    /// The epoch at the last tick, and whether a leader has worked in it.
    epoch: Option<(LeaderEpoch, bool)>,
    /// The number of ticks with a leader since the factor has changed.
    calm_ticks: u32,
}

impl ElectionBackoff {
    /// Returns the factor by which the timeouts are longer than usual.
    pub(super) fn factor(&self) -> u32 {
        1 << self.doublings
    }

    /// Takes a tick in `epoch`. Only an election that had the consent of a majority raises the epoch, so a member that
    /// is cut off doesn't back off.
    pub(super) fn tick(&mut self, epoch: LeaderEpoch, has_leader: bool) {
        // The epoch that a member has at its start may have had a leader before.
        let (last, had_leader) = self.epoch.unwrap_or((epoch, true));
        self.epoch = Some((epoch, has_leader || had_leader && epoch == last));
        self.calm_ticks += u32::from(has_leader);
        if epoch != last && !had_leader && self.factor() < FACTOR_MAX {
            (self.doublings, self.calm_ticks) = (self.doublings + 1, 0);
            tracing::info!(
                factor = self.factor(),
                "an election of the active controller has failed, so elections wait longer; disks or the network may \
                 be slow"
            );
        } else if self.calm_ticks >= CALM_TICKS {
            (self.doublings, self.calm_ticks) = (self.doublings.saturating_sub(1), 0);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the factor after each of `ticks`, which have an epoch and whether it has a leader.
    fn factors(backoff: &mut ElectionBackoff, ticks: &[(i32, bool)]) -> Vec<u32> {
        let after = |(epoch, has_leader): &(i32, bool)| {
            backoff.tick(LeaderEpoch(*epoch), *has_leader);
            backoff.factor()
        };
        ticks.iter().map(after).collect()
    }

    #[test]
    fn only_an_epoch_without_a_leader_doubles_the_timeouts_and_calm_halves_them() {
        let mut backoff = ElectionBackoff::default();
        assert_eq!(factors(&mut backoff, &[(1, false), (2, false), (2, true), (2, false), (3, false)]), [1; 5]);
        assert_eq!(
            factors(&mut backoff, &[(4, false), (4, false), (5, false), (6, false), (7, true)]),
            [2, 2, 4, 8, 8]
        );
        let calm = factors(&mut backoff, &[(7, true); 3 * CALM_TICKS as usize]);
        assert_eq!([calm[CALM_TICKS as usize], calm[calm.len() - 1]], [4, 1]);
    }
}
