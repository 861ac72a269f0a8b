//! Lanes: groups of event loops that keep connections apart, so that some may block while others don't wait for them.
//!
//! All connections begin on the common loops. The *side loops* of the other lanes are started when the first
//! connections move there, and run until the server ends.

use std::fmt;
use std::io;
use std::sync::Arc;
use std::thread::JoinHandle;

use parking_lot::Mutex;
use tokio::runtime::RuntimeMetrics;

use crate::EventLoopStats;
use crate::loop_inbox::EventLoopInbox;

/// A group of event loops. The service gives the numbers their meaning; connections in different lanes never share an
/// event loop, unless the system refuses another thread.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Lane(pub u32);

impl Lane {
    /// The lane of the event loops that get all new connections.
    pub const COMMON: Lane = Lane(0);
    /// The lane whose event loops have a low priority. Threads inherit that, so a turn in this lane must start none,
    /// and its connections may move only to [`Lane::COMMON`].
    pub const BACKGROUND: Lane = Lane(u32::MAX);
    /// The lane for requests that never block. A [`crate::Disconnector`] spares the connections that have moved here.
    pub const NEVER_BLOCKED: Lane = Lane(u32::MAX - 1);
}

/// A handle by which other threads send messages to an event loop, read its counters, and join its thread.
#[derive(Debug)]
pub(crate) struct EventLoopHandle {
    pub inbox: Arc<EventLoopInbox>,
    pub metrics: RuntimeMetrics,
    pub stats: Arc<EventLoopStats>,
    pub thread: JoinHandle<()>,
}

/// The side loops of a server. The default has none, and starts none.
#[derive(Default)]
pub(crate) struct SideLoops(Mutex<Option<RunningSideLoops>>);

/// A function that starts an event loop of a lane, whose thread has the given name.
pub(crate) type StartLoop = Box<dyn Fn(Lane, String, &Arc<SideLoops>) -> io::Result<EventLoopHandle> + Send>;

struct RunningSideLoops {
    start: StartLoop,
    loops_per_lane: usize,
    loops: Vec<SideLoop>,
}

struct SideLoop {
    lane: Lane,
    handle: EventLoopHandle,
    /// The original of all seats on this event loop, which counts them.
    slots: LoopSlot,
}

/// The place of one connection on a side loop. The connection counts as the loop's until it drops the slot.
#[expect(clippy::redundant_allocation, reason = "the outer `Arc` counts the seats; others share the inbox, too")]
pub(crate) struct LoopSlot(Arc<Arc<EventLoopInbox>>);

impl LoopSlot {
    /// Returns the inbox of the side loop.
    pub fn inbox(&self) -> &Arc<EventLoopInbox> {
        &self.0
    }
}

impl SideLoop {
    fn connections(&self) -> usize {
        Arc::strong_count(&self.slots.0) - 1
    }

    fn slot(&self) -> LoopSlot {
        LoopSlot(Arc::clone(&self.slots.0))
    }
}

impl SideLoops {
    /// Creates an empty set, in which `start` starts up to `loops_per_lane` event loops for each lane.
    pub fn new(loops_per_lane: usize, start: StartLoop) -> SideLoops {
        SideLoops(Mutex::new(Some(RunningSideLoops { start, loops_per_lane, loops: Vec::new() })))
    }

    /// Returns a seat on the event loop of `lane` with the fewest connections. Starts another loop if all have some and
    /// the lane may grow.
    ///
    /// # Errors
    /// The lane has no event loop and the system refuses one, or the server is ending.
    pub fn slot_in(self: &Arc<Self>, lane: Lane) -> io::Result<LoopSlot> {
        let mut running = self.0.lock();
        let RunningSideLoops { start, loops_per_lane, loops } =
            running.as_mut().ok_or_else(|| io::Error::other("the broker is shutting down"))?;
        let of_lane = || loops.iter().filter(|one| one.lane == lane);
        let emptiest = of_lane().min_by_key(|one| one.connections());
        if let Some(chosen) = emptiest.filter(|one| one.connections() == 0 || of_lane().count() >= *loops_per_lane) {
            return Ok(chosen.slot());
        }
        let handle = match start(lane, name_of_next(lane, loops), self) {
            Ok(handle) => handle,
            Err(error) => return emptiest.map(SideLoop::slot).ok_or(error),
        };
        let started = SideLoop { lane, slots: LoopSlot(Arc::new(Arc::clone(&handle.inbox))), handle };
        let slot = started.slot();
        loops.push(started);
        Ok(slot)
    }

    /// Returns the result of `describe` for each side loop, in the order in which they were started.
    pub fn map<T>(&self, describe: impl Fn(&EventLoopHandle) -> T) -> Vec<T> {
        self.0.lock().iter().flat_map(|running| &running.loops).map(|one| describe(&one.handle)).collect()
    }

    /// Returns all side loops, for the caller to end them. No further one is started.
    pub fn close(&self) -> Vec<EventLoopHandle> {
        let running = self.0.lock().take();
        running.into_iter().flat_map(|running| running.loops).map(|one| one.handle).collect()
    }
}

/// Returns the name of the thread for another loop of `lane`. Loops that never block are counted apart, because they
/// run in every cluster, while each `side-N` reports a slow disk, a bulk producer or a search.
fn name_of_next(lane: Lane, loops: &[SideLoop]) -> String {
    let never_blocks = |lane| lane == Lane::NEVER_BLOCKED;
    let earlier = loops.iter().filter(|one| never_blocks(one.lane) == never_blocks(lane)).count();
    format!("{}-{earlier}", if never_blocks(lane) { "reports" } else { "side" })
}

impl fmt::Debug for SideLoops {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SideLoops").finish_non_exhaustive()
    }
}
