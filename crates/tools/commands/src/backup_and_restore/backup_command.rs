//! `ottla backup`: copies a cluster into a directory or a bucket, and lists, verifies and prunes such a backup.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use admin::datetime::parse_time;
use admin::formatting::{count, plural, size, time};
use admin::results::{ItemResult, Results};
use backup::{
    BackupError, CopiedTopic, CopyOptions, CopyReport, Lack, Manifest, Part, Progress, PruneTarget, Pruning, TopicCopy,
};
use client::Admin;
use host::{Clock, Disk};
use record::Timestamp;
use serde_json::{Value, json};

use super::common::{part_parser, warn, with_progress_bar};
use super::mirrors;
use super::warnings::{self, age, time_and_age, warn_of_foreign_files};
use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::output::{OutputFormat, table};

/// The words that name no new backup when they are misspelled.
const COMMAND_WORDS: [&str; 5] = ["list", "verify", "prune", "help", "restore"];
/// The Jaro similarity from which a word counts as a misspelling.
const SIMILARITY_MIN: f64 = 0.75;

/// Copy topics, group offsets, settings, quotas, users and ACLs into a directory or S3; a later run adds what is new
#[derive(Debug, clap::Args)]
#[command(
    subcommand_negates_reqs = true,
    after_help = "\
Examples:
  ottla backup /backups/kafka                    the first run copies everything, later ones what is new
  ottla backup /backups/kafka --topic orders --without users,acls
  ottla backup s3://backups/kafka                with the variables and profiles of AWS
  ottla backup list /backups/kafka
  ottla backup verify /backups/kafka
  ottla backup prune /backups/kafka --execute
  ottla restore /backups/kafka --dry-run

An interrupted run leaves the backup as it was. docs/reference/restore.md says what is lost between two runs."
)]
pub struct BackupArgs {
    #[command(subcommand)]
    command: Option<BackupCommand>,
    /// Directory of the backup, which is created if it is missing, or s3://BUCKET/PREFIX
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
        /// Directory of the backup, or s3://BUCKET/PREFIX
        dir: PathBuf,
    },
    /// Read all files of a backup, and compare them with their checksums
    #[command(after_help = "\
Example:
  ottla backup verify /backups/kafka")]
    Verify {
        /// Directory of the backup, or s3://BUCKET/PREFIX
        dir: PathBuf,
    },
    /// Remove the records that have expired in the cluster from a backup, or whole copies of topics
    #[command(after_help = "\
Examples:
  ottla backup prune /backups/kafka                            shows what would be removed
  ottla backup prune /backups/kafka --execute
  ottla backup prune /backups/kafka --topic orders@3 --execute
  ottla backup prune /backups/kafka --records-before 2026-11-01 --execute
  ottla backup prune /backups/kafka --runs-before 2026-11-01 --execute")]
    Prune {
        /// Directory of the backup, or s3://BUCKET/PREFIX
        dir: PathBuf,
        /// Remove this copy instead, as NAME or NAME@RUN from `ottla backup list`; may be repeated
        #[arg(short, long, value_name = "COPY")]
        topic: Vec<String>,
        /// Remove older records instead, also if the cluster has them; of compacted topics, only superseded copies
        #[arg(long, value_name = "TIME", value_parser = parse_time, allow_hyphen_values = true)]
        #[arg(conflicts_with_all = ["topic", "runs_before"])]
        records_before: Option<Timestamp>,
        /// Remove the offsets, users and ACLs of the runs before this time instead, which `restore --until` needs
        #[arg(long, value_name = "TIME", value_parser = parse_time, allow_hyphen_values = true)]
        #[arg(conflicts_with = "topic")]
        runs_before: Option<Timestamp>,
        /// Remove the data; without it, nothing is changed
        #[arg(long)]
        execute: bool,
    },
}

