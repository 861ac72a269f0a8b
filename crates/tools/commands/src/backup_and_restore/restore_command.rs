//! `ottla restore`: shows what a backup would bring into a cluster, and brings it there.

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;

use admin::datetime::parse_time;
use admin::formatting::{count, plural, size, time};
use admin::key_value::config_value;
use backup::cut::decisions::SKIPPED_SCHEMA_IDS;
use backup::{
    ItemAction, Lack, Part, PlannedItem, PlannedTopic, Progress, Restore, RestoreOptions, RestorePlan, RestoreRisk,
};
use client::UNFINISHED_RESTORE;
use host::Disk;
use record::Timestamp;
use serde_json::json;

use super::common::{part_parser, warn, with_progress_bar};
use super::warnings::{self, some_of, time_and_age};
use super::{erasures, schema_ids};
use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::input::confirmation::confirm;
use crate::input::cut_choice::CutArgs;
use crate::output::{OutputFormat, table};

/// Bring topics, group offsets, settings, quotas, users and ACLs from a backup into a cluster, with the same offsets
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla restore /backups/kafka --dry-run                       shows the plan and changes nothing
  ottla restore /backups/kafka
  ottla restore s3://backups/kafka
  ottla restore /backups/kafka --topic orders --to orders-old  one topic, beside the present one
  ottla restore /backups/kafka --config retention.ms=-1        an old backup, whose records would expire
  ottla restore /backups/kafka --until 2026-11-21T14:02:00Z    the cluster as it was before an accident

Topics that exist are refused before anything changes. The topics serve no clients until all are complete. After an
interruption, the same command continues.")]
pub struct RestoreArgs {
    /// Directory of the backup, or s3://BUCKET/PREFIX
    dir: PathBuf,
    /// Restore only this topic and its groups' offsets, as NAME or NAME@RUN from `ottla backup list`; may be repeated
    #[arg(short, long, value_name = "COPY")]
    topic: Vec<String>,
    /// Give the one restored topic this name. Groups then stay as they are
    #[arg(long, value_name = "NAME", requires = "topic")]
    to: Option<String>,
    /// Give groups their offsets also in a topic with another name
    #[arg(long, requires = "to")]
    with_offsets: bool,
    /// Parts to leave out, separated by commas
    #[arg(long, value_name = "PARTS", value_delimiter = ',', value_parser = part_parser())]
    without: Vec<Part>,
    /// Number of replicas of each partition [default: as before, at most one on each broker; a growing topic gets more]
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(i16).range(1..))]
    replication_factor: Option<i16>,
    /// Set a config of all restored topics, by Kafka's key
    #[arg(short, long, visible_alias = "set", value_name = "KEY=VALUE", value_parser = config_value)]
    config: Vec<(String, String)>,
    /// Give all restored topics this cluster's default for a config
    #[arg(long, value_name = "KEY")]
    unset: Vec<String>,
    /// Also restore records that the cluster had deleted since they were copied
    #[arg(long)]
    with_expired: bool,
    /// Restore records up to this time, with the offsets, configs, users and ACLs of the last run before it
    #[arg(long, value_name = "TIME", value_parser = parse_time, allow_hyphen_values = true)]
    until: Option<Timestamp>,
    #[command(flatten)]
    cut: CutArgs,
    /// Give groups the offsets that were read last, even if the backup lacks records that the groups have written
    #[arg(long)]
    latest_offsets: bool,
    /// Restore records although their schema ids may mean other schemas in this cluster
    #[arg(long)]
    ignore_schema_ids: bool,
    /// Leave out topics that exist, instead of refusing
    #[arg(long)]
    skip_existing: bool,
    /// Replace settings, quotas and passwords that the cluster has; without it they stay
    #[arg(long)]
    overwrite: bool,
    /// Show the plan, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Restore without confirmation; implied if stdin is not a terminal
    #[arg(short, long)]
    yes: bool,
}

