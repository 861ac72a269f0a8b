//! Installs SeaweedFS, an object store with the API of S3, and starts it on the loopback interface.

use std::path::Path;
use std::process::{Child, Command, Stdio};

use serde_json::json;
use tempfile::TempDir;

use crate::tools::output_of;
use crate::{repository_path, unused_port};

/// The secret key of the users `writer` and `reader`, and a part of all other secrets.
pub const SECRET: &str = "never-shown";

/// A server with the bucket `backups`.
pub struct Seaweed {
    process: Child,
    /// The port for HTTP.
    pub port: u16,
    /// The port for HTTPS.
    pub tls_port: u16,
    /// The directory with the data, and with the certificate `cert.pem`.
    pub home: TempDir,
}

impl Seaweed {
    /// Starts a server, and waits until it takes writes. Ends the test as not run if SeaweedFS can't be installed.
    pub fn start() -> Seaweed {
        Seaweed::start_in(&std::env::temp_dir())
    }

    /// Like [`Seaweed::start`], with the data in a new directory in `parent`.
    pub fn start_in(parent: &Path) -> Seaweed {
        if !Command::new(repository_path("tests/foreign/setup.sh")).arg("seaweedfs").status().unwrap().success() {
            testkit::cannot_run("SeaweedFS could not be installed; that needs micromamba");
        }
        let (home, port, tls_port) = (tempfile::tempdir_in(parent).unwrap(), unused_port(), unused_port());
        write_identities(home.path());
        let options = "-logtostderr server -dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false \
            -master.volumeSizeLimitMB=256 -volume.max=128 -volume.minFreeSpace=0 -filer.localSocket=filer.sock \
            -s3 -s3.ip.bind=127.0.0.1 -s3.port.iceberg=0 -s3.config=users.json -s3.localSocket=s3.sock \
            -s3.cert.file=cert.pem -s3.key.file=key.pem";
        let mut command = Command::new(repository_path("target/foreign/seaweedfs/bin/weed"));
        command.env_clear().current_dir(&home).args(options.split(' ')).stdout(Stdio::null()).stderr(Stdio::null());
        command.args(["master", "volume", "filer"].map(|part| format!("-{part}.port={}", unused_port())));
        command.args(["master", "volume", "filer", "s3"].map(|part| format!("-{part}.port.grpc={}", unused_port())));
        command.args([format!("-s3.port={port}"), format!("-s3.port.https={tls_port}")]);
        let server = Seaweed { process: command.spawn().unwrap(), port, tls_port, home };
        testkit::wait_for_ok(|| server.request("PUT", "", b""));
        testkit::wait_for_ok(|| server.request("PUT", "/ready", &[0; 100_000]));
        server
    }

    /// Lets the server run only on a core that no other process wants, as if it had a machine of its own.
    pub fn yield_to_others(&self) {
        output_of(
            Command::new("chrt").args(["--all-tasks", "--idle", "--pid", "0"]).arg(self.process.id().to_string()),
            b"",
        );
    }

    /// Returns the environment variables with which `ottla` reaches the server as the user `writer`.
    pub fn variables(&self) -> Vec<(&'static str, String)> {
        vec![
            ("AWS_ENDPOINT_URL", format!("http://127.0.0.1:{}", self.port)),
            ("AWS_ACCESS_KEY_ID", "writer".to_owned()),
            ("AWS_SECRET_ACCESS_KEY", SECRET.to_owned()),
        ]
    }

    /// Sends a request for the bucket as the anonymous user.
    pub fn request(&self, method: &str, target: &str, body: &[u8]) -> Result<Vec<u8>, ureq::Error> {
        let url = format!("http://127.0.0.1:{}/backups{target}", self.port);
        let request = ureq::http::Request::builder().method(method).uri(url).body(body)?;
        ureq::Agent::config_builder().proxy(None).build().new_agent().run(request)?.body_mut().read_to_vec()
    }
}

impl Drop for Seaweed {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Writes the users and the certificate of a server into `home`.
fn write_identities(home: &Path) {
    let user = |name: &str, actions: &[&str]| json!({"name": name, "credentials": [{"accessKey": name, "secretKey": SECRET}], "actions": actions});
    let anonymous = json!({"name": "anonymous", "actions": ["Admin"]});
    let users = [user("writer", &["Read", "List", "Write"]), user("reader", &["Read", "List"]), anonymous];
    std::fs::write(home.join("users.json"), json!({"identities": users}).to_string()).unwrap();
    let options = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out cert.pem \
        -subj /CN=store -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE";
    output_of(Command::new("openssl").current_dir(home).args(options.split(' ')), b"");
}
