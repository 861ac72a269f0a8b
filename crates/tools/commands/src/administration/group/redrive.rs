//! `ottla group redrive`: sends the dead letters of a queue back to the partitions that they came from.

use std::io::{self, Write};
use std::pin::pin;
use std::time::Duration;

use admin::dead_letters::{LetterId, Redrive, RedriveError, RedriveTally};
use admin::escape::on_one_line;
use admin::formatting::plural;
use client::{Client, TransactionError};
use serde_json::json;

use crate::command_error::{CommandError, CommandFailureKind};
use crate::input::signals::{SignalListener, StopSignal};
use crate::output::OutputFormat;

/// The longest wait for the end of the open transaction after Ctrl-C or SIGTERM.
const GRACE: Duration = Duration::from_secs(5);

/// Send the records in a dead-letter queue (DLQ) back to their topic; without --execute only count them
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  ottla group redrive workers                              only counts the letters
  ottla group redrive workers --execute
  ottla group redrive workers --skip 0:17 --execute        all but one letter

A job keeps its partition, key, value and headers. Each letter is sent once, however often the command runs or is
interrupted: the group ottla-redrive.QUEUE stores the progress. Other groups that read the topic get the jobs too.")]
pub struct GroupRedriveArgs {
    /// Share group whose letters are sent back
    queue: String,
    /// Dead-letter topic [default: the queue's errors.deadletterqueue.topic.name]
    #[arg(long, value_name = "TOPIC")]
    from_topic: Option<String>,
    /// Leave out this letter, also in later runs; can be repeated
    #[arg(long, value_name = "PARTITION:OFFSET")]
    skip: Vec<LetterId>,
    /// Send only this letter; the others keep waiting
    #[arg(long, value_name = "PARTITION:OFFSET", conflicts_with = "skip")]
    only: Option<LetterId>,
    /// Send the jobs
    #[arg(long)]
    execute: bool,
}

/// Sends or counts the letters, and prints their numbers.
pub async fn run(args: &GroupRedriveArgs, client: &Client, output: OutputFormat) -> Result<(), CommandError> {
    let mut redrive = if args.execute {
        Redrive::start(client, &args.queue, args.from_topic.as_deref()).await?
    } else {
        Redrive::plan(client, &args.queue, args.from_topic.as_deref()).await?
    };
    redrive.skip(&args.skip).await?;

    let mut tally = RedriveTally::default();
    if let Some(letter) = args.only {
        tally.add(redrive.only(letter).await?);
    }
    let ended = run_rounds(&mut redrive, &mut tally).await;

    let results = tally.results();
    for warning in results.warnings().map(ToString::to_string).chain(tally.unchecked_warning()) {
        // A closed stderr must not fail the command.
        let _ = writeln!(io::stderr(), "warning: {}", on_one_line(&warning));
    }
    if ended.is_ok() || !tally.sent.is_empty() {
        print(&tally, args, redrive.topic(), output)?;
    }
    ended?;
    if args.execute { CommandError::check(&results) } else { Ok(()) }
}

async fn run_rounds(redrive: &mut Redrive, tally: &mut RedriveTally) -> Result<(), CommandError> {
    let mut signals = SignalListener::listen()?;
    loop {
        let mut round = pin!(redrive.next_round());
        let signal = tokio::select! {
            letters = &mut round => {
                let Some(letters) = letters? else { return Ok(()) };
                tally.extend(letters);
                continue;
            }
            signal = signals.caught() => signal,
        };
        // An open transaction would hold up the readers of committed records until its time-out.
        if let Ok(Ok(Some(letters))) = tokio::time::timeout(GRACE, round).await {
            tally.extend(letters);
        }
        let kind = match signal {
            StopSignal::Interrupt => CommandFailureKind::Interrupted,
            StopSignal::Terminate => CommandFailureKind::Terminated,
        };
        return Err(CommandError::of(kind, "the same command continues with the letters that are left"));
    }
}

fn print(tally: &RedriveTally, args: &GroupRedriveArgs, from: &str, output: OutputFormat) -> io::Result<()> {
    let (sent, left) = if args.execute { ("sent", "left") } else { ("would send", "would leave") };
    let mut lines = Vec::new();
    for (topic, count) in &tally.sent {
        lines.push(format!("{sent} {} of `{from}` back to `{topic}`", plural(*count, "letter")));
    }
    if tally.skipped + tally.gone > 0 {
        lines.push(format!("{left} out {}", plural(tally.skipped + tally.gone, "letter")));
    }
    if lines.is_empty() {
        lines.push(format!("`{from}` has no new letters of the queue `{}`", args.queue));
    } else if !args.execute {
        lines.push("nothing was changed; --execute does it".to_owned());
    }

    let result = json!({
        "group": args.queue,
        "from_topic": from,
        "sent": tally.sent_total(),
        "topics": tally.sent,
        "unchecked": tally.unchecked,
        "skipped": tally.skipped,
        "gone": tally.gone,
        "executed": args.execute,
    });
    output.line(&lines.join("\n"), &result)
}

impl From<RedriveError> for CommandError {
    fn from(error: RedriveError) -> CommandError {
        let hint = match error {
            RedriveError::Request(error) => return error.into(),
            RedriveError::Read(error) => return error.into(),
            RedriveError::Transaction(TransactionError::Request(error)) => return (&*error).into(),
            RedriveError::NotWaiting(_) | RedriveError::Gone(..) | RedriveError::TooManyAlone => {
                return CommandError::failed(error);
            }
            RedriveError::NoSuchLetter(..) => return CommandError::of(CommandFailureKind::Existence, error),
            RedriveError::NoTopic(_) => "--from-topic names a topic that has earlier letters of the queue",
            RedriveError::NotStored(..) => {
                "remove the cause, such as a low max.message.bytes, and run the command again, or leave the letter out \
                 with --skip; jobs that have arrived are not sent again"
            }
            _ => "the same command continues with the letters that are left",
        };
        CommandError::failed(error).with_hint(Some(hint))
    }
}
