//! The facts about one connection that other threads may read. Only the connection writes them.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering::Relaxed};

use access::Principal;
use metrics::history::Traffic;
use net::Counter;
use parking_lot::{Mutex, MutexGuard};
use record::Timestamp;
use wire::messages::describe_clients::{ConnectionCounts, TopicCounts};
use wire::{ApiKey, ErrorCode, MESSAGE_BYTES_MAX};

use super::user_totals::{UserTotals, UserTraffic};

/// The number of bytes that a record keeps of a name that a client has chosen. The names of topics are shorter.
const NAME_BYTES_MAX: usize = 255;

/// The counters and the details of one connection. The record outlives the connection.
pub struct ConnectionRecord {
    /// The number of the connection; later connections have higher ones.
    pub id: u64,
    /// The address and port from which the client has connected.
    pub peer: SocketAddr,
    /// The index of the connection's listener in the config `listeners`.
    pub listener: usize,
    /// The time at which the connection began.
    pub opened: Timestamp,
    pub(super) requests: Counter,
    pub(super) bytes_in: Counter,
    pub(super) bytes_out: Counter,
    pub(super) last_request: SharedTimestamp,
    /// `true` if the client has sent a request that only nodes send. The client may have lacked the permission.
    pub(super) has_node_request: AtomicBool,
    details: Mutex<ConnectionDetails>,
}

/// The facts about a connection that seldom change.
#[derive(Clone)]
pub struct ConnectionDetails {
    /// The identity that the client has proved.
    pub principal: Principal,
    /// The client id of the latest request.
    pub client_id: Arc<str>,
    /// The name of the client's software (KIP-511).
    pub software_name: Box<str>,
    /// The version of the client's software.
    pub software_version: Box<str>,
    /// The latest groups for which the client has sent a member's request, the oldest first.
    pub groups: Vec<Arc<str>>,
    /// The topics that the client has written to or read from, sorted by name.
    pub topics: Vec<Arc<TopicRecord>>,
    /// `true` if the client has used topics for which `topics` had no room.
    pub has_more_topics: bool,
    /// The errors, the pauses and the end. They are boxed, because most open connections have none.
    incidents: Option<Box<Incidents>>,
    /// The counters as far as the totals of the users have them.
    added_to_user: UserTraffic,
}

/// The errors, the pauses and the end of a connection.
#[derive(Clone, Default)]
pub struct Incidents {
    /// The number of requests that had an error.
    pub errors: u64,
    /// The latest error.
    pub last_error: Option<RecordedError>,
    /// The user whom the client has named in a login that was refused.
    pub refused_user: Option<Box<str>>,
    /// The sum of all pauses that quotas have demanded, in milliseconds. The last one may not be over yet.
    pub paused_ms: i64,
    /// The end of the latest pause, in milliseconds since 1970.
    pub paused_until_ms: i64,
    /// The end of the connection; `None` while it is open.
    pub end: Option<RecordedEnd>,
}

/// An error that a client has got.
#[derive(Clone)]
pub struct RecordedError {
    pub time: Timestamp,
    /// The API of the request and the error code; `None` if the node has closed the connection without a response.
    pub response: Option<(ApiKey, ErrorCode)>,
    /// The topic that the error is about.
    pub topic: Option<Box<str>>,
    /// A text that describes the error in more detail.
    pub message: Option<Box<str>>,
    /// The number of requests that the connection had received at the time of the error.
    pub(super) requests: u64,
}

/// The end of a connection.
#[derive(Clone)]
pub struct RecordedEnd {
    /// The time at which the connection ended.
    pub time: Timestamp,
    pub reason: Box<str>,
    /// `true` if the node has closed the connection because of its client.
    pub is_refusal: bool,
}

/// The use of one topic by one connection.
#[derive(Default)]
pub struct TopicRecord {
    pub name: Box<str>,
    pub(super) records_written: Counter,
    pub(super) bytes_written: Counter,
    pub(super) bytes_read: Counter,
    pub(super) last_write: SharedTimestamp,
    pub(super) last_read: SharedTimestamp,
    /// The part of the three counters that the history of the node has taken, in their order above.
    pub(super) taken: [AtomicU64; 3],
}

/// A timestamp that one thread sets and any thread reads. It begins as [`Timestamp::NONE`].
pub(super) struct SharedTimestamp(AtomicI64);

impl ConnectionRecord {
    pub(super) fn new(id: u64, peer: SocketAddr, listener: usize, opened: Timestamp, principal: Principal) -> Self {
        let details = ConnectionDetails {
            principal,
            client_id: Arc::default(),
            software_name: Box::default(),
            software_version: Box::default(),
            groups: Vec::new(),
            topics: Vec::new(),
            has_more_topics: false,
            incidents: None,
            added_to_user: UserTraffic::default(),
        };
        ConnectionRecord {
            id,
            peer,
            listener,
            opened,
            requests: Counter::default(),
            bytes_in: Counter::default(),
            bytes_out: Counter::default(),
            last_request: SharedTimestamp::default(),
            has_node_request: AtomicBool::new(false),
            details: Mutex::new(details),
        }
    }

