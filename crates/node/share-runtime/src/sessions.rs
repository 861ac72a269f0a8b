//! The share sessions of a node with their partitions, and the requests in them.
//!
//! A session ends with its final request or with the connection that opened it. Its member's records are then released.

use std::cell::RefCell;
use std::sync::{Arc, Weak};

use parking_lot::{Mutex, MutexGuard};
use replica_runtime::view::View;
use share::{Acknowledgements, FINAL_EPOCH, SessionError, ShareSessions};
use wire::{ErrorCode, KafkaError};

use crate::damage_pause::DamagePause;
use crate::hosted::PendingAcknowledgements;
use crate::table::{Attachment, PartitionId, SharePartitionTable};
use crate::waiting::{FetchSignal, lock};

/// The largest number of partitions in a session that the cluster doesn't have. Some must be allowed: a client may
/// learn of a topic before this node, and names each partition only once.
const UNKNOWN_PARTITIONS_MAX: usize = 500;

/// The open share sessions of this node.
pub struct Sessions {
    by_member: Mutex<ShareSessions<Arc<Session>>>,
    pub partitions: Arc<SharePartitionTable>,
}

/// The share session of one member.
pub struct Session {
    pub group: Arc<str>,
    pub member: Arc<str>,
    pub signal: Arc<FetchSignal>,
    /// A fetch holds this lock while it acquires records, so the member gets none after the session has closed.
    state: Mutex<SessionState>,
}

/// The part of a share session that its requests change.
#[derive(Default)]
pub struct SessionState {
    /// The partitions that the member fetches, ordered by id.
    pub partitions: Vec<SessionPartition>,
    /// The number of fetches so far. Each begins with another partition.
    pub fetch_count: usize,
    request_count: u64,
    is_closed: bool,
}

/// A partition that a share session fetches from.
pub struct SessionPartition {
    pub id: PartitionId,
    /// The share partition; `None` before the first fetch, and after an error.
    pub attachment: Option<Attachment>,
    /// The error of the partition in the present fetch.
    pub error: Option<KafkaError>,
    /// `true` if the next response lists the partition even without records: it is new, or had an error.
    pub must_be_listed: bool,
    /// `None` unless the session has met damaged records in the partition.
    pub damage: Option<DamagePause>,
}

/// The share sessions that a connection has opened. Dropping this value closes them.
#[derive(Default)]
pub struct ConnectionSessions(RefCell<Vec<(Arc<Sessions>, Weak<Session>)>>);

/// One request in a share session. Dropping the final request closes the session.
pub struct SessionRequest {
    pub(crate) sessions: Arc<Sessions>,
    pub(crate) session: Arc<Session>,
    number: u64,
    is_final: bool,
}

impl Sessions {
    pub fn new(count_max: usize, partitions: Arc<SharePartitionTable>) -> Sessions {
        Sessions { by_member: Mutex::new(ShareSessions::new(count_max)), partitions }
    }

    pub fn count(&self) -> usize {
        lock(&self.by_member).count()
    }

    pub fn open(
        self: &Arc<Self>,
        group: &str,
        member: &str,
        connection: &ConnectionSessions,
    ) -> Result<SessionRequest, SessionError> {
        let (group, member) = (group.into(), member.into());
        let session = Arc::new(Session { group, member, signal: Arc::default(), state: Mutex::default() });
        let replaced = lock(&self.by_member).open(&session.group, &session.member, Arc::clone(&session))?;
        replaced.inspect(|replaced| replaced.close());
        let mut opened = connection.0.borrow_mut();
        opened.retain(|(_, session)| session.strong_count() > 0);
        opened.push((Arc::clone(self), Arc::downgrade(&session)));
        Ok(self.begin_request(session, false))
    }

    pub fn resume(self: &Arc<Self>, group: &str, member: &str, epoch: i32) -> Result<SessionRequest, SessionError> {
        let session = lock(&self.by_member).resume(group, member, epoch)?;
        Ok(self.begin_request(session, epoch == FINAL_EPOCH))
    }

    pub fn close_all(&self) {
        let all = lock(&self.by_member).remove_all();
        all.iter().for_each(|session| session.close());
    }

    fn begin_request(self: &Arc<Self>, session: Arc<Session>, is_final: bool) -> SessionRequest {
        let mut state = lock(&session.state);
        state.request_count += 1;
        // An earlier request may still be parked on another connection. It wakes and fails.
        session.stop_listening(&state);
        let number = state.request_count;
        drop(state);
        SessionRequest { sessions: Arc::clone(self), session, number, is_final }
    }

