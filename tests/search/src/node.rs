//! A broker with its replica. Each method passes an event to crate `replica`, and carries out the result.
//!
//! The clock stands still. A time-out is an event of its own, which may come at any moment.

use std::time::Duration;

use record::{BrokerId, LeaderEpoch, Offset, Timestamp};
use replica::{
    Assignment, CurrentRole, EpochEnd, Fate, FetchPosition, FetchedRecords, Follower, FollowerFetch, IsrAlteration,
    IsrAlterationOutcome, Leader, LeaderOffsets, Leadership, LogChange, LogComparison, LogFacts, LogOffsets, MinIsr,
    RecordsAction, ResponseError, RoleChange, compare_logs, end_of_epoch, isr_eligible_epoch, recovered_high_watermark,
};

use crate::controller::{BROKERS, DescribedLog, IsrRequest, MIN_ISR, Metadata};
use crate::interned::Interned;
use crate::log::{self, Log, Record, position};

const NOW: Duration = Duration::ZERO;
const MAX_LAG: Duration = Duration::from_secs(30);

/// A broker with its disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Node {
    pub(crate) id: BrokerId,
    /// The number of processes that have run before the present one.
    pub(crate) process: u8,
    pub(crate) log: Log,
    /// The high watermark; that of the checkpoint until the process has opened its log.
    pub(crate) high_watermark: Offset,
    /// `None` until the process has applied metadata with its registration.
    pub(crate) replica: Option<Replica>,
    /// `true` once the node has told its operator that acknowledged records are lost.
    pub(crate) has_reported_loss: bool,
}

/// The state in memory of an open replica.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Replica {
    broker_epoch: i64,
    pub(crate) leadership: Leadership,
    follower: Follower,
    leading: Option<Leading>,
    /// `true` while an election may rely on this replica, although a power failure may have taken records from it.
    is_doubtful: bool,
}

/// The state of a replica that takes itself for the leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Leading {
    leader: Leader,
    /// The results of [`isr_eligible_epoch`] for all brokers, which is all that a leader reads of its metadata.
    eligible_epochs: [Option<i64>; BROKERS.len()],
    /// The change of the ISR that the leader has sent, and repeats until it gets a response.
    request: Option<IsrAlteration>,
}

/// The fetch of a follower.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Fetch {
    pub(crate) follower: BrokerId,
    pub(crate) leader: BrokerId,
    broker_epoch: i64,
    position: FetchPosition,
}

/// The response to a [`Fetch`] that the leader has not refused.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum FetchResponse {
    Records(Vec<Record>, LeaderOffsets),
    Diverging(EpochEnd),
    /// The follower's log is out of the range of the leader's, which ends at this offset.
    OutOfRange(Offset),
}

/// The followers whose time has run out when a leader checks its ISR.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Lagging {
    None,
    One(BrokerId),
    All,
}

/// Something that happens to a node. The methods of [`Node`] with these names explain the fields.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) enum Input {
    Apply(Interned<Metadata>),
    Produce(u8),
    Serve { fetch: Fetch, records_max: Option<usize> },
    Receive(Fetch, Interned<FetchResponse>),
    CheckIsr(Lagging),
    AwaitIsrResponse,
    IsrChanged(IsrAlteration, IsrAlterationOutcome),
    Crash { log_end: Offset, checkpoint: Offset },
}

impl Node {
    /// Returns the first process of a broker, which has applied `metadata`.
    pub(crate) fn new(id: BrokerId, metadata: &Metadata) -> Node {
        let mut node = Node {
            id,
            process: 0,
            log: Log::default(),
            high_watermark: Offset(0),
            replica: None,
            has_reported_loss: false,
        };
        node.apply(metadata);
        node
    }

    /// Lets `input` happen, and returns the response to a fetch that is served.
    pub(crate) fn handle(&mut self, input: &Input) -> Option<FetchResponse> {
        let mut response = None;
        match input {
            Input::Serve { fetch, records_max } => response = self.serve(fetch, *records_max),
            Input::Apply(metadata) => self.apply(metadata),
            Input::Produce(value) => self.produce(*value),
            Input::Receive(fetch, response) => self.receive(fetch, response),
            Input::CheckIsr(lagging) => self.check_isr(*lagging),
            Input::AwaitIsrResponse => self.await_isr_response(),
            Input::IsrChanged(alteration, outcome) => self.isr_changed(alteration, outcome.clone()),
            Input::Crash { log_end, checkpoint } => self.crash(*log_end, *checkpoint),
        }

        // The pace of followers would multiply the states. It only decides on time-outs, which come at any moment here.
        if let Some(leading) = self.leading_mut() {
            leading.leader.forget_pace(NOW);
        }
        response
    }

