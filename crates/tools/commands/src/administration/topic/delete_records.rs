//! `ottla topic delete-records`: deletes the oldest records of a partition.

use admin::topics::deletion::parse_before;
use admin::topics::internal::InternalTopicChange;
use admin::topics::registry_topic::SchemaLoss;
use client::{Admin, DeleteBefore, ErrorCode, PartitionIndex, TopicPartition};
use serde_json::json;

use crate::command_error::CommandError;
use crate::input::confirmation::confirm;
use crate::input::schema_loss::SchemaLossArgs;
use crate::output::OutputFormat;

/// Delete the oldest records of a partition permanently
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla topic delete-records orders --partition 0 --before 1000
  ottla topic delete-records orders --partition 0 --before end --yes")]
pub struct DeleteRecordsArgs {
    /// Topic of the partition
    name: String,
    /// Number of the partition
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(i32).range(0..))]
    partition: i32,
    /// First offset to keep, or `end` to delete all present records
    #[arg(long, value_name = "OFFSET", value_parser = parse_before)]
    before: DeleteBefore,
    /// Delete without confirmation; implied if stdin is not a terminal
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    schemas: SchemaLossArgs,
}

/// Deletes the records below the given offset, after a question to the user, and prints the first offset that is left.
pub async fn run(args: &DeleteRecordsArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let partition = TopicPartition { topic: args.name.clone(), partition: PartitionIndex(args.partition) };
    let which = match args.before {
        DeleteBefore::Offset(offset) => format!("all records below offset {offset}"),
        DeleteBefore::End => "all records".to_owned(),
    };
    InternalTopicChange::DeletedRecords.refuse(&args.name).map_err(CommandError::failed)?;
    args.schemas.check(Some(SchemaLoss::DeletedRecords), &[&args.name], admin).await?;
    confirm(args.yes, &format!("delete {which} of {partition}?"), "nothing was deleted")?;
    let start = admin.delete_records(&partition, args.before).await.map_err(|error| match error.code() {
        Some(ErrorCode::POLICY_VIOLATION) => CommandError::failed(format!(
            "`{}` is only compacted, or is a mirror (POLICY_VIOLATION): use `ottla topic delete-key`, or set \
             cleanup.policy=compact,delete first; delete the records of a mirror at its source",
            args.name
        )),
        _ => error.into(),
    })?;
    let result = json!({"name": args.name, "partition": args.partition, "earliest": start.0});
    Ok(output.line(&format!("the first offset of {partition} is now {start}"), &result)?)
}