    /// Ends `session`, unless it has ended or another one has replaced it.
    fn end(&self, session: &Arc<Session>) {
        let removed =
            lock(&self.by_member).remove_if(&session.group, &session.member, |known| Arc::ptr_eq(known, session));
        if removed.is_some() {
            self.close_and_release(session);
        }
    }

    fn close_and_release(&self, session: &Session) {
        session.close();
        // All of the group: the member may hold records of partitions that its session has forgotten.
        self.partitions.release_all(&session.group, &session.member);
    }
}

impl Session {
    /// Takes no more calls of share partitions, and passes on those that the last attempt has not used.
    pub fn stop_listening(&self, state: &SessionState) {
        self.signal.stop_listening();
        let attachments = state.partitions.iter().filter_map(|partition| partition.attachment.as_ref());
        attachments.filter(|one| one.fetcher.take_call()).for_each(|called| called.hosted.pass_call_on());
    }

    fn close(&self) {
        let mut state = lock(&self.state);
        self.signal.stop_listening();
        (state.is_closed, state.partitions) = (true, Vec::new());
    }
}

impl SessionRequest {
    /// Adds partitions to the session, unless it has them, then removes those that the member has `forgotten`.
    ///
    /// # Errors
    /// [`SessionError::LimitReached`] if the session would have too many partitions that `view` lacks. It is closed.
    pub fn change_partitions(
        &self,
        view: &View,
        mut added: Vec<PartitionId>,
        mut forgotten: Vec<PartitionId>,
    ) -> Result<(), SessionError> {
        let Some(mut state) = self.current_state() else { return Ok(()) };
        let partitions = &mut state.partitions;
        added.retain(|id| {
            let known = partitions.binary_search_by_key(id, |partition| partition.id);
            // A member that names a partition again asks for its present state.
            known.inspect(|at| partitions[*at].damage = None).is_err()
        });
        if !added.is_empty() {
            partitions.extend(added.iter().map(|&id| SessionPartition {
                damage: None,
                id,
                attachment: None,
                error: None,
                must_be_listed: true,
            }));
            partitions.sort_by_key(|partition| partition.id);
            partitions.dedup_by_key(|partition| partition.id);
            partitions.shrink_to_fit();
        }
        if !forgotten.is_empty() {
            forgotten.sort_unstable();
            partitions.retain(|partition| forgotten.binary_search(&partition.id).is_err());
            partitions.shrink_to_fit();
        }
        let is_unknown =
            |id: PartitionId| view.image().topic_by_id(id.topic).and_then(|topic| topic.partition(id.index)).is_none();
        if added.into_iter().any(is_unknown)
            && partitions.iter().filter(|partition| is_unknown(partition.id)).count() > UNKNOWN_PARTITIONS_MAX
        {
            drop(state);
            self.sessions.end(&self.session);
            return Err(SessionError::LimitReached);
        }
        Ok(())
    }

    /// Applies all of the member's acknowledgements for the partition `id`, or none.
    ///
    /// # Errors
    /// The error for the partition in the response.
    pub fn acknowledge(
        &self,
        id: PartitionId,
        acknowledgements: Acknowledgements<'_, '_>,
    ) -> Result<PendingAcknowledgements, KafkaError> {
        // As in Kafka, although the partition exists: nobody of the group has fetched from it.
        let hosted =
            self.sessions.partitions.find(&self.session.group, id).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
        hosted.acknowledge(&self.session.member, acknowledgements)
    }

    /// Locks the state of the session; `None` if the session has closed, or a later request has continued it.
    pub(crate) fn current_state(&self) -> Option<MutexGuard<'_, SessionState>> {
        Some(lock(&self.session.state)).filter(|state| !state.is_closed && state.request_count == self.number)
    }
}

impl Drop for SessionRequest {
    fn drop(&mut self) {
        if self.is_final {
            self.sessions.close_and_release(&self.session);
        } else if let Some(state) = self.current_state() {
            self.session.stop_listening(&state);
        }
    }
}

impl Drop for ConnectionSessions {
    fn drop(&mut self) {
        for (sessions, session) in self.0.take() {
            session.upgrade().inspect(|session| sessions.end(session));
        }
    }
}
