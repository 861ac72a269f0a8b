//! Schemas of Avro, Protobuf and JSON Schema: parsing, compatibility, and records as JSON.
//!
//! The crate does no I/O, so no schema can make it open a file or a URL. Schemas and records come from clients: each
//! function has limits on its time and memory, and needs at most 2 MiB of stack.
//!
//! | module | holds |
//! |---|---|
//! | `parsed` | [`Schema`], a schema of any format |
//! | `avro/`, `protobuf/`, `json/` | the three formats |
//! | `json_text/` | JSON that keeps the order of properties and all digits |
//! | `policy` | the choice between strict and lenient rules for JSON Schema |
//! | `error`, `limits` | the refusals and the limits that all formats share |

#[cfg(test)]
#[macro_use]
extern crate testkit;

mod avro;
mod decoded_json;
mod error;
mod json;
mod json_text;
mod limits;
mod parsed;
mod policy;
mod protobuf;
mod source;

pub use decoded_json::DecodedJson;
pub use error::{Incompatibility, InvalidSchema, Mismatch};
pub use limits::{DECODED_BYTES_MAX, REFERENCES_MAX, SCHEMA_BYTES_MAX, TOTAL_BYTES_MAX};
pub use parsed::{Format, Schema};
pub use policy::Policy;
pub use record::framing::{Framed, KEY_HEADER, SchemaId, VALUE_HEADER, write_prefix};
pub use source::Source;

#[cfg(test)]
fn main() -> std::process::ExitCode {
    testkit::main()
}
