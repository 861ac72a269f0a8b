//! The state of a share group in memory (KIP-932).

use std::sync::Arc;

use crate::Record;

/// A share group with its members.
pub(crate) enum ShareGroup {}

impl ShareGroup {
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
