//! `ottla topic delete`: deletes topics, and `ottla topic list --deleted`: lists those that can be undeleted.

use std::collections::BTreeSet;
use std::io::{self, Write};

use admin::formatting::{plural, time};
use admin::topics::deletion::{kept_topics, undelete_notice};
use admin::topics::internal::InternalTopicChange;
use admin::topics::registry_topic::SchemaLoss;
use admin::topics::tiering_survey::TieringSurvey;
use client::{Admin, Client, DeletedTopic, ErrorCode, Operation, PartitionIndex, Refusal, TopicId};
use serde_json::json;

use crate::administration::rollback_guards::check_deletion;
use crate::command_error::CommandError;
use crate::input::confirmation::confirm;
use crate::input::schema_loss::SchemaLossArgs;
use crate::output::{OutputFormat, table};

/// Delete topics with all their records
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla topic delete greetings
  ottla topic delete greetings orders --yes
  ottla topic delete personal-data --now

An Ottla cluster keeps a deleted topic for a day, or for file.delete.delay.ms if that is set, \
unless a disk runs low on space. Until then `ottla topic undelete` brings it back.")]
pub struct TopicDeleteArgs {
    /// Topics to delete
    #[arg(required = true)]
    names: Vec<String>,
    /// Keep nothing for an undelete or in quarantine; if no topic has the name, discard all deleted topics that had it
    #[arg(long)]
    now: bool,
    /// Delete without confirmation; implied if stdin is not a terminal
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    schemas: SchemaLossArgs,
}

/// Deletes the topics after a question to the user, and prints for each one whether it can be undeleted.
pub async fn run(args: &TopicDeleteArgs, client: &Client, output: OutputFormat) -> Result<(), CommandError> {
    for name in &args.names {
        InternalTopicChange::Deletion.refuse(name).map_err(CommandError::failed)?;
    }

    let admin = &client.admin();
    if !args.now {
        check_deletion(&args.names, client).await?;
    }
    let mut names: Vec<&str> = args.names.iter().map(String::as_str).collect();
    args.schemas.check(Some(SchemaLoss::Deletion), &names, admin).await?;
    let (mut unauthorized, mut deleted_before) = (Vec::new(), Vec::new());
    // The cluster decides on each topic by itself, but one wrong name must not cost the other topics.
    if names.len() > 1 || args.now {
        let kept = if args.now { kept_topics(admin, None).await?.unwrap_or_default() } else { Vec::new() };
        let mut failures = Vec::new();
        for (name, topic) in admin.describe_topics(&names).await? {
            let is_missing = |refusal: &Refusal| refusal.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
            match topic {
                Err(refusal) if is_missing(&refusal) && kept.iter().any(|kept| kept.name == name) => {
                    deleted_before.extend(kept.iter().filter(|kept| kept.name == name).cloned());
                    names.retain(|other| *other != name);
                }
                topic => failures.extend(topic.err().map(CommandError::from)),
            }
        }
        CommandError::of_all(failures)?;
    }
    if args.names.len() > 1 && !names.is_empty() {
        unauthorized = admin.unauthorized_topics(&names, Operation::Delete).await?;
    }
    let (count, all) = (plural(args.names.len() as u64, "topic"), args.names.join(", "));
    let finally = if args.now { " permanently" } else { "" };
    confirm(args.yes, &format!("delete {count} and all records{finally} ({all})?"), "nothing was deleted")?;
    // Only the attempt shows whether an ACL for the whole cluster allows what those of a topic don't.
    let (doubtful, allowed): (Vec<&str>, _) =
        names.iter().partition(|name| unauthorized.iter().any(|one| one == *name));
    // The doubtful topics go first, so that a denial ends the command before the others are deleted.
    for names in [doubtful, allowed].iter().filter(|names| !names.is_empty()) {
        delete_all(names, args, admin, output).await?;
    }
    for topic in &deleted_before {
        discard(topic, admin, output).await?;
    }
    Ok(())
}

/// Makes the deletion of a kept topic final, and prints that.
pub async fn discard(topic: &DeletedTopic, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    admin.discard_deleted_topic(topic.id).await?;
    let text = format!("discarded topic `{}`, which was deleted at {}", topic.name, time(topic.deleted));
    Ok(output.line(&text, &result(&topic.name, topic.id, None))?)
}

