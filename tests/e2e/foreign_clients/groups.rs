//! Tests of groups whose members use foreign client libraries: members join and leave, members and the broker are
//! killed, and each record must be read once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fs, thread};

use harness::batch::{self, Identity, Record};
use harness::calls::{commit_request, topic_name};
use harness::connection::{Connection, error_name};
use harness::{Broker, keeps, unique};
use kafka_protocol::messages::offset_fetch_request::OffsetFetchRequestTopic;
use kafka_protocol::messages::{GroupId, OffsetFetchRequest};
use kafka_protocol::protocol::StrBytes;

use super::clients::Client;
use super::member_events::{self, EventKind, EventLog, MemberEvent, TopicPartition};
use super::members::{Group, Member, MemberKind};
use super::ownership::{self, ClientQuirks};
use crate::groups::find_coordinator;

/// Broker settings with which groups notice dead and new members quickly. The text `SESSION` in them stands for the
/// session timeout in milliseconds.
const QUICK_SETTINGS: [&str; 6] = [
    "group.initial.rebalance.delay.ms=0",
    "group.min.session.timeout.ms=1000",
    "group.consumer.min.session.timeout.ms=1000",
    "group.consumer.min.heartbeat.interval.ms=100",
    "group.consumer.heartbeat.interval.ms=200",
    "group.consumer.session.timeout.ms=SESSION",
];
/// The default session timeout of members in milliseconds, long enough for a busy machine.
const SESSION_MS: u32 = 6000;

/// A broker, a topic, and a group of foreign clients that reads the topic.
pub struct GroupFixture {
    pub broker: Broker,
    pub group: Group,
    pub partitions: i32,
    /// True if the group's clients may read records a second time after a rebalance has paused them. The check of the
    /// events then allows that.
    pub goes_back: bool,
    written: BTreeMap<i32, i64>,
}

impl GroupFixture {
    /// Starts a broker and creates a topic for a group.
    pub fn open(partitions: i32) -> GroupFixture {
        GroupFixture::open_with(partitions, SESSION_MS)
    }

    /// Starts a broker like [`GroupFixture::open`], with a session timeout of `session_ms` milliseconds.
    pub fn open_with(partitions: i32, session_ms: u32) -> GroupFixture {
        let settings = QUICK_SETTINGS.map(|setting| setting.replace("SESSION", &session_ms.to_string()));
        let options: Vec<_> = settings.iter().flat_map(|setting| ["--set", setting]).collect();
        let broker = Broker::own(&options);
        let topic = unique("grouped");
        Connection::open(&broker).create_topic(&topic, partitions);
        let group = Group::new(&broker, &topic, &topic, session_ms);
        GroupFixture { broker, group, partitions, goes_back: false, written: BTreeMap::new() }
    }

    pub fn log(&self) -> &EventLog {
        &self.group.log
    }

    /// Writes `each` records to every partition of the topic.
    pub fn write(&mut self, each: usize) {
        let mut connection = Connection::open(&self.broker);
        for partition in 0..self.partitions {
            let records: Vec<_> = (0..each).map(|n| Record::of(format!("{partition} {n}"))).collect();
            let base = connection.produce(&self.group.topic, partition, batch::encode(Identity::NONE, &records));
            self.written.insert(partition, base.unwrap() + each as i64);
        }
    }

    /// Runs `wait`, which waits for a change of the group, while another thread writes single records to one partition
    /// after the other. That thread writes a record when the group has read all earlier ones.
    pub fn while_writing(&mut self, wait: impl FnOnce(&GroupFixture)) {
        let waits = AtomicBool::new(true);
        self.written = thread::scope(|scope| {
            let writer = scope.spawn(|| self.write_on(&waits));
            let end = StopOnDrop(&waits);
            wait(self);
            drop(end);
            writer.join().unwrap()
        });
    }

