//! [`TestKeystores`]: a directory in which tests make keystores and truststores with the real `keytool` and `openssl`.

use std::path::PathBuf;
use std::process::Command;

use config_types::Password;
use host::{Clock, Disk};
use tempfile::TempDir;

use crate::settings::Settings;

/// The password of all keystores and truststores that tests make.
pub(crate) const PASSWORD: &str = "secret-word";

/// A temporary directory in which tests make keystores and truststores with `keytool` and `openssl`.
pub(crate) struct TestKeystores(TempDir);

impl TestKeystores {
    /// Makes an empty directory. Ends the test as not run if a tool is missing.
    pub(crate) fn new() -> TestKeystores {
        for tool in ["keytool", "openssl", "java", "python3"] {
            testkit::require(Command::new("which").arg(tool));
        }
        TestKeystores(TempDir::new().expect("a temporary directory"))
    }

    /// Runs lines of bash in the directory and returns their output. `$P` is [`PASSWORD`].
    pub(crate) fn run(&self, lines: &str) -> String {
        let mut command = Command::new("bash");
        command.args(["-euo", "pipefail", "-c", lines]).current_dir(&self.0).env("P", PASSWORD);
        // The JVM's optimizing compiler would double the CPU time of keytool.
        command.env("JAVA_TOOL_OPTIONS", "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC");
        let output = command.output().expect("bash runs");
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        assert!(output.status.success(), "{lines}\n{}{}", text(&output.stdout), text(&output.stderr));
        text(&output.stdout)
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub(crate) fn read(&self, name: &str) -> Vec<u8> {
        Disk::real().read(&self.path(name)).expect("the file exists")
    }

    /// Returns settings for the keystore `keystore` and the truststore `truststore`; an empty name stands for none.
    pub(crate) fn settings(&self, keystore: &str, truststore: &str) -> Settings {
        let location = |name: &str| (!name.is_empty()).then(|| self.path(name));
        let password = |name: &str| (!name.is_empty() && !name.ends_with(".pem")).then(|| Password::new(PASSWORD));
        Settings {
            keystore_location: location(keystore),
            keystore_password: password(keystore),
            truststore_location: location(truststore),
            truststore_password: password(truststore),
            ..Settings::default()
        }
    }
}

pub(crate) fn now_ms() -> i64 {
    Clock::real().now_ms()
}
