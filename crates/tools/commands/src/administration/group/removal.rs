//! `ottla group delete-offsets` and `ottla group remove-member`: remove a part of a group.

use admin::groups::{StoredOffsets, removal};
use client::Admin;
use serde_json::json;

use crate::command_error::CommandError;
use crate::input::confirmation::confirm;
use crate::input::progress_loss::ProgressLossArgs;
use crate::output::OutputFormat;

/// Delete the offsets of a group in a topic that its members no longer read
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla group delete-offsets readers --topic orders
  ottla group delete-offsets workers --topic jobs --yes

A member that reads the topic later begins where its auto.offset.reset says. A share group must have no members.")]
pub struct GroupDeleteOffsetsArgs {
    /// Group whose offsets are deleted
    group: String,
    /// Topic in which the offsets are deleted
    #[arg(long, value_name = "TOPIC")]
    topic: String,
    /// Delete without confirmation; implied if stdin is not a terminal
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    progress_loss: ProgressLossArgs,
}

/// Remove a static member that has stopped, so that the others get its partitions before its session ends
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla group remove-member readers --instance-id reader-3

`ottla group describe` shows the instance ids. A member that is still running joins again.")]
pub struct GroupRemoveMemberArgs {
    /// Group from which the member is removed
    group: String,
    /// The member's group.instance.id
    #[arg(long, value_name = "ID")]
    instance_id: String,
}

/// Deletes the offsets of the group in the topic.
pub async fn delete_offsets(
    args: &GroupDeleteOffsetsArgs,
    admin: &Admin,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let GroupDeleteOffsetsArgs { group, topic, yes, progress_loss } = args;
    progress_loss.check(group)?;
    let stored = StoredOffsets::read(group, None, admin).await?;
    let partitions = removal::deletable_offsets(&stored, topic)?.len();
    let offsets = format!("the offsets of group `{group}` in topic `{topic}`");
    confirm(*yes, &format!("delete {offsets}?"), "nothing was deleted")?;
    removal::delete_offsets(&stored, topic, admin).await?;
    let result = json!({"group": group, "topic": topic, "partitions": partitions, "deleted": true});
    Ok(output.line(&format!("deleted {offsets}"), &result)?)
}

/// Removes the static member from the group.
pub async fn remove_member(
    args: &GroupRemoveMemberArgs,
    admin: &Admin,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let GroupRemoveMemberArgs { group, instance_id } = args;
    let member = removal::static_member(group, instance_id, admin).await?;
    removal::remove_static_member(group, instance_id, admin).await?;
    let result = json!({"group": group, "instance": instance_id, "member": member.member_id, "removed": true});
    Ok(output.line(&format!("removed `{instance_id}` from group `{group}`"), &result)?)
}
