//! A connection over which a backup or a link copies logs.

use net::outgoing::Connection;
use record::BrokerId;

use crate::{Client, RequestError, own_api_probe};

/// A connection to one broker, with the meaning of the gaps in its logs.
pub(crate) struct CopyConnection {
    pub(crate) connection: Connection,
    /// `true` unless the broker is Ottla. That refuses to skip a lost segment for a copy, and has gaps for other
    /// reasons, as in mirrors and restored topics.
    pub(crate) skips_lost_segments: bool,
}

impl CopyConnection {
    pub(crate) async fn open(client: &Client, broker: BrokerId) -> Result<CopyConnection, RequestError> {
        let mut connection = client.open_connection(&client.address_of(broker)?).await?;
        connection.wait_for_slow_responses();
        let skips_lost_segments = own_api_probe::last_key(connection.call(&own_api_probe::request()).await)? == 0;
        Ok(CopyConnection { connection, skips_lost_segments })
    }
}
