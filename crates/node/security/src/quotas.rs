//! Limits what clients use by the quotas of the cluster: bytes, the time of event loops, and changes of the metadata
//! (KIP-13, KIP-546, KIP-599).
//!
//! ```text
//! ClientQuotas in the metadata --of_client--> QuotaAllowance, shared by all clients of one quota
//!                                                 ^
//! Connection --limits--> ClientQuotaAllowances ---'
//! ```
//!
//! A client that has used up a quota gets its response at once, with the time for which it must pause. The connection
//! reads no request in this time (KIP-219). A fetch gets no records meanwhile, on whichever connection it comes.

mod client_rate_limiters;
mod controller_mutations;
mod forwarded_throttle;
mod rate_limiter;

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use config::QuotaWindows;
use host::Clock;
use metadata::decide::{
    CONNECTION_CREATION_RATE, CONSUMER_BYTE_RATE, CONTROLLER_MUTATION_RATE, PRODUCER_BYTE_RATE, REQUEST_PERCENTAGE,
};
use metadata::image::ClientQuotas;
use parking_lot::Mutex;

pub use client_rate_limiters::{CachedClientQuotas, ClientQuotaAllowances};
pub use controller_mutations::ControllerMutationQuota;
pub use forwarded_throttle::throttle_time;
use rate_limiter::QuotaAllowance;

/// The number of allowances above which unused ones are removed, as soon as there are twice as many as at the last
/// removal.
const KEPT_MIN: usize = 1024;
/// The longest time between two removals of unused allowances while clients come.
const REMOVAL_INTERVAL: Duration = Duration::from_secs(600);
/// The longest time before a connection is closed whose address opens too many.
const REFUSAL_DELAY_MAX: Duration = Duration::from_secs(1);

/// The allowances of the clients that use this node.
#[derive(Debug)]
pub struct Quotas {
    clock: Clock,
    windows: QuotaWindows,
    allowances: Mutex<QuotaAllowanceTable>,
}

#[derive(Debug, Default)]
struct QuotaAllowanceTable {
    by_owner: HashMap<QuotaEntity, Arc<QuotaAllowance>>,
    /// The number of allowances that were left when unused ones were last removed.
    left: usize,
    /// The time on the monotonic clock at which unused allowances were last removed.
    removed_at: Duration,
}

/// The clients that share an allowance: those of one user, with one client id, or both. An IP address stands in place
/// of the client id.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct QuotaEntity {
    key: &'static str,
    user: Option<Box<str>>,
    client_id: Option<Box<str>>,
}

impl Quotas {
    /// Creates the state of quotas that are measured over these `windows`.
    pub fn new(clock: Clock, windows: QuotaWindows) -> Quotas {
        Quotas { clock, windows, allowances: Mutex::default() }
    }

    /// Returns the limits of the clients of this user with this client id; `None` if no quota applies to them.
    fn of_client(&self, quotas: &ClientQuotas, user: &str, client_id: &str) -> Option<Arc<ClientQuotaAllowances>> {
        let (clients, mutations) = (self.windows.clients.burst(), self.windows.mutations.burst());
        let find = |key, burst| self.allowance(quotas, (key, burst), user, client_id);
        let names_user = |key| quotas.of_client(key, user, client_id).is_some_and(|quota| quota.names_user);
        let limits = ClientQuotaAllowances {
            is_user_named: [PRODUCER_BYTE_RATE, CONSUMER_BYTE_RATE, REQUEST_PERCENTAGE, CONTROLLER_MUTATION_RATE]
                .into_iter()
                .any(names_user),
            clock: self.clock.clone(),
            produced: find(PRODUCER_BYTE_RATE, clients),
            fetched: find(CONSUMER_BYTE_RATE, clients),
            busy: find(REQUEST_PERCENTAGE, clients),
            mutations: find(CONTROLLER_MUTATION_RATE, mutations),
        };
        limits.has_any().then(|| Arc::new(limits))
    }

    /// Counts a new connection from `address`. Returns the time after which it is closed, if the address has used up
    /// its quota on new connections (KIP-612); `None` to serve it.
    pub fn excess_connection(&self, quotas: &ClientQuotas, address: IpAddr) -> Option<Duration> {
        if quotas.is_empty() {
            return None;
        }
        let address = address.to_canonical().to_string();
        let limit = quotas.of_ip(CONNECTION_CREATION_RATE, &address)?;
        let owner = QuotaEntity { key: CONNECTION_CREATION_RATE, user: None, client_id: Some(address.into()) };
        let allowance = self.shared(owner, self.windows.clients.burst(), limit);
        let now = self.clock.monotonic();
        let pause = allowance.pause(now);
        // A rejected connection costs nothing, or a client that keeps retrying would never get in.
        if pause.is_zero() {
            allowance.spend(1.0, now);
        }
        (!pause.is_zero()).then(|| pause.min(REFUSAL_DELAY_MAX))
    }

    /// Returns the allowance for the quota `key` that a client shares with others; `None` if the client has no such
    /// quota.
    fn allowance(
        &self,
        quotas: &ClientQuotas,
        (key, burst): (&'static str, Duration),
        user: &str,
        client_id: &str,
    ) -> Option<Arc<QuotaAllowance>> {
        let quota = quotas.of_client(key, user, client_id)?;
        let owner = QuotaEntity {
            key,
            user: quota.is_of_user.then(|| user.into()),
            client_id: quota.is_of_client_id.then(|| client_id.into()),
        };
        Some(self.shared(owner, burst, quota.limit))
    }

    fn shared(&self, owner: QuotaEntity, burst: Duration, limit: f64) -> Arc<QuotaAllowance> {
        let mut allowances = self.allowances.lock();
        allowances.remove_unused(self.clock.monotonic());
        let allowance = allowances.by_owner.entry(owner).or_insert_with(|| Arc::new(QuotaAllowance::new(burst)));
        // A changed quota keeps its allowance, so clients that are connected already get the new limit.
        allowance.set_limit(limit);
        Arc::clone(allowance)
    }
}

impl QuotaAllowanceTable {
    /// Removes the allowances that no connection uses, except those with which clients have used more than their limit
    /// lately. Does nothing if the last removal was a short time ago and few allowances have been added since.
    fn remove_unused(&mut self, now: Duration) {
        let is_due = now.saturating_sub(self.removed_at) >= REMOVAL_INTERVAL;
        if !is_due && self.by_owner.len() < 2 * self.left.max(KEPT_MIN) {
            return;
        }
        // A debt outlives its connections, or a client could escape it by reconnecting.
        self.by_owner.retain(|_, allowance| Arc::strong_count(allowance) > 1 || allowance.is_needed(now));
        self.by_owner.shrink_to(KEPT_MIN);
        (self.left, self.removed_at) = (self.by_owner.len(), now);
    }
}

#[cfg(test)]
mod tests;
