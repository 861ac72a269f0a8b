//! The [`Client`]: connections to brokers, and the metadata of the cluster.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use host::{Clock, Rng};
use net::outgoing::{Backoff, ClientSecurity, ConnectOptions, Connection, Impersonation, ResponseFrame};
use parking_lot::{Mutex, MutexGuard};
use record::{BrokerId, PartitionIndex, TopicId};
use tokio::sync::Mutex as AsyncMutex;
use tokio::time::{Instant, sleep};
use wire::messages::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponse};
use wire::{ErrorCode, Message, Request, Text};

use crate::boxed_future::BoxedFuture;
use crate::metadata::{self, ClusterMetadata};
use crate::{Address, AddressError, CallError, ClientConfig, ConnectError, Refusal, RequestError, Sasl, Tls, Topic};

/// The number of requests for the metadata of an unknown topic before the client reports it as missing. A broker may
/// not have heard of a new topic yet.
const UNKNOWN_TOPIC_TRIES: u32 = 3;
/// The number of requests for the metadata of a topic that the broker is asked to create, before the client reports it
/// as missing.
const CREATING_TOPIC_TRIES: u32 = 30;

/// A client of one cluster. Clones are cheap and share connections.
#[derive(Clone)]
pub struct Client {
    shared: Arc<SharedClientState>,
    /// The address that gets the requests which any broker could take; `None` for any broker that can be reached.
    pinned: Option<Arc<Address>>,
}

/// The error of [`Client::connect`] and its variants: the client could not be created.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// The text with the bootstrap addresses is invalid.
    #[error(transparent)]
    Address(#[from] AddressError),
    /// No broker responds at any of the bootstrap addresses.
    #[error(transparent)]
    Request(#[from] RequestError),
}

struct SharedClientState {
    config: ClientConfig,
    /// The settings for all connections, which follow from `config`.
    connecting: ConnectOptions,
    /// The user for whom a node opens the connections; `None` for the client of an application.
    impersonation: Option<Arc<Impersonation>>,
    bootstrap: Vec<Address>,
    slots: Mutex<HashMap<(Address, ConnectionPurpose), Arc<ConnectionSlot>>>,
    known: Mutex<MetadataCache>,
    registry_leader: Mutex<Option<Address>>,
    is_held_up: AtomicBool,
    clock: Clock,
    rng: Rng,
}

/// The purpose of a connection. Kafka responds in order, so a Fetch that waits for records would delay all requests
/// behind it; therefore fetches have a connection of their own, and so have the kinds of requests to the schema
/// registry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum ConnectionPurpose {
    Requests,
    Fetches,
    SchemaLookups,
    SchemaReads,
    SchemaChecks,
    SchemaChanges,
}

/// The connection to one address for one purpose. The task that opens the connection holds the lock, so that other
/// tasks wait for the same connection.
type ConnectionSlot = AsyncMutex<ConnectionState>;

#[derive(Default)]
enum ConnectionState {
    #[default]
    NotYet,
    Open(Arc<Connection>),
    /// The last attempt to connect failed at this time with this error. Tasks that waited for the connection, or that
    /// come soon after, get the error instead of trying again.
    Failed(Instant, ConnectError),
}

#[derive(Default)]
struct MetadataCache {
    brokers: HashMap<BrokerId, Address>,
    topics: HashMap<String, Arc<Topic>>,
    /// The address that gets the requests for any broker, as long as a broker has it.
    preferred: Option<Address>,
}

impl MetadataCache {
    /// Returns the addresses of all brokers, the preferred one first.
    fn addresses(&self) -> Vec<Address> {
        let mut addresses: Vec<Address> = self.brokers.values().cloned().collect();
        addresses.sort_by_key(|address| Some(address) != self.preferred.as_ref());
        addresses
    }

    /// Prefers the broker that a `random` number chooses.
    fn prefer_any(&mut self, random: u64) {
        let index = (random as usize).checked_rem(self.brokers.len()).unwrap_or(0);
        self.preferred = self.brokers.values().nth(index).cloned();
    }

