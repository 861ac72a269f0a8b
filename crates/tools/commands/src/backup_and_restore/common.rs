//! The parts that `backup` and `restore` share: their errors, the option `--without`, and the progress bar.

use std::future::Future;
use std::io::{self, IsTerminal};
use std::time::Duration;

use backup::{BackupError, Part, Progress};
use clap::builder::TypedValueParser;
use indicatif::{HumanBytes, ProgressBar, ProgressStyle};
use serde_json::json;
use tokio::time::{Instant, interval_at};

use crate::command_error::{CommandError, CommandFailureKind};
use crate::input::named_value::one_of;
use crate::output::OutputFormat;

/// The time before the progress bar appears. Small backups end earlier.
const SHOWN_AFTER: Duration = Duration::from_secs(1);
const REDRAWN_EVERY: Duration = Duration::from_millis(200);
/// The number of steps of the progress bar.
const STEPS: u64 = 1_000;

/// Returns the parser of the option `--without`, whose help lists the parts.
pub fn part_parser() -> impl TypedValueParser<Value = Part> {
    one_of(&Part::ALL, Part::name)
}

/// Runs `work`, and meanwhile shows `progress` on stderr if that is a terminal.
pub async fn with_progress_bar<T>(work: impl Future<Output = T>, progress: &Progress, output: OutputFormat) -> T {
    if output.json || !io::stderr().is_terminal() {
        return work.await;
    }
    let style = ProgressStyle::with_template("{percent:>3} % {wide_bar} {msg}  {eta} left");
    let bar = ProgressBar::new(STEPS).with_style(style.expect("the template is valid"));
    let (mut work, mut ticks) = (std::pin::pin!(work), interval_at(Instant::now() + SHOWN_AFTER, REDRAWN_EVERY));
    loop {
        tokio::select! {
            result = &mut work => {
                bar.finish_and_clear();
                return result;
            }
            _ = ticks.tick() => {
                bar.set_message(HumanBytes(progress.bytes()).to_string());
                bar.set_position((progress.fraction() * STEPS as f64) as u64);
            }
        }
    }
}

/// Prints a warning among the results of a command.
pub fn warn(text: &str, output: OutputFormat) -> io::Result<()> {
    output.line(&format!("warning: {text}"), &json!({"type": "warning", "text": text}))
}

impl From<BackupError> for CommandError {
    fn from(error: BackupError) -> CommandError {
        let (kind, hint) = match &error {
            BackupError::Request(error) => return error.into(),
            BackupError::TopicsExist(_) => (
                CommandFailureKind::Existence,
                Some("--skip-existing leaves them out, and --topic NAME --to OTHER restores one under another name"),
            ),
            BackupError::OtherRestore(_) => (
                CommandFailureKind::Existence,
                Some("run the command that began that restore again, or delete the topic with `ottla topic delete`"),
            ),
            BackupError::NotInCluster(_) => {
                (CommandFailureKind::Existence, Some("`ottla topic list` lists the topics"))
            }
            BackupError::NotInBackup(_) => {
                (CommandFailureKind::Existence, Some("`ottla backup list DIR` lists the topics of a backup"))
            }
            BackupError::CopyGone(_) => (
                CommandFailureKind::Existence,
                Some("choose a later time, or one of the copies in `ottla backup list DIR` with --topic NAME@RUN"),
            ),
            BackupError::Damaged { .. } => (
                CommandFailureKind::Failed,
                Some(
                    "`ottla backup verify DIR` finds all damaged files; `ottla backup DIR --anew` copies topics again",
                ),
            ),
            BackupError::Io { source, .. } if source.kind() == std::io::ErrorKind::StorageFull => (
                CommandFailureKind::Failed,
                Some("`ottla backup prune DIR` frees space, with --records-before TIME also without a newer run"),
            ),
            BackupError::Store { source, .. } | BackupError::StoreSettings(source) => {
                (CommandFailureKind::Failed, source.advice())
            }
            _ => (CommandFailureKind::Failed, None),
        };
        CommandError::of(kind, error).with_hint(hint)
    }
}
