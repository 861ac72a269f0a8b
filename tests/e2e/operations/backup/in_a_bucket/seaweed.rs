//! Installs and starts SeaweedFS on the loopback interface, and runs commands with its bucket.

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;

use harness::tools::{output_of, run};
use harness::unused_port;
use harness::{Broker, ottla_binary, repository_path};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::proxy::{self, ProxiedRequest};
use crate::cli::json_lines;

/// The secret key of the users `writer` and `reader`, and a part of all other secrets.
pub const SECRET: &str = "never-shown";

/// A server with the bucket `backups`.
pub struct Seaweed {
    process: Child,
    port: u16,
    pub tls_port: u16,
    /// The directory with the data, and with the certificate `cert.pem`.
    pub home: TempDir,
}

impl Seaweed {
    fn start() -> Seaweed {
        if !Command::new(repository_path("tests/foreign/setup.sh")).arg("seaweedfs").status().unwrap().success() {
            testkit::cannot_run("SeaweedFS could not be installed; that needs micromamba");
        }
        let (home, port, tls_port) = (tempfile::tempdir().unwrap(), unused_port(), unused_port());
        write_identities(home.path());
        let options = "-logtostderr server -dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false \
            -master.volumeSizeLimitMB=256 -volume.max=32 -volume.minFreeSpace=0 -filer.localSocket=filer.sock \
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

    /// Sends a request for the bucket as the anonymous user.
    fn request(&self, method: &str, target: &str, body: &[u8]) -> Result<Vec<u8>, ureq::Error> {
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

/// An empty prefix in the bucket, and the whole environment of the commands that use it.
#[derive(Clone)]
pub struct Place {
    pub server: Arc<Seaweed>,
    pub url: String,
    prefix: &'static str,
    variables: Vec<(&'static str, String)>,
}

impl Place {
    pub fn new() -> Place {
        let (server, prefix) = (Arc::new(Seaweed::start()), "daily/kafka");
        let variables = vec![
            ("AWS_ENDPOINT_URL", format!("http://127.0.0.1:{}", server.port)),
            ("AWS_ACCESS_KEY_ID", "writer".to_owned()),
            ("AWS_SECRET_ACCESS_KEY", SECRET.to_owned()),
        ];
        Place { server, url: format!("s3://backups/{prefix}"), prefix, variables }
    }

    /// Returns the same place with another value for a variable.
    pub fn with(&self, name: &'static str, value: &str) -> Place {
        let mut other = self.clone();
        other.variables.push((name, value.to_owned()));
        other
    }

    /// Returns the same place behind a proxy.
    pub fn through(&self, respond: impl Fn(ProxiedRequest) -> Vec<u8> + Send + Sync + 'static) -> Place {
        self.with("AWS_ENDPOINT_URL", &proxy::start(self.server.port, respond))
    }

    /// Returns the command `ottla WORDS URL --json`.
    pub fn command(&self, words: &str) -> Command {
        let mut command = Command::new(ottla_binary());
        command.env_clear().envs(self.variables.clone()).args(words.split(' ')).args([&self.url, "--json"]);
        command
    }

    pub fn against(&self, broker: &Broker, words: &str) -> Command {
        let mut command = self.command(words);
        command.args(["--bootstrap", broker.bootstrap()]);
        command
    }

    /// Runs a command that must succeed, and returns the printed objects.
    pub fn objects(&self, broker: &Broker, words: &str) -> Vec<Value> {
        json_lines(&output_of(&mut self.against(broker, words), b""))
    }

    /// Runs a command that must fail, and returns all that it prints.
    pub fn failure(&self, broker: &Broker, words: &str) -> String {
        let ended = run(&mut self.against(broker, words), b"");
        assert_eq!(ended.status.code(), Some(1), "{ended:?}");
        String::from_utf8([ended.stdout, ended.stderr].concat()).unwrap()
    }

    /// Returns the keys of the objects, without the markers of folders.
    pub fn keys(&self) -> Vec<String> {
        let page = self.server.request("GET", &format!("?list-type=2&prefix={}/", self.prefix), b"").unwrap();
        let (page, start) = (String::from_utf8(page).unwrap(), format!("<Key>{}/", self.prefix));
        let keys = page.split(&start).skip(1).map(|rest| rest.split_once('<').unwrap().0.to_owned());
        keys.filter(|key| !key.is_empty() && !key.ends_with('/')).collect()
    }

    pub fn data_keys(&self) -> Vec<String> {
        self.keys().into_iter().filter(|key| key.ends_with(".batches")).collect()
    }

    pub fn get(&self, key: &str) -> Vec<u8> {
        self.server.request("GET", &format!("/{}/{key}", self.prefix), b"").unwrap()
    }

    pub fn put(&self, key: &str, bytes: &[u8]) {
        self.server.request("PUT", &format!("/{}/{key}", self.prefix), bytes).unwrap();
    }

    pub fn remove(&self, key: &str) {
        self.server.request("DELETE", &format!("/{}/{key}", self.prefix), b"").unwrap();
    }
}
