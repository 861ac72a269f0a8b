//! Tells the allocator of the C library what to do with memory that nobody uses.

/// Returns unused memory from the allocator to the system. Useful after work that needed much memory for a short time,
/// such as a start with thousands of logs. Takes milliseconds. Does nothing if the C library has no such function.
#[allow(unsafe_code)]
pub fn release_unused_memory() {
    #[cfg(target_env = "gnu")]
    // SAFETY: any thread may call malloc_trim at any time, because it takes the allocator's own locks.
    let _ = unsafe { libc::malloc_trim(0) };
}

/// Lets the allocator keep up to 256 MiB of freed memory, also of large buffers. Otherwise it returns each buffer to
/// the system, and the next one costs a fault for each page. For commands, which end soon. Does nothing if the C
/// library has no such options.
#[allow(unsafe_code)]
pub fn keep_freed_memory() {
    #[cfg(target_env = "gnu")]
    for (option, value) in [(libc::M_MMAP_MAX, 0), (libc::M_TRIM_THRESHOLD, 256 << 20)] {
        // SAFETY: mallopt takes the allocator's own locks, and refuses a value that is out of range.
        let _ = unsafe { libc::mallopt(option, value) };
    }
}