    /// Returns whether `metadata` may mean anything for this node. A follower of an intact log that is not compacted
    /// only reads the leader and its epoch.
    pub(crate) fn is_concerned_by(&self, metadata: &Metadata) -> bool {
        self.replica.as_ref().is_none_or(|replica| {
            let has_newest_epoch = replica.leadership.epoch == metadata.partition().leader_epoch;
            !has_newest_epoch || replica.leading.is_some() || replica.is_doubtful
        })
    }

    /// Returns the leader epoch in which this node takes itself for the leader.
    pub(crate) fn leads_in(&self) -> Option<LeaderEpoch> {
        Some(self.leading()?.leader.leader_epoch())
    }

    /// Cuts the power. The disk keeps the records below `log_end`, and a checkpoint with this high watermark.
    fn crash(&mut self, log_end: Offset, checkpoint: Offset) {
        self.process += 1;
        self.replica = None;
        self.log.truncate(log_end);
        self.high_watermark = recovered_high_watermark(Some(checkpoint), Offset(0), log_end);
    }

    /// Applies newer `metadata`, as `Partition::apply_assignment` does. A process that has just started waits for its
    /// registration.
    fn apply(&mut self, metadata: &Metadata) {
        if !metadata.has_registered(self.id, self.process) {
            return;
        }
        let assignment = Assignment { own: self.id, partition: metadata.partition() };
        let end = self.log.end();
        let has_crashed = self.process > 0;
        let replica =
            self.replica.get_or_insert_with(|| Replica::open(metadata.broker(self.id).epoch, end, has_crashed));

        let before = replica.leadership;
        replica.is_doubtful &= assignment.is_relied_on();
        replica.take_role(assignment, end, self.high_watermark);
        if let Some(leading) = &mut replica.leading {
            leading.eligible_epochs =
                BROKERS.map(|id| isr_eligible_epoch(&metadata.image, Some(assignment.partition), id));
            // Only a late copy of an outdated request can still arrive.
            leading.request.take_if(|request| request.partition_epoch < assignment.partition.partition_epoch);
        }
        self.commit();

        if before.epoch != assignment.partition.leader_epoch && assignment.other_leader().is_some() {
            self.change_log(|follower, log| follower.handle_new_epoch(assignment, log.offsets, false));
        }
    }

    /// Appends a record as the leader. The producer doesn't wait for other replicas.
    fn produce(&mut self, value: u8) {
        let epoch = self.leads_in().expect("only leaders get records");
        self.log.0.push(Record { epoch, value });
        self.commit();
    }

    /// Returns the next fetch of this follower; `None` unless another broker leads.
    pub(crate) fn next_fetch(&self) -> Option<Fetch> {
        let replica = self.replica.as_ref()?;
        let position = replica.follower.poll_fetch(self.offsets(), |offset| self.log.from(offset)[0].epoch)?;
        let leader = replica.follower.leader();
        (leader != BrokerId::NONE).then_some(Fetch {
            follower: self.id,
            leader,
            broker_epoch: replica.broker_epoch,
            position,
        })
    }

