//! The distinguished name of a certificate's subject or issuer, written as Java writes it.
//!
//! Kafka's principals are such texts, and ACLs compare them letter by letter. So [`to_java`] follows
//! `X500Principal.getName()` of the JDK, which writes RFC 2253 with choices of its own: `emailAddress` and all other
//! types outside of RFC 2253 appear as numbers with their value in hexadecimal digits.

use std::fmt::Write as _;

use crate::der::{self, Asn1Element, Asn1Reader, Malformed};

/// The characters that get a backslash wherever they stand in a distinguished name.
const ESCAPED: &str = ",=+<>#;\"\\";

/// Returns the text of `name`, an encoded `Name`, such as `CN=broker,O=Example\, Inc.,C=DE`.
pub(crate) fn to_java(name: Asn1Element<'_>) -> Result<String, Malformed> {
    let mut parts = Vec::new();
    let mut relative_names = name.inside();
    while !relative_names.is_empty() {
        let mut attributes = relative_names.expect(der::SET)?.inside();
        let mut texts = Vec::new();
        while !attributes.is_empty() {
            texts.push(attribute_text(attributes.sequence()?)?);
        }
        parts.push(texts.join("+"));
    }
    parts.reverse();
    Ok(parts.join(","))
}

fn attribute_text(mut attribute: Asn1Reader<'_>) -> Result<String, Malformed> {
    let oid = der::dotted(attribute.oid()?);
    let value = attribute.next()?;
    match keyword(&oid) {
        Some(keyword) if is_string(value.tag) => Ok(format!("{keyword}={}", escape(&decode(value)))),
        keyword => {
            let mut text = format!("{}=#", keyword.unwrap_or(&oid));
            for byte in value.whole {
                let _ = write!(text, "{byte:02x}");
            }
            Ok(text)
        }
    }
}

/// Returns the keyword that RFC 2253 has for an attribute type, such as `CN` for `2.5.4.3`; `None` if it has none.
fn keyword(oid: &str) -> Option<&'static str> {
    Some(match oid {
        "2.5.4.3" => "CN",
        "2.5.4.6" => "C",
        "2.5.4.7" => "L",
        "2.5.4.8" => "ST",
        "2.5.4.9" => "STREET",
        "2.5.4.10" => "O",
        "2.5.4.11" => "OU",
        "0.9.2342.19200300.100.1.1" => "UID",
        "0.9.2342.19200300.100.1.25" => "DC",
        _ => return None,
    })
}

/// Returns whether `tag` is that of an ASN.1 string: UTF-8, printable, Teletex, IA5, general, universal or BMP.
fn is_string(tag: u8) -> bool {
    matches!(tag, 0x0c | 0x13 | 0x14 | 0x16 | 0x1b | 0x1c | 0x1e)
}

/// Returns the characters of a string. Java 25 reads a BMP string as UTF-16, and all other kinds as UTF-8.
fn decode(value: Asn1Element<'_>) -> String {
    match value.tag {
        0x1e => String::from_utf16be_lossy(value.content),
        _ => String::from_utf8_lossy(value.content).into_owned(),
    }
}

fn escape(value: &str) -> String {
    let is_blank = |c: char| c == ' ' || c == '\r';
    let lead = value.len() - value.trim_start_matches(is_blank).len();
    let trail = value.trim_end_matches(is_blank).len();
    let mut escaped = String::with_capacity(value.len());
    for (position, c) in value.char_indices() {
        if ESCAPED.contains(c) || position < lead || position >= trail {
            escaped.push('\\');
        }
        if c == '\0' { escaped.push_str("\\00") } else { escaped.push(c) }
    }
    escaped
}

#[cfg(test)]
mod tests;
