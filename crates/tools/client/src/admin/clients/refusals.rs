//! Collects the latest refused logins, failed TLS handshakes and denied requests of all brokers.

use std::cmp::Reverse;
use std::net::IpAddr;
use std::time::Duration;

use access::{Operation, ResourceType};
use record::{BrokerId, Timestamp};
use tokio::task::JoinSet;
use tokio::time::timeout;
use wire::ApiKey;
use wire::messages::describe_refusals::{
    DENIED_REQUEST, DescribeRefusalsRequest, DescribeRefusalsResponse, DescribedRefusal, FAILED_HANDSHAKE,
    REFUSED_LOGIN,
};

use super::connection::unsigned;
use super::monitor::FENCED_PATIENCE;
use crate::admin::{Admin, RegisteredBroker};
use crate::{Address, CallError, Refusal, RequestError};

/// The subject of errors.
const SUBJECT: &str = "the refusals";

/// The refusals that the brokers of a cluster remember.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct RefusedAttempts {
    /// The attempts that brokers have refused, the latest first.
    pub attempts: Vec<RefusedAttempt>,
    /// The brokers that have responded, sorted by id. Each has the number of its refusals that `attempts` lacks.
    pub forgotten: Vec<(BrokerId, u64)>,
    /// The brokers whose refusals are unknown, sorted by id, each with the reason.
    pub unknown: Vec<(BrokerId, RequestError)>,
}

/// An attempt of a client that one broker has refused, with its repeats. Times are measured on the broker's clock.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RefusedAttempt {
    /// The broker that has refused.
    pub node: BrokerId,
    /// The address from which the client has connected.
    pub host: IpAddr,
    /// The user of a denied request, or the name that the client has claimed in a login.
    pub user: Option<String>,
    /// The step that the client has tried.
    pub step: RefusedStep,
    /// The reason for the latest repeat, in words.
    pub reason: String,
    /// `true` if the broker has kept only the first 255 bytes of the user's or the resource's name.
    pub is_cut: bool,
    /// The number of times that the broker has refused the same.
    pub count: u64,
    /// The time of the first refusal.
    pub first: Timestamp,
    /// The time of the latest refusal.
    pub last: Timestamp,
    /// The time since the latest refusal.
    pub ago: Duration,
}

/// The step at which a broker has refused a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RefusedStep {
    /// The TLS handshake has failed.
    Handshake {
        /// The name of the listener.
        listener: String,
    },
    /// The client could not log in.
    Login {
        /// The name of the listener.
        listener: String,
    },
    /// ACLs have denied an operation.
    Request {
        /// The name of the request's API, such as `Produce`.
        api: String,
        /// The operation that the request needs.
        operation: Operation,
        /// The type of the resource.
        resource_type: ResourceType,
        /// The name of the resource.
        resource_name: String,
    },
}

impl Admin {
    /// Returns the latest refused logins, failed TLS handshakes and denied requests of all brokers. Needs Describe on
    /// the cluster. The result names the brokers that refuse, don't keep refusals, or don't respond within `patience`.
    ///
    /// # Errors
    /// No broker has listed the brokers.
    pub async fn describe_refusals(&self, patience: Duration) -> Result<RefusedAttempts, RequestError> {
        let mut tasks = JoinSet::new();
        for RegisteredBroker { broker, is_fenced } in self.describe_node_briefly().await?.brokers {
            let (admin, after) = (self.clone(), if is_fenced { patience.min(FENCED_PATIENCE) } else { patience });
            tasks.spawn(async move {
                let asked = timeout(after, admin.refusals_of(broker.id, &broker.address)).await;
                let late = CallError::TimedOut { address: broker.address, api: ApiKey::DESCRIBE_REFUSALS, after };
                (broker.id, asked.unwrap_or_else(|_| Err(late.into())))
            });
        }
        let mut results = tasks.join_all().await;
        results.sort_by_key(|(node, _)| *node);
        let mut all = RefusedAttempts::default();
        for (node, result) in results {
            match result {
                Ok((attempts, forgotten)) => {
                    all.attempts.extend(attempts);
                    all.forgotten.push((node, forgotten));
                }
                Err(error) => all.unknown.push((node, error)),
            }
        }
        all.attempts.sort_by_key(|attempt| Reverse(attempt.last.0));
        Ok(all)
    }

    /// Returns the refusals of one broker, and the number of those that are missing.
    async fn refusals_of(&self, node: BrokerId, address: &Address) -> Result<(Vec<RefusedAttempt>, u64), RequestError> {
        let frame = self.client.call_own(address, &DescribeRefusalsRequest { max_refusals: i32::MAX }, SUBJECT).await?;
        let response = frame.read::<DescribeRefusalsResponse<'_>>()?;
        Refusal::check(response.error_code, || SUBJECT.to_owned())?;
        let (mut attempts, mut missing) = (Vec::new(), unsigned(response.omitted));
        for described in &response.refusals {
            match attempt(node, response.timestamp, &described) {
                Some(attempt) => attempts.push(attempt),
                None => missing = missing.saturating_add(unsigned(described.count)),
            }
        }
        Ok((attempts, missing))
    }
}

/// Converts an entry of a response. Returns `None` if the entry has a kind or an operation of a later release.
fn attempt(node: BrokerId, now_ms: i64, described: &DescribedRefusal<'_>) -> Option<RefusedAttempt> {
    let step = match described.kind {
        FAILED_HANDSHAKE => RefusedStep::Handshake { listener: described.listener.to_owned() },
        REFUSED_LOGIN => RefusedStep::Login { listener: described.listener.to_owned() },
        DENIED_REQUEST => RefusedStep::Request {
            api: ApiKey(described.api_key).to_string(),
            operation: Operation::from_code(described.operation)?,
            resource_type: ResourceType::from_code(described.resource_type)?,
            resource_name: described.resource_name.to_owned(),
        },
        _ => return None,
    };
    Some(RefusedAttempt {
        node,
        host: described.host.parse().ok()?,
        user: described.user.map(str::to_owned),
        step,
        reason: described.reason.to_owned(),
        is_cut: described.is_cut,
        count: unsigned(described.count),
        first: Timestamp(described.first_timestamp),
        last: Timestamp(described.last_timestamp),
        ago: Duration::from_millis(unsigned(now_ms.saturating_sub(described.last_timestamp))),
    })
}
