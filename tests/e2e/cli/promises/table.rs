//! Runs the rows of `table.txt`: each command that changes or certifies something, where it can't do what it is asked.

use std::collections::BTreeSet;

use harness::unused_address;

use super::{AUTHORIZER, Site};
use crate::cli::help_examples::{entries_of, help_of};

const TABLE: &str = include_str!("table.txt");
const FUNCTIONS: &str = include_str!("table.sh");
const CASES: [&str; 3] = ["missing", "hidden", "state"];

/// The commands that only show something, or run a server.
const OTHERS: [&str; 31] = [
    "acl list",
    "backup list",
    "cert show",
    "clients",
    "cluster features describe",
    "cluster quorum",
    "completions",
    "config describe",
    "console",
    "events",
    "group describe",
    "group explain",
    "group lag",
    "group list",
    "link list",
    "link status",
    "log dump",
    "profile list",
    "quota list",
    "schema diff",
    "schema list",
    "schema show",
    "schema versions",
    "serve",
    "tier list",
    "top",
    "topic describe",
    "topic list",
    "txn describe",
    "txn list",
    "user list",
];

/// A command with its rows.
struct Section {
    command: &'static str,
    rows: Vec<&'static str>,
}

fn sections() -> Vec<Section> {
    let section = |text: &'static str| {
        let (command, rows) = text.split_once("]\n").unwrap();
        Section { command, rows: rows.lines().filter(|row| !row.is_empty()).collect() }
    };
    TABLE.split("\n[").skip(1).map(section).collect()
}

/// Returns the commands from `command` down that do something themselves. All kinds of `ottla fault` count as one.
fn commands_from(command: &[&str]) -> BTreeSet<String> {
    let help = help_of(command);
    let below: Vec<&str> = entries_of(&help, "Commands:").filter(|name| *name != "help").collect();
    let mut commands = BTreeSet::new();
    if below.is_empty() || command == ["backup"] || command == ["fault"] {
        commands.insert(command.join(" "));
    }
    if command != ["fault"] {
        for name in below {
            commands.extend(commands_from(&[command, &[name]].concat()));
        }
    }
    commands
}

#[test]
fn each_command_has_its_three_rows() {
    let mut known = BTreeSet::from(OTHERS.map(str::to_owned));
    for Section { command, rows } in sections() {
        let cases: Vec<&str> = rows.iter().filter_map(|row| row.split(' ').next()).collect();
        assert_eq!(cases, CASES, "{command}");
        assert!(known.insert(command.to_owned()), "`{command}` is listed twice");
    }

    let commands = commands_from(&[]);
    let unlisted: Vec<&String> = commands.symmetric_difference(&known).collect();
    assert!(unlisted.is_empty(), "table.txt must have each command that changes or certifies something: {unlisted:?}");
}

#[test(long)]
fn no_command_reports_a_success_for_what_it_has_not_done() {
    let source = Site::new(&[AUTHORIZER, "allow.everyone.if.no.acl.found=true"]);
    let mut site = Site::with_logins();
    site.variables.push(("SOURCE", source.broker.bootstrap().to_owned()));
    site.variables.push(("DATA", site.broker.data_dir().display().to_string()));
    site.variables.push(("NOBODY", unused_address()));
    let with_functions = |line: &str| format!("{FUNCTIONS}\n{line}");
    site.output(&with_functions("create_all"));
    let mut state = site.output(&with_functions("state"));

    let mut failures = Vec::new();
    for Section { command, rows } in sections() {
        for row in rows {
            let (_, expectation) = row.split_once(' ').unwrap();
            let (code, rest) = expectation.trim_start().split_once(' ').unwrap();
            if code == "-" {
                continue;
            }
            let (line, text) = rest.split_once(" => ").unwrap();
            let ended = site.run(&with_functions(line));
            if !ended.is(code.parse().unwrap(), text) {
                failures.push(format!("{row}\n{}", ended.report()));
            }
        }

        let before = std::mem::replace(&mut state, site.output(&with_functions("state")));
        if state != before {
            failures.push(format!("a row of `{command}` has changed the cluster from\n{before}to\n{state}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
