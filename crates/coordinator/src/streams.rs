//! The requests of streams groups (KIP-1071).

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::records::streams::StreamsRecord;
use crate::runtime::streams_timers::StreamsTimer;
use crate::{CoordinatorStep, Shard};

impl Shard {
    pub(crate) fn replay_streams(&mut self, record: &StreamsRecord) {
        match *record {}
    }

    pub(crate) fn loaded_streams(&mut self, _step: &mut CoordinatorStep<'_>) {}

    pub(crate) fn streams_timer_expired(&mut self, _step: &mut CoordinatorStep<'_>, timer: StreamsTimer) {
        match timer {}
    }

    pub(crate) fn streams_topics_changed(&mut self, _names: &BTreeSet<Arc<str>>) {}
}
