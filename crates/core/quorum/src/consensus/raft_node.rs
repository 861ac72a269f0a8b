//! One member of the quorum for the metadata log, which proposes, replicates and applies batches.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use host::Disk;
use metadata::records::VoterEndpoint;
use metadata::{Batch, Image, LogEnd, Record, Voter};
use raft::eraftpb::{self, Entry, EntryType, HardState, MessageType};
use raft::{RawNode, Ready, SnapshotStatus, StateRole};
use record::{BrokerId, LeaderEpoch, Offset, Uuid, invariant};

use super::lagging_member_holdoff::LaggingMemberElectionHold;
use super::leadership_rounds::LeadershipRounds;
use super::lost_entry_catch_up;
use super::peer_contacts::LastPeerContactTimes;
use crate::error::{MembershipChangeError, ProposeError, QuorumError, RaftMessageError, is_full};
use crate::membership::change;
use crate::membership::change::MembershipChange;
use crate::membership::member::MemberId;
use crate::membership::quorum_status::{MemberSyncState, QuorumReplica, QuorumStatus};
use crate::message::RaftMessage;
use crate::storage::journal::{RaftJournal, RaftJournalUpdate};
use crate::storage::raft_log::RaftLogStore;
use crate::storage::raft_snapshot_file;
use crate::storage::raft_snapshot_file::{AppliedRaftState, RaftLogPosition, epoch};
use crate::storage::terms_file;

/// One member of the quorum for the metadata log. The crate's documentation describes how to drive it.
pub struct Quorum {
    pub(crate) disk: Disk,
    pub(crate) state_path: PathBuf,
    /// Identity of the node in the quorum, with the endpoints at which others reach the node since its start.
    pub(crate) member: Arc<Voter>,
    pub(crate) engine: RawNode<RaftLogStore>,
    pub(crate) journal: RaftJournal,
    /// The length in bytes above which the journal should be shortened.
    pub(crate) compact_after_bytes: u64,
    /// The place in the Raft log of the batch that was proposed last.
    pub(crate) in_flight: Option<RaftLogPosition>,
    /// The senders of the messages since the last turn, by their numbers in the engine. A new member responds to the
    /// leader before it has learned the members from the log.
    pub(crate) senders: BTreeMap<u64, Arc<Voter>>,
    /// The size of the entries in the messages since the last turn, in bytes.
    pub(crate) received_bytes: u64,
    /// `true` once this member has noticed that it lacks entries which it has acknowledged.
    pub(crate) has_lost_entries: bool,
    pub(crate) failed: bool,
    /// The node ids of the voters that the operator has named.
    pub(crate) named_voters: Vec<BrokerId>,
    pub(crate) contacts: LastPeerContactTimes,
    pub(crate) rounds: LeadershipRounds,
    /// The index of a change of the voters that other members have committed; 0 if none is known.
    pub(crate) committed_elsewhere: u64,
    pub(crate) awaited: LaggingMemberElectionHold,
    /// `true` if this member was the leader after the last turn.
    pub(crate) has_led: bool,
    /// `true` once a leader has sent a message to the present address of this process.
    pub(crate) is_addressed: bool,
    /// `true` once the quorum has taken this process at its address.
    pub(crate) is_settled: bool,
}

/// The largest number of bytes that one call of `Quorum::ready` appends to the journal besides the proposed batch:
/// terms, votes, commit indexes and frame headers.
const TURN_BYTES_MAX: u64 = 4096;

/// The largest number of bytes that an entry of the Raft log takes in the journal besides its data.
const ENTRY_BYTES_MAX: u64 = 64;

/// A batch of records that a majority of the voters has stored.
#[derive(Debug, Clone, PartialEq)]
pub struct CommittedBatch {
    /// The end of the metadata log after the batch, if the batch counts. [`Quorum::propose`] returned an equal value
    /// for it; with another epoch, the batch of another leader took the place of the proposal, which is lost.
    pub end: LogEnd,
    /// `true` if the batch changed the cluster metadata; `false` if it does not count, because the metadata had changed
    /// since the batch was decided.
    pub applied: bool,
    /// The changes of the cluster metadata that the batch contains.
    pub records: Vec<Record>,
}

