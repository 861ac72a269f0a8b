//! [`FailedLogins`]: the limit on wrong credentials from one address.

use std::net::IpAddr;
use std::time::Duration;

use net::http::network_of;
use tokio::time::Instant;

use super::expiring::Expiring;
use crate::web::Problem;

/// The number of failures within [`WINDOW`] after which an address may try no further credentials.
const FAILURES_MAX: u32 = 10;
/// The time from the first attempt of an address until its failures are forgotten.
const WINDOW: Duration = Duration::from_secs(60);
/// The largest number of addresses whose failures are known.
const ADDRESSES_MAX: usize = 4096;

/// The recent failed logins by address.
pub struct FailedLogins(Expiring<(IpAddr, u32)>);

impl FailedLogins {
    /// Creates the counts without a failure.
    pub fn new() -> FailedLogins {
        FailedLogins(Expiring::new(ADDRESSES_MAX))
    }

    /// Counts an attempt as failed, before its result is known: a guesser doesn't wait for a refusal. Refuses the
    /// attempt if `peer` has failed too often.
    pub fn begin(&mut self, peer: IpAddr, now: Instant) -> Result<(), Problem> {
        let network = network_of(peer);
        match self.0.find(now, |(found, _)| *found == network) {
            None => self.0.insert((network, 1), now + WINDOW),
            Some(entry) if entry.value.1 < FAILURES_MAX => entry.value.1 += 1,
            Some(entry) => {
                let seconds = (entry.expires - now).as_secs() + 1;
                let problem = Problem::new(429, "Too many logins from this address have failed.");
                return Err(problem.advice(format!("Try again in {seconds} s.")));
            }
        }
        Ok(())
    }

    /// Takes back the count of an attempt that has succeeded. Earlier failures stay, because they may concern another
    /// user.
    pub fn succeed(&mut self, peer: IpAddr, now: Instant) {
        let network = network_of(peer);
        if let Some(entry) = self.0.find(now, |(found, _)| *found == network) {
            entry.value.1 = entry.value.1.saturating_sub(1);
        }
    }

    /// Forgets the addresses whose window has passed.
    pub fn sweep(&mut self, now: Instant) {
        self.0.sweep(now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_failures_block_a_network_and_only_for_the_window() {
        let (mut failed, now) = (FailedLogins::new(), Instant::now());
        let [guesser, neighbour, other] = ["fd00::1", "fd00::2", "fd01::1"].map(|address| address.parse().unwrap());
        for _ in 0..FAILURES_MAX {
            failed.begin(guesser, now).unwrap();
            failed.succeed(guesser, now);
            failed.begin(guesser, now).unwrap();
        }
        assert_eq!(failed.begin(neighbour, now).unwrap_err().status, 429);
        failed.begin(other, now).unwrap();
        failed.begin(guesser, now + WINDOW).unwrap();
    }
}
