//! Measures whether the time of a refused login tells an attacker which users exist.

use std::time::Instant;

use anyhow::{Result, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use kafka_protocol::messages::{SaslAuthenticateRequest, SaslHandshakeRequest};
use kafka_protocol::protocol::StrBytes;

use super::figure::Figure;
use super::logins::USER;
use crate::protocol_client::raw::Connection;

/// The number of refused logins of each kind.
const TRIES: usize = 2_000;
/// A name that no user has, as long as [`USER`].
const NOBODY: &str = "ghost";

/// Lets the listener with SCRAM at `address` refuse a wrong password and an unknown user in turn. Returns the median
/// time of each kind.
pub fn measure(address: &str) -> Result<Vec<Figure>> {
    let mut times_us = [Vec::new(), Vec::new()];
    for _ in 0..TRIES {
        for (user, times_us) in [USER, NOBODY].into_iter().zip(&mut times_us) {
            times_us.push(refuse(address, user)?);
        }
    }
    let [wrong, unknown] = times_us.map(|mut times_us| {
        times_us.sort_by(f64::total_cmp);
        times_us[TRIES / 2]
    });
    Ok(vec![("refusal of a wrong password", "us", wrong), ("refusal of an unknown user", "us", unknown)])
}

/// Logs in as `user` with a proof that fits no password. Returns the microseconds from the first message until the
/// refusal.
fn refuse(address: &str, user: &str) -> Result<f64> {
    let mut connection = Connection::to(address);
    connection.call(1, &SaslHandshakeRequest::default().with_mechanism(StrBytes::from_static_str("SCRAM-SHA-512")));
    let mut send = |text: String| connection.call(1, &SaslAuthenticateRequest::default().with_auth_bytes(text.into()));
    let begin = Instant::now();
    let mut response = send(format!("n,,n={user},r=stranger"));
    // Apache Kafka refuses an unknown user at the first message.
    if response.error_code == 0 {
        let nonce = std::str::from_utf8(&response.auth_bytes)?.split(',').next().unwrap_or_default().to_owned();
        response = send(format!("c=biws,{nonce},p={}", STANDARD.encode([0; 64])));
    }
    ensure!(response.error_code != 0, "{user} was let in");
    Ok(begin.elapsed().as_secs_f64() * 1e6)
}
