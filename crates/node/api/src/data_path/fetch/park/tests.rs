//! Tests that no read attempt of a fetch blocks an event loop, and that no wake-up is lost. The attempts return what a
//! script says.

use std::future::Future;
use std::pin::pin;
use std::sync::{Arc, mpsc};
use std::task::{Wake, Waker};
use std::thread::{self, ThreadId};

use host::Pool;
use parking_lot::Mutex;

use super::*;

/// A deadline for fetches that only a failing test reaches.
const LONG: Duration = Duration::from_secs(60);

/// The scripted results of the coming read attempts of a test's fetch, and a record of the past attempts.
struct Script {
    /// The results of the coming read attempts from the page cache.
    cached: Vec<FetchAttemptResult<u32>>,
    /// The results of the coming read attempts that may block on the disk.
    from_disk: Vec<FetchAttemptResult<u32>>,
    /// `true` when a partition changes during every read attempt that may block on the disk.
    changes_while_reading: bool,
    /// The threads on which the attempts that may block on the disk ran.
    blocked_threads: Vec<ThreadId>,
    /// The waker of the task that has registered last for changes of partitions.
    registered: Option<Waker>,
    /// `true` when a partition has changed since the latest attempt began.
    has_changed: bool,
}

#[derive(Clone)]
struct ScriptedFetch(Arc<Mutex<Script>>);

impl ScriptedFetch {
    fn new(cached: Vec<FetchAttemptResult<u32>>, from_disk: Vec<FetchAttemptResult<u32>>) -> ScriptedFetch {
        let (blocked_threads, registered, has_changed) = Default::default();
        let script =
            Script { cached, from_disk, changes_while_reading: false, blocked_threads, registered, has_changed };
        ScriptedFetch(Arc::new(Mutex::new(script)))
    }

    /// Wakes the fetch, as the change of one of its partitions does.
    fn change_partition(&self) {
        let registered = self.0.lock().registered.take();
        registered.expect("the fetch is registered").wake();
    }

    /// Returns the number of scripted read attempts that were not made yet: from the page cache, and from the disk.
    fn attempts_left(&self) -> (usize, usize) {
        let script = self.0.lock();
        (script.cached.len(), script.from_disk.len())
    }
}

impl ParkableFetch for ScriptedFetch {
    type Data = u32;
    type Context = ();

    fn attempt(&self, is_expired: bool, mode: ReadMode) -> FetchAttemptResult<u32> {
        let mut script = self.0.lock();
        let attempt = match mode {
            ReadMode::CachedOnly => script.cached.remove(0),
            ReadMode::MayBlock => {
                script.blocked_threads.push(thread::current().id());
                script.from_disk.remove(0)
            }
        };
        script.has_changed = mode == ReadMode::MayBlock && script.changes_while_reading;
        if is_expired && matches!(attempt, FetchAttemptResult::Incomplete) {
            FetchAttemptResult::Complete(0)
        } else {
            attempt
        }
    }

    fn wake_on_change(&self, cx: &Context<'_>, _responds_soon: bool) {
        let mut script = self.0.lock();
        script.registered = Some(cx.waker().clone());
        if script.has_changed {
            cx.waker().wake_by_ref();
        }
    }

    fn respond(&self, _data: u32, _context: &(), _outbox: &mut Outbox) {}
}

struct Sender(mpsc::SyncSender<()>);

impl Wake for Sender {
    fn wake(self: Arc<Self>) {
        // The channel has room for more wake-ups than the test makes.
        let _ = self.0.try_send(());
    }
}

async fn completed(fetch: &ScriptedFetch, max_wait: Duration) -> Option<u32> {
    let lookups = BlockingPool::new(&Arc::new(Pool::new("lookups", 1).unwrap()), 8);
    let first = fetch.attempt(max_wait.is_zero(), ReadMode::CachedOnly);
    let completed = complete(fetch.clone(), first, FetchDeadline::after(max_wait, None), lookups).await;
    completed.ok().map(|(_, data)| data)
}

