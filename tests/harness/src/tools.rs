//! Runs external programs that tests need, such as Python or the tools of Apache Kafka.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::child_process::exits_in_time;
use crate::repository::repository_path;

/// Ends the test as not run unless `program` is installed, which it proves by succeeding with the arguments `proof`.
pub fn require(program: impl AsRef<OsStr>, proof: &[&str]) {
    testkit::require(Command::new(program).args(proof));
}

/// Returns the path of the Python that has the client libraries.
pub fn python() -> PathBuf {
    let installed = || repository_path("target/foreign/python/bin/python");
    std::env::var_os("OTTLA_PYTHON").map_or_else(installed, PathBuf::from)
}

/// Returns the command that runs a tool of Apache Kafka, given by its Java class. Ends the test as not run if Java or
/// the tools are missing.
pub fn kafka_tool(class: &str) -> Command {
    require("java", &["-version"]);
    if !installed_kafka().join("libs").is_dir() {
        testkit::cannot_run("Apache Kafka is missing; run tests/foreign/setup.sh");
    }
    let mut command = kafka_jvm(None);
    command.arg(class);
    command
}

/// Returns a `java` command with Kafka's jars on its class path, and the classes in the directory `more` if given.
/// The caller adds the main class.
pub fn kafka_jvm(more: Option<&Path>) -> Command {
    let kafka = installed_kafka();
    let mut command = short_lived_jvm();
    // The archive halves the time of a start. A JVM that can't use it would say so on stdout, amid a tool's output.
    command.arg(format!("-XX:SharedArchiveFile={}", kafka.join("classes.jsa").display())).arg("-Xlog:cds*=off");
    // The archive counts only for a class path that begins with its own.
    let more = more.map(|dir| format!(":{}", dir.display())).unwrap_or_default();
    command.arg("-cp").arg(format!("{}/libs/*{more}", kafka.display()));
    command
}

/// Returns the command for a JVM that has the latest release of Kafka's clients, and our classes in the directory
/// `classes`. The caller adds the main class. Ends the test as not run if the clients are missing.
pub fn java_client_jvm(classes: &Path) -> Command {
    let libs = repository_path("target/foreign/java-clients/libs");
    if !libs.is_dir() {
        testkit::cannot_run("Kafka's clients for Java are missing; run tests/foreign/setup.sh");
    }

    let mut command = short_lived_jvm();
    command.arg("-cp").arg(format!("{}/*:{}", libs.display(), classes.display()));
    command
}

/// Returns the command for a JVM that uses only its fast compiler, because the programs run for seconds.
fn short_lived_jvm() -> Command {
    let mut command = Command::new("java");
    command.args(["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xmx512m"]);
    command
}

fn installed_kafka() -> PathBuf {
    repository_path("target/foreign/kafka")
}

/// Runs a program that must succeed, with `input` as its stdin, and returns its stdout. Panics with the program's
/// stderr if it fails or hangs.
pub fn output_of(command: &mut Command, input: &[u8]) -> Vec<u8> {
    let ended = run(command, input);
    let output = String::from_utf8_lossy(&ended.stderr);
    assert!(ended.status.success(), "{command:?} ended with {}: {output}", ended.status);
    ended.stdout
}

/// Runs a program to its end, with `input` as its stdin, and returns its exit code and output. Panics if it hangs.
pub fn run(command: &mut Command, input: &[u8]) -> std::process::Output {
    // With files instead of pipes, neither side can block the other.
    let files = tempfile::tempdir().unwrap();
    let path = |name: &str| files.path().join(name);
    std::fs::write(path("in"), input).unwrap();
    command.stdin(std::fs::File::open(path("in")).unwrap());
    command.stdout(std::fs::File::create(path("out")).unwrap());
    command.stderr(std::fs::File::create(path("err")).unwrap());
    let mut child = command.spawn().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    let in_time = exits_in_time(&child);
    if !in_time {
        child.kill().unwrap();
    }
    let status = child.wait().unwrap();
    let (stdout, stderr) = (std::fs::read(path("out")).unwrap(), std::fs::read(path("err")).unwrap());
    assert!(in_time, "{command:?} did not exit in time; its stderr: {}", String::from_utf8_lossy(&stderr));
    std::process::Output { status, stdout, stderr }
}
