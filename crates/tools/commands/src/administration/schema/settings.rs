//! `ottla schema compatibility` and `mode`: the settings of a subject, or of the whole registry.

use std::io::{self, Write};

use admin::access::names;
use admin::escape::on_one_line;
use admin::invalid_input::InvalidInput;
use admin::schemas::{LEVELS, MODES, Registry, Setting};
use serde_json::json;

use crate::command_error::CommandError;
use crate::output::OutputFormat;

/// Show or change the compatibility level of a subject, or the default of the registry
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla schema compatibility
  ottla schema compatibility orders-value --set FULL_TRANSITIVE
  ottla schema compatibility orders-value --unset

With BACKWARD a new schema reads the data of the latest one, with FORWARD the latest one reads the
data of the new one, and with FULL both holds. A level with _TRANSITIVE compares with all versions.")]
pub struct SchemaCompatibilityArgs {
    /// Name of the subject [default: the whole registry]
    subject: Option<String>,
    /// Set the level: BACKWARD, FORWARD or FULL, each also with _TRANSITIVE, or NONE
    #[arg(long, value_name = "LEVEL", value_parser = |text: &str| one_of(&LEVELS, text))]
    set: Option<String>,
    /// Go back to the default
    #[arg(long, conflicts_with = "set")]
    unset: bool,
}

/// Show or change whether a subject, or the whole registry, takes changes
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla schema mode
  ottla schema mode orders-value --set READONLY
  ottla schema mode orders-value --unset

IMPORT takes schemas with the ids and versions that they have in another registry.")]
pub struct SchemaModeArgs {
    /// Name of the subject [default: the whole registry]
    subject: Option<String>,
    /// Set the mode: READWRITE, READONLY or IMPORT
    #[arg(long, value_name = "MODE", value_parser = |text: &str| one_of(&MODES, text))]
    set: Option<String>,
    /// Set IMPORT although there are schemas already (force=true)
    #[arg(long, requires = "set")]
    force: bool,
    /// Go back to the default
    #[arg(long, conflicts_with = "set")]
    unset: bool,
}

/// Changes the compatibility level if the options say so, and prints the level that is in force.
pub async fn compatibility(
    args: &SchemaCompatibilityArgs,
    registry: &Registry,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let subject = args.subject.as_deref();
    check_subject(subject.filter(|_| args.set.is_some()), registry).await?;
    if args.set.is_some() || args.unset {
        registry.set_compatibility(subject, args.set.as_deref()).await?;
    }
    warn_of_missing(subject, registry).await;
    print("compatibility", subject, &registry.compatibility(subject).await?, output)
}

/// Changes the mode if the options say so, and prints the mode that is in force.
pub async fn mode(args: &SchemaModeArgs, registry: &Registry, output: OutputFormat) -> Result<(), CommandError> {
    let subject = args.subject.as_deref();
    // An import copies subjects, whatever their names are.
    check_subject(subject.filter(|_| args.set.as_ref().is_some_and(|mode| mode != "IMPORT")), registry).await?;
    match args.set.as_deref() {
        Some(mode) if args.force => registry.force_mode(subject, mode).await?,
        None if !args.unset => {}
        mode => registry.set_mode(subject, mode).await?,
    }
    warn_of_missing(subject, registry).await;
    print("mode", subject, &registry.mode(subject).await?, output)
}

async fn check_subject(subject: Option<&str>, registry: &Registry) -> Result<(), CommandError> {
    let Some(subject) = subject else { return Ok(()) };
    names::check_subject(registry, subject).await.map_err(CommandError::usage)
}

/// Warns if `subject` has no version. Settings may come before the first one, but the name may also be mistyped.
async fn warn_of_missing(subject: Option<&str>, registry: &Registry) {
    if let Some(subject) = subject
        && registry.versions(subject, false).await.is_err_and(|error| error.is_not_found())
    {
        // A closed stderr must not fail the command.
        let _ = writeln!(io::stderr(), "warning: `{}` has no version yet", on_one_line(subject));
    }
}

fn print(name: &str, subject: Option<&str>, setting: &Setting, output: OutputFormat) -> Result<(), CommandError> {
    let Setting { value, is_own } = setting;
    let people = match subject {
        Some(subject) if *is_own => format!("`{subject}` has the {name} {value}"),
        Some(subject) => format!("`{subject}` has the {name} {value}, as the whole registry does"),
        None => format!("the registry has the {name} {value}"),
    };
    Ok(output.line(&people, &json!({"subject": subject, name: value, "inherited": !is_own}))?)
}

fn one_of(names: &[&str], text: &str) -> Result<String, InvalidInput> {
    let name = text.to_ascii_uppercase().replace('-', "_");
    match names.contains(&name.as_str()) {
        true => Ok(name),
        false => Err(InvalidInput::new(format!("expected one of {}", names.join(", ")))),
    }
}
