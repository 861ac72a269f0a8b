//! Requests of Ottla's own APIs to nodes that may lack them.

use net::outgoing::ResponseFrame;
use wire::{ApiKey, ErrorCode, Message, Request};

use crate::{Address, Client, Refusal, RequestError, own_api_probe};

impl Client {
    /// Sends a request of one of Ottla's APIs above key 20019 to the node at `address`, on the shared connection.
    ///
    /// # Errors
    /// The node did not respond. A node that lacks the API causes a refusal of `subject` with UNSUPPORTED_VERSION.
    pub(crate) async fn call_own<'q, Q: Request + Message<'q>>(
        &self,
        address: &Address,
        request: &Q,
        subject: &str,
    ) -> Result<ResponseFrame, RequestError> {
        self.check_own_api(address, Q::API_KEY, subject).await?;
        Ok(self.connection_to(address).await?.call_unlisted(request).await?)
    }

    /// Asks a node whether it has an API. A node that gets an unknown request logs an error and closes the connection.
    pub(crate) async fn check_own_api(
        &self,
        address: &Address,
        api: ApiKey,
        subject: &str,
    ) -> Result<(), RequestError> {
        let last_own_api = own_api_probe::last_key(self.pinned(address).call_any(&own_api_probe::request()).await)?;
        let code = if last_own_api >= api.0 { ErrorCode::NONE } else { ErrorCode::UNSUPPORTED_VERSION };
        let message = format!("the node at {address} is one of Apache Kafka or of an earlier release of Ottla");
        Ok(Refusal::check_with(code, Some(&message), || subject.to_owned())?)
    }
}
