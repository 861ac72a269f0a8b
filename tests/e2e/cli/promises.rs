//! Tests that a command reports a success only for what it has done and checked.

mod access;
mod copies;
mod keys;
mod queues;
mod table;

use std::fs;
use std::path::Path;
use std::process::Command;

use harness::tools::run;
use harness::{Broker, ottla_binary};
use serde_json::Value;
use tempfile::TempDir;

const AUTHORIZER: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
/// The password of all users.
const PASSWORD: &str = "a-long-password";
/// The settings with which the first group, transaction or queue waits for little.
const QUICK_START: [&str; 4] = [
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "share.coordinator.state.topic.num.partitions=1",
    "group.initial.rebalance.delay.ms=0",
];

/// A broker, and a directory in which shells run commands against it.
struct Site {
    broker: Broker,
    dir: TempDir,
    variables: Vec<(&'static str, String)>,
}

/// The end of a shell.
struct Ended {
    code: Option<i32>,
    stdout: String,
    stderr: String,
}

impl Site {
    fn new(settings: &[&str]) -> Site {
        Site::start(tempfile::tempdir().unwrap(), settings, &[])
    }

    /// Starts a broker with ACLs, at which the shells log in as the super user `admin`. Links find their profiles in
    /// the site's temporary directory.
    fn with_logins() -> Site {
        let dir = tempfile::tempdir().unwrap();
        let password = dir.path().join("password");
        fs::write(&password, PASSWORD).unwrap();
        let profiles = format!("ottla.link.profiles.dir={}", dir.path().display());
        let login = ["--login", "--as", "admin", "--password-file", password.to_str().unwrap()];

        let mut site = Site::start(dir, &[AUTHORIZER, "super.users=User:admin", &profiles], &login);
        site.variables.push(("OTTLA_USER", "admin".to_owned()));
        site
    }

    fn start(dir: TempDir, settings: &[&str], options: &[&str]) -> Site {
        let settings = QUICK_START.iter().chain(settings).flat_map(|setting| ["--set", setting]);
        let broker = Broker::own(&Vec::from_iter(settings.chain(options.iter().copied())));
        fs::create_dir(dir.path().join("bin")).unwrap();
        std::os::unix::fs::symlink(ottla_binary(), dir.path().join("bin/ottla")).unwrap();
        let variables = vec![
            ("OTTLA_BOOTSTRAP", broker.bootstrap().to_owned()),
            ("OTTLA_PASSWORD", PASSWORD.to_owned()),
            ("PATH", format!("{}/bin:{}", dir.path().display(), std::env::var("PATH").unwrap())),
        ];
        Site { broker, dir, variables }
    }

    fn path(&self) -> &Path {
        self.dir.path()
    }

    /// Returns a shell that runs `script`, and ends at its first command that fails.
    fn shell(&self, script: &str) -> Command {
        let mut shell = Command::new("bash");
        shell.args(["-euo", "pipefail", "-c", script]).current_dir(self.path()).env_clear();
        shell.env("HOME", self.path()).env("TMPDIR", self.path()).envs(self.variables.clone());
        shell
    }

    fn run(&self, script: &str) -> Ended {
        let ended = run(&mut self.shell(script), b"");
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        Ended { code: ended.status.code(), stdout: text(&ended.stdout), stderr: text(&ended.stderr) }
    }

    /// Runs `script`, which must end with `code` and print `text`.
    #[track_caller]
    fn expect(&self, script: &str, code: i32, text: &str) -> Ended {
        let ended = self.run(script);
        assert!(ended.is(code, text), "`{script}` must end with {code} and print `{text}`: {}", ended.report());
        ended
    }

    /// Runs `script`, which must succeed, and returns its standard output.
    #[track_caller]
    fn output(&self, script: &str) -> String {
        self.expect(script, 0, "").stdout
    }
}

impl Ended {
    fn is(&self, code: i32, text: &str) -> bool {
        self.code == Some(code) && (self.stdout.contains(text) || self.stderr.contains(text))
    }

    fn report(&self) -> String {
        format!("{:?}\n{}{}", self.code, self.stdout, self.stderr)
    }

    fn json(&self) -> Vec<Value> {
        super::json_lines(self.stdout.as_bytes())
    }
}
