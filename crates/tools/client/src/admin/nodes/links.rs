//! Has brokers try their links to each other.

use std::time::Duration;

use record::BrokerId;
use tokio::task::JoinSet;
use tokio::time::timeout;
use wire::messages::check_links::{CheckLinksRequest, CheckLinksResponse};
use wire::{ApiKey, ErrorCode};

use crate::{Address, Admin, Broker, CallError, Refusal, RequestError};

/// The time within which one broker must answer another.
const PATIENCE: Duration = Duration::from_secs(2);
/// The subject of errors.
const SUBJECT: &str = "the links between brokers";

/// A broker that can't connect to another one.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct BrokenLink {
    /// The broker that has tried to connect.
    pub from: BrokerId,
    /// The broker that it could not reach.
    pub to: BrokerId,
    /// The failure in words, with the address that was tried.
    pub reason: String,
}

impl Admin {
    /// Has each of `brokers` connect to the others, and returns the links that don't work, sorted. Brokers of Apache
    /// Kafka try no links. Needs Describe on the cluster.
    ///
    /// # Errors
    /// A broker refused or did not respond, so its links are unknown.
    pub async fn check_links(&self, brokers: &[&Broker]) -> Result<Vec<BrokenLink>, RequestError> {
        let mut tasks = JoinSet::new();
        for broker in brokers.iter().filter(|_| brokers.len() > 1) {
            let (admin, id, address) = (self.clone(), broker.id, broker.address.clone());
            tasks.spawn(async move {
                let (api, after) = (ApiKey::CHECK_LINKS, 2 * PATIENCE);
                let tried = timeout(after, admin.links_of(id, &address)).await;
                tried.unwrap_or_else(|_| Err(CallError::TimedOut { address, api, after }.into()))
            });
        }
        let mut broken = tasks.join_all().await.into_iter().collect::<Result<Vec<_>, _>>()?.concat();
        broken.retain(|link| brokers.iter().any(|broker| broker.id == link.to));
        broken.sort_by_key(|link| (link.from, link.to));
        Ok(broken)
    }

    async fn links_of(&self, from: BrokerId, address: &Address) -> Result<Vec<BrokenLink>, RequestError> {
        let request = CheckLinksRequest { timeout_ms: PATIENCE.as_millis() as i32 };
        let frame = match self.client.call_own(address, &request, SUBJECT).await {
            Err(error) if error.code() == Some(ErrorCode::UNSUPPORTED_VERSION) => return Ok(Vec::new()),
            called => called?,
        };
        let response = frame.read::<CheckLinksResponse<'_>>()?;
        Refusal::check(response.error_code, || SUBJECT.to_owned())?;
        let broken = response.unreachable.iter();
        Ok(broken.map(|to| BrokenLink { from, to: BrokerId(to.broker_id), reason: to.reason.to_owned() }).collect())
    }
}
