//! The requests of share groups (KIP-932).

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::records::share::ShareRecord;
use crate::runtime::share_timers::ShareTimer;
use crate::{CoordinatorStep, Shard};

impl Shard {
    pub(crate) fn replay_share(&mut self, record: &ShareRecord) {
        match *record {}
    }

    pub(crate) fn loaded_share(&mut self, _step: &mut CoordinatorStep<'_>) {}

    pub(crate) fn share_timer_expired(&mut self, _step: &mut CoordinatorStep<'_>, timer: ShareTimer) {
        match timer {}
    }

    pub(crate) fn share_topics_deleted(
        &mut self,
        _step: &mut CoordinatorStep<'_>,
        _topics: &[(Arc<str>, record::TopicId)],
    ) {
    }

    pub(crate) fn share_topics_changed(&mut self, _names: &BTreeSet<Arc<str>>) {}
}
