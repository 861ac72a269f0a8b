//! Looks for given-up records that come back without a break, as when the source's repair accepts an old file.

use std::sync::Arc;

use backup::cut::TopicCut;
use client::{IdentifiedPartition, TopicPartition};
use metadata::records::MirrorRecord;
use wire::messages::commit_link::{GivenUpOffsets, stop_kind};

use crate::commits;
use crate::decide::checkpoint::Mirrors;
use crate::decide::topics::{returned_reason, stop};
use crate::error::LinkError;
use crate::source::Source;

/// Given-up offsets of a running mirror, with a cut that the mirror has reached.
pub struct PassedRange<'a> {
    mirror: &'a MirrorRecord,
    noted: GivenUpOffsets,
    cut: &'a TopicCut,
}

impl<'a> PassedRange<'a> {
    pub fn all(mirrors: &Mirrors<'a>, cut: &'a [TopicCut]) -> Vec<PassedRange<'a>> {
        let running = cut.iter().filter_map(|cut| Some((&mirrors.of(cut)?.mirror, cut)));
        let ranges = |(mirror, cut): (&'a MirrorRecord, _)| {
            mirror.given_up.iter().map(move |&noted| PassedRange { mirror, noted, cut })
        };
        running.flat_map(ranges).collect()
    }

    /// Stops the mirror and fails if the source has records in the range.
    pub async fn check(&self, source: &Source) -> Result<(), LinkError> {
        let (PassedRange { mirror, noted, cut }, index) = (self, self.noted.index);
        let bounds = cut.starts.get(index.0 as usize).zip(cut.high_watermarks.get(index.0 as usize));
        let Some((start, end)) = bounds else { return Ok(()) };
        let name = TopicPartition { topic: mirror.name.to_string(), partition: index };
        let (partition, offsets) = (
            IdentifiedPartition { name, topic_id: mirror.source_id },
            noted.first.max(*start)..(noted.last + 1).min(*end),
        );
        if !source.client().await?.admin().batch_transfer().has_returned(&partition, offsets, false).await? {
            return Ok(());
        }
        let reason = format!("in partition {index}, {}", returned_reason(noted));
        let stopped = (Arc::new(MirrorRecord::clone(mirror)), stop(stop_kind::DIVERGED, reason.clone()));
        commits::stop(&source.cx, source.link.id, vec![stopped]).await?;
        Err(LinkError::new(reason))
    }
}
