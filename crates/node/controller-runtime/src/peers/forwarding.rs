//! Sends requests to the active controller: those of clients in envelopes (KIP-590), and those of this node's broker.

use std::net::IpAddr;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use access::Principal;
use metadata::decide::{CreateTopics, NewTopic, TopicDefaults};
use net::outgoing::{CallError, Connection, Link, Links, ResponseFrame};
use record::BrokerId;
use tokio::time::{Instant, sleep, timeout_at};
use wire::messages::allocate_producer_ids::{AllocateProducerIdsRequest, AllocateProducerIdsResponse};
use wire::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use wire::messages::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse,
};
use wire::messages::envelope::{DefaultPrincipalData, EnvelopeRequest, EnvelopeResponse};
use wire::{ApiKey, Array, ErrorCode, KafkaError, Message, Request};

use super::Peers;

/// The pause before a request is sent again, because the active controller has changed or can't be reached.
const PAUSE: Duration = Duration::from_millis(50);

/// The client whose request is forwarded.
#[derive(Debug, Clone)]
pub struct ForwardedClient {
    /// The identity that the client has proved.
    pub principal: Principal,
    /// `true` if the client has logged in with a delegation token.
    pub is_delegated: bool,
    /// The IP address from which the client has connected.
    pub address: IpAddr,
}

/// Returns the decision in a response for [`Peers::ask_active`]; `None` if the controller is no longer active.
pub fn decision(code: ErrorCode, message: Option<&str>) -> Option<Result<(), KafkaError>> {
    match code {
        ErrorCode::NOT_CONTROLLER => None,
        ErrorCode::NONE => Some(Ok(())),
        code => Some(Err(KafkaError { code, message: message.map(|text| text.to_owned().into()) })),
    }
}

