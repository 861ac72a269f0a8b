//! `ottla group`: lists, describes, resets and deletes groups of all types, and shows their lag and history.

mod change_failure;
mod describe;
mod event_history;
mod lag;
mod lag_columns;
mod lag_trend;
mod redrive;
mod removal;
mod reset;
mod share_lag;
mod streams_tasks;

use admin::formatting::{or_dash, plural};
use admin::groups::removal::check_deletable;
use client::{Admin, GroupListing};
use serde_json::json;

use super::coordinators::check_all_groups_listed;
use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::input::confirmation::confirm;
use crate::input::progress_loss::ProgressLossArgs;
use crate::output::{OutputFormat, table};

const EXAMPLES: &str = "\
Examples:
  ottla group list
  ottla group describe readers
  ottla group lag readers
  ottla group reset readers --all-topics --to-earliest           only shows the changes
  ottla group reset readers --all-topics --to-earliest --execute
  ottla group redrive workers --execute                          sends the dead letters of a queue back
  ottla group explain readers";

/// Show consumer groups, queues and streams groups with their members, offsets and lag, and change their offsets
#[derive(Debug, clap::Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum GroupCommand {
    List(GroupListArgs),
    Describe(describe::GroupDescribeArgs),
    Lag(lag::GroupLagArgs),
    Reset(reset::GroupResetArgs),
    Redrive(redrive::GroupRedriveArgs),
    Delete(GroupDeleteArgs),
    DeleteOffsets(removal::GroupDeleteOffsetsArgs),
    RemoveMember(removal::GroupRemoveMemberArgs),
    Explain(event_history::GroupExplainArgs),
}

/// List all groups
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla group list
  ottla group list --state Empty --state Dead
  ottla group list --type consumer --json | jq -r .group")]
pub struct GroupListArgs {
    /// Show only groups in this state, such as Stable or Empty; can be repeated
    #[arg(long, value_name = "STATE")]
    state: Vec<String>,
    /// Show only groups of this type: classic, consumer, share or streams; can be repeated
    #[arg(long = "type", value_name = "TYPE")]
    types: Vec<String>,
}

/// Delete groups without members, with all their offsets; the internal topics of a streams group stay
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla group delete readers
  ottla group delete readers writers --yes")]
pub struct GroupDeleteArgs {
    /// Groups to delete
    #[arg(required = true)]
    groups: Vec<String>,
    /// Delete without confirmation; implied if stdin is not a terminal
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    progress_loss: ProgressLossArgs,
}

/// Runs a subcommand of `ottla group`.
pub async fn run(command: GroupCommand, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    let client = connect.client().await?;
    let admin = client.admin();
    match command {
        GroupCommand::List(args) => list(&args, &admin, output).await,
        GroupCommand::Describe(args) => describe::run(&args, &admin, output).await,
        GroupCommand::Lag(args) => lag::run(&args, &admin, output).await,
        GroupCommand::Reset(args) => reset::run(&args, &admin, output).await,
        GroupCommand::Redrive(args) => redrive::run(&args, &client, output).await,
        GroupCommand::Delete(args) => delete(&args, &admin, output).await,
        GroupCommand::DeleteOffsets(args) => removal::delete_offsets(&args, &admin, output).await,
        GroupCommand::RemoveMember(args) => removal::remove_member(&args, &admin, output).await,
        GroupCommand::Explain(args) => event_history::run(&args, &admin, output).await,
    }
}

async fn list(args: &GroupListArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let states: Vec<&str> = args.state.iter().map(String::as_str).collect();
    let types: Vec<&str> = args.types.iter().map(String::as_str).collect();
    let groups = admin.list_groups(&states, &types).await?;
    if output.json {
        groups.iter().try_for_each(|group| output.line("", &listed(group)))?;
    } else {
        let mut table = table(&["GROUP", "TYPE", "PROTOCOL", "STATE"], &[]);
        for GroupListing { group_id, protocol_type, state, group_type } in groups {
            table.add_row([group_id, or_dash(&group_type), or_dash(&protocol_type), or_dash(&state)]);
        }
        output.table(&table)?;
    }
    check_all_groups_listed(admin).await
}

fn listed(group: &GroupListing) -> serde_json::Value {
    json!({
        "group": group.group_id,
        "type": group.group_type,
        "protocol": group.protocol_type,
        "state": group.state,
    })
}

async fn delete(args: &GroupDeleteArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    args.groups.iter().try_for_each(|group| args.progress_loss.check(group))?;
    let groups = args.groups.join(", ");
    let question = format!("delete {} and all offsets ({groups})?", plural(args.groups.len() as u64, "group"));
    let groups: Vec<&str> = args.groups.iter().map(String::as_str).collect();
    if groups.len() > 1
        && let Err(failure) = check_deletable(&groups, admin).await
    {
        for group in groups.iter().filter(|_| output.json) {
            output.line("", &json!({"group": group, "deleted": false}))?;
        }
        return Err(failure.into());
    }
    confirm(args.yes, &question, "nothing was deleted")?;
    let mut failed = Vec::new();
    for (group, outcome) in admin.delete_groups(&groups).await {
        if output.json || outcome.is_ok() {
            let result = json!({"group": group, "deleted": outcome.is_ok()});
            output.line(&format!("deleted group `{group}`"), &result)?;
        }
        failed.extend(outcome.err().map(CommandError::from));
    }
    CommandError::of_all(failed)
}
