//! Transactions of clients whose requests arrive late, twice, or in another order. Whatever the network does, a
//! transaction counts as a whole or not at all, and as its client was told. The exception is that of Apache Kafka:
//! without KIP-890, a late EndTxn or TxnOffsetCommit counts for the transaction that is open when it arrives
//! (KAFKA-17754).
//!
//! One number, the seed, determines a schedule: the version of the client, its transactions, and the faults. Many
//! schedules run at once on one broker. `OTTLA_TRANSACTION_SCHEDULES` sets their number, and `OTTLA_SEED` repeats one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::thread;
use std::time::Duration;

use harness::Broker;
use harness::batch::Identity;
use harness::calls::topic_name;
use harness::connection::{Connection, framed};
use kafka_protocol::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use kafka_protocol::messages::{
    EndTxnRequest, FindCoordinatorRequest, InitProducerIdRequest, ProducerId, TxnOffsetCommitRequest,
    WriteTxnMarkersRequest,
};
use kafka_protocol::protocol::{Request, StrBytes};
use testkit::Random;

use super::producer::{Producer, ReportedOutcome, Version, Work, decode};
use super::proxy::{Fault, LateRequest, Proxy, api_of, version_of};
use super::read_committed::{self, ends};

/// The number of schedules in CI.
const SCHEDULES: u64 = 2_000;
/// The number of schedules that run at the same time. Most of them wait for the broker.
const AT_ONCE: usize = 48;
/// The number of transactions that a client writes in a schedule, before one last transaction without faults.
const TRANSACTIONS: usize = 4;
/// The largest number of requests that a client sends in these transactions if none is refused, by version.
const REQUESTS: [u64; 2] = [29, 17];
/// The time-out of a transaction whose client goes away.
const SHORT_TIMEOUT_MS: i32 = 1_000;
/// The time after the time-out of a transaction within which the last stable offset must move on.
const STABLE_WITHIN: Duration = Duration::from_secs(10);
const OFFSETS_PARTITIONS: u32 = 8;

/// The topic of one worker, with the offsets at which its next schedule begins.
struct WorkerTopic {
    topic: String,
    starts: [i64; 2],
}

