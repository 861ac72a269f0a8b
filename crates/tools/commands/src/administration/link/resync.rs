//! `ottla link resync`: keeps topics under other names, so that a link copies them from scratch.

use std::collections::{BTreeSet, HashMap};

use admin::links::problems::listed;
use backup::cut::configs::CopiedConfigs;
use backup::cut::log_offsets;
use client::links::{DIVERGED_SUFFIX, LinkState, LinkStatus, NAME_TAKEN, follows_source, stop_kind};
use client::{Admin, ConfigResource, Isolation, Offset, OffsetSpec, Topic, TopicCopy};
use serde_json::json;

use super::requests::Link;
use crate::command_error::CommandError;
use crate::input::confirmation::confirm_explicitly;
use crate::output::OutputFormat;

/// The configs of a kept topic, which may have the only copy of its records.
const KEEP_ALL: [(&str, &str); 2] = [("retention.ms", "-1"), ("retention.bytes", "-1")];
/// The length of the longest name that still has room for the suffix and a number.
const NAME_BYTES_MAX: usize = 230;

/// Keep topics of this cluster as NAME.diverged, and copy them from scratch
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla link resync old orders --yes
  # to fail back, after creating a link in the other direction
  ottla link resync old --all --yes")]
pub struct LinkResyncArgs {
    /// Name of the link
    name: String,
    /// Stopped mirrors, or ordinary topics whose names the link needs
    #[arg(value_name = "TOPIC", required_unless_present = "all", conflicts_with = "all")]
    topics: Vec<String>,
    /// Resync all such topics
    #[arg(long)]
    all: bool,
    /// Also replace the schema registry's topic; ids in this cluster's own records may then mean other schemas
    #[arg(long)]
    replace_schemas: bool,
    /// Resync without confirmation; needed if stdin is not a terminal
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
    let mut chosen = candidates(&status);
    chosen.retain(|name| args.all || args.topics.iter().any(|named| named == name));
    if let Some(hidden) = chosen.iter().find(|name| !topics.contains_key(**name)) {
        // Fails if the topic is only hidden from this user. Otherwise it is gone, and the link needs no help.
        let described = admin.describe_topics(&[hidden]).await?.into_iter().filter_map(|(_, topic)| topic.err());
        let denied = described.filter(|refusal| refusal.code == client::ErrorCode::TOPIC_AUTHORIZATION_FAILED);
        CommandError::of_all(denied.map(CommandError::failed))?;
    }
    chosen.retain(|name| topics.contains_key(*name));
    if let Some(other) = args.topics.iter().find(|name| !chosen.contains(name.as_str())) {
        let reason = "is neither a stopped mirror of a topic that the source has, nor free to be replaced";
        return Err(CommandError::failed(format!("`{other}` {reason}")));
    }
    if chosen.is_empty() {
        if let Some(note) = status.report.skipped.first() {
            return Err(CommandError::failed(format!("a resync can't help `{}`: {}", note.topic, note.text)));
        }
        return Ok(output.line("no topic needs a resync", &json!({ "link": link.name, "topic": null }))?);
    }
    if chosen.contains(&*status.schema_topic) && !args.replace_schemas {
        return Err(CommandError::failed(format!(
            "`{}` has this cluster's schemas, whose ids may mean others at the source: `ottla link alter {} \
             --schemas=false` keeps them; to fail back, add --replace-schemas",
            status.schema_topic, link.name
        )));
    }
    for name in &chosen {
        stable_ends(admin, &topics[*name]).await?;
    }
    let question = format!("replace {} by new, read-only mirrors?", listed(&Vec::from_iter(&chosen)));
    confirm_explicitly(args.yes, &question, "nothing was changed")?;
    let mut replaced = Vec::new();
    for name in &chosen {
        let stem = format!("{}{DIVERGED_SUFFIX}", &name[..name.len().min(NAME_BYTES_MAX)]);
        let mut names = std::iter::once(stem.clone()).chain((2..).map(|number| format!("{stem}{number}")));
        let kept = names.find(|name| !topics.contains_key(name)).expect("a cluster lacks some name");
        let configs = CopiedConfigs::of(admin.describe_configs(&ConfigResource::Topic((*name).to_owned())).await?);
        set_aside(admin, &topics[*name], &kept).await?;
        output.line(
            &format!("kept `{name}` as `{kept}`"),
            &json!({ "link": link.name, "topic": name, "kept_as": kept }),
        )?;
        replaced.push((&topics[*name], configs));
    }
    finish(admin, link, &replaced).await
}

