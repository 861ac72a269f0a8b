//! Allocates ids to idempotent producers, from a block that the cluster metadata gave to this node (KIP-730).

use std::ops::Range;

use parking_lot::Mutex;
use record::ProducerId;
use wire::ErrorCode;

/// The unused ids in the node's block of producer ids. A stop discards them, which does no harm: ids must be unique,
/// not consecutive.
#[derive(Default)]
pub struct ProducerIdAllocator(Mutex<Range<i64>>);

impl ProducerIdAllocator {
    /// Returns an unused producer id; `None` when the node's block is used up.
    pub fn take(&self) -> Option<ProducerId> {
        self.0.lock().next().map(ProducerId)
    }

    /// Returns an unused producer id. Gets a new block by means of `allocate` when the present one is used up.
    ///
    /// # Errors
    /// The error code for the client, when there is no new block.
    pub async fn take_from_next_block(
        &self,
        allocate: impl AsyncFn() -> Result<Range<i64>, ErrorCode>,
    ) -> Result<ProducerId, ErrorCode> {
        loop {
            // Another request may have fetched a new block meanwhile.
            if let Some(id) = self.take() {
                return Ok(id);
            }
            // No lock is held meanwhile. If two requests get a block each, the rest of one is lost, but no id is given
            // twice.
            let block = allocate().await?;
            *self.0.lock() = block;
        }
    }
}
