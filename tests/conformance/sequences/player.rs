//! Plays a sequence on one broker.

use super::group::Group;
use super::partition_log::PartitionLog;
use super::producers::Producers;
use super::resource_names::{ResourceNames, SHORT_TIMEOUTS};
use super::retrying_connection::{RetryingConnection, caught};
use super::steps::{ProducerStep, Sender, Sequence, Step};

/// The errors that count as one for a producer whose id is spent ([`Producers::is_spent`]).
const FENCING_ERRORS: [&str; 3] = ["InvalidProducerIdMapping", "InvalidProducerEpoch", "ProducerFenced"];

/// The results of a sequence on one broker.
#[derive(Default)]
pub struct Transcript {
    /// The answer to each step, without ids and times. An error says why a step got none, and ends the sequence.
    pub answers: Vec<Result<String, String>>,
    /// The producer ids that the sequence got, in their order.
    pub producer_ids: Vec<i64>,
}

/// Plays `sequence` on the broker at `address`.
pub fn play(address: &str, sequence: &Sequence) -> Transcript {
    let mut attempts = (0..SHORT_TIMEOUTS.len()).map(|attempt| ResourceNames { seed: sequence.seed, attempt });
    let played = attempts.find_map(|names| Player::new(address, names, sequence).play(&sequence.steps));
    played.unwrap_or_else(|| panic!("seed {}: {address} is too slow for the longest time-out", sequence.seed))
}

/// All clients of one attempt to play a sequence.
struct Player {
    links: [RetryingConnection; 2],
    logs: Vec<PartitionLog>,
    producers: Producers,
    group: Group,
}

impl Player {
    fn new(address: &str, names: ResourceNames, sequence: &Sequence) -> Player {
        let mut links = [RetryingConnection::open(address), RetryingConnection::open(address)];
        let logs = PartitionLog::create_topic(&mut links[0], names, sequence.setup);
        Player { links, logs, producers: Producers::new(names), group: Group::new(address, names) }
    }

    /// Returns `None` if a transaction may have timed out too early, which makes the answers worthless.
    fn play(mut self, steps: &[Step]) -> Option<Transcript> {
        let (mut answers, mut is_late) = (Vec::new(), false);
        for (number, step) in steps.iter().enumerate() {
            answers.push(caught(|| self.take(step, number as i64)));
            is_late = self.producers.may_have_timed_out();
            if is_late || answers.last().is_some_and(Result::is_err) {
                break;
            }
        }
        // An open transaction would keep `__consumer_offsets` from being compacted.
        let fenced = caught(|| self.producers.fence_all(&mut self.links[1]));
        answers.extend(fenced.err().map(Err));
        (!is_late).then_some(Transcript { answers, producer_ids: self.producers.ids })
    }

    /// Takes the step with the number `number`, and returns its answer.
    fn take(&mut self, step: &Step, number: i64) -> String {
        let Player { links, logs, producers, group } = self;
        match step {
            Step::Producer(sender, step) if producers.is_spent[sender.producer] => {
                let answer = self.send(*sender, step, number);
                FENCING_ERRORS.iter().fold(answer, |answer, error| answer.replace(error, "fenced"))
            }
            Step::Producer(sender, step) => self.send(*sender, step, number),
            Step::TimeOut => producers.await_time_out(&mut links[0]),
            Step::Group(step) => group.take(&mut links[0], *step, number),
            Step::Partition { partition, step } => logs[*partition].take(&mut links[0], step, number),
        }
    }

    fn send(&mut self, sender: Sender, step: &ProducerStep, number: i64) -> String {
        let Player { links, logs, producers, group } = self;
        let link = &mut links[sender.connection];
        match step {
            ProducerStep::Init { recovers: false, has_short_timeout } => {
                producers.init(link, sender.producer, None, *has_short_timeout)
            }
            ProducerStep::Init { recovers: true, has_short_timeout } => {
                producers.init(link, sender.producer, Some(sender.epoch), *has_short_timeout)
            }
            ProducerStep::AddPartition(partition) => producers.add_partition(link, sender, *partition),
            ProducerStep::Produce { partition, records, numbering } => {
                let log = &mut logs[*partition];
                producers.produce(link, sender, log, &super::partition_log::records(records, number), *numbering)
            }
            ProducerStep::AddOffsets => producers.add_offsets(link, sender),
            ProducerStep::CommitOffset(commit) => {
                let request = group.transactional_commit(link, *commit, number);
                producers.commit_offset(link, sender, request)
            }
            ProducerStep::Commit => producers.end(link, sender, true),
            ProducerStep::Abort => producers.end(link, sender, false),
        }
    }
}
