//! The state of a streams group in memory (KIP-1071).

use std::sync::Arc;

use crate::Record;

/// A streams group with its members.
pub(crate) enum StreamsGroup {}

impl StreamsGroup {
    pub(crate) fn state_name(&self) -> &'static str {
        match *self {}
    }

    pub(crate) fn member_count(&self) -> usize {
        match *self {}
    }

    pub(crate) fn is_subscribed_to(&self, _topic: &str) -> bool {
        match *self {}
    }

    pub(crate) fn tombstones(&self, _name: &Arc<str>) -> Vec<Record> {
        match *self {}
    }
}