    /// Writes single records to one partition after the other until `waits` becomes false, each when the group has read
    /// all earlier ones. Returns the log end offset of each partition.
    fn write_on(&self, waits: &AtomicBool) -> BTreeMap<i32, i64> {
        let (mut connection, mut written) = (Connection::open(&self.broker), self.written.clone());
        let mut partitions = (0..self.partitions).cycle();
        while let Some(partition) = partitions.next().filter(|_| waits.load(Ordering::Relaxed)) {
            let record = Record::of(format!("{partition} more"));
            let base = connection.produce(&self.group.topic, partition, batch::encode(Identity::NONE, &[record]));
            written.insert(partition, base.unwrap() + 1);
            let all = usize::try_from(written.values().sum::<i64>()).unwrap();
            self.log().wait("the group has read all earlier records", |said| {
                let read = said.iter().filter(|said| matches!(said.what, EventKind::Record(..))).count();
                (read >= all || !waits.load(Ordering::Relaxed)).then_some(())
            });
        }
        written
    }

    /// Commits offset 0 for every partition, so that each member begins there and does not have to look up the log
    /// start offset.
    pub fn commit_starts(&self) {
        let mut connection = Connection::open(&self.broker);
        find_coordinator(&mut connection, &self.group.name);
        for partition in 0..self.partitions {
            let request = commit_request(&self.group.name, &self.group.topic, partition, 0);
            let response = connection.call(7, &request);
            assert_eq!(error_name(response.topics[0].partitions[0].error_code), "None");
        }
    }

    pub fn member(&self, kind: MemberKind, name: &str) -> Member {
        Member::start(kind, &self.group, name, "", 0)
    }

    /// Waits until the group's `members` together own every partition exactly once, and their numbers of partitions
    /// differ by at most one.
    #[track_caller]
    pub fn await_shares(&self, members: &[&str]) {
        let (all, count) = (self.partitions as usize, members.len());
        self.log().wait(&format!("{members:?} share {all} partitions"), |said| {
            let shares: Vec<_> = members.iter().map(|member| member_events::held(said, member)).collect();
            let even = shares.iter().all(|share| (all / count..=all.div_ceil(count)).contains(&share.len()));
            let together: BTreeSet<TopicPartition> = shares.iter().flatten().cloned().collect();
            (even && together.len() == all && shares.iter().map(BTreeSet::len).sum::<usize>() == all).then_some(())
        });
    }

    /// Waits until the group has read every record and committed every log end offset.
    #[track_caller]
    pub fn await_all_read(&self) {
        self.log().wait("all records are read", |said| (member_events::read(said).len() == self.count()).then_some(()));
        self.log().wait("all offsets are committed", |said| {
            let done = |(&partition, &end): (&i32, &i64)| member_events::committed(said, &self.place(partition)) == end;
            self.written.iter().all(done).then_some(())
        });
    }

    fn count(&self) -> usize {
        usize::try_from(self.written.values().sum::<i64>()).unwrap()
    }

    pub fn place(&self, partition: i32) -> TopicPartition {
        (self.group.topic.clone(), partition)
    }

    /// Fails if the members' events break a rule of [`ownership::check`], or if the broker returns another committed
    /// offset than the log end offset. `tell_generations` is true if the members report generations. Returns the
    /// events, sorted by time.
    #[track_caller]
    pub fn check(&self, tell_generations: bool) -> Vec<MemberEvent> {
        let said = self.log().sorted();
        let manners = ClientQuirks { tell_generations, go_back: self.goes_back };
        let wrong = ownership::check(&said, self.group.session_ms, manners);
        assert!(wrong.is_empty(), "{wrong:#?}");
        for (&partition, &end) in &self.written {
            assert_eq!(self.position(partition), end, "the committed offset of partition {partition}");
        }
        said
    }

    fn position(&self, partition: i32) -> i64 {
        let topic = OffsetFetchRequestTopic::default()
            .with_name(topic_name(&self.group.topic))
            .with_partition_indexes(vec![partition]);
        let request = OffsetFetchRequest::default()
            .with_group_id(GroupId(StrBytes::from_string(self.group.name.clone())))
            .with_topics(Some(vec![topic]));
        let response = Connection::open(&self.broker).call(7, &request);
        assert_eq!(error_name(response.error_code), "None");
        response.topics[0].partitions[0].committed_offset
    }
}

