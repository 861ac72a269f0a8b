//! The list of all commands of this crate.

use std::pin::Pin;

use crate::administration::cluster::recover_quorum::RecoverQuorum;
use crate::administration::{
    acl, apply, clients, cluster, config, erase, events, export, group, link, quota, schema, tier, top, topic, txn,
    user,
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
    Erase(erase::EraseArgs),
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
        match self {
            ClientCommand::Topic(command) => Box::pin(topic::run(command, connect, output)),
            ClientCommand::Produce(args) => Box::pin(produce::run(args, connect, output)),
            ClientCommand::Consume(args) => Box::pin(consume::run(args, connect, output)),
            ClientCommand::Erase(args) => Box::pin(erase::run(args, connect, output)),
            ClientCommand::Group(command) => Box::pin(group::run(command, connect, output)),
            ClientCommand::Schema(command) => Box::pin(schema::run(command, connect, output)),
            ClientCommand::Txn(command) => Box::pin(txn::run(command, connect, output)),
            ClientCommand::Tier(command) => Box::pin(tier::run(command, connect, output)),
            ClientCommand::Cluster(args) => Box::pin(cluster::run(args, connect, output, recover)),
            ClientCommand::Events(args) => Box::pin(events::run(args, connect, output)),
            ClientCommand::Clients(args) => Box::pin(clients::run(args, connect, output)),
            ClientCommand::Top(args) => Box::pin(top::run(args, connect, output)),
            ClientCommand::Config(command) => Box::pin(config::run(command, connect, output)),
            ClientCommand::Acl(command) => Box::pin(acl::run(command, connect, output)),
            ClientCommand::Quota(command) => Box::pin(quota::run(command, connect, output)),
            ClientCommand::User(command) => Box::pin(user::run(command, connect, output)),
            ClientCommand::Apply(args) => Box::pin(apply::run(args, connect, output)),
            ClientCommand::Export(args) => Box::pin(export::run(args, connect, output)),
            ClientCommand::Profile(command) => Box::pin(async move { profile::run(command, connect, output) }),
            ClientCommand::Backup(args) => Box::pin(backup_command::run(args, connect, output)),
            ClientCommand::Restore(args) => Box::pin(restore_command::run(args, connect, output)),
            ClientCommand::Link(command) => Box::pin(link::run(command, connect, output)),
        }
    }
}
