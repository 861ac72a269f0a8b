//! Access to files, clocks, random numbers and blocking threads. Each has a simulated version.
//!
//! ```text
//! Disk --- one branch per call ---> os_filesystem (std::fs, rustix)
//!                              \--> sim::SimDisk (memory, with a page cache that a power failure loses)
//! ```
//!
//! All other crates use files only through [`Disk`] and [`File`], read the time from [`Clock`], take random numbers
//! from [`Rng`], and run blocking work on a [`Pool`]. So a whole node can run on simulated ones.
//!
//! The folder `sim/` has the simulated disk, and `system/` reads what the system reports about itself and this process.
//!
//! This crate never retries a failed write or sync, and it has no `async`.

#[cfg(test)]
#[macro_use]
extern crate testkit;

mod allocator;
mod clock;
mod descriptor_wait;
mod direct_io;
mod disk;
mod disk_waits;
mod file_slice;
mod filesystem_types;
mod memory_budget;
mod open_files_limit;
mod os_filesystem;
mod page_cache;
mod path;
mod rng;
mod shortcuts;
pub mod sim;
pub mod system;
mod thread_pool;
mod thread_priority;
mod yielding;

pub use allocator::{keep_freed_memory, release_unused_memory};
pub use clock::{Clock, ClockDoubt, ClockNote, ClusterTime, SimClock, coarse_monotonic_ms};
pub use descriptor_wait::{
    awaiting_descriptors, give_up_awaiting_descriptors, is_descriptor_awaited, is_out_of_descriptors,
    lacks_descriptors, without_awaiting_descriptors,
};
pub use direct_io::DirectFile;
pub use disk::{DirLock, Disk, File, Filesystem, PageCacheMissCounter};
pub use disk_waits::with_clients_waiting;
pub use file_slice::FileSlice;
pub use filesystem_types::{DirEntry, FileTimes, OpenMode};
pub use memory_budget::memory_budget;
pub use open_files_limit::raise_open_files_limit;
pub use path::absolute;
pub use rng::Rng;
pub use shortcuts::Shortcut;
pub use sim::SimDisk;
pub use thread_pool::{Pace, Pool};
pub use thread_priority::lower_thread_priority;
pub use yielding::{transfer_bytes_max, work_in_slices, yield_if_due};

#[cfg(test)]
fn main() -> std::process::ExitCode {
    testkit::main()
}
