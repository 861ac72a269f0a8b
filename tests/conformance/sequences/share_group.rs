//! Random sequences of requests to a share group with one partition (KIP-932): [`steps`] has what a seed can choose,
//! [`player`] sends a sequence to one broker, and [`session`] is the share session of one member.
//!
//! The answers leave out what Ottla does better than Kafka, and a client doesn't notice otherwise: the epochs of
//! members, and the offsets of transaction markers, which only Kafka hands out. [`known_differences`] has the rest.

mod known_differences;
mod player;
mod session;
mod steps;

use std::collections::BTreeMap;
use std::thread;

use super::side_by_side;
use steps::ShareSequence;

/// The answer to each step of a sequence. An error says why a step got none, and ends the sequence.
type Answers = Vec<Result<String, String>>;

/// Plays the sequences with these seeds on Kafka and on Ottla. Prints a report for each one that differs, and returns
/// their seeds.
pub fn compare(addresses: [&str; 2], seeds: &[u64]) -> Vec<u64> {
    let sequences: Vec<ShareSequence> = seeds.iter().copied().map(ShareSequence::generate).collect();
    let [of_kafka, of_ottla] = thread::scope(|scope| {
        let sequences = &sequences;
        let play_all = |address| side_by_side(sequences, |sequence| player::play(address, sequence));
        addresses.map(|address| scope.spawn(move || play_all(address))).map(|player| player.join().unwrap())
    });
    let (mut differing, mut excused, mut equal_steps) = (Vec::new(), BTreeMap::new(), 0);
    for (sequence, (kafka, ottla)) in sequences.iter().zip(of_kafka.iter().zip(&of_ottla)) {
        let answered: Vec<(&String, &String)> = kafka.iter().flatten().zip(ottla.iter().flatten()).collect();
        let agrees = |at: &usize| {
            let (kafka, ottla) = answered[*at];
            kafka == ottla || known_differences::is_harmless(sequence, *at, kafka, ottla)
        };
        let at = (0..answered.len()).take_while(agrees).count();
        equal_steps += at;
        let Some(step) = sequence.steps.get(at) else { continue };
        match answered.get(at).and_then(|(kafka, ottla)| known_differences::reason(step, kafka, ottla)) {
            Some(reason) => *excused.entry(reason).or_insert(0) += 1,
            None => {
                eprintln!("{}", report(sequence, at, kafka, ottla));
                differing.push(sequence.seed);
            }
        }
    }
    eprintln!("{} share groups, {equal_steps} equal steps; ended by known differences: {excused:?}", seeds.len());
    differing
}

/// Returns the failure report of a sequence: the steps up to the failed or differing step `at`, and the command that
/// repeats the sequence.
fn report(sequence: &ShareSequence, at: usize, kafka: &Answers, ottla: &Answers) -> String {
    let answer = |of: &Answers, at: usize| of[at].clone().unwrap_or_else(|why| format!("failed: {why}"));
    let ShareSequence { seed, setup, steps } = sequence;
    let mut lines = vec![format!("--- share group, seed {seed}: {setup:?}")];
    lines.extend((0..at).map(|at| format!("{at:3} {:?} -> {}", steps[at], answer(kafka, at))));
    lines.push(format!("{at:3} {:?} differs", steps[at]));
    lines.push(format!("    Kafka: {}\n    Ottla: {}", answer(kafka, at), answer(ottla, at)));
    lines.push(format!("repeat: OTTLA_SEED={seed} OTTLA_SUITE=all cargo test -p ottla --test conformance sequences"));
    lines.join("\n")
}
