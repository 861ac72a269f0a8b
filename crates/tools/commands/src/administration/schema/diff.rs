//! `ottla schema diff`: the differences between two versions of a subject, or between a version and a file.

use std::path::Path;

use admin::escape::on_one_line;
use admin::schemas::{Change, DiffLine, Registry, SchemaText, Version, differences, near_changes, pretty};
use serde_json::{Value, json};

use super::file::{format_of, read_text};
use crate::command_error::{CommandError, CommandFailureKind};
use crate::output::OutputFormat;

/// The number of unchanged lines that are printed before and after each change.
const CONTEXT_LINES: usize = 3;

/// Print the differences between two versions of a subject, or between a version and a file
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla schema diff orders-value                  the version before the latest one, and the latest one
  ottla schema diff orders-value 1                version 1 and the latest one
  ottla schema diff orders-value 1 3
  ottla schema diff orders-value order.avsc       the latest version and a file

The layout of a file makes no difference. The exit code is 0 also if the schemas differ.")]
pub struct SchemaDiffArgs {
    /// Name of the subject
    subject: String,
    /// Number of a version, `latest`, or a file; `-` is standard input
    old: Option<String>,
    /// Number of a version, `latest`, or a file
    new: Option<String>,
}

/// One of the two schemas that are compared.
#[derive(Clone, Copy)]
enum Operand<'a> {
    /// A version of the subject; `None` for the latest one.
    Version(Option<i32>),
    File(&'a Path),
}

/// Prints the changed lines with some lines around them.
pub async fn run(args: &SchemaDiffArgs, registry: &Registry, output: OutputFormat) -> Result<(), CommandError> {
    let subject = &args.subject;
    let (old, new) = match (args.old.as_deref().map(operand), args.new.as_deref().map(operand)) {
        (Some(old), Some(new)) => (old, new),
        (Some(file @ Operand::File(_)), None) => (Operand::Version(None), file),
        (Some(old), None) => (old, Operand::Version(None)),
        (None, _) => match registry.versions(subject, false).await?[..] {
            [.., old, new] => (Operand::Version(Some(old)), Operand::Version(Some(new))),
            _ => {
                let error =
                    CommandError::of(CommandFailureKind::Existence, format!("`{subject}` has only one version"));
                return Err(error.with_hint(Some("name a file to compare the version with")));
            }
        },
    };
    let ((old_name, old), (new_name, new)) = (old.read(subject, registry).await?, new.read(subject, registry).await?);
    let lines = differences(&old, &new);
    if output.json {
        return Ok(lines.iter().filter_map(changed_line_json).try_for_each(|line| output.line("", &line))?);
    }
    let text = match lines.iter().all(|line| line.change == Change::Same) {
        true => format!("{old_name} and {new_name} don't differ"),
        false => format!("--- {old_name}\n+++ {new_name}{}", hunks(&lines)),
    };
    Ok(output.line(&text, &Value::Null)?)
}

fn operand(text: &str) -> Operand<'_> {
    match text.parse() {
        Ok(number) => Operand::Version(Some(number)),
        Err(_) if text == "latest" => Operand::Version(None),
        Err(_) => Operand::File(Path::new(text)),
    }
}

impl Operand<'_> {
    /// Returns the name of the schema, and its lines in a layout that doesn't depend on who has written it.
    async fn read(self, subject: &str, registry: &Registry) -> Result<(String, String), CommandError> {
        let (name, mut schema) = match self {
            Operand::Version(number) => {
                let Version { version, schema, .. } = registry.version(subject, number).await?;
                (format!("version {version} of `{subject}`"), schema)
            }
            Operand::File(path) => {
                // A file names no references, so it gets those of the latest version.
                let (text, latest) = (read_text(path)?, registry.version(subject, None).await?.schema);
                let format = format_of(path, &text).unwrap_or(latest.format);
                (path.display().to_string(), SchemaText { format, text, references: latest.references })
            }
        };
        match registry.parse(&schema).await {
            Ok(parsed) => schema.text = parsed.canonical(),
            Err(error) => tracing::warn!("{}", on_one_line(&format!("{name} is compared as it is written: {error}"))),
        }
        let references: String = schema.references.iter().map(|reference| format!("reference {reference}\n")).collect();
        Ok((name, references + &pretty(&schema)))
    }
}

fn changed_line_json(line: &DiffLine) -> Option<Value> {
    let change = match line.change {
        Change::Same => return None,
        Change::Added => "added",
        Change::Removed => "removed",
    };
    Some(json!({"change": change, "old_line": line.old_number, "new_line": line.new_number, "text": line.text}))
}

/// Returns the changed lines and their context, each after a line end. A line with `@@` begins each run of lines.
fn hunks(lines: &[DiffLine]) -> String {
    let mut text = String::new();
    for (line, follows_gap) in near_changes(lines, CONTEXT_LINES) {
        if text.is_empty() || follows_gap {
            text += &format!("\n@@ line {} @@", line.new_number.unwrap_or(1));
        }
        text += match line.change {
            Change::Same => "\n ",
            Change::Added => "\n+",
            Change::Removed => "\n-",
        };
        text += &line.text;
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lines_near_a_change_are_printed() {
        let lines = |text: &str| text.replace(' ', "\n");
        let changed = differences(&lines("a b c d e f g h i j"), &lines("x b c d e f g h i j k"));
        assert_eq!(hunks(&changed), "\n@@ line 1 @@\n-a\n+x\n b\n c\n d\n@@ line 8 @@\n h\n i\n j\n+k");
    }
}
