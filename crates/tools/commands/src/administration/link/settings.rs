//! `ottla link create` and `ottla link alter`.

use admin::access::names;
use admin::datetime;
use admin::escape::on_one_line;
use admin::formatting::plural;
use admin::links::problems;
use admin::links::summary::LinkSummary;
use client::Admin;
use client::links::{LinkAlteration, LinkSettings, LinkState, action};
use serde_json::json;

use super::requests::{Link, text, texts};
use crate::command_error::CommandError;
use crate::connection::profile_store::ProfileStore;
use crate::output::OutputFormat;

/// The name and the settings of a link. An option that is left out keeps its value.
#[derive(Debug, clap::Args)]
pub struct LinkSettingsArgs {
    /// Name of the link
    name: String,
    /// Profile of the source in the brokers' ottla.link.profiles.dir; at first the name of the link
    #[arg(long, value_name = "PROFILE")]
    source: Option<String>,
    /// Regular expression for the whole names of the topics to copy; may be repeated
    #[arg(long, value_name = "PATTERN")]
    topics: Vec<String>,
    /// Regular expression for topics to leave out; may be repeated, and '' leaves out none
    #[arg(long, value_name = "PATTERN")]
    exclude: Vec<String>,
    /// Regular expression for the groups whose offsets are copied; at first all, and '' copies none
    #[arg(long, value_name = "PATTERN")]
    groups: Vec<String>,
    /// Copy the ACLs of the mirrors and their clients, which open no other topic; needs Describe on the source cluster
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    acls: Option<bool>,
    /// Mirror the schema registry's topic, which makes this cluster's registry read-only; at first true
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    schemas: Option<bool>,
    /// Bytes per second that each broker fetches at most; 0 for no limit
    #[arg(long, value_name = "BYTES", value_parser = datetime::parse_size)]
    rate: Option<i64>,
    /// Time between two checkpoints, which copy the offsets of groups; at first 5s
    #[arg(long, value_name = "DURATION", value_parser = datetime::parse_duration)]
    checkpoint_interval: Option<i64>,
    /// Number of replicas of new mirrors; at first that of other new topics
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(i16).range(1..))]
    replication_factor: Option<i16>,
    /// Leave out the records before this time, such as 2027-01-31 or -1h, in uncompacted topics that get a mirror now
    #[arg(long, value_name = "TIME", value_parser = datetime::parse_time, allow_hyphen_values = true)]
    since: Option<record::Timestamp>,
}

impl LinkSettingsArgs {
    /// Refuses a `--profile` that seems meant as the source. It would send the command to the source instead.
    pub fn check_profile(&self, profile: &str) -> Result<(), CommandError> {
        if self.source.is_some() || profile != self.name && ProfileStore::of_user()?.has(profile)? {
            return Ok(());
        }
        let topics: Vec<_> =
            self.topics.iter().map(|one| format!("--topics '{}'", one.replace('\'', r"'\''"))).collect();
        Err(CommandError::usage(format!(
            "--profile chooses one of your profiles for the cluster that gets the mirrors. To copy from the brokers' \
             profile `{profile}`, type --source instead: ottla link create {} --source {profile} {}",
            self.name,
            topics.join(" ")
        )))
    }

    fn applied_to(&self, old: LinkSettings) -> Result<LinkAlteration, CommandError> {
        let typed = self.topics.iter().chain(&self.exclude).chain(&self.groups);
        let is_new = |one: &&String| {
            old.topics.iter().chain(&old.excluded_topics).chain(&old.groups).all(|known| **known != ***one)
        };
        typed.filter(is_new).try_for_each(|pattern| names::check_regex(pattern)).map_err(CommandError::usage)?;
        let patterns = |given: &[String], old| match given {
            [] => Ok(old),
            _ => texts(given).map(|all| all.into_iter().filter(|pattern| !pattern.is_empty()).collect()),
        };
        let interval_ms = self.checkpoint_interval.map(|ms| i32::try_from(ms).unwrap_or(i32::MAX));
        let settings = LinkSettings {
            profile: self.source.as_deref().map_or(Ok(old.profile), text)?,
            topics: patterns(&self.topics, old.topics)?,
            excluded_topics: patterns(&self.exclude, old.excluded_topics)?,
            groups: patterns(&self.groups, old.groups)?,
            copies_acls: self.acls.unwrap_or(old.copies_acls),
            copies_schemas: self.schemas.unwrap_or(old.copies_schemas),
            rate: self.rate.unwrap_or(old.rate),
            checkpoint_interval_ms: interval_ms.unwrap_or(old.checkpoint_interval_ms),
            replication_factor: self.replication_factor.unwrap_or(old.replication_factor),
            since_ms: self.since.map_or(old.since_ms, |since| since.0),
        };
        Ok(LinkAlteration { settings, ..Default::default() })
    }
}

/// Creates a link, and waits for its first mirrors.
pub async fn create(args: &LinkSettingsArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let link = Link::new(admin, &args.name)?;
    let defaults = LinkSettings {
        profile: link.name.into(),
        groups: vec![".*".into()],
        copies_schemas: true,
        ..Default::default()
    };
    link.alter(action::CREATE, args.applied_to(defaults)?).await?;
    report("created", link, output).await
}

/// Changes the settings that `args` name.
pub async fn alter(args: &LinkSettingsArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let link = Link::new(admin, &args.name)?;
    link.alter(action::CONFIGURE, args.applied_to(link.status().await?.link.settings)?).await?;
    report("changed", link, output).await
}

async fn report(verb: &str, link: Link<'_>, output: OutputFormat) -> Result<(), CommandError> {
    let status = link
        .soon(|of| of.link.state != LinkState::Running || of.report.has_listed_topics || of.report.problem.is_some())
        .await?;
    let summary = LinkSummary::of(&status);
    let mut text = format!("{verb} link `{}` with {}", link.name, plural(summary.mirrors.len() as u64, "mirror"));
    text.extend(
        status
            .report
            .problem
            .iter()
            .filter(|_| !status.report.has_listed_topics)
            .map(|reason| format!("\nproblem: {reason}")),
    );
    text.extend(problems::lasting(&status).iter().map(|one| format!("\nproblem: {}: {}", one.text, one.remedy)));
    text.extend(summary.notes.iter().map(|note| format!("\nnote: {}", on_one_line(note))));
    Ok(output.line(&text, &json!(summary))?)
}