    /// Serves a `fetch` with at most `records_max` records, as `PartitionRead::new` does. Returns `None` for an error.
    fn serve(&mut self, fetch: &Fetch, records_max: Option<usize>) -> Option<FetchResponse> {
        let leadership = self.replica.as_ref()?.leadership;
        leadership.check_leader(fetch.position.epoch).ok()?;

        let end = self.log.end();
        let fetched = EpochEnd { epoch: fetch.position.last_epoch, end: fetch.position.end };
        let own = end_of_epoch(fetched.epoch, EpochEnd { epoch: leadership.epoch, end }, || {
            self.log.epochs().end_of_nearest(fetched.epoch, end).unwrap_or((fetched.epoch, Offset(0))).into()
        });
        match compare_logs(fetched, own, Offset(0)) {
            LogComparison::Diverge(diverging) => return Some(FetchResponse::Diverging(diverging)),
            LogComparison::Agree if fetched.end <= end => {}
            LogComparison::Agree | LogComparison::OutOfRange => return Some(FetchResponse::OutOfRange(end)),
        }

        let progress = FollowerFetch {
            follower: fetch.follower,
            broker_epoch: fetch.broker_epoch,
            position: position(fetched.end),
            log_start: Offset(0),
            // Each fetch counts as catching up.
            leader_end: fetched.end,
        };
        self.leading_mut()?.leader.fetched(&progress, NOW).ok()?;
        self.commit();

        let records = self.log.from(fetched.end).iter().take(records_max.unwrap_or(usize::MAX)).copied().collect();
        Some(FetchResponse::Records(
            records,
            LeaderOffsets { high_watermark: self.high_watermark, log_start: Offset(0) },
        ))
    }

    /// Applies the `response` to a `fetch`, unless another process has sent that.
    fn receive(&mut self, fetch: &Fetch, response: &FetchResponse) {
        if self.replica.as_ref().is_none_or(|replica| replica.broker_epoch != fetch.broker_epoch) {
            return;
        }
        let epoch = fetch.position.epoch;
        match response {
            FetchResponse::Records(records, leader) => self.append(&fetch.position, records, *leader),
            FetchResponse::Diverging(diverging) => {
                self.change_log(|follower, log| follower.handle_divergence(&fetch.position, *diverging, log).map(Some));
            }
            FetchResponse::OutOfRange(leaders_end) => {
                self.change_log(|follower, log| follower.handle_out_of_range(epoch, Offset(0)..*leaders_end, log));
            }
        }
    }

    /// Lets the leader check its ISR, as `Partition::alteration` does, when the time of the `lagging` followers has
    /// just run out. A check that neither requests nor commits anything is left to a later one.
    fn check_isr(&mut self, lagging: Lagging) {
        let mut checked = self.clone();
        let Some(Leading { leader, eligible_epochs, request }) = checked.leading_mut() else { return };
        for follower in BROKERS {
            if lagging == Lagging::All || lagging == Lagging::One(follower) {
                // A follower that lags leaves however few replicas stay.
                leader.give_up_on(follower, 1);
            }
        }

        let alteration = leader.alteration(self.log.end(), &|id| eligible_epochs[id.0 as usize], MAX_LAG, NOW);
        let requests = alteration.is_some();
        if requests {
            *request = alteration;
        }
        checked.commit();

        if requests || checked.high_watermark > self.high_watermark {
            *self = checked;
        }
    }

    /// Returns the size of the ISR as this leader knows it.
    pub(crate) fn isr_len(&self) -> usize {
        self.leading().map_or(0, |leading| leading.leader.in_sync().len())
    }

    /// Returns the change of the ISR that this leader has requested, and repeats.
    pub(crate) fn requested_alteration(&self) -> Option<&IsrAlteration> {
        self.leading()?.request.as_ref()
    }

    /// Returns the request to change the ISR that this leader has sent.
    pub(crate) fn isr_request(&self) -> Option<IsrRequest> {
        let alteration = self.requested_alteration()?.clone();
        Some(IsrRequest { broker: self.id, broker_epoch: self.replica.as_ref()?.broker_epoch, alteration })
    }

    /// Stops repeating the request to change the ISR, because its response is on the way.
    fn await_isr_response(&mut self) {
        if let Some(leading) = self.leading_mut() {
            leading.request = None;
        }
    }

    /// Applies the controller's response to a request for `alteration`.
    fn isr_changed(&mut self, alteration: &IsrAlteration, outcome: IsrAlterationOutcome) {
        if let Some(leading) = self.leading_mut() {
            leading.leader.altered(alteration, outcome);
            self.commit();
        }
    }

    /// Describes the log for an election; `None` unless the node has applied the leader epoch of `metadata`.
    pub(crate) fn describe_log(&self, metadata: &Metadata) -> Option<DescribedLog> {
        let replica = self.replica.as_ref()?;
        if replica.leadership.epoch != metadata.partition().leader_epoch || metadata.broker(self.id).fenced {
            return None;
        }
        let is_intact = !replica.is_doubtful;
        Some(DescribedLog { broker: self.id, log: self.log.clone(), high_watermark: self.high_watermark, is_intact })
    }

