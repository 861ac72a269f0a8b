//! Moves replicas and leaders by the plans of [`metadata::balance`], without a request (ADR 26).
//!
//! The balancer looks at the cluster metadata once a second, and more often while it moves replicas. Each check returns
//! the records of one batch: reassignments, together with the marks by which the next active controller continues. A
//! look at a cluster with nothing to do visits no partition, and brokers send no reports to it.

mod commands;
mod layout;
mod reports;
mod running_moves;
mod status;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use metadata::balance::marks::BalancerMarks;
use metadata::balance::settings::{BalanceMode, BalanceSettings};
use metadata::balance::{Move, MoveReason, Obstacle, Plan, PlanOptions, plan};
use metadata::decide::TopicReplicationDefaults;
use metadata::{Image, LogEnd, Partition, Record, Refusal};
use record::BrokerId;

pub use commands::BalancerCommand;
pub use reports::{LogSize, SizeReport};
pub use status::{BalancerMove, BalancerState, BalancerStatus, BalancerSummary};

use reports::SizeReports;
use running_moves::RunningMoves;
use status::{Hold, ReviewResult};

/// The time between two checks while nothing moves, and between two reports of a broker while something does.
const PAUSE: Duration = Duration::from_secs(1);
/// The time between two checks while replicas move.
const BUSY_PAUSE: Duration = Duration::from_millis(200);
/// The time that each partition adds to the pause after a plan, so that planning takes a small share of the thread.
const PAUSE_PER_PARTITION: Duration = Duration::from_micros(10);

/// The balancer of a controller. Everything except its settings is soft state, which a new active controller lacks.
#[derive(Debug, Default)]
pub(crate) struct Balancer {
    defaults: TopicReplicationDefaults,
    at_startup: BTreeMap<String, String>,
    next_tick: Duration,
    /// The brokers that are not being drained, each with its epoch if it is in service.
    service: Vec<(BrokerId, Option<i64>)>,
    /// The time of the latest change of `service`, or at which this controller became the active one.
    steady_since: Duration,
    reports: SizeReports,
    moves: RunningMoves,
    /// The circumstances of the latest review; `None` if the next check must review again.
    reviewed: Option<ReviewTriggers>,
    next_review: Duration,
    review_result: ReviewResult,
    summary: BalancerSummary,
}

/// The facts whose change makes the balancer review the cluster before its interval has passed.
#[derive(Debug, PartialEq)]
struct ReviewTriggers {
    settings: BalanceSettings,
    marks: BalancerMarks,
    /// The nodes to empty: those that an operator drains, and one that is down for too long.
    draining: BTreeSet<BrokerId>,
    hold: Option<Hold>,
    /// The end of the metadata log while a node waits for its share or its drain; `None` otherwise.
    end: Option<LogEnd>,
}

impl ReviewTriggers {
    /// Returns whether the balancer follows all goals, and not only drains.
    fn balances(&self) -> bool {
        self.settings.mode == BalanceMode::Continuous || self.marks.has_unfinished_balance()
    }

    /// Makes a balance due if `plan` gives replicas to a node that waits for room. Until then only drains remain in the
    /// plan: the wait may never end, and other moves would keep undoing the placements of users.
    fn await_space(&mut self, plan: &mut Plan) {
        let BalancerMarks { due, full, .. } = &mut self.marks;
        let copies = plan.moves.iter().filter(|planned| planned.reason != MoveReason::Leaders);
        due.extend(copies.map(|planned| planned.to).filter(|to| full.contains(to)));
        if !due.is_empty() {
            full.clear();
        } else if !full.is_empty() {
            plan.moves.retain(|planned| planned.reason == MoveReason::Drain);
            plan.next.retain(|planned| planned.reason == MoveReason::Drain);
        }
    }

    /// Marks the balance as finished, except for the nodes in `obstacles` that lack room for their share.
    fn end_balance(&mut self, obstacles: &[Obstacle]) {
        if !std::mem::take(&mut self.marks.due).is_empty() && obstacles.is_empty() {
            tracing::info!("the cluster is balanced");
        }
        let full = obstacles.iter().filter_map(|obstacle| match obstacle {
            Obstacle::FullDisk { node, .. } if self.settings.mode == BalanceMode::Join => Some(*node),
            _ => None,
        });
        self.marks.full = full.collect();
    }
}

