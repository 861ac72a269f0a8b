//! [`UserTotals`]: the traffic of each user since the start of the node, for the metrics.

use std::collections::BTreeMap;

/// The number of users with totals of their own. Users can be as many as an identity provider has.
const USERS_MAX: usize = 1000;
/// The name under which all further users are summed. A principal always has a colon.
const OTHERS: &str = "others";

/// The counters of a user or of a connection.
#[derive(Clone, Copy, Default)]
pub struct UserTraffic {
    /// The number of requests.
    pub requests: u64,
    /// The size of the requests, in bytes.
    pub bytes_in: u64,
    /// The size of the responses, in bytes.
    pub bytes_out: u64,
    /// The pauses that quotas have imposed, in milliseconds.
    pub throttled_ms: u64,
}

/// The traffic of each user, by principal.
#[derive(Clone, Default)]
pub struct UserTotals(pub BTreeMap<Box<str>, UserTraffic>);

impl UserTotals {
    /// Adds to `user` what a connection has counted since it had `before`.
    pub(super) fn add(&mut self, user: &str, before: UserTraffic, now: UserTraffic) {
        let user = if self.0.len() < USERS_MAX || self.0.contains_key(user) { user } else { OTHERS };
        let total = self.0.entry(user.into()).or_default();
        total.requests += now.requests - before.requests;
        total.bytes_in += now.bytes_in - before.bytes_in;
        total.bytes_out += now.bytes_out - before.bytes_out;
        total.throttled_ms += now.throttled_ms - before.throttled_ms;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn users_beyond_the_limit_share_one_total() {
        let (mut totals, one) = (UserTotals::default(), UserTraffic { requests: 1, ..UserTraffic::default() });
        (0..USERS_MAX + 5).chain([0]).for_each(|user| totals.add(&format!("User:{user}"), UserTraffic::default(), one));
        assert_eq!((totals.0.len(), totals.0["User:0"].requests, totals.0[OTHERS].requests), (USERS_MAX + 1, 2, 5));
    }
}