/// The result of one turn of the member ([`Quorum::ready`]): new batches, and messages to other members.
#[derive(Debug, Default)]
pub struct RaftReadyOutput {
    /// The batches that were committed since the last call, in order. [`Quorum::image`] already contains their changes.
    pub committed: Vec<CommittedBatch>,
    /// `true` if the member got a copy of the whole cluster metadata from the leader, in place of its own.
    pub installed_snapshot: bool,
    /// The messages that the caller must send to other members. Everything that they acknowledge is durable.
    pub messages: Vec<RaftMessage>,
}

impl Quorum {
    /// Returns the leader, the members and the progress of the log, as this member knows them.
    pub fn status(&self) -> QuorumStatus {
        let applied = self.applied();
        let replica =
            |member: &Arc<Voter>| QuorumReplica { member: Voter::clone(member), log_end: self.log_end_of(member) };
        QuorumStatus {
            leader: self.leader(),
            epoch: self.epoch(),
            high_watermark: applied.image.end().offset,
            voters: applied.voters().map(replica).collect(),
            learners: applied.learners().map(replica).collect(),
            standing: self.standing(),
        }
    }

    fn standing(&self) -> MemberSyncState {
        let (applied, is_active) = (self.applied(), self.is_leader());
        let others = applied.members.all().map(|member| MemberId::from(&**member));
        let others = others.filter(|member| *member != MemberId::from(&*self.member));
        MemberSyncState {
            applied: applied.position.index,
            stored: self.engine.raft.raft_log.last_index(),
            voters_since: applied.voters_since,
            is_active,
            has_leader: self.contacts.has_leader(),
            is_settled: self.is_settled,
            terms: self.engine.store().terms(),
            moved: self.contacts.moved().map(|member| Voter::clone(member)).collect(),
            silent: others.filter(|member| is_active && self.contacts.is_silent(*member)).collect(),
        }
    }

    /// Returns the disk with the files of this member.
    pub fn disk(&self) -> &Disk {
        &self.disk
    }

    /// Returns the node ids of the voters that the operator has named in the settings of this node.
    pub fn named_voters(&self) -> &[BrokerId] {
        &self.named_voters
    }

    /// Returns the end offset of the committed batches that `member` has stored; `None` if unknown.
    fn log_end_of(&self, member: &Voter) -> Option<Offset> {
        let number = MemberId::from(member).number();
        if number == self.engine.raft.id {
            return Some(self.applied().image.end().offset);
        }
        // Only the leader knows how far the other members are.
        let progress = self.is_leader().then(|| self.engine.raft.prs().get(number))??;
        self.engine.store().end_offset_at(progress.matched)
    }

    /// Returns the cluster metadata with all batches that this member has applied.
    pub fn image(&self) -> Arc<Image> {
        Arc::clone(&self.applied().image)
    }

    /// Returns the end of all batches that this member has stored, committed or not; `None` while it has no metadata.
    pub fn stored_end(&self) -> Option<LogEnd> {
        let image = &self.applied().image;
        let entries = self.engine.store().unapplied().iter().filter(|entry| entry.entry_type == EntryType::EntryNormal);
        let ends = entries.filter_map(|entry| Some(Batch::decode(&entry.data).ok()?.end()));
        ends.chain([image.end()]).max_by_key(|end| end.offset).filter(|_| image.cluster_id() != Uuid::ZERO)
    }

    /// Returns the bytes of all batches that this member has applied, from the one whose base offset is `offset`. All
    /// members return equal bytes, each a finished Kafka record batch.
    ///
    /// Returns no batches if the one at `offset` is not applied yet. After a restart a member may apply batches again
    /// that the caller has stored before, because the member learns from the leader how many are committed.
    ///
    /// Returns `None` if the journal has no such batch any more, after [`Quorum::compact`] or a snapshot from the
    /// leader. The caller's log then continues after a checkpoint of [`Quorum::image`].
    pub fn committed_from(&self, offset: Offset) -> Option<Vec<Vec<u8>>> {
        Some(self.engine.store().batches_from(offset)?.map(<[u8]>::to_vec).collect())
    }

