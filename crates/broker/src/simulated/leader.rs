//! The leader's side of a simulated broker: serves the fetches of followers, which wait for records.

use std::collections::BTreeMap;
use std::sync::Arc;

use partitions::fetch::{
    FINAL_EPOCH, FetchLimits, FetchRequester, FetchSession, FollowerBroker, INITIAL_EPOCH, LeaderFetchContext,
    SessionPartitionChange, SessionPartitions,
};
use partitions::partition::ReadUpperBound;
use partitions::replica_fetcher::PartitionKey;
use partitions::view::View;
use record::{BrokerId, Offset};
use storage::ReadMode;
use wire::messages::fetch::{FetchRequest, FetchResponse, FetchableTopicResponse};
use wire::{ErrorCode, Records, encode_response};

/// The version of Fetch that simulated brokers use.
pub const VERSION: i16 = 18;
/// The most bytes of records in a response. Few, so that followers need several fetches to catch up.
const MAX_BYTES: u32 = 2_000;

/// The fetch sessions of followers.
#[derive(Default)]
pub struct FollowerFetchSessions {
    sessions: BTreeMap<i32, Arc<FetchSession>>,
    latest: i32,
}

/// A fetch of a follower that waits for records.
pub struct ParkedFetch {
    session: Arc<FetchSession>,
    /// The session epoch that the session expects next, unless a later fetch has overtaken this one.
    next_epoch: i32,
    sender: FetchRequester,
    limits: FetchLimits,
}

/// The response to a fetch of a follower.
#[derive(Clone, Debug)]
pub struct FollowerFetchResponse {
    /// The response as bytes, with its size and header.
    pub(super) frame: Vec<u8>,
    /// The first offset and the end of the leader's log, for partitions whose offset the leader has refused. Real
    /// followers ask for these with another request.
    pub(super) ranges: BTreeMap<PartitionKey, (Offset, Offset)>,
}

impl FollowerFetchSessions {
    /// Begins to serve a fetch of a follower. [`answer`] returns the response.
    ///
    /// # Errors
    /// The response, if the fetch doesn't fit its session.
    pub(super) fn park(
        &mut self,
        view: &View,
        leader: LeaderFetchContext,
        request: &FetchRequest<'_>,
    ) -> Result<ParkedFetch, FollowerFetchResponse> {
        let state = &request.replica_state;
        let follower = FollowerBroker { id: BrokerId(state.replica_id), epoch: state.replica_epoch, leader };
        let (session, next_epoch) = self.session(view, request).map_err(|code| error(code, request.session_id))?;
        let limits = FetchLimits::new(request, MAX_BYTES);
        Ok(ParkedFetch { session, next_epoch, sender: FetchRequester::Follower(follower), limits })
    }

    /// Returns the session of a fetch, with the changes that the fetch demands, and the epoch that the session expects
    /// next.
    fn session(&mut self, view: &View, request: &FetchRequest<'_>) -> Result<(Arc<FetchSession>, i32), ErrorCode> {
        let (id, epoch) = (request.session_id, request.session_epoch);
        if let INITIAL_EPOCH | FINAL_EPOCH = epoch {
            self.sessions.remove(&id);
            let mut partitions = SessionPartitions::default();
            partitions.update(view, VERSION, request);
            let id = if epoch == FINAL_EPOCH { 0 } else { self.latest + 1 };
            let session = Arc::new(FetchSession::new(id, true, partitions));
            if epoch == INITIAL_EPOCH {
                self.latest = id;
                self.sessions.insert(id, Arc::clone(&session));
            }
            return Ok((session, INITIAL_EPOCH + 1));
        }
        let session = Arc::clone(self.sessions.get(&id).ok_or(ErrorCode::FETCH_SESSION_ID_NOT_FOUND)?);
        let advanced = session.advance(epoch, VERSION, |partitions| partitions.update(view, VERSION, request))?;
        match advanced {
            Some(advanced) => Ok((session, advanced.next_epoch)),
            None => {
                self.sessions.remove(&id);
                let closed = FetchSession::new(0, true, SessionPartitions::default());
                Ok((Arc::new(closed), INITIAL_EPOCH + 1))
            }
        }
    }
}

/// Returns the response to a fetch once there are records or other news, or at once if `is_expired`.
pub fn answer(view: &View, fetch: &ParkedFetch, is_expired: bool) -> Option<FollowerFetchResponse> {
    let ParkedFetch { session, next_epoch, sender, limits } = fetch;
    let attempt = session.with_partitions(*next_epoch, |partitions| {
        let read = partitions.read(view, sender, limits, ReadMode::MayBlock);
        (is_expired || read.is_response_due(limits)).then(|| partitions.take_changes(read, sender))
    });
    match attempt {
        Some(changes) => changes.map(|changes| response(view, session.id(), &changes)),
        None => Some(error(ErrorCode::INVALID_FETCH_SESSION_EPOCH, session.id())),
    }
}

fn response(view: &View, session_id: i32, changes: &[SessionPartitionChange]) -> FollowerFetchResponse {
    let records = changes.iter().map(|change| {
        let mut bytes = Vec::new();
        // A disk that can't be read sends no records.
        let read = change.read.records.as_ref().map(|slice| slice.read_into(&mut bytes));
        if matches!(read, Some(Err(_))) { Vec::new() } else { bytes }
    });
    let records: Vec<Vec<u8>> = records.collect();
    let responses = changes.iter().zip(&records).map(|(change, records)| {
        let mut data = change.read.response(change.index, false);
        data.records = Some(Records::Bytes(records));
        FetchableTopicResponse { topic: "", topic_id: change.topic.id(), partitions: vec![data].into() }
    });
    let response = FetchResponse { session_id, responses: responses.collect(), ..Default::default() };
    let out_of_range = changes.iter().filter(|change| change.read.error_code == ErrorCode::OFFSET_OUT_OF_RANGE);
    let ranges = out_of_range.filter_map(|change| range(view, (change.topic.id(), change.index))).collect();
    FollowerFetchResponse { frame: encoded(&response), ranges }
}

fn range(view: &View, key: PartitionKey) -> Option<(PartitionKey, (Offset, Offset))> {
    let partition = view.topic_by_id(key.0)?.open_partition(key.1)?;
    Some((key, (partition.log_start_offset(), partition.read_end(ReadUpperBound::LogEnd).offset)))
}

fn error(error_code: ErrorCode, session_id: i32) -> FollowerFetchResponse {
    let response = FetchResponse { error_code, session_id, ..Default::default() };
    FollowerFetchResponse { frame: encoded(&response), ranges: BTreeMap::new() }
}

fn encoded(response: &FetchResponse<'_>) -> Vec<u8> {
    let (mut frame, mut cuts) = (Vec::new(), Vec::new());
    encode_response(&mut frame, &mut cuts, 0, VERSION, response);
    frame
}