    /// Prefers the next broker in the order of addresses, unless another one than `silent` is preferred already.
    fn pass_over(&mut self, silent: &Address) {
        if self.preferred.as_ref().is_none_or(|preferred| preferred == silent) {
            let later = self.brokers.values().filter(|address| *address > silent).min();
            self.preferred = later.or_else(|| self.brokers.values().min()).cloned();
        }
    }
}

/// A request for any broker that has no response yet. If it times out or its caller gives up, the broker may hang, and
/// further requests go to another one.
struct AwaitedBroker<'c> {
    client: &'c Client,
    /// The broker that has got the request; `None` if no other broker is to be preferred.
    address: Option<Address>,
}

impl Drop for AwaitedBroker<'_> {
    fn drop(&mut self) {
        if let Some(address) = &self.address {
            self.client.known().pass_over(address);
        }
    }
}

impl Client {
    /// Connects to a cluster. `bootstrap` has the addresses of some of its brokers, such as `a:9092,b:9092`.
    ///
    /// # Errors
    /// The addresses are invalid, or no broker responds at any of them.
    pub async fn connect(bootstrap: &str) -> Result<Client, ClientError> {
        Client::connect_with(bootstrap, ClientConfig::default()).await
    }

    /// Connects to a cluster with other settings than the default ones. `bootstrap` has the addresses of some of its
    /// brokers.
    ///
    /// # Errors
    /// The addresses are invalid, or no broker responds at any of them.
    pub async fn connect_with(bootstrap: &str, config: ClientConfig) -> Result<Client, ClientError> {
        Client::connect_any(bootstrap, config, ClientSecurity::default()).await
    }

    /// Connects to a cluster whose listeners are encrypted (`security.protocol=SSL`). `bootstrap` has the addresses of
    /// some of its brokers.
    ///
    /// # Errors
    /// The addresses are invalid, or no broker responds at any of them. If a handshake fails, the text of the error
    /// names the cause, such as a certificate that has expired.
    pub async fn connect_tls(bootstrap: &str, config: ClientConfig, tls: Tls) -> Result<Client, ClientError> {
        Client::connect_any(bootstrap, config, ClientSecurity { tls: Some(tls), sasl: None }).await
    }

    /// Connects to a cluster whose listeners demand a login. `tls` encrypts the connections
    /// (`security.protocol=SASL_SSL`); without it, others can read them (`SASL_PLAINTEXT`). The client logs in again
    /// when the brokers demand it.
    ///
    /// # Errors
    /// The addresses are invalid, or no broker responds at any of them. If the brokers refuse the login, the text of
    /// the error says so.
    pub async fn connect_as(
        bootstrap: &str,
        config: ClientConfig,
        login: Sasl,
        tls: Option<Tls>,
    ) -> Result<Client, ClientError> {
        Client::connect_any(bootstrap, config, ClientSecurity { tls, sasl: Some(login) }).await
    }

    async fn connect_any(
        bootstrap: &str,
        config: ClientConfig,
        protection: ClientSecurity,
    ) -> Result<Client, ClientError> {
        let client = Client::unconnected(bootstrap, config, protection.sasl, protection.tls)?;
        client.metadata(Some(&[]), false).await?;
        Ok(client)
    }

    /// Creates a client that connects only with its first request, for tools that must work while brokers don't
    /// respond. `login` and `tls` are as in [`Client::connect_as`].
    ///
    /// # Errors
    /// The addresses are invalid.
    pub fn unconnected(
        bootstrap: &str,
        config: ClientConfig,
        login: Option<Sasl>,
        tls: Option<Tls>,
    ) -> Result<Client, AddressError> {
        Ok(Client::new(Address::parse_list(bootstrap)?, config, ClientSecurity { tls, sasl: login }, None))
    }

    /// Creates the client of a node's console for one user. `protection` has the credentials of the node. Requests that
    /// any broker could take go to the node itself.
    #[doc(hidden)]
    pub fn impersonating(user: Arc<Impersonation>, config: ClientConfig, protection: ClientSecurity) -> Client {
        Client::new(vec![user.own_address.clone()], config, protection, Some(user))
    }

