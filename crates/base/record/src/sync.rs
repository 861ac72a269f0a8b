//! Locks and atomics for state that threads hand over on the data path, so that a checker can interleave the threads.
//!
//! In releases they are those of `parking_lot` and `std`. With the feature `planted`, a scheduler may switch to another
//! thread before each operation. A thread must then hold no other lock that the other thread needs.

#[cfg(feature = "planted")]
mod scheduled;

#[cfg(not(feature = "planted"))]
pub use {
    parking_lot::Mutex,
    std::sync::Mutex as PoisoningMutex,
    std::sync::atomic::{AtomicBool, AtomicI64, AtomicU8, AtomicU32, AtomicU64},
};

#[cfg(feature = "planted")]
pub use scheduled::{
    AtomicBool, AtomicI64, AtomicU8, AtomicU32, AtomicU64, Mutex, PoisoningMutex, Scheduler, set_scheduler,
};
