use record::{LeaderEpoch, Offset, PartitionIndex, Timestamp, Uuid};

use super::*;
use crate::share::decode::AcquiredRange;
use crate::{Acknowledgement::*, ConsumerRecord, Partition};

const TOPIC: TopicId = Uuid([7; 16]);
const LOCK: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_secs(1);

/// The state of a consumer of the topic `t`, with a clock.
struct Fixture {
    state: ShareState,
    now: Instant,
}

fn id(index: i32) -> PartitionId {
    PartitionId { topic_id: TOPIC, index: PartitionIndex(index) }
}

fn refusal(code: ErrorCode) -> Refusal {
    Refusal { subject: String::new(), code, message: None }
}

fn acquired(index: i32, offsets: &[i64]) -> (PartitionId, Result<Acquired, Refusal>) {
    let record = |&offset: &i64| ConsumerRecord {
        topic: "t".into(),
        partition: PartitionIndex(index),
        offset: Offset(offset),
        timestamp: Timestamp(0),
        key: None,
        value: None,
        headers: Vec::new(),
    };
    let range = |&offset: &i64| AcquiredRange { first: Offset(offset), last: Offset(offset), delivery_count: 1 };
    let records = offsets.iter().map(|offset| (record(offset), 1)).collect();
    (id(index), Ok(Acquired { ranges: offsets.iter().map(range).collect(), records, ..Acquired::default() }))
}

fn ranges(request: &SessionRequest) -> Vec<(i64, i64, Acknowledgement)> {
    let all = request.acknowledgements.iter().flat_map(|sent| &sent.ranges);
    all.map(|range| (range.first.0, range.last.0, range.kind.unwrap())).collect()
}

fn plan(request: &SessionRequest) -> &FetchPlan {
    let Purpose::Fetch(plan) = &request.purpose else { panic!("{request:?} is no fetch") };
    plan
}

impl Fixture {
    /// Returns a consumer whose caller waits for records. Partition `i` has the leader `leaders[i]`.
    fn new(leaders: &[i32], strict_limit: bool) -> Fixture {
        let config = ShareConfig { strict_limit, ..ShareConfig::new("g") };
        let mut it = Fixture { state: ShareState::new(&config, Duration::from_secs(300)), now: Instant::now() };
        it.state.subscribe(["t".to_owned()].into(), it.now);
        it.state.leaders.assign(&(0..leaders.len() as i32).map(id).collect());
        it.state.is_waiting = true;
        it.ask();
        it.look_up(leaders);
        it
    }

    /// Returns a consumer of one partition whose caller has taken the records with these offsets.
    fn holding<const N: usize>(offsets: [i64; N]) -> (Fixture, [ShareRecord; N]) {
        let mut it = Fixture::new(&[1], false);
        let fetch = it.request();
        it.respond(&fetch, vec![acquired(0, &offsets)]);
        let records = offsets.map(|_| it.state.take_record(it.now).unwrap());
        (it, records)
    }

    fn ask(&mut self) {
        assert!(self.state.take_or_ask(self.now).is_none());
    }

    fn look_up(&mut self, leaders: &[i32]) {
        assert_eq!(self.state.begin_lookup(self.now), Some(vec![TOPIC]));
        let partition = |(index, &leader)| Partition {
            index: PartitionIndex(index),
            leader: BrokerId(leader),
            leader_epoch: LeaderEpoch(0),
            replicas: Vec::new(),
            isr: Vec::new(),
            offline_replicas: Vec::new(),
        };
        let partitions = (0..).zip(leaders).map(partition).collect();
        let topic = Topic { name: "t".to_owned(), id: TOPIC, is_internal: false, partitions };
        self.state.take_lookup(Ok(vec![topic]), self.now, &|_| PAUSE);
    }

    #[track_caller]
    fn request(&mut self) -> Arc<SessionRequest> {
        let mut requests = self.state.next_requests(self.now);
        assert_eq!(requests.len(), 1, "{requests:?}");
        requests.remove(0)
    }

    #[track_caller]
    fn assert_silent(&mut self) {
        assert_eq!(self.state.next_requests(self.now), []);
    }

    /// Confirms all acknowledgements of `request`.
    fn respond(&mut self, request: &SessionRequest, fetched: Vec<(PartitionId, Result<Acquired, Refusal>)>) {
        let acknowledged = request.acknowledgements.iter().map(|sent| (sent.id, Ok(()))).collect();
        let response = SessionResponse { lock_duration: LOCK, dropping_delivery_count: None, acknowledged, fetched };
        self.state.take_response(request, Ok(response), self.now, &|_| PAUSE);
    }

