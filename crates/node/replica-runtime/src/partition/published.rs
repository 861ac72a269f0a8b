//! The state of a partition that readers load without a lock. Each value has one writer at a time.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use arc_swap::{ArcSwap, Guard};
use config::TopicConfig;
use config::topic::CleanupPolicy;
use record::sync::{AtomicBool, AtomicI64, AtomicU64};
use record::{LeaderEpoch, Offset};
use replica::Leadership;
use storage::LogConfig;

use super::leadership::{LeadershipTenure, SharedLeadership};

/// The role of this node's replica.
pub struct PublishedRole {
    /// Written under the lock of the log, so that no batch gets an epoch that has ended.
    leadership: SharedLeadership,
    /// The latest leader epoch in the log when it was opened. Written by the thread that corrects a damaged epoch.
    opened_epoch: AtomicI64,
    /// `true` if the replicas that a reassignment adds don't count for `min.insync.replicas`. Each writer derives it
    /// from the newest metadata.
    exempts_adding: AtomicBool,
    /// `true` while a reassignment adds this replica, and it is not in sync. Written with each new role.
    is_being_added: AtomicBool,
    /// `true` while this node leads the partition only as far as its own metadata know. Written by the watchdog.
    may_be_replaced: AtomicBool,
    /// The time until which the followers have confirmed this leader, in milliseconds on the monotonic clock. Written
    /// by the watchdog.
    confirmed_until_ms: AtomicU64,
}

/// The settings of the topic, with copies of those that each request checks.
pub struct PublishedSettings {
    /// Written under the lock of the log, like both copies.
    settings: ArcSwap<TopicSettings>,
    is_being_restored: AtomicBool,
    /// `true` while a restore or a link chooses the offsets of the log.
    has_given_offsets: AtomicBool,
    /// The lowest offset that a producer may get; 0 unless the topic was a mirror. Written by the thread `hosting`.
    offset_floor: AtomicI64,
}

/// The settings of a topic that apply now. All of its partitions share them.
pub struct TopicSettings {
    pub(super) topic: TopicConfig,
    pub(super) log: Arc<LogConfig>,
}

impl PublishedRole {
    /// Creates the role of a replica whose metadata are unknown, and whose log ends in `opened_epoch`.
    pub fn new(opened_epoch: LeaderEpoch) -> PublishedRole {
        PublishedRole {
            leadership: SharedLeadership::default(),
            opened_epoch: AtomicI64::new(opened_epoch.0.into()),
            exempts_adding: AtomicBool::new(false),
            is_being_added: AtomicBool::new(false),
            may_be_replaced: AtomicBool::new(false),
            confirmed_until_ms: AtomicU64::new(0),
        }
    }

    pub fn leadership(&self) -> Leadership {
        self.leadership.load()
    }

    pub fn tenure(&self) -> LeadershipTenure {
        self.leadership.tenure()
    }

    /// Returns whether this node has led the partition since it opened the log.
    pub fn has_led(&self) -> bool {
        self.leadership.has_led()
    }

    /// Replaces the leadership. The caller holds the lock of the log.
    pub fn set_leadership(&self, next: Leadership) {
        self.leadership.store(next);
    }

    /// Returns whether the log had records of a later leader epoch than `epoch` when it was opened.
    pub fn was_opened_above(&self, epoch: LeaderEpoch) -> bool {
        self.opened_epoch.load(Ordering::Relaxed) > i64::from(epoch.0)
    }

    pub fn correct_opened_epoch(&self, epoch: LeaderEpoch) {
        self.opened_epoch.store(epoch.0.into(), Ordering::Relaxed);
    }

    pub fn exempts_adding(&self) -> bool {
        self.exempts_adding.load(Ordering::SeqCst)
    }

    pub fn set_exempts_adding(&self, exempts_adding: bool) {
        self.exempts_adding.store(exempts_adding, Ordering::SeqCst);
    }

    pub fn is_being_added(&self) -> bool {
        self.is_being_added.load(Ordering::Relaxed)
    }

    pub fn set_being_added(&self, is_being_added: bool) {
        self.is_being_added.store(is_being_added, Ordering::Relaxed);
    }

    pub fn may_be_replaced(&self) -> bool {
        self.may_be_replaced.load(Ordering::Relaxed)
    }

    /// Sets whether another node may lead, and returns the earlier value.
    pub fn swap_may_be_replaced(&self, may_be_replaced: bool) -> bool {
        self.may_be_replaced.swap(may_be_replaced, Ordering::Relaxed)
    }

    pub fn confirmed_until(&self) -> Duration {
        Duration::from_millis(self.confirmed_until_ms.load(Ordering::Relaxed))
    }

    pub fn confirm_until(&self, until: Duration) {
        self.confirmed_until_ms.store(until.as_millis() as u64, Ordering::Relaxed);
    }
}

impl PublishedSettings {
    pub fn new(settings: Arc<TopicSettings>) -> PublishedSettings {
        PublishedSettings {
            is_being_restored: AtomicBool::new(settings.topic.is_being_restored),
            has_given_offsets: AtomicBool::new(settings.has_given_offsets()),
            offset_floor: AtomicI64::new(0),
            settings: ArcSwap::new(settings),
        }
    }

    #[inline]
    pub fn load(&self) -> Guard<Arc<TopicSettings>> {
        self.settings.load()
    }

    /// Replaces the settings. The caller holds the lock of the log.
    pub fn store(&self, settings: Arc<TopicSettings>) {
        self.is_being_restored.store(settings.topic.is_being_restored, Ordering::Release);
        self.has_given_offsets.store(settings.has_given_offsets(), Ordering::Release);
        self.settings.store(settings);
    }

    pub fn is_being_restored(&self) -> bool {
        self.is_being_restored.load(Ordering::Acquire)
    }

    pub fn has_given_offsets(&self) -> bool {
        self.has_given_offsets.load(Ordering::Acquire)
    }

    pub fn offset_floor(&self) -> Offset {
        Offset(self.offset_floor.load(Ordering::Relaxed))
    }

    pub fn set_offset_floor(&self, floor: Offset) {
        self.offset_floor.store(floor.0, Ordering::Relaxed);
    }
}

impl TopicSettings {
    /// Creates the settings of a topic's partitions and logs from the configuration of the topic.
    pub fn new(mut topic: TopicConfig) -> Arc<TopicSettings> {
        if topic.is_being_restored {
            // Nothing may leave a log before it is whole, and followers must not take its gaps for missed tombstones.
            topic.cleanup = CleanupPolicy { deletes: false, compacts: false };
        }
        // A broker's default policy may compact, which the controller can't refuse for a topic that exists.
        topic.cleanup.compacts &= !topic.tiering.is_enabled;
        Arc::new(TopicSettings { log: topic.log_config().into(), topic })
    }

    /// Returns the settings that the topic's logs need, such as the sizes of segments.
    pub fn log(&self) -> &Arc<LogConfig> {
        &self.log
    }

    fn has_given_offsets(&self) -> bool {
        self.topic.is_being_restored || self.topic.mirror.is_some()
    }
}
