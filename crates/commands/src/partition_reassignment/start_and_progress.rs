//! Moves of replicas to other brokers: how much is copied, how fast, and how long the rest takes.

use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};
use std::io::{self, IsTerminal, Write as _};
use std::time::Duration;

use client::{
    Admin, BalanceError, BalanceProgress, BalanceRun, BrokerId, Reassignment, Replica, RequestError, TopicPartition,
};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressFinish, ProgressStyle};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};
use tooling::escape::{KeptControlChars, escaped};
use tooling::formatting::{duration, plural, size};

use crate::command_error::CommandError;

/// The time between two looks at the progress.
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// The time over which the rate of copying is measured.
const RATE_OVER: Duration = Duration::from_secs(10);
/// The time for which a waiting command tolerates that nobody answers, for example while another controller takes over.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// The bytes that a new replica has, and those that it will have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct ReplicaCopyProgress {
    done: u64,
    all: u64,
}

/// The new replicas that are copied, by partition and broker.
type CopyProgressByReplica = HashMap<(TopicPartition, BrokerId), ReplicaCopyProgress>;

/// The moves that were in progress at the first look or later.
#[derive(Debug, Default)]
pub struct ReassignmentProgress {
    /// The partitions that were moving at the last look.
    moving: HashSet<TopicPartition>,
    copies: CopyProgressByReplica,
    /// The latest looks: their times, and the number of bytes that were copied then.
    looks: VecDeque<(Duration, u64)>,
    /// The number of moves that have not begun yet, and their bytes.
    planned: (usize, u64),
}

impl ReassignmentProgress {
    /// Asks the cluster for all moves twice within a second, so that their rate is known. Returns `None` if there are
    /// none.
    pub async fn in_progress(admin: &Admin) -> Result<Option<ReassignmentProgress>, RequestError> {
        let (mut moves, begun) = (ReassignmentProgress::default(), Instant::now());
        moves.look(admin, begun).await?;
        if moves.moving.is_empty() {
            return Ok(None);
        }
        sleep(LOOK_EVERY).await;
        moves.look(admin, begun).await?;
        Ok(Some(moves))
    }

    async fn look(&mut self, admin: &Admin, begun: Instant) -> Result<(), RequestError> {
        let moving = admin.list_reassignments().await?;
        let partitions: Vec<TopicPartition> = moving.iter().map(|found| found.partition.clone()).collect();
        let mut brokers: Vec<BrokerId> = moving.iter().flat_map(|found| found.replicas.iter().copied()).collect();
        brokers.sort_unstable();
        brokers.dedup();
        let replicas = match partitions.is_empty() {
            true => BTreeMap::new(),
            false => admin.describe_replicas(&brokers, Some(&partitions)).await,
        };
        self.note(begun.elapsed(), partitions.into_iter().collect(), copies(&moving, &replicas));
        Ok(())
    }

    /// Stores what a look has found. New replicas that are no longer listed are complete.
    fn note(&mut self, now: Duration, moving: HashSet<TopicPartition>, found: CopyProgressByReplica) {
        for (replica, copied) in &mut self.copies {
            if !found.contains_key(replica) {
                copied.done = copied.all;
            }
        }
        // Complete replicas stay in the map, so that the progress never goes back when one ends.
        self.copies.extend(found);
        self.moving = moving;
        self.looks.push_back((now, self.total().done));
        while self.looks.len() > 2 && now - self.looks[1].0 >= RATE_OVER {
            self.looks.pop_front();
        }
    }

    fn total(&self) -> ReplicaCopyProgress {
        let add = |sum: ReplicaCopyProgress, copied: &ReplicaCopyProgress| ReplicaCopyProgress {
            done: sum.done + copied.done,
            all: sum.all + copied.all,
        };
        self.copies.values().fold(ReplicaCopyProgress { done: 0, all: self.planned.1 }, add)
    }

    /// Returns the number of bytes that are copied each second; `None` before the second look.
    fn bytes_per_second(&self) -> Option<u64> {
        let ((from, before), (to, now)) = (self.looks.front()?, self.looks.back()?);
        let time = *to - *from;
        (!time.is_zero()).then(|| (now.saturating_sub(*before) as f64 / time.as_secs_f64()) as u64)
    }

    /// Returns the time until everything is copied at the present rate; `None` if nothing is being copied.
    fn time_left(&self) -> Option<Duration> {
        let ReplicaCopyProgress { done, all } = self.total();
        let rate = self.bytes_per_second().filter(|rate| *rate > 0)?;
        Some(Duration::from_secs((all - done).div_ceil(rate)))
    }

    /// Describes the progress for people.
    pub fn text(&self) -> String {
        let ReplicaCopyProgress { done, all } = self.total();
        let rate = self.bytes_per_second().map(|rate| format!(", {} per second", size(rate))).unwrap_or_default();
        let left = self.time_left().map(|left| format!(", about {} left", duration(left))).unwrap_or_default();
        let moving = plural(self.moving.len() as u64, "moving partition");
        let planned = if self.planned.0 > 0 { format!(" and {} to come", self.planned.0) } else { String::new() };
        format!("{moving}{planned}: {} of {} copied{rate}{left}", size(done), size(all))
    }

    fn draw(&self, bar: &ProgressBar) {
        let ReplicaCopyProgress { done, all } = self.total();
        bar.set_length(all);
        bar.set_position(done);
        bar.set_message(self.text());
    }

