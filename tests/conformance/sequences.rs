//! Random sequences of requests, with Apache Kafka as the oracle. A seed decides a sequence ([`generator`]). A
//! [`player`] sends it to one broker and notes an answer for each step. The answers of Kafka and of Ottla must be
//! equal.
//!
//! No answer depends on timing: a step ends when its markers are written, its time-out has struck or its compaction is
//! done. Each sequence has its own topic, group and transactional ids, so many run side by side and their waits
//! overlap.
//!
//! - `OTTLA_SEQUENCES=N` runs N sequences, and `OTTLA_SHARE_SEQUENCES=N` runs N for share groups ([`share_group`]).
//!   `OTTLA_SEED` gives the seed of the first one. The seed alone runs one sequence of each kind.
//! - `OTTLA_BINARY=PATH` compares another build of `ottla`, such as an earlier release.
//! - `OTTLA_PATIENCE=SECONDS` shortens the wait for a broker that is stuck.

mod broker_pair;
mod classic_group;
mod consumer_group;
mod generator;
mod group;
mod known_differences;
mod offsets_topic;
mod partition_log;
mod player;
mod producers;
mod resource_names;
mod retrying_connection;
mod share_group;
mod steps;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use broker_pair::BrokerPair;
use player::Transcript;
use steps::Sequence;

/// The number of sequences after which both brokers start again.
/// The topics of finished sequences slow down the log cleaners.
const SEQUENCES_PER_START: usize = 300;
/// The number of sequences that one broker gets at a time.
const SIDE_BY_SIDE: usize = 12;

#[test(long, needs_tools)]
fn random_sequences_have_the_same_results_in_kafka_and_ottla() {
    let number = |name| std::env::var(name).ok().map(|value| value.parse::<u64>().expect("a number"));
    let seed = number("OTTLA_SEED");
    let seeds = |name, by_default| -> Vec<u64> {
        let count = number(name).unwrap_or(if seed.is_some() { 1 } else { by_default });
        (seed.unwrap_or(1)..).take(count as usize).collect()
    };
    let share_seeds = seeds("OTTLA_SHARE_SEQUENCES", testkit::slice_or_full(4, 12));
    let seeds = seeds("OTTLA_SEQUENCES", testkit::slice_or_full(11, 40));
    let mut differing = Vec::new();
    for start in 0..seeds.len().max(share_seeds.len()).div_ceil(SEQUENCES_PER_START) {
        let of_start = |seeds: &[u64]| seeds.chunks(SEQUENCES_PER_START).nth(start).unwrap_or_default().to_vec();
        let sequences = of_start(&seeds).into_iter().map(generator::sequence);
        let sequences: Vec<Sequence> = [generator::opening()].into_iter().chain(sequences).collect();
        let brokers = BrokerPair::start(&sequences);
        differing.extend(compare(brokers.addresses(), &sequences));
        differing.extend(share_group::compare(brokers.addresses(), &of_start(&share_seeds)));
    }
    assert!(differing.is_empty(), "the sequences with these seeds differ: {differing:?}");
}

/// Plays `sequences` on Kafka and on Ottla. Prints a report for each one that differs, and returns their seeds.
fn compare(addresses: [&str; 2], sequences: &[Sequence]) -> Vec<u64> {
    let [of_kafka, of_ottla] = thread::scope(|scope| {
        let players = addresses.map(|address| scope.spawn(move || play_all(address, sequences)));
        players.map(|player| player.join().unwrap())
    });
    let (mut differing, mut excused, mut equal_steps) = (Vec::new(), BTreeMap::new(), 0);
    for (sequence, (kafka, ottla)) in sequences.iter().zip(of_kafka.iter().zip(&of_ottla)) {
        let pairs = kafka.answers.iter().zip(&ottla.answers);
        let at = pairs.take_while(|(kafka, ottla)| kafka == ottla && kafka.is_ok()).count();
        equal_steps += at;
        let reason = match (sequence.steps.get(at), kafka.answers.get(at), ottla.answers.get(at)) {
            (_, None, None) => continue,
            (step, Some(Ok(kafka)), Some(Ok(ottla))) => known_differences::reason(step, kafka, ottla),
            _ => None,
        };
        if let Some(reason) = reason {
            *excused.entry(reason).or_insert(0) += 1;
        } else {
            eprintln!("{}", report(sequence, at, kafka, ottla));
            differing.push(sequence.seed);
        }
    }
    eprintln!("{} sequences, {equal_steps} equal steps; ended by known differences: {excused:?}", sequences.len());
    differing
}

/// Plays all `sequences`, [`SIDE_BY_SIDE`] at a time. Returns the results in their order.
fn side_by_side<S: Sync, R: Send>(sequences: &[S], play: impl Fn(&S) -> R + Sync) -> Vec<R> {
    let next = AtomicUsize::new(0);
    let work = || {
        let indexes = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        indexes.map_while(|index| Some((index, play(sequences.get(index)?)))).collect::<Vec<_>>()
    };
    let mut played: Vec<(usize, R)> = thread::scope(|scope| {
        let workers: Vec<_> = (0..SIDE_BY_SIDE).map(|_| scope.spawn(work)).collect();
        workers.into_iter().flat_map(|worker| worker.join().unwrap()).collect()
    });
    played.sort_by_key(|(index, _)| *index);
    played.into_iter().map(|(_, result)| result).collect()
}

/// Plays all sequences on the new broker at `address`: the first one alone, then the others side by side. At last it
/// compacts `__consumer_offsets`, which all of them share.
fn play_all(address: &str, sequences: &[Sequence]) -> Vec<Transcript> {
    let mut played = vec![player::play(address, &sequences[0])];
    played.extend(side_by_side(&sequences[1..], |sequence| player::play(address, sequence)));
    let batches = retrying_connection::caught(|| offsets_topic::compact(address));
    let finish = |mut transcript: Transcript| {
        let left = batches.as_ref().map(|batches| offsets_topic::left_of(&transcript.producer_ids, batches));
        transcript.answers.push(left.map_err(String::clone));
        transcript
    };
    played.into_iter().map(finish).collect()
}

/// Returns the failure report of a sequence: the steps up to the failed or differing step `at`, and the command that
/// repeats the sequence.
fn report(sequence: &Sequence, at: usize, kafka: &Transcript, ottla: &Transcript) -> String {
    let step = |at: usize| sequence.steps.get(at).map_or("CompactOffsetsTopic".to_owned(), |step| format!("{step:?}"));
    let answer = |of: &Transcript, at: usize| of.answers[at].clone().unwrap_or_else(|why| format!("failed: {why}"));
    let mut lines = vec![format!("--- seed {}: {:?}", sequence.seed, sequence.setup)];
    lines.extend((0..at).map(|at| format!("{at:3} {} -> {}", step(at), answer(kafka, at))));
    lines.push(format!("{at:3} {} differs", step(at)));
    lines.push(format!("    Kafka: {}\n    Ottla: {}", answer(kafka, at), answer(ottla, at)));
    lines.push(format!(
        "repeat: OTTLA_SEED={} OTTLA_SUITE=all cargo test -p ottla --test conformance sequences",
        sequence.seed
    ));
    lines.join("\n")
}
