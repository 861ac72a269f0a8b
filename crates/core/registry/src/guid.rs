//! [`Guid`]: the name of a schema that is the same in each registry.

use std::fmt;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use md5::{Digest, Md5};
use schema::SchemaId;

/// An MD5 of a schema. Collisions can be made on purpose, so equal digests never prove that schemas are equal.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Guid(pub [u8; 16]);

impl Guid {
    /// Parses 32 hexadecimal digits with or without hyphens, or 16 bytes in base64.
    pub(crate) fn parse(text: &str) -> Option<Guid> {
        match SchemaId::parse(text) {
            Some(SchemaId::Guid(bytes)) => Some(Guid(bytes)),
            _ => STANDARD.decode(text).ok()?.try_into().ok().map(Guid),
        }
    }

    /// Returns another GUID, for the schema `id` whose own one is taken.
    pub(crate) fn derive(self, id: i32) -> Guid {
        Guid(Md5::new_with_prefix(self.0).chain_update(id.to_be_bytes()).finalize().into())
    }
}

impl fmt::Display for Guid {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        SchemaId::Guid(self.0).fmt(out)
    }
}