/// A guard for a flag that keeps a thread writing records. When the value is dropped, the flag becomes false, so that
/// the thread ends even if the test fails.
struct StopOnDrop<'a>(&'a AtomicBool);

impl Drop for StopOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(false, Ordering::Relaxed);
    }
}

impl Drop for GroupFixture {
    fn drop(&mut self) {
        if thread::panicking() && keeps() {
            let line = |said: MemberEvent| format!("{} {} {:?}\n", said.at, said.member, said.what);
            let said: String = self.log().sorted().into_iter().map(line).collect();
            let _ = fs::write(self.broker.home().join("said"), said);
        }
    }
}

/// Takes a group through joins, leaves, a killed member and a killed broker, and checks that it reads each record once.
fn survives_crashes(kind: MemberKind) {
    kind.require();
    let mut scene = GroupFixture::open(6);
    scene.write(10);
    let [a, b] = ["a", "b"].map(|name| scene.member(kind, name));
    scene.await_shares(&["a", "b"]);
    scene.await_all_read();
    let c = scene.member(kind, "c");
    scene.await_shares(&["a", "b", "c"]);
    a.close();
    scene.await_shares(&["b", "c"]);
    scene.write(10);
    scene.await_all_read();
    b.kill();
    scene.await_shares(&["c"]);
    scene.write(10);
    scene.await_all_read();
    scene.broker.kill();
    scene.broker.start_again_there();
    scene.write(10);
    scene.await_all_read();
    let d = scene.member(kind, "d");
    scene.await_shares(&["c", "d"]);
    c.close();
    d.close();
    scene.check(kind.protocol == "classic");
    // No member was killed while it read, so no record is read twice. A commit that failed because the broker was
    // killed is the exception.
    let said = scene.log().sorted();
    if said.iter().any(|said| matches!(said.what, EventKind::Refused(_))) {
        return;
    }
    let mut seen = BTreeMap::new();
    for said in &said {
        if let EventKind::Record(place, offset) = &said.what
            && let Some(before) = seen.insert((place, offset), (&said.member, said.at))
        {
            panic!("{} reads {offset} of {place:?} again at {} after {before:?}", said.member, said.at);
        }
    }
}

/// Replaces a static member by a new one with its instance id. The new member must get the old one's partitions without
/// a rebalance of the others.
fn static_member_returns(kind: MemberKind) {
    kind.require();
    let mut scene = GroupFixture::open_with(6, 30_000);
    scene.write(1);
    let fixed = |scene: &GroupFixture, name: &str, instance: &str| Member::start(kind, &scene.group, name, instance, 0);
    let a = fixed(&scene, "a", "one");
    scene.await_shares(&["a"]);
    let b = fixed(&scene, "b", "two");
    scene.await_shares(&["a", "b"]);
    scene.await_all_read();
    let had = scene.log().wait("a owns partitions", |said| Some(member_events::held(said, "a")));
    let before = assignments(&scene.log().sorted(), "b");
    // A static member of a consumer group announces its return only when it is closed, not when it is killed.
    if kind.protocol == "consumer" {
        a.close()
    } else {
        a.kill()
    }
    let again = fixed(&scene, "a again", "one");
    scene.log().wait("the new member owns the partitions of the old one", |said| {
        (member_events::held(said, "a again") == had).then_some(())
    });
    scene.write(1);
    scene.await_all_read();
    let said = scene.log().sorted();
    assert_eq!(assignments(&said, "b"), before, "b had a rebalance");
    let generation = |member: &str| assignments(&said, member).last().and_then(|(_, generation)| *generation);
    if kind.protocol == "classic" {
        assert_eq!(generation("a again"), generation("a"), "the generation has changed");
    }
    again.close();
    b.close();
    scene.check(false);
}

fn assignments(said: &[MemberEvent], member: &str) -> Vec<(Vec<TopicPartition>, Option<i64>)> {
    let assigned = |said: &MemberEvent| match &said.what {
        EventKind::Assigned { places, generation } => Some((places.clone(), *generation)),
        _ => None,
    };
    said.iter().filter(|said| said.member == member).filter_map(assigned).collect()
}

