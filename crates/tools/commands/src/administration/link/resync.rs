//! `ottla link resync`: keeps topics under other names, so that a link copies them from scratch.

use std::collections::{BTreeSet, HashMap};

use admin::links::problems::listed;
use client::links::{DIVERGED_SUFFIX, LinkState, LinkStatus, stop_kind};
use client::{Admin, OffsetSpec, Topic, TopicCopy, TopicPartition};
use serde_json::json;

use super::requests::Link;
use crate::command_error::CommandError;
use crate::input::confirmation::confirm;
use crate::output::OutputFormat;

/// The configs of a kept topic, which may have the only copy of its records.
const KEEP_ALL: [(&str, &str); 2] = [("retention.ms", "-1"), ("retention.bytes", "-1")];
/// The length of the longest name that still has room for the suffix and a number.
const NAME_BYTES_MAX: usize = 230;

/// Keep topics of this cluster as NAME.diverged, and copy them from scratch
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla link resync old orders
  # to fail back, after creating a link in the other direction
  ottla link resync old --all")]
pub struct LinkResyncArgs {
    /// Name of the link
    name: String,
    /// Stopped mirrors, or ordinary topics whose names the link needs
    #[arg(value_name = "TOPIC", required_unless_present = "all", conflicts_with = "all")]
    topics: Vec<String>,
    /// Resync all such topics
    #[arg(long)]
    all: bool,
    /// Resync without confirmation; implied if stdin is not a terminal
    #[arg(short, long)]
    yes: bool,
}

/// Forks and deletes each topic. The link then finds the name free.
pub async fn run(args: &LinkResyncArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let link = Link::new(admin, &args.name)?;
    let status = link
        .soon(|of| of.link.state != LinkState::Running || of.report.has_listed_topics && of.report.problem.is_none())
        .await?;
    if status.link.state != LinkState::Running || !status.report.has_listed_topics || status.report.problem.is_some() {
        return Err(CommandError::failed(format!(
            "link `{0}` copies nothing now; `ottla link status {0}` shows why",
            link.name
        )));
    }
    let topics: HashMap<_, _> =
        admin.list_topics().await?.into_iter().map(|topic| (topic.name.clone(), topic)).collect();
    let mut chosen = candidates(&status, &admin.describe_links(None).await?);
    chosen.retain(|name| topics.contains_key(*name) && (args.all || args.topics.iter().any(|named| named == name)));
    if let Some(other) = args.topics.iter().find(|name| !chosen.contains(name.as_str())) {
        let reason = "is neither a stopped mirror of a topic that the source has, nor in the way of a mirror";
        return Err(CommandError::failed(format!("`{other}` {reason}")));
    }
    if chosen.is_empty() {
        return Ok(output.line("no topic needs a resync", &json!({ "link": link.name, "topic": null }))?);
    }
    let question = format!("replace {} by new, read-only mirrors?", listed(&Vec::from_iter(&chosen)));
    confirm(args.yes, &question, "nothing was changed")?;
    for name in &chosen {
        let stem = format!("{}{DIVERGED_SUFFIX}", &name[..name.len().min(NAME_BYTES_MAX)]);
        let mut names = std::iter::once(stem.clone()).chain((2..).map(|number| format!("{stem}{number}")));
        let kept = names.find(|name| !topics.contains_key(name)).expect("a cluster lacks some name");
        set_aside(admin, &topics[*name], &kept).await?;
        output.line(
            &format!("kept `{name}` as `{kept}`"),
            &json!({ "link": link.name, "topic": name, "kept_as": kept }),
        )?;
    }
    let lacking = |status: &LinkStatus| {
        let mirrors = status.mirrors.iter().map(|one| &one.mirror);
        let new: BTreeSet<&str> = mirrors
            .filter(|one| topics.get(&*one.name).is_some_and(|old| old.id != one.topic_id))
            .map(|one| &*one.name)
            .collect();
        chosen.iter().copied().filter(|name| !new.contains(name)).collect::<Vec<_>>()
    };
    match &lacking(&link.soon(|status| lacking(status).is_empty()).await?)[..] {
        [] => Ok(()),
        names => Err(CommandError::failed(format!(
            "there is no new mirror of {}; `ottla link status` shows why",
            listed(names)
        ))),
    }
}

/// Returns the topics that the link would copy if their names were free. `all` has the status of all links.
fn candidates<'s>(status: &'s LinkStatus, all: &[LinkStatus]) -> BTreeSet<&'s str> {
    let live = all.iter().filter(|other| !other.link.state.has_ended());
    let mirrors: BTreeSet<&str> = live.flat_map(|other| &other.mirrors).map(|one| &*one.mirror.name).collect();
    let in_the_way = status.report.skipped.iter().map(|note| &*note.topic).filter(|name| !mirrors.contains(name));
    let stopped = status
        .mirrors
        .iter()
        .filter(|one| one.mirror.stop.as_ref().is_some_and(|stop| &*stop.kind != stop_kind::DELETED));
    stopped.map(|one| &*one.mirror.name).chain(in_the_way).collect()
}

/// Forks `topic` to `kept`, and deletes it unless it has grown meanwhile.
async fn set_aside(admin: &Admin, topic: &Topic, kept: &str) -> Result<(), CommandError> {
    let partitions =
        topic.partitions.iter().map(|one| TopicPartition { topic: topic.name.clone(), partition: one.index });
    let latest: Vec<_> = partitions.map(|partition| (partition, OffsetSpec::Latest)).collect();
    let ends = async || -> Result<Vec<_>, CommandError> {
        admin.list_offsets(&latest).await?.into_iter().map(|(_, found)| Ok(found?.offset)).collect()
    };
    let (before, mut copy) = (ends().await?, TopicCopy::new(kept));
    copy.configs = KEEP_ALL.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
    admin.fork_topic(&topic.name, None, &copy).await?;
    if ends().await? != before {
        let name = &topic.name;
        return Err(CommandError::failed(format!(
            "clients still write to `{name}`: stop them, delete the fork `{kept}`, and repeat"
        )));
    }
    Ok(admin.delete_topic_by_id(topic).await?)
}
