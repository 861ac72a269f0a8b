//! `ottla link wait`, `ottla link promote` and `ottla link failover`.
//!
//! A command only waits and decides. Its one change makes the brokers finish by themselves, so an interrupted command
//! has either changed nothing or needs nothing more.

use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use admin::datetime;
use admin::escape::on_one_line;
use admin::formatting::plural;
use admin::links::hidden;
use admin::links::problems::{self, is_damaged, listed};
use admin::links::readiness::{
    PromotionRules, behind_because, incomplete_because, repeats_because, unpromotable_because,
};
use admin::links::summary::LinkSummary;
use client::Admin;
use client::links::{LinkAlteration, LinkReport, LinkState, LinkStatus, action};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::losses::losses;
use super::requests::{Link, POLL};
use crate::command_error::CommandError;
use crate::input::confirmation::confirm_explicitly;
use crate::output::OutputFormat;

/// The time between two requests that a link shall hurry.
const HURRY_EVERY: Duration = Duration::from_secs(2);

/// Wait until a link has all records and group offsets that its source has now
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  ottla link wait old --timeout 1h")]
pub struct LinkWaitArgs {
    /// Name of the link
    name: String,
    /// Time after which the command fails
    #[arg(long, value_name = "DURATION", default_value = "10m", value_parser = datetime::parse_duration)]
    timeout: i64,
}

/// Make the mirrors writable once they have everything; stop the source's clients first
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  ottla link promote old\n  ottla link promote old --quiet-time 10s")]
pub struct LinkPromoteArgs {
    /// Name of the link
    name: String,
    /// Time for which no client may have written or committed at the source
    #[arg(long, value_name = "DURATION", default_value = "3s", value_parser = datetime::parse_duration)]
    quiet_time: i64,
    /// Promote although groups have members at the source, or are behind or of another kind here
    #[arg(long)]
    ignore_members: bool,
    /// Promote although share groups may get records that they have finished or skipped at the source
    #[arg(long)]
    allow_repeats: bool,
    /// Promote although mirrors may lack records that the source has lost, or has got back
    #[arg(long)]
    accept_gap: bool,
    /// Time after which the command fails, and the link keeps running
    #[arg(long, value_name = "DURATION", default_value = "10m", value_parser = datetime::parse_duration)]
    timeout: i64,
}

/// Make the mirrors writable now, without the source; what was not copied is missing
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  ottla link failover old --dry-run\n  ottla link failover old --gap 1000000 --yes")]
pub struct LinkFailoverArgs {
    /// Name of the link
    name: String,
    /// Offsets to leave unused in each partition, for applications that store their offsets outside of Kafka
    #[arg(long, value_name = "COUNT", default_value_t = 0, value_parser = clap::value_parser!(i64).range(0..))]
    gap: i64,
    /// Only show what may be lost
    #[arg(long)]
    dry_run: bool,
    /// Fail over without confirmation; needed if stdin is not a terminal
    #[arg(short, long)]
    yes: bool,
}

/// Waits for a checkpoint that is younger than the command.
pub async fn wait(args: &LinkWaitArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let status = until_ready(Link::new(admin, &args.name)?, args.timeout, None).await?;
    if !status.link.state.is_mirroring() {
        return Err(CommandError::failed(format!("link `{}` is {}", args.name, status.link.state.name())));
    }
    for item in hidden::results(&status).items() {
        writeln!(io::stderr(), "warning: {}", on_one_line(&item.to_string()))?;
    }
    Ok(output.line(&format!("link `{}` has caught up", args.name), &json!(LinkSummary::of(&status)))?)
}

/// Waits until the source is quiet and copied, ends the link, and checks that the source has stayed quiet.
pub async fn promote(args: &LinkPromoteArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let link = Link::new(admin, &args.name)?;
    let quiet = Duration::from_millis(args.quiet_time.unsigned_abs());
    let before =
        until_ready(link, args.timeout, Some(PromotionRules { quiet, ignores_members: args.ignore_members })).await?;
    if before.link.state.is_mirroring() {
        let hint = "the link is not promoted; let it describe and read these topics at the source, or leave them out \
                    with `ottla link alter --exclude`";
        CommandError::check(&hidden::results(&before)).map_err(|error| error.with_hint(Some(hint)))?;
    }
    let objections = [
        (incomplete_because(&before).filter(|_| !args.accept_gap), "--accept-gap promotes the link all the same"),
        (repeats_because(&before).filter(|_| !args.allow_repeats), "--allow-repeats promotes the link all the same"),
    ];
    if let Some((reason, hint)) = objections.into_iter().find_map(|(reason, hint)| Some((reason?, hint))) {
        let error = CommandError::failed(format!("link `{}` is not promoted: {}", link.name, on_one_line(&reason)));
        return Err(error.with_hint(Some(hint)));
    }
    link.alter(action::PROMOTE, LinkAlteration::default()).await?;
    if until_ended(link).await?.link.state != LinkState::Promoted {
        return Err(CommandError::failed(format!("link `{}` is not promoted: a failover has ended it", link.name)));
    }
    let status = link.soon(|status| status.report.uncopied_records >= 0 || status.report.problem.is_some()).await?;
    let status = with_findings(status, before.report);
    let summary = LinkSummary::of(&status);
    let mut text = format!("promoted link `{}`: {}", link.name, writable(&status));
    text.extend(summary.notes.iter().map(|note| format!("\nnote: {}", on_one_line(note))));
    output.line(&text, &json!(summary))?;
    CommandError::of_all(
        summary.problems.iter().map(|one| CommandError::failed(format!("{}: {}", one.text, one.remedy))),
    )
}

