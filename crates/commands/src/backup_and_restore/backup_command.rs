//! `ottla backup`: copies a cluster into a directory, and lists, verifies and prunes such a backup.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use backup::{CopyOptions, CopyReport, Manifest, Part, Progress, Pruning, TopicCopy};
use host::Disk;
use serde_json::{Value, json};
use tooling::formatting::{count, plural, size, time};

use super::common::{part_parser, warn, with_progress_bar};
use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::output::{OutputFormat, table};

/// Copy topics, group offsets, settings, quotas, users and ACLs into a directory; a later run adds what is new
#[derive(Debug, clap::Args)]
#[command(
    subcommand_negates_reqs = true,
    after_help = "\
Examples:
  ottla backup /backups/kafka                    the first run copies everything, later ones what is new
  ottla backup /backups/kafka --topic orders --without users,acls
  ottla backup list /backups/kafka
  ottla backup verify /backups/kafka
  ottla backup prune /backups/kafka --execute
  ottla restore /backups/kafka --dry-run

An interrupted run leaves the backup as it was. docs/backup.md says what is lost between two runs."
)]
pub struct BackupArgs {
    #[command(subcommand)]
    command: Option<BackupCommand>,
    /// Directory of the backup; a missing one is created
    #[arg(required = true)]
    dir: Option<PathBuf>,
    /// Copy only this topic; may be repeated [default: all but the internal ones]
    #[arg(short, long, value_name = "NAME")]
    topic: Vec<String>,
    /// Parts to leave out, separated by commas
    #[arg(long, value_name = "PARTS", value_delimiter = ',', value_parser = part_parser())]
    without: Vec<Part>,
    /// Copy the topics from their start; the earlier copies stay until they are pruned
    #[arg(long)]
    anew: bool,
}

#[derive(Debug, clap::Subcommand)]
enum BackupCommand {
    /// List the content of a backup
    #[command(after_help = "\
Examples:
  ottla backup list /backups/kafka
  ottla backup list /backups/kafka --json | jq -r 'select(.state == \"deleted\") | .label'")]
    List {
        /// Directory of the backup
        dir: PathBuf,
    },
    /// Read all files of a backup, and compare them with their checksums
    #[command(after_help = "\
Example:
  ottla backup verify /backups/kafka")]
    Verify {
        /// Directory of the backup
        dir: PathBuf,
    },
    /// Remove the records that have expired in the cluster from a backup, or whole copies of topics
    #[command(after_help = "\
Examples:
  ottla backup prune /backups/kafka                            shows what would be removed
  ottla backup prune /backups/kafka --execute
  ottla backup prune /backups/kafka --topic orders@3 --execute")]
    Prune {
        /// Directory of the backup
        dir: PathBuf,
        /// Remove this copy instead, as NAME or NAME@RUN from `ottla backup list`; may be repeated
        #[arg(short, long, value_name = "COPY")]
        topic: Vec<String>,
        /// Remove the data; without it, nothing is changed
        #[arg(long)]
        execute: bool,
    },
}

/// Runs `ottla backup` or one of its subcommands.
pub async fn run(args: BackupArgs, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    let BackupArgs { command, dir, topic: topics, without, anew } = args;
    match (command, dir) {
        (None, Some(dir)) => copy(&dir, &CopyOptions { topics, without, anew }, connect, output).await,
        (Some(command), None) if topics.is_empty() && without.is_empty() && !anew => match command {
            BackupCommand::List { dir } => list(&backup::read_manifest(&Disk::real(), &dir)?, output),
            BackupCommand::Verify { dir } => verify(dir, output).await,
            BackupCommand::Prune { dir, topic, execute } => prune(&dir, &topic, execute, output),
        },
        _ => Err(CommandError::usage("the directory and the options of a subcommand follow its name")),
    }
}

async fn copy(
    dir: &Path,
    options: &CopyOptions,
    connect: &ConnectionArgs,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let (admin, disk, progress) = (connect.client().await?.admin(), Disk::real(), Progress::default());
    let copied = backup::copy(&admin, &disk, dir, options, &progress);
    let CopyReport { manifest, topics, warnings, failures } = with_progress_bar(copied, &progress, output).await?;
    for topic in topics.iter().filter(|topic| output.json || topic.records > 0 || topic.is_copied_anew) {
        let backup::CopiedTopic { name, records, bytes, is_copied_anew } = topic;
        let how = if *is_copied_anew { ", copied anew" } else { "" };
        let fields = json!({"type": "topic", "name": name, "records": records, "bytes": bytes, "anew": is_copied_anew});
        output.line(&format!("{name}: {}, {}{how}", plural(*records, "record"), size(*bytes)), &fields)?;
    }
    warnings.iter().try_for_each(|warning| warn(&warning.to_string(), output))?;
    let added: u64 = topics.iter().map(|topic| topic.bytes).sum();
    let mut fields = summary_fields(&manifest);
    fields["added_bytes"] = added.into();
    output
        .line(&format!("run {} added {}; the backup has {}", manifest.run, size(added), summary(&manifest)), &fields)?;
    let failed = |(name, error)| CommandError::failed(format!("topic `{name}` was not copied: {error}"));
    CommandError::of_all(failures.into_iter().map(failed))
}

