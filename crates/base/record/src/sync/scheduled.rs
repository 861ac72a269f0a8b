//! Locks and atomics that let a scheduler switch threads before each operation.

use std::cell::Cell;
use std::ops::Deref;
use std::sync::{self, LockResult, TryLockError, atomic};

/// The scheduler of a checker that runs all of its threads as coroutines on one real thread.
#[derive(Clone, Copy, Debug)]
pub struct Scheduler {
    /// The function that may switch to another thread.
    pub preempt: fn(),
    /// The function that lets other threads run, because one of them has a lock that the caller needs.
    pub wait: fn(),
}

thread_local! {
    static SCHEDULER: Cell<Option<Scheduler>> = const { Cell::new(None) };
}

/// Sets the scheduler for the locks and atomics that this real thread uses.
pub fn set_scheduler(scheduler: Option<Scheduler>) {
    SCHEDULER.set(scheduler);
}

/// Returns the scheduler; `None` during a panic, because a coroutine that unwinds must not be suspended.
#[inline]
fn scheduler() -> Option<Scheduler> {
    SCHEDULER.get().filter(|_| !std::thread::panicking())
}

/// Lets the scheduler, if there is one, run other threads until `is_locked` returns false.
fn await_turn(is_locked: impl Fn() -> bool) {
    if let Some(Scheduler { preempt, wait }) = scheduler() {
        preempt();
        while is_locked() {
            wait();
        }
    }
}

/// A [`parking_lot::Mutex`] that never blocks the real thread of a scheduler.
#[derive(Debug, Default)]
pub struct Mutex<T>(parking_lot::Mutex<T>);

impl<T> Mutex<T> {
    /// Creates an unlocked mutex.
    pub fn new(value: T) -> Mutex<T> {
        Mutex(parking_lot::Mutex::new(value))
    }

    /// Works like [`parking_lot::Mutex::lock`].
    pub fn lock(&self) -> parking_lot::MutexGuard<'_, T> {
        await_turn(|| self.0.is_locked());
        self.0.lock()
    }
}

/// A [`sync::Mutex`] that never blocks the real thread of a scheduler. It is for state that a panic may leave half
/// changed.
#[derive(Debug)]
pub struct PoisoningMutex<T>(sync::Mutex<T>);

impl<T> PoisoningMutex<T> {
    /// Creates an unlocked mutex.
    pub fn new(value: T) -> PoisoningMutex<T> {
        PoisoningMutex(sync::Mutex::new(value))
    }

    /// Works like [`sync::Mutex::lock`].
    pub fn lock(&self) -> LockResult<sync::MutexGuard<'_, T>> {
        await_turn(|| matches!(self.0.try_lock(), Err(TryLockError::WouldBlock)));
        self.0.lock()
    }
}

macro_rules! atomics {
    ($($name:ident($value:ty)),+) => {$(
        /// The atomic of `std` with the same name. A scheduler may switch threads before each use.
        #[derive(Debug, Default)]
        pub struct $name(atomic::$name);

        impl $name {
            /// Creates an atomic that holds `value`.
            pub fn new(value: $value) -> $name {
                $name(atomic::$name::new(value))
            }
        }

        impl Deref for $name {
            type Target = atomic::$name;

            #[inline]
            fn deref(&self) -> &atomic::$name {
                if let Some(Scheduler { preempt, .. }) = scheduler() {
                    preempt();
                }
                &self.0
            }
        }
    )+};
}

atomics!(AtomicBool(bool), AtomicI64(i64), AtomicU8(u8), AtomicU32(u32), AtomicU64(u64));