/// Waits for the new mirrors, and gives them the configs of this cluster that the `replaced` topics had.
async fn finish(admin: &Admin, link: Link<'_>, replaced: &[(&Topic, CopiedConfigs)]) -> Result<(), CommandError> {
    let lacking = |status: &LinkStatus| {
        let ids: HashMap<&str, _> = status.mirrors.iter().map(|one| (&*one.mirror.name, one.mirror.topic_id)).collect();
        let old = replaced.iter().filter(|(old, _)| ids.get(&*old.name).is_none_or(|id| *id == old.id));
        old.map(|(old, _)| &*old.name).collect::<BTreeSet<_>>()
    };
    let (lacking, mut failures) = (lacking(&link.soon(|status| lacking(status).is_empty()).await?), Vec::new());
    for (old, CopiedConfigs { configs, .. }) in replaced.iter().filter(|(old, _)| !lacking.contains(&*old.name)) {
        let local = configs.iter().filter(|(key, _)| !follows_source(key));
        let changes: Vec<_> = local.map(|(key, value)| (key.clone(), Some(value.clone()))).collect();
        if !changes.is_empty() {
            failures.extend(
                admin
                    .alter_configs(&ConfigResource::Topic(old.name.clone()), &changes)
                    .await
                    .err()
                    .map(CommandError::from),
            );
        }
    }
    if !lacking.is_empty() {
        let names = listed(&Vec::from_iter(lacking));
        failures
            .push(CommandError::failed(format!("there is no new mirror of {names}; `ottla link status` shows why")));
    }
    CommandError::of_all(failures)
}

/// Returns the topics that the link would copy if their names were free.
fn candidates(status: &LinkStatus) -> BTreeSet<&str> {
    let in_the_way = status.report.skipped.iter().filter(|note| &*note.text == NAME_TAKEN).map(|note| &*note.topic);
    let stopped = status
        .mirrors
        .iter()
        .filter(|one| one.mirror.stop.as_ref().is_some_and(|stop| &*stop.kind != stop_kind::DELETED));
    stopped.map(|one| &*one.mirror.name).chain(in_the_way).collect()
}

/// Forks `topic` to `kept`, and deletes it unless it has grown meanwhile.
async fn set_aside(admin: &Admin, topic: &Topic, kept: &str) -> Result<(), CommandError> {
    let (before, mut copy) = (stable_ends(admin, topic).await?, TopicCopy::new(kept));
    copy.configs = KEEP_ALL.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
    admin.fork_topic(&topic.name, None, &copy).await?;
    if ends(admin, topic, Isolation::ReadUncommitted).await? != before {
        admin.delete_topics(&[kept]).await?.into_iter().try_for_each(|(_, deleted)| deleted)?;
        return Err(CommandError::failed(format!("clients still write to `{}`: stop them, and repeat", topic.name)));
    }
    Ok(admin.delete_topic_by_id(topic).await?)
}

/// Returns the ends of `topic`. Fails during a transaction, because a fork would lack all records from its start on.
async fn stable_ends(admin: &Admin, topic: &Topic) -> Result<Vec<Offset>, CommandError> {
    let written = ends(admin, topic, Isolation::ReadUncommitted).await?;
    if ends(admin, topic, Isolation::ReadCommitted).await? != written {
        return Err(CommandError::failed(format!(
            "clients still write to `{}`, or have left a transaction open: stop them, or run `ottla txn abort`",
            topic.name
        )));
    }
    Ok(written)
}

async fn ends(admin: &Admin, topic: &Topic, isolation: Isolation) -> Result<Vec<Offset>, CommandError> {
    Ok(log_offsets::list(admin, std::slice::from_ref(topic), OffsetSpec::Latest, isolation).await?[&topic.id]
        .clone()?)
}
