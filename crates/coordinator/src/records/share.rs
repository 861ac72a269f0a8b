//! The records of share groups in `__consumer_offsets` (KIP-932).

use wire::Reader;

use super::key_and_value::{DecodeError, EncodedRecord};

/// A record of a share group with its key and value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ShareRecord {}

impl ShareRecord {
    pub(super) fn encode(&self) -> EncodedRecord {
        match *self {}
    }

    /// Decodes a record of the type `kind`. Returns `None` for a type that is not in use.
    pub(super) fn decode(
        _kind: i16,
        _key: &mut Reader<'_>,
        _value: Option<&[u8]>,
    ) -> Result<Option<Self>, DecodeError> {
        Ok(None)
    }
}