    /// Describes the progress for scripts.
    pub fn json(&self) -> Value {
        let ReplicaCopyProgress { done, all } = self.total();
        json!({
            "partitions": self.moving.len(),
            "copied": done,
            "size": all,
            "bytes_per_second": self.bytes_per_second(),
            "seconds_left": self.time_left().map(|left| left.as_secs()),
        })
    }
}

/// Returns the sizes of the replicas that brokers are getting. A new replica will be as large as the largest complete
/// one.
fn copies(moving: &[Reassignment], replicas: &BTreeMap<(TopicPartition, BrokerId), Replica>) -> CopyProgressByReplica {
    let mut copies = CopyProgressByReplica::new();
    for found in moving {
        let bytes = |broker: BrokerId| replicas.get(&(found.partition.clone(), broker)).map_or(0, |one| one.size_bytes);
        let complete = found.replicas.iter().filter(|broker| !found.adding.contains(broker));
        let all = complete.map(|&broker| bytes(broker)).max().unwrap_or(0);
        copies.extend(found.adding.iter().map(|&broker| {
            let copied = ReplicaCopyProgress { done: bytes(broker).min(all), all };
            ((found.partition.clone(), broker), copied)
        }));
    }
    copies
}

/// Starts to move partitions to other brokers. If the cluster refuses one of the moves, cancels those that have begun.
pub async fn begin(admin: &Admin, targets: &[(TopicPartition, Vec<BrokerId>)]) -> Result<(), CommandError> {
    CommandError::of_all(admin.reassign_all(targets).await?.into_iter().map(CommandError::from))
}

/// Waits until none of these partitions is moving any more. Shows the progress if stderr is a terminal and `json` is
/// false.
pub async fn wait(admin: &Admin, partitions: &[TopicPartition], json: bool) -> Result<(), CommandError> {
    let (mut moves, begun) = (ReassignmentProgress::default(), Instant::now());
    let (bar, mut answered) = (bar(json), begun);
    loop {
        match moves.look(admin, begun).await {
            Ok(()) if !partitions.iter().any(|partition| moves.moving.contains(partition)) => return Ok(()),
            Ok(()) => answered = Instant::now(),
            Err(error) => tolerate(error, answered)?,
        }
        moves.draw(&bar);
        sleep(LOOK_EVERY).await;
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
                let hindrance = hindrance(progress);
                if let Some(text) = hindrance.as_ref().filter(|_| hindrance != reported) {
                    let text = escaped(text.as_bytes(), KeptControlChars::Nothing);
                    let _ = bar.suspend(|| writeln!(io::stderr(), "waiting: {text}"));
                }
                reported = hindrance;
            }
            Err(BalanceError::Request(error)) => tolerate(error, answered)?,
            Err(cancelled) => return Err(cancelled.into()),
        }
        // A look that fails only leaves the bar as it is.
        if !bar.is_hidden() && moves.look(admin, begun).await.is_ok() {
            moves.draw(&bar);
        }
        sleep(LOOK_EVERY).await;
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
fn hindrance(progress: &BalanceProgress) -> Option<String> {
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

/// Returns a bar that vanishes when it is dropped. It is hidden with `json`, or if stderr is no terminal.
fn bar(json: bool) -> ProgressBar {
    if json || !io::stderr().is_terminal() {
        return ProgressBar::hidden();
    }
    let style = ProgressStyle::with_template("{percent:>3} % {wide_bar} {msg}").expect("the template is valid");
    let bar = ProgressBar::with_draw_target(Some(0), ProgressDrawTarget::stderr());
    bar.with_style(style).with_finish(ProgressFinish::AndClear)
}

#[cfg(test)]
mod tests {
    use client::PartitionIndex;

    use super::*;

    const MIB: u64 = 1 << 20;

    fn partition(index: i32) -> TopicPartition {
        TopicPartition { topic: "t".to_owned(), partition: PartitionIndex(index) }
    }

    /// Notes a look after `seconds` at which each of `found`, a partition with its copied MiB of 100, was moving to
    /// broker 2.
    fn look(moves: &mut ReassignmentProgress, seconds: u64, found: &[(i32, u64)]) {
        let moving = found.iter().map(|(index, _)| partition(*index)).collect();
        let copied = |done: u64| ReplicaCopyProgress { done: done * MIB, all: 100 * MIB };
        let found = found.iter().map(|(index, done)| ((partition(*index), BrokerId(2)), copied(*done))).collect();
        moves.note(Duration::from_secs(seconds), moving, found);
    }

    #[test]
    fn the_rest_is_expected_to_take_as_long_as_the_last_seconds_say() {
        let mut moves = ReassignmentProgress::default();
        look(&mut moves, 0, &[(0, 10), (1, 0)]);
        assert_eq!(moves.text(), "2 moving partitions: 10.0 MiB of 200.0 MiB copied");
        look(&mut moves, 2, &[(0, 60), (1, 10)]);
        let text = "2 moving partitions: 70.0 MiB of 200.0 MiB copied, 30.0 MiB per second, about 5 s left";
        assert_eq!(moves.text(), text);
        // A partition that no longer moves is complete.
        look(&mut moves, 4, &[(1, 20)]);
        assert_eq!((moves.total().done, moves.moving.len()), (120 * MIB, 1));
        // Nothing was copied in the last ten seconds.
        look(&mut moves, 20, &[(1, 20)]);
        look(&mut moves, 31, &[(1, 20)]);
        assert_eq!((moves.bytes_per_second(), moves.time_left()), (Some(0), None));
    }
}
