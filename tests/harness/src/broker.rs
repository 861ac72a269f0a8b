//! The broker under test: the `ottla` binary on a free port with its own data directory, or a broker that already runs
//! elsewhere.

use std::ffi::{OsStr, OsString};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::sync::atomic::{AtomicU32, Ordering};
use std::{fs, thread};

use rustix::process::Signal;
use tempfile::TempDir;
use testkit::PATIENCE;

use crate::binary::ottla_binary;
use crate::broker_process::{BrokerProcess, serve_command, wrapped};
use crate::connection::Bootstrap;
use crate::ports::unused_address;

/// The exit code of a broker that must not be started again before the operator has changed the cluster
/// (docs/reference/node.md).
pub const NEEDS_OPERATOR: i32 = 78;

/// The broker to test, which is a process of its own. Dropping the value kills the process and, if the test failed,
/// prints the broker's stderr.
pub struct Broker {
    bootstrap: String,
    ready_line: String,
    /// The path of the `ottla` binary that the next start runs.
    binary: PathBuf,
    options: Vec<String>,
    /// The variables that the process gets besides those of the test.
    environment: Vec<(&'static str, PathBuf)>,
    process: Option<BrokerProcess>,
    place: BrokerPlacement,
    home: TempDir,
    data: PathBuf,
    /// The command line of another program than `ottla`, such as Apache Kafka; `None` for the binary under test.
    other_program: Option<Vec<OsString>>,
}

/// The place where a broker runs, for tests that break its disk or its network. By default it has those of the test.
#[derive(Default)]
pub struct BrokerPlacement {
    /// The log directories; empty for one in the broker's home.
    pub log_dirs: Vec<PathBuf>,
    /// The id of a process whose network namespace the broker uses.
    pub network: Option<u32>,
}

impl Broker {
    /// Starts a broker with default settings, or uses the one that `OTTLA_TEST_BOOTSTRAP` names.
    pub fn start() -> Broker {
        Broker::start_with(&[])
    }

    /// Starts a broker like [`Broker::start`]. The test must also pass without `options`, which a running broker
    /// doesn't get.
    pub fn start_with(options: &[&str]) -> Broker {
        match outside() {
            Some(bootstrap) => Broker::at(bootstrap),
            None => Broker::launch(options),
        }
    }

    /// Uses the broker that runs at the address `bootstrap` already, which may be one of Apache Kafka.
    pub fn at(bootstrap: String) -> Broker {
        let mut broker = Broker::stopped(home(), BrokerPlacement::default(), Vec::new());
        broker.bootstrap = bootstrap;
        broker
    }

    /// Uses the broker that runs at the address `bootstrap` already, and has its log directory at `data`.
    pub fn with_data_at(bootstrap: String, data: PathBuf) -> Broker {
        let mut broker = Broker::at(bootstrap);
        broker.data = data;
        broker
    }

    /// Uses another program than `ottla`, such as Apache Kafka, at `place`. It serves clients at the address
    /// `bootstrap`, and `home` has its files. [`Broker::start_again`] starts it with `command`.
    pub fn of_program(command: &Command, bootstrap: String, home: TempDir, place: BrokerPlacement) -> Broker {
        let words = std::iter::once(command.get_program()).chain(command.get_args());
        let mut broker = Broker::stopped(home, place, Vec::new());
        (broker.bootstrap, broker.other_program) = (bootstrap, Some(words.map(OsStr::to_owned).collect()));
        broker
    }

    /// Starts the `ottla` binary with more `options` of `ottla serve`, for tests that read its files, restart it or
    /// need settings. The test is not run if the tests are to use a broker that `OTTLA_TEST_BOOTSTRAP` names.
    pub fn own(options: &[&str]) -> Broker {
        require_own_broker();
        Broker::launch(options)
    }

    /// Starts a broker like [`Broker::own`] at another place.
    pub fn own_at(place: BrokerPlacement, options: &[&str]) -> Broker {
        require_own_broker();
        Broker::launch_in(home(), place, options.iter().map(|&option| option.to_owned()).collect())
    }

    /// Returns a broker at `place` without a process. [`Broker::start_again`] starts it.
    pub fn unstarted(place: BrokerPlacement) -> Broker {
        require_own_broker();
        Broker::stopped(home(), place, Vec::new())
    }

