//! Runs moves of replicas to other brokers, and waits for them with a progress bar.

use std::io::{self, IsTerminal, Write as _};
use std::time::Duration;

use admin::cluster::move_progress::{POLL_INTERVAL, ReassignmentProgress, ReplicaCopyProgress};
use admin::escape::{KeptControlChars, escaped};
use client::{Admin, BalanceError, BalanceProgress, BalanceRun, RequestError, TopicPartition};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressFinish, ProgressStyle};
use tokio::time::{Instant, sleep};

use crate::command_error::CommandError;

/// The time for which a waiting command tolerates that nobody answers, for example while another controller takes over.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// Waits until none of these partitions is moving any more. Shows the progress if stderr is a terminal and `json` is
/// false.
pub async fn wait(admin: &Admin, partitions: &[TopicPartition], json: bool) -> Result<(), CommandError> {
    let (mut moves, begun) = (ReassignmentProgress::default(), Instant::now());
    let (bar, mut answered) = (bar(json), begun);
    loop {
        match moves.poll(admin, begun).await {
            Ok(()) if !partitions.iter().any(|partition| moves.moving.contains(partition)) => return Ok(()),
            Ok(()) => answered = Instant::now(),
            Err(error) => tolerate(error, answered)?,
        }
        draw(&moves, &bar);
        sleep(POLL_INTERVAL).await;
    }
}

/// Takes the steps of `run` until it is done, and returns its last state. Shows the progress like [`wait`], and says on
/// stderr why no move can begin.
pub async fn finish(mut run: BalanceRun, admin: &Admin, json: bool) -> Result<BalanceProgress, CommandError> {
    let (mut moves, begun) = (ReassignmentProgress::default(), Instant::now());
    let (bar, mut answered, mut reported) = (bar(json), begun, None);
    loop {
        match run.step().await {
            Ok(progress) if progress.is_done => return Ok(progress.clone()),
            Ok(progress) => {
                (answered, moves.planned) = (Instant::now(), (progress.planned_moves, progress.planned_bytes));
                let blocking_reason = blocking_reason(progress);
                if let Some(text) = blocking_reason.as_ref().filter(|_| blocking_reason != reported) {
                    let text = escaped(text.as_bytes(), KeptControlChars::Nothing);
                    let _ = bar.suspend(|| writeln!(io::stderr(), "waiting: {text}"));
                }
                reported = blocking_reason;
            }
            Err(BalanceError::Request(error)) => tolerate(error, answered)?,
            Err(cancelled) => return Err(cancelled.into()),
        }
        // A check that fails only leaves the bar as it is.
        if !bar.is_hidden() && moves.poll(admin, begun).await.is_ok() {
            draw(&moves, &bar);
        }
        sleep(POLL_INTERVAL).await;
    }
}

impl From<BalanceError> for CommandError {
    fn from(error: BalanceError) -> CommandError {
        match error {
            BalanceError::Request(error) => error.into(),
            cancelled => CommandError::failed(cancelled),
        }
    }
}

/// Returns the reason why no further move begins; `None` if moves begin.
fn blocking_reason(progress: &BalanceProgress) -> Option<String> {
    let halted = progress.balancer.as_ref().filter(|balancer| ["paused", "stuck"].contains(&balancer.state.as_str()));
    let halted = halted.map(|balancer| format!("the balancer is {}: {}", balancer.state, balancer.reason));
    let down = || progress.down.first().map(|id| format!("node {id} is down"));
    let out_of_sync = || (!progress.out_of_sync.is_empty()).then(|| "replicas are out of sync".to_owned());
    let deletion = || progress.awaits_deletion.then(|| "the files of moved replicas are being deleted".to_owned());
    halted.or_else(down).or_else(out_of_sync).or_else(deletion)
}

/// Returns `error` unless it may pass, and the cluster has `answered` not long ago.
fn tolerate(error: RequestError, answered: Instant) -> Result<(), RequestError> {
    if error.is_retriable() && answered.elapsed() < SILENCE_MAX { Ok(()) } else { Err(error) }
}

fn draw(moves: &ReassignmentProgress, bar: &ProgressBar) {
    let ReplicaCopyProgress { done, all } = moves.total();
    bar.set_length(all);
    bar.set_position(done);
    bar.set_message(moves.text());
}

/// Returns a bar that vanishes when it is dropped. It is hidden with `json`, or if stderr is no terminal.
fn bar(json: bool) -> ProgressBar {
    if json || !io::stderr().is_terminal() {
        return ProgressBar::hidden();
    }
    let style = ProgressStyle::with_template("{percent:>3} % {wide_bar} {msg}").expect("the template is valid");
    let bar = ProgressBar::with_draw_target(Some(0), ProgressDrawTarget::stderr());
    bar.with_style(style).with_finish(ProgressFinish::AndClear)
}
