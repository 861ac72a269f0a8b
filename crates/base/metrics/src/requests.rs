//! Requests and their responses, counted by the event loop that handles them.
//!
//! Each event loop has its own counters, which a thread-local variable holds, so counting needs no lock and no atomic
//! read-modify-write. Only a response with an error takes a lock, for which no thread but a scrape competes. The
//! functions here do nothing on threads that are no event loops.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use host::Clock;
use net::Counter;
use parking_lot::Mutex;
use wire::{ApiKey, ErrorCode};

use crate::acl_denials::AclDenialCounters;
use crate::histogram::Histogram;

/// The number of APIs whose requests are counted. It lies above Kafka's highest API key and leaves room for Ottla's own
/// APIs at the end.
const APIS: usize = 128;

thread_local! {
    /// The counters of the event loop that runs on this thread.
    static COUNTERS: RefCell<Option<Arc<EventLoopCounters>>> = const { RefCell::new(None) };
}

/// The counters of requests and responses that one event loop has handled.
#[derive(Debug)]
pub struct EventLoopCounters {
    clock: Clock,
    /// The time at which the event loop last began a turn, in nanoseconds of the monotonic clock.
    turn_began_ns: AtomicU64,
    /// The request counters of each API; see [`EventLoopCounters::api`] for the index.
    apis: Box<[ApiCounters; APIS]>,
    /// The number of errors in responses, by API key and error code.
    pub errors: Mutex<BTreeMap<(i16, i16), u64>>,
    /// The number of connections that were closed because they sent an invalid request.
    pub refused: Counter,
    /// The time for which clients had to pause because they had used up a quota, in milliseconds.
    pub throttled_ms: Counter,
    /// The operations that ACLs have denied.
    pub denials: Mutex<AclDenialCounters>,
}

/// The counters of the requests of one API on one event loop.
#[derive(Debug, Default)]
pub struct ApiCounters {
    /// The number of requests.
    pub requests: Counter,
    /// The bytes of all requests.
    pub request_bytes: Counter,
    /// The bytes of all responses.
    pub response_bytes: Counter,
    /// The durations of the API's requests, from the time at which the request was read from the connection to the
    /// response.
    pub seconds: Histogram,
    /// The number of requests that were parked.
    pub waits_begun: Counter,
    /// The number of parked requests that have ended.
    pub waits_ended: Counter,
}

impl EventLoopCounters {
    fn new(clock: Clock) -> EventLoopCounters {
        let apis: Vec<ApiCounters> = (0..APIS).map(|_| ApiCounters::default()).collect();
        EventLoopCounters {
            clock,
            turn_began_ns: AtomicU64::new(0),
            apis: apis.try_into().expect("the vector has APIS elements"),
            errors: Mutex::default(),
            refused: Counter::default(),
            throttled_ms: Counter::default(),
            denials: Mutex::default(),
        }
    }

    /// Returns the counters of the API `key`; `None` for a key beyond the table. Kafka's keys are indexes from the
    /// start, Ottla's own keys from the end.
    pub fn api(&self, key: i16) -> Option<&ApiCounters> {
        let index = usize::try_from(key).ok()?;
        let own = index.checked_sub(ApiKey::OWN_FROM as usize);
        self.apis.get(own.map_or(Some(index), |own| APIS.checked_sub(own))?)
    }
}

/// Creates request counters for the calling thread, an event loop, and returns them; `None` when the thread has some
/// already.
pub fn install(clock: &Clock) -> Option<Arc<EventLoopCounters>> {
    COUNTERS.with_borrow_mut(|counters| {
        if counters.is_some() {
            return None;
        }
        let new = Arc::new(EventLoopCounters::new(clock.clone()));
        *counters = Some(Arc::clone(&new));
        Some(new)
    })
}

/// Calls `count` with the request counters of the calling thread, if it is an event loop.
fn with_counters(count: impl FnOnce(&EventLoopCounters)) {
    // A thread that is ending may have dropped its counters already.
    let _ = COUNTERS.try_with(|counters| {
        if let Some(counters) = &*counters.borrow() {
            count(counters);
        }
    });
}

/// Stores the present time as the beginning of a turn. It counts as the arrival of all requests of the turn.
pub fn turn_began() {
    with_counters(|counters| {
        let now = counters.clock.monotonic().as_nanos();
        counters.turn_began_ns.store(u64::try_from(now).unwrap_or(u64::MAX), Relaxed);
    });
}

/// Returns the time at which the present turn began, on the monotonic clock. It counts as the arrival of the turn's
/// requests.
pub fn arrival() -> Duration {
    let mut began = Duration::ZERO;
    with_counters(|counters| began = Duration::from_nanos(counters.turn_began_ns.load(Relaxed)));
    began
}

/// Counts a received request of the API `api_key` with `bytes` bytes, including its size prefix.
pub fn received(api_key: i16, bytes: usize) {
    with_counters(|counters| {
        if let Some(api) = counters.api(api_key) {
            api.requests.add(1);
            api.request_bytes.add(bytes as u64);
        }
    });
}

/// Counts the response to a request that arrived at `arrival`, and its duration. `bytes` includes the size prefix,
/// `errors` are those in the response.
pub fn answered(api_key: ApiKey, arrival: Duration, bytes: u64, errors: &[ErrorCode]) {
    with_counters(|counters| {
        if let Some(api) = counters.api(api_key.0) {
            api.response_bytes.add(bytes);
            api.seconds.observe(counters.clock.monotonic().saturating_sub(arrival));
        }
        if !errors.is_empty() {
            let mut table = counters.errors.lock();
            errors.iter().for_each(|error| *table.entry((api_key.0, error.0)).or_default() += 1);
        }
    });
}

/// Counts the time `pause` for which a client must pause, because it has used up a quota.
pub fn throttled(pause: Duration) {
    with_counters(|counters| counters.throttled_ms.add(u64::try_from(pause.as_millis()).unwrap_or(u64::MAX)));
}

/// Counts a connection that the broker closes because it sent an invalid request.
pub fn refused() {
    with_counters(|counters| counters.refused.add(1));
}

/// Counts an operation of the API `api` that ACLs deny, on a resource of the type `resource_type`. Returns `None` if
/// the denial must not be logged, because too many were; otherwise the number of those that are missing in the log.
pub fn denied(api: ApiKey, resource_type: &'static str) -> Option<u64> {
    let mut unlogged = None;
    with_counters(|counters| {
        let mut denials = counters.denials.lock();
        unlogged = denials.count(api, resource_type, counters.clock.monotonic());
    });
    unlogged
}

/// A request whose response has to wait, for example for records or for the disk. The metrics count the request as
/// waiting until this value is dropped, which must happen on the same event loop.
#[derive(Debug)]
pub struct WaitingRequestTimer(ApiKey);

impl WaitingRequestTimer {
    /// Counts a request of the API `api_key` as waiting, until the returned value is dropped.
    pub fn begin(api_key: ApiKey) -> WaitingRequestTimer {
        with_counters(|counters| _ = counters.api(api_key.0).map(|api| api.waits_begun.add(1)));
        WaitingRequestTimer(api_key)
    }
}

impl Drop for WaitingRequestTimer {
    fn drop(&mut self) {
        with_counters(|counters| _ = counters.api(self.0.0).map(|api| api.waits_ended.add(1)));
    }
}
