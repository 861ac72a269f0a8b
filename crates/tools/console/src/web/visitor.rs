//! [`Visitor`]: a user who is let in, with the clients that act as that user.

use std::cell::{Cell, OnceCell};
use std::net::IpAddr;
use std::rc::Rc;
use std::time::Duration;

use client::{Client, Password, Producer, ProducerConfig};
use net::http::network_of;

use super::gate::Connector;
use super::permissions::Permissions;
use super::reader_thread::ReaderThread;

/// The longest time for which the console's producers try to store a record.
pub const DELIVERY_DEADLINE: Duration = Duration::from_secs(15);

/// A user who is let in, at one address.
pub struct Visitor {
    /// The name of the user; `None` for an anonymous one.
    pub user: Option<String>,
    /// The address of the user's browser or program.
    pub peer: IpAddr,
    /// The options with which a command logs in as the user, such as `["--as", "alice"]`.
    pub login_options: Vec<String>,
    /// The source of further clients that act as the user.
    pub connector: Connector,
    /// The clients that all requests of the user from this address share.
    pub clients: Rc<UserClients>,
    /// The token that the user's forms carry, and that pages of other sites can't know.
    pub form_token: Password,
    /// `true` if the user has a session, for which all nodes have the same token.
    pub has_session: bool,
    /// The permissions of the user.
    pub permissions: Permissions,
}

impl Visitor {
    /// Returns the name under which limits count the visitor's work. Anonymous visitors count by address.
    pub fn holder(&self) -> String {
        match &self.user {
            Some(user) => format!("user {user}"),
            None => format!("address {}", network_of(self.peer)),
        }
    }
}

/// The clients that act as one user from one address. They connect with their first request.
pub struct UserClients {
    connector: Connector,
    is_kept: bool,
    client: OnceCell<Client>,
    producer: OnceCell<Producer>,
    /// The thread of the user's last read, which waits for the next one.
    pub idle_reader: Cell<Option<ReaderThread>>,
}

impl UserClients {
    /// Creates the clients of the user for whom `connector` stands. `is_kept` is `false` if they serve one request.
    pub fn new(connector: Connector, is_kept: bool) -> UserClients {
        UserClients {
            connector,
            is_kept,
            client: OnceCell::new(),
            producer: OnceCell::new(),
            idle_reader: Cell::new(None),
        }
    }

    /// Returns the client for requests that don't wait.
    pub fn client(&self) -> &Client {
        self.client.get_or_init(|| self.connector.client())
    }

    /// Returns a producer with `acks=all`. It has its own connections, so that no page waits behind a slow write.
    pub fn producer(&self) -> &Producer {
        self.producer.get_or_init(|| self.connector.client().producer(self.producer_config()))
    }

    /// Returns the settings of the producer. Only one that requests share is idempotent, because a partition remembers
    /// each producer id for a day.
    pub fn producer_config(&self) -> ProducerConfig {
        let default = ProducerConfig::default();
        ProducerConfig {
            idempotence: self.is_kept,
            max_in_flight: if self.is_kept { default.max_in_flight } else { 1 },
            linger: Duration::ZERO,
            // The limit on the memory of request bodies is reached first.
            buffer_bytes: 128 << 20,
            max_block: DELIVERY_DEADLINE,
            delivery_timeout: DELIVERY_DEADLINE,
            ..default
        }
    }
}
