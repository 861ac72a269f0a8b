//! [`RecordFilter`]: the conditions by which a search finds records. Brokers don't filter, so a search reads all.

mod caseless_text;
mod json_field;
mod needle;
mod predicate;

use std::panic::RefUnwindSafe;
use std::sync::Arc;

use ::record::{Header, Record, Timestamp};

use super::record::ConsumerRecord;
use crate::TimeRange;
use caseless_text::CaselessText;
pub use json_field::{JsonField, JsonFieldError};
use needle::Needle;
use predicate::Predicate;
pub use predicate::{DecodedParts, RecordParts};

/// Conditions on the key, the headers, the text and the JSON of a record. The default has none, and so matches every
/// record.
///
/// A filter only tests records. A member of a group that commits its position also commits the records that didn't
/// match, so a search should use a [`Consumer`](crate::Consumer), which has no group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecordFilter {
    keys: Vec<Needle>,
    headers: Vec<(Needle, Option<Needle>)>,
    texts: Vec<Needle>,
    caseless_texts: Vec<CaselessText>,
    fields: Vec<JsonField>,
    predicates: Vec<Predicate>,
    times: TimeRange,
}

impl RecordFilter {
    /// Demands that a record has exactly this key, or a key of another call. A null key is not the empty one.
    #[must_use]
    pub fn key(mut self, key: impl Into<Vec<u8>>) -> RecordFilter {
        self.keys.push(Needle::new(&key.into()));
        self
    }

    /// Demands a header with this key and exactly this value; with `None`, any value matches, and so does null.
    #[must_use]
    pub fn header(mut self, key: impl Into<Vec<u8>>, value: Option<Vec<u8>>) -> RecordFilter {
        self.headers.push((Needle::new(&key.into()), value.as_deref().map(Needle::new)));
        self
    }

    /// Demands that the key, the value or the value of a header contains `text` in UTF-8.
    /// The bytes around the text may be binary.
    #[must_use]
    pub fn text(mut self, text: impl Into<String>) -> RecordFilter {
        self.texts.push(Needle::new(text.into().as_bytes()));
        self
    }

    /// Demands a text like [`RecordFilter::text`], in which upper and lower case are equal.
    #[must_use]
    pub fn text_in_any_case(mut self, text: &str) -> RecordFilter {
        self.caseless_texts.push(CaselessText::new(text));
        self
    }

    /// Demands that the value of a record is JSON with `field`.
    #[must_use]
    pub fn json_field(mut self, field: JsonField) -> RecordFilter {
        self.fields.push(field);
        self
    }

    /// Demands that the timestamp of a record is not earlier than `time`.
    #[must_use]
    pub fn since(mut self, time: Timestamp) -> RecordFilter {
        self.times.since = Some(time);
        self
    }

    /// Demands that the timestamp of a record is not later than `time`.
    #[must_use]
    pub fn until(mut self, time: Timestamp) -> RecordFilter {
        self.times.until = Some(time);
        self
    }

    /// Returns the timestamps that a matching record may have.
    pub fn times(&self) -> TimeRange {
        self.times
    }

