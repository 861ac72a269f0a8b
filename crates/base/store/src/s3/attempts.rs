//! Runs a request of `object_store` on the calling thread, and retries it after temporary failures.

use std::error::Error;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::Duration;

use host::{Clock, Rng};

use crate::error::StoreError;

const ATTEMPTS_MIN: u32 = 3;
const FIRST_PAUSE_MS: u64 = 100;
const PAUSE_MS_MAX: u64 = 3_000;

/// The rule for retries. Only a store that has worked gets time to recover, so a wrong address fails soon.
pub struct Attempts {
    patience: Duration,
    has_worked: AtomicBool,
}

impl Attempts {
    pub fn new(timeout: Duration) -> Attempts {
        Attempts { patience: 2 * timeout, has_worked: AtomicBool::new(false) }
    }

    pub fn note_success(&self) {
        self.has_worked.store(true, Ordering::Relaxed);
    }

    /// Calls `send` until its result is no temporary failure, or until the time for retries has passed.
    pub fn repeat<T>(&self, mut send: impl AsyncFnMut() -> object_store::Result<T>) -> Result<T, StoreError> {
        let (clock, mut attempts, mut pause_ms) = (Clock::real(), 0, FIRST_PAUSE_MS);
        let end = clock.monotonic() + self.patience;
        loop {
            let result = once(send());
            attempts += 1;
            if !result.as_ref().is_err_and(StoreError::is_temporary) {
                return result;
            }
            if attempts >= ATTEMPTS_MIN && (clock.monotonic() >= end || !self.has_worked.load(Ordering::Relaxed)) {
                // The requests that clean up after this failure must not wait as long again.
                self.has_worked.store(false, Ordering::Relaxed);
                return result;
            }
            #[expect(clippy::disallowed_methods, reason = "no event shows that a server has recovered")]
            thread::sleep(Duration::from_millis(pause_ms + Rng::os().below(pause_ms)));
            pause_ms = PAUSE_MS_MAX.min(2 * pause_ms);
        }
    }
}

/// Makes one attempt.
pub fn once<T>(request: impl Future<Output = object_store::Result<T>>) -> Result<T, StoreError> {
    block_on(request).map_err(cause_of)
}

/// Wraps `error`, so that [`cause_of`] finds it again.
pub fn for_library(error: impl Error + Send + Sync + 'static) -> object_store::Error {
    object_store::Error::Generic { store: "S3", source: Box::new(error) }
}

/// Returns the error of our transport that `error` wraps, or else the innermost cause. The outer ones repeat the URL.
pub fn cause_of(error: object_store::Error) -> StoreError {
    let mut cause: &(dyn Error + 'static) = &error;
    while let Some(inner) = cause.source() {
        cause = inner;
    }
    let other = || StoreError::Unexpected(format!("{:.300}", cause.to_string().replace(char::is_control, " ")));
    cause.downcast_ref().cloned().unwrap_or_else(other)
}

/// Runs `future` to its end. The transport blocks, so the future only ever waits for a thread that renews credentials.
/// Unlike tokio's function, this one may be called within a runtime.
fn block_on<T>(future: impl Future<Output = T>) -> T {
    let waker = Waker::from(Arc::new(ParkedThread(thread::current())));
    // Within a task, tokio's locks would otherwise yield to the runtime that this thread blocks.
    let mut future = std::pin::pin!(tokio::task::unconstrained(future));
    loop {
        match future.as_mut().poll(&mut Context::from_waker(&waker)) {
            Poll::Ready(result) => return result,
            Poll::Pending => thread::park(),
        }
    }
}

struct ParkedThread(Thread);

impl Wake for ParkedThread {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}