    /// Returns a client with the same settings and login, which has the id `client_id` and opens connections of its
    /// own. They run on the runtime that uses them first.
    pub fn with_own_connections(&self, client_id: &str) -> Client {
        let SharedClientState { config, connecting, impersonation, bootstrap, .. } = &*self.shared;
        let config = ClientConfig { client_id: client_id.to_owned(), ..config.clone() };
        Client::new(bootstrap.clone(), config, connecting.protection.clone(), impersonation.clone())
    }

    fn new(
        bootstrap: Vec<Address>,
        config: ClientConfig,
        protection: ClientSecurity,
        impersonation: Option<Arc<Impersonation>>,
    ) -> Client {
        let pinned = impersonation.as_ref().map(|user| Arc::new(user.own_address.clone()));
        let shared = SharedClientState {
            connecting: config.connecting(protection),
            config,
            impersonation,
            bootstrap,
            slots: Mutex::default(),
            known: Mutex::default(),
            registry_leader: Mutex::default(),
            is_held_up: AtomicBool::new(false),
            clock: Clock::real(),
            rng: Rng::os(),
        };
        Client { shared: Arc::new(shared), pinned }
    }

    /// Returns the name with which the client logs in by a password; `None` for other clients.
    pub fn user(&self) -> Option<&str> {
        self.shared.connecting.protection.sasl.as_ref()?.user()
    }

    /// Returns the addresses at which the client first looks for the cluster.
    pub fn bootstrap(&self) -> &[Address] {
        &self.shared.bootstrap
    }

    /// Returns the client id that the requests of this client carry.
    pub fn client_id(&self) -> &str {
        &self.shared.config.client_id
    }

    /// Returns a client with the same connections, for which "any broker" is the one at `address`.
    pub(crate) fn pinned(&self, address: &Address) -> Client {
        Client { shared: Arc::clone(&self.shared), pinned: Some(Arc::new(address.clone())) }
    }

    pub(crate) fn config(&self) -> &ClientConfig {
        &self.shared.config
    }

    pub(crate) fn clock(&self) -> &Clock {
        &self.shared.clock
    }

    pub(crate) fn rng(&self) -> &Rng {
        &self.shared.rng
    }

    /// Returns the cached metadata of a topic, or requests it if it is not cached. `create` lets the broker create the
    /// topic if its configuration allows that.
    pub(crate) async fn topic(&self, name: &str, create: bool) -> Result<Arc<Topic>, RequestError> {
        if let Some(topic) = self.known_topic(name) {
            return Ok(topic);
        }
        self.refresh_topic(name, create).await
    }

    /// Returns the cached metadata of a topic if it has all of `partitions`, and requests it otherwise, because
    /// partitions may have been added.
    pub(crate) async fn topic_with(
        &self,
        name: &str,
        partitions: &[PartitionIndex],
    ) -> Result<Arc<Topic>, RequestError> {
        let has_all = |topic: &Arc<Topic>| partitions.iter().all(|&partition| topic.partition(partition).is_some());
        match self.known_topic(name).filter(has_all) {
            Some(topic) => Ok(topic),
            None => self.refresh_topic(name, false).await,
        }
    }

    /// Requests the metadata of a topic and retries while errors are temporary. `create` lets the broker create the
    /// topic if its configuration allows that.
    pub(crate) async fn refresh_topic(&self, name: &str, create: bool) -> Result<Arc<Topic>, RequestError> {
        let mut tries = if create { CREATING_TOPIC_TRIES } else { UNKNOWN_TOPIC_TRIES };
        loop {
            tries -= 1;
            let answered = self.ready_metadata(Some(&[name]), create).await?;
            let found = answered.topics.into_iter().find(|(found, _)| found == name);
            let unknown = || Refusal {
                subject: format!("topic `{name}`"),
                code: ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
                message: None,
            };
            match found.map_or_else(|| Err(unknown()), |(_, topic)| topic) {
                Ok(topic) => return Ok(Arc::new(topic)),
                Err(refusal) if refusal.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION && tries > 0 => {
                    self.back_off().await
                }
                Err(refusal) if refusal.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => {
                    return Err(Refusal { message: Some("there is no such topic".to_owned()), ..refusal }.into());
                }
                Err(refusal) => return Err(refusal.into()),
            }
        }
    }