/// Ends the link at once, and prints what may be lost.
pub async fn fail_over(args: &LinkFailoverArgs, admin: &Admin, output: OutputFormat) -> Result<(), CommandError> {
    let link = Link::new(admin, &args.name)?;
    let mut before = link.status().await?;
    // The failover withdraws the checkpoint, because its records may be among the damaged ones.
    if before.link.state.is_mirroring() && before.mirrors.iter().any(is_damaged) {
        (before.link.checkpoint_ms, before.report.checkpoint_age_ms) = (-1, -1);
    }
    if args.dry_run {
        let text =
            format!("a failover of link `{}` would give this; nothing was changed\n{}", link.name, losses(&before));
        return Ok(output.line(&text, &json!(LinkSummary::of(&before)))?);
    }
    let question = format!("{}\nfail over, and end the link permanently?", losses(&before));
    confirm_explicitly(args.yes || !before.link.state.is_mirroring(), &question, "the link is unchanged")?;
    link.alter(action::FAIL_OVER, LinkAlteration { gap: args.gap, ..Default::default() }).await?;
    let status = with_findings(until_ended(link).await?, before.report);
    let text =
        format!("link `{}` is {}: {}\n{}", link.name, status.link.state.name(), writable(&status), losses(&status));
    Ok(output.line(&text, &json!(LinkSummary::of(&status)))?)
}

/// Adds what the coordinator has found `before` the end of the link. Afterwards it only watches the source's ends.
fn with_findings(ended: LinkStatus, before: LinkReport) -> LinkStatus {
    let LinkReport { checkpoint_age_ms, problem, uncopied_topics, uncopied_records, uncopied_starts, .. } =
        ended.report;
    LinkStatus {
        report: LinkReport { checkpoint_age_ms, problem, uncopied_topics, uncopied_records, uncopied_starts, ..before },
        ..ended
    }
}

fn writable(status: &LinkStatus) -> String {
    let (offline, online): (Vec<_>, Vec<_>) =
        status.mirrors.iter().partition(|of| of.partitions.iter().any(|one| one.end.0 < 0));
    let offline: Vec<&str> = offline.iter().map(|of| &*of.mirror.name).collect();
    let rest = (!offline.is_empty()).then(|| format!(", and to {} once all partitions have leaders", listed(&offline)));
    format!("clients can write to {}{}", plural(online.len() as u64, "topic"), rest.unwrap_or_default())
}

/// Waits until the link has caught up, meets the rules of a `promotion`, or has ended. Fails at once if only an
/// operator can get it there.
async fn until_ready(
    link: Link<'_>,
    timeout_ms: i64,
    promotion: Option<PromotionRules>,
) -> Result<LinkStatus, CommandError> {
    let (began, mut hurry_at, mut shown) = (Instant::now(), Instant::now(), String::new());
    let refuse = |reason: String| {
        let outcome = if promotion.is_some() { "is not promoted" } else { "is not complete" };
        CommandError::failed(format!("link `{}` {outcome}: {reason}", link.name))
    };
    loop {
        let (waited, status) = (began.elapsed(), link.status().await?);
        if !status.link.state.is_mirroring() {
            return Ok(status);
        }
        if let Some(problem) = problems::lasting(&status).first() {
            return Err(refuse(format!("{}: {}", problem.text, problem.remedy)));
        }
        let reason = match promotion {
            Some(rules) => unpromotable_because(&status, waited, rules),
            None => behind_because(&status, waited),
        };
        let Some(reason) = reason else {
            let empty = "no topic that it may describe matches its patterns, which are regular expressions";
            return if status.mirrors.is_empty() { Err(refuse(empty.to_owned())) } else { Ok(status) };
        };
        if waited >= Duration::from_millis(timeout_ms.unsigned_abs()) {
            return Err(refuse(reason));
        }
        if Instant::now() >= hurry_at {
            match promotion {
                Some(_) => link.alter(action::HURRY, LinkAlteration::default()).await?,
                // Without Alter on the cluster, the command waits for a regular checkpoint.
                None => drop(link.alter(action::CHECKPOINT, LinkAlteration::default()).await),
            }
            hurry_at = Instant::now() + HURRY_EVERY;
        }
        if reason != shown && io::stderr().is_terminal() {
            writeln!(io::stderr(), "waiting: {}", on_one_line(&reason))?;
            shown = reason;
        }
        sleep(POLL).await;
    }
}

async fn until_ended(link: Link<'_>) -> Result<LinkStatus, CommandError> {
    let status = link.soon(|status| status.link.state.has_ended()).await?;
    match problems::all(&status).first().filter(|_| !status.link.state.has_ended()) {
        Some(problem) => {
            Err(CommandError::failed(format!("link `{}`: {}: {}", link.name, problem.text, problem.remedy)))
        }
        None => Ok(status),
    }
}
