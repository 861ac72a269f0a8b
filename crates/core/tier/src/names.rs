//! The keys of objects.

use std::fmt;

use host::Rng;
use record::{LeaderEpoch, Offset, PartitionIndex, Uuid};
use wire::Message;

pub(crate) const MANIFEST: &str = "manifest";
pub(crate) const HOLD: &str = "hold.";

/// The prefix with the objects of one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Message)]
pub struct Place {
    pub cluster: Uuid,
    /// The id of the remote log in the cluster metadata.
    pub log: Uuid,
    pub index: PartitionIndex,
}

impl Place {
    pub fn key(&self, name: &str) -> String {
        format!("{}/{}/{}/{name}", self.cluster, self.log, self.index)
    }

    /// Returns the name of the object by which this partition keeps another one from removing objects.
    pub fn hold_name(&self) -> String {
        format!("{HOLD}{}.{}", self.cluster, self.log)
    }

    /// Returns the partition that has written the hold with this `name` into this one's prefix.
    pub(crate) fn holder(&self, name: &str) -> Option<Place> {
        let (cluster, log) = name.strip_prefix(HOLD)?.trim_end_matches(".tmp").split_once('.')?;
        Some(Place { cluster: cluster.parse().ok()?, log: log.parse().ok()?, index: self.index })
    }
}

/// The beginning of the names of a segment's objects, or of a page. No name is used for two contents, so a request
/// that arrives late does no harm. Names sort by their offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Message)]
pub struct ObjectName {
    pub start: Offset,
    pub end: Offset,
    /// The epoch of the leader that has written the objects.
    pub epoch: LeaderEpoch,
    random: i64,
}

impl ObjectName {
    pub fn new(offsets: std::ops::Range<Offset>, epoch: LeaderEpoch, rng: &Rng) -> ObjectName {
        ObjectName { start: offsets.start, end: offsets.end, epoch, random: (rng.next_u64() >> 1) as i64 }
    }

    /// Returns the beginning of the `name` of an object, also of an unfinished file; `None` for all other names.
    pub fn parse(name: &str) -> Option<ObjectName> {
        let whole = name.strip_suffix(".tmp").unwrap_or(name);
        let mut numbers = whole.split_once('.')?.0.split('-').map(|number| number.parse::<i64>().ok());
        let mut next = || numbers.next().flatten();
        let (start, end, epoch) = (Offset(next()?), Offset(next()?), LeaderEpoch(next()?.try_into().ok()?));
        let parsed = ObjectName { start, end, epoch, random: next()? };
        let is_ours = match next() {
            Some(number) => whole == parsed.batches(number.try_into().ok()?),
            None => whole == parsed.index() || whole == parsed.page(),
        };
        is_ours.then_some(parsed)
    }

    pub(crate) fn batches(&self, number: i32) -> String {
        format!("{self}-{number}.log")
    }

    pub(crate) fn index(&self) -> String {
        format!("{self}.meta")
    }

    pub(crate) fn page(&self) -> String {
        format!("{self}.page")
    }
}

impl fmt::Display for ObjectName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:020}-{}-{}-{}", self.start.0, self.end, self.epoch, self.random)
    }
}