fn list(manifest: &Manifest, output: OutputFormat) -> Result<(), CommandError> {
    let mut rows = table(&["COPY", "STATE", "AS OF", "PARTITIONS", "RECORDS", "SIZE", "GROUPS"], &[3, 4, 5, 6]);
    for copy in &manifest.topics {
        let groups: BTreeSet<&str> = copy.offsets.iter().map(|of_group| of_group.group.as_str()).collect();
        if output.json {
            output.line("", &copy_fields(copy, &groups))?;
        }
        let (partitions, groups) = (copy.partitions.len().to_string(), groups.len().to_string());
        let (state, records) = (copy.state.name().to_owned(), count(copy.records()));
        rows.add_row([copy.label(), state, time(copy.time), partitions, records, size(copy.bytes()), groups]);
    }
    if !output.json && !manifest.topics.is_empty() {
        output.table(&rows)?;
    }
    let Manifest { cluster_id, run, .. } = manifest;
    let text = format!("cluster {cluster_id}, run {run} at {}: {}", time(manifest.time), summary(manifest));
    Ok(output.line(&text, &summary_fields(manifest))?)
}

fn copy_fields(copy: &TopicCopy, groups: &BTreeSet<&str>) -> Value {
    let partitions =
        copy.partitions.iter().map(|partition| json!({"start": partition.start.0, "end": partition.end.0}));
    json!({
        "type": "topic", "name": copy.name, "label": copy.label(), "id": copy.id.to_string(),
        "state": copy.state.name(), "time": copy.time.0, "records": copy.records(), "bytes": copy.bytes(),
        "partitions": partitions.collect::<Vec<_>>(), "configs": copy.configs, "groups": groups,
    })
}

async fn verify(dir: PathBuf, output: OutputFormat) -> Result<(), CommandError> {
    let progress = Progress::default();
    let shared = progress.clone();
    let verifying = tokio::task::spawn_blocking(move || backup::verify(&Disk::real(), &dir, &shared));
    let verification = with_progress_bar(verifying, &progress, output).await.map_err(CommandError::failed)??;
    for (label, error) in &verification.damaged {
        let fields = json!({"type": "damage", "label": label, "text": error.to_string()});
        output.line(&format!("{label}: {error}"), &fields)?;
    }
    if !verification.damaged.is_empty() {
        let hint = "`ottla backup DIR --topic NAME --anew` copies a topic anew; `ottla backup prune` removes a copy";
        let files = plural(verification.damaged.len() as u64, "damaged file");
        return Err(CommandError::failed(format!("the backup has {files}")).with_hint(Some(hint)));
    }
    let manifest = &verification.manifest;
    Ok(output.line(&format!("the backup is intact: {}", summary(manifest)), &summary_fields(manifest))?)
}

fn prune(dir: &Path, labels: &[String], execute: bool, output: OutputFormat) -> Result<(), CommandError> {
    let pruning = Pruning::prepare(&Disk::real(), dir, labels)?;
    if execute {
        pruning.execute()?;
    }
    let what = if labels.is_empty() { "expired records" } else { "the whole copy" };
    for (label, bytes) in &pruning.losses {
        output.line(
            &format!("{label}: {what}, {}", size(*bytes)),
            &json!({"type": "topic", "label": label, "bytes": bytes}),
        )?;
    }
    let freed = size(pruning.freed_bytes);
    let text = if execute { format!("freed {freed}") } else { format!("nothing was changed; --execute frees {freed}") };
    Ok(output.line(&text, &json!({"type": "summary", "freed_bytes": pruning.freed_bytes, "executed": execute}))?)
}

fn summary(manifest: &Manifest) -> String {
    let counts = counts(manifest).map(|(noun, _, number)| plural(number as u64, noun));
    format!("{} in {}", size(manifest.topics.iter().map(TopicCopy::bytes).sum()), counts.join(", "))
}

fn summary_fields(manifest: &Manifest) -> Value {
    let bytes: u64 = manifest.topics.iter().map(TopicCopy::bytes).sum();
    let Manifest { cluster_id, run, time, .. } = manifest;
    let mut fields = json!({"type": "summary", "cluster_id": cluster_id, "run": run, "time": time.0, "bytes": bytes});
    for (_, part, number) in counts(manifest) {
        fields[part.name()] = number.into();
    }
    fields
}

/// Returns the number of things in each part of a backup, with the noun for one.
fn counts(manifest: &Manifest) -> [(&'static str, Part, usize); 5] {
    let cluster = &manifest.cluster;
    let users: BTreeSet<&str> = cluster.users.iter().map(|credential| credential.user.as_str()).collect();
    [
        ("topic", Part::Topics, manifest.topics.len()),
        ("setting", Part::Settings, cluster.settings.len()),
        ("quota", Part::Quotas, cluster.quotas.len()),
        ("user", Part::Users, users.len()),
        ("ACL", Part::Acls, cluster.acls.len()),
    ]
}
