//! A slow line, for proxies that inject faults.

use std::io::{self, Write};
use std::thread;
use std::time::Duration;

/// Writes `bytes` at about 10 kB/s. The first 1,000 pass at once.
pub fn write(mut line: impl Write, bytes: &[u8]) -> io::Result<()> {
    for (number, piece) in bytes.chunks(1000).enumerate() {
        if number > 0 {
            thread::park_timeout(Duration::from_millis(100));
        }
        line.write_all(piece)?;
    }
    Ok(())
}
