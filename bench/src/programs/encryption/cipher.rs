//! Measures the cipher alone: the CPU time for the bytes of a run, without a connection.

use std::fs;

use anyhow::{Context as _, Result, anyhow};
use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};

/// The largest number of bytes in a TLS record.
const RECORD_BYTES: usize = 16 << 10;
/// The number of TLS records that are encrypted, 256 MiB.
const RECORDS: usize = 1 << 14;

/// Encrypts TLS records with AES-256-GCM, the cipher of all measured connections, in a loop. Returns the CPU time in
/// seconds per 10^9 bytes. Decryption takes the same time.
pub fn seconds_per_gigabyte() -> Result<f64> {
    let key = UnboundKey::new(&AES_256_GCM, &[7; 32]).map_err(|_| anyhow!("the key is refused"))?;
    let (key, mut record) = (LessSafeKey::new(key), vec![1; RECORD_BYTES]);
    let begin = cpu_seconds()?;
    for number in 0..RECORDS {
        let mut nonce = [0; 12];
        nonce[4..].copy_from_slice(&(number as u64).to_be_bytes());
        let header = Aad::from([23, 3, 3, 0x40, 0x11]);
        let _ = key
            .seal_in_place_separate_tag(Nonce::assume_unique_for_key(nonce), header, &mut record)
            .map_err(|_| anyhow!("the record is refused"))?;
    }
    Ok((cpu_seconds()? - begin) / ((RECORDS * RECORD_BYTES) as f64 / 1e9))
}

/// Returns the CPU time that this thread has used so far, in seconds.
fn cpu_seconds() -> Result<f64> {
    let text = fs::read_to_string("/proc/thread-self/schedstat")?;
    let first = text.split(' ').next().context("the file is empty")?;
    Ok(first.parse::<u64>()? as f64 / 1e9)
}