    fn acknowledge(&mut self, record: &ShareRecord, kind: Acknowledgement) -> bool {
        self.state.acknowledge(record, kind, self.now)
    }

    fn results(&mut self) -> Vec<Option<ErrorCode>> {
        self.state.take_results().into_iter().map(|(_, result)| result.err().map(|refusal| refusal.code)).collect()
    }
}

#[test]
fn the_next_fetch_carries_merged_acknowledgements_and_a_commit_reports_them() {
    let (mut it, records) = Fixture::holding([0, 1, 2, 3, 5]);
    for (index, kind) in [(1, Accept), (0, Accept), (2, Release), (4, Reject), (3, Reject)] {
        assert!(it.acknowledge(&records[index], kind));
    }
    it.assert_silent();
    it.ask();
    let fetch = it.request();
    assert_eq!(ranges(&fetch), [(0, 1, Accept), (2, 2, Release), (3, 3, Reject), (5, 5, Reject)]);
    assert_eq!((fetch.epoch, plan(&fetch).added.len()), (1, 0));
    assert!(!it.state.is_settled());
    it.respond(&fetch, Vec::new());
    assert!(it.state.is_settled());
    assert_eq!((it.results(), it.results()), (vec![None], vec![]));
}

#[test]
fn acknowledgements_leave_without_a_fetch_while_the_caller_works() {
    let (mut it, [first, _]) = Fixture::holding([0, 1]);
    it.acknowledge(&first, Accept);
    assert_eq!(it.state.next_due(), Some(it.now + LINGER));
    it.now += LINGER;
    let request = it.request();
    assert_eq!((&request.purpose, ranges(&request)), (&Purpose::Acknowledge, vec![(0, 0, Accept)]));
    it.respond(&request, Vec::new());
    it.assert_silent();
    assert_eq!(it.state.next_due(), None);
}

#[test]
fn a_renewal_leaves_at_once_and_alone_and_extends_only_its_lock() {
    let (mut it, [renewed, accepted, expired]) = Fixture::holding([0, 1, 2]);
    it.now += LOCK / 2;
    it.acknowledge(&accepted, Accept);
    it.acknowledge(&renewed, Renew);
    let request = it.request();
    assert_eq!((&request.purpose, ranges(&request)), (&Purpose::Renew, vec![(0, 0, Renew)]));
    it.respond(&request, Vec::new());
    it.now += LOCK / 2;
    assert!(it.acknowledge(&renewed, Accept));
    assert!(!it.acknowledge(&expired, Accept) && !it.acknowledge(&accepted, Release));
    let request = it.request();
    assert_eq!(ranges(&request), [(0, 1, Accept)], "the broker would refuse these with the others");
    it.respond(&request, Vec::new());
    assert_eq!(it.results(), [Some(ErrorCode::INVALID_RECORD_STATE)]);
}

#[test]
fn a_late_acknowledgement_does_not_count_for_the_next_delivery() {
    let (mut it, [early, late]) = Fixture::holding([0, 1]);
    it.ask();
    let fetch = it.request();
    it.acknowledge(&early, Reject);
    it.respond(&fetch, vec![acquired(0, &[0, 1])]);
    assert!(!it.acknowledge(&late, Reject));
    it.now += LINGER;
    it.assert_silent();
    assert_eq!(it.results(), [Some(ErrorCode::INVALID_RECORD_STATE)]);
}

#[test]
fn a_cancelled_call_leads_to_one_fetch_and_expired_records_are_not_returned() {
    let mut it = Fixture::new(&[1], false);
    it.state.is_waiting = false;
    let fetch = it.request();
    it.respond(&fetch, Vec::new());
    it.assert_silent();
    it.ask();
    let fetch = it.request();
    it.respond(&fetch, vec![acquired(0, &[0, 1])]);
    assert!(it.state.take_record(it.now).is_some());
    assert_eq!(it.state.take_record(it.now + LOCK), None);
}

