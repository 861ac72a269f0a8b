//! `ottla group delete-offsets` and `ottla group remove-member`: remove a part of a group.

use admin::groups::StoredOffsets;
use admin::groups::removal::{self, MemberChoice};
use client::{Admin, GroupMember};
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

/// Remove members that have crashed, so that neither the others nor a reset wait until their sessions end
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla group remove-member readers --instance-id reader-3
  ottla group remove-member readers --all

`ottla group describe` shows the ids. A member that is still running joins again.")]
#[command(group = clap::ArgGroup::new("which").required(true))]
pub struct GroupRemoveMemberArgs {
    /// Group from which the members are removed
    group: String,
    /// Remove the member with this group.instance.id
    #[arg(long, value_name = "ID", group = "which")]
    instance_id: Option<String>,
    /// Remove the member with this member id
    #[arg(long, value_name = "ID", group = "which")]
    member_id: Option<String>,
    /// Remove all members
    #[arg(long, group = "which")]
    all: bool,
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

/// Removes the chosen members from the group.
pub async fn remove_member(
    args: &GroupRemoveMemberArgs,
    admin: &Admin,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let GroupRemoveMemberArgs { group, instance_id, member_id, .. } = args;
    let one = instance_id.as_deref().map(MemberChoice::Instance).or(member_id.as_deref().map(MemberChoice::Member));
    let members = removal::members(group, one.unwrap_or(MemberChoice::All), admin).await?;
    removal::remove_members(group, &members, admin).await?;
    for GroupMember { instance_id, member_id, .. } in &members {
        let result = json!({"group": group, "instance": instance_id, "member": member_id, "removed": true});
        output
            .line(&format!("removed `{}` from group `{group}`", instance_id.as_ref().unwrap_or(member_id)), &result)?;
    }
    if members.is_empty() && !output.json {
        output.line(&format!("group `{group}` has no members"), &json!(null))?;
    }
    Ok(())
}