    /// Requests the metadata of `topics`, or of all with `None`, until no topic has a temporary error, as after its
    /// creation, or the request timeout has passed.
    pub(crate) async fn ready_metadata(
        &self,
        topics: Option<&[&str]>,
        create: bool,
    ) -> Result<ClusterMetadata, RequestError> {
        let deadline = Instant::now() + self.config().request_timeout;
        loop {
            let answered = self.metadata(topics, create).await?;
            if !answered.has_unready_topics() || Instant::now() >= deadline {
                return Ok(answered);
            }
            self.back_off().await;
        }
    }

    /// Requests the metadata of the cluster and of `topics`, or of all topics with `None`, and caches it.
    pub(crate) fn metadata<'a>(
        &'a self,
        topics: Option<&'a [&'a str]>,
        create: bool,
    ) -> BoxedFuture<'a, Result<ClusterMetadata, RequestError>> {
        Box::pin(async move {
            let by_name =
                |&name| MetadataRequestTopic { name: Some(Text::from(name)), ..MetadataRequestTopic::default() };
            let request = MetadataRequest {
                topics: topics.map(|topics| topics.iter().map(by_name).collect()),
                allow_auto_topic_creation: create,
                ..MetadataRequest::default()
            };
            let frame = self.call_any(&request).await?;
            let answered = metadata::read(&frame.read::<MetadataResponse<'_>>()?)?;
            self.remember(&answered);
            Ok(answered)
        })
    }

    fn remember(&self, answered: &ClusterMetadata) {
        let mut known = self.known();
        // An empty list must not cost the client the addresses that it knows.
        if !answered.cluster.brokers.is_empty() {
            known.brokers = metadata::addresses(&answered.cluster);
        }
        for (name, topic) in &answered.topics {
            match topic {
                Ok(topic) => known.topics.insert(name.clone(), Arc::new(topic.clone())),
                Err(_) => known.topics.remove(name),
            };
        }
    }

    /// Removes a topic from the cache, so that its metadata is requested again.
    pub(crate) fn forget_topic(&self, name: &str) {
        self.known().topics.remove(name);
    }

    /// Returns the cached metadata of a topic; `None` if it is not cached.
    pub(crate) fn known_topic(&self, name: &str) -> Option<Arc<Topic>> {
        self.known().topics.get(name).cloned()
    }

    pub(crate) async fn back_off(&self) {
        self.pause(0).await;
    }

    /// Pauses before a retry. `tries` is the number of earlier retries.
    pub(crate) async fn pause(&self, tries: u32) {
        sleep(self.next_pause(tries)).await;
    }

    /// Returns the length of the pause before a retry. `tries` is the number of earlier retries.
    ///
    /// From then on, requests for any broker go to one that is chosen again. A broker that is cut off from its cluster
    /// still responds, with outdated leaders and without producer ids.
    pub(crate) fn next_pause(&self, tries: u32) -> Duration {
        self.known().prefer_any(self.rng().next_u64());
        let config = self.config();
        let backoff = Backoff { first: config.retry_backoff, max: config.retry_backoff_max };
        backoff.pause(tries, self.rng().next_u64())
    }

    /// Returns the connection to a broker for all requests but Fetch.
    pub(crate) async fn broker_connection(&self, id: BrokerId) -> Result<Arc<Connection>, ConnectError> {
        self.connection(&self.address_of(id)?, ConnectionPurpose::Requests).await
    }

    /// Returns the connection to a broker for Fetch requests, on which consumers wait for records.
    pub(crate) async fn fetch_connection(&self, id: BrokerId) -> Result<Arc<Connection>, ConnectError> {
        self.connection(&self.address_of(id)?, ConnectionPurpose::Fetches).await
    }

    /// Returns the connection to the broker at `address` for all requests but Fetch.
    pub(crate) async fn connection_to(&self, address: &Address) -> Result<Arc<Connection>, ConnectError> {
        self.connection(address, ConnectionPurpose::Requests).await
    }

    /// Opens a new connection to the broker at `address`, which only the caller uses.
    pub(crate) fn open_connection<'a>(
        &'a self,
        address: &'a Address,
    ) -> BoxedFuture<'a, Result<Connection, ConnectError>> {
        match &self.shared.impersonation {
            Some(user) => Box::pin(user.open(address, &self.shared.connecting)),
            None => Box::pin(Connection::open(address, &self.shared.connecting)),
        }
    }

    /// Opens a connection to any broker, and doesn't log in. Returns `None` for a client without a login, at whose
    /// listener nobody logs in.
    pub(crate) async fn open_before_login(&self) -> Result<Option<Connection>, ConnectError> {
        let mut options = self.shared.connecting.clone();
        if options.protection.sasl.take().is_none() {
            return Ok(None);
        }
        let address = self.any_connection().await?.address().clone();
        Box::pin(Connection::open(&address, &options)).await.map(Some)
    }

    /// Returns the names of topics by their ids. Ids that the broker does not know are left out.
    pub(crate) async fn topic_names(&self, ids: &[TopicId]) -> Result<Vec<(TopicId, String)>, RequestError> {
        Ok(self.topics_by_id(ids).await?.into_iter().map(|topic| (topic.id, topic.name)).collect())
    }

    /// Requests the metadata of topics by their ids. Ids that the broker does not know are left out.
    pub(crate) async fn topics_by_id(&self, ids: &[TopicId]) -> Result<Vec<Topic>, RequestError> {
        let by_id = |&topic_id| MetadataRequestTopic { topic_id, name: None };
        let request = MetadataRequest {
            topics: Some(ids.iter().map(by_id).collect()),
            allow_auto_topic_creation: false,
            ..MetadataRequest::default()
        };
        let frame = self.call_any(&request).await?;
        let answered = metadata::read(&frame.read::<MetadataResponse<'_>>()?)?;
        self.remember(&answered);
        Ok(answered.topics.into_iter().filter_map(|(_, topic)| topic.ok()).collect())
    }

    pub(crate) fn address_of(&self, id: BrokerId) -> Result<Address, ConnectError> {
        self.known().brokers.get(&id).cloned().ok_or(ConnectError::UnknownBroker { id: id.0 })
    }

    /// Returns a connection to any broker that can be reached. Tries the one that was used last, the other known ones,
    /// and then the bootstrap addresses.
    pub(crate) async fn any_connection(&self) -> Result<Arc<Connection>, ConnectError> {
        if let Some(address) = &self.pinned {
            return self.connection(address, ConnectionPurpose::Requests).await;
        }
        // A node that others have replaced closes the connection after each response about leaders.
        let preferred = self.known().preferred.clone();
        preferred.filter(|address| self.was_closed(address)).inspect(|closed| self.known().pass_over(closed));
        // The bootstrap addresses come last: they lead to the cluster when all known brokers have moved.
        let mut addresses = self.known().addresses();
        addresses.extend(self.shared.bootstrap.iter().cloned());
        let mut first_error = None;
        for address in &addresses {
            match self.connection(address, ConnectionPurpose::Requests).await {
                Ok(connection) => {
                    self.known().preferred = Some(address.clone());
                    return Ok(connection);
                }
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }
        Err(first_error.expect("a list of addresses is never empty"))
    }

    /// Returns whether the last connection for requests to `address` has ended. Forgets it, so that the broker gets
    /// another turn later.
    fn was_closed(&self, address: &Address) -> bool {
        let slot = self.shared.slots.lock().get(&(address.clone(), ConnectionPurpose::Requests)).cloned();
        let Some(mut state) = slot.as_ref().and_then(|slot| slot.try_lock().ok()) else { return false };
        let is_closed = matches!(&*state, ConnectionState::Open(connection) if !connection.is_open());
        if is_closed {
            *state = ConnectionState::default();
        }
        is_closed
    }

    /// Sends a request to any broker that can be reached. The request may be sent twice, so it must be safe to repeat.
    pub(crate) async fn call_any<'q, Q: Request + Message<'q>>(&self, request: &Q) -> Result<ResponseFrame, CallError> {
        let mut awaited = self.await_any_broker();
        let frame = match self.any_connection().await?.call(request).await {
            // The broker may have closed the connection a moment ago because it was idle.
            Err(CallError::Closed { .. }) => self.any_connection().await?.call(request).await,
            frame => frame,
        };
        if !matches!(frame, Err(CallError::TimedOut { .. })) {
            awaited.address = None;
        }
        frame
    }

    fn await_any_broker(&self) -> AwaitedBroker<'_> {
        let known = self.known();
        let first = known.preferred.as_ref().or_else(|| known.brokers.values().next());
        AwaitedBroker { client: self, address: first.filter(|_| self.pinned.is_none()).cloned() }
    }

    /// Returns the addresses of the brokers in the cached metadata.
    pub(crate) fn broker_addresses(&self) -> Vec<Address> {
        self.known().addresses()
    }

    /// Returns the broker that has given the latest response of the schema registry; `None` after a failure.
    pub(crate) fn registry_leader(&self) -> MutexGuard<'_, Option<Address>> {
        self.shared.registry_leader.lock()
    }

    /// Returns whether a quota or a silent broker has held up a [`BatchReader`](crate::BatchReader) of this client.
    /// Later requests may wait behind that one, and a new client's would not.
    pub fn is_held_up(&self) -> bool {
        self.shared.is_held_up.load(Ordering::Relaxed)
    }

    pub(crate) fn note_held_up(&self) {
        self.shared.is_held_up.store(true, Ordering::Relaxed);
    }

    /// Returns the connection to the broker at `address` for `purpose`, and opens it if necessary.
    pub(crate) async fn connection(
        &self,
        address: &Address,
        purpose: ConnectionPurpose,
    ) -> Result<Arc<Connection>, ConnectError> {
        // The map's lock ends with this line, so that a slow connect delays only the users of this slot.
        let slot = Arc::clone(self.shared.slots.lock().entry((address.clone(), purpose)).or_default());
        let begun = Instant::now();
        let mut slot = slot.lock().await;
        match &*slot {
            ConnectionState::Open(connection) if connection.is_open() => return Ok(Arc::clone(connection)),
            // Tasks that waited for a failed attempt share its error, instead of each waiting for a timeout in turn.
            ConnectionState::Failed(at, error) if *at >= begun || at.elapsed() < self.config().retry_backoff => {
                return Err(error.clone());
            }
            _ => {}
        }
        tracing::debug!(%address, ?purpose, "connecting");
        match self.open_connection(address).await {
            Ok(connection) => {
                let connection = Arc::new(connection);
                *slot = ConnectionState::Open(Arc::clone(&connection));
                Ok(connection)
            }
            Err(error) => {
                *slot = ConnectionState::Failed(Instant::now(), error.clone());
                Err(error)
            }
        }
    }

    fn known(&self) -> MutexGuard<'_, MetadataCache> {
        self.shared.known.lock()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_without_a_response_makes_the_next_broker_the_preferred_one() {
        let client = Client::unconnected("a:1", ClientConfig::default(), None, None).unwrap();
        let [a, b, c] = ["a:1", "b:1", "c:1"].map(|text| text.parse::<Address>().unwrap());
        client.known().brokers = (1..).map(BrokerId).zip([a.clone(), b.clone(), c.clone()]).collect();
        client.known().preferred = Some(b);
        // Requests that have waited for the same broker move the preference only once.
        drop([client.await_any_broker(), client.await_any_broker()]);
        assert_eq!(client.known().preferred, Some(c));
        drop(client.await_any_broker());
        assert_eq!(client.known().preferred, Some(a));
    }
}
