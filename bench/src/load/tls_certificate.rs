//! Makes the certificate that all measured servers present.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use tempfile::TempDir;

/// A self-signed certificate for 127.0.0.1 with an RSA key of 2,048 bits, as most users of Kafka have.
pub struct Certificate {
    /// The path of the PEM file with the private key and the certificate.
    pub keystore: PathBuf,
    _dir: TempDir,
}

impl Certificate {
    /// Makes a new private key and its certificate with `openssl`.
    pub fn make() -> Result<Certificate> {
        let dir = tempfile::Builder::new().prefix("ottla-bench-").tempdir()?;
        let script = "openssl req -x509 -newkey rsa:2048 -nodes -keyout key -out certificate -days 10 -subj /CN=bench \
                      -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE \
                      && cat key certificate > both.pem";
        let output = Command::new("sh").args(["-c", script]).current_dir(&dir).output().context("sh is needed")?;
        ensure!(output.status.success(), "openssl failed: {}", String::from_utf8_lossy(&output.stderr));
        Ok(Certificate { keystore: dir.path().join("both.pem"), _dir: dir })
    }
}
