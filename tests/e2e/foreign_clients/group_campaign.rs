//! Tests of consumer groups under stress: while records are written, members are started, closed, killed, stopped and
//! slowed down, and the broker is killed. The events that the members print must fit the model in [`super::ownership`].
//!
//! `OTTLA_SEED` repeats the random choices of a run. `OTTLA_GROUP_RUNS` sets the number of runs; each run adds one to
//! the seed.

use std::time::{SystemTime, UNIX_EPOCH};

use testkit::Random;

use super::clients::Client;
use super::groups::GroupFixture;
use super::member_events::{self, EventKind};
use super::members::{Member, MemberKind};

const KINDS: [MemberKind; 15] = [
    MemberKind::classic(Client::FranzGo, "range"),
    MemberKind::classic(Client::Confluent, "range"),
    MemberKind::consumer(Client::FranzGo, "sticky"),
    MemberKind::consumer(Client::Confluent, "uniform"),
    MemberKind::classic(Client::FranzGo, "sticky"),
    MemberKind::classic(Client::Confluent, "cooperative-sticky"),
    MemberKind::classic(Client::FranzGo, "cooperative-sticky"),
    MemberKind::consumer(Client::Confluent, "range"),
    MemberKind::classic(Client::Java, "range"),
    MemberKind::classic(Client::Java, "cooperative-sticky"),
    MemberKind::consumer(Client::Java, "uniform"),
    MemberKind::classic(Client::FranzGo, "range").of_static_members(),
    MemberKind::classic(Client::Confluent, "range").of_static_members(),
    MemberKind::consumer(Client::Confluent, "uniform").of_static_members(),
    MemberKind::consumer(Client::Java, "uniform").of_static_members(),
];
const RUNS: u64 = 3;
const STEPS: u64 = 8;
const PARTITIONS: i32 = 6;
const MOST_MEMBERS: usize = 4;
/// The session timeout of the group's members in milliseconds. The value is short, so that a run needn't wait long
/// until killed members expire.
const SESSION_MS: u32 = 2000;

#[test(long, needs_tools)]
fn no_partition_has_two_owners_while_members_and_broker_crash() {
    let number = |name: &str| std::env::var(name).ok().map(|text| text.parse::<u64>().expect("a number"));
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    let first = number("OTTLA_SEED").unwrap_or(testkit::slice_or_full(1, now));
    for seed in first..first + number("OTTLA_GROUP_RUNS").unwrap_or(testkit::slice_or_full(1, RUNS)) {
        let kind = KINDS[usize::try_from(seed).unwrap() % KINDS.len()];
        kind.require();
        eprintln!("seed {seed}, {kind:?}: OTTLA_SEED={seed} OTTLA_GROUP_RUNS=1 repeats the choices of this run");
        run(kind, seed);
    }
}

struct CampaignRun {
    kind: MemberKind,
    scene: GroupFixture,
    random: Random,
    members: Vec<Member>,
    started: usize,
}

fn run(kind: MemberKind, seed: u64) {
    let mut scene = GroupFixture::open_with(PARTITIONS, SESSION_MS);
    scene.group.max_records = 3;
    if kind.client == Client::Confluent {
        // If a rebalance happens while librdkafka looks up the start offset of a partition, it leaves a timer behind.
        // Half a second later the timer repeats the lookup, and the member reads from the start again, whatever it has
        // read and committed meanwhile. With a committed offset there is no lookup.
        scene.commit_starts();
        // A rebalance may pause librdkafka while the application takes records from it. It then resumes from the
        // application's earlier position.
        scene.goes_back = true;
    }
    let mut run = CampaignRun { kind, scene, random: Random::new(seed), members: Vec::new(), started: 0 };
    run.start();
    run.start();
    for _ in 0..STEPS {
        run.write_and_see();
        run.step();
    }
    run.settle();
}

impl CampaignRun {
    fn start(&mut self) {
        self.started += 1;
        let slow_ms = if self.random.below(4) == 0 { 50 } else { 0 };
        let name = format!("m{}", self.started);
        self.members.push(Member::start(self.kind, &self.scene.group, &name, "", slow_ms));
    }

    /// Writes a few records to every partition and waits until members have read some of them. The test does so between
    /// two random changes of the group, so that each change meets a working group.
    fn write_and_see(&mut self) {
        let before = self.scene.log().wait("", |said| Some(member_events::read(said).len()));
        let each = self.random.below(10) + 1;
        self.scene.write(usize::try_from(each).unwrap());
        if self.members.iter().any(|member| !member.is_stopped()) {
            let enough = before + usize::try_from(self.random.below(each)).unwrap() + 1;
            self.scene.log().wait("some of the new records are read", |said| {
                (member_events::read(said).len() >= enough).then_some(())
            });
        }
    }

    fn step(&mut self) {
        let running = self.members.len();
        let chosen = usize::try_from(self.random.below(running as u64)).unwrap();
        match self.random.below(7) {
            0 | 1 if running < MOST_MEMBERS => self.start(),
            2 if running > 1 => self.members.remove(chosen).close(),
            3 if running > 1 => self.members.remove(chosen).kill(),
            4 if self.members.iter().all(|member| !member.is_stopped()) => self.members[chosen].stop(),
            5 => {
                self.scene.broker.kill();
                self.scene.broker.start_again_there();
            }
            _ => self.members.iter_mut().for_each(Member::resume),
        }
    }

    /// Ends a run of the campaign: resumes all stopped members, adds one, and waits until the group has read and
    /// committed every record. Then closes all members and checks their events.
    fn settle(&mut self) {
        self.members.iter_mut().for_each(Member::resume);
        self.start();
        let names: Vec<_> = self.members.iter().map(|member| member.name.clone()).collect();
        self.scene.await_shares(&names.iter().map(String::as_str).collect::<Vec<_>>());
        self.scene.write(1);
        self.scene.await_all_read();
        self.members.drain(..).for_each(Member::close);
        let said = self.scene.check(self.kind.protocol == "classic" && !self.kind.is_static);
        let count = |is: fn(&EventKind) -> bool| said.iter().filter(|said| is(&said.what)).count();
        eprintln!(
            "{} members, {} assignments, {} records, {} lost, {} refused",
            self.started,
            count(|what| matches!(what, EventKind::Assigned { .. })),
            count(|what| matches!(what, EventKind::Record(..))),
            count(|what| matches!(what, EventKind::Lost(_))),
            count(|what| matches!(what, EventKind::Refused(_))),
        );
    }
}