    /// Returns the ids of the last 65,536 deleted topics, the oldest first. A topic that is neither among them nor in
    /// the cluster metadata never belonged to this cluster, or was deleted long ago.
    pub fn removed_topics(&self) -> impl Iterator<Item = Uuid> {
        self.applied().removed.ids()
    }

    /// Returns whether this member has noticed that it lacks entries which it had acknowledged, as after its directory
    /// was restored from a snapshot.
    pub fn has_lost_entries(&self) -> bool {
        self.has_lost_entries
    }

    /// Returns whether this member may make decisions for the cluster: it is the leader, and has applied all batches of
    /// earlier leaders to its cluster metadata.
    pub fn is_leader(&self) -> bool {
        // A new leader knows what is committed only after an entry of its own term is (Raft, section 5.4.2).
        !self.failed && self.engine.raft.state == StateRole::Leader && self.engine.raft.apply_to_current_term()
    }

    /// Returns the node id of the quorum's leader; `None` if unknown.
    pub fn leader(&self) -> Option<BrokerId> {
        self.applied().members.get(self.engine.raft.leader_id).map(|leader| leader.node)
    }

    /// Returns the node id of the leader that this member follows, and the number of ticks since it heard from it.
    /// Returns `None` while this member leads, or looks for a leader.
    pub fn followed_leader(&self) -> Option<(BrokerId, usize)> {
        let leader = self.leader().filter(|_| self.engine.raft.state == StateRole::Follower)?;
        Some((leader, self.engine.raft.election_elapsed))
    }

    /// Returns the number of the current leadership of the quorum, as far as this member knows.
    pub fn epoch(&self) -> LeaderEpoch {
        epoch(self.engine.raft.term)
    }

    /// Returns this member, with the endpoints that it was opened with. Other members know it by older endpoints until
    /// a [`MembershipChange::Update`] is committed.
    pub fn member(&self) -> Voter {
        Voter::clone(&self.member)
    }

    /// Returns the members that vote.
    pub fn voters(&self) -> Vec<Voter> {
        self.applied().voters().map(|voter| Voter::clone(voter)).collect()
    }

    /// Returns the endpoints of the voter with this node id; none if it doesn't vote.
    pub fn endpoints_of(&self, node: BrokerId) -> &[VoterEndpoint] {
        self.applied().voters().find(|voter| voter.node == node).map_or(&[], |voter| &voter.endpoints)
    }

    /// Proposes a batch of records that the caller has decided from the latest cluster metadata, [`Quorum::image`]. The
    /// batch gets the timestamp `now_ms`, in milliseconds since the Unix epoch.
    ///
    /// Returns the end of the metadata log after the batch, if the batch counts. [`Quorum::ready`] must follow; one of
    /// its next results reports whether the batch was committed and applied.
    ///
    /// # Panics
    /// Panics if `records` is empty.
    pub fn propose(&mut self, records: Vec<Record>, now_ms: i64) -> Result<LogEnd, ProposeError> {
        assert!(!records.is_empty(), "a batch has records");
        if !self.is_leader() {
            return Err(ProposeError::NotLeader);
        }
        let term = self.engine.raft.term;
        // Each batch is decided from the result of the one before. A proposal of an earlier term is applied or lost by
        // now.
        if self.in_flight.is_some_and(|last| last.term == term && last.index > self.applied().position.index) {
            return Err(ProposeError::InFlight);
        }
        let base_offset = self.applied().image.end().offset;
        let batch = Batch { base_offset, epoch: epoch(term), timestamp_ms: now_ms, records };
        // A committed batch that cannot be applied would stop every member.
        self.applied().image.after(&batch)?;
        let bytes = batch.encode();
        // Before the engine has the entry: a write that fails afterwards stops the member.
        self.journal.reserve(bytes.len() as u64 + TURN_BYTES_MAX).map_err(|error| match is_full(&error) {
            true => ProposeError::StorageFull,
            false => ProposeError::Io(error),
        })?;
        let index = self.engine.raft.raft_log.last_index() + 1;
        self.engine.propose(Vec::new(), bytes).map_err(ProposeError::Engine)?;
        self.in_flight = Some(RaftLogPosition { index, term });
        Ok(batch.end())
    }

