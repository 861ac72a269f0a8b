//! The Kafka protocol: frames, headers, error codes, and every message as one Rust struct.
//!
//! A message is a plain struct with `#[derive(Message)]`, and its declaration is the schema. Decoding borrows from the
//! frame and allocates nothing: an array becomes a lazy view ([`Array`]) whose elements were all checked, so that
//! iteration cannot fail. Encoding appends to a buffer of the caller. It can leave out record data ([`Records::Hole`])
//! and return the position as a [`RecordsHole`], so that the sender inserts the data from a file.
//!
//! Deliberately absent: I/O, the meaning of any field, and the choice of the versions that a broker supports.

#![forbid(unsafe_code)]

// The derive macro uses this crate by its name from outside, and the messages here use the derive macro too.
extern crate self as wire;

mod api_key;
mod array;
mod deferred;
mod error_code;
mod field;
mod frame;
mod header;
mod kafka_error;
mod message;
pub mod messages;
mod non_utf8_strings;
mod owned_fields;
mod reader;
mod records;
mod security_protocol;
mod writer;

pub use api_key::{ApiKey, Versions};
pub use array::{Array, EncodedElements, IntoIter, Iter};
pub use deferred::Deferred;
pub use error_code::ErrorCode;
pub use field::{Field, Nullable};
pub use frame::{
    decode_body, decode_request, encode_raw_request, encode_request, encode_request_after, encode_response,
};
pub use header::{RequestHeader, decode_request_header, decode_response_header, seen_offset};
pub use kafka_error::{KafkaError, MESSAGE_BYTES_MAX};
pub use message::{Api, Message, Request, Response};
pub use non_utf8_strings::Text;
pub use reader::{DecodeError, DecodeErrorKind, Reader};
pub use records::Records;
pub use security_protocol::SecurityProtocol;
pub use wire_derive::Message;
pub use writer::{EncodedResponseInfo, RecordsHole, Writer};
