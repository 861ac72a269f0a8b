//! [`ShareProgress`]: the records that share groups have finished beyond their start offsets.
//!
//! Apache Kafka stores a start offset that trails the last acknowledgement. Only the lag shows that a group is done.

use std::collections::{BTreeSet, HashMap};
use std::ops::Range;
use std::sync::Arc;

use backup::cut::TopicCut;
use client::{Admin, SharePartitionLag};
use futures_util::future::join_all;
use record::{Offset, PartitionIndex, TopicId};

use super::quiet::GROUPS_AT_A_TIME;

/// The progress of the source's share groups between two cuts.
#[derive(Default)]
pub struct ShareProgress {
    /// The finished offsets from the stored start offset on, for each share partition without lag.
    finished: HashMap<(String, TopicId, PartitionIndex), Range<Offset>>,
    /// The groups that have finished some records beyond their start offsets, but not all. Also those that may have,
    /// because Kafka before 4.2 reports no lag, or because the request has failed.
    pub repeating: BTreeSet<Arc<str>>,
}

impl ShareProgress {
    /// Reads the lag of the share groups in the `earlier` cut. A group without lag has finished that cut's records.
    pub async fn read(admin: &Admin, earlier: &[TopicCut]) -> ShareProgress {
        let topics: HashMap<&str, _> = earlier.iter().map(|cut| (&*cut.topic.name, cut)).collect();
        let offsets = earlier.iter().flat_map(|cut| cut.offsets.iter().flatten());
        let groups: BTreeSet<&str> = offsets.filter(|one| one.is_share).map(|one| &*one.group).collect();
        let mut progress = ShareProgress::default();
        for groups in Vec::from_iter(groups).chunks(GROUPS_AT_A_TIME) {
            for (group, lags) in
                groups.iter().zip(join_all(groups.iter().map(|group| admin.share_group_lag(group))).await)
            {
                // The next cut sends the same request, and reports its failure.
                progress.repeating.extend(lags.is_err().then(|| Arc::from(*group)));
                for lag in lags.unwrap_or_default() {
                    topics.get(&*lag.partition.topic).into_iter().for_each(|cut| progress.add(group, cut, &lag));
                }
            }
        }
        progress
    }

    /// Moves the start offsets in a `later` cut past the finished records, whose results that cut has.
    pub fn advance(&self, later: &mut [TopicCut]) {
        for TopicCut { topic, offsets, .. } in later {
            for one in offsets.iter_mut().flatten().filter(|one| one.is_share) {
                let finished = self.finished.get(&(one.group.clone(), topic.id, one.partition));
                one.offset = finished.filter(|range| range.start == one.offset).map_or(one.offset, |range| range.end);
            }
        }
    }

    fn add(&mut self, group: &str, cut: &TopicCut, found: &SharePartitionLag) {
        let (index, at) = (found.partition.partition, found.partition.partition.0 as usize);
        let (Some(start), Some(end)) = (found.start, cut.high_watermarks.get(at)) else { return };
        if found.lag == Some(0) && start < *end {
            self.finished.insert((group.to_owned(), cut.topic.id, index), start..*end);
        } else if start.max(cut.starts[at]).0.saturating_add(found.lag.unwrap_or(0)) < end.0 {
            self.repeating.insert(group.into());
        }
    }
}