/// Runs `ottla backup` or one of its subcommands.
pub async fn run(args: BackupArgs, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    let BackupArgs { command, dir, topic: topics, without, anew } = args;
    match (command, dir) {
        (None, Some(dir)) => {
            copy(&dir, CopyOptions { topics, without, anew, ..Default::default() }, connect, output).await
        }
        (Some(command), None) if topics.is_empty() && without.is_empty() && !anew => match command {
            BackupCommand::List { dir } => list(&backup::read_manifest(&Disk::real(), &dir)?, output),
            BackupCommand::Verify { dir } => verify(dir, output).await,
            BackupCommand::Prune { dir, topic, records_before, runs_before, execute } => {
                let by_time =
                    records_before.map(PruneTarget::RecordsBefore).or(runs_before.map(PruneTarget::RunsBefore));
                let of_records = if topic.is_empty() { PruneTarget::Expired } else { PruneTarget::Copies(topic) };
                prune(&dir, &by_time.unwrap_or(of_records), execute, output)
            }
        },
        _ => Err(CommandError::usage("the directory and the options of a subcommand follow its name")),
    }
}

/// Refuses a missing directory whose name looks like a misspelled subcommand.
fn check_spelling(dir: &Path, disk: &Disk) -> Result<(), CommandError> {
    let word = dir.to_string_lossy();
    let is_close = |command: &&str| strsim::jaro(&word.to_lowercase(), command) >= SIMILARITY_MIN;
    match COMMAND_WORDS.into_iter().find(is_close) {
        Some(command) if !word.contains('/') && !disk.exists(dir)? => Err(CommandError::usage(format!(
            "`{word}` is neither a subcommand nor a directory; did you mean `{command}`? `ottla backup ./{word}` \
             begins a new backup"
        ))),
        _ => Ok(()),
    }
}

/// Says that the run begins a new backup, if it does. The directory may be the mount point of a disk that is missing.
async fn announce_first_run(dir: &Path, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    match backup::read_manifest(&Disk::real(), dir) {
        Err(BackupError::NoBackup(_)) | Ok(Manifest { run: 0, .. }) => {}
        // The run would wait for the same failure again.
        Err(error @ BackupError::Store { .. }) => return Err(error.into()),
        _ => return Ok(()),
    }
    let text = format!("first run: {} has no backup yet, so this run begins a new one", dir.display());
    output.line(&text, &json!({"type": "first_run", "text": text}))?;
    if let Some(then) = backup::last_complete_backup(admin).await {
        let question = match backup::is_in_bucket(dir) {
            true => format!("is {} the right place?", dir.display()),
            false => format!("is the disk of {} mounted?", dir.display()),
        };
        warn(&format!("the cluster has a backup as of {} already; {question}", time(then)), output)?;
    }
    Ok(())
}

async fn copy(
    dir: &Path,
    mut options: CopyOptions,
    connect: &ConnectionArgs,
    output: OutputFormat,
) -> Result<(), CommandError> {
    let (disk, progress) = (Disk::real(), Progress::default());
    check_spelling(dir, &disk)?;
    let admin = connect.client().await?.admin();
    announce_first_run(dir, &admin, output).await?;
    options.checkpoints = mirrors::checkpoints(&admin).await;
    let copied = backup::copy(&admin, &disk, dir, &options, &progress);
    let CopyReport { manifest, topics, warnings, failures, foreign_files, .. } =
        with_progress_bar(copied, &progress, output).await?;
    for topic in topics.iter().filter(|topic| output.json || topic.records > 0 || topic.is_recopied) {
        let CopiedTopic { name, records, bytes, is_recopied } = topic;
        let how = if *is_recopied { ", copied again" } else { "" };
        let fields = json!({"type": "topic", "name": name, "records": records, "bytes": bytes, "anew": is_recopied});
        output.line(&format!("{name}: {}, {}{how}", plural(*records, "record"), size(*bytes)), &fields)?;
    }
    warnings.iter().try_for_each(|warning| warn(&warning.to_string(), output))?;
    warn_of_foreign_files(&foreign_files, output)?;
    // The operator has chosen what is left out, and the run's own warnings and errors name the rest.
    let mut lacks = manifest.lacks();
    lacks.retain(|(_, lack)| match lack {
        Lack::LeftOut | Lack::Failed(_) => false,
        Lack::HiddenTopic => options.topics.is_empty(),
        _ => true,
    });
    warnings::of_lacks(&lacks).iter().try_for_each(|warning| warn(warning, output))?;
    let added: u64 = topics.iter().map(|topic| topic.bytes).sum();
    let mut fields = summary_fields(&manifest);
    let results = results(&manifest, &topics, &failures, options.topics.is_empty());
    fields["added_bytes"] = added.into();
    fields["results"] = json!(results);
    output
        .line(&format!("run {} added {}; the backup has {}", manifest.run, size(added), summary(&manifest)), &fields)?;
    CommandError::check(&results)
}

