//! Runs each example of each command's `--help` in a shell, on its own copy of a prepared broker.
//!
//! `help_examples.sh` creates what the examples name. `OTTLA_TEST_EXAMPLE=A|B` runs only those with `A` or `B`.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};

use harness::batch::Record;
use harness::tools::{output_of, require};
use harness::{Broker, PATIENCE, exits_in_time, lines_of, ottla_binary, pid_of, unused_address};
use rustix::process::{Signal, kill_process_group};

use crate::transactions::writer::Writer;

const FUNCTIONS: &str = include_str!("help_examples.sh");

/// The texts that stand for things of the reader, each with the thing of the test.
const PLACEHOLDERS: &[(&str, &str)] = &[
    ("HOST:9092", "$OTTLA_BOOTSTRAP"),
    ("kafka.example:9092", "$OTTLA_BOOTSTRAP"),
    ("10.0.0.1:9092", "$OTTLA_BOOTSTRAP"),
    ("https://registry.example", "http://$REGISTRY"),
    ("10.0.0.2:9092", "$FREE_1"),
    ("0.0.0.0:9092", "$FREE_1"),
    ("0.0.0.0:9081", "$FREE_1"),
    ("127.0.0.1:9093", "$FREE_1"),
    ("--listen 9093", "--listen ${FREE_1#*:}"),
    ("127.0.0.1:9094", "$FREE_2"),
    ("0.0.0.0:9080", "$FREE_2"),
    ("127.0.0.1:9404", "$FREE_2"),
    ("10.0.0.7:9404", "$OTTLA_METRICS"),
    ("orders@3", "orders@1"),
    // The tests `in_a_bucket` run these commands with a server.
    ("s3://backups/kafka", "/backups/kafka"),
    (" /", " ./"),
    (",/", ",./"),
    ("3kT1n0ZbQ9ueYxM5xJb2Vw", "$TOPIC_ID"),
    // Only so that the test ends sooner.
    ("--trend 70s", "--trend 2s"),
    ("--trend 12s", "--trend 2s"),
    ("--interval 10s", "--interval 1s"),
    ("--quiet-time 10s", "--quiet-time 0s"),
];

/// Parts of the examples that run until Ctrl-C. Their first line on stdout counts as success.
const ENDLESS: &[&str] = &["ottla serve", "ottla console", " --follow", " -f "];

/// Examples for a state that a healthy broker doesn't have, each with the refusal that shows that it was understood.
const REFUSED: &[(&str, &str)] = &[
    ("cluster recover", "there is nothing to recover"),
    ("--replace-kafka", "has no meta.properties"),
    ("--start-offset 1200", "run `ottla txn abort billing-1`"),
];