impl RestoreArgs {
    fn options(&self) -> RestoreOptions {
        let set = self.config.iter().map(|(key, value)| (key.clone(), Some(value.clone())));
        RestoreOptions {
            topics: self.topic.clone(),
            new_name: self.to.clone(),
            with_offsets: self.with_offsets || self.latest_offsets,
            without: self.without.clone(),
            replication_factor: self.replication_factor,
            configs: self.unset.iter().map(|key| (key.clone(), None)).chain(set).collect(),
            with_expired: self.with_expired,
            until: self.until,
            cut: self.cut.cut,
            latest_offsets: self.latest_offsets,
            skip_existing: self.skip_existing,
            overwrite: self.overwrite,
        }
    }
}

/// Prints the plan of the restore, and carries it out after a question to the user.
pub async fn run(args: RestoreArgs, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    let client = connect.client().await?;
    let admin = client.admin();
    let restore = Restore::prepare(&admin, &Disk::real(), &args.dir, &args.options()).await?;
    let plan = restore.plan();
    let undecided = plan.topics.iter().filter_map(|topic| warnings::cut_of(plan, topic)?.check(&topic.copy.name).err());
    CommandError::of_all(undecided.map(CommandError::from))?;
    let schema_warning = check_schema_ids(&restore, args.ignore_schema_ids, connect).await?;

    print_topics(plan, output)?;
    print_items(&plan.items, output)?;
    print_notes(plan, output)?;
    erasures::print_note(&admin, plan, output).await?;
    let mut warnings = warnings::of_plan(plan);
    warnings.extend(schema_warning);
    warnings.iter().try_for_each(|warning| warn(warning, output))?;
    let (bytes, (oldest, newest)) = (plan.topics.iter().map(|topic| topic.bytes).sum::<u64>(), times(plan));
    let since = oldest.map_or_else(|| "an unknown time".to_owned(), time);
    let mut what = format!("{}, {}, as of {since}", plural(plan.topics.len() as u64, "topic"), size(bytes));
    if let Some(newest) = newest.filter(|_| oldest < newest) {
        what += &format!(" to {}", time(newest));
    }
    if !warnings.is_empty() {
        what += &format!(", with {}", plural(warnings.len() as u64, "warning"));
    }
    let fields = json!({
        "type": "summary", "topics": plan.topics.len(), "bytes": bytes, "time": newest.map(|time| time.0),
        "oldest_time": oldest.map(|time| time.0), "executed": !args.dry_run,
    });
    if args.dry_run {
        return Ok(output.line(&format!("nothing was changed; the restore would bring {what}"), &fields)?);
    }
    confirm(args.yes, &format!("restore {what}?"), "nothing was changed")?;
    let progress = Progress::default();
    with_progress_bar(restore.execute(&progress), &progress, output).await.map_err(|error| {
        let hint = "the new topics serve no clients until the restore is finished; the same command continues it";
        CommandError::from(error).with_hint(Some(hint))
    })?;
    Ok(output.line(&format!("restored {what}"), &fields)?)
}

/// Refuses records whose schema ids may mean other schemas in the cluster. With `is_waived`, returns a warning instead,
/// and reads no records.
async fn check_schema_ids(
    restore: &Restore,
    is_waived: bool,
    connect: &ConnectionArgs,
) -> Result<Option<String>, CommandError> {
    let Some(other) = &restore.plan().other_registry else { return Ok(None) };
    if is_waived {
        let topic = &other.topic;
        return Ok(Some(format!("records may be decoded with wrong schemas, because `{topic}` is not restored")));
    }

    let (_, registry) = connect.client_and_registry().await?;
    let Some(mismatch) = schema_ids::find_mismatch(restore, &registry).await? else { return Ok(None) };
    let hint = "nothing was changed. If the backup has the registry's topic, _schemas by default, restore it too \
                into a cluster without schemas; --ignore-schema-ids restores the records anyway";
    Err(CommandError::failed(mismatch).with_hint(Some(hint)))
}

