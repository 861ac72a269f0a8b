//! A node on a copy of the two log directories of data format 1.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use harness::broker_process::BrokerProcess;
use harness::tools::output_of;
use harness::{PATIENCE, ottla_binary, repository_path};
use rustix::process::Signal;
use tempfile::TempDir;

/// The names of the node's log directories. The first one has the metadata log.
pub const DIRS: [&str; 2] = ["first", "second"];

/// A temporary directory with the log directories of one node.
pub struct NodeDirectory(TempDir);

impl NodeDirectory {
    /// Copies the directory `name` of `tests/golden/format1`.
    pub fn copy_of(name: &str) -> NodeDirectory {
        let home = tempfile::Builder::new().prefix("ottla-upgrade-").tempdir().unwrap();
        let golden = repository_path("tests/golden/format1").join(name).join(".");
        output_of(Command::new("cp").args(["-r", "--sparse=always"]).arg(golden).arg(home.path()), b"");
        NodeDirectory(home)
    }

    /// Returns the path of the directory that has the log directories.
    pub fn path(&self) -> &Path {
        self.0.path()
    }

    /// Returns the directory of each partition, such as `first/orders-0`, with the content of its file
    /// `partition.metadata`, which names the topic's id.
    pub fn partitions(&self) -> BTreeMap<PathBuf, String> {
        let entries = DIRS.iter().flat_map(|dir| fs::read_dir(self.path().join(dir)).unwrap());
        let partition = |path: PathBuf| {
            let (_, index) = path.file_name()?.to_str()?.rsplit_once('-')?;
            let _: u32 = index.parse().ok()?;
            let id = fs::read_to_string(path.join("partition.metadata")).ok()?;
            Some((path.strip_prefix(self.path()).unwrap().to_owned(), id))
        };
        entries.filter_map(|entry| partition(entry.unwrap().path())).collect()
    }

    /// Returns the command that starts the node. The paths of its directories are relative, because a stored config
    /// names one of them. Nothing expires, however old the directories are.
    fn serve(&self) -> Command {
        let mut command = Command::new(ottla_binary());
        command.arg("serve").args(DIRS.iter().flat_map(|dir| ["--data", dir])).args(["--listen", "127.0.0.1:0"]);
        for setting in [
            "log.retention.ms=-1",
            "offsets.retention.minutes=2147483647",
            "offsets.topic.num.partitions=2",
            "group.initial.rebalance.delay.ms=0",
        ] {
            command.args(["--set", setting]);
        }
        command.current_dir(self.path()).env("NO_COLOR", "1").stdin(Stdio::null());
        command
    }
}

/// A running node. Dropping the value kills the process and, if the test failed, prints its stderr.
pub struct Server {
    process: BrokerProcess,
    address: String,
    stderr: PathBuf,
}

impl Server {
    /// Starts a node with the directories of `home`, and waits until it is ready.
    pub fn start(home: &NodeDirectory) -> Server {
        let stderr = home.path().join("stderr");
        let process = BrokerProcess::spawn(&mut home.serve(), &stderr).unwrap();
        let mut server = Server { process, address: String::new(), stderr };
        server.address = server.process.wait_until_ready(PATIENCE).unwrap().address;
        server
    }

    /// Returns the address of the node's listener as `HOST:PORT`.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Stops the process with SIGINT and waits until it has exited, which must succeed.
    pub fn stop(&mut self) {
        self.process.signal(Signal::INT).unwrap();
        let status = self.process.wait(PATIENCE).expect("the node did not stop in time");
        assert!(status.success(), "the node did not shut down gracefully");
    }

    /// Kills the process with `kill -9` and waits until it has exited.
    pub fn kill(&mut self) {
        self.process.signal(Signal::KILL).unwrap();
        self.process.wait(PATIENCE).expect("the node did not exit in time");
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("--- stderr of the node:\n{}---", fs::read_to_string(&self.stderr).unwrap_or_default());
        }
    }
}
