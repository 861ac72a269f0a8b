//! Requests to the broker that coordinates a group or a transactional producer, and the lookup of that broker with
//! FindCoordinator.

use net::outgoing::ResponseFrame;
use parking_lot::Mutex;
use record::BrokerId;
use tokio::time::Instant;
use wire::messages::find_coordinator::{FindCoordinatorRequest, FindCoordinatorResponse};
use wire::{ErrorCode, Message, Request};

use super::error_action::{CoordinatorErrorAction, GroupRequestKind, action_for};
use crate::{Address, Broker, Client, Refusal, RequestError};

/// The key type that stands for groups in FindCoordinator requests.
pub(crate) const GROUP: i8 = 0;
/// The key type that stands for transactional ids.
const TRANSACTIONS: i8 = 1;

/// The broker that coordinates one group or one transactional producer, with its cached address.
pub(crate) struct CoordinatorClient {
    client: Client,
    key_type: i8,
    /// The group id or the transactional id.
    name: String,
    known: Mutex<Option<Broker>>,
}

impl CoordinatorClient {
    pub(crate) fn of_group(client: Client, group: impl Into<String>) -> CoordinatorClient {
        CoordinatorClient { client, key_type: GROUP, name: group.into(), known: Mutex::new(None) }
    }

    pub(crate) fn of_transactions(client: Client, transactional_id: impl Into<String>) -> CoordinatorClient {
        CoordinatorClient { client, key_type: TRANSACTIONS, name: transactional_id.into(), known: Mutex::new(None) }
    }

    /// Returns the group id or the transactional id.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn client(&self) -> &Client {
        &self.client
    }

    /// Returns the name of the group as error messages have it: "group `x`", or "transactional id `x`".
    pub(crate) fn subject(&self) -> String {
        let kind = if self.key_type == GROUP { "group" } else { "transactional id" };
        format!("{kind} `{}`", self.name)
    }

    /// Returns the broker that coordinates the group, from the cache or with one FindCoordinator request.
    pub(crate) async fn find(&self) -> Result<Broker, RequestError> {
        if let Some(known) = self.known.lock().clone() {
            return Ok(known);
        }
        let request = FindCoordinatorRequest {
            key: &self.name,
            key_type: self.key_type,
            coordinator_keys: vec![self.name.as_str()].into(),
        };
        let frame = self.client.call_any(&request).await?;
        let response = frame.read::<FindCoordinatorResponse<'_>>()?;
        let found = read_found(&response, &self.name, || self.subject())?;
        *self.known.lock() = Some(found.clone());
        Ok(found)
    }

    /// Returns the broker that coordinates the group. Retries the lookup until the request timeout has passed.
    pub(crate) async fn settled(&self) -> Result<Broker, RequestError> {
        let deadline = Instant::now() + self.client.config().request_timeout;
        for tries in 0.. {
            match self.find().await {
                Err(error) if passes(&error) && Instant::now() < deadline => self.client.pause(tries).await,
                found => return found,
            }
        }
        unreachable!("there is always another try")
    }

    /// Removes the coordinator from the cache, because another broker may coordinate the group.
    pub(crate) fn forget(&self) {
        *self.known.lock() = None;
    }

    /// Removes the coordinator from the cache if the error means that another broker may coordinate the group.
    pub(crate) fn handle_error(&self, error: &RequestError) {
        let elsewhere = |code| action_for(GroupRequestKind::Heartbeat, code) == CoordinatorErrorAction::FindCoordinator;
        if error.code().is_none_or(elsewhere) {
            self.forget();
        }
    }

    /// Sends a request to the coordinator and retries while errors are temporary and the request timeout has not
    /// passed. The request must be safe to repeat. It uses the connection that all parts of the client share.
    pub(crate) async fn ask<'q, Q: Request + Message<'q>, T>(
        &self,
        ceiling: i16,
        request: &Q,
        read: impl Fn(&ResponseFrame) -> Result<T, RequestError>,
    ) -> Result<T, RequestError> {
        self.ask_or_know(ceiling, request, read, |_| None).await
    }

    /// Sends a request that is not safe to repeat, and retries like [`CoordinatorClient::ask`]. After an attempt
    /// without a response, `done` returns the result if the error of a later attempt shows that the earlier one
    /// succeeded.
    pub(crate) async fn ask_or_know<'q, Q: Request + Message<'q>, T>(
        &self,
        ceiling: i16,
        request: &Q,
        read: impl Fn(&ResponseFrame) -> Result<T, RequestError>,
        done: impl Fn(&RequestError) -> Option<T>,
    ) -> Result<T, RequestError> {
        let mut was_silent = false;
        let deadline = Instant::now() + self.client.config().request_timeout;
        for tries in 0.. {
            let error = match self.ask_once(ceiling, request, &read).await {
                Ok(frame) => return Ok(frame),
                Err(error) => error,
            };
            if let Some(done) = done(&error).filter(|_| was_silent) {
                return Ok(done);
            }
            // Without an error code there was no response, so the broker may have carried the request out.
            was_silent |= error.code().is_none();
            self.handle_error(&error);
            if !passes(&error) || Instant::now() >= deadline {
                return Err(error);
            }
            tracing::debug!(coordinated = self.subject(), %error, "repeating a request to the coordinator");
            self.client.pause(tries).await;
        }
        unreachable!("there is always another try")
    }

    pub(crate) async fn ask_once<'q, Q: Request + Message<'q>, T>(
        &self,
        ceiling: i16,
        request: &Q,
        read: impl Fn(&ResponseFrame) -> Result<T, RequestError>,
    ) -> Result<T, RequestError> {
        let broker = self.find().await?;
        let connection = self.client.connection_to(&broker.address).await?;
        let frame = connection.call_up_to(ceiling, request, std::time::Duration::ZERO).await?;
        read(&frame)
    }
}

/// Returns whether a later attempt may succeed after this error of a coordinator.
fn passes(error: &RequestError) -> bool {
    match error {
        RequestError::Call(error) => error.is_retriable(),
        RequestError::Refused(refusal) => matches!(
            refusal.code,
            ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
                | ErrorCode::COORDINATOR_NOT_AVAILABLE
                | ErrorCode::NOT_COORDINATOR
                | ErrorCode::UNSTABLE_OFFSET_COMMIT
                | ErrorCode::CONCURRENT_TRANSACTIONS
                | ErrorCode::REQUEST_TIMED_OUT
        ),
    }
}

/// Returns the coordinator of `key` in a response. Since version 4 a response has a list; before, it has a single
/// entry.
fn read_found(
    response: &FindCoordinatorResponse<'_>,
    key: &str,
    subject: impl Fn() -> String,
) -> Result<Broker, Refusal> {
    let (code, message, id, host, port) = match response.coordinators.iter().find(|found| found.key == key) {
        Some(found) => (found.error_code, found.error_message, found.node_id, found.host, found.port),
        None => (response.error_code, response.error_message, response.node_id, response.host, response.port),
    };
    Refusal::check_with(code, message.filter(|message| !message.is_empty()), &subject)?;
    // A broker that has no coordinator to name sends an empty host and port -1.
    let usable = u16::try_from(port).ok().filter(|_| !host.is_empty());
    let nowhere = || Refusal { subject: subject(), code: ErrorCode::COORDINATOR_NOT_AVAILABLE, message: None };
    let address = Address { host: host.to_owned(), port: usable.ok_or_else(nowhere)? };
    Ok(Broker { id: BrokerId(id), address, rack: None })
}
