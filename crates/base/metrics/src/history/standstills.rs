//! The times since which committed offsets with lag have not moved.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The committed offsets with lag in one measurement, by group and topic.
#[derive(Debug, Default)]
pub struct Standstills(BTreeMap<GroupAndTopic, Box<[Standstill]>>);

type GroupAndTopic = (Arc<str>, Arc<str>);

/// A committed offset that records follow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Standstill {
    pub partition: i32,
    /// The committed offset.
    pub offset: i64,
    /// The number of offsets from `offset` to the end of the partition.
    pub lag: i64,
    /// The time of the first measurement with this offset and with lag, on the monotonic clock.
    pub since: Duration,
}

impl Standstills {
    /// Adds the offsets that are `behind` in one topic, sorted by partition. Those that the `earlier` measurement had
    /// too keep their times.
    pub fn add(&mut self, key: GroupAndTopic, mut behind: Box<[Standstill]>, earlier: &Standstills) {
        let earlier = earlier.0.get(&key).map_or(&[][..], |earlier| earlier);
        for now in &mut behind {
            let found =
                earlier.binary_search_by_key(&(now.partition, now.offset), |then| (then.partition, then.offset));
            now.since = found.map_or(now.since, |at| earlier[at].since);
        }
        if !behind.is_empty() {
            self.0.insert(key, behind);
        }
    }

    /// Returns each offset with its group and its topic, sorted by these.
    pub fn all(&self) -> impl Iterator<Item = (&str, &str, &Standstill)> {
        self.0.iter().flat_map(|((group, topic), offsets)| offsets.iter().map(move |one| (&**group, &**topic, one)))
    }

    /// Returns the offsets of `group`, by topic.
    pub fn of_group(&self, group: &str) -> impl Iterator<Item = (&str, &[Standstill])> + use<'_> {
        let group: Arc<str> = group.into();
        let from_group = self.0.range((Arc::clone(&group), Arc::from(""))..);
        from_group.take_while(move |((of, _), _)| *of == group).map(|((_, topic), offsets)| (&**topic, &**offsets))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_starts_over_when_an_offset_moves_or_has_no_lag() {
        let measurements = [&[(0, 5), (1, 5), (2, 5)][..], &[(0, 5), (1, 6)], &[(0, 5), (1, 6), (2, 5)]];
        let last = (0..).map(Duration::from_secs).zip(measurements).fold(
            Standstills::default(),
            |earlier, (since, behind)| {
                let mut next = Standstills::default();
                for group in ["g", "g2"] {
                    let behind =
                        behind.iter().map(|&(partition, offset)| Standstill { partition, offset, lag: 1, since });
                    next.add((group.into(), "t".into()), behind.collect(), &earlier);
                }
                next
            },
        );
        let seconds = last.of_group("g").flat_map(|(_, offsets)| offsets).map(|one| one.since.as_secs());
        assert_eq!(Vec::from_iter(seconds), [0, 1, 2]);
    }
}