/// Prints the parts of the plan that belong to no table.
fn print_notes(plan: &RestorePlan, output: OutputFormat) -> io::Result<()> {
    if let Some(rewind) = plan.rewind.as_ref().filter(|rewind| rewind.is_run_before) {
        let (run, at) = (rewind.state.run, rewind.state.time);
        let text = format!("offsets, configs, users and ACLs are those of run {run} at {}", time(at));
        output.line(&text, &json!({"type": "run", "run": run, "time": at.0}))?;
    }
    if plan.topics.iter().any(|topic| topic.skips_schema_ids) {
        let ids = count(SKIPPED_SCHEMA_IDS.unsigned_abs().into());
        let text = format!("the schema registry skips {ids} ids, which schemas may have got after the backup");
        output.line(&text, &json!({"type": "schemas", "skipped_ids": SKIPPED_SCHEMA_IDS}))?;
    }
    for topic in plan.topics.iter().filter(|topic| !topic.groups_left_alone.is_empty()) {
        let name = &topic.target.name;
        let groups: Vec<String> = topic.groups_left_alone.iter().map(|group| format!("`{group}`")).collect();
        let text = format!("groups stay as they are; --with-offsets gives {} offsets in `{name}`", some_of(&groups));
        output.line(&text, &json!({"type": "groups_left_alone", "name": name, "groups": topic.groups_left_alone}))?;
    }
    Ok(())
}

/// Returns the times of the oldest and the newest restored copy; without topics, the time of the run. An unknown time
/// is `None`, and counts as the oldest.
fn times(plan: &RestorePlan) -> (Option<Timestamp>, Option<Timestamp>) {
    let times = || plan.topics.iter().map(|topic| topic.copy.as_of());
    (times().min().unwrap_or(Some(plan.time)), times().max().unwrap_or(Some(plan.time)))
}

fn print_topics(plan: &RestorePlan, output: OutputFormat) -> io::Result<()> {
    let topics = &plan.topics;
    let head = ["TOPIC", "COPY", "PARTITIONS", "REPLICAS", "RECORDS", "SIZE", "GROUPS", "AS OF", "AGE"];
    let mut rows = table(&head, &[2, 3, 4, 5, 6, 8]);
    for topic in topics {
        let PlannedTopic { copy, target, replicas, unfinished, records, bytes, lacks, risks, .. } = topic;
        let groups: BTreeSet<&str> = copy.offsets.iter().map(|of_group| of_group.group.as_str()).collect();
        let partitions = copy.partitions.len();
        if output.json {
            let configs = target.configs.iter().filter(|(key, _)| key != UNFINISHED_RESTORE);
            let configs: serde_json::Map<_, _> = configs.map(|(key, value)| (key.clone(), json!(value))).collect();
            let expiring = risks.iter().map(|risk| match risk {
                RestoreRisk::TooOld(bytes) | RestoreRisk::TooLarge(bytes) => *bytes,
                _ => 0,
            });
            let (expiring_bytes, lacks) = (expiring.max().unwrap_or(0), Vec::from_iter(lacks.iter().map(Lack::name)));
            let fields = json!({
                "type": "topic", "name": target.name, "label": copy.label(), "partitions": partitions,
                "replication_factor": replicas, "records": records, "bytes": bytes, "configs": configs,
                "groups": groups, "continued": unfinished.is_some(), "expiring_bytes": expiring_bytes,
                "time": copy.as_of().map(|time| time.0), "lacks": lacks,
                "cut": warnings::cut_of(plan, topic).map(|cut| cut.summary()),
            });
            output.line("", &fields)?;
        }
        let label = if unfinished.is_some() { format!("{}, continued", copy.label()) } else { copy.label() };
        let (partitions, replicas, groups) = (partitions.to_string(), replicas.to_string(), groups.len().to_string());
        let (as_of, age) = time_and_age(copy.as_of());
        rows.add_row([
            target.name.clone(),
            label,
            partitions,
            replicas,
            count(*records),
            size(*bytes),
            groups,
            as_of,
            age,
        ]);
    }
    if output.json || topics.is_empty() { Ok(()) } else { output.table(&rows) }
}

fn print_items(items: &[PlannedItem], output: OutputFormat) -> io::Result<()> {
    for PlannedItem { item, action } in items.iter().filter(|one| output.json || one.action != ItemAction::Unchanged) {
        let text = match action {
            ItemAction::Keep if item.part() == Part::Users => format!(
                "keep the cluster's value instead of {item}; --overwrite replaces it, unless a node logs in as the user"
            ),
            ItemAction::Keep => format!("keep the cluster's value instead of {item}; --overwrite replaces it"),
            action => format!("{} {item}", action.name()),
        };
        let (part, item) = (item.part().name(), item.to_string());
        output.line(&text, &json!({"type": "item", "part": part, "item": item, "action": action.name()}))?;
    }
    Ok(())
}