macro_rules! groups {
    ($($name:ident: $what:ident($kind:expr);)*) => { $(#[test(needs_tools)] fn $name() { $what($kind); })* };
}

groups! {
    a_group_of_java_clients_survives_crashes: survives_crashes(MemberKind::classic(Client::Java, "range"));
    a_cooperative_group_of_java_clients_survives_crashes: survives_crashes(MemberKind::classic(Client::Java, "cooperative-sticky"));
    a_consumer_group_of_java_clients_survives_crashes: survives_crashes(MemberKind::consumer(Client::Java, "uniform"));
    a_group_of_librdkafka_survives_crashes: survives_crashes(MemberKind::classic(Client::Confluent, "roundrobin"));
    a_cooperative_group_of_librdkafka_survives_crashes: survives_crashes(MemberKind::classic(Client::Confluent, "cooperative-sticky"));
    a_consumer_group_of_librdkafka_survives_crashes: survives_crashes(MemberKind::consumer(Client::Confluent, "range"));
    a_group_of_franz_go_survives_crashes: survives_crashes(MemberKind::classic(Client::FranzGo, "sticky"));
    a_cooperative_group_of_franz_go_survives_crashes: survives_crashes(MemberKind::classic(Client::FranzGo, "cooperative-sticky"));
    a_consumer_group_of_franz_go_survives_crashes: survives_crashes(MemberKind::consumer(Client::FranzGo, "sticky"));
    a_group_of_kafka_python_survives_crashes: survives_crashes(MemberKind::classic(Client::KafkaPython, "range"));
    a_group_of_aiokafka_survives_crashes: survives_crashes(MemberKind::classic(Client::Aiokafka, "roundrobin"));
    a_group_of_kafkajs_survives_crashes: survives_crashes(MemberKind::classic(Client::Kafkajs, "roundrobin"));
    a_group_of_kafka_go_survives_crashes: survives_crashes(MemberKind::classic(Client::KafkaGo, "range"));
    a_static_java_client_returns: static_member_returns(MemberKind::classic(Client::Java, "range"));
    a_static_java_client_returns_to_a_consumer_group: static_member_returns(MemberKind::consumer(Client::Java, "uniform"));
    a_static_librdkafka_returns: static_member_returns(MemberKind::classic(Client::Confluent, "range"));
    a_static_librdkafka_returns_to_a_consumer_group: static_member_returns(MemberKind::consumer(Client::Confluent, "uniform"));
    a_static_franz_go_returns: static_member_returns(MemberKind::classic(Client::FranzGo, "range"));
    a_static_franz_go_returns_to_a_consumer_group: static_member_returns(MemberKind::consumer(Client::FranzGo, "sticky"));
    a_static_kafka_python_returns: static_member_returns(MemberKind::classic(Client::KafkaPython, "range"));
    a_static_aiokafka_returns: static_member_returns(MemberKind::classic(Client::Aiokafka, "range"));
}

/// Members with different client libraries share the partitions of a topic, whichever of them is the group's leader.
/// kafka-go is left out: as the leader of a group it cannot parse the metadata of librdkafka's members.
#[test(needs_tools)]
fn clients_of_all_kinds_share_a_topic_under_any_leader() {
    let all =
        [Client::FranzGo, Client::Confluent, Client::KafkaPython, Client::Aiokafka, Client::Kafkajs, Client::Java];
    all.into_iter().for_each(Client::require);
    let kinds = all.map(|client| MemberKind::classic(client, "range"));
    let mut scene = GroupFixture::open(14);
    scene.write(2);
    // The first client in the list becomes the leader.
    let mut members: Vec<_> = kinds.iter().map(|kind| scene.member(*kind, kind.client.name())).collect();
    let mut names: Vec<_> = kinds.iter().map(|kind| kind.client.name()).collect();
    while !members.is_empty() {
        scene.await_shares(&names);
        scene.write(2);
        scene.await_all_read();
        members.remove(0).close();
        names.remove(0);
    }
    scene.check(true);
}
