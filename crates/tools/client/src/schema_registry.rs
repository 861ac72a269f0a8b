//! Requests to the schema registry of an Ottla cluster, which runs on the broker that leads the registry's topic.

use std::time::Duration;

use bytes::Bytes;
use net::outgoing::{Connection, ResponseFrame};
use tokio::time::{Instant, sleep, timeout};
use wire::messages::schema_registry::{SchemaRegistryRequest, SchemaRegistryResponse};
use wire::{ApiKey, ErrorCode};

use crate::boxed_future::BoxedFuture;
use crate::client::ConnectionPurpose;
use crate::{Address, CallError, Client, Refusal, RequestError};

const SUBJECT: &str = "the schema registry";
/// The time without a response after which the client asks other brokers whether the leader has changed.
const SILENCE_MAX: Duration = Duration::from_secs(2);

/// A response of the schema registry's HTTP API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegistryResponse {
    /// The HTTP status, such as 200 or 404.
    pub status: u16,
    /// The body, which is JSON for all but a few requests.
    pub body: Bytes,
}

/// One try of a request that got no response of the registry.
struct FailedAttempt {
    error: RequestError,
    /// `true` if a change that the request asks for may take effect all the same.
    may_take_effect: bool,
    /// The broker that the failed one has named as the leader.
    leader: Option<Address>,
}

impl FailedAttempt {
    fn unsent(error: impl Into<RequestError>) -> FailedAttempt {
        FailedAttempt { error: error.into(), may_take_effect: false, leader: None }
    }

    fn unanswered(error: CallError) -> FailedAttempt {
        FailedAttempt { error: error.into(), may_take_effect: true, leader: None }
    }
}

/// A request to a registry's broker without a response so far. If the request fails or its caller gives up, the broker
/// may hang or lead no longer, and the next request searches for the leader.
struct AwaitedLeader<'c> {
    client: &'c Client,
    /// The broker that has got the request; `None` once it has responded.
    address: Option<&'c Address>,
}

impl Drop for AwaitedLeader<'_> {
    fn drop(&mut self) {
        if let Some(address) = self.address {
            self.client.registry_leader().take_if(|known| *known == *address);
        }
    }
}

impl Client {
    /// Sends one request of the schema registry's HTTP API to the registry of the cluster. `method` is in capitals, and
    /// `target` is the percent-encoded path with the query, such as `/subjects?deleted=true`. A refusal of the registry
    /// is a response with a status of 400 or more.
    ///
    /// The client finds the registry's broker, and retries temporary errors until the request timeout has passed. It
    /// doesn't repeat a `DELETE` that may have taken effect.
    ///
    /// # Errors
    /// The registry did not respond in time. A cluster of Apache Kafka, or one whose registry is switched off,
    /// causes a refusal with [`ErrorCode::UNSUPPORTED_VERSION`] at once.
    pub async fn schema_registry(
        &self,
        method: &str,
        target: &str,
        body: &[u8],
    ) -> Result<RegistryResponse, RequestError> {
        self.call_registry(SchemaRegistryRequest { method, target, body, seen_offset: 0 }).await
    }

    fn call_registry<'a>(
        &'a self,
        request: SchemaRegistryRequest<'a>,
    ) -> BoxedFuture<'a, Result<RegistryResponse, RequestError>> {
        Box::pin(async move {
            let deadline = Instant::now() + self.config().request_timeout;
            // A second deletion of `latest` would remove another version. Other changes give the same result again.
            let is_repeatable = request.method != "DELETE";
            let (mut named, mut tries) = (None, 0);
            loop {
                let failed = match self.try_registry(&request, named.take()).await {
                    Ok(response) => return Ok(response),
                    Err(failed) => failed,
                };
                let may_retry = failed.error.is_retriable() && (is_repeatable || !failed.may_take_effect);
                if !may_retry || Instant::now() >= deadline {
                    return Err(failed.error);
                }
                // Only the first redirection needs no pause: brokers with different metadata may name each other.
                if tries > 0 || failed.leader.is_none() {
                    self.pause(tries / 2).await;
                }
                (named, tries) = (failed.leader, tries + 1);
            }
        })
    }

    /// Sends `request` once: to the `named` broker, or to the one that has responded last, or to any.
    async fn try_registry(
        &self,
        request: &SchemaRegistryRequest<'_>,
        named: Option<Address>,
    ) -> Result<RegistryResponse, FailedAttempt> {
        let known = self.registry_leader().clone();
        let address = match named.or_else(|| known.clone()) {
            Some(address) => address,
            None => self.any_address().await.map_err(FailedAttempt::unsent)?,
        };
        let (mut awaited, begun) = (AwaitedLeader { client: self, address: Some(&address) }, Instant::now());
        let response = tokio::select! {
            biased;
            response = self.ask_registry(&address, known.as_ref() == Some(&address), request) => response?,
            successor = self.successor_of(&address) => {
                let (address, api, after) = (address.clone(), ApiKey::SCHEMA_REGISTRY, begun.elapsed());
                let silent = FailedAttempt::unanswered(CallError::TimedOut { address, api, after });
                return Err(FailedAttempt { leader: Some(successor), ..silent });
            }
        };
        awaited.address = None;
        *self.registry_leader() = Some(address.clone());
        Ok(response)
    }

    async fn any_address(&self) -> Result<Address, RequestError> {
        // The client learns of the other brokers here, and passes over one that hangs.
        self.metadata(Some(&[]), false).await?;
        Ok(self.any_connection().await?.address().clone())
    }

    /// Sends `request` to the broker at `address`. Unless the broker is known to have the API, checks that first.
    fn ask_registry<'a>(
        &'a self,
        address: &'a Address,
        has_api: bool,
        request: &'a SchemaRegistryRequest<'a>,
    ) -> BoxedFuture<'a, Result<RegistryResponse, FailedAttempt>> {
        Box::pin(async move {
            if !has_api {
                self.check_own_api(address, ApiKey::SCHEMA_REGISTRY, SUBJECT).await.map_err(FailedAttempt::unsent)?;
            }
            let connection = self.connection(address, purpose_of(request)).await.map_err(FailedAttempt::unsent)?;
            let frame = call_unless_late(&connection, request).await.map_err(FailedAttempt::unanswered)?;
            let response = frame.read::<SchemaRegistryResponse<'_>>().map_err(FailedAttempt::unanswered)?;
            let SchemaRegistryResponse { error_code, error_message, leader_host, leader_port: port, .. } = response;
            match Refusal::check_with(error_code, error_message, || SUBJECT.to_owned()) {
                Ok(()) => Ok(RegistryResponse { status: response.status, body: frame.share(response.body) }),
                Err(refusal) => Err(FailedAttempt {
                    error: refusal.into(),
                    may_take_effect: !has_changed_nothing(error_code),
                    leader: leader_host.map(|host| Address { host: host.to_owned(), port }),
                }),
            }
        })
    }

    /// Waits until other brokers say that the one at `silent` leads no longer, and returns the new leader. A machine
    /// that has lost its power closes no connection, and a request to it would take the whole request timeout.
    async fn successor_of(&self, silent: &Address) -> Address {
        let probe = SchemaRegistryRequest { method: "GET", target: "/schemas/types", ..Default::default() };
        loop {
            sleep(SILENCE_MAX).await;
            for other in self.broker_addresses() {
                if other == *silent {
                    continue;
                }
                let probed = timeout(SILENCE_MAX, self.ask_registry(&other, false, &probe)).await;
                match probed {
                    Ok(Ok(_)) => return other,
                    Ok(Err(FailedAttempt { leader: Some(leader), .. })) if leader != *silent => return leader,
                    Ok(Err(FailedAttempt { leader: Some(_), .. })) => break,
                    Ok(Err(_)) | Err(_) => {}
                }
            }
        }
    }
}

