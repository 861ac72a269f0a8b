//! The numbers by which a process matches responses to its requests.

/// The numbers of the requests that a process sends.
#[derive(Debug)]
pub(crate) struct RequestIds(u64);

impl RequestIds {
    /// Returns the numbers for the process `boot` once it has its cluster.
    pub(crate) fn of_process(boot: u64) -> RequestIds {
        // The upper half keeps a late response to an earlier process from matching a request of this one.
        RequestIds(boot << 32)
    }

    /// Returns the numbers for the time in which the process `boot` looks for its cluster.
    pub(crate) fn of_discovery(boot: u64) -> RequestIds {
        RequestIds(boot << 32 | 1 << 31)
    }

    pub(crate) fn next(&mut self) -> u64 {
        self.0 += 1;
        self.0
    }
}
