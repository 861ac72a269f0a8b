//! `ottla schema import`.

use admin::formatting::plural;
use admin::links::problems::listed;
use admin::schemas::{Import, Registry};
use serde_json::json;

use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::output::OutputFormat;

/// Copy the schemas of --schema-registry into the cluster, with their ids and versions
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla schema import --schema-registry https://registry.example

The cluster's registry needs the mode IMPORT. A later run adds what is new.")]
pub struct SchemaImportArgs {
    /// Only compare the registries
    #[arg(long)]
    dry_run: bool,
}

/// Imports what the cluster's registry lacks of `source`.
pub async fn run(
    args: &SchemaImportArgs,
    source: &Registry,
    connect: &ConnectionArgs,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let url =
        source.url().ok_or_else(|| CommandError::usage("name the registry to copy: add --schema-registry URL"))?;
    let target = Registry::of(&connect.client().await?, None);
    // The operator sets the mode, because it must also keep clients from taking ids between two imports.
    if !args.dry_run && target.mode(None).await?.value != "IMPORT" {
        return Err(CommandError::failed(
            "the cluster takes no imports: first run `ottla schema mode --set IMPORT`, without --schema-registry",
        ));
    }
    let import = Import::plan(source, &target).await?;
    if !args.dry_run {
        import.apply(&target).await?;
    }
    let ((all, new), verb) = (import.version_counts(), if args.dry_run { "would import" } else { "imported" });
    output.line(
        &format!("{verb} {} of {all} from {url}", plural(new as u64, "new version")),
        &json!({ "versions": all, "new_versions": new, "dry_run": args.dry_run }),
    )?;
    match &import.left_out[..] {
        [] => Ok(()),
        names => Err(CommandError::failed(format!("subjects in other contexts can't be imported: {}", listed(names)))),
    }
}
