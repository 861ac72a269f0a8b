//! `ottla topic alter`: adds partitions and changes configs.

use admin::config_keys::check_unset;
use admin::key_value::config_value;
use admin::topics::internal::InternalTopicChange;
use client::{Admin, ConfigResource};
use serde_json::json;

use crate::command_error::CommandError;
use crate::input::schema_loss::SchemaLossArgs;
use crate::output::OutputFormat;

/// Add partitions to a topic, or change its configs at once; if one change is refused, none is made
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla topic alter orders --set max.message.bytes=2097152
  ottla topic alter orders --partitions 12
  ottla topic alter orders --set segment.bytes=1073741824 --unset max.message.bytes")]
pub struct TopicAlterArgs {
    /// Topic to change
    name: String,
    /// New number of partitions, larger than before; new records with a key may go to another partition than older ones
    #[arg(short, long, value_name = "N")]
    partitions: Option<i32>,
    /// Set a config, by Kafka's key
    #[arg(short, long, visible_alias = "config", short_alias = 'c', value_name = "KEY=VALUE", value_parser = config_value)]
    #[arg(required_unless_present_any = ["unset", "partitions"])]
    set: Vec<(String, String)>,
    /// Return a config to its default value
    #[arg(short, long, value_name = "KEY")]
    unset: Vec<String>,
    #[command(flatten)]
    schemas: SchemaLossArgs,
}

/// Adds the partitions and changes the configs of the topic, as the options demand.
pub async fn run(args: TopicAlterArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    if args.partitions.is_some() {
        InternalTopicChange::MorePartitions.refuse(&args.name).map_err(CommandError::failed)?;
    }

    let set = args.set.into_iter().map(|(key, value)| (key, Some(value)));
    let changes: Vec<_> = set.chain(args.unset.iter().map(|key| (key.clone(), None))).collect();
    let resource = ConfigResource::Topic(args.name.clone());
    check_unset(&resource, &args.unset, admin).await?;
    args.schemas.check_changes(&changes, &args.name, admin).await?;
    if let Some(partitions) = args.partitions {
        // Partitions can't be taken back if the configs are refused.
        if !changes.is_empty() {
            admin.validate_configs(&resource, &changes).await?;
        }
        admin.create_partitions(&args.name, partitions).await?;
    }
    if !changes.is_empty() {
        admin.alter_topic_configs(&args.name, &changes).await?;
    }
    let changed: serde_json::Map<_, _> = changes.into_iter().map(|(key, value)| (key, value.into())).collect();
    Ok(output.line(
        &format!("altered topic `{}`", args.name),
        &json!({"name": args.name, "partitions": args.partitions, "altered": changed}),
    )?)
}
