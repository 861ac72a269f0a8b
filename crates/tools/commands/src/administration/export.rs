//! `ottla export`: writes the file that `ottla apply` reads.

use std::io::{self, Write};

use admin::escape::on_one_line;
use apply::export::{Export, Section};

use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::input::named_value::one_of;
use crate::output::OutputFormat;

/// Print the topics, users, ACLs, quotas and group configs of a cluster as YAML for `ottla apply`
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla export > cluster.yaml
  ottla export --only topics,groups

The output has no passwords, records or internal topics, and only the configs that are set for a topic or group.")]
pub struct ExportArgs {
    /// Export only these sections
    #[arg(long, value_name = "SECTION", value_delimiter = ',', value_parser = one_of(&Section::ALL, Section::name))]
    only: Vec<Section>,
}

/// Prints the file, or nothing if a section can't be read.
pub async fn run(args: ExportArgs, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    let (admin, mut export) = (connect.client().await?.admin(), Export::default());
    for section in Section::ALL.into_iter().filter(|section| args.only.is_empty() || args.only.contains(section)) {
        export.read(&admin, section).await.map_err(|error| {
            let message = format!("cannot export `{}`: {error}", section.name());
            let hint = error.code().map(|_| "nothing was exported; --only selects sections");
            CommandError::of(CommandError::from(error).kind(), message).with_hint(hint)
        })?;
    }
    for warning in &export.warnings {
        writeln!(io::stderr(), "warning: {}", on_one_line(warning)).map_err(CommandError::failed)?;
    }
    Ok(output.line(&export.yaml(), &export.json())?)
}
