//! Timers for parked requests that cost no system call.
//!
//! The runtime writes its eventfd whenever a timer is set that is due before all others, even on its own thread. That
//! is the normal case for a request that parks after the previous one has cancelled its timer. So an event loop keeps
//! such timers running, and the next request only moves one back, which is a store to memory.

use std::cell::RefCell;
use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::time::{Instant, Sleep, sleep_until};

/// The number of unused timers that an event loop keeps running.
const SPARE_MAX: usize = 16;

thread_local! {
    /// The unused timers of the event loop on this thread, the latest last; `None` on other threads.
    static SPARE: RefCell<Option<Vec<RunningTimer>>> = const { RefCell::new(None) };
}

/// A future that is ready after some time.
pub struct Timer(Option<RunningTimer>);

struct RunningTimer {
    duration: Duration,
    sleep: Pin<Box<Sleep>>,
}

/// Has the event loop on this thread keep unused timers, until the value is dropped.
pub(crate) struct TimerReuseGuard(());

impl Timer {
    /// Returns a timer that is due after `duration`.
    pub fn after(duration: Duration) -> Timer {
        let deadline = Instant::now() + duration;
        // Only a timer with the same duration is sure to move back. One that moves forward is set anew.
        let spare = SPARE.with_borrow_mut(|spare| {
            let spare = spare.as_mut()?;
            Some(spare.remove(spare.iter().rposition(|timer| timer.duration == duration)?))
        });
        Timer(Some(match spare {
            Some(mut timer) => {
                timer.sleep.as_mut().reset(deadline);
                timer
            }
            None => RunningTimer { duration, sleep: Box::pin(sleep_until(deadline)) },
        }))
    }
}

impl Future for Timer {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        self.0.as_mut().expect("only `drop` takes the timer").sleep.as_mut().poll(cx)
    }
}

impl Drop for Timer {
    fn drop(&mut self) {
        // A timer that nobody takes wakes its last task once in vain.
        SPARE.with_borrow_mut(|spare| {
            let Some(spare) = spare else { return };
            if spare.len() == SPARE_MAX {
                spare.remove(0);
            }
            spare.extend(self.0.take());
        });
    }
}

impl TimerReuseGuard {
    pub fn keep() -> TimerReuseGuard {
        SPARE.set(Some(Vec::new()));
        TimerReuseGuard(())
    }
}

impl Drop for TimerReuseGuard {
    fn drop(&mut self) {
        // They belong to the runtime of the event loop, which ends.
        drop(SPARE.take());
    }
}

#[cfg(test)]
mod tests {
    use std::task::Waker;

    use super::*;

    #[test]
    fn a_timer_that_is_used_again_runs_for_its_whole_duration() {
        let _spare = TimerReuseGuard::keep();
        let duration = Duration::from_millis(20);
        tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap().block_on(async {
            let mut cancelled = Timer::after(duration);
            let _ = Pin::new(&mut cancelled).poll(&mut Context::from_waker(Waker::noop()));
            Timer::after(duration / 2).await;
            drop(cancelled);
            // First the timer that was cancelled half-way, then the same one after it was due.
            for _ in 0..2 {
                let begun = Instant::now();
                Timer::after(duration).await;
                assert!(begun.elapsed() >= duration);
            }
        });
        assert_eq!(SPARE.with_borrow(|spare| spare.as_ref().map(Vec::len)), Some(2));
    }
}
