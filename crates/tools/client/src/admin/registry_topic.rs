//! Asks a broker which topic the schema registry uses.

use wire::ErrorCode;
use wire::messages::schema_registry::{SchemaRegistryRequest, SchemaRegistryResponse};

use super::Admin;
use crate::RequestError;

impl Admin {
    /// Returns the name of the topic in which the schema registry stores its schemas (`ottla.registry.topic`); `None`
    /// if the broker that is asked runs Apache Kafka. Needs no permission.
    ///
    /// # Errors
    /// The broker did not respond.
    pub async fn schema_registry_topic(&self) -> Result<Option<String>, RequestError> {
        let address = self.client.any_connection().await?.address().clone();
        let request = SchemaRegistryRequest { method: "", target: "/", ..Default::default() };
        let frame = match self.client.call_own(&address, &request, "the schema registry").await {
            Err(error) if error.code() == Some(ErrorCode::UNSUPPORTED_VERSION) => return Ok(None),
            frame => frame?,
        };
        let topic = frame.read::<SchemaRegistryResponse<'_>>()?.topic;
        Ok((!topic.is_empty()).then(|| topic.to_owned()))
    }
}