    /// Proposes to change the members of the quorum. Only the leader can do this.
    pub fn change(&mut self, change: &MembershipChange) -> Result<(), MembershipChangeError> {
        // One change at a time keeps a voter in common between any two majorities.
        self.check_ready_for_change()?;
        let member = change.member();
        let voter =
            self.applied().voters().find(|voter| voter.node == member.node).map(|voter| MemberId::from(&**voter));
        let is_known = self.applied().members.get(member.number()).is_some();
        match (change, voter) {
            (MembershipChange::Remove(_) | MembershipChange::Demote(_) | MembershipChange::Update(_), _)
                if !is_known =>
            {
                return Err(MembershipChangeError::UnknownMember(member));
            }
            // The engine panics if it leads without being a voter.
            (MembershipChange::Remove(_) | MembershipChange::Demote(_), _)
                if member.number() == self.engine.raft.id =>
            {
                return Err(MembershipChangeError::LeaderLeaves(member.node));
            }
            // A repeated request to join must not cost a vote.
            (MembershipChange::AddLearner(_), Some(voter)) if voter == member => {
                return Err(MembershipChangeError::NodeVotes(voter));
            }
            // Kafka's tools could not tell two voters with one node id apart.
            (MembershipChange::AddVoter(_), Some(voter)) if voter != member => {
                return Err(MembershipChangeError::NodeVotes(voter));
            }
            _ => {}
        }
        let change = change.to_engine(voter == Some(member));
        self.engine.propose_conf_change(Vec::new(), change).map_err(MembershipChangeError::Engine)
    }

    /// Transfers the leadership from this member to the voter with the node id `to`. The transfer fails if the voter
    /// does not catch up within an election timeout.
    pub fn transfer_leader(&mut self, to: BrokerId) {
        let voter = self.applied().voters().find(|voter| voter.node == to).map(|voter| MemberId::from(&**voter));
        if let Some(voter) = voter {
            self.engine.transfer_leader(voter.number());
        }
    }

    /// Sends a heartbeat to all other members if this member leads them. A member that has just started learns its
    /// leader by that.
    pub fn send_heartbeats(&mut self) {
        self.engine.ping();
    }

    /// Starts an election in which this member is the candidate, without waiting for the election timeout.
    pub fn campaign(&mut self) -> Result<(), QuorumError> {
        Ok(self.engine.campaign()?)
    }

    /// Advances the clock of the Raft engine by one tick. The caller does this every 100 ms; the election timeout is 10
    /// to 20 ticks.
    pub fn tick(&mut self) {
        self.contacts.tick();
        self.awaited.tick();
        self.engine.tick();
    }

    /// Sets the election timeout until the engine draws the next one at random. For simulations, whose seed decides
    /// everything.
    pub fn set_election_timeout(&mut self, ticks: usize) {
        self.engine.raft.set_randomized_election_timeout(ticks);
    }

    /// Passes a message from another member to the Raft engine. Rejects messages to other members, and those that the
    /// engine cannot handle. [`Quorum::ready`] returns the responses.
    pub fn step(&mut self, message: RaftMessage) -> Result<(), RaftMessageError> {
        // The number includes the directory id, so a node with a new disk never answers for its former self (KIP-853).
        if message.inner.to != self.engine.raft.id {
            return Err(RaftMessageError::NotForMe(message.to().into()));
        }
        // All checks come before the engine sees the message, because its changes can't be taken back.
        self.check(&message.inner)?;
        self.admit(&message)?;
        self.reserve_space_for(&message.inner)?;
        let RaftMessage { sender, inner, .. } = message;
        // A new member must answer the leader before its log names that member.
        self.senders.insert(inner.from, sender);
        lost_entry_catch_up::step(&mut self.engine, inner, &mut self.has_lost_entries).map_err(RaftMessageError::Engine)
    }

