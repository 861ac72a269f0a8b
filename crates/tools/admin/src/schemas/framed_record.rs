//! The parts of a record that name a schema.

use client::{ConsumerRecord, RecordFilter};
use record::{Header, Record, Records};
use schema::{Framed, KEY_HEADER, VALUE_HEADER};

/// The end that the names of both headers with a schema id have.
const HEADER_END: &[u8] = b"_schema_id";
/// The length of the zero byte and the schema id with which a key or a value may begin.
const ID_PREFIX_LEN: usize = 5;

/// The key and the value of a record, as far as they name a schema.
#[derive(Clone, Copy, Debug, Default)]
pub struct FramedRecord<'a> {
    /// The key; `None` if it is null or names no schema.
    pub key: Option<Framed<'a>>,
    /// The value; `None` if it is null or names no schema.
    pub value: Option<Framed<'a>>,
}

impl<'a> FramedRecord<'a> {
    /// Returns the parts of `record` that name a schema.
    pub fn of(record: &'a ConsumerRecord) -> FramedRecord<'a> {
        let headers = record.headers.iter().map(|(key, value)| Header { key, value: value.as_deref() });
        FramedRecord::of_parts(record.key.as_deref(), record.value.as_deref(), headers)
    }

    /// Returns the parts that name a schema, of a record that still lies in its batch.
    pub fn in_batch(record: &Record<'a>) -> FramedRecord<'a> {
        FramedRecord::of_parts(record.key, record.value, record.headers)
    }

    /// Returns only the parts on whose JSON the verdict of `filter` may depend.
    #[must_use]
    pub fn read_by(self, filter: &RecordFilter) -> FramedRecord<'a> {
        FramedRecord {
            key: self.key.filter(|_| filter.reads_decoded_key()),
            value: self.value.filter(|_| filter.reads_decoded_value()),
        }
    }

    /// Returns whether neither the key nor the value names a schema.
    pub fn is_empty(&self) -> bool {
        self.key.is_none() && self.value.is_none()
    }

    fn of_parts(
        key: Option<&'a [u8]>,
        value: Option<&'a [u8]>,
        headers: impl Iterator<Item = Header<'a>>,
    ) -> FramedRecord<'a> {
        let (mut of_key, mut of_value) = (None, None);
        for header in headers {
            if header.key == KEY_HEADER.as_bytes() {
                of_key = header.value;
            } else if header.key == VALUE_HEADER.as_bytes() {
                of_value = header.value;
            }
        }
        FramedRecord {
            key: key.and_then(|key| Framed::of(key, of_key)),
            value: value.and_then(|value| Framed::of(value, of_value)),
        }
    }
}

/// Returns `false` if none of `records` names a schema and none is malformed. The test reads only lengths and first
/// bytes, so that a search can still skip batches without schemas quickly.
pub fn may_name_schemas(records: &Records<'_>) -> bool {
    records.outline().is_none_or(|outline| {
        outline.zero_led_len_max >= ID_PREFIX_LEN
            || outline.has_headers && memchr::memmem::find(records.rest(), HEADER_END).is_some()
    })
}

#[cfg(test)]
mod tests {
    use record::{Batch, BatchBuilder, Compression, DecompressionLimits, Timestamp};

    use super::*;

    #[test]
    fn one_record_with_a_schema_among_others_is_noticed() {
        let (framed, long) = (Some(&b"\0\0\0\0\x07"[..]), [b'x'; 300]);
        let header = |key: &'static str| [Header { key: key.as_bytes(), value: framed }];
        for (key, value, headers, expected) in [
            (None, None, &[][..], false),
            (Some(&b"\0\0\0\0"[..]), Some(&long[..]), &header("trace")[..], false),
            (framed, None, &[][..], true),
            (Some(&long[..]), framed, &[][..], true),
            (None, Some(&b"x"[..]), &header(VALUE_HEADER)[..], true),
        ] {
            let mut builder = BatchBuilder::new(Compression::None);
            builder.append(Timestamp(1_000_000), None, Some(&long), &[]);
            builder.append(Timestamp(0), key, value, headers);
            builder.append(Timestamp(0), Some(b"k"), None, &[]);
            let (bytes, mut scratch) = (builder.build(), Vec::new());
            let batch = Batch::parse(&bytes).unwrap();
            let records = batch.records(&DecompressionLimits::any_ratio(), &mut scratch).unwrap();
            assert_eq!(may_name_schemas(&records), expected, "{key:?} {value:?}");
            assert_eq!(FramedRecord::of_parts(key, value, headers.iter().copied()).is_empty(), !expected);
        }
    }
}
