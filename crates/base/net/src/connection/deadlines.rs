//! The connections of one event loop, and their deadlines.
//!
//! One periodic sweep checks all connections, so that none needs a timer.

use std::cell::{Cell, RefCell};
use std::rc::{Rc, Weak};
use std::task::{Context, Waker};
use std::time::Duration;

use tokio::sync::Notify;

use crate::memory::budget::{MemoryBudget, MemoryPurpose};
use crate::memory::slow_peers::{PeerThroughput, SlowPeerReport, too_slow};
use crate::{Config, Revocation};

/// The least time between two sweeps. Otherwise the time is a quarter of the shortest deadline, and at most
/// [`Config::sweep`].
const PERIOD_MIN: Duration = Duration::from_millis(10);
/// The largest number of warnings about connections that one event loop logs between two sweeps.
const WARNINGS_PER_TICK: u32 = 5;

/// The present activity of a connection, which decides its deadline.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConnectionPhase {
    /// The peer of an encrypted listener has not completed the TLS handshake. Limited by [`Config::handshake`], which
    /// progress does not extend.
    Handshake,
    /// The connection is between two requests. Limited by [`Config::idle`].
    Idle,
    /// A part of a request frame has arrived. Limited by [`Config::idle`].
    PartialFrame,
    /// The connection waits for memory, for the service, or for the disk, without a deadline of its own.
    Waiting,
    /// The connection waits for the service, and the peer has finished sending: it may wait for the response or may
    /// have closed. Limited by [`Config::write_deadline`].
    WaitingForFinishedPeer,
    /// The connection sends a response. Limited by [`Config::write_deadline`].
    Sending,
}

/// The state of one connection by which the event loop decides whether to close it.
pub(crate) struct ConnectionMonitor {
    phase: Cell<ConnectionPhase>,
    /// The number of sweeps that had been made when the connection's present deadline started.
    since: Cell<u32>,
    /// The number of sweeps that had been made when the connection began, until the service trusts its client; `None`
    /// from then on.
    untrusted_since: Cell<Option<u32>>,
    /// The flag that ends the connection of a trusted client.
    revocation: RefCell<Option<Revocation>>,
    close_cause: Cell<Option<EventLoopCloseCause>>,
    waker: RefCell<Option<Waker>>,
    /// The connection's traffic, and the memory held for its peer, which show whether the peer is too slow.
    pub throughput: PeerThroughput,
}

/// The reason for which the event loop closes a connection.
#[derive(Clone, Copy, Debug)]
pub(crate) enum EventLoopCloseCause {
    /// A deadline has passed, or the broker is shutting down. The field has the reason as text for the log.
    Deadline(&'static str),
    /// Other connections need the memory held for the peer.
    TooSlow(SlowPeerReport),
}

impl ConnectionMonitor {
    /// Stores the waker of the connection's task, unless it is stored already. The event loop wakes the task to close
    /// the connection.
    pub fn set_waker(&self, cx: &Context<'_>) {
        self.waker.borrow_mut().get_or_insert_with(|| cx.waker().clone());
    }

    pub fn phase(&self) -> ConnectionPhase {
        self.phase.get()
    }

    /// Returns the reason why the connection must close now; `None` if it may continue.
    pub fn close_cause(&self) -> Option<EventLoopCloseCause> {
        self.close_cause.get()
    }

    fn close(&self, cause: EventLoopCloseCause) {
        self.close_cause.set(Some(cause));
        self.wake();
    }

    /// Ends the deadline for the client's login, because the service trusts the client until `revocation`.
    pub fn trust(&self, revocation: Option<Revocation>) {
        self.untrusted_since.set(None);
        self.revocation.replace(revocation);
    }

    /// Returns whether the connection waits for its peer to send or to read.
    fn is_peer_awaited(&self) -> bool {
        matches!(self.phase.get(), ConnectionPhase::PartialFrame | ConnectionPhase::Sending)
    }

    fn wake(&self) {
        if let Some(waker) = &*self.waker.borrow() {
            waker.wake_by_ref();
        }
    }
}

/// The connections of one event loop, and their deadlines.
pub(crate) struct ConnectionRegistry {
    /// The number of sweeps so far, which serves as a coarse clock.
    tick: Cell<u32>,
    period: Duration,
    deadlines: Deadlines,
    monitors: RefCell<Vec<Weak<ConnectionMonitor>>>,
    open: Cell<usize>,
    is_draining: Cell<bool>,
    emptied: Notify,
}

/// The deadlines of the [`Config`], each as a number of periods between two sweeps.
struct Deadlines {
    handshake: u32,
    idle: u32,
    write: u32,
}

impl ConnectionRegistry {
    pub fn new(config: &Config) -> ConnectionRegistry {
        let shortest = config.idle.min(config.write_deadline).min(config.handshake);
        let period = (shortest / 4).min(config.sweep).max(PERIOD_MIN);
        // Rounded up, and compared with `>`: a deadline that starts just before a sweep still lasts its whole time.
        let ticks =
            |deadline: Duration| (deadline.as_millis() / period.as_millis()).try_into().unwrap_or(u32::MAX - 1) + 1;
        ConnectionRegistry {
            tick: Cell::new(0),
            period,
            deadlines: Deadlines {
                handshake: ticks(config.handshake),
                idle: ticks(config.idle),
                write: ticks(config.write_deadline),
            },
            monitors: RefCell::default(),
            open: Cell::new(0),
            is_draining: Cell::new(false),
            emptied: Notify::new(),
        }
    }