impl Balancer {
    /// Creates the balancer of a node whose settings at startup have the configs `at_startup`.
    pub(crate) fn new(defaults: TopicReplicationDefaults, at_startup: BTreeMap<String, String>) -> Balancer {
        Balancer { defaults, at_startup, ..Balancer::default() }
    }

    /// Begins the work of a new active controller.
    pub(crate) fn begin(&mut self, now: Duration) {
        let fresh = Balancer::new(self.defaults, std::mem::take(&mut self.at_startup));
        *self = Balancer { next_tick: now + PAUSE, steady_since: now, ..fresh };
    }

    /// Returns whether it is time for [`Balancer::tick`].
    pub(crate) fn is_due(&self, now: Duration) -> bool {
        now >= self.next_tick
    }

    /// Stores the report of a broker. Drops the report if no reports are requested, because no newer one would follow.
    pub(crate) fn take_report(&mut self, image: &Image, report: SizeReport) {
        if metadata::balance::marks::report_interval(image).is_some() {
            self.reports.put(report);
        }
    }

    /// Returns the records that belong to the registration of `broker`, if the cluster doesn't know the broker yet.
    pub(crate) fn with_registration(&self, image: &Image, broker: BrokerId) -> Vec<Record> {
        if image.broker(broker).is_some() {
            return Vec::new();
        }
        let marks = BalancerMarks::read(image);
        let mut wanted = marks.clone();
        // The drain of a removed node must not pass to the next node with this id.
        wanted.draining.remove(&broker);
        if self.settings(image).mode != BalanceMode::Off && !image.topics().is_empty() {
            wanted.due.insert(broker);
        }
        marks.records_toward(&wanted)
    }

    /// Returns the records that carry out the command of an operator.
    pub(crate) fn command(&mut self, image: &Image, command: BalancerCommand) -> Result<Vec<Record>, Refusal> {
        let records = commands::decide(image, &self.defaults, self.settings(image).mode, command)?;
        if !records.is_empty() {
            self.next_tick = Duration::ZERO;
        }
        Ok(records)
    }

    /// Returns the records that begin, cancel and forget moves. `suspects` are the brokers that have probably failed.
    pub(crate) fn tick(&mut self, image: &Image, suspects: &[BrokerId], now: Duration) -> Vec<Record> {
        let (settings, before) = (self.settings(image), BalancerMarks::read(image));
        let mut marks = before.clone();
        marks.draining.retain(|id| image.broker(*id).is_some());
        marks.due.retain(|_| settings.mode != BalanceMode::Off);
        marks.full.retain(|_| settings.mode == BalanceMode::Join);
        self.watch_service(image, suspects, &marks, now);
        if self.moves.forget_ended(image, &settings, &mut marks, now) {
            self.reports.outdate(image);
        }
        if self.moves.expire_cooldowns(now) {
            self.reviewed = None;
        }
        self.next_tick = now;
        let stalled = self.moves.take_stalled(image, &self.reports, &settings, &mut marks, now);
        let mut records = running_moves::cancel(image, &self.defaults, &stalled);
        let mut present = self.triggers(image, settings, marks, now);
        // A plan in the same batch as a cancellation would count the cancelled moves as finished.
        let is_new = self.reviewed.as_ref() != Some(&present) || now >= self.next_review;
        if stalled.is_empty() && (is_new || self.review_result.needs_review(&present.marks)) {
            self.next_review = now + present.settings.interval;
            (self.review_result, records) = self.review(image, suspects, &mut present, now);
        }
        let is_busy = self.review_result.is_busy() || !present.marks.moves.is_empty();
        self.next_tick += if is_busy { BUSY_PAUSE } else { PAUSE };
        let idle_interval =
            self.review_result.needs_reports(present.settings.mode).then_some(present.settings.interval);
        present.marks.report_interval = if is_busy { Some(PAUSE) } else { idle_interval };
        if present.marks.report_interval.is_none() {
            self.reports = SizeReports::default();
        }
        records.extend(before.records_toward(&present.marks));
        self.summary = self.review_result.summary(&present.marks);
        self.reviewed = stalled.is_empty().then_some(present);
        records
    }

