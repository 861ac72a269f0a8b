//! Fits the memory budgets of this process into the limit of its control group.

use std::sync::LazyLock;

use crate::system::memory_limit;

/// The limit from which each budget has its full size. Together they then take about two thirds of it.
const AMPLE_BYTES: u64 = 2 << 30;
/// The limit below which the budgets shrink no further, because they must hold a few requests.
const TIGHT_BYTES: u64 = 128 << 20;

/// Returns the size in bytes of a memory budget that has `full` bytes if memory is ample. The limit is read once.
pub fn memory_budget(full: usize) -> usize {
    static LIMIT: LazyLock<Option<u64>> = LazyLock::new(|| memory_limit().map(|(bytes, _)| bytes));
    LIMIT.map_or(full, |limit| within(limit, full))
}

fn within(limit: u64, full: usize) -> usize {
    (full as u64 * limit.clamp(TIGHT_BYTES, AMPLE_BYTES) / AMPLE_BYTES) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_budget_follows_the_limit_between_two_bounds() {
        for (limit, mebibytes) in [(0, 16), (128 << 20, 16), (512 << 20, 64), (2 << 30, 256), (u64::MAX, 256)] {
            assert_eq!(within(limit, 256 << 20), mebibytes << 20, "{limit}");
        }
    }
}