    /// Demands that `test` accepts a record. It gets only the records that meet the other conditions.
    #[must_use]
    pub fn predicate(
        mut self,
        test: impl Fn(&RecordParts<'_>) -> bool + Send + Sync + RefUnwindSafe + 'static,
    ) -> RecordFilter {
        self.predicates.push(Predicate(Arc::new(test)));
        self
    }

    /// Returns whether the filter has a [predicate](RecordFilter::predicate), whose test of a record may take long.
    pub fn has_predicate(&self) -> bool {
        !self.predicates.is_empty()
    }

    /// Returns whether the filter has no condition.
    pub fn is_empty(&self) -> bool {
        *self == RecordFilter::default()
    }

    /// Returns whether `record` has one of the keys, if there are any, and all headers, texts and fields.
    pub fn matches(&self, record: &ConsumerRecord) -> bool {
        self.matches_decoded(record, DecodedParts::default())
    }

    /// Returns whether `record` meets each condition with its bytes or with its `decoded` parts. A decoded key that is
    /// a JSON string also equals the content of the string.
    pub fn matches_decoded(&self, record: &ConsumerRecord, decoded: DecodedParts<'_>) -> bool {
        let headers = record.headers.iter().map(|(key, value)| Header { key, value: value.as_deref() });
        self.matches_parts(record.key.as_deref(), record.value.as_deref(), headers, decoded)
            && self.times.contains(record.timestamp)
            && self.predicates.iter().all(|test| test.0(&RecordParts::of(record, decoded)))
    }

    /// Returns whether a record that still lies in its batch meets the conditions of [`RecordFilter::matches`].
    pub fn matches_in_batch(&self, record: &Record<'_>) -> bool {
        self.matches_decoded_in_batch(record, DecodedParts::default())
    }

    /// Returns whether a record that still lies in its batch meets the conditions of [`RecordFilter::matches_decoded`].
    pub fn matches_decoded_in_batch(&self, record: &Record<'_>, decoded: DecodedParts<'_>) -> bool {
        self.matches_parts(record.key, record.value, record.headers, decoded)
            && self.times.contains(record.timestamp)
            && self.predicates.iter().all(|test| test.0(&RecordParts::in_batch(record, decoded)))
    }

    /// Returns whether a record that doesn't match may match with its decoded key.
    pub fn reads_decoded_key(&self) -> bool {
        !(self.keys.is_empty() && self.texts.is_empty() && self.caseless_texts.is_empty() && self.predicates.is_empty())
    }

    /// Returns whether a record that doesn't match may match with its decoded value.
    pub fn reads_decoded_value(&self) -> bool {
        !(self.fields.is_empty()
            && self.texts.is_empty()
            && self.caseless_texts.is_empty()
            && self.predicates.is_empty())
    }

    /// Returns `false` if no record can match whose key, value and headers lie in `bytes`, such as the uncompressed
    /// records of a batch. The test is many times faster than that of each record. It doesn't see decoded parts.
    pub fn may_match_within(&self, bytes: &[u8]) -> bool {
        let has_header =
            |(key, value): &(Needle, Option<Needle>)| value.iter().chain([key]).all(|needle| needle.is_in(bytes));
        (self.keys.is_empty() || self.keys.iter().any(|key| key.is_in(bytes)))
            && self.texts.iter().all(|text| text.is_in(bytes))
            && self.headers.iter().all(has_header)
            && self.fields.iter().all(|field| field.may_be_in(bytes))
            && self.caseless_texts.iter().all(|text| text.may_be_in(bytes))
    }

    fn matches_parts<'r>(
        &self,
        key: Option<&'r [u8]>,
        value: Option<&'r [u8]>,
        headers: impl Iterator<Item = Header<'r>> + Clone,
        decoded: DecodedParts<'r>,
    ) -> bool {
        let has_header = |(key, wanted): &(Needle, Option<Needle>)| {
            let has_value = |value: Option<&[u8]>| wanted.as_ref().is_none_or(|wanted| value == Some(wanted.bytes()));
            headers.clone().any(|header| header.key == key.bytes() && has_value(header.value))
        };
        let (key_json, value_json) = (decoded.key.map(str::as_bytes), decoded.value.map(str::as_bytes));
        let parts = [value, key, value_json, key_json];
        let texts = || parts.into_iter().chain(headers.clone().map(|header| header.value)).flatten();
        let has_key = |wanted: &Needle| {
            key == Some(wanted.bytes()) || key_json.is_some_and(|json| json_field::equals(json, wanted.bytes()))
        };
        (self.keys.is_empty() || self.keys.iter().any(has_key))
            && self.headers.iter().all(has_header)
            && self.texts.iter().all(|wanted| texts().any(|text| wanted.is_in(text)))
            && self.fields.iter().all(|field| value_json.or(value).is_some_and(|value| field.is_in(value)))
            && self.caseless_texts.iter().all(|wanted| texts().any(|text| wanted.is_in(text)))
    }
}

#[cfg(test)]
mod tests {
    use ::record::{Batch, BatchBuilder, Compression, DecompressionLimits, Offset, PartitionIndex, Timestamp};