    /// Returns the state and the numbers of the balancer after the latest [`Balancer::tick`].
    pub(crate) fn summary(&self) -> BalancerSummary {
        self.summary
    }

    /// Returns the state of the balancer for an operator.
    pub(crate) fn status(&self, image: &Image) -> BalancerStatus {
        let (settings, marks) = (self.settings(image), BalancerMarks::read(image));
        let is_reviewed = self.reviewed.as_ref().is_some_and(|last| last.settings == settings && last.marks == marks);
        let balances = match settings.mode {
            BalanceMode::Off => false,
            BalanceMode::Join => marks.has_unfinished_balance(),
            BalanceMode::Continuous => true,
        };
        // Somebody who waits for the share of a node that has just joined must not hear that the balancer is idle.
        let review_result = match is_reviewed {
            true => &self.review_result,
            false if balances || !marks.draining.is_empty() => &ReviewResult::Planning,
            false => &ReviewResult::NoTask,
        };
        BalancerStatus {
            summary: review_result.summary(&marks),
            reason: review_result.reason(&marks),
            is_paused_by_operator: marks.is_paused,
            draining: marks.draining.iter().copied().collect(),
            moves: running_moves::describe(image, &marks, &self.reports),
            settings,
        }
    }

    fn settings(&self, image: &Image) -> BalanceSettings {
        BalanceSettings::read(image, self.defaults.node, &self.at_startup)
    }

    fn watch_service(&mut self, image: &Image, suspects: &[BrokerId], marks: &BalancerMarks, now: Duration) {
        let staying =
            image.brokers().filter(|one| !marks.draining.contains(&one.id) && !image.is_only_controller(one.id));
        let service = staying.map(|one| (one.id, layout::serves(one, suspects).then_some(one.epoch))).collect();
        if self.service != service {
            (self.service, self.steady_since) = (service, now);
        }
    }

    fn triggers(
        &self,
        image: &Image,
        settings: BalanceSettings,
        marks: BalancerMarks,
        now: Duration,
    ) -> ReviewTriggers {
        let steady_for = now.saturating_sub(self.steady_since);
        let down: Vec<BrokerId> = self.service.iter().filter(|(_, epoch)| epoch.is_none()).map(|(id, _)| *id).collect();
        let mut draining = marks.draining.clone();
        let replaces =
            settings.mode != BalanceMode::Off && settings.replace_after.is_some_and(|time| steady_for >= time);
        // With several nodes down, the fault is more likely one of the network, and the others would fill up.
        draining.extend(down.first().filter(|_| replaces && down.len() == 1));
        let delay = if marks.has_unfinished_balance() { settings.join_delay } else { settings.restart_delay };
        let hold = match down.first() {
            Some(node) => Some(Hold::NodeDown(*node)),
            None if steady_for < delay => Some(Hold::RecentChange(delay)),
            None => self.moves.awaits_deletion(now).then_some(Hold::Deletion),
        };
        let end = (!draining.is_empty() || !marks.due.is_empty()).then(|| image.end());
        ReviewTriggers { settings, marks, draining, hold, end }
    }

