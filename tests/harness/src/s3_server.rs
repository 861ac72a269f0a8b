//! Installs SeaweedFS or MinIO, two object stores with the API of S3, and starts them on the loopback interface.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use serde_json::json;
use tempfile::TempDir;

use crate::tools::output_of;
use crate::{repository_path, unused_port};

/// The secret key of the users `writer` and `reader`, and a part of all other secrets.
pub const SECRET: &str = "never-shown";

/// A server with the bucket `backups`.
pub struct S3Server {
    process: Child,
    /// The port for HTTP.
    pub port: u16,
    /// The port for HTTPS, which only SeaweedFS has.
    pub tls_port: u16,
    /// The directory with the data, and with the certificate `cert.pem`.
    pub home: TempDir,
}

impl S3Server {
    /// Starts the server that `OTTLA_S3_SERVER` names, by default SeaweedFS, and waits until it takes writes. Ends the
    /// test as not run if the server can't be installed.
    pub fn start() -> S3Server {
        match std::env::var("OTTLA_S3_SERVER").as_deref() {
            Ok("minio") => S3Server::minio(),
            Ok("seaweedfs") | Err(_) => S3Server::seaweedfs_in(&std::env::temp_dir()),
            Ok(other) => panic!("OTTLA_S3_SERVER is {other}, but only seaweedfs and minio are known"),
        }
    }

    /// Starts SeaweedFS, with the data in a new directory in `parent`.
    pub fn seaweedfs_in(parent: &Path) -> S3Server {
        let programs = install("seaweedfs");
        let (home, port, tls_port) = (tempfile::tempdir_in(parent).unwrap(), unused_port(), unused_port());
        write_identities(home.path());
        let options = "-logtostderr server -dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false \
            -master.volumeSizeLimitMB=256 -volume.max=128 -volume.minFreeSpace=0 -filer.localSocket=filer.sock \
            -s3 -s3.ip.bind=127.0.0.1 -s3.port.iceberg=0 -s3.config=users.json -s3.localSocket=s3.sock \
            -s3.cert.file=cert.pem -s3.key.file=key.pem";
        let mut command = Command::new(programs.join("weed"));
        command.env_clear().current_dir(&home).args(options.split(' ')).stdout(Stdio::null()).stderr(Stdio::null());
        command.args(["master", "volume", "filer"].map(|part| format!("-{part}.port={}", unused_port())));
        command.args(["master", "volume", "filer", "s3"].map(|part| format!("-{part}.port.grpc={}", unused_port())));
        command.args([format!("-s3.port={port}"), format!("-s3.port.https={tls_port}")]);
        let server = S3Server { process: command.spawn().unwrap(), port, tls_port, home };
        testkit::wait_for_ok(|| server.request("PUT", "", b""));
        testkit::wait_for_ok(|| server.request("PUT", "/ready", &[0; 100_000]));
        server
    }

    fn minio() -> S3Server {
        let (programs, home, port) = (install("minio"), tempfile::tempdir().unwrap(), unused_port());
        let (address, dir) = (format!("127.0.0.1:{port}"), home.path().to_owned());
        let command = |name: &str, words: &str| {
            let mut command = Command::new(programs.join(name));
            command.args(words.split(' ')).env_clear().env("HOME", &dir).current_dir(&dir);
            command.envs([("MINIO_ROOT_USER", "writer"), ("MINIO_ROOT_PASSWORD", SECRET), ("MINIO_BROWSER", "off")]);
            command.envs([("MINIO_UPDATE", "off"), ("MC_HOST_s", &format!("http://writer:{SECRET}@{address}"))]);
            command
        };
        let mut minio = command("minio", &format!("server data --address {address}"));
        let process = minio.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        let server = S3Server { process, port, tls_port: 0, home };
        let reads =
            json!({"Effect": "Allow", "Action": ["s3:GetObject", "s3:ListBucket"], "Resource": "arn:aws:s3:::*"});
        let policy = json!({"Version": "2012-10-17", "Statement": [reads]});
        std::fs::write(dir.join("reads.json"), policy.to_string()).unwrap();
        testkit::wait_until("MinIO is ready", || command("mc", "mb s/backups").output().unwrap().status.success());
        for words in [
            "anonymous set public s/backups",
            &format!("admin user add s reader {SECRET}"),
            "admin policy create s reads reads.json",
            "admin policy attach s reads --user reader",
        ] {
            output_of(&mut command("mc", words), b"");
        }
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

impl Drop for S3Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Installs the server `name`, and returns the directory of its programs.
fn install(name: &str) -> PathBuf {
    if !Command::new(repository_path("tests/foreign/setup.sh")).arg(name).status().unwrap().success() {
        testkit::cannot_run(format!("{name} could not be installed; that needs micromamba"));
    }
    repository_path(format!("target/foreign/{name}/bin"))
}

/// Writes the users and the certificate of SeaweedFS into `home`.
fn write_identities(home: &Path) {
    let user = |name: &str, actions: &[&str]| json!({"name": name, "credentials": [{"accessKey": name, "secretKey": SECRET}], "actions": actions});
    let anonymous = json!({"name": "anonymous", "actions": ["Admin"]});
    let users = [user("writer", &["Read", "List", "Write"]), user("reader", &["Read", "List"]), anonymous];
    std::fs::write(home.join("users.json"), json!({"identities": users}).to_string()).unwrap();
    let options = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out cert.pem \
        -subj /CN=store -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE";
    output_of(Command::new("openssl").current_dir(home).args(options.split(' ')), b"");
}