/// Returns what a run has done with each topic, and the groups that it has not seen. Hidden topics count only if the
/// run `wants_all` topics.
fn results(
    manifest: &Manifest,
    copied: &[CopiedTopic],
    failures: &[(String, BackupError)],
    wants_all: bool,
) -> Results {
    let mut results: Results = copied.iter().map(|topic| ItemResult::done("topic", &topic.name)).collect();
    for (name, error) in failures {
        results.push(ItemResult::left("topic", name, format!("topic `{name}` was not copied: {error}")));
    }

    // An operator may have closed them to the backup on purpose.
    let hidden_topics = if wants_all { &manifest.hidden_topics[..] } else { &[] };
    for (kind, names) in [("topic", hidden_topics), ("group", &manifest.hidden_groups[..])] {
        for name in names {
            results.push(ItemResult::hidden(kind, name, format!("ACLs hide {kind} `{name}`")).tolerated());
        }
    }
    if manifest.may_lack_unknown() {
        let reason = "the backup can't know whether ACLs hide topics or groups from its user";
        results.push(ItemResult::hidden("cluster", &manifest.cluster_id, reason).tolerated());
    }
    results
}

fn list(manifest: &Manifest, output: OutputFormat) -> Result<(), CommandError> {
    if output.json {
        manifest.topics.iter().try_for_each(|copy| output.line("", &copy_fields(manifest, copy)))?;
    }
    print_ages_and_lacks(manifest, output)?;
    let Manifest { cluster_id, run, .. } = manifest;
    let text = format!("cluster {cluster_id}, run {run} at {}: {}", time(manifest.time), summary(manifest));
    let mut fields = summary_fields(manifest);
    fields["earlier_runs"] = manifest.earlier_runs.iter().map(|of| json!({"run": of.run, "time": of.time.0})).collect();
    if let Some(oldest) = manifest.earlier_runs.first().filter(|_| !output.json) {
        let runs = plural(manifest.earlier_runs.len() as u64, "earlier run");
        output.line(&format!("{runs} since {}, for `ottla restore --until`", time(oldest.time)), &Value::Null)?;
    }
    Ok(output.line(&text, &fields)?)
}

/// Prints the table of the copies for people, and a warning for everything that the backup lacks.
fn print_ages_and_lacks(manifest: &Manifest, output: OutputFormat) -> Result<(), CommandError> {
    let head = ["COPY", "STATE", "AS OF", "PARTITIONS", "RECORDS", "SIZE", "GROUPS", "AGE"];
    let mut rows = table(&head, &[3, 4, 5, 6, 7]);
    for copy in &manifest.topics {
        let (partitions, groups) = (copy.partitions.len().to_string(), groups(copy).len().to_string());
        let (state, records, bytes) = (copy.state.name().to_owned(), count(copy.records()), size(copy.bytes()));
        let (as_of, age) = time_and_age(copy.as_of());
        rows.add_row([copy.label(), state, as_of, partitions, records, bytes, groups, age]);
    }
    if !output.json && !manifest.topics.is_empty() {
        output.table(&rows)?;
    }
    Ok(warnings::of_lacks(&manifest.lacks()).iter().try_for_each(|warning| warn(warning, output))?)
}

fn groups(copy: &TopicCopy) -> BTreeSet<&str> {
    copy.offsets.iter().map(|of_group| of_group.group.as_str()).collect()
}

fn copy_fields(manifest: &Manifest, copy: &TopicCopy) -> Value {
    let lacks: Vec<&str> = manifest.lacks_of(copy).iter().map(Lack::name).collect();
    let partitions =
        copy.partitions.iter().map(|partition| json!({"start": partition.start.0, "end": partition.end.0}));
    json!({
        "type": "topic", "name": copy.name, "label": copy.label(), "id": copy.id.to_string(),
        "state": copy.state.name(), "time": copy.as_of().map(|time| time.0), "records": copy.records(),
        "bytes": copy.bytes(), "superseded": copy.is_superseded,
        "partitions": partitions.collect::<Vec<_>>(), "configs": copy.configs, "groups": groups(copy), "lacks": lacks,
    })
}