    /// Adds a new connection, whose deadlines are checked from now on. The caller must call
    /// [`ConnectionRegistry::remove`] when the connection ends.
    pub fn add(&self) -> Rc<ConnectionMonitor> {
        let monitor = Rc::new(ConnectionMonitor {
            phase: Cell::new(ConnectionPhase::Idle),
            since: Cell::new(self.tick.get()),
            untrusted_since: Cell::new(None),
            revocation: RefCell::new(None),
            close_cause: Cell::new(None),
            waker: RefCell::default(),
            throughput: PeerThroughput::default(),
        });
        self.monitors.borrow_mut().push(Rc::downgrade(&monitor));
        self.open.set(self.open.get() + 1);
        monitor
    }

    /// Counts a connection as ended, so that a shutdown no longer waits for it.
    pub fn remove(&self) {
        self.open.set(self.open.get() - 1);
        if self.open.get() == 0 {
            self.emptied.notify_one();
        }
    }

    /// Sets the phase of a connection and restarts its deadline.
    pub fn start_phase(&self, monitor: &ConnectionMonitor, phase: ConnectionPhase) {
        monitor.phase.set(phase);
        monitor.since.set(self.tick.get());
    }

    /// Begins the deadline for the login of the connection's client.
    pub fn start_login_deadline(&self, monitor: &ConnectionMonitor) {
        monitor.untrusted_since.set(Some(self.tick.get()));
    }

    pub fn tick(&self) -> u32 {
        self.tick.get()
    }

    /// Returns whether the event loop is shutting down, so that connections close as soon as no response is pending.
    pub fn is_draining(&self) -> bool {
        self.is_draining.get()
    }

    /// Lets all connections finish their pending responses and waits until they have closed. Closes those that are left
    /// after `grace`.
    pub async fn drain(&self, grace: Duration) {
        self.is_draining.set(true);
        // Idle connections wait for their sockets and would not see the flag.
        self.for_each(ConnectionMonitor::wake);
        if tokio::time::timeout(grace, self.wait_empty()).await.is_err() {
            self.for_each(|monitor| monitor.close(EventLoopCloseCause::Deadline("the broker has shut down")));
            // `close` only wakes the tasks; they still have to run to their end.
            self.wait_empty().await;
        }
    }

    /// Closes, once per period, the connections whose deadline has passed and, while memory from `budget` is short,
    /// those that are too slow.
    pub async fn sweep_forever(&self, budget: &MemoryBudget) {
        let mut ticks = tokio::time::interval(self.period);
        // Deadlines count sweeps. A burst of missed ones after a stall would close peers that had no time to act.
        ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            let now = ticks.tick().await;
            self.tick.set(self.tick.get().wrapping_add(1));
            let shortages = [MemoryPurpose::SmallFrames, MemoryPurpose::LargeFrames, MemoryPurpose::Responses]
                .map(|purpose| budget.share(purpose).shortage(now));
            self.monitors.borrow_mut().retain(|monitor| monitor.strong_count() > 0);
            self.for_each(|monitor| {
                // Every connection is sampled in each sweep, but a peer is judged only while the broker waits for it.
                let bytes_per_second = monitor.throughput.sample(self.period).filter(|_| monitor.is_peer_awaited());
                let too_slow = bytes_per_second.and_then(|speed| too_slow(monitor.throughput.held(), speed, shortages));
                let cause = too_slow
                    .map(EventLoopCloseCause::TooSlow)
                    .or_else(|| self.passed_deadline(monitor).map(EventLoopCloseCause::Deadline));
                if let Some(cause) = cause {
                    monitor.close(cause);
                }
            });
        }
    }

    /// Returns the reason to close a connection whose deadline has passed; `None` if it has not.
    fn passed_deadline(&self, monitor: &ConnectionMonitor) -> Option<&'static str> {
        let age = self.tick.get().wrapping_sub(monitor.since.get());
        let untrusted = monitor.untrusted_since.get().map(|since| self.tick.get().wrapping_sub(since));
        // In every phase and in spite of progress, or a client could stay without a login by sending a byte now and
        // then.
        if untrusted.is_some_and(|age| age > self.deadlines.handshake) {
            return Some("the client took too long to log in");
        }
        if monitor.revocation.borrow().as_ref().is_some_and(Revocation::is_revoked) {
            return Some("its user was removed");
        }
        match monitor.phase.get() {
            ConnectionPhase::Handshake if age > self.deadlines.handshake => Some("the peer took too long"),
            ConnectionPhase::Idle | ConnectionPhase::PartialFrame if age > self.deadlines.idle => {
                Some("idle for too long")
            }
            ConnectionPhase::Sending if age > self.deadlines.write => Some("the peer takes no bytes"),
            ConnectionPhase::WaitingForFinishedPeer if age > self.deadlines.write => {
                Some("the peer has finished sending, and its response took too long")
            }
            _ => None,
        }
    }

    async fn wait_empty(&self) {
        // A notification may be left from an earlier moment without connections, so the count is checked again.
        while self.open.get() > 0 {
            self.emptied.notified().await;
        }
    }

    fn for_each(&self, visit: impl Fn(&ConnectionMonitor)) {
        for monitor in self.monitors.borrow().iter().filter_map(Weak::upgrade) {
            visit(&monitor);
        }
    }
}

/// Limits the warnings about connections, so that peers cannot fill the disk with log lines.
#[derive(Default)]
pub(crate) struct WarningRateLimit {
    tick: Cell<u32>,
    /// The number of warnings about connections since the last sweep, those that were not logged included.
    logged: Cell<u32>,
}

impl WarningRateLimit {
    /// Counts one more warning about a connection and returns whether it may be logged. `tick` is the number of sweeps
    /// so far; after each, a few more warnings are allowed.
    pub fn allow(&self, tick: u32) -> bool {
        if self.tick.replace(tick) != tick {
            self.logged.set(0);
        }
        self.logged.set(self.logged.get().saturating_add(1));
        self.logged.get() <= WARNINGS_PER_TICK
    }
}