#[test(needs_tools)]
fn each_example_in_the_help_works() {
    require("jq", &["--version"]);
    let mut examples = examples_of(&[]);
    assert!(examples.len() > 200, "only {} examples were found", examples.len());
    let wanted = std::env::var("OTTLA_TEST_EXAMPLE").unwrap_or_default();
    examples.retain(|example| wanted.split('|').any(|text| example.contains(text)));

    let template = tempfile::tempdir().unwrap();
    let mut broker = start_broker(template.path());
    output_of(&mut shell(template.path(), &broker, "create_all"), b"");
    broker.stop();
    let failures: Vec<String> = examples.iter().filter_map(|example| failure_of(example, template.path())).collect();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// Returns the examples of `command` and of all commands below it, without the remarks beside them.
fn examples_of(command: &[&str]) -> BTreeSet<String> {
    let help = help_of(command);
    let section = |title| entries_of(&help, title);
    let mut examples: BTreeSet<String> = section("Example").map(str::to_owned).collect();
    let hidden = ["man-pages", "config-docs"].into_iter().filter(|_| command.is_empty());
    for below in section("Commands:").filter(|name| *name != "help").chain(hidden) {
        examples.extend(examples_of(&[command, &[below]].concat()));
    }
    examples
}

pub fn help_of(command: &[&str]) -> String {
    let mut ottla = Command::new(ottla_binary());
    // So wide that no example is wrapped.
    ottla.args(command).arg("--help").env("COLUMNS", "1000");
    String::from_utf8(output_of(&mut ottla, b"")).unwrap()
}

/// Returns the first column of the section of `help` whose heading begins with `title`.
pub fn entries_of<'h>(help: &'h str, title: &'static str) -> impl Iterator<Item = &'h str> {
    let lines = help.lines().skip_while(move |line| !line.starts_with(title)).skip(1);
    let entries = lines.map_while(|line| line.strip_prefix("  ")).filter(|line| !line.starts_with([' ', '#']));
    entries.map(|line| line.split("  ").next().unwrap())
}

fn start_broker(dir: &Path) -> Broker {
    let settings = [
        "offsets.topic.num.partitions=1",
        "transaction.state.log.num.partitions=1",
        "share.coordinator.state.topic.num.partitions=1",
        "group.initial.rebalance.delay.ms=0",
    ];
    let options: Vec<&str> =
        settings.into_iter().flat_map(|setting| ["--set", setting]).chain(["--console", "off"]).collect();
    Broker::on_data_of(dir.join("ottla-data"), &unused_address(), &options)
}

/// Returns a shell that runs `script` in `dir`, which is also its home.
fn shell(dir: &Path, broker: &Broker, script: &str) -> Command {
    let mut shell = Command::new("bash");
    shell.args(["-euo", "pipefail", "-c", &format!("{FUNCTIONS}\n{script}")]).current_dir(dir).env_clear();
    shell.env("PATH", format!("{}/bin:{}", dir.display(), std::env::var("PATH").unwrap()));
    shell.env("HOME", dir).env("TMPDIR", dir).env("BINARY", ottla_binary()).env("OTTLA_BOOTSTRAP", broker.bootstrap());
    shell.env("OTTLA_CONSOLE", "off").envs((1..=4).map(|number| (format!("FREE_{number}"), unused_address())));
    shell
}

/// Returns `example` with the addresses and paths of the test, so that it touches nothing else.
fn confined(example: &str) -> String {
    let mut line = PLACEHOLDERS.iter().fold(example.to_owned(), |line, (from, to)| line.replace(from, to));
    let has_port =
        |word: &str| word.rsplit_once(':').is_some_and(|(_, port)| port.parse().is_ok_and(|port: u16| port >= 80));
    let is_address = |word: &str| has_port(word) || (word.contains("://") && !word.contains('$'));
    assert!(!line.split(' ').any(is_address), "PLACEHOLDERS lacks an address of `{example}`");
    if !["--listen", "--temporary", "--store"].iter().any(|option| line.contains(option)) {
        for command in ["ottla serve", "ottla console", "ottla doctor"] {
            line = line.replace(command, &format!("{command} --listen $FREE_1"));
        }
    }
    line
}

/// Runs `example` in a copy of `template`. Returns a report if it fails.
fn failure_of(example: &str, template: &Path) -> Option<String> {
    let dir = tempfile::tempdir().unwrap();
    output_of(Command::new("cp").arg("-a").arg(template.join(".")).arg(dir.path()), b"");
    let broker = start_broker(dir.path());
    if example.starts_with("ottla txn") {
        Writer::start(&broker, "billing-1", 600_000).write("orders", 0, &[Record::of("open")]);
    }
    let mut command = shell(dir.path(), &broker, &format!("prepare \"$EXAMPLE\" > /dev/null\n{}", confined(example)));
    let stderr = dir.path().join("stderr");
    command.env("EXAMPLE", example).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(File::create(&stderr).unwrap());
    let mut child = command.process_group(0).spawn().unwrap();
    let printed = lines_of(child.stdout.take().unwrap());
    let is_endless = ENDLESS.iter().any(|part| example.contains(part)) || example.split(' ').nth(1) == Some("top");
    let is_in_time = if is_endless { printed.recv_timeout(PATIENCE).is_ok() } else { exits_in_time(&child) };
    // Also ends the nodes and clients that `prepare` has started.
    let _ = kill_process_group(pid_of(&child), Signal::KILL);
    let (status, said) = (child.wait().unwrap(), fs::read_to_string(stderr).unwrap());
    let works = match REFUSED.iter().find(|(part, _)| example.contains(part)) {
        Some((_, refusal)) => said.contains(refusal),
        None => is_in_time && (is_endless || status.success()),
    };
    (!works).then(|| format!("`{example}`: {status}\n{said}"))
}
