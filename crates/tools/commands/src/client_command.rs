//! The list of all commands of this crate.

use std::pin::Pin;

use crate::administration::cluster::recover_quorum::RecoverQuorum;
use crate::administration::{
    acl, apply, clients, cluster, config, events, export, group, link, quota, schema, tier, top, topic, txn, user,
};
use crate::backup_and_restore::{backup_command, restore_command};
use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::output::OutputFormat;
use crate::profile;
use crate::records::{consume, produce};

/// A command that is a client of a cluster.
#[derive(clap::Subcommand)]
pub enum ClientCommand {
    #[command(subcommand)]
    Topic(topic::TopicCommand),
    Produce(produce::ProduceArgs),
    Consume(consume::ConsumeArgs),
    #[command(subcommand)]
    Group(group::GroupCommand),
    #[command(subcommand)]
    Schema(schema::SchemaCommand),
    #[command(subcommand)]
    Txn(txn::TxnCommand),
    #[command(subcommand)]
    Tier(tier::TierCommand),
    Cluster(cluster::ClusterArgs),
    Events(events::EventsArgs),
    Clients(clients::ClientsArgs),
    Top(top::TopArgs),
    #[command(subcommand)]
    Config(config::ConfigCommand),
    #[command(subcommand)]
    Acl(acl::AclCommand),
    #[command(subcommand)]
    Quota(quota::QuotaCommand),
    #[command(subcommand)]
    User(user::UserCommand),
    Apply(apply::ApplyArgs),
    Export(export::ExportArgs),
    #[command(subcommand)]
    Profile(profile::ProfileCommand),
    Backup(backup_command::BackupArgs),
    Restore(restore_command::RestoreArgs),
    #[command(subcommand)]
    Link(link::LinkCommand),
}

impl ClientCommand {
    /// Runs the command. The future is boxed so that its code is compiled here, and not again with each change of the
    /// node.
    pub fn run(
        self,
        connect: &ConnectionArgs,
        output: OutputFormat,
        recover: RecoverQuorum,
    ) -> Pin<Box<dyn Future<Output = Result<(), CommandError>> + '_>> {
        Box::pin(async move {
            match self {
                ClientCommand::Topic(command) => topic::run(command, connect, output).await,
                ClientCommand::Produce(args) => produce::run(args, connect, output).await,
                ClientCommand::Consume(args) => consume::run(args, connect, output).await,
                ClientCommand::Group(command) => group::run(command, connect, output).await,
                ClientCommand::Schema(command) => schema::run(command, connect, output).await,
                ClientCommand::Txn(command) => txn::run(command, connect, output).await,
                ClientCommand::Tier(command) => tier::run(command, connect, output).await,
                ClientCommand::Cluster(args) => cluster::run(args, connect, output, recover).await,
                ClientCommand::Events(args) => events::run(args, connect, output).await,
                ClientCommand::Clients(args) => clients::run(args, connect, output).await,
                ClientCommand::Top(args) => top::run(args, connect, output).await,
                ClientCommand::Config(command) => config::run(command, connect, output).await,
                ClientCommand::Acl(command) => acl::run(command, connect, output).await,
                ClientCommand::Quota(command) => quota::run(command, connect, output).await,
                ClientCommand::User(command) => user::run(command, connect, output).await,
                ClientCommand::Apply(args) => apply::run(args, connect, output).await,
                ClientCommand::Export(args) => export::run(args, connect, output).await,
                ClientCommand::Profile(command) => profile::run(command, connect, output),
                ClientCommand::Backup(args) => backup_command::run(args, connect, output).await,
                ClientCommand::Restore(args) => restore_command::run(args, connect, output).await,
                ClientCommand::Link(command) => link::run(command, connect, output).await,
            }
        })
    }
}
