//! The use of a schema registry: its subjects and settings, and records as JSON by their schemas.
//!
//! [`Registry`] speaks Confluent's API, with the cluster's own registry over Kafka's protocol, or with a [`Remote`] one
//! over HTTP. [`Decoder`] and [`Encoder`] get their schemas from a [`Registry`].

mod decoded;
mod decoder;
mod diff;
mod encoder;
mod error;
mod framed_record;
mod import;
mod registry;
mod remote;
mod remote_address;
mod schema_text;

pub use decoded::{Decoded, DecodedRecord, NotDecoded};
pub use decoder::Decoder;
pub use diff::{Change, DiffLine, differences, near_changes};
pub use encoder::Encoder;
pub use error::RegistryError;
pub use framed_record::{FramedRecord, may_name_schemas};
pub use import::Import;
pub use record::framing::Side;
pub use registry::{LEVELS, MODES, Registry, Setting};
pub use remote::{Remote, RemoteLogin};
pub use remote_address::RemoteAddress;
pub use schema_text::{Reference, SchemaText, Version, parse_version, pretty};
