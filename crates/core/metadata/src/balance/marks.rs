//! The durable state of the controller's balancer, from which a new active controller continues.
//!
//! The marks are configs of the broker -2, which no cluster has. So Apache Kafka and earlier releases store and ignore
//! them, and no client sees or changes them.
//!
//! | key | value |
//! |---|---|
//! | `balancer.founded` | `true` in a cluster that was bootstrapped by a release with the balancer |
//! | `balancer.paused` | `true` while an operator has paused the balancer |
//! | `balancer.reports` | the milliseconds between two reports of a broker, while the balancer needs reports |
//! | `balancer.due.NODE` | `true` if the cluster was not balanced since the node joined, or since its drain began |
//! | `balancer.full.NODE` | `true` if the latest balance ended without room on the node for its share |
//! | `balancer.drain.NODE` | `true` while the balancer keeps the node empty |
//! | `balancer.move.TOPIC_ID.PARTITION` | `FROM TO REASON` for a move that the balancer has begun |

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use record::{BrokerId, PartitionIndex, TopicId};

use super::moves::MoveReason;
use crate::records::ConfigRecord;
use crate::{ConfigResource, Image, Record};

/// The broker whose configs are the marks. A node without a broker looks for its own configs under -1.
pub(crate) const OWNER: BrokerId = BrokerId(-2);
const BOOTSTRAPPED: &str = "balancer.founded";
const PAUSED: &str = "balancer.paused";
const REPORTS: &str = "balancer.reports";
const DUE: &str = "balancer.due.";
const FULL: &str = "balancer.full.";
const DRAIN: &str = "balancer.drain.";
const MOVE: &str = "balancer.move.";

/// The state of the balancer that the cluster metadata contain.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BalancerMarks {
    /// `true` if an operator has paused the balancer.
    pub is_paused: bool,
    /// The time between two reports of each broker; `None` while the balancer needs no reports.
    pub report_interval: Option<Duration>,
    /// The nodes that have joined, or whose drain has begun, since the cluster was balanced last.
    pub due: BTreeSet<BrokerId>,
    /// The nodes that had no room for their share at the end of the latest balance. They are due when they have some.
    pub full: BTreeSet<BrokerId>,
    /// The nodes that the balancer keeps empty.
    pub draining: BTreeSet<BrokerId>,
    /// The moves that the balancer has begun. A mark outlives its move for a moment.
    pub moves: BTreeMap<(TopicId, PartitionIndex), MarkedMove>,
}

/// A move that the balancer has begun.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MarkedMove {
    /// The broker that loses its replica.
    pub from: BrokerId,
    /// The broker that gets a replica.
    pub to: BrokerId,
    /// The goal that the move serves.
    pub reason: MoveReason,
}

impl BalancerMarks {
    /// Returns the marks in `image`. Those of later releases are left out.
    pub fn read(image: &Image) -> BalancerMarks {
        let below = |prefix| image.broker_configs(OWNER).into_iter().flat_map(move |configs| configs.below(prefix));
        let nodes = |prefix| below(prefix).filter_map(|(id, _)| id.parse().ok().map(BrokerId)).collect();
        BalancerMarks {
            is_paused: value(image, PAUSED).is_some(),
            report_interval: report_interval(image),
            due: nodes(DUE),
            full: nodes(FULL),
            draining: nodes(DRAIN),
            moves: below(MOVE).filter_map(|(key, value)| parse_move(key, value)).collect(),
        }
    }

    /// Returns whether a balance is due, or a node waits for room for its share.
    pub fn has_unfinished_balance(&self) -> bool {
        !self.due.is_empty() || !self.full.is_empty()
    }

    /// Returns the records that change these marks to `wanted`.
    pub fn records_toward(&self, wanted: &BalancerMarks) -> Vec<Record> {
        let (old, new) = (self.configs(), wanted.configs());
        let removed = old.keys().filter(|key| !new.contains_key(*key)).map(|key| record(key, None));
        let changed = new.iter().filter(|(key, value)| old.get(*key) != Some(*value));
        removed.chain(changed.map(|(key, value)| record(key, Some(value)))).collect()
    }

    fn configs(&self) -> BTreeMap<String, String> {
        let due = self.due.iter().map(|id| format!("{DUE}{id}"));
        let full = self.full.iter().map(|id| format!("{FULL}{id}"));
        let draining = self.draining.iter().map(|id| format!("{DRAIN}{id}"));
        let flags = due.chain(full).chain(draining).chain(self.is_paused.then(|| PAUSED.to_owned()));
        let moves = self.moves.iter().map(|((topic, index), MarkedMove { from, to, reason })| {
            (format!("{MOVE}{topic}.{index}"), format!("{from} {to} {}", reason.name()))
        });
        let reports = self.report_interval.map(|interval| (REPORTS.to_owned(), interval.as_millis().to_string()));
        flags.map(|key| (key, "true".to_owned())).chain(moves).chain(reports).collect()
    }
}

/// Returns the time between two reports of sizes that the balancer wants of each broker; `None` if it wants none.
pub fn report_interval(image: &Image) -> Option<Duration> {
    value(image, REPORTS)?.parse().ok().map(Duration::from_millis)
}

/// Returns the record that makes `join` the default of `ottla.balance` in a new cluster.
pub fn bootstrap_record() -> Record {
    record(BOOTSTRAPPED, Some("true"))
}

pub(super) fn is_bootstrapped_with_balancer(image: &Image) -> bool {
    value(image, BOOTSTRAPPED).is_some()
}

fn value<'i>(image: &'i Image, key: &str) -> Option<&'i str> {
    image.broker_configs(OWNER)?.value(key)
}

fn record(key: &str, value: Option<&str>) -> Record {
    ConfigRecord::new(&ConfigResource::Broker(OWNER), key, value.map(Arc::from)).into()
}

fn parse_move(key: &str, value: &str) -> Option<((TopicId, PartitionIndex), MarkedMove)> {
    let (topic, index) = key.split_once('.')?;
    let mut words = value.split(' ');
    let (from, to) = (BrokerId(words.next()?.parse().ok()?), BrokerId(words.next()?.parse().ok()?));
    let reason = MoveReason::named(words.next()?)?;
    Some(((topic.parse().ok()?, PartitionIndex(index.parse().ok()?)), MarkedMove { from, to, reason }))
}
