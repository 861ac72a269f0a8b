//! Encodes and decodes complete frames, which consist of the size, the header and the body of a message.

use crate::header::{encode_request_header, encode_response_header};
use crate::{
    DecodeError, EncodedResponseInfo, Message, Reader, RecordsHole, Request, RequestHeader, Response, Text, Writer,
};

/// Decodes the body of a request or response, which must end with the frame.
///
/// # Errors
/// The body is malformed, bytes follow it, or the message does not have this version.
pub fn decode_body<'a, M: Message<'a>>(mut r: Reader<'a>, version: i16) -> Result<M, DecodeError> {
    let message = M::decode(&mut r, version)?;
    r.finish()?;
    Ok(message)
}

/// Decodes the body of a client's request. Bytes after it are ignored, as in Apache Kafka: librdkafka 2.16 sends three
/// extra bytes with a Metadata request for all topics.
///
/// # Errors
/// The body is malformed, or the message does not have this version.
pub fn decode_request<'a, M: Request + Message<'a>>(mut r: Reader<'a>, version: i16) -> Result<M, DecodeError> {
    M::decode(&mut r, version)
}

/// Appends a complete response to `out`: the 4-byte size, the header and the body, without the record data that the
/// sender inserts later (`Records::Hole`). The size counts this data too. Appends the places for the data to `cuts` in
/// order, as indexes in `out`.
///
/// # Panics
/// If [`Message::encode`] does, or if the frame is longer than 2^31 - 1 bytes.
pub fn encode_response<'a, R: Response + Message<'a>>(
    out: &mut Vec<u8>,
    cuts: &mut Vec<RecordsHole>,
    correlation_id: i32,
    version: i16,
    response: &R,
) -> EncodedResponseInfo {
    encode_frame(out, cuts, |w| {
        encode_response_header(w, correlation_id, R::API_KEY, version);
        response.encode(w, version);
    })
}

/// Appends a complete request to `out`: the 4-byte size, the header and the body.
///
/// # Panics
/// If [`Message::encode`] does, if the request contains a hole, or if the frame is longer than 2^31 - 1 bytes.
pub fn encode_request<'a, R: Request + Message<'a>>(
    out: &mut Vec<u8>,
    correlation_id: i32,
    client_id: Option<&str>,
    version: i16,
    request: &R,
) {
    let (api_key, api_version) = (R::API_KEY.0, version);
    let header = RequestHeader { api_key, api_version, correlation_id, client_id: client_id.map(Text::from) };
    encode_request_frame(out, &header, None, |w| request.encode(w, version));
}

/// Appends a complete request to `out` whose sender has `seen` the metadata log of the active controller end at this
/// offset. The offset is a tagged field of the header, and an extension of Ottla.
///
/// # Panics
/// Like [`encode_request`].
pub fn encode_request_after<'a, R: Request + Message<'a>>(
    out: &mut Vec<u8>,
    header: &RequestHeader<'_>,
    seen: i64,
    request: &R,
) {
    debug_assert_eq!(header.api_key, R::API_KEY.0, "the header is that of the request");
    encode_request_frame(out, header, Some(seen), |w| request.encode(w, header.api_version));
}

/// Appends a complete request to `out` whose `body` is encoded already: the 4-byte size, the header and the body.
///
/// # Panics
/// If the frame is longer than 2^31 - 1 bytes.
pub fn encode_raw_request(out: &mut Vec<u8>, header: &RequestHeader<'_>, body: &[u8]) {
    encode_request_frame(out, header, None, |w| w.raw(body));
}

fn encode_request_frame(
    out: &mut Vec<u8>,
    header: &RequestHeader<'_>,
    seen: Option<i64>,
    encode_body: impl FnOnce(&mut Writer<'_>),
) {
    let mut cuts = Vec::new();
    encode_frame(out, &mut cuts, |w| {
        encode_request_header(w, header, seen);
        encode_body(w);
    });
    assert!(cuts.is_empty(), "a request cannot hold a hole");
}

/// Appends a frame to `out`: its 4-byte size, and what `encode` writes. The size is written last, because it includes
/// the record data that the sender inserts later.
fn encode_frame(
    out: &mut Vec<u8>,
    cuts: &mut Vec<RecordsHole>,
    encode: impl FnOnce(&mut Writer<'_>),
) -> EncodedResponseInfo {
    // `out` and `cuts` may hold earlier responses of the turn.
    let (start, first_cut) = (out.len(), cuts.len());
    out.extend_from_slice(&[0; 4]);
    let mut writer = Writer::new(out, cuts);
    encode(&mut writer);
    let encoded = writer.into_encoded();
    let holes: usize = cuts[first_cut..].iter().map(|cut| cut.len).sum();
    let size = i32::try_from(out.len() - start - 4 + holes).expect("no frame is longer than 2^31 - 1 bytes");
    out[start..start + 4].copy_from_slice(&size.to_be_bytes());
    encoded
}

#[cfg(test)]
mod tests;
