//! Runs commands with a bucket of an S3 server.

use std::process::Command;
use std::sync::Arc;

use harness::http_proxy::{self, ProxiedRequest};
use harness::s3_server::S3Server;
use harness::tools::{output_of, run};
use harness::{Broker, ottla_binary};
use serde_json::Value;

use crate::cli::json_lines;

/// An empty prefix in the bucket, and the whole environment of the commands that use it.
#[derive(Clone)]
pub struct Place {
    pub server: Arc<S3Server>,
    pub url: String,
    prefix: &'static str,
    variables: Vec<(&'static str, String)>,
}

impl Place {
    pub fn new() -> Place {
        Place::in_server(S3Server::start())
    }

    pub fn in_server(server: S3Server) -> Place {
        let (server, prefix) = (Arc::new(server), "daily/kafka");
        let variables = server.variables();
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
        self.with("AWS_ENDPOINT_URL", &http_proxy::start(self.server.port, respond))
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