impl Peers {
    /// Forwards a client's request, with its header, to the active controller. Returns the response with its header, as
    /// the client expects it. Waits for an active controller, at most as long as a request to another node may take.
    ///
    /// # Errors
    /// NOT_CONTROLLER if no active controller could be reached in time. Clients retry.
    pub async fn forward(&self, request: &[u8], client: &ForwardedClient) -> Result<Vec<u8>, ErrorCode> {
        let (kind, name) = (client.principal.kind(), client.principal.name());
        let principal =
            DefaultPrincipalData { r#type: kind, name, token_authenticated: client.is_delegated }.to_bytes();
        // The controller checks ACLs against this address, so an IPv4 client of an IPv6 socket goes as IPv4.
        let address = match client.address.to_canonical() {
            IpAddr::V4(address) => address.octets().to_vec(),
            IpAddr::V6(address) => address.octets().to_vec(),
        };
        let envelope = EnvelopeRequest {
            request_data: request,
            request_principal: Some(&principal),
            client_host_address: &address,
        };
        let deadline = Instant::now() + self.0.client_timeout;
        loop {
            if let Some(response) = self.call_unless_late(&self.running().forwarding, &envelope, deadline).await
                && let Ok(response) = response.read::<EnvelopeResponse<'_>>()
            {
                match (response.error_code, response.response_data) {
                    (ErrorCode::NONE, Some(data)) => return Ok(data.to_vec()),
                    // The leader of the quorum has changed. The next round goes to the new one.
                    (ErrorCode::NOT_CONTROLLER, _) => {}
                    (ErrorCode::NONE, None) => return Err(ErrorCode::UNKNOWN_SERVER_ERROR),
                    (error, _) => return Err(error),
                }
            }
            pause(deadline).await?;
        }
    }

    /// Gets a block of producer ids for this node's broker from the active controller, which is another node. Waits for
    /// it like [`Peers::forward`].
    ///
    /// # Errors
    /// The controller's error code, or NOT_CONTROLLER if no active controller could be reached in time.
    pub async fn allocate_producer_ids(&self, broker: BrokerId, broker_epoch: i64) -> Result<Range<i64>, ErrorCode> {
        let request = AllocateProducerIdsRequest { broker_id: broker.0, broker_epoch, ..Default::default() };
        let deadline = Instant::now() + self.0.client_timeout;
        loop {
            if let Some(response) = self.call_one(&self.running().forwarding, &request, deadline).await
                && let Ok(response) = response.read::<AllocateProducerIdsResponse>()
            {
                let first = response.producer_id_start;
                match response.error_code {
                    ErrorCode::NONE => return Ok(first..first.saturating_add(i64::from(response.producer_id_len))),
                    ErrorCode::NOT_CONTROLLER => {}
                    error => return Err(error),
                }
            }
            pause(deadline).await?;
        }
    }

    /// Has the active controller, which is another node, create the topics of `creation`. Returns the result of each
    /// topic. Waits like [`Peers::forward`].
    ///
    /// # Errors
    /// NOT_CONTROLLER if no active controller could be reached in time.
    pub async fn create_topics(
        &self,
        creation: &CreateTopics,
        user: Option<&str>,
    ) -> Result<Vec<(String, KafkaError)>, ErrorCode> {
        let request = CreateTopicsRequest {
            topics: creation.topics.iter().map(|topic| creatable(topic, creation.defaults)).collect(),
            timeout_ms: i32::try_from(self.0.client_timeout.as_millis()).unwrap_or(i32::MAX),
            validate_only: creation.validate_only,
            user: user.unwrap_or_default(),
        };
        let deadline = Instant::now() + self.0.client_timeout;
        loop {
            if let Some(response) = self.call_unless_late(&self.running().forwarding, &request, deadline).await
                && let Ok(response) = response.read::<CreateTopicsResponse<'_>>()
                && response.topics.iter().all(|topic| topic.error_code != ErrorCode::NOT_CONTROLLER)
            {
                return Ok(response.topics.iter().map(result_of).collect());
            }
            pause(deadline).await?;
        }
    }

    /// Sends a request of this broker that needs a decision to the active controller, which is another node. Repeats
    /// the request until `result` accepts a response, and waits like [`Peers::forward`].
    ///
    /// # Errors
    /// NOT_CONTROLLER if no active controller could be reached in time.
    pub async fn ask_active<'q, Q: Request + Message<'q>, T>(
        &self,
        request: &Q,
        result: impl Fn(&ResponseFrame) -> Option<T>,
    ) -> Result<T, ErrorCode> {
        let deadline = Instant::now() + self.0.client_timeout;
        loop {
            let response = self.call_unless_late(&self.running().forwarding, request, deadline).await;
            if let Some(result) = response.as_ref().and_then(&result) {
                return Ok(result);
            }
            pause(deadline).await?;
        }
    }

    /// Sends a request of this broker to the active controller, once there is one. Returns `None` if the controller
    /// can't be reached, or if there is none before `deadline`. The request must be harmless at any later time.
    pub(super) async fn call_active<'q, Q: Request + Message<'q>>(
        &self,
        request: &Q,
        deadline: Instant,
    ) -> Option<ResponseFrame> {
        self.call_one(&self.running().controllers, request, deadline).await
    }

    /// Sends a request like [`Peers::call_active`], which the controller refuses with NOT_CONTROLLER if it comes after
    /// another change of what it would change.
    pub(super) async fn call_active_unless_late<'q, Q: Request + Message<'q>>(
        &self,
        request: &Q,
        deadline: Instant,
    ) -> Option<ResponseFrame> {
        self.call_unless_late(&self.running().controllers, request, deadline).await
    }

    /// Returns the connection for heartbeats to the active controller; `None` like [`Peers::call_active`].
    pub(super) async fn heartbeat_connection(&self, deadline: Instant) -> Option<Arc<Connection>> {
        let link = self.link_to_active(&self.running().heartbeats, deadline).await?;
        let connection = timeout_at(deadline, link.connection()).await.ok()?.ok()?;
        Some(Arc::clone(&connection))
    }

    async fn call_one<'q, Q: Request + Message<'q>>(
        &self,
        links: &Links,
        request: &Q,
        deadline: Instant,
    ) -> Option<ResponseFrame> {
        let link = self.link_to_active(links, deadline).await?;
        let connection = timeout_at(deadline, link.connection()).await.ok()?.ok()?;
        let call = connection.call_in(version_of::<Q>(&connection)?, request, Duration::ZERO);
        timeout_at(deadline, call).await.ok()?.ok()
    }

    /// Asks the active controller where its metadata log ends, and then sends `request` with that offset (ADR 57).
    async fn call_unless_late<'q, Q: Request + Message<'q>>(
        &self,
        links: &Links,
        request: &Q,
        deadline: Instant,
    ) -> Option<ResponseFrame> {
        let link = self.link_to_active(links, deadline).await?;
        let connection = timeout_at(deadline, link.connection()).await.ok()?.ok()?;
        let version = version_of::<Q>(&connection)?;
        let seen = timeout_at(deadline, self.metadata_end(&connection)).await.ok()?.ok()?;
        // After the offset was read: it may cover what a client has done since it gave this request up.
        if net::has_client_left() {
            return None;
        }
        let call = async {
            match seen {
                Some(seen) => connection.call_after(seen, version, request).await,
                None => connection.call_in(version, request, Duration::ZERO).await,
            }
        };
        timeout_at(deadline, call).await.ok()?.ok()
    }

    /// Returns the end of the metadata log at the controller behind `connection`; `None` if the controller is one of
    /// Apache Kafka or of 0.41.0, which don't tell it.
    async fn metadata_end(&self, connection: &Connection) -> Result<Option<i64>, CallError> {
        let request = ApiVersionsRequest {
            client_software_name: self.0.connect.software.into(),
            client_software_version: env!("CARGO_PKG_VERSION").into(),
            include_metadata_end: true,
            ..Default::default()
        };
        let response = connection.call(&request).await?;
        let end = response.read::<ApiVersionsResponse<'_>>()?.metadata_end_offset;
        Ok((end >= 0).then_some(end))
    }

    async fn link_to_active(&self, links: &Links, deadline: Instant) -> Option<Arc<Link>> {
        let mut active = self.0.active.subscribe();
        let known = timeout_at(deadline, active.wait_for(Option::is_some)).await.ok()?.ok()?.clone()?;
        links.get(known.node.0).ok()
    }
}

/// Returns the version in which a request of this type goes over `connection`; `None` if the controller has none.
fn version_of<Q: Request>(connection: &Connection) -> Option<i16> {
    // ApiVersions doesn't list Ottla's own APIs.
    if Q::API_KEY.0 > ApiKey::OWN_FROM {
        return Some(Q::VERSIONS.min);
    }
    connection.version_of::<Q>(i16::MAX).ok()
}

/// Returns the request for one topic, which has no assignments. It contains this broker's `defaults`, because those of
/// the controller may differ.
fn creatable(topic: &NewTopic, defaults: TopicDefaults) -> CreatableTopic<'_> {
    let configs = topic.configs.iter().map(|(name, value)| CreatableTopicConfig { name, value: value.as_deref() });
    CreatableTopic {
        name: &topic.name,
        num_partitions: given(topic.num_partitions, defaults.num_partitions),
        replication_factor: given(topic.replication_factor, defaults.replication_factor),
        assignments: Array::EMPTY,
        configs: configs.collect(),
    }
}

/// Returns `number`, or `default` if it is -1.
fn given<T: PartialEq + From<i8>>(number: T, default: T) -> T {
    if number == T::from(-1) { default } else { number }
}

fn result_of(topic: CreatableTopicResult<'_>) -> (String, KafkaError) {
    let message = topic.error_message.map(|message| message.to_owned().into());
    (topic.name.to_owned(), KafkaError { code: topic.error_code, message })
}

/// Waits before a request is sent again. Fails if that would be after `deadline`, or if its client has left.
async fn pause(deadline: Instant) -> Result<(), ErrorCode> {
    if Instant::now() + PAUSE >= deadline || net::has_client_left() {
        return Err(ErrorCode::NOT_CONTROLLER);
    }
    sleep(PAUSE).await;
    Ok(())
}
