//! `ottla cluster features`: shows the features of the cluster (KIP-584), and raises their levels.

use admin::cluster::feature_levels::{ClusterFeatures, FeatureLevels};
use client::Admin;
use serde_json::{Value, json};

use crate::command_error::{CommandError, CommandFailureKind};
use crate::output::{OutputFormat, table};

/// The examples in the help of the command.
pub const EXAMPLES: &str = "\
Examples:
  ottla cluster features
  ottla cluster features raise --dry-run
  ottla cluster features raise share.version streams.version
  ottla cluster features raise metadata.version=30

A node that doesn't support a level can't join the cluster afterwards, and metadata.version can't be lowered again.";

/// Show the features of the cluster, such as share groups, and raise their levels after an upgrade
#[derive(Debug, clap::Args)]
pub struct FeaturesArgs {
    #[command(subcommand)]
    command: Option<FeaturesCommand>,
}

#[derive(Debug, clap::Subcommand)]
enum FeaturesCommand {
    /// Show the level of each feature, and the highest one that all running brokers support (default)
    #[command(after_help = "Example:\n  ottla cluster features describe --json | jq '.features[].name'")]
    Describe,
    /// Raise features; refused while a node doesn't support the level
    #[command(after_help = EXAMPLES)]
    Raise(RaiseArgs),
}

#[derive(Debug, clap::Args)]
struct RaiseArgs {
    /// Feature to raise, without LEVEL as far as all brokers support it; all features if none is named
    #[arg(value_name = "FEATURE[=LEVEL]", value_parser = wanted)]
    features: Vec<WantedLevel>,
    /// Let the controller check the new levels, and change nothing
    #[arg(long)]
    dry_run: bool,
}

/// A feature that the user has named, with the level if that is given.
#[derive(Debug, Clone, PartialEq, Eq)]
struct WantedLevel {
    name: String,
    level: Option<i16>,
}

fn wanted(text: &str) -> Result<WantedLevel, std::num::ParseIntError> {
    Ok(match text.split_once('=') {
        Some((name, level)) => WantedLevel { name: name.to_owned(), level: Some(level.parse()?) },
        None => WantedLevel { name: text.to_owned(), level: None },
    })
}

/// Runs a subcommand of `ottla cluster features`; `describe` if none is given.
pub async fn run(args: &FeaturesArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let cluster = ClusterFeatures::load(&admin.describe_cluster().await?.brokers, admin).await?;
    match &args.command {
        None | Some(FeaturesCommand::Describe) => describe(&cluster, output),
        Some(FeaturesCommand::Raise(args)) => raise(args, &cluster, admin, output).await,
    }
}

fn describe(cluster: &ClusterFeatures, output: OutputFormat) -> Result<(), CommandError> {
    if output.json {
        return Ok(output.line("", &json!({"features": cluster.features}))?);
    }
    let mut table = table(&["FEATURE", "LEVEL", "HIGHEST", "LIMITED BY"], &[1, 2]);
    for feature in &cluster.features {
        let limited_by = if feature.limited_by.is_empty() { "-".to_owned() } else { limiting_nodes(feature) };
        table.add_row([feature.name.clone(), feature.level.to_string(), feature.highest.to_string(), limited_by]);
    }
    Ok(output.table(&table)?)
}

async fn raise(
    args: &RaiseArgs,
    cluster: &ClusterFeatures,
    admin: &Admin,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let changes = changes(&args.features, cluster)?;
    let levels: Vec<(String, i16)> = changes.iter().map(|(feature, level)| (feature.name.clone(), *level)).collect();
    if !levels.is_empty() {
        admin.raise_features(&levels, args.dry_run).await?;
    }
    if output.json {
        let raised = changes.iter().map(|(feature, to)| json!({"name": feature.name, "from": feature.level, "to": to}));
        return Ok(output.line("", &json!({"raised": raised.collect::<Vec<_>>(), "dry_run": args.dry_run}))?);
    }
    if changes.is_empty() {
        return Ok(output.line("nothing to raise: the cluster has these levels already", &Value::Null)?);
    }
    let verb = if args.dry_run { "would raise" } else { "raised" };
    for (feature, level) in changes {
        output.line(&format!("{verb} {} from {} to {level}", feature.name, feature.level), &Value::Null)?;
    }
    Ok(())
}

/// Returns the features whose levels change, each with the new level. Only the controller checks a level that the user
/// has given, because it also knows the nodes that are down.
fn changes<'c>(
    wanted: &[WantedLevel],
    cluster: &'c ClusterFeatures,
) -> Result<Vec<(&'c FeatureLevels, i16)>, CommandError> {
    let named = |wanted: &WantedLevel| match cluster.features.iter().find(|feature| feature.name == wanted.name) {
        Some(feature) => Ok((feature, wanted.level)),
        None => {
            let text = format!("the cluster has no feature `{}`", wanted.name);
            Err(CommandError::of(CommandFailureKind::Existence, text)
                .with_hint(Some("`ottla cluster features` lists them")))
        }
    };
    let chosen: Vec<(&FeatureLevels, Option<i16>)> = match wanted {
        [] => cluster.useful().map(|feature| (feature, None)).collect(),
        _ => wanted.iter().map(named).collect::<Result<_, _>>()?,
    };
    let mut changes = Vec::new();
    for (feature, level) in chosen {
        // In the middle of an upgrade, success would make the user believe that the feature is up to date.
        if level.is_none() && !feature.limited_by.is_empty() {
            let (name, nodes, highest) = (&feature.name, limiting_nodes(feature), feature.highest);
            let text = format!("{name} is limited to level {highest} by {nodes}, whose software is older");
            return Err(CommandError::failed(text).with_hint(Some("upgrade all nodes first, or name FEATURE=LEVEL")));
        }
        let level = level.unwrap_or(feature.highest.max(feature.level));
        if level != feature.level {
            changes.push((feature, level));
        }
    }
    Ok(changes)
}

/// Returns the brokers that limit a feature as text, such as `nodes 2, 3`.
fn limiting_nodes(feature: &FeatureLevels) -> String {
    let ids: Vec<String> = feature.limited_by.iter().map(ToString::to_string).collect();
    format!("{} {}", if ids.len() == 1 { "node" } else { "nodes" }, ids.join(", "))
}