/// The faults that have struck, by the client's version, the key of the request's API, and the name of the fault.
type InjectedFaults = BTreeMap<(Version, i16, &'static str), u64>;

#[derive(Default)]
struct Counts {
    struck: InjectedFaults,
    told: [u64; 3],
    /// The number of requests of old clients that could not be recognised as late (KAFKA-17754), by the key of their
    /// API.
    taken_for_new: BTreeMap<i16, u64>,
}

#[test(long)]
fn transactions_are_whole_whatever_the_network_does_to_their_requests() {
    let number = |name: &str| std::env::var(name).ok().map(|number| number.parse::<u64>().expect("a number"));
    let (first, schedules) = match number("OTTLA_SEED") {
        Some(seed) => (seed, number("OTTLA_TRANSACTION_SCHEDULES").unwrap_or(1)),
        None => (1, number("OTTLA_TRANSACTION_SCHEDULES").unwrap_or(testkit::slice_or_full(200, SCHEDULES))),
    };
    let partitions = format!("offsets.topic.num.partitions={OFFSETS_PARTITIONS}");
    let settings = ["--set", &partitions, "--set", "transaction.state.log.num.partitions=8"];
    let broker = Broker::own(&settings);
    let mut connection = Connection::open(&broker);
    connection.create_topic("inputs", TRANSACTIONS as i32 + 1);
    // Creates the topics that store offsets and transactions.
    for kind in [0, 1] {
        let request = FindCoordinatorRequest::default().with_key_type(kind);
        connection.call(4, &request.with_coordinator_keys(vec![StrBytes::from_static_str("any")]));
    }
    let workers = AT_ONCE.min(schedules as usize);
    (0..workers).for_each(|worker| connection.create_topic(&format!("outputs-{worker}"), 2));

    let (next, has_failed, counts) = (AtomicU64::new(first), AtomicBool::new(false), Mutex::<Counts>::default());
    let work = |worker: usize| {
        let mut place = WorkerTopic { topic: format!("outputs-{worker}"), starts: [0; 2] };
        while !has_failed.load(Relaxed) {
            let seed = next.fetch_add(1, Relaxed);
            if seed >= first + schedules {
                return;
            }
            if let Err(violation) = run(broker.bootstrap(), &mut place, seed, &counts) {
                has_failed.store(true, Relaxed);
                panic!(
                    "seed {seed}: {violation}\nrepeat it with\n  \
                     OTTLA_SEED={seed} OTTLA_SUITE=all cargo test -p ottla --test e2e whatever_the_network_does"
                );
            }
        }
    };
    thread::scope(|scope| {
        let work = &work;
        let workers: Vec<_> = (0..workers).map(|worker| scope.spawn(move || work(worker))).collect();
        let failed = workers.into_iter().filter_map(|worker| worker.join().err()).next();
        if let Some(failure) = failed.into_iter().next() {
            std::panic::resume_unwind(failure);
        }
    });
    let Counts { struck, told, taken_for_new } = counts.into_inner().unwrap();
    eprintln!(
        "{schedules} schedules: {} transactions committed, {} aborted, {} without an answer; late requests of old clients \
         that no broker can recognise, by API: {taken_for_new:?}",
        told[0], told[1], told[2]
    );
    if schedules >= SCHEDULES {
        assert_all_struck(&struck);
    }
}

/// Asserts that each fault has struck each request of the protocol.
fn assert_all_struck(struck: &InjectedFaults) {
    const PRODUCE: i16 = 0;
    const INIT_PRODUCER_ID: i16 = 22;
    const END_TXN: i16 = 26;
    const TXN_OFFSET_COMMIT: i16 = 28;
    const ADD_PARTITIONS_AND_OFFSETS: [i16; 2] = [24, 25];
    let of_both = [PRODUCE, INIT_PRODUCER_ID, END_TXN, TXN_OFFSET_COMMIT];
    for fault in ["unanswered", "racing", "late", "repeated"] {
        let old = of_both.iter().chain(&ADD_PARTITIONS_AND_OFFSETS).map(|api| (Version::One, *api, fault));
        for of in old.chain(of_both.iter().map(|api| (Version::Two, *api, fault))) {
            assert!(struck.contains_key(&of), "no schedule has {of:?}: {struck:?}");
        }
    }
}

/// Runs the schedule of one seed. The error describes what must not happen.
fn run(broker: &str, place: &mut WorkerTopic, seed: u64, counts: &Mutex<Counts>) -> Result<(), String> {
    let mut random = Random::new(seed);
    let version = if seed.is_multiple_of(2) { Version::One } else { Version::Two };
    let proxy = Proxy::new(broker, faults(seed / 2, version, &mut random));
    let mut producer = Producer::new(proxy, version, format!("client-{seed}"), [&place.topic, "inputs"]);
    producer.gives_up_after = random.below(6) as usize;
    // Every fourth client goes away in its last transaction.
    let goes_away = random.below(4) == 0;
    if goes_away {
        producer.timeout_ms = SHORT_TIMEOUT_MS;
    }
    let mut transactions: Vec<(Work, ReportedOutcome)> = Vec::new();
    producer.start();
    for number in 0..TRANSACTIONS {
        let work = work(&mut random);
        if goes_away && number + 1 == TRANSACTIONS {
            producer.abandon(number, &work);
            transactions.push((work, ReportedOutcome::Aborted));
            continue;
        }
        let before = producer.identity();
        let told = producer.run(number, &work);
        if version == Version::Two && told != ReportedOutcome::Nothing && random.below(3) == 0 {
            let marker = marker(&producer, before, told == ReportedOutcome::Committed);
            producer.proxy.hold(marker, None, random.below(6) as usize);
        }
        transactions.push((work, told));
    }
    producer.proxy.deliver_all();
    let judged = finish(&mut Connection::to(broker), place, &mut producer, &mut transactions, goes_away);
    let mut counts = counts.lock().unwrap();
    for (api, fault) in &producer.proxy.struck {
        *counts.struck.entry((version, *api, fault.name())).or_default() += 1;
    }
    transactions.iter().for_each(|(_, told)| counts.told[*told as usize] += 1);
    for api in judged.map_err(|violation| explain(&violation, &producer, &transactions))? {
        *counts.taken_for_new.entry(api).or_default() += 1;
    }
    Ok(())
}

/// Lets the next instance of a client write one more transaction when all faults are over, and checks all transactions.
/// Returns the API of each late request that the broker could only take for a new one.
fn finish(
    connection: &mut Connection,
    place: &mut WorkerTopic,
    producer: &mut Producer,
    transactions: &mut Vec<(Work, ReportedOutcome)>,
    is_gone: bool,
) -> Result<Vec<i16>, String> {
    if is_gone {
        until_stable(connection, place, producer)?;
    } else if is_undisturbed(producer) {
        let wanted = |work: &Work| if work.commits { ReportedOutcome::Committed } else { ReportedOutcome::Aborted };
        if let Some(number) = transactions.iter().position(|(work, told)| *told != wanted(work)) {
            return Err(format!("transaction {number} has not ended as its client wanted, although nobody fenced it"));
        }
    }
    producer.timeout_ms = 60_000;
    producer.start();
    let last = Work { records: [1, 1], has_offset: true, commits: true };
    let told = producer.run(TRANSACTIONS, &last);
    transactions.push((last, told));
    if told != ReportedOutcome::Committed {
        return Err("the next instance of the client can't commit a transaction".to_owned());
    }
    until_stable(connection, place, producer)?;
    judge(connection, place, producer, transactions)
}

/// Returns whether the broker had no reason to refuse a request of the client. A late InitProducerId looks like another
/// instance, and an old client's late EndTxn like the end of its next transaction.
fn is_undisturbed(producer: &Producer) -> bool {
    let is_harmless = |(api, fault): &(i16, Fault)| match fault {
        Fault::Unanswered => true,
        _ if *api == InitProducerIdRequest::KEY => false,
        Fault::Racing => true,
        Fault::Late(_) | Fault::Repeated(_) => *api != EndTxnRequest::KEY || producer.version == Version::Two,
    };
    !producer.has_given_up && producer.proxy.struck.iter().all(is_harmless)
}

/// Returns the faults of a schedule. `turn` goes through all requests, and through all faults for each of them; further
/// faults are random.
fn faults(turn: u64, version: Version, random: &mut Random) -> BTreeMap<usize, Fault> {
    const DELAYS: [usize; 6] = [0, 1, 2, 4, 7, 12];
    let fault = |number: u64| match number {
        0 => Fault::Unanswered,
        1 => Fault::Racing,
        2..8 => Fault::Late(DELAYS[number as usize - 2]),
        _ => Fault::Repeated(DELAYS[number as usize - 8]),
    };
    let requests = REQUESTS[version as usize];
    let more = (0..random.below(4)).map(|_| (1 + random.below(requests) as usize, fault(random.below(14))));
    let mut faults: BTreeMap<usize, Fault> = more.collect();
    faults.insert(1 + (turn % requests) as usize, fault(turn / requests % 14));
    faults
}

fn work(random: &mut Random) -> Work {
    let records = [0; 2].map(|_: u64| random.below(3) as usize);
    let has_offset = random.below(3) > 0 || records == [0, 0];
    Work { records, has_offset, commits: random.below(3) > 0 }
}

/// Returns the request with which a coordinator on another node would have the markers of a transaction written:
/// WriteTxnMarkers in version 2, for all partitions that the client uses.
fn marker(producer: &Producer, of: Identity, committed: bool) -> Vec<u8> {
    let topic = |name: &str, partitions| {
        WritableTxnMarkerTopic::default().with_name(topic_name(name)).with_partition_indexes(partitions)
    };
    let hash = producer.name.bytes().fold(0_i32, |hash, byte| hash.wrapping_mul(31).wrapping_add(i32::from(byte)));
    let group_at = (hash & i32::MAX) as u32 % OFFSETS_PARTITIONS;
    let marker = WritableTxnMarker::default()
        .with_producer_id(ProducerId(of.producer_id))
        .with_producer_epoch(of.epoch + 1)
        .with_transaction_result(committed)
        .with_topics(vec![topic(&producer.topic, vec![0, 1]), topic("__consumer_offsets", vec![group_at as i32])]);
    let mut frame = framed(1, 1, &WriteTxnMarkersRequest::default().with_markers(vec![marker]));
    // Version 2 has one more byte at the end of the marker, with the version of the transaction.
    let (size, end) = (frame.len() as i32 - 3, frame.len() - 2);
    frame.insert(end, 2);
    frame[..4].copy_from_slice(&size.to_be_bytes());
    frame[6..8].copy_from_slice(&2_i16.to_be_bytes());
    frame
}

/// Waits until no transaction holds back the last stable offsets of the client's partitions, or the offsets of its
/// group.
fn until_stable(connection: &mut Connection, place: &WorkerTopic, producer: &Producer) -> Result<(), String> {
    let limit = Duration::from_millis(producer.timeout_ms as u64) + STABLE_WITHIN;
    testkit::poll_ok(limit, || {
        let ends = [0, 1].map(|partition| ends(connection, &place.topic, partition, place.starts[partition as usize]));
        let offsets = read_committed::offsets(connection, &producer.name, &producer.inputs, TRANSACTIONS as i32 + 1);
        if ends.iter().all(|(end, stable)| stable == end) && offsets.is_some() {
            return Ok(());
        }
        Err(format!("a transaction never ends: {ends:?} and {offsets:?}, by {:?}", producer.identity()))
    })
}

/// Checks that each transaction counts as a whole or not at all, and as the client was told. Returns the API of each
/// late request that the broker could only take for a new one.
fn judge(
    connection: &mut Connection,
    place: &mut WorkerTopic,
    producer: &Producer,
    transactions: &[(Work, ReportedOutcome)],
) -> Result<Vec<i16>, String> {
    let mut found = BTreeSet::new();
    for partition in 0..2 {
        let start = &mut place.starts[partition as usize];
        for (offset, record) in read_committed::records(connection, &place.topic, partition, *start) {
            let text = String::from_utf8(record.value.unwrap()).unwrap();
            if !found.insert(text.clone()) {
                return Err(format!("consumers get `{text}` twice, the second time at {offset}"));
            }
        }
        *start = ends(connection, &place.topic, partition, *start).0;
    }
    let offsets = read_committed::offsets(connection, &producer.name, &producer.inputs, transactions.len() as i32);
    let offsets = offsets.ok_or("offsets are still pending")?;
    let taken_for_new: Vec<&LateRequest> =
        producer.proxy.delivered.iter().filter(|late| is_taken_for_new(late)).collect();
    for (number, (work, told)) in transactions.iter().enumerate() {
        let mut parts = Vec::new();
        for (partition, count) in work.records.into_iter().enumerate() {
            let texts = (0..count).map(|nth| format!("{} {number} {partition} {nth}", producer.name));
            parts.extend(texts.map(|text| found.remove(&text)));
        }
        let is_ended_by_another =
            taken_for_new.iter().any(|late| late.during == Some(number) && api_of(&late.request) == EndTxnRequest::KEY);
        let has_offset = offsets[number] == number as i64 + 1;
        let is_committed_by_another = taken_for_new
            .iter()
            .any(|late| late.transaction == number && api_of(&late.request) == TxnOffsetCommitRequest::KEY);
        if !has_offset && offsets[number] != -1 {
            return Err(format!("transaction {number} has committed the offset {}", offsets[number]));
        }
        if work.has_offset && !is_committed_by_another {
            parts.push(has_offset);
        }
        let (all, any) = (parts.iter().all(|is_there| *is_there), parts.contains(&true));
        let is_right = match told {
            _ if is_ended_by_another => true,
            ReportedOutcome::Committed => all,
            ReportedOutcome::Aborted => !any,
            ReportedOutcome::Nothing => all || !any,
        };
        if !is_right {
            return Err(format!("transaction {number} was {told:?}, but consumers get {parts:?} of it"));
        }
    }
    match found.first() {
        Some(text) => Err(format!("consumers get `{text}`, which belongs to no transaction of the schedule")),
        None => Ok(taken_for_new.iter().map(|late| api_of(&late.request)).collect()),
    }
}

/// Returns whether an old client's request belongs to an earlier transaction, and was taken for one of the open
/// transaction (KAFKA-17754). Transactions of version 1 share an epoch. A late AddOffsetsToTxn opens one that the
/// client doesn't know of yet.
fn is_taken_for_new(late: &LateRequest) -> bool {
    if late.during == Some(late.transaction) {
        return false;
    }
    let (version, response) = (version_of(&late.request), late.response.clone());
    match api_of(&late.request) {
        EndTxnRequest::KEY => {
            version < 5 && late.during.is_some() && decode::<EndTxnRequest>(version, response).error_code == 0
        }
        TxnOffsetCommitRequest::KEY => {
            version < 5 && decode::<TxnOffsetCommitRequest>(version, response).topics[0].partitions[0].error_code == 0
        }
        _ => false,
    }
}

/// Adds to a violation what has happened in the schedule.
fn explain(violation: &str, producer: &Producer, transactions: &[(Work, ReportedOutcome)]) -> String {
    let mut text = format!("{violation}\nthe client has version {:?}\n", producer.version);
    for (number, (work, told)) in transactions.iter().enumerate() {
        text += &format!("transaction {number}: {told:?} {work:?}\n");
    }
    text += &format!("faults: {:?}\n", producer.proxy.struck);
    for late in &producer.proxy.delivered {
        let (api, of, during) = (api_of(&late.request), late.transaction, late.during);
        text += &format!("late: API {api} of transaction {of} during {during:?}");
        text += &format!(", answered {:02x?}\n", &late.response[4..]);
    }
    text
}
