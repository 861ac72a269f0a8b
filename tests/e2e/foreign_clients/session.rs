//! Runs clients that others wrote, and sends them jobs, such as writing records. `tests/foreign/README.md` describes
//! the jobs.

use std::io::Write as _;
use std::path::PathBuf;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::Receiver;
use std::time::Duration;

use harness::tools::{java_client_jvm, kafka_jvm, python};
use harness::{lines_of, repository_path};
use serde_json::Value;

use super::clients::Client;
use super::{kcat, ottla};

/// The time limit for a job, such as writing records, that a foreign client executes. It is longer than the clients'
/// own limits, so that they can report an error first.
const PATIENCE: Duration = Duration::from_secs(90);

/// The result of a job, such as writing records, that a foreign client executed.
#[derive(Clone, Debug, PartialEq)]
pub enum Reply {
    /// The value that the client returned for its job, such as the records that it read. The README of `tests/foreign`
    /// has a table of these values.
    Ok(Value),
    /// The reason why the client has no way to execute the job, for example because it cannot create topics.
    Unsupported(String),
    /// The error message with which the client failed to execute the job that a test gave it.
    Error(String),
}

impl Reply {
    /// Returns the value of a job that the client must execute successfully. Panics otherwise, with the text `what`.
    #[track_caller]
    pub fn ok(self, what: &str) -> Value {
        match self {
            Reply::Ok(value) => value,
            other => panic!("{what}: {other:?}"),
        }
    }
}

/// A connection to a client that executes jobs, such as writing records. It is a running program for most clients, and
/// the broker's address for kcat and `ottla`, which run once per job.
pub enum Session {
    Process(Process),
    Kcat(String),
    Ottla(String),
}

impl Session {
    pub fn start(client: Client, bootstrap: &str) -> Session {
        match client {
            Client::Kcat => Session::Kcat(bootstrap.to_owned()),
            Client::Ottla => Session::Ottla(bootstrap.to_owned()),
            _ => Session::Process(Process::start(command(client).arg(bootstrap))),
        }
    }

    pub fn call(&mut self, job: &Value) -> Reply {
        match self {
            Session::Process(process) => reply(&process.call(job)),
            Session::Kcat(bootstrap) => kcat::call(bootstrap, job),
            Session::Ottla(bootstrap) => ottla::call(bootstrap, job),
        }
    }
}

fn reply(answer: &Value) -> Reply {
    let text = |name: &str| answer[name].as_str().map(str::to_owned);
    if let Some(why) = text("unsupported") {
        return Reply::Unsupported(why);
    }
    text("error").map_or_else(|| Reply::Ok(answer["ok"].clone()), Reply::Error)
}

/// Returns the command that runs a client as a process. The caller adds the broker's address.
pub fn command(client: Client) -> Command {
    let python_client = |name: &str| {
        let mut command = Command::new(python());
        command.arg(source("python/serve.py")).arg(name);
        command
    };
    match client {
        Client::Confluent => python_client("confluent"),
        Client::KafkaPython => python_client("kafka_python"),
        Client::Aiokafka => python_client("aiokafka"),
        Client::Kafkajs => {
            let mut command = Command::new(installed("node/bin/node"));
            command.arg(source("node/serve.js")).env("OTTLA_NODE_MODULES", installed("node"));
            command
        }
        Client::FranzGo => Command::new(installed("go/serve")),
        Client::Java => java_client("java", "Client"),
        Client::Kcat | Client::Ottla | Client::KafkaGo => unreachable!("this client has no process for jobs"),
    }
}

/// Returns a command that runs a class with Kafka's libraries and the programs in `tests/foreign/java`.
pub fn java(class: &str) -> Command {
    let mut command = kafka_jvm(Some(&installed("java")));
    command.arg(class);
    command
}

/// Returns a command that runs a program in the folder `dir` of `tests/foreign` with the latest of Kafka's clients.
pub fn java_client(dir: &str, class: &str) -> Command {
    let mut command = java_client_jvm(&installed(dir));
    command.arg(class);
    command
}

/// Returns the path of a file or folder that `tests/foreign/setup.sh` installed.
pub fn installed(path: &str) -> PathBuf {
    repository_path("target/foreign").join(path)
}

/// Returns the path of a file in `tests/foreign`.
pub fn source(path: &str) -> PathBuf {
    repository_path("tests/foreign").join(path)
}

/// A running program that reads lines of JSON and responds to each with another line.
pub struct Process {
    child: Child,
    stdin: ChildStdin,
    answers: Receiver<String>,
    said: tempfile::NamedTempFile,
}

impl Process {
    pub fn start(command: &mut Command) -> Process {
        let said = tempfile::NamedTempFile::new().unwrap();
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(said.reopen().unwrap());
        let mut child = command.spawn().unwrap_or_else(|error| panic!("{command:?}: {error}"));
        let (stdin, answers) = (child.stdin.take().unwrap(), lines_of(child.stdout.take().unwrap()));
        Process { child, stdin, answers, said }
    }

    pub fn call(&mut self, job: &Value) -> Value {
        // If the program has ended, the missing response reports it.
        let _ = writeln!(self.stdin, "{job}");
        let Ok(answer) = self.answers.recv_timeout(PATIENCE) else {
            panic!("no response to {:.200}; the program printed: {}", job.to_string(), self.said())
        };
        serde_json::from_str(&answer).unwrap_or_else(|error| panic!("{answer:.200}: {error}"))
    }

    fn said(&self) -> String {
        std::fs::read_to_string(self.said.path()).unwrap_or_default()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
