//! Prints a plan, and what has become of it.

use std::io::{self, IsTerminal, Write};

use admin::escape::on_one_line;
use admin::formatting::{count, plural};
use apply::change::{Action, Change};
use apply::execution::Status;
use apply::plan::Plan;
use serde_json::Value;

use crate::output::OutputFormat;

/// Prints the drift, and the plan for people. Scripts get each change once, from [`result`].
pub fn plan(plan: &Plan, output: OutputFormat) -> io::Result<()> {
    plan.drift.iter().try_for_each(|drift| output.line(&drift.text(), &drift.json()))?;
    match output.json {
        // The question on a terminal needs a plan to refer to.
        true if io::stdin().is_terminal() => {
            plan.changes.iter().try_for_each(|change| writeln!(io::stderr(), "{}", change.text()))
        }
        true => Ok(()),
        false if plan.is_empty() => output.line("nothing to change", &Value::Null),
        false => plan.changes.iter().try_for_each(|change| output.line(&change.text(), &Value::Null)),
    }
}

/// Prints the status of each change; for people only a summary, if all were made or none was tried.
pub fn result(changes: &[Change], statuses: &[Status], output: OutputFormat) -> io::Result<()> {
    let number = |status| statuses.iter().filter(|one| **one == status).count() as u64;
    let (total, done, planned) = (changes.len() as u64, number(Status::Done), number(Status::Planned));
    if output.json || (done < total && planned < total) {
        for (change, status) in changes.iter().zip(statuses) {
            let mut json = change.json();
            json["status"] = status.name().into();
            let label = if *status == Status::Planned { "not tried" } else { status.name() };
            output.line(&format!("{label}: {}", change.title()), &json)?;
        }
    }
    let all = plural(total, "change");
    let summary = match number(Status::Unknown) {
        _ if output.json => return Ok(()),
        _ if planned == total => format!("{all} planned; nothing was changed"),
        _ if done == total => format!("made {all}"),
        0 => format!("made {} of {all}", count(done)),
        unknown => format!("made {} of {all}, and perhaps {} more", count(done), count(unknown)),
    };
    output.line(&summary, &Value::Null)
}

/// Warns of new users who may exist with only one of their credentials, which the next plan would take for complete.
pub fn warn_of_unfinished_users(changes: &[Change], statuses: &[Status]) {
    for (change, status) in changes.iter().zip(statuses) {
        if let (Action::CreateUser(name, _), Status::Unknown) = (&change.action, status) {
            warn(&[format!("user `{name}` may lack a SCRAM mechanism; a run with --set-passwords adds it")]);
        }
    }
}

pub fn warn(warnings: &[String]) {
    for warning in warnings {
        // A closed stderr must not change the exit code.
        let _ = writeln!(io::stderr(), "warning: {}", on_one_line(warning));
    }
}