#[test]
fn a_lost_session_fails_its_acknowledgements_and_a_new_one_begins_after_a_pause() {
    let (mut it, [sent, kept]) = Fixture::holding([0, 1]);
    it.acknowledge(&sent, Accept);
    it.ask();
    let fetch = it.request();
    let lost = Err(refusal(ErrorCode::SHARE_SESSION_NOT_FOUND).into());
    assert!(!it.state.take_response(&fetch, lost, it.now, &|_| PAUSE));
    assert_eq!(it.results(), [Some(ErrorCode::SHARE_SESSION_NOT_FOUND)]);
    assert!(!it.acknowledge(&kept, Accept));
    it.ask();
    assert_eq!((it.state.begin_lookup(it.now), it.state.next_due()), (None, Some(it.now + PAUSE)));
    it.now += PAUSE;
    it.look_up(&[1]);
    let fetch = it.request();
    assert_eq!((fetch.epoch, &plan(&fetch).added, ranges(&fetch)), (0, &vec![id(0)], vec![]));
}

#[test]
fn a_partition_follows_its_leader_and_the_unused_session_is_closed() {
    let (mut it, [record]) = Fixture::holding([0]);
    it.ask();
    let fetch = it.request();
    it.acknowledge(&record, Accept);
    it.respond(&fetch, vec![(id(0), Err(refusal(ErrorCode::NOT_LEADER_OR_FOLLOWER)))]);
    assert_eq!(it.results(), [Some(ErrorCode::NOT_LEADER_OR_FOLLOWER)]);
    let close = it.request();
    assert_eq!((close.leader, close.epoch), (BrokerId(1), -1));
    it.now += PAUSE;
    it.look_up(&[2]);
    assert_eq!(it.request().leader, BrokerId(2));
}

#[test]
fn a_permanent_error_comes_once_after_the_records() {
    let mut it = Fixture::new(&[1, 1], false);
    let fetch = it.request();
    it.respond(&fetch, vec![(id(0), Err(refusal(ErrorCode::TOPIC_AUTHORIZATION_FAILED))), acquired(1, &[0])]);
    assert!(matches!(it.state.take_or_ask(it.now), Some(Ok(_))));
    let error = it.state.take_or_ask(it.now).unwrap().unwrap_err();
    assert_eq!(error.code(), Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED));
    it.ask();
    assert_eq!(plan(&it.request()).forgotten, [id(0)]);
}

#[test]
fn with_a_strict_limit_leaders_are_asked_in_turn_and_wait_only_when_all_are_idle() {
    assert_eq!(Fixture::new(&[1, 2], false).state.next_requests(Instant::now()).len(), 2);
    let mut it = Fixture::new(&[1, 2], true);
    let idle = WAIT_IN_TURN.as_millis();
    for (leader, wait, offsets) in [(1, 0, &[][..]), (2, 0, &[]), (1, idle, &[]), (2, idle, &[0]), (1, 0, &[])] {
        it.ask();
        let fetch = it.request();
        assert_eq!((fetch.leader.0, plan(&fetch).limits.wait.as_millis()), (leader, wait));
        it.assert_silent();
        it.respond(&fetch, vec![acquired(leader - 1, offsets)]);
        assert_eq!(it.state.take_record(it.now).is_some(), !offsets.is_empty());
    }
}

#[test]
fn closing_commits_first_and_releases_records_of_partitions_that_left_the_session() {
    let mut it = Fixture::new(&[1, 1], false);
    let fetch = it.request();
    it.respond(&fetch, vec![acquired(0, &[0, 1]), acquired(1, &[7])]);
    let [accepted, _, _] = [(); 3].map(|()| it.state.take_record(it.now).unwrap());
    it.state.leaders.assign(&[id(1)].into());
    it.ask();
    let fetch = it.request();
    it.respond(&fetch, Vec::new());
    it.acknowledge(&accepted, Accept);
    it.state.is_closing = true;
    for (epoch, expected) in [(2, (0, 0, Accept)), (-1, (1, 1, Release))] {
        assert!(!it.state.has_ended());
        let request = it.request();
        assert_eq!((request.epoch, ranges(&request)), (epoch, vec![expected]));
        it.respond(&request, Vec::new());
    }
    assert!(it.state.has_ended());
    assert_eq!(it.results(), [None]);
}

#[test]
fn records_of_a_topic_that_is_no_longer_wanted_are_released() {
    let mut it = Fixture::new(&[1], false);
    let fetch = it.request();
    it.state.subscribe(["other".to_owned()].into(), it.now);
    it.respond(&fetch, vec![acquired(0, &[0, 1])]);
    assert_eq!(it.state.take_record(it.now), None);
    assert_eq!(ranges(&it.request()), [(0, 1, Release)]);
}
