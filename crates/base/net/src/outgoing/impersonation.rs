//! [`Impersonation`]: connections that a node opens for a user of its console.

use std::io;
use std::net::IpAddr;
use std::os::unix::net::UnixStream;

use wire::ErrorCode;
use wire::messages::impersonate::{ImpersonateRequest, ImpersonateResponse};

use super::address::Address;
use super::connect_options::ConnectOptions;
use super::connection::Connection;
use super::error::{CallError, ConnectError};

/// The way in which a node connects to the brokers of its cluster for one user. Each broker then applies its ACLs,
/// quotas and audit log to that user and to the user's address.
pub struct Impersonation {
    /// The name of the user, without `User:`.
    pub user: String,
    /// The address of the user's browser.
    pub host: IpAddr,
    /// The address that the node itself has in the metadata. Nobody connects to it: the node may not reach it.
    pub own_address: Address,
    /// The function that opens a connection of the user to the node itself.
    pub open_local: Box<dyn Fn() -> io::Result<UnixStream> + Send + Sync>,
    /// `true` if the node is just as anonymous to other brokers as the user is, and no ACLs tell them apart. A broker
    /// that can't serve the user is then used all the same.
    pub is_optional: bool,
}

impl Impersonation {
    /// Opens a connection of the user to the broker at `address`. `options` have the credentials of the node.
    ///
    /// # Errors
    /// Those of [`Connection::open`], or the broker doesn't take the connection for one of the user.
    pub async fn open(&self, address: &Address, options: &ConnectOptions) -> Result<Connection, ConnectError> {
        let failed = |source| ConnectError::Io { address: address.clone(), source };
        if *address == self.own_address {
            return Connection::open_local((self.open_local)().map_err(failed)?, address, options).await;
        }
        let connection = Connection::open(address, options).await?;
        match self.impersonate(&connection).await {
            Ok(()) => Ok(connection),
            // A user at a limit on connections must not get one in the name of the node.
            Err(error) if self.is_optional && error.kind() != io::ErrorKind::QuotaExceeded => {
                Connection::open(address, options).await
            }
            // The connection ends here, because it has the permissions of the node.
            Err(source) => Err(failed(source)),
        }
    }

    async fn impersonate(&self, connection: &Connection) -> io::Result<()> {
        let refused = |reason: &str| {
            let text = format!("the broker does not serve the users of this node's console: {reason}");
            io::Error::new(io::ErrorKind::PermissionDenied, text)
        };
        let host = self.host.to_string();
        let frame = connection.call_unlisted(&ImpersonateRequest { user: &self.user, host: &host }).await;
        let frame = frame.map_err(|error| match error {
            CallError::Closed { .. } => refused("it closed the connection, as Apache Kafka does; use `ottla console`"),
            error => io::Error::other(error),
        })?;
        let response = frame.read::<ImpersonateResponse<'_>>().map_err(io::Error::other)?;
        match response.error_code {
            ErrorCode::NONE => Ok(()),
            ErrorCode::THROTTLING_QUOTA_EXCEEDED => {
                let limit = response.error_message.unwrap_or("a limit on connections is reached");
                Err(io::Error::new(io::ErrorKind::QuotaExceeded, limit))
            }
            _ => Err(refused(response.error_message.unwrap_or("this node lacks ClusterAction on the cluster"))),
        }
    }
}
