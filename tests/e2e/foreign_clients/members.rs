//! Runs clients that others wrote as members of a group, each in its own process.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Write as _;
use std::path::PathBuf;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};

use harness::tools::python;
use harness::{Broker, exits_in_time, keeps, lines_of, pid_of};
use rustix::process::{Signal, kill_process};
use serde_json::json;

use super::clients::Client;
use super::member_events::{EventKind, EventLog};
use super::session::{installed, java_client, source};

/// A client library with the group protocol and the assignor that it uses as a member of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemberKind {
    pub client: Client,
    /// The group protocol of the client: `classic` or `consumer`, as in the client's config `group.protocol`.
    pub protocol: &'static str,
    pub assignor: &'static str,
    /// True if the members have instance ids (KIP-345). A new member reuses the instance id of one that is gone.
    pub is_static: bool,
}

impl MemberKind {
    pub const fn classic(client: Client, assignor: &'static str) -> MemberKind {
        MemberKind { client, protocol: "classic", assignor, is_static: false }
    }

    pub const fn consumer(client: Client, assignor: &'static str) -> MemberKind {
        MemberKind { client, protocol: "consumer", assignor, is_static: false }
    }

    pub const fn of_static_members(self) -> MemberKind {
        MemberKind { is_static: true, ..self }
    }

    /// Returns whether the client library is installed on this machine.
    pub fn require(self) {
        self.client.require();
    }
}

/// The group that clients in these tests join as members, with the settings, the event log and the instance ids that
/// all members share.
#[derive(Clone)]
pub struct Group {
    pub bootstrap: String,
    pub name: String,
    pub topic: String,
    pub session_ms: u32,
    pub max_records: u32,
    pub log: Arc<EventLog>,
    pub instances: Arc<InstanceIds>,
    /// The directory for the files with the members' stderr.
    pub dir: PathBuf,
}

impl Group {
    /// Describes the group `name` for the topic `topic`, without starting members. `session_ms` is their session
    /// timeout in milliseconds.
    pub fn new(broker: &Broker, name: &str, topic: &str, session_ms: u32) -> Group {
        Group {
            bootstrap: broker.bootstrap().to_owned(),
            topic: topic.to_owned(),
            name: name.to_owned(),
            session_ms,
            max_records: 10,
            log: Arc::default(),
            instances: Arc::default(),
            dir: broker.home().into(),
        }
    }
}

/// The numbers in the instance ids (`instance-0`, `instance-1`, ...) that a new static member may not use: those of
/// running members, and those of killed ones that the coordinator may still reserve.
#[derive(Default)]
pub struct InstanceIds(Mutex<BTreeSet<usize>>);

impl InstanceIds {
    fn take(&self) -> usize {
        let mut taken = self.0.lock().unwrap();
        let free = (0..).find(|instance| !taken.contains(instance)).expect("numbers do not end");
        taken.insert(free);
        free
    }

    fn give_back(&self, instance: Option<usize>) {
        instance.map(|instance| self.0.lock().unwrap().remove(&instance));
    }
}

/// A running member of a group, in its own process. Dropping the value kills the process.
pub struct Member {
    pub name: String,
    child: Child,
    stdin: Option<ChildStdin>,
    reader: Option<JoinHandle<()>>,
    log: Arc<EventLog>,
    stopped: bool,
    kind: MemberKind,
    instances: Arc<InstanceIds>,
    instance: Option<usize>,
}

impl Member {
    /// Starts a client as a member of the group. The member is static (KIP-345) if `instance`, its instance id, isn't
    /// empty, or if `kind.is_static` is true. It spends `slow_ms` milliseconds on each batch.
    pub fn start(kind: MemberKind, group: &Group, name: &str, instance: &str, slow_ms: u32) -> Member {
        let own = kind.is_static.then(|| group.instances.take());
        let instance = own.map_or(instance.to_owned(), |own| format!("instance-{own}"));
        let asked = json!({
            "bootstrap": group.bootstrap, "group": group.name, "topics": [group.topic], "protocol": kind.protocol,
            "assignor": kind.assignor, "instance": instance, "session_ms": group.session_ms, "commit": "each",
            "slow_ms": slow_ms, "max_records": group.max_records, "debug": keeps(),
        });
        let mut command = command(kind.client);
        command.arg(asked.to_string()).stdin(Stdio::piped()).stdout(Stdio::piped());
        command.stderr(File::create(group.dir.join(format!("{name}.stderr"))).unwrap());
        let mut child = command.spawn().unwrap_or_else(|error| panic!("{command:?}: {error}"));
        let (stdin, lines) = (child.stdin.take(), lines_of(child.stdout.take().unwrap()));
        let (log, said_by) = (Arc::clone(&group.log), name.to_owned());
        let reader = thread::spawn(move || lines.iter().for_each(|line| log.line(&said_by, &line)));
        Member {
            name: name.to_owned(),
            child,
            stdin,
            reader: Some(reader),
            log: Arc::clone(&group.log),
            stopped: false,
            kind,
            instances: Arc::clone(&group.instances),
            instance: own,
        }
    }

    /// Makes the member leave the group, and waits until its process has ended.
    pub fn close(mut self) {
        self.resume();
        let _ = writeln!(self.stdin.take().expect("the member runs"), "close");
        assert!(exits_in_time(&self.child), "member {} did not end in time", self.name);
        self.heard();
        self.instances.give_back(self.instance);
    }

    /// Kills the member's process with SIGKILL. All events that the member printed are then in the log.
    pub fn kill(mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
        self.heard();
        self.log.note(&self.name, EventKind::Killed);
        // In a consumer group, the coordinator reserves the instance id of a killed member until its session expires.
        if self.kind.protocol == "classic" {
            self.instances.give_back(self.instance);
        }
    }

    /// Stops the member's process with SIGSTOP, until [`Member::resume`].
    pub fn stop(&mut self) {
        kill_process(pid_of(&self.child), Signal::STOP).unwrap();
        self.stopped = true;
        self.log.note(&self.name, EventKind::Stopped);
    }

    /// Resumes the member's process with SIGCONT, if it was stopped.
    pub fn resume(&mut self) {
        if std::mem::take(&mut self.stopped) {
            self.log.note(&self.name, EventKind::Continued);
            kill_process(pid_of(&self.child), Signal::CONT).unwrap();
        }
    }

    pub fn is_stopped(&self) -> bool {
        self.stopped
    }

    fn heard(&mut self) {
        self.reader.take().expect("the thread is joined once").join().expect("every line is an event");
    }
}

impl Drop for Member {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn command(client: Client) -> Command {
    let in_python = |name: &str| {
        let mut command = Command::new(python());
        command.arg(source("python/member.py")).arg(name);
        command
    };
    let in_go = |name: &str| {
        let mut command = Command::new(installed("go/serve"));
        command.arg(name);
        command
    };
    match client {
        Client::Confluent => in_python("confluent"),
        Client::KafkaPython => in_python("kafka_python"),
        Client::Aiokafka => in_python("aiokafka"),
        Client::FranzGo => in_go("franz"),
        Client::KafkaGo => in_go("segmentio"),
        Client::Java => java_client("java", "Member"),
        Client::Kafkajs => {
            let mut command = Command::new(installed("node/bin/node"));
            command.arg(source("node/member.js")).env("OTTLA_NODE_MODULES", installed("node"));
            command
        }
        Client::Kcat | Client::Ottla => unreachable!("no program makes this client a member"),
    }
}
