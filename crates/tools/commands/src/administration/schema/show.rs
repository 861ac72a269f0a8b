//! `ottla schema list`, `versions` and `show`.

use std::io::{self, IsTerminal, Write};

use admin::escape::on_one_line;
use admin::formatting::or_dash;
use admin::invalid_input::InvalidInput;
use admin::schemas::{Registry, RegistryError, SchemaText, Version, parse_version, pretty};
use schema::SchemaId;
use serde_json::{Value, json};

use crate::command_error::CommandError;
use crate::output::{OutputFormat, table};

/// The number of versions that are requested at the same time.
const REQUESTS_AT_ONCE: usize = 8;

/// List the subjects with their latest versions
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla schema list
  ottla schema list --deleted --json | jq -r .subject")]
pub struct SchemaListArgs {
    /// Also list subjects whose versions are all deleted, but not permanently
    #[arg(long)]
    deleted: bool,
}

/// List the versions of a subject
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla schema versions orders-value
  ottla schema versions orders-value --deleted")]
pub struct SchemaVersionsArgs {
    /// Name of the subject
    subject: String,
    /// Also list versions that are deleted, but not permanently
    #[arg(long)]
    deleted: bool,
}

/// Print a schema, by its subject or by the id that records have
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla schema show orders-value
  ottla schema show orders-value --version 1 > order.avsc
  ottla schema show --id 17

Standard output has only the schema. Its version, id and references are on stderr, or in --json.")]
#[command(disable_version_flag = true)]
pub struct SchemaShowArgs {
    /// Name of the subject
    #[arg(required_unless_present = "id")]
    subject: Option<String>,
    /// Version of the subject [default: the latest one]
    #[arg(long, value_name = "N", value_parser = parse_version)]
    version: Option<i32>,
    /// Id or GUID of the schema
    #[arg(long, value_name = "ID", conflicts_with_all = ["subject", "version"], value_parser = schema_id)]
    id: Option<SchemaId>,
}

/// Prints each subject with its latest version.
pub async fn list(args: &SchemaListArgs, registry: &Registry, output: OutputFormat) -> Result<(), CommandError> {
    let subjects = registry.subjects(args.deleted).await?;
    let latest = fetch_all(registry, subjects.iter().map(|subject| (subject.clone(), None)).collect()).await?;
    let mut table = table(&["SUBJECT", "VERSION", "ID", "FORMAT"], &[1, 2]);
    for (subject, latest) in subjects.into_iter().zip(latest) {
        match latest {
            Some(latest) if output.json => output.line("", &summary_json(&latest, false))?,
            Some(Version { version, id, schema, .. }) => {
                table.add_row([&*on_one_line(&subject), &version.to_string(), &id.to_string(), schema.format.name()]);
            }
            None if !args.deleted => {}
            None if output.json => output.line("", &json!({"subject": subject, "deleted": true}))?,
            None => _ = table.add_row([&*on_one_line(&subject), "deleted", "-", "-"]),
        }
    }
    if !output.json {
        output.table(&table)?;
    }
    Ok(())
}

/// Prints each version of a subject.
pub async fn versions(
    args: &SchemaVersionsArgs,
    registry: &Registry,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let numbers = registry.versions(&args.subject, args.deleted).await?;
    let live = match args.deleted {
        true => registry.versions(&args.subject, false).await.or_else(RegistryError::unless_missing)?,
        false => numbers.clone(),
    };
    let wanted = numbers.iter().map(|&number| (args.subject.clone(), Some(number))).collect();
    let mut table = table(&["VERSION", "ID", "FORMAT", "STATE", "REFERENCES"], &[0, 1]);
    for found in fetch_all(registry, wanted).await?.into_iter().flatten() {
        let is_deleted = live.binary_search(&found.version).is_err();
        if output.json {
            output.line("", &summary_json(&found, is_deleted))?;
        } else {
            let (version, id, format) = (found.version.to_string(), found.id.to_string(), found.schema.format.name());
            let state = if is_deleted { "deleted" } else { "active" };
            table.add_row([&*version, &id, format, state, &or_dash(&on_one_line(&references(&found.schema)))]);
        }
    }
    if !output.json {
        output.table(&table)?;
    }
    Ok(())
}

/// Prints one schema.
pub async fn show(args: &SchemaShowArgs, registry: &Registry, output: OutputFormat) -> Result<(), CommandError> {
    let (schema, mut fields, place) = match args.id {
        Some(guid @ SchemaId::Guid(_)) => {
            (registry.by_id(guid).await?, json!({"guid": guid.to_string()}), format!("GUID {guid}"))
        }
        Some(SchemaId::Number(id)) => {
            let schema = registry.by_id(SchemaId::Number(id)).await?;
            // The schema of a deleted version has no uses.
            let uses = registry.uses_of(id).await.or_else(RegistryError::unless_missing)?;
            let place: String =
                uses.iter().map(|(subject, version)| format!(", version {version} of `{subject}`")).collect();
            let uses: Value =
                uses.iter().map(|(subject, version)| json!({"subject": subject, "version": version})).collect();
            (schema, json!({"id": id, "uses": uses}), format!("id {id}{place}"))
        }
        None => {
            let Version { subject, version, id, schema } =
                registry.version(args.subject.as_deref().unwrap_or_default(), args.version).await?;
            let place = format!("id {id}, version {version} of `{subject}`");
            (schema, json!({"subject": subject, "version": version, "id": id}), place)
        }
    };
    if output.json {
        fields["format"] = schema.format.name().into();
        fields["references"] = json!(schema.references);
        fields["schema"] = schema.text.into();
        return Ok(output.line("", &fields)?);
    }
    let refers =
        if schema.references.is_empty() { String::new() } else { format!("; refers to {}", references(&schema)) };
    // A closed stderr must not fail the command.
    let _ = writeln!(io::stderr(), "{}", on_one_line(&format!("{}, {place}{refers}", schema.format.name())));
    match io::stdout().is_terminal() {
        true => Ok(output.line(&pretty(&schema), &Value::Null)?),
        // An escape would change the schema in a file.
        false => Ok(writeln!(io::stdout(), "{}", pretty(&schema))?),
    }
}

/// Returns the `wanted` versions in their order; `None` for each version that is deleted or gone.
async fn fetch_all(
    registry: &Registry,
    wanted: Vec<(String, Option<i32>)>,
) -> Result<Vec<Option<Version>>, CommandError> {
    let mut versions = Vec::with_capacity(wanted.len());
    for some in wanted.chunks(REQUESTS_AT_ONCE) {
        let request = |(subject, version): (String, Option<i32>)| {
            let registry = registry.clone();
            tokio::spawn(async move { registry.version(&subject, version).await.map(Some) })
        };
        for response in some.iter().cloned().map(request).collect::<Vec<_>>() {
            let mut found = response.await.map_err(CommandError::failed)?.or_else(RegistryError::unless_missing)?;
            // Lists show no texts, and those of all subjects may be large.
            found.iter_mut().for_each(|found| found.schema.text = String::new());
            versions.push(found);
        }
    }
    Ok(versions)
}

fn summary_json(found: &Version, is_deleted: bool) -> Value {
    let Version { subject, version, id, schema } = found;
    json!({
        "subject": subject, "version": version, "id": id, "format": schema.format.name(),
        "references": schema.references, "deleted": is_deleted,
    })
}

fn references(schema: &SchemaText) -> String {
    schema.references.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

fn schema_id(text: &str) -> Result<SchemaId, InvalidInput> {
    SchemaId::parse(text).ok_or_else(|| InvalidInput::new("expected a number or a GUID"))
}