    /// Starts a broker like [`Broker::own`], with one log directory for each of `names` below [`Broker::home`].
    pub fn with_dirs(names: &[&str], options: &[&str]) -> Broker {
        require_own_broker();
        let home = home();
        let dirs = names.iter().flat_map(|name| ["--data".to_owned(), home.path().join(name).display().to_string()]);
        let options = dirs.chain(options.iter().map(|&option| option.to_owned())).collect();
        Broker::launch_in(home, BrokerPlacement::default(), options)
    }

    /// Starts the `ottla` binary on `data`, the data directory of another broker that has stopped, and at its address.
    pub fn on_data_of(data: PathBuf, address: &str, options: &[&str]) -> Broker {
        let mut broker = Broker::with_data_at(address.to_owned(), data);
        broker.options = options.iter().map(|&option| option.to_owned()).collect();
        broker.start_again_there();
        broker
    }

    fn launch(options: &[&str]) -> Broker {
        Broker::launch_in(home(), BrokerPlacement::default(), options.iter().map(|&option| option.to_owned()).collect())
    }

    fn launch_in(home: TempDir, place: BrokerPlacement, options: Vec<String>) -> Broker {
        let mut broker = Broker::stopped(home, place, options);
        broker.start_again();
        broker
    }

    fn stopped(home: TempDir, place: BrokerPlacement, options: Vec<String>) -> Broker {
        let data = place.log_dirs.first().cloned().unwrap_or_else(|| home.path().join("data"));
        let (bootstrap, ready_line) = Default::default();
        Broker {
            bootstrap,
            ready_line,
            binary: ottla_binary().into(),
            options,
            environment: Vec::new(),
            process: None,
            place,
            home,
            data,
            other_program: None,
        }
    }

    /// Starts the broker's process again on the existing data, on a new port.
    pub fn start_again(&mut self) {
        self.start_on(&unused_address());
    }

    /// Starts the broker's process again on the existing data, on the port that it had before, so that clients find it
    /// again.
    pub fn start_again_there(&mut self) {
        let there = self.bootstrap.clone();
        self.start_on(&there);
    }

    fn start_on(&mut self, address: &str) {
        assert!(self.process.is_none(), "the broker was started while it still runs");
        if self.other_program.is_some() {
            return self.start_other_program();
        }
        let mut command = serve_command(&self.binary, &self.data_dir(), &self.options);
        for dir in self.place.log_dirs.iter().skip(1) {
            command.arg("--data").arg(dir);
        }
        // `--listen` would replace listeners that the test has set.
        if !self.options.iter().any(|option| option.starts_with("listeners=")) {
            command.args(["--listen", address]);
        }
        let mut command = self.in_its_network(command);
        command.envs(self.environment.iter().cloned());
        self.process = Some(BrokerProcess::spawn(&mut command, &self.stderr_path()).unwrap());
        let ready = self.process().wait_until_ready(PATIENCE).unwrap_or_else(|error| panic!("{error}"));
        (self.ready_line, self.bootstrap) = (ready.text, ready.address);
    }

    /// Starts a program that doesn't report when it is ready, and waits until it accepts connections.
    fn start_other_program(&mut self) {
        let words = self.other_program.as_ref().expect("the caller has checked it");
        let mut command = Command::new(&words[0]);
        command.args(&words[1..]);
        let mut command = self.in_its_network(command);
        self.process = Some(BrokerProcess::spawn_foreign(&mut command, &self.stderr_path()).unwrap());
        testkit::wait_until(&format!("{command:?} listens"), || TcpStream::connect(&self.bootstrap).is_ok());
    }

    /// Returns the command that runs `command` in the broker's network namespace, with the same process id.
    fn in_its_network(&self, command: Command) -> Command {
        match self.place.network {
            Some(process) => wrapped(&["nsenter", &format!("--net=/proc/{process}/ns/net")], command),
            None => command,
        }
    }

    fn process(&self) -> &BrokerProcess {
        self.process.as_ref().expect("the broker does not run")
    }

    /// Replaces the options of `ottla serve` with which the broker starts the next time, and returns the previous ones.
    /// A running process keeps its options.
    pub fn set_options(&mut self, options: Vec<String>) -> Vec<String> {
        std::mem::replace(&mut self.options, options)
    }

