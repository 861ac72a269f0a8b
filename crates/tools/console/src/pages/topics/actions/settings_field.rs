//! The fields in which a user writes the settings of a topic, one `KEY=VALUE` a line.

use std::collections::BTreeMap;

use admin::key_value::config_value;
use admin::topics::configs::in_units;
use client::ErrorCode;
use maud::{Html, html};

use crate::ui;
use crate::web::{Call, Command, Param, Problem};

/// The length of the longest string in a request.
const LINE_BYTES_MAX: usize = i16::MAX as usize;
/// The largest number of lines in a field. A topic has about 40 settings.
const LINES_MAX: usize = 100;

/// The values of settings by key.
pub type Settings = BTreeMap<String, String>;

/// Returns the lines in `param` without the spaces around them. Refuses more than a request can hold.
pub fn lines<'c>(call: &'c Call, param: &Param) -> Result<Vec<&'c str>, Problem> {
    let lines: Vec<&str> = call.lines(param).into_iter().map(str::trim).filter(|line| !line.is_empty()).collect();
    if lines.len() > LINES_MAX || lines.iter().any(|line| line.len() > LINE_BYTES_MAX) {
        return Err(Problem::invalid(param, "At most 100 settings of 32,767 bytes each are possible."));
    }
    Ok(lines)
}

/// Returns the settings in `param`. Refuses a line without `=`, and a key that occurs twice.
pub fn parse(call: &Call, param: &Param) -> Result<Settings, Problem> {
    let mut settings = Settings::new();
    for line in lines(call, param)? {
        let (key, value) =
            config_value(line).map_err(|error| Problem::invalid(param, format!("`{line}`: {error}.")))?;
        if settings.insert(key.trim().to_owned(), value.trim().to_owned()).is_some() {
            return Err(Problem::invalid(param, format!("`{}` occurs twice.", key.trim())));
        }
    }
    Ok(settings)
}

/// Appends the option `name` to `command` once for each of `settings`.
pub fn with_options(command: Command, name: &str, settings: &Settings) -> Command {
    settings.iter().fold(command, |command, (key, value)| command.option(name, format!("{key}={value}")))
}

/// Shows the `value` of the setting `key` exactly, and in units for people.
pub fn value(key: &str, value: &str) -> Html {
    html! {
        @if value.is_empty() { (ui::name(value)) } @else { (ui::code(value)) }
        @if let Some(words) = in_units(key, value) { " " span.muted { (words) } }
    }
}

/// Returns each of `settings` as an entry for a list of facts.
pub fn facts(settings: &Settings) -> impl Iterator<Item = (&str, Html)> {
    settings.iter().map(|(key, text)| (key.as_str(), value(key, text)))
}

/// Returns `problem` for the field that `fields` names for its error code, so that a form shows it there.
pub fn at_field(problem: Problem, fields: &[(ErrorCode, Param)]) -> Problem {
    let field = fields.iter().find(|(code, _)| problem.code.as_deref() == Some(code.name()));
    Problem { parameter: field.map(|(_, param)| param.name), ..problem }
}
