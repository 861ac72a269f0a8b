//! Runs external programs that tests need, such as Python or the tools of Apache Kafka, and checks before whether they are
//! installed. A test whose program is missing is skipped with a note on stderr; with `CI=true` it fails.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;

use crate::harness::exits_in_time;

/// Returns whether `program` is installed, which it proves by running successfully with the arguments `proof`. Otherwise prints a
/// note to stderr, or panics with `CI=true`.
pub fn available(program: &Path, proof: &[&str]) -> bool {
    let works = Command::new(program).args(proof).stdout(Stdio::null()).stderr(Stdio::null()).status();
    let works = works.is_ok_and(|status| status.success());
    assert!(works || std::env::var("CI").as_deref() != Ok("true"), "{} does not work here", program.display());
    if !works {
        eprintln!("skipped: {} does not work here; tests/foreign/setup.sh installs it", program.display());
    }
    works
}

/// Notes on stderr that a test can't run on this machine, and why. Panics with `CI=true`.
pub fn cannot_run(reason: &str) {
    assert!(std::env::var("CI").as_deref() != Ok("true"), "the test can't run here: {reason}");
    eprintln!("skipped: {reason}");
}

/// Returns the path of the Python that has the client libraries.
pub fn python() -> PathBuf {
    let installed = || Path::new(env!("CARGO_MANIFEST_DIR")).join("../../target/foreign/python/bin/python");
    std::env::var_os("OTTLA_PYTHON").map_or_else(installed, PathBuf::from)
}

/// Returns the command that runs a tool of Apache Kafka, given by its Java class. If Java or the tools are missing, returns
/// `None` with a note on stderr, or panics with `CI=true`.
pub fn kafka_tool(class: &str) -> Option<Command> {
    let libs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../target/foreign/kafka/libs/*");
    let libs = libs.to_str().expect("the path of the checkout must be UTF-8");
    static WORKS: OnceLock<bool> = OnceLock::new();
    let proof = ["-cp", libs, "org.apache.kafka.tools.TopicCommand", "--version"];
    WORKS.get_or_init(|| available(Path::new("java"), &proof)).then(|| {
        let mut command = Command::new("java");
        command.args(["-cp", libs, class]);
        command
    })
}

/// Runs a program that must succeed, with `input` as its stdin, and returns its stdout. Panics with the program's stderr if it
/// fails or hangs.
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