/// Sends `request`. If the registry can't rule out that it comes late, sends it once more with the offset that the
/// registry has told (ADR 57).
async fn call_unless_late(
    connection: &Connection,
    request: &SchemaRegistryRequest<'_>,
) -> Result<ResponseFrame, CallError> {
    let frame = connection.call_unlisted(request).await?;
    let SchemaRegistryResponse { error_code, committed_end, .. } = frame.read()?;
    if error_code != ErrorCode::OFFSET_NOT_AVAILABLE {
        return Ok(frame);
    }
    connection.call_unlisted(&SchemaRegistryRequest { seen_offset: committed_end, ..*request }).await
}

/// Returns the connection for `request`. A broker responds in order, and only lookups of one item never take long.
fn purpose_of(request: &SchemaRegistryRequest<'_>) -> ConnectionPurpose {
    let (path, query) = request.target.split_once('?').unwrap_or((request.target, ""));
    let segments: Vec<&str> = path.trim_matches('/').split('/').take(6).collect();
    let item = segments.strip_suffix(&["schema"]).filter(|item| item.len() > 2).unwrap_or(&segments);
    match (request.method, item) {
        // For another format the registry parses the schema.
        ("GET" | "HEAD", _) if query.contains("format=") => ConnectionPurpose::SchemaReads,
        (
            "GET" | "HEAD",
            ["schemas", "ids" | "guids", _]
            | ["subjects", _, "versions", _]
            | ["schemas", "types"]
            | ["config" | "associations", ..],
        ) => ConnectionPurpose::SchemaLookups,
        ("GET" | "HEAD", _) | ("POST", ["subjects", _]) => ConnectionPurpose::SchemaReads,
        ("POST", ["compatibility", ..]) => ConnectionPurpose::SchemaChecks,
        _ => ConnectionPurpose::SchemaChanges,
    }
}

fn has_changed_nothing(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::NOT_LEADER_OR_FOLLOWER
            | ErrorCode::LEADER_NOT_AVAILABLE
            | ErrorCode::NOT_ENOUGH_REPLICAS
            | ErrorCode::OFFSET_NOT_AVAILABLE
            | ErrorCode::THROTTLING_QUOTA_EXCEEDED
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_requests_that_never_take_long_share_the_connection_of_lookups() {
        use ConnectionPurpose::{SchemaChanges, SchemaChecks, SchemaLookups, SchemaReads};
        for (method, target, expected) in [
            ("GET", "/schemas/ids/7?subject=a", SchemaLookups),
            ("GET", "/subjects/a/versions/latest/schema", SchemaLookups),
            ("GET", "/schemas/ids/7?format=serialized", SchemaReads),
            ("GET", "/schemas/ids/7/versions", SchemaReads),
            ("GET", "/subjects", SchemaReads),
            ("POST", "/subjects/schema", SchemaReads),
            ("POST", "/compatibility/subjects/a/versions", SchemaChecks),
            ("POST", "/subjects/a/versions", SchemaChanges),
            ("DELETE", "/subjects/a/versions/1", SchemaChanges),
        ] {
            let request = SchemaRegistryRequest { method, target, ..Default::default() };
            assert_eq!(purpose_of(&request), expected, "{method} {target}");
        }
    }
}
