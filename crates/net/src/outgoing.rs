//! Connections that this process opens to brokers: those of the client library, and those between the nodes of a cluster.
//!
//! ```text
//! Links --by node id--> Link --opens, and opens again after a failure--> Connection --> one socket
//! ```
//!
//! A [`Connection`] serves until it fails. A [`Link`] lasts as long as the two nodes belong to one cluster: it connects when a
//! request needs a connection, pauses after a failed attempt, and remembers why the attempt failed.
//!
//! All work runs on the tokio runtime of the caller, which may have a single thread. Nothing blocks. Queues have a limit, and the
//! memory for a response grows with the bytes that arrive, not with the size that the peer declares.

mod address;
mod backoff;
mod connection;
mod encryption;
mod error;
mod fetch;
mod greeting;
mod link;
mod links;
mod login;
mod options;
mod response_frame;

pub use address::{Address, AddressError};
pub use backoff::Backoff;
pub use connection::{Connection, PendingResponse};
pub use encryption::{Tls, TlsError};
pub use error::{CallError, ConnectError, LinkError, LinkFailure};
pub use fetch::{Url, fetch};
pub use greeting::{Greeting, greeting_of, greeting_refusal};
pub use link::{Link, LinkOptions, LinkState, LinkedConnection};
pub use links::Links;
pub use login::{Protection, Sasl, SaslError};
pub use options::ConnectOptions;
pub use response_frame::ResponseFrame;
