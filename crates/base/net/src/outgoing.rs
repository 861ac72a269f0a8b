//! Connections that this process opens to brokers: those of the client library, and those between the nodes of a
//! cluster.
//!
//! ```text
//! Links --by node id--> Link --opens, and opens again after a failure--> Connection --> one socket
//! ```
//!
//! A [`Connection`] serves until it fails. A [`Link`] lasts as long as the two nodes belong to one cluster: it connects
//! when a request needs a connection, pauses after a failed attempt, and remembers why the attempt failed.
//!
//! All work runs on the tokio runtime of the caller, which may have a single thread. Nothing blocks. Queues have a
//! limit, and the memory for a response grows with the bytes that arrive, not with the size that the peer declares.

mod address;
mod backoff;
mod connect_options;
mod connection;
mod error;
mod frame_reader;
mod http_client;
mod impersonation;
mod node_handshake;
mod node_link;
mod node_links;
mod response_frame;
mod sasl_login;
mod tls_client;
mod token_source;

pub use address::{Address, AddressError};
pub use backoff::Backoff;
pub use connect_options::ConnectOptions;
pub use connection::{Connection, PendingResponse};
pub use error::{CallError, ConnectError, LinkError, LinkFailure};
pub use http_client::{Url, WebBody, WebRequest, WebResponse, WebService, fetch};
pub use impersonation::Impersonation;
pub use node_handshake::{NodeGreeting, greeting_of, greeting_refusal};
pub use node_link::{BorrowedLinkConnection, Link, LinkOptions, LinkState};
pub use node_links::Links;
pub use response_frame::ResponseFrame;
pub use sasl_login::{ClientSecurity, Sasl, SaslError};
pub use tls_client::{Tls, TlsError};
pub use token_source::TokenSettingsError;
