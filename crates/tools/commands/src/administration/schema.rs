//! `ottla schema`: lists, registers, checks, compares and deletes the schemas of a registry.

mod change;
mod diff;
mod file;
mod import;
mod settings;
mod show;

use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::output::OutputFormat;

const EXAMPLES: &str = "\
Examples:
  ottla schema register orders-value order.avsc
  ottla schema list
  ottla schema show orders-value
  ottla schema check orders-value order.avsc             exit code 1 if the subject would refuse it
  ottla schema diff orders-value                         the changes of the latest version
  ottla schema compatibility orders-value --set FULL
  ottla schema list --schema-registry https://registry.example

The subjects TOPIC-key and TOPIC-value have the schemas of a topic. `ottla produce --encode` writes
records with them, and `ottla consume --decode` prints such records as JSON.";

/// List, register, check and compare schemas of Avro, Protobuf and JSON Schema
#[derive(Debug, clap::Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum SchemaCommand {
    List(show::SchemaListArgs),
    Show(show::SchemaShowArgs),
    Versions(show::SchemaVersionsArgs),
    Register(change::SchemaRegisterArgs),
    Check(change::SchemaCheckArgs),
    Diff(diff::SchemaDiffArgs),
    Delete(change::SchemaDeleteArgs),
    Compatibility(settings::SchemaCompatibilityArgs),
    Mode(settings::SchemaModeArgs),
    Import(import::SchemaImportArgs),
}

/// Runs a subcommand of `ottla schema`.
pub async fn run(command: SchemaCommand, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    let registry = &connect.registry().await?;
    match command {
        SchemaCommand::List(args) => show::list(&args, registry, output).await,
        SchemaCommand::Show(args) => show::show(&args, registry, output).await,
        SchemaCommand::Versions(args) => show::versions(&args, registry, output).await,
        SchemaCommand::Register(args) => change::register(&args, registry, output).await,
        SchemaCommand::Check(args) => change::check(&args, registry, output).await,
        SchemaCommand::Diff(args) => diff::run(&args, registry, output).await,
        SchemaCommand::Delete(args) => change::delete(&args, registry, output).await,
        SchemaCommand::Compatibility(args) => settings::compatibility(&args, registry, output).await,
        SchemaCommand::Mode(args) => settings::mode(&args, registry, output).await,
        SchemaCommand::Import(args) => import::run(&args, registry, connect, output).await,
    }
}