async fn verify(dir: PathBuf, output: OutputFormat) -> Result<(), CommandError> {
    let progress = Progress::default();
    let shared = progress.clone();
    let verifying = tokio::task::spawn_blocking(move || backup::verify(&Disk::real(), &dir, &shared));
    let verification = with_progress_bar(verifying, &progress, output).await.map_err(CommandError::failed)??;
    let manifest = &verification.manifest;
    print_ages_and_lacks(manifest, output)?;
    for (label, error) in &verification.damaged {
        let fields = json!({"type": "damage", "label": label, "text": error.to_string()});
        output.line(&format!("{label}: {error}"), &fields)?;
    }
    if !verification.damaged.is_empty() {
        let hint = "`ottla backup DIR --topic NAME --anew` copies a topic again; `ottla backup prune` removes a copy";
        let files = plural(verification.damaged.len() as u64, "damaged file");
        return Err(CommandError::failed(format!("the backup has {files}")).with_hint(Some(hint)));
    }
    let is_complete = manifest.lacks().is_empty();
    let verdict = if is_complete { "the backup is intact" } else { "no file is damaged, but the backup is incomplete" };
    Ok(output.line(&format!("{verdict}: {}", summary(manifest)), &summary_fields(manifest))?)
}

fn prune(dir: &Path, target: &PruneTarget, execute: bool, output: OutputFormat) -> Result<(), CommandError> {
    if let PruneTarget::RecordsBefore(before) = target
        && before.0 > Clock::real().now_ms()
    {
        let text = format!("--records-before {} lies in the future, and would remove all records", time(*before));
        return Err(CommandError::usage(text));
    }
    let pruning = Pruning::prepare(&Disk::real(), dir, target)?;
    if execute {
        pruning.execute()?;
    }
    warn_of_foreign_files(&pruning.foreign_files, output)?;
    if let PruneTarget::RunsBefore(_) = target {
        let text = format!("the offsets, settings, users and ACLs of {}", plural(pruning.runs as u64, "earlier run"));
        output.line(&text, &json!({"type": "runs", "runs": pruning.runs}))?;
    }
    let records = match target {
        PruneTarget::RecordsBefore(before) => format!("records before {}", time(*before)),
        _ => "expired records".to_owned(),
    };
    let removed = pruning.removed.iter().map(|copy| (copy, "the whole copy"));
    for ((label, bytes), what) in removed.chain(pruning.losses.iter().map(|copy| (copy, records.as_str()))) {
        output.line(
            &format!("{label}: {what}, {}", size(*bytes)),
            &json!({"type": "topic", "label": label, "bytes": bytes}),
        )?;
    }
    if matches!(target, PruneTarget::RecordsBefore(_)) && !pruning.losses.is_empty() {
        let text =
            "later runs don't copy these records again, even if the cluster has them; `--topic NAME --anew` does";
        warn(text, output)?;
    }
    let freed = size(pruning.freed_bytes);
    let text = if execute { format!("freed {freed}") } else { format!("nothing was changed; --execute frees {freed}") };
    Ok(output.line(&text, &json!({"type": "summary", "freed_bytes": pruning.freed_bytes, "executed": execute}))?)
}

fn summary(manifest: &Manifest) -> String {
    let names = BTreeSet::from_iter(manifest.topics.iter().map(|copy| &copy.name)).len();
    let counts = counts(manifest).map(|(noun, part, number)| match part {
        Part::Topics if names < number => format!("{number} copies of {}", plural(names as u64, noun)),
        _ => plural(number as u64, noun),
    });
    let mirrors = match manifest.as_of() {
        Some(then) if then == manifest.time => String::new(),
        Some(then) => format!("; its mirrors are as of {} ({} ago)", time(then), age(then)),
        None => "; its mirrors are of unknown age".to_owned(),
    };
    format!("{} in {}{mirrors}", size(manifest.topics.iter().map(TopicCopy::bytes).sum()), counts.join(", "))
}

fn summary_fields(manifest: &Manifest) -> Value {
    let bytes: u64 = manifest.topics.iter().map(TopicCopy::bytes).sum();
    let Manifest { cluster_id, run, time, .. } = manifest;
    let mut fields = json!({
        "type": "summary", "cluster_id": cluster_id, "run": run, "run_time": time.0,
        "time": manifest.as_of().map(|time| time.0), "bytes": bytes,
    });
    fields["complete"] = (*run > 0 && manifest.lacks().is_empty()).into();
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