    /// Checks what the engine takes for granted. It would panic otherwise.
    fn check(&self, message: &eraftpb::Message) -> Result<(), RaftMessageError> {
        let last_index = self.engine.raft.raft_log.last_index();
        match message.msg_type {
            // Decoded on trial: an error during the installation would stop this member.
            MessageType::MsgSnapshot => drop(AppliedRaftState::from_snapshot(message.get_snapshot())?),
            MessageType::MsgAppend => {
                let follows = |(index, entry): (u64, &Entry)| message.index.checked_add(index) == Some(entry.index);
                if !(1..).zip(&message.entries).all(follows) {
                    return Err(RaftMessageError::Contradiction);
                }
            }
            MessageType::MsgAppendResponse if !message.reject && message.index > last_index => {
                return Err(RaftMessageError::Contradiction);
            }
            _ => {}
        }
        Ok(())
    }

    /// Ensures that the disk has space for what the message brings. A full disk thus delays this member instead of
    /// stopping it.
    fn reserve_space_for(&mut self, message: &eraftpb::Message) -> Result<(), RaftMessageError> {
        let storage_full = |error: io::Error| {
            if is_full(&error) { RaftMessageError::StorageFull } else { RaftMessageError::Io(error) }
        };
        let snapshot_bytes = message.get_snapshot().data.len() as u64;
        if snapshot_bytes > 0 {
            // The state file is written beside the old one, and a new journal follows.
            let available = self.disk.available_bytes(&self.state_path).map_err(storage_full)?;
            return if available > 2 * snapshot_bytes { Ok(()) } else { Err(RaftMessageError::StorageFull) };
        }
        if message.entries.is_empty() {
            return Ok(());
        }
        let bytes = message.entries.iter().map(|entry| entry.data.len() as u64 + ENTRY_BYTES_MAX).sum::<u64>();
        // The entries of all messages since the last turn go into the journal together.
        self.journal.reserve(self.received_bytes + bytes + TURN_BYTES_MAX).map_err(storage_full)?;
        self.received_bytes += bytes;
        Ok(())
    }

    /// Reports whether a message with a [snapshot](RaftMessage::is_snapshot) arrived at the member `to`. Before the
    /// report, the leader sends the receiver nothing else.
    pub fn report_snapshot(&mut self, to: MemberId, arrived: bool) {
        let status = if arrived { SnapshotStatus::Finish } else { SnapshotStatus::Failure };
        self.engine.report_snapshot(to.number(), status);
    }

    /// Reports that a message to the member `to` could not be delivered. The leader then sends the member fewer
    /// messages until it responds.
    pub fn report_unreachable(&mut self, to: MemberId) {
        self.engine.report_unreachable(to.number());
    }

    /// Completes one turn: makes changes durable, applies committed batches, and returns these batches and the messages
    /// to send. After an error the member has stopped, and every further call fails.
    pub fn ready(&mut self) -> Result<RaftReadyOutput, QuorumError> {
        if self.failed {
            return Err(QuorumError::Stopped);
        }
        let mut progress = RaftReadyOutput::default();
        let result = self.run(&mut progress);
        // The engine may now count on data that the disk lacks, so the member must not answer again.
        self.failed = result.is_err();
        result.map(|()| progress)
    }

    fn run(&mut self, progress: &mut RaftReadyOutput) -> Result<(), QuorumError> {
        // Applying entries can make more work, such as the second entry of a joint consensus.
        while self.engine.has_ready() || self.finish_exchange() || self.begin_round() {
            self.turn(progress)?;
        }
        self.note_role();
        // Only now: the turns above needed the senders to address the responses.
        self.senders.clear();
        self.received_bytes = 0;
        Ok(())
    }

    fn turn(&mut self, progress: &mut RaftReadyOutput) -> Result<(), QuorumError> {
        let mut ready = self.engine.ready();
        // Terms, votes and entries are durable before any message mentions them (Raft, figure 2).
        progress.installed_snapshot |= self.persist(&ready)?;
        self.send(progress, ready.take_messages());
        self.send(progress, ready.take_persisted_messages());
        self.rounds.confirm(ready.take_read_states());
        let committed = ready.take_committed_entries();
        // The engine now counts the entries as stored here. A sole voter commits them by that, in the same turn.
        let mut light = self.engine.advance_append(ready);
        self.send(progress, light.take_messages());
        for entry in committed.into_iter().chain(light.take_committed_entries()) {
            progress.committed.extend(self.apply(&entry)?);
        }
        // After the entries are applied: the engine takes no change of the members while an earlier one is not.
        self.engine.advance_apply();
        Ok(())
    }

