//! Access to files, clocks, random numbers and blocking threads. Each has a simulated version.
//!
//! ```text
//! Disk --- one branch per call ---> real (std::fs, rustix)
//!                              \--> sim::SimDisk (memory, with a page cache that a power failure loses)
//! ```
//!
//! All other crates use files only through [`Disk`] and [`File`], read the time from [`Clock`], take random numbers from [`Rng`],
//! and run blocking work on a [`Pool`]. So a whole node can run on simulated ones.
//!
//! This crate never retries a failed write or sync, and it has no `async`.

mod cache;
mod clock;
mod direct;
mod disk;
mod interface;
mod limits;
mod memory;
mod path;
mod pool;
mod real;
mod rng;
pub mod sim;
mod slice;
pub mod system;

pub use clock::{Clock, SimClock};
pub use direct::DirectFile;
pub use disk::{CacheMisses, DirLock, Disk, File, Filesystem};
pub use interface::{DirEntry, Open};
pub use limits::raise_open_files_limit;
pub use memory::release_unused_memory;
pub use path::absolute;
pub use pool::Pool;
pub use rng::Rng;
pub use sim::SimDisk;
pub use slice::FileSlice;