    /// Raises the high watermark of a leader.
    fn commit(&mut self) {
        let end = position(self.log.end());
        if let Some(Leading { leader, .. }) = self.leading_mut() {
            let required = leader.required_in_sync(MinIsr { configured: MIN_ISR as usize, exempts_adding: false });
            self.high_watermark = leader.high_watermark(end, required).offset;
        }
    }

    fn append(&mut self, fetched: &FetchPosition, records: &[Record], leader: LeaderOffsets) {
        let offsets = self.offsets();
        let Some(replica) = &mut self.replica else { return };
        let bytes = log::encode(records, fetched.end);
        let action = FetchedRecords::check(fetched, &bytes, leader)
            .and_then(|response| replica.follower.handle_records(fetched, &response, offsets, None, Timestamp(0)));

        match action {
            Ok(RecordsAction::Append(_)) => {
                self.log.0.extend(records);
                self.high_watermark = self.offsets().high_watermark_after(leader.high_watermark);
            }
            Ok(RecordsAction::Refuse(change)) => unreachable!("only a compacted log needs {change:?}"),
            // The follower fetches again.
            Err(_) => {}
        }
    }

    /// Makes the change of the log that the follower decides on.
    fn change_log(
        &mut self,
        decide: impl FnOnce(&mut Follower, &LogFacts<'_>) -> Result<Option<LogChange>, ResponseError>,
    ) {
        let before = self.offsets();
        let epochs = self.log.epochs();
        let facts = LogFacts { offsets: before, epochs: &epochs, stored_committed_end: Offset(0), compacted_to: None };
        let Some(replica) = &mut self.replica else { return };
        let Ok(Some(change)) = decide(&mut replica.follower, &facts) else { return };

        let LogChange::Truncate { to, fate, .. } = change else {
            unreachable!("only damage, compaction and retention need {change:?}")
        };
        self.log.truncate(to);
        self.has_reported_loss |= matches!(fate, Fate::Lost { .. });

        let after = LogOffsets { end: self.log.end(), ..before };
        let next = replica.follower.handle_changed(change, before, after);
        assert_eq!(next, None, "only a compacted log needs a second change");
        self.high_watermark = after.high_watermark_after(Offset(0));
    }

    fn offsets(&self) -> LogOffsets {
        LogOffsets {
            start: Offset(0),
            local_start: Offset(0),
            high_watermark: self.high_watermark,
            end: self.log.end(),
        }
    }

    fn leading(&self) -> Option<&Leading> {
        self.replica.as_ref()?.leading.as_ref()
    }

    fn leading_mut(&mut self) -> Option<&mut Leading> {
        self.replica.as_mut()?.leading.as_mut()
    }
}

impl Replica {
    fn open(broker_epoch: i64, log_end: Offset, has_crashed: bool) -> Replica {
        let mut follower = Follower::new(log_end, !has_crashed);
        follower.handle_old_segments_gone();
        Replica { broker_epoch, leadership: Leadership::UNKNOWN, follower, leading: None, is_doubtful: has_crashed }
    }

    fn take_role(&mut self, assignment: Assignment<'_>, log_end: Offset, high_watermark: Offset) {
        let leader_epoch = self.leading.as_ref().map(|leading| leading.leader.leader_epoch());
        let current = CurrentRole { leadership: self.leadership, is_replicated: true, leader_epoch };
        self.leadership = assignment.leadership();
        self.follower.handle_assignment(assignment, self.leadership);

        match (assignment.role_change(current, self.leadership), &mut self.leading) {
            (RoleChange::BecomeLeader(state), leading) => {
                let leader = Leader::new(assignment.own, state, position(log_end), position(high_watermark), NOW);
                *leading = Some(Leading { leader, eligible_epochs: Default::default(), request: None });
            }
            (RoleChange::UpdateIsr(state), Some(leading)) => leading.leader.update(state, NOW),
            (RoleChange::BecomeFollower, leading) => *leading = None,
            (change, _) => unreachable!("a partition with three replicas never needs {change:?}"),
        }
    }
}
