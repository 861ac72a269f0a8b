//! The client's side of SCRAM.

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::digest::digest;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use config_types::Password;

use super::credential::{salted_password, sign};
use super::message::{ServerFirstMessage, escape};
use crate::client_error::ClientError;
use crate::mechanism::ScramHash;

/// The numbers of iterations that a client accepts. With fewer, somebody who listens could guess the password; with
/// more, a server could keep the client busy.
const ITERATIONS: std::ops::RangeInclusive<u32> = 4096..=200_000;
/// The beginning of the client's first message: no channel binding, and no other user to act as.
const GS2_HEADER: &str = "n,,";

/// Returns the client's first message without its header. `nonce` is a random text. With `is_delegated`, the name is
/// the id of a delegation token (KIP-48).
pub fn first_bare(name: &str, nonce: &str, is_delegated: bool) -> String {
    let extension = if is_delegated { ",tokenauth=true" } else { "" };
    format!("n={},r={nonce}{extension}", escape(name))
}

/// Returns the client's first message.
pub fn first(bare: &str) -> Vec<u8> {
    format!("{GS2_HEADER}{bare}").into_bytes()
}

/// Returns the client's last message, and the server's signature that it expects.
pub fn finish(
    hash: ScramHash,
    password: &Password,
    (bare, nonce): (&str, &str),
    challenge: &[u8],
) -> Result<(Vec<u8>, Vec<u8>), ClientError> {
    let server = ServerFirstMessage::parse(challenge).ok_or(ClientError::Malformed)?;
    if !server.nonce.starts_with(nonce) || server.nonce.len() == nonce.len() {
        return Err(ClientError::Malformed);
    }
    if !ITERATIONS.contains(&server.iterations) {
        return Err(ClientError::Iterations(server.iterations));
    }
    let salted = salted_password(hash, password, &server.salt, server.iterations);
    let without_proof = format!("c={},r={}", STANDARD.encode(GS2_HEADER), server.nonce);
    let challenge = str::from_utf8(challenge).map_err(|_| ClientError::Malformed)?;
    let signed = format!("{bare},{challenge},{without_proof}");
    let client_key = sign(hash, &salted, b"Client Key");
    let stored_key = digest(hash.digest(), client_key.as_ref());
    let signature = sign(hash, stored_key.as_ref(), signed.as_bytes());
    let proof: Vec<u8> = client_key.as_ref().iter().zip(signature.as_ref()).map(|(key, sign)| key ^ sign).collect();
    let server_key = sign(hash, &salted, b"Server Key");
    let expected = sign(hash, server_key.as_ref(), signed.as_bytes());
    Ok((format!("{without_proof},p={}", STANDARD.encode(proof)).into_bytes(), expected.as_ref().to_vec()))
}

/// Checks the server's last message, which proves that it knows the user.
pub fn check_server(message: &[u8], expected: &[u8]) -> Result<(), ClientError> {
    let text = str::from_utf8(message).map_err(|_| ClientError::Malformed)?;
    let first = text.split(',').next().unwrap_or_default();
    if let Some(error) = first.strip_prefix("e=") {
        return Err(ClientError::Refused(error.to_owned()));
    }
    let signature = first.strip_prefix("v=").and_then(|signature| STANDARD.decode(signature).ok());
    let signature = signature.ok_or(ClientError::Malformed)?;
    verify_slices_are_equal(&signature, expected).map_err(|_| ClientError::WrongServer)
}
