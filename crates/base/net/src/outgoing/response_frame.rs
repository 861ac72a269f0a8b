//! [`ResponseFrame`]: a response that a broker has sent, before it is decoded.

use bytes::Bytes;
use wire::{ApiKey, DecodeError, Message, Response, decode_body, decode_response_header};

use super::address::Address;
use super::error::CallError;

/// The bytes of a response, with the API and version that are needed to decode them.
pub struct ResponseFrame {
    pub(super) frame: Bytes,
    pub(super) api: ApiKey,
    pub(super) version: i16,
    pub(super) address: Address,
}

impl ResponseFrame {
    /// Returns the response that a simulated broker has written as `bytes`, which begin with its size.
    pub fn simulated(bytes: Vec<u8>, api: ApiKey, version: i16) -> ResponseFrame {
        let address = Address { host: "simulated".to_owned(), port: 0 };
        ResponseFrame { frame: Bytes::from(bytes).slice(size_of::<i32>()..), api, version, address }
    }

    /// Returns `bytes`, a part of this response, without a copy. The whole response stays in memory as long as the
    /// result does.
    pub fn share(&self, bytes: &[u8]) -> Bytes {
        if bytes.is_empty() { Bytes::new() } else { self.frame.slice_ref(bytes) }
    }

    /// Returns the encoded body of the response, which follows its header. The whole response stays in memory as long
    /// as the result does.
    ///
    /// # Errors
    /// The header of the response is malformed.
    pub fn body(&self) -> Result<Bytes, CallError> {
        let (_, body) = decode_response_header(&self.frame, self.api, self.version).map_err(|e| self.malformed(e))?;
        Ok(self.frame.slice(self.frame.len() - body.remaining()..))
    }

    /// Decodes the response. The error names the broker and the API.
    ///
    /// # Errors
    /// The response does not follow the protocol.
    pub fn read<'a, R: Response + Message<'a>>(&'a self) -> Result<R, CallError> {
        decode_response_header(&self.frame, self.api, self.version)
            .and_then(|(_, body)| decode_body(body, self.version))
            .map_err(|error| self.malformed(error))
    }

    fn malformed(&self, source: DecodeError) -> CallError {
        CallError::Malformed { address: self.address.clone(), api: self.api, source }
    }
}
