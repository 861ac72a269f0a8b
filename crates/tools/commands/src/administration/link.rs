//! `ottla link`: copies topics of another cluster at the same offsets, and switches over to the copies.

mod losses;
mod requests;
mod resync;
mod settings;
mod status;
mod switch;

use admin::links::problems::listed;
use admin::links::summary::uncopied_offsets;
use client::links::{LinkAlteration, action};
use serde_json::json;

use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::output::OutputFormat;
use requests::Link;

/// Copy topics of another cluster continuously, at the same offsets
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Examples:
  ottla link create old --source old --topics 'orders.*'
  ottla link status old
  # planned: loses nothing
  ottla link promote old
  # the source is gone
  ottla link failover old --yes")]
pub enum LinkCommand {
    /// Create a link, which makes read-only mirrors of the source's topics
    #[command(mut_arg("topics", |topics| topics.required(true)), after_help = "\
Examples:
  # the brokers read old.properties or old.json in /etc/ottla/links (ottla.link.profiles.dir)
  ottla link create old --topics 'orders.*'
  ottla link create standby --source old --topics '.*' --exclude 'orders.*' --rate 50000000")]
    Create(settings::LinkSettingsArgs),
    /// Change the settings of a link; existing mirrors stay
    #[command(after_help = "\
Examples:
  ottla link alter old --rate 0
  ottla link alter old --topics 'orders.*' --topics payments")]
    Alter(settings::LinkSettingsArgs),
    /// List the links with their lag
    #[command(after_help = "Examples:\n  ottla link list")]
    List,
    /// Show the mirrors of a link, their lag, and what is wrong
    #[command(after_help = "Examples:\n  ottla link status old")]
    Status(LinkNameArgs),
    Wait(switch::LinkWaitArgs),
    /// Stop copying until `ottla link resume`
    #[command(after_help = "Examples:\n  ottla link pause old")]
    Pause(LinkNameArgs),
    Resume(LinkResumeArgs),
    Acknowledge(LinkAcknowledgeArgs),
    Resync(resync::LinkResyncArgs),
    Promote(switch::LinkPromoteArgs),
    Failover(switch::LinkFailoverArgs),
    /// Delete a link that has no mirrors left; its former mirrors and its ACLs stay
    #[command(after_help = "Examples:\n  ottla link delete old")]
    Delete(LinkNameArgs),
}

/// The arguments of a command that only names a link.
#[derive(Debug, clap::Args)]
pub struct LinkNameArgs {
    /// Name of the link
    name: String,
}

/// Continue a paused link, and let stopped mirrors try again
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  ottla link resume old\n  ottla link resume old orders --accept-gap")]
pub struct LinkResumeArgs {
    /// Name of the link
    name: String,
    /// Stopped mirrors; by default all that are not acknowledged
    #[arg(value_name = "TOPIC")]
    topics: Vec<String>,
    /// Continue without the records and tombstones that the source has deleted before their copy. After expired
    /// records, the mirror deletes its older ones, and starts where the source does
    #[arg(long)]
    accept_gap: bool,
}

/// Keep the mirrors of topics that the source has deleted, read-only, and no longer report them as a problem
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  ottla link acknowledge old scratch")]
pub struct LinkAcknowledgeArgs {
    /// Name of the link
    name: String,
    /// Mirrors that have stopped as `deleted`
    #[arg(value_name = "TOPIC", required = true)]
    topics: Vec<String>,
}

/// Runs one of the commands for links.
pub async fn run(command: LinkCommand, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    if let (LinkCommand::Create(args), Some(profile)) = (&command, connect.typed_profile()) {
        args.check_profile(profile)?;
    }
    let admin = &connect.client().await?.admin();
    match &command {
        LinkCommand::Create(args) => settings::create(args, admin, output).await,
        LinkCommand::Alter(args) => settings::alter(args, admin, output).await,
        LinkCommand::List => status::list(admin, output).await,
        LinkCommand::Status(args) => status::show(&Link::new(admin, &args.name)?.status().await?, output),
        LinkCommand::Wait(args) => switch::wait(args, admin, output).await,
        LinkCommand::Pause(args) => {
            let link = Link::new(admin, &args.name)?;
            link.alter(action::PAUSE, LinkAlteration::default()).await?;
            link.soon(|_| true).await?;
            done("paused", link, output)
        }
        LinkCommand::Resume(args) => resume(args, Link::new(admin, &args.name)?, output).await,
        LinkCommand::Acknowledge(args) => {
            let (link, topics) = (Link::new(admin, &args.name)?, requests::texts(&args.topics)?);
            link.alter(action::ACKNOWLEDGE, LinkAlteration { topics, ..Default::default() }).await?;
            link.soon(|_| true).await?;
            let text = format!("acknowledged the deletion of {} at the source", listed(&args.topics));
            Ok(output.line(&text, &json!({ "link": link.name, "acknowledged": args.topics }))?)
        }
        LinkCommand::Resync(args) => resync::run(args, admin, output).await,
        LinkCommand::Promote(args) => switch::promote(args, admin, output).await,
        LinkCommand::Failover(args) => switch::fail_over(args, admin, output).await,
        LinkCommand::Delete(args) => delete(Link::new(admin, &args.name)?, output).await,
    }
}

/// Deletes the link, and prints the offsets of uncopied records, which only the link knows.
async fn delete(link: Link<'_>, output: OutputFormat) -> Result<(), CommandError> {
    let notes = uncopied_offsets(&link.status().await?);
    link.alter(action::DELETE, LinkAlteration::default()).await?;
    let mut text = format!("deleted link `{}`", link.name);
    text.extend(notes.iter().map(|note| format!("\nnote: {note}")));
    Ok(output.line(&text, &json!({ "link": link.name, "deleted": true, "notes": notes }))?)
}

/// Resumes the link, and fails if a mirror that was stopped stops again or can't reach the source.
async fn resume(args: &LinkResumeArgs, link: Link<'_>, output: OutputFormat) -> Result<(), CommandError> {
    let topics = requests::texts(&args.topics)?;
    let mirrors = link.status().await?.mirrors.into_iter().map(|one| one.mirror);
    let stopped = mirrors.filter(|one| {
        one.stop.is_some() && (topics.is_empty() && !one.is_acknowledged() || topics.contains(&one.name))
    });
    let stopped: std::collections::HashSet<_> = stopped.map(|one| one.topic_id).collect();
    let action = if args.accept_gap { action::ACCEPT_GAP } else { action::RESUME };
    link.alter(action, LinkAlteration { topics, ..Default::default() }).await?;
    let is_failing = |of: &&client::links::MirrorStatus| {
        stopped.contains(&of.mirror.topic_id)
            && (of.mirror.stop.is_some() || of.partitions.iter().any(|one| !one.is_current))
    };
    let status =
        link.soon(|status| status.mirrors.iter().filter(is_failing).all(|of| of.mirror.stop.is_some())).await?;
    CommandError::of_all(status.mirrors.iter().filter(is_failing).map(|of| {
        let again = of.mirror.stop.as_ref().map(|stop| format!("has stopped again: {}", stop.reason));
        CommandError::failed(format!(
            "the mirror `{}` {}",
            of.mirror.name,
            again.as_deref().unwrap_or("copies nothing yet")
        ))
    }))?;
    done("resumed", link, output)
}

fn done(verb: &str, link: Link<'_>, output: OutputFormat) -> Result<(), CommandError> {
    Ok(output.line(&format!("{verb} link `{}`", link.name), &json!({ "link": link.name, verb: true }))?)
}