    use super::*;

    fn record(key: Option<&'static [u8]>, value: &'static [u8]) -> ConsumerRecord {
        let header = |key: &'static str, value: Option<&'static str>| (key.into(), value.map(Into::into));
        ConsumerRecord {
            topic: "t".into(),
            partition: PartitionIndex(0),
            offset: Offset(0),
            timestamp: Timestamp(0),
            key: key.map(Into::into),
            value: Some(value.into()),
            headers: vec![header("hop", Some("a")), header("hop", Some("b-7")), header("flag", None)],
        }
    }

    fn batch_of(record: &ConsumerRecord) -> Vec<u8> {
        let headers: Vec<_> =
            record.headers.iter().map(|(key, value)| Header { key, value: value.as_deref() }).collect();
        let mut builder = BatchBuilder::new(Compression::Lz4);
        builder.append(record.timestamp, record.key.as_deref(), record.value.as_deref(), &headers);
        builder.build()
    }

    #[test]
    fn each_kind_of_condition_rules_out_bytes() {
        let any = RecordFilter::default;
        let field = any().json_field("id=8".parse().unwrap());
        for filter in
            [any().key("x"), any().header("id", Some("x".into())), any().text("x"), any().text_in_any_case("X"), field]
        {
            assert!(!filter.may_match_within(br#"{"id":7,"to":"Z\u00fcrich"}"#), "{filter:?}");
        }
    }

    #[test]
    fn each_condition_is_met_by_the_bytes_or_by_the_decoded_parts() {
        let any = RecordFilter::default;
        let order = record(Some(b"\0key"), b"\0value");
        let decoded =
            DecodedParts { key: Some(r#""a\"b""#), value: Some(r#"{"id":17,"to":"Bern"}"#), ..DecodedParts::default() };
        let field = |text: &str| any().json_field(text.parse().unwrap());
        for (filter, matches) in [
            (any().key("a\"b"), true),
            (any().key(r#""a\"b""#), true),
            (any().key("\0key"), true),
            (any().key("a"), false),
            (any().text("17").text("value").text_in_any_case("BERN"), true),
            (field("id=17"), true),
            (field("id=18"), false),
        ] {
            assert_eq!(filter.matches_decoded(&order, decoded), matches, "{filter:?}");
        }
    }

    #[test]
    fn a_record_needs_one_of_the_keys_and_all_other_conditions() {
        let any = RecordFilter::default;
        let order = record(Some(b"order-1"), b"\xff\xe2Gr\xc3\xbc\xc3\x9fe\x00 paid");
        let cases = [
            (any(), true),
            (any().key("order-1"), true),
            (any().key("order"), false),
            (any().key("other").key("order-1"), true),
            (any().header("hop", Some("b-7".into())), true),
            (any().header("hop", Some("b".into())), false),
            (any().header("flag", None), true),
            (any().header("flag", Some(Vec::new())), false),
            (any().header("hop", None).header("missing", None), false),
            (any().text("Grüße").text("der-1").text("b-7"), true),
            (any().text("paid").text("late"), false),
            (any().text("hop"), false),
            (any().text("GRÜ"), false),
            (any().text_in_any_case("GRÜ"), true),
            (any().key("other").text("paid"), false),
        ];
        for (filter, matches) in cases {
            assert_eq!(filter.matches(&order), matches, "{filter:?}");
            let batch = batch_of(&order);
            let (batch, mut scratch) = (Batch::parse(&batch).unwrap(), Vec::new());
            let mut records = batch.records(&DecompressionLimits::default(), &mut scratch).unwrap();
            assert!(filter.may_match_within(records.rest()) || !matches, "{filter:?}");
            assert_eq!(filter.matches_in_batch(&records.next().unwrap().unwrap()), matches, "{filter:?}");
        }
        assert!(!any().key("").matches(&record(None, b"")) && any().key("").matches(&record(Some(b""), b"")));
        assert!(any().text_in_any_case("ΟΣ").matches(&record(None, "κοσμος".split_at(8).0.as_bytes())));
    }
}