    /// Makes a plan unless the balancer has no task or must wait. Returns the outlook, and the records that begin the
    /// next moves. Updates the marks in `present`.
    fn review(
        &mut self,
        image: &Image,
        suspects: &[BrokerId],
        present: &mut ReviewTriggers,
        now: Duration,
    ) -> (ReviewResult, Vec<Record>) {
        let scope = match self.scope(image, suspects, present) {
            Ok(scope) => scope,
            Err(review_result) => return (review_result, Vec::new()),
        };
        // A node that joins or leaves may need several replicas of one partition to move.
        let is_urgent = scope != Scope::Balance || present.marks.has_unfinished_balance();
        let only_drains = scope == Scope::Drains;
        let is_in_cooldown = |key| self.moves.is_in_cooldown(key, is_urgent);
        let cluster = layout::of(image, suspects, &present.draining, &present.settings, &self.reports, is_in_cooldown);
        let count: usize = cluster.topics.iter().map(|topic| topic.partitions.len()).sum();
        self.next_tick = now + PAUSE_PER_PARTITION * u32::try_from(count).unwrap_or(u32::MAX);
        let mut planned = plan(&cluster, &PlanOptions { only_drains, ..present.settings.limits });
        present.await_space(&mut planned);
        let Plan { moves, next, obstacles } = planned;
        let (begun, records) = running_moves::begin(image, &self.defaults, &next, &mut present.marks);
        let failure = self.moves.failure();
        let has_reassignments = !present.marks.due.is_empty() && partitions(image).any(Partition::is_reassigning);
        let is_waiting = !moves.is_empty() || has_reassignments || only_drains;
        if !is_waiting && present.marks.moves.is_empty() && failure.is_none() {
            present.end_balance(&obstacles);
        }
        let review_result = match obstacles.first().map(ToString::to_string).or(failure) {
            _ if begun > 0 || !present.marks.moves.is_empty() => {
                ReviewResult::Moving { moves: moves.len() - begun, bytes: bytes(&moves).saturating_sub(bytes(&next)) }
            }
            Some(trouble) => ReviewResult::Stuck(trouble),
            None if is_waiting => ReviewResult::Held(Hold::OtherReassignments),
            None => ReviewResult::Balanced,
        };
        (review_result, records)
    }

    /// Returns the goals that a plan may follow now. The error is the reason why there is no plan.
    fn scope(&self, image: &Image, suspects: &[BrokerId], present: &ReviewTriggers) -> Result<Scope, ReviewResult> {
        let is_draining = |partition: &Partition| partition.replicas.iter().any(|id| present.draining.contains(id));
        let drains = !present.draining.is_empty() && partitions(image).any(is_draining);
        if present.marks.is_paused || !(drains || present.balances()) || image.brokers().nth(1).is_none() {
            return Err(ReviewResult::NoTask);
        }
        if let Some(node) = image.kafka_node() {
            return Err(ReviewResult::Held(Hold::KafkaNode(node)));
        }
        // Drains don't wait: the node to empty may be the one that is down.
        let hold = present.balances().then(|| present.hold.clone().or_else(|| under_replicated(image)));
        let scope = match hold {
            Some(None) if drains => Scope::DrainsAndBalance,
            Some(None) => Scope::Balance,
            Some(Some(hold)) if !drains => return Err(ReviewResult::Held(hold)),
            _ => Scope::Drains,
        };
        let mut serving = image.brokers().filter(|broker| layout::serves(broker, suspects));
        match serving.find(|broker| !self.reports.is_current(broker)) {
            Some(broker) => Err(ReviewResult::AwaitsReport(broker.id)),
            None => Ok(scope),
        }
    }
}

/// The goals that a plan follows.
#[derive(Debug, PartialEq, Eq)]
enum Scope {
    Drains,
    Balance,
    DrainsAndBalance,
}

fn partitions(image: &Image) -> impl Iterator<Item = &Partition> {
    image.topics().iter().flat_map(|topic| &topic.partitions)
}

/// Returns the number of bytes that `moves` copy, as far as it is known.
fn bytes(moves: &[Move]) -> u64 {
    moves.iter().filter_map(|planned| planned.bytes).fold(0, u64::saturating_add)
}

/// Returns the hold for the first partition without a leader or with a replica out of sync. Replicas that are being
/// added don't count.
fn under_replicated(image: &Image) -> Option<Hold> {
    let is_whole = |partition: &Partition| {
        let is_fine = |id: &BrokerId| partition.isr.contains(id) || partition.adding_replicas().contains(id);
        partition.leader.is_some() && partition.replicas.iter().all(is_fine)
    };
    image.topics().iter().find_map(|topic| {
        let (index, _) = topic.partitions().find(|(_, partition)| !is_whole(partition))?;
        Some(Hold::UnderReplicated(topic.name.clone(), index))
    })
}

#[cfg(test)]
mod tests;
