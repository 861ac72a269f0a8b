//! [`RecordFilter`]: the conditions by which a search finds records. Brokers don't filter, so a search reads all.

use super::record::ConsumerRecord;

/// Conditions on the key, the headers and the text of a record. The default has none, and so matches every record.
///
/// A filter only tests records. A member of a group that commits its position also commits the records that didn't
/// match, so a search should use a [`Consumer`](crate::Consumer), which has no group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecordFilter {
    keys: Vec<Vec<u8>>,
    headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
    texts: Vec<String>,
    /// The texts whose case doesn't count, in lower case.
    folded_texts: Vec<String>,
}

impl RecordFilter {
    /// Demands that a record has exactly this key, or a key of another call. A null key is not the empty one.
    #[must_use]
    pub fn key(mut self, key: impl Into<Vec<u8>>) -> RecordFilter {
        self.keys.push(key.into());
        self
    }

    /// Demands a header with this key and exactly this value; with `None`, any value matches, and so does null.
    #[must_use]
    pub fn header(mut self, key: impl Into<Vec<u8>>, value: Option<Vec<u8>>) -> RecordFilter {
        self.headers.push((key.into(), value));
        self
    }

    /// Demands that the key, the value or the value of a header contains `text` in UTF-8.
    /// The bytes around the text may be binary.
    #[must_use]
    pub fn text(mut self, text: impl Into<String>) -> RecordFilter {
        self.texts.push(text.into());
        self
    }

    /// Demands a text like [`RecordFilter::text`], in which upper and lower case are equal.
    #[must_use]
    pub fn text_in_any_case(mut self, text: &str) -> RecordFilter {
        self.folded_texts.push(folded(text));
        self
    }

    /// Returns whether the filter has no condition.
    pub fn is_empty(&self) -> bool {
        *self == RecordFilter::default()
    }

    /// Returns whether `record` has one of the keys, if there are any, and all headers and texts.
    pub fn matches(&self, record: &ConsumerRecord) -> bool {
        let has_header = |(key, wanted): &(Vec<u8>, Option<Vec<u8>>)| {
            let mut values = record.headers.iter().filter(|(name, _)| name == key).map(|(_, value)| value.as_deref());
            values.any(|value| wanted.is_none() || value == wanted.as_deref())
        };
        (self.keys.is_empty() || self.keys.iter().any(|key| record.key.as_deref() == Some(key.as_slice())))
            && self.headers.iter().all(has_header)
            && self.texts.iter().all(|wanted| texts_of(record).any(|text| text.contains(wanted)))
            && self.folded_texts.iter().all(|wanted| texts_of(record).any(|text| folded(text).contains(wanted)))
    }
}

/// Returns the parts of the key, the value and the values of the headers that are UTF-8.
fn texts_of(record: &ConsumerRecord) -> impl Iterator<Item = &str> {
    let fields = [&record.value, &record.key].into_iter().chain(record.headers.iter().map(|(_, value)| value));
    fields.flatten().flat_map(|bytes| bytes.utf8_chunks()).map(|chunk| chunk.valid())
}

fn folded(text: &str) -> String {
    // The lower case of the Greek sigma depends on its place in a word, and a search may be for a part of one.
    text.to_lowercase().replace('ς', "σ")
}

#[cfg(test)]
mod tests {
    use ::record::{Offset, PartitionIndex, Timestamp};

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
        }
        assert!(!any().key("").matches(&record(None, b"")) && any().key("").matches(&record(Some(b""), b"")));
        assert!(any().text_in_any_case("ΟΣ").matches(&record(None, "κοσμος".split_at(8).0.as_bytes())));
    }
}
