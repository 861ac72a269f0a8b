//! The bytes or the header by which a record names its schema, as Confluent's serializers write them.

/// The header that names the schema of a key.
pub const KEY_HEADER: &str = "__key_schema_id";
/// The header that names the schema of a value.
pub const VALUE_HEADER: &str = "__value_schema_id";

/// The key or the value of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Side {
    /// The key of a record.
    Key,
    /// The value of a record.
    Value,
}

impl Side {
    /// Returns `key` or `value`.
    pub fn name(self) -> &'static str {
        match self {
            Side::Key => "key",
            Side::Value => "value",
        }
    }

    /// Returns the name of the header that may name the schema of this side.
    #[inline]
    pub fn header(self) -> &'static str {
        match self {
            Side::Key => KEY_HEADER,
            Side::Value => VALUE_HEADER,
        }
    }

    /// Returns the subject that serializers choose by default for this side of the records of `topic`.
    pub fn subject(self, topic: &str) -> String {
        format!("{topic}-{}", self.name())
    }
}

/// The name of a schema in a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SchemaId {
    /// The number that the registry has given to the schema.
    Number(i32),
    /// The digest of the schema, which is the same in each registry.
    Guid([u8; 16]),
}

impl SchemaId {
    /// Parses a number, or a GUID of 32 hexadecimal digits with or without hyphens.
    pub fn parse(text: &str) -> Option<SchemaId> {
        let digits = text.replace('-', "");
        match digits.len() == 32 && digits.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            true => u128::from_str_radix(&digits, 16).ok().map(|guid| SchemaId::Guid(guid.to_be_bytes())),
            false => text.parse().ok().map(SchemaId::Number),
        }
    }
}

impl std::fmt::Display for SchemaId {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            SchemaId::Number(number) => write!(out, "{number}"),
            SchemaId::Guid(bytes) => {
                let digits = format!("{:032x}", u128::from_be_bytes(*bytes));
                write!(out, "{}", [0..8, 8..12, 12..16, 16..20, 20..32].map(|part| &digits[part]).join("-"))
            }
        }
    }
}

/// A key or a value that names its schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Framed<'a> {
    /// The schema of the payload.
    pub id: SchemaId,
    /// The bytes after the id in the header, which are Protobuf's message indexes. `None` if the id is in the data;
    /// the indexes then begin the payload.
    pub indexes: Option<&'a [u8]>,
    /// The data after the id.
    pub payload: &'a [u8],
}

impl<'a> Framed<'a> {
    /// Returns the parts of `data`, or `None` if it names no schema. `header` is the value of the record's last
    /// [`KEY_HEADER`] or [`VALUE_HEADER`], and goes first.
    #[inline(always)]
    pub fn of(data: &'a [u8], header: Option<&'a [u8]>) -> Option<Framed<'a>> {
        match header.and_then(split_id) {
            Some((id, indexes)) => Some(Framed { id, indexes: Some(indexes), payload: data }),
            // Serializers put no GUID into the data, and much binary data begins with the byte 1.
            None => match split_id(data)? {
                (id @ SchemaId::Number(0..), payload) => Some(Framed { id, indexes: None, payload }),
                _ => None,
            },
        }
    }

    /// Returns whether the data has the size of a binary Long or UUID, whose first bytes may only look like an id.
    pub fn may_be_long_or_uuid(&self) -> bool {
        const PREFIX_LEN: usize = 5;
        !self.has_id_in_header() && matches!(PREFIX_LEN + self.payload.len(), 8 | 16)
    }

    /// Returns whether the id comes from a header.
    pub fn has_id_in_header(&self) -> bool {
        self.indexes.is_some()
    }
}

#[inline(always)]
fn split_id(bytes: &[u8]) -> Option<(SchemaId, &[u8])> {
    match bytes.split_first()? {
        (0, rest) => rest.split_first_chunk().map(|(id, rest)| (SchemaId::Number(i32::from_be_bytes(*id)), rest)),
        (1, rest) => rest.split_first_chunk().map(|(guid, rest)| (SchemaId::Guid(*guid), rest)),
        _ => None,
    }
}

/// Appends the five bytes that begin a key or a value of the schema `id`.
pub fn write_prefix(id: i32, out: &mut Vec<u8>) {
    out.push(0);
    out.extend(id.to_be_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_header_goes_before_a_prefix() {
        let mut data = Vec::new();
        write_prefix(258, &mut data);
        data.push(7);
        assert_eq!(Framed::of(&data, None), Some(Framed { id: SchemaId::Number(258), indexes: None, payload: &[7] }));
        let header: Vec<u8> = (1..=18).collect();
        let framed = Framed::of(&data, Some(&header)).unwrap();
        assert_eq!(framed.id.to_string(), "02030405-0607-0809-0a0b-0c0d0e0f1011");
        assert_eq!(SchemaId::parse(&framed.id.to_string()), Some(framed.id));
        assert_eq!((framed.indexes, framed.payload), (Some(&[18][..]), &data[..]));
        for other in [&b""[..], &data[..4], &header, b"\0\xff\xff\xff\xff", b"plain text"] {
            assert_eq!(Framed::of(other, None), None);
        }
    }
}