    /// Locks the facts about the connection that seldom change.
    pub fn details(&self) -> MutexGuard<'_, ConnectionDetails> {
        self.details.lock()
    }

    /// Returns the time of the latest request; [`Timestamp::NONE`] if there was none.
    pub fn last_request(&self) -> Timestamp {
        self.last_request.load()
    }

    /// Returns the traffic of the connection up to `now`. `details` must belong to this record.
    pub(super) fn counts(&self, details: &ConnectionDetails, now: Timestamp) -> ConnectionCounts {
        let throttled_ms = |incidents: &Incidents| {
            let until = incidents.end.as_ref().map_or(now, |end| end.time);
            (incidents.paused_ms - incidents.paused_until_ms.saturating_sub(until.0).max(0)).max(0)
        };
        ConnectionCounts {
            requests: self.requests.value().cast_signed(),
            bytes_in: self.bytes_in.value().cast_signed(),
            bytes_out: self.bytes_out.value().cast_signed(),
            errors: details.incidents().map_or(0, |incidents| incidents.errors.cast_signed()),
            throttled_ms: details.incidents().map_or(0, throttled_ms),
        }
    }

    /// Adds the traffic since the last call to the total of the connection's user.
    pub(super) fn add_to_user(&self, totals: &Mutex<UserTotals>) {
        let mut details = self.details();
        let now = UserTraffic {
            requests: self.requests.value(),
            bytes_in: self.bytes_in.value(),
            bytes_out: self.bytes_out.value(),
            throttled_ms: details.incidents().map_or(0, |incidents| incidents.paused_ms.unsigned_abs()),
        };
        let before = std::mem::replace(&mut details.added_to_user, now);
        if now.requests > 0 {
            totals.lock().add(kept_name(details.principal.as_str()), before, now);
        }
    }

    /// Returns whether the client has neither sent a request nor been refused, like a check of the port.
    pub(super) fn is_silent(&self, details: &ConnectionDetails) -> bool {
        self.requests.value() == 0 && details.last_error().is_none()
    }
}

impl ConnectionDetails {
    /// Returns the errors, the pauses and the end of the connection; `None` for an open one without errors and pauses.
    pub fn incidents(&self) -> Option<&Incidents> {
        self.incidents.as_deref()
    }

    pub(super) fn incidents_mut(&mut self) -> &mut Incidents {
        self.incidents.get_or_insert_default()
    }

    /// Returns the latest error that the client has got.
    pub fn last_error(&self) -> Option<&RecordedError> {
        self.incidents()?.last_error.as_ref()
    }

    /// Returns the user whom the client has named in a login that was refused.
    pub fn refused_user(&self) -> Option<&str> {
        self.incidents()?.refused_user.as_deref()
    }

    /// Returns the end of the connection; `None` while it is open.
    pub fn end(&self) -> Option<&RecordedEnd> {
        self.incidents()?.end.as_ref()
    }
}

impl TopicRecord {
    /// Returns the traffic since the previous call. Any thread may call, and no two calls return the same bytes.
    pub(super) fn take_traffic(&self) -> Traffic {
        let take = |counter: &Counter, at: usize| {
            let value = counter.value();
            value.saturating_sub(self.taken[at].fetch_max(value, Relaxed))
        };
        Traffic {
            records_in: take(&self.records_written, 0),
            bytes_in: take(&self.bytes_written, 1),
            bytes_out: take(&self.bytes_read, 2),
        }
    }

    /// Returns whether the client has sent batches for the topic.
    pub fn is_written(&self) -> bool {
        self.last_write.load() != Timestamp::NONE
    }

    /// Returns whether the client has fetched from the topic.
    pub fn is_read(&self) -> bool {
        self.last_read.load() != Timestamp::NONE
    }

    /// Returns the time at which the client last wrote to the topic or got a response for it.
    pub fn last_use(&self) -> Timestamp {
        self.last_write.load().max(self.last_read.load())
    }

    pub(super) fn counts(&self) -> TopicCounts {
        TopicCounts {
            records_written: self.records_written.value().cast_signed(),
            bytes_written: self.bytes_written.value().cast_signed(),
            bytes_read: self.bytes_read.value().cast_signed(),
        }
    }
}

impl Default for SharedTimestamp {
    fn default() -> SharedTimestamp {
        SharedTimestamp(AtomicI64::new(Timestamp::NONE.0))
    }
}

impl SharedTimestamp {
    #[inline]
    pub fn load(&self) -> Timestamp {
        Timestamp(self.0.load(Relaxed))
    }

    #[inline]
    pub fn store(&self, time: Timestamp) {
        self.0.store(time.0, Relaxed);
    }
}

/// Returns the part of a name, such as a client id, that a record keeps.
#[inline]
pub fn kept_name(name: &str) -> &str {
    &name[..name.floor_char_boundary(NAME_BYTES_MAX)]
}

/// Returns the part of a message that a record keeps.
pub fn kept_message(message: &str) -> &str {
    &message[..message.floor_char_boundary(MESSAGE_BYTES_MAX)]
}
