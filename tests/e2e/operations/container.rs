//! Runs the binary under test as `packaging/Containerfile` would, without a container engine: with the file's command,
//! variables, user and directories, in namespaces and a root directory of its own.

use std::fs::{self, File};
use std::os::unix::fs::{PermissionsExt as _, chown};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::Receiver;

use harness::{PATIENCE, exits_in_time, lines_of, ottla_binary, pid_of};
use rustix::process::{Signal, kill_process};
use tempfile::TempDir;

use crate::replication::network::{Network, address};

const CONTAINERFILE: &str = include_str!("../../../packaging/Containerfile");

/// The program by which the image's entry point replaces itself. `tests/testcontainers` runs the script itself.
const BINARY: &str = "/usr/bin/ottla";

/// The script that mounts the system's libraries, the binary and a volume below the root directory, and runs a command
/// there. The mounts end with the process.
const ENTER: &str = r#"set -e; root=$1; binary=$2; volume=$3; user=$4; hostname "$5"; shift 5
for dir in /lib /lib64 /usr/lib /proc; do
  if [ -d $dir ]; then mkdir -p "$root$dir"; mount --rbind $dir "$root$dir"; fi
done
mount --bind "$binary" "$root/usr/bin/ottla"
mount --bind "$root$volume" "$root$volume"
exec chroot --userspec="$user" "$root" "$@""#;

/// A container with the host name `kafka-ID`. Dropping the value kills its process.
pub struct Container {
    /// The variables beside those of the image.
    pub variables: Vec<(String, String)>,
    /// The directory at which a volume is mounted.
    pub volume: &'static str,
    id: i32,
    network: u32,
    root: TempDir,
    process: Option<(Child, Receiver<String>)>,
}

impl Container {
    /// Creates the files of a container at the address of the node `id` in `network`.
    pub fn new(network: &Network, id: i32) -> Container {
        let (root, network) = (tempfile::tempdir().unwrap(), network.process(id));
        let container = Container { variables: Vec::new(), volume: "/var/lib/ottla", id, network, root, process: None };
        let hosts: String = (1..=3).map(|id| format!("{} kafka-{id}\n", address(id))).collect();
        container.append("/etc/hosts", format!("127.0.0.1 localhost\n{hosts}").as_bytes());
        container.append(BINARY, b"");
        let (_, dirs) = CONTAINERFILE.split_once("install -d").unwrap();
        let owner = instruction("USER").split(':').next().unwrap().parse().ok();
        for dir in dirs.lines().next().unwrap().split(' ').filter(|word| word.starts_with('/')).chain(["/tmp"]) {
            fs::create_dir_all(container.path(dir)).unwrap();
            chown(container.path(dir), owner, owner).unwrap();
        }
        fs::set_permissions(container.root.path(), fs::Permissions::from_mode(0o755)).unwrap();
        container
    }

    /// Returns the place outside of the container of its file `path`.
    pub fn path(&self, path: &str) -> PathBuf {
        self.root.path().join(path.trim_start_matches('/'))
    }

    /// Adds `bytes` to the container's file `path`, which may be new.
    pub fn append(&self, path: &str, bytes: &[u8]) {
        let path = self.path(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, [&fs::read(&path).unwrap_or_default(), bytes].concat()).unwrap();
    }

    /// Starts the image's command with further `options`, and returns at once.
    pub fn start(&mut self, options: &[&str]) {
        let words = [vec![BINARY.to_owned()], json_words(instruction("CMD"))].concat();
        let log = File::options().create(true).append(true).open(self.path("log")).unwrap();
        let mut command = self.command(&words);
        let mut child = command.args(options).stdout(Stdio::piped()).stderr(log).spawn().unwrap();
        let lines = lines_of(child.stdout.take().unwrap());
        self.process = Some((child, lines));
    }

    /// Waits until the node is ready, and returns the line that it prints then.
    pub fn ready(&self) -> String {
        self.process.as_ref().unwrap().1.recv_timeout(PATIENCE).expect("the node doesn't get ready")
    }

    /// Stops the node as a container engine does.
    pub fn stop(&mut self) {
        let (child, _) = self.process.as_mut().unwrap();
        kill_process(pid_of(child), Signal::TERM).unwrap();
        assert!(exits_in_time(child) && child.wait().unwrap().success());
        self.process = None;
    }

    /// Returns the command that runs `ottla` with the words of `line` in the container.
    pub fn ottla(&self, line: &str) -> Command {
        let mut command = self.command(&[BINARY.to_owned()]);
        command.args(line.split_whitespace());
        command
    }

    /// Returns the command of the image's health check.
    pub fn health_check(&self) -> Command {
        self.command(&json_words(instruction("HEALTHCHECK").split_once("CMD ").unwrap().1))
    }

    /// Returns everything that the node has logged.
    pub fn log(&self) -> String {
        fs::read_to_string(self.path("log")).unwrap_or_default()
    }

    fn command(&self, words: &[String]) -> Command {
        let of_image = CONTAINERFILE.lines().filter_map(|line| line.strip_prefix("ENV ")?.split_once('='));
        let mut command = Command::new("nsenter");
        command.env_clear().env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin").envs(of_image).envs(self.variables.clone());
        command.arg(format!("--net=/proc/{}/ns/net", self.network));
        command.args(["unshare", "--mount", "--propagation", "private", "--uts", "sh", "-c", ENTER, "sh"]);
        command.arg(self.root.path()).args([
            ottla_binary(),
            self.volume,
            instruction("USER"),
            &format!("kafka-{}", self.id),
        ]);
        command.args(words).stdin(Stdio::null());
        command
    }
}

impl Drop for Container {
    fn drop(&mut self) {
        if let Some((child, _)) = &mut self.process {
            let _ = child.kill();
            let _ = child.wait();
        }
        if std::thread::panicking() {
            eprintln!("--- log of kafka-{}:\n{}---", self.id, self.log());
        }
    }
}

/// Returns the arguments of the last instruction `name` in the Containerfile.
fn instruction(name: &str) -> &'static str {
    CONTAINERFILE.lines().rev().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')).expect(name)
}

fn json_words(list: &str) -> Vec<String> {
    serde_json::from_str(list).unwrap()
}