    /// Writes and syncs the votes, log entries or snapshot that the Raft engine has handed out. Returns `true` if a
    /// snapshot has replaced the state of this member. A new commit index is written only with the next entries,
    /// because the member learns it again after a restart.
    fn persist(&mut self, ready: &Ready) -> Result<bool, QuorumError> {
        let hard_state = ready.hs().cloned();
        if !ready.snapshot().is_empty() {
            self.install(ready.snapshot(), hard_state, ready.entries())?;
            return Ok(true);
        }
        let entries = ready.entries().clone();
        // A new commit index alone needs no sync.
        if ready.must_sync() {
            // With the commit index, a restarted node has the users that it needs to let its leader in.
            let hard_state = Some(self.engine.raft.hard_state());
            self.journal.append(&RaftJournalUpdate { hard_state, entries: entries.clone() })?;
        }
        // The engine takes everything in the store for durable, so the journal comes first.
        let store = self.engine.mut_store();
        store.append(&entries);
        store.hard_state = hard_state.unwrap_or_else(|| store.hard_state.clone());
        Ok(false)
    }

    /// Replaces the state of this member by a snapshot from the leader: writes the state file, then a new journal. If
    /// the node stops between the two writes, the old journal contains only entries that the state includes; opening
    /// drops them.
    fn install(
        &mut self,
        snapshot: &eraftpb::Snapshot,
        hard_state: Option<HardState>,
        entries: &[Entry],
    ) -> Result<(), QuorumError> {
        let applied = AppliedRaftState::from_snapshot(snapshot)?;
        // The state file comes first: a new journal beside the old state would lack the entries in between.
        raft_snapshot_file::write(&self.disk, &self.state_path, (&*self.member).into(), &applied)?;
        // The snapshot brings a newer list of members than the one that these addresses corrected.
        self.contacts.forget_addresses();
        let store = self.engine.mut_store();
        store.install(applied);
        store.append(entries);
        store.hard_state = hard_state.unwrap_or_else(|| store.hard_state.clone());
        self.restart_journal()
    }

    /// Returns whether the caller should call [`Quorum::compact`] soon: the journal is longer than its limit, and the
    /// disk has space for a second journal and a second state file. Without space the journal may grow above its limit,
    /// which does no harm.
    pub fn is_compaction_due(&self) -> bool {
        let len = self.journal.len();
        len > self.compact_after_bytes
            && self.disk.available_bytes(&self.state_path).is_ok_and(|available| available > 2 * len)
    }

    /// Writes the cluster metadata to the state file, and removes the batches that it includes from the journal.
    /// Changes nothing if the disk is full.
    ///
    /// Afterwards [`Quorum::committed_from`] no longer returns these batches. A caller that keeps them in a log of its
    /// own must make that log durable first.
    pub fn compact(&mut self) -> Result<(), QuorumError> {
        if self.failed {
            return Err(QuorumError::Stopped);
        }
        let result = self.try_compact();
        self.failed = result.is_err();
        result
    }

    fn try_compact(&mut self) -> Result<(), QuorumError> {
        // The state is durable before the journal loses the entries that it includes.
        let (disk, path, applied) = (&self.disk, &self.state_path, self.applied());
        let written = terms_file::write(disk, path, applied.position, &self.engine.store().applied_terms());
        match written.and_then(|()| raft_snapshot_file::write(disk, path, (&*self.member).into(), applied)) {
            // A journal above its size limit does no harm. The caller tries again.
            Err(error) if error.is_storage_full() => {
                tracing::warn!("the disk is full: the journal of the cluster metadata was not compacted");
                return Ok(());
            }
            written => written?,
        }
        self.engine.mut_store().compact();
        self.restart_journal()
    }

