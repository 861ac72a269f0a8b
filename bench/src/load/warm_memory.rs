//! Keeps free memory warm, so that the first access to a page costs the same for every server.
//!
//! A virtual machine may return free memory to its host in blocks of 2 MiB. The next access to such a page then takes
//! several microseconds, ten times as long as a server needs to fill it. Which server meets such pages depends on the
//! processes before it, not on its code.

use std::os::fd::OwnedFd;

use anyhow::{Context as _, Result};
use rustix::fs::{FallocateFlags, MemfdFlags, fallocate, memfd_create};

/// The distance in bytes between the pages of memory that stay in use. The host of a virtual machine does not take back
/// a block of memory with a used page.
const CHUNK_BYTES: usize = 1 << 20;
const PAGE_BYTES: usize = 4096;
/// The divisor for the free memory: this part of it is accessed once before a run. The result is several times what one
/// run writes, because the pages of a deleted topic become free only later.
const SHARE_OF_FREE: u64 = 2;

/// The pages that keep the memory around them warm, 1/256 of it. They are freed when the value is dropped.
pub struct WarmMemory(#[expect(dead_code, reason = "the pages are free when it is closed")] OwnedFd);

impl WarmMemory {
    /// Accesses half of the available memory, and then frees all but one page of each MiB, so that the host of a
    /// virtual machine does not take the memory back.
    pub fn prepare() -> Result<WarmMemory> {
        WarmMemory::for_runs_of(f64::INFINITY)
    }

    /// Prepares only the memory for runs that each write `gigabytes`, which takes less time than
    /// [`WarmMemory::prepare`].
    pub fn for_runs_of(gigabytes: f64) -> Result<WarmMemory> {
        const RUNS: f64 = 3.0;
        let file = memfd_create("ottla-bench-warm", MemfdFlags::CLOEXEC)?;
        let chunk = vec![1; CHUNK_BYTES];
        let chunks = (available_bytes()? / SHARE_OF_FREE).min((RUNS * gigabytes * 1e9) as u64) / CHUNK_BYTES as u64;
        let position = |index: u64| index * CHUNK_BYTES as u64;
        for index in 0..chunks {
            rustix::io::pwrite(&file, &chunk, position(index)).context("cannot touch the free memory")?;
        }
        let free = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
        for index in 0..chunks {
            fallocate(&file, free, position(index) + PAGE_BYTES as u64, (CHUNK_BYTES - PAGE_BYTES) as u64)?;
        }
        Ok(WarmMemory(file))
    }
}

fn available_bytes() -> Result<u64> {
    let text = std::fs::read_to_string("/proc/meminfo")?;
    let line = text.lines().find_map(|line| line.strip_prefix("MemAvailable:")).context("/proc/meminfo has it")?;
    let kibibytes: u64 = line.trim().trim_end_matches(" kB").parse()?;
    Ok(kibibytes << 10)
}