async fn delete_all(
    names: &[&str],
    args: &TopicDeleteArgs,
    admin: &Admin,
    output: OutputFormat,
) -> Result<(), CommandError> {
    // A broker that hangs must not delay the deletion.
    let survey = tokio::time::timeout(std::time::Duration::from_secs(2), TieringSurvey::take(admin, None));
    let tiered = if args.now { survey.await.ok().and_then(Result::ok) } else { None }.unwrap_or_default().topics;
    let outcomes = admin.delete_and_identify_topics(names).await?;
    let ids: BTreeSet<TopicId> = outcomes.iter().filter_map(|(_, outcome)| outcome.as_ref().ok().copied()).collect();
    let kept =
        if ids.is_empty() { Ok(Vec::new()) } else { kept_topics(admin, None).await.map(Option::unwrap_or_default) };
    let promised = kept.iter().flatten().filter(|kept| !args.now && ids.contains(&kept.id));
    let incomplete = IncompletePartitions::find(admin, promised.map(|kept| kept.id).collect()).await;
    let mut failed = Vec::new();
    for (name, outcome) in outcomes {
        let id = match outcome {
            Ok(id) => id,
            Err(refusal) => {
                failed.push(refusal.into());
                continue;
            }
        };
        let is_namesake = |kept: &DeletedTopic| kept.name == name && kept.id != id;
        if args.now && kept.as_ref().is_ok_and(|kept| kept.iter().any(is_namesake)) {
            let hint = "the same command discards it";
            writeln!(io::stderr(), "warning: an earlier topic `{name}` is still kept for an undelete; {hint}")?;
        }
        let deleted = format!("deleted topic `{name}`");
        match kept.as_ref().map(|kept| kept.iter().find(|kept| kept.id == id)) {
            Ok(None) => output.line(&deleted, &result(&name, id, None))?,
            _ if args.now => match admin.discard_deleted_topic(id).await {
                Ok(()) => output.line(&deleted, &result(&name, id, None))?,
                Err(error) => failed.push(CommandError::failed(format!("{deleted}, but it may be kept: {error}"))),
            },
            Ok(Some(kept)) => {
                let (incomplete, mut result) = (incomplete.of(id), result(&name, id, Some(kept)));
                result["incomplete_partitions"] = json!(incomplete);
                let undelete_notice =
                    undelete_notice(kept, incomplete.len(), &format!("`ottla topic undelete {name}`"));
                output.line(&format!("{deleted}; {undelete_notice}"), &result)?;
            }
            Err(error) => {
                let text = format!("{deleted}; whether it can be undeleted is unknown: {error}");
                output.line(&text, &json!({"name": name, "id": id.to_string(), "deleted": true}))?;
            }
        }
    }
    for name in tiered.keys().filter(|name| names.contains(&name.as_str()) && failed.is_empty()) {
        let hint = "`ottla tier status` names it until then";
        writeln!(
            io::stderr(),
            "note: the records of `{name}` in tiered storage are removed in the background; {hint}"
        )?;
    }
    CommandError::of_all(failed)
}

/// The partitions of deleted topics whose logs the brokers don't keep, each with the id of its topic.
struct IncompletePartitions(BTreeSet<(TopicId, PartitionIndex)>);

impl IncompletePartitions {
    /// Asks the brokers for their logs of the deleted topics `ids`. After a failure no partition counts as incomplete.
    async fn find(admin: &Admin, ids: Vec<TopicId>) -> IncompletePartitions {
        IncompletePartitions(admin.find_incomplete_partitions(&ids).await.unwrap_or_default())
    }

    /// Returns the numbers of the incomplete partitions of the topic `id`.
    fn of(&self, id: TopicId) -> Vec<i32> {
        self.0.range((id, PartitionIndex(0))..=(id, PartitionIndex(i32::MAX))).map(|(_, index)| index.0).collect()
    }
}

fn result(name: &str, id: TopicId, kept: Option<&DeletedTopic>) -> serde_json::Value {
    json!({"name": name, "id": id.to_string(), "deleted": true, "kept_until": kept.map(|kept| kept.expires.0)})
}

/// Prints the deleted topics that the cluster keeps, with their expiry and the partitions whose logs are gone.
pub async fn list(admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let topics = admin.list_deleted_topics(None).await?;
    let incomplete = IncompletePartitions::find(admin, topics.iter().map(|topic| topic.id).collect()).await;
    if output.json {
        for DeletedTopic { name, id, partitions, deleted, expires, .. } in &topics {
            let topic = json!({
                "name": name,
                "id": id.to_string(),
                "partitions": partitions,
                "incomplete_partitions": incomplete.of(*id),
                "deleted_at": deleted.0,
                "kept_until": expires.0,
            });
            output.line("", &topic)?;
        }
        return Ok(());
    }
    let mut table = table(&["NAME", "PARTITIONS", "INCOMPLETE", "DELETED", "KEPT UNTIL", "ID"], &[1, 2]);
    for topic in topics {
        let (partitions, id) = (topic.partitions.to_string(), topic.id.to_string());
        let incomplete = incomplete.of(topic.id).len().to_string();
        table.add_row([topic.name, partitions, incomplete, time(topic.deleted), time(topic.expires), id]);
    }
    Ok(output.table(&table)?)
}
