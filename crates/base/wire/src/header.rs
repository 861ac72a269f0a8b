//! Encodes and decodes the headers of requests and responses.

use crate::{ApiKey, DecodeError, DecodeErrorKind, Field, Reader, Text, Writer};

/// The tag in the header of a request that has the end of the metadata log, as the sender has seen it.
const SEEN_OFFSET_TAG: u32 = 20000;

/// The header of a request. It has version 1, or version 2 with tagged fields if the request is flexible.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestHeader<'a> {
    /// The API key as the client sent it. [`decode_request_header`] returns only known ones.
    pub api_key: i16,
    /// The version in which the request is encoded, and in which the response must be.
    pub api_version: i16,
    /// A number that the client chooses, and by which it recognizes the response.
    pub correlation_id: i32,
    /// The `client.id` of the client; null if it has none.
    pub client_id: Option<Text<'a>>,
}

/// Decodes the header of a request. `frame` does not include the 4-byte size. The returned reader is at the start of
/// the body, and set to its encoding.
///
/// An ApiVersions request may have any version, because clients send it to learn the supported ones. The encoding of an
/// unknown version is unknown too, so the reader is then directly after the client id.
///
/// # Errors
/// The header is malformed, or Kafka does not have the API or the version.
pub fn decode_request_header(frame: &[u8]) -> Result<(RequestHeader<'_>, Reader<'_>), DecodeError> {
    let (header, mut r) = decode_up_to_tags(frame)?;
    r.skip_tags().map_err(|error| error.in_field("RequestHeader"))?;
    Ok((header, r))
}

/// Returns the offset that [`encode_request_after`](crate::encode_request_after) has put into the header of the request
/// in `frame`; `None` if the header has none, or is malformed.
pub fn seen_offset(frame: &[u8]) -> Option<i64> {
    let (_, mut r) = decode_up_to_tags(frame).ok()?;
    for _ in 0..r.tag_count().ok()? {
        let (tag, mut field) = r.tagged().ok()?;
        if tag == SEEN_OFFSET_TAG {
            return field.field("RequestHeader.seen_offset", 0).ok();
        }
    }
    None
}

#[inline(always)]
fn decode_up_to_tags(frame: &[u8]) -> Result<(RequestHeader<'_>, Reader<'_>), DecodeError> {
    let mut r = Reader::new(frame);
    let key: i16 = r.field("RequestHeader.api_key", 1)?;
    let version: i16 = r.field("RequestHeader.api_version", 1)?;
    let known = is_known(&r, ApiKey(key), version)?;
    let header = RequestHeader {
        api_key: key,
        api_version: version,
        correlation_id: r.field("RequestHeader.correlation_id", 1)?,
        // The client id has the non-flexible encoding in all versions, so that any broker can read it.
        client_id: r.field("RequestHeader.client_id", 1)?,
    };
    r.set_flexible(known && ApiKey(key).is_flexible(version));
    Ok((header, r))
}

fn is_known(r: &Reader<'_>, key: ApiKey, version: i16) -> Result<bool, DecodeError> {
    let versions =
        key.versions().ok_or_else(|| r.error(DecodeErrorKind::UnknownApiKey).in_field("RequestHeader.api_key"))?;
    match versions.contains(version) {
        false if key != ApiKey::API_VERSIONS => {
            Err(r.error(DecodeErrorKind::UnsupportedVersion).in_field("RequestHeader.api_version"))
        }
        known => Ok(known),
    }
}

/// Decodes the header of the response to a request of `key` and `version`. `frame` does not include the 4-byte size.
/// Returns the correlation id, and a reader at the start of the body that is set to its encoding.
///
/// # Errors
/// The header is malformed.
pub fn decode_response_header(frame: &[u8], key: ApiKey, version: i16) -> Result<(i32, Reader<'_>), DecodeError> {
    let mut r = Reader::new(frame);
    let correlation_id = r.field("ResponseHeader.correlation_id", 0)?;
    r.set_flexible(is_response_header_flexible(key, version));
    r.skip_tags().map_err(|error| error.in_field("ResponseHeader"))?;
    // Set again: the body of ApiVersions may be flexible although its header never is.
    r.set_flexible(key.is_flexible(version));
    Ok((correlation_id, r))
}

/// Appends the header of a request, and sets the writer to the encoding of the body. Only the header of a flexible
/// version has room for `seen`.
pub(crate) fn encode_request_header(w: &mut Writer<'_>, header: &RequestHeader<'_>, seen: Option<i64>) {
    header.api_key.write(w, 1);
    header.api_version.write(w, 1);
    header.correlation_id.write(w, 1);
    header.client_id.write(w, 1);

    let is_flexible = ApiKey(header.api_key).is_flexible(header.api_version);
    w.set_flexible(is_flexible);
    match seen {
        Some(offset) if is_flexible => {
            w.tag_count(1);
            w.tagged(SEEN_OFFSET_TAG, &offset, 0);
        }
        _ => w.tag_count(0),
    }
}

/// Appends the header of a response, and sets the writer to the encoding of the body.
pub(crate) fn encode_response_header(w: &mut Writer<'_>, correlation_id: i32, key: ApiKey, version: i16) {
    correlation_id.write(w, 0);
    w.set_flexible(is_response_header_flexible(key, version));
    w.tag_count(0);
}

/// Returns whether the response header has tagged fields. That of ApiVersions never has, because the client may not
/// know the version that the broker chose (KIP-511).
fn is_response_header_flexible(key: ApiKey, version: i16) -> bool {
    key != ApiKey::API_VERSIONS && key.is_flexible(version)
}

#[cfg(test)]
mod tests;
