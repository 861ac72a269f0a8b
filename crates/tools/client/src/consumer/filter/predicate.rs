//! [`Predicate`]: a condition on records that the user of a filter computes.

use std::fmt;
use std::panic::RefUnwindSafe;
use std::sync::Arc;

use ::record::{Header, Offset, Record, Timestamp};

use crate::ConsumerRecord;

/// The key and the value of a record as JSON, for a record that was written with a schema.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DecodedParts<'a> {
    /// The JSON of the key; `None` if the key wasn't decoded.
    pub key: Option<&'a str>,
    /// The JSON of the value; `None` if the value wasn't decoded.
    pub value: Option<&'a str>,
    /// The byte offsets in `key` at which numbers begin that the schema calls decimals, ascending.
    pub key_decimals: &'a [usize],
    /// The byte offsets of the decimals in `value`.
    pub value_decimals: &'a [usize],
}

/// A record as [`RecordFilter::predicate`](super::RecordFilter::predicate) shows it.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct RecordParts<'r> {
    /// The offset of the record.
    pub offset: Offset,
    /// The timestamp of the record.
    pub timestamp: Timestamp,
    /// The key; `None` if it is null.
    pub key: Option<&'r [u8]>,
    /// The value; `None` for a tombstone.
    pub value: Option<&'r [u8]>,
    /// The headers in their order.
    pub headers: Vec<Header<'r>>,
    /// The JSON of the parts that were written with a schema.
    pub decoded: DecodedParts<'r>,
}

impl<'r> RecordParts<'r> {
    /// Returns the parts of `record`.
    pub fn of(record: &'r ConsumerRecord, decoded: DecodedParts<'r>) -> RecordParts<'r> {
        let headers = record.headers.iter().map(|(key, value)| Header { key, value: value.as_deref() }).collect();
        let (key, value) = (record.key.as_deref(), record.value.as_deref());
        RecordParts { offset: record.offset, timestamp: record.timestamp, key, value, headers, decoded }
    }

    pub(super) fn in_batch(record: &Record<'r>, decoded: DecodedParts<'r>) -> RecordParts<'r> {
        let Record { offset, timestamp, key, value, headers, .. } = *record;
        RecordParts { offset, timestamp, key, value, headers: headers.collect(), decoded }
    }
}

/// A function that tests records. It equals only its clones.
#[derive(Clone)]
pub(super) struct Predicate(pub Arc<dyn Fn(&RecordParts<'_>) -> bool + Send + Sync + RefUnwindSafe>);

impl fmt::Debug for Predicate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Predicate")
    }
}

impl PartialEq for Predicate {
    fn eq(&self, other: &Predicate) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for Predicate {}