fn on_a_loop<T>(work: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    runtime.block_on(work)
}

#[test]
fn a_parked_fetch_that_needs_the_disk_reads_on_another_thread() {
    let fetch = ScriptedFetch::new(
        vec![FetchAttemptResult::Incomplete, FetchAttemptResult::NeedsDisk],
        vec![FetchAttemptResult::Complete(7)],
    );
    on_a_loop(async {
        let mut completed = pin!(completed(&fetch, LONG));
        assert!(completed.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending(), "too few records");
        fetch.change_partition();
        assert_eq!(completed.await, Some(7));
    });
    assert!(fetch.0.lock().blocked_threads.iter().all(|thread| *thread != thread::current().id()));
    assert_eq!(fetch.attempts_left(), (0, 0));
}

#[test]
fn a_change_during_a_read_from_the_disk_is_not_missed() {
    let fetch = ScriptedFetch::new(
        vec![FetchAttemptResult::NeedsDisk, FetchAttemptResult::Complete(2)],
        vec![FetchAttemptResult::Incomplete],
    );
    fetch.0.lock().changes_while_reading = true;
    assert_eq!(on_a_loop(completed(&fetch, LONG)), Some(2));
}

#[test]
fn after_a_read_from_the_disk_only_a_change_leads_to_another_attempt() {
    let fetch = ScriptedFetch::new(
        vec![FetchAttemptResult::NeedsDisk, FetchAttemptResult::Complete(3)],
        vec![FetchAttemptResult::Incomplete],
    );
    let (sender, woken) = mpsc::sync_channel(16);
    let waker = Arc::new(Sender(sender)).into();
    on_a_loop(async {
        let mut completed = pin!(completed(&fetch, LONG));
        let mut cx = Context::from_waker(&waker);
        assert!(completed.as_mut().poll(&mut cx).is_pending());
        while fetch.0.lock().registered.is_none() {
            woken.recv_timeout(LONG).expect("the read from the disk ends");
            assert!(completed.as_mut().poll(&mut cx).is_pending());
        }
        assert_eq!(fetch.attempts_left(), (1, 0));
        fetch.change_partition();
        assert_eq!(completed.await, Some(3));
    });
}

#[test]
fn at_the_deadline_a_read_from_the_disk_completes_the_fetch() {
    let fetch = ScriptedFetch::new(vec![FetchAttemptResult::NeedsDisk], vec![FetchAttemptResult::Incomplete]);
    assert_eq!(on_a_loop(completed(&fetch, Duration::ZERO)), Some(0));
    let fetch = ScriptedFetch::new(
        vec![FetchAttemptResult::NeedsDisk, FetchAttemptResult::NeedsDisk],
        vec![FetchAttemptResult::Incomplete, FetchAttemptResult::Incomplete],
    );
    let completed = on_a_loop(completed(&fetch, Duration::from_millis(1)));
    assert_eq!(completed, Some(0), "the deadline leads to another attempt");
}

#[test]
fn new_offsets_wait_for_records_but_only_for_a_moment() {
    let fetch = ScriptedFetch::new(vec![FetchAttemptResult::OnlyOffsets, FetchAttemptResult::Complete(4)], Vec::new());
    on_a_loop(async {
        let mut completed = pin!(completed(&fetch, LONG));
        assert!(completed.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
        fetch.change_partition();
        assert_eq!(completed.await, Some(4), "the records bring the offsets");
    });
    let fetch = ScriptedFetch::new(vec![FetchAttemptResult::OnlyOffsets, FetchAttemptResult::Incomplete], Vec::new());
    assert_eq!(on_a_loop(completed(&fetch, LONG)), Some(0), "no records came");
}

#[test]
fn a_fetch_whose_attempt_panics_stays_unfinished() {
    let fetch = ScriptedFetch::new(vec![FetchAttemptResult::NeedsDisk], Vec::new());
    assert_eq!(on_a_loop(completed(&fetch, LONG)), None);
}
