//! Holds the smallest and largest values that the operator allows consumer groups to set for themselves
//! (`group.consumer.min.*`, `group.consumer.max.*`).

/// The smallest and the largest value that a consumer group may set for one of its settings, both included, in
/// milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GroupSettingRange {
    /// The smallest value that a group may set, in milliseconds, from `group.consumer.min.*`.
    pub least: i64,
    /// The largest value that a group may set, in milliseconds, from `group.consumer.max.*`.
    pub most: i64,
}

/// The values that the operator allows single consumer groups to set for themselves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConsumerGroupBounds {
    /// The smallest and largest `consumer.session.timeout.ms` that a group may set.
    pub session_timeout: GroupSettingRange,
    /// The smallest and largest `consumer.heartbeat.interval.ms` that a group may set.
    pub heartbeat_interval: GroupSettingRange,
    /// The smallest and largest `consumer.assignment.interval.ms` that a group may set.
    pub assignment_interval: GroupSettingRange,
}

impl Default for ConsumerGroupBounds {
    fn default() -> ConsumerGroupBounds {
        ConsumerGroupBounds {
            session_timeout: GroupSettingRange { least: 45_000, most: 60_000 },
            heartbeat_interval: GroupSettingRange { least: 5_000, most: 15_000 },
            assignment_interval: GroupSettingRange { least: 0, most: 15_000 },
        }
    }
}

impl ConsumerGroupBounds {
    /// Returns the bounds of a consumer group's key, which is given without its prefix `consumer.`; `None` for a key
    /// without bounds.
    pub fn of(&self, setting: &str) -> Option<GroupSettingRange> {
        match setting {
            "session.timeout.ms" => Some(self.session_timeout),
            "heartbeat.interval.ms" => Some(self.heartbeat_interval),
            "assignment.interval.ms" => Some(self.assignment_interval),
            _ => None,
        }
    }
}