    /// Sets the `ottla` binary for the next starts of the broker, such as that of an earlier release.
    pub fn set_binary(&mut self, binary: PathBuf) {
        self.binary = binary;
    }

    /// Sets variables for the next starts of the broker.
    pub fn set_environment(&mut self, environment: Vec<(&'static str, PathBuf)>) {
        self.environment = environment;
    }

    /// Returns the command that starts this broker on its existing data, on a new port.
    pub fn command(&self) -> Command {
        assert!(self.process.is_none(), "the command was built while the broker still runs");
        let mut command = serve(&self.data_dir(), &self.options);
        command.args(["--listen", "127.0.0.1:0"]).env("NO_COLOR", "1");
        command
    }

    /// Stops the broker's process with SIGINT, as Ctrl-C does, and waits until it has exited.
    pub fn stop(&mut self) -> ExitStatus {
        self.interrupt();
        self.wait()
    }

    /// Sends SIGINT to the broker's process, as Ctrl-C does, and returns at once.
    pub fn interrupt(&self) {
        self.process().signal(Signal::INT).unwrap();
    }

    /// Kills the broker's process with `kill -9` and waits until it has exited.
    pub fn kill(&mut self) {
        self.process().signal(Signal::KILL).unwrap();
        self.wait();
    }

    /// Waits until the broker's process has exited. Panics after [`PATIENCE`].
    pub fn wait(&mut self) -> ExitStatus {
        let status = self.process.as_mut().expect("the broker does not run").wait(PATIENCE);
        let status = status.unwrap_or_else(|| panic!("the broker did not exit within {PATIENCE:?}"));
        self.process = None;
        status
    }

    /// Returns the address of the broker's listener as `HOST:PORT`.
    pub fn bootstrap(&self) -> &str {
        &self.bootstrap
    }

    /// Returns the line that the test's own broker printed on stdout when it was ready.
    pub fn ready_line(&self) -> &str {
        &self.ready_line
    }

    /// Returns true if the broker is the binary under test, not one that `OTTLA_TEST_BOOTSTRAP` names.
    pub fn is_ours(&self) -> bool {
        self.process.is_some()
    }

    /// Returns the process id of the test's own broker.
    pub fn pid(&self) -> u32 {
        self.process().pid()
    }

    /// Returns the threads of the test's own broker, the main thread first.
    pub fn threads(&self) -> Vec<BrokerThread> {
        let tasks = std::fs::read_dir(format!("/proc/{}/task", self.pid())).unwrap().flatten();
        // A thread may end meanwhile.
        tasks.filter_map(|task| BrokerThread::of(&std::fs::read_to_string(task.path().join("stat")).ok()?)).collect()
    }

    /// Panics if the test's own broker has exited.
    pub fn assert_alive(&mut self) {
        if let Some(process) = &mut self.process {
            assert_eq!(process.exit_status(), None, "the broker has exited");
        }
    }

    /// Returns the path of the log directory of the test's own broker, or of one for which the test has given it.
    pub fn data_dir(&self) -> PathBuf {
        self.data.clone()
    }

    /// Returns the directory of a partition, which may lie in any log directory of the test's own broker.
    pub fn partition_dir(&self, topic: &str, partition: i32) -> PathBuf {
        self.find_partition_dir(topic, partition)
            .unwrap_or_else(|| panic!("{} has no {topic}-{partition}", self.bootstrap))
    }

    /// Returns the directory of a partition; `None` if the broker has no replica of it.
    pub fn find_partition_dir(&self, topic: &str, partition: i32) -> Option<PathBuf> {
        let dirs = std::iter::once(&self.data).chain(&self.place.log_dirs);
        dirs.map(|dir| dir.join(format!("{topic}-{partition}"))).find(|dir| dir.exists())
    }

    /// Returns the test's temporary directory, which holds the broker's data, its stderr, and files of the test. It is
    /// deleted after the test, unless the test fails while `OTTLA_KEEP` is set.
    pub fn home(&self) -> &Path {
        self.home.path()
    }

    /// Returns everything that the test's own broker has written to stderr so far.
    pub fn stderr(&self) -> String {
        fs::read_to_string(self.stderr_path()).unwrap_or_default()
    }

    fn stderr_path(&self) -> PathBuf {
        self.home.path().join("stderr")
    }

    /// Returns the peak resident memory of the test's own broker, in bytes (`VmHWM` of Linux).
    pub fn peak_memory_bytes(&self) -> u64 {
        self.process().memory_bytes("VmHWM").unwrap()
    }

    /// Returns the size of all segments of a partition in bytes, without their indexes.
    pub fn log_bytes(&self, topic: &str, partition: i32) -> u64 {
        let dir = find_dir(&self.data_dir(), &format!("{topic}-{partition}"));
        let files = fs::read_dir(dir.expect("no log directory has this partition")).unwrap().filter_map(Result::ok);
        let logs = files.filter(|file| file.path().extension().is_some_and(|extension| extension == "log"));
        logs.filter_map(|log| log.metadata().ok()).map(|log| log.len()).sum()
    }

    /// Returns the content of the first segment of a partition, which may be in any log directory below the data
    /// directory.
    pub fn segment(&self, topic: &str, partition: i32) -> Vec<u8> {
        let dir =
            find_dir(&self.data_dir(), &format!("{topic}-{partition}")).expect("no log directory has this partition");
        fs::read(dir.join("00000000000000000000.log")).unwrap()
    }
}

impl Bootstrap for Broker {
    fn bootstrap(&self) -> &str {
        &self.bootstrap
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        drop(self.process.take());
        if thread::panicking() {
            eprintln!("--- stderr of the broker at {}:\n{}---", self.bootstrap, self.stderr());
            if keeps() {
                self.home.disable_cleanup(true);
                eprintln!("files of the failed test: {}", self.home.path().display());
            }
        } else if let Some((_, panic)) = self.stderr().split_once("panicked at ") {
            // A panic may end only a connection, which the client opens again.
            panic!("the broker panicked at {panic:.1000}");
        }
    }
}

/// Ends the test as not run if the tests are to use a broker that already runs.
pub fn require_own_broker() {
    if outside().is_some() {
        testkit::cannot_run("the test starts its own broker, but OTTLA_TEST_BOOTSTRAP is set");
    }
}

/// Returns a topic name that no other test uses, not even in an earlier run against the same broker.
pub fn unique(prefix: &str) -> String {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    format!("{prefix}-{}-{}", std::process::id(), NEXT.fetch_add(1, Ordering::Relaxed))
}

/// Returns the command `ottla serve` for the log directory `data` with `options`, not started yet.
pub fn serve<S: AsRef<OsStr>>(data: &Path, options: &[S]) -> Command {
    serve_command(Path::new(ottla_binary()), data, options)
}

/// A thread of a broker's process.
pub struct BrokerThread {
    pub id: u32,
    /// The first 15 bytes of the name.
    pub name: String,
    /// The nice value, which is higher for a lower priority.
    pub nice: i32,
}

impl BrokerThread {
    /// Parses the thread's file `stat` in `/proc`.
    fn of(stat: &str) -> Option<BrokerThread> {
        let (id, rest) = stat.split_once(" (")?;
        let (name, fields) = rest.rsplit_once(") ")?;
        Some(BrokerThread {
            id: id.parse().ok()?,
            name: name.to_owned(),
            nice: fields.split(' ').nth(16)?.parse().ok()?,
        })
    }
}

/// Sends a signal to the process of a node. After `STOP`, returns when all threads of the process have stopped.
pub fn signal(node: &Broker, signal: Signal) {
    node.process().signal(signal).unwrap();
}

/// Returns true if `OTTLA_KEEP` is set: a failed test then keeps its files, and programs print more details.
pub fn keeps() -> bool {
    std::env::var_os("OTTLA_KEEP").is_some()
}

fn outside() -> Option<String> {
    std::env::var("OTTLA_TEST_BOOTSTRAP").ok().filter(|bootstrap| !bootstrap.is_empty())
}

fn home() -> TempDir {
    tempfile::Builder::new().prefix("ottla-e2e-").tempdir().unwrap()
}

fn find_dir(below: &Path, name: &str) -> Option<PathBuf> {
    let dirs: Vec<PathBuf> =
        fs::read_dir(below).ok()?.map(|entry| entry.unwrap().path()).filter(|path| path.is_dir()).collect();
    let here = dirs.iter().find(|path| path.file_name().is_some_and(|found| found == name)).cloned();
    here.or_else(|| dirs.iter().find_map(|dir| find_dir(dir, name)))
}