    fn restart_journal(&mut self) -> Result<(), QuorumError> {
        let store = self.engine.store();
        // The vote and the unapplied entries stay: other members may count on both.
        let first =
            RaftJournalUpdate { hard_state: Some(store.hard_state.clone()), entries: store.unapplied().to_vec() };
        self.journal.restart(&first)
    }

    fn apply(&mut self, entry: &Entry) -> Result<Option<CommittedBatch>, QuorumError> {
        invariant!(
            entry.index == self.applied().position.index + 1,
            "the entry {} is applied in its turn",
            entry.index
        );
        let committed = match entry.entry_type {
            EntryType::EntryNormal if entry.data.is_empty() => None, // A new leader's first entry.
            EntryType::EntryNormal => Some(self.apply_batch(entry)?),
            EntryType::EntryConfChange | EntryType::EntryConfChangeV2 => {
                self.apply_change(entry)?;
                None
            }
        };
        self.applied_mut().position = RaftLogPosition { index: entry.index, term: entry.term };
        Ok(committed)
    }

    fn apply_batch(&mut self, entry: &Entry) -> Result<CommittedBatch, QuorumError> {
        let batch = Batch::decode(&entry.data)?;
        // A batch that was decided from an outdated image doesn't count. All members skip it alike.
        let next = self.applied().image.after(&batch)?;
        let (end, applied) = (batch.end(), next.is_some());
        if let Some(next) = next {
            let store = self.engine.mut_store();
            store.note_batch(batch.base_offset, entry.index);
            store.applied.image = Arc::new(next);
            store.applied.removed.note(&batch.records);
        }
        Ok(CommittedBatch { end, applied, records: batch.records })
    }

    fn apply_change(&mut self, entry: &Entry) -> Result<(), QuorumError> {
        let change = change::CommittedMembershipChange::decode(entry)?;
        // The commit index must survive a restart of all members. They would otherwise vote as the old members, which
        // may be gone. A start applies old changes again, and must not take the durable index back.
        if self.journal.commit() < entry.index {
            let hard_state = HardState { commit: entry.index, ..self.engine.store().hard_state.clone() };
            self.journal.append(&RaftJournalUpdate { hard_state: Some(hard_state), entries: Vec::new() })?;
        }
        // The engine panics if it leads without being a voter. An earlier leader may have proposed the removal.
        let own = self.engine.raft.id;
        let is_demoted = change.engine.changes.is_empty() && self.applied().conf_state.learners_next.contains(&own);
        if self.engine.raft.state == StateRole::Leader && (change.removes(own) || is_demoted) {
            let term = self.engine.raft.term;
            self.engine.raft.become_follower(term, raft::INVALID_ID);
        }
        let conf_state = self.engine.apply_conf_change(&change.engine)?;
        // The committed address counts from now on.
        change.member.iter().for_each(|member| self.contacts.forget_address(member.into()));
        let applied = &mut self.engine.mut_store().applied;
        applied.change_members(entry.index, conf_state, change.member);
        self.contacts.retain(|member| applied.members.find(member).is_some());
        Ok(())
    }

    fn send(&self, progress: &mut RaftReadyOutput, messages: Vec<eraftpb::Message>) {
        for inner in messages {
            // The engine can't be kept from campaigning, so its requests for votes are dropped instead.
            if matches!(inner.msg_type, MessageType::MsgRequestPreVote | MessageType::MsgRequestVote)
                && self.is_held_back()
            {
                continue;
            }
            let member = self.applied().members.get(inner.to).and_then(|member| self.address_of((&**member).into()));
            let receiver = member.or_else(|| self.senders.get(&inner.to));
            // A member that was removed meanwhile needs no message.
            if let Some(receiver) = receiver.map(Arc::clone) {
                progress.messages.push(RaftMessage { sender: Arc::clone(&self.member), receiver, inner });
            }
        }
    }

    pub(crate) fn applied(&self) -> &AppliedRaftState {
        &self.engine.store().applied
    }

    fn applied_mut(&mut self) -> &mut AppliedRaftState {
        &mut self.engine.mut_store().applied
    }
}
