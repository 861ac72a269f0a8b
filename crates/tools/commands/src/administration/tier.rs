//! `ottla tier`: the state of tiered topics, and the two ways out of the store.

mod attach;
mod download;
pub(super) mod status;

use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::output::OutputFormat;

/// Show tiered topics, make them local again, or attach them from the store
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Examples:
  ottla topic create clicks --config remote.storage.enable=true --config local.retention.ms=3600000
  ottla tier status")]
pub enum TierCommand {
    Status(status::TierStatusArgs),
    Download(download::TierDownloadArgs),
    List(attach::TierListArgs),
    Attach(attach::TierAttachArgs),
}

pub async fn run(command: TierCommand, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    let admin = connect.client().await?.admin();
    match command {
        TierCommand::Status(args) => status::run(&args, &admin, output).await,
        TierCommand::Download(args) => download::run(&args, &admin, output).await,
        TierCommand::List(_) => attach::list(&admin, output).await,
        TierCommand::Attach(args) => attach::run(args, &admin, output).await,
    }
}
