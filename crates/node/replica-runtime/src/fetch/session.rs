//! Keeps one fetch session (KIP-227): the partitions that a client fetches again and again. Each request names only
//! what has changed, and each response contains only changes.
//!
//! A session belongs to the node, not to a connection, as in Apache Kafka: a client may continue it on a new connection
//! and on another event loop. So the session has a lock, which only its own requests take. No request holds the lock
//! while it blocks on the disk: it checks the partitions out ([`FetchSession::check_out`]), and other requests of the
//! session are rejected meanwhile.

use parking_lot::{Mutex, MutexGuard};
use wire::ErrorCode;

use super::partition_read::TOPIC_IDS_FROM;
use super::session_partitions::{FetchSessionSize, SessionPartitions};

/// The session epoch of a fetch request that opens a session (KIP-227).
pub const INITIAL_EPOCH: i32 = 0;
/// The session epoch of a fetch request that closes its session, or that has none (KIP-227).
pub const FINAL_EPOCH: i32 = -1;

/// One fetch session (KIP-227): the partitions that a client fetches again and again, and the epoch of its next
/// request.
pub struct FetchSession {
    /// Never 0, which stands for no session.
    id: i32,
    /// `true` when the request that opened the session names topics by id, so that all later ones must, too.
    uses_topic_ids: bool,
    state: Mutex<FetchSessionState>,
}

struct FetchSessionState {
    /// The session epoch that the next request of the fetch session must have.
    next_epoch: i32,
    /// The partitions of the session; `None` while a request has them checked out, to read them from the disk.
    partitions: Option<SessionPartitions>,
}

/// The partitions of a fetch session while one request reads them and may block on the disk. Dropping this value
/// returns them to the session, also after a panic.
pub struct BorrowedSessionPartitions<'s> {
    session: &'s FetchSession,
    pub partitions: SessionPartitions,
}

/// The epoch and the size of a fetch session after a request has changed its partitions.
#[derive(Debug, PartialEq, Eq)]
pub struct UpdatedFetchSession {
    /// The session epoch that the next request of the fetch session must have. It identifies the present request within
    /// the session.
    pub next_epoch: i32,
    /// The number of partitions in the fetch session, and the memory that they take.
    pub size: FetchSessionSize,
}

/// Checks that a fetch request with this session epoch and API version may continue a session that expects
/// `next_epoch`. Returns the error code for the client otherwise.
fn check(next_epoch: i32, uses_topic_ids: bool, epoch: i32, version: i16) -> Result<(), ErrorCode> {
    if epoch != next_epoch {
        return Err(ErrorCode::INVALID_FETCH_SESSION_EPOCH);
    }
    if uses_topic_ids != (version >= TOPIC_IDS_FROM) {
        return Err(ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR);
    }
    Ok(())
}

/// Returns the session epoch after `epoch`. The largest is followed by 1, because 0 and negative epochs have meanings
/// of their own.
fn epoch_after(epoch: i32) -> i32 {
    epoch.checked_add(1).unwrap_or(1)
}

impl FetchSession {
    /// Creates a fetch session with these partitions and this id. Its next request must have epoch 1, and with
    /// `uses_topic_ids` all its requests must name topics by id.
    pub fn new(id: i32, uses_topic_ids: bool, partitions: SessionPartitions) -> FetchSession {
        let state = FetchSessionState { next_epoch: epoch_after(INITIAL_EPOCH), partitions: Some(partitions) };
        FetchSession { id, uses_topic_ids, state: Mutex::new(state) }
    }

    /// Returns the id of the fetch session; never 0.
    pub fn id(&self) -> i32 {
        self.id
    }

    /// Checks the session epoch and the API version of a fetch request, then applies its changes to the partitions with
    /// `update`. Returns `None` when the session has no partitions left.
    ///
    /// # Errors
    /// INVALID_FETCH_SESSION_EPOCH also while an earlier request has the partitions checked out. Apache Kafka would
    /// serve this request and reject the earlier one, but here it would have to wait for the disk. Only a client that
    /// doesn't wait for responses sees it.
    pub fn advance(
        &self,
        epoch: i32,
        version: i16,
        update: impl FnOnce(&mut SessionPartitions),
    ) -> Result<Option<UpdatedFetchSession>, ErrorCode> {
        let mut state = self.lock();
        // Checked before any change, so that a rejected request leaves the session as it was.
        check(state.next_epoch, self.uses_topic_ids, epoch, version)?;
        let partitions = state.partitions.as_mut().ok_or(ErrorCode::INVALID_FETCH_SESSION_EPOCH)?;
        update(partitions);
        let size = partitions.size();
        if partitions.is_empty() {
            return Ok(None);
        }
        state.next_epoch = epoch_after(state.next_epoch);
        Ok(Some(UpdatedFetchSession { next_epoch: state.next_epoch, size }))
    }

    /// Calls `work` with the partitions of the session, and returns its result. `next_epoch` identifies the request:
    /// returns `None` when a later request has advanced the session, or while another one reads the partitions from the
    /// disk.
    pub fn with_partitions<T>(&self, next_epoch: i32, work: impl FnOnce(&mut SessionPartitions) -> T) -> Option<T> {
        let mut state = self.lock();
        let is_latest = state.next_epoch == next_epoch;
        state.partitions.as_mut().filter(|_| is_latest).map(work)
    }

    /// Takes the partitions out of the session, for a read that may block on the disk. `next_epoch` identifies the
    /// request: returns `None` when a later request has advanced the session, or another one has taken the partitions
    /// out.
    pub fn check_out(&self, next_epoch: i32) -> Option<BorrowedSessionPartitions<'_>> {
        let mut state = self.lock();
        let partitions = if state.next_epoch == next_epoch { state.partitions.take() } else { None };
        partitions.map(|partitions| BorrowedSessionPartitions { session: self, partitions })
    }

    fn lock(&self) -> MutexGuard<'_, FetchSessionState> {
        // After a panic the queue may lack a partition, which is no reason to end the session.
        self.state.lock()
    }
}

impl Drop for BorrowedSessionPartitions<'_> {
    fn drop(&mut self) {
        let partitions = std::mem::take(&mut self.partitions);
        self.session.lock().partitions = Some(partitions);
    }
}

#[cfg(test)]
mod tests;
