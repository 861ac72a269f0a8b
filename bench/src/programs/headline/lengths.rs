//! The lengths of the cases: long enough to rise above their noise, and together about 20 minutes on two cores.

/// The numbers of rounds, and their durations and sizes.
#[derive(Clone, Copy, PartialEq)]
pub struct Lengths {
    /// The number of rounds that count, unless a case has a number of its own.
    pub rounds: usize,
    /// The number of rounds in the cases in which the servers take turns. Single rounds differ by a third or more.
    pub turns: usize,
    /// The number of rounds in those of these cases that have one record at a time or three replicas. Their cost
    /// depends on how the machine wakes threads, which varies most.
    pub noisy_turns: usize,
    /// The number of rounds of the neighbour. One stall of 15 ms decides the p99 of a round.
    pub neighbour_rounds: usize,
    /// The number of rounds of the everyday load itself.
    pub everyday_rounds: usize,
    /// The duration in seconds of a round of the everyday load and of its parts.
    pub everyday_seconds: u64,
    /// The duration in seconds of the first load on three nodes of Kafka, which compile their code on the same cores.
    pub kafka_three_nodes_warm_up: u64,
    /// The duration in seconds of the first load on one node of Kafka.
    pub kafka_one_node_warm_up: u64,
    /// The duration in seconds of each later load on Kafka before it counts, where the load has a fixed rate.
    pub kafka_warm_up: u64,
    /// The size in GB of a round of the neighbour's bulk producer.
    pub neighbour_gigabytes: f64,
    /// The duration in seconds of a round with one record at a time.
    pub single_seconds: u64,
    /// The size in GB of a round of records of 1 KiB with three replicas.
    pub replicated_gigabytes: f64,
    /// The millions of records of 100 B in a round with three replicas.
    pub replicated_millions: f64,
    /// The size in GB of a round of records of 1 KiB with one replica.
    pub bulk_gigabytes: f64,
    /// The millions of records of 100 B in a round with one replica.
    pub bulk_millions: f64,
    /// The number of times that bulk records are read in a round, because one read is too short to measure.
    pub reads: usize,
    /// The size in GB of a round over TLS.
    pub tls_gigabytes: f64,
    /// The number of starts that count.
    pub starts: usize,
}

impl Lengths {
    /// The lengths of a run whose figures are published.
    pub const FULL: Lengths = Lengths {
        rounds: 3,
        turns: 7,
        noisy_turns: 15,
        neighbour_rounds: 7,
        everyday_rounds: 5,
        everyday_seconds: 3,
        kafka_three_nodes_warm_up: 50,
        kafka_one_node_warm_up: 20,
        kafka_warm_up: 4,
        neighbour_gigabytes: 2.5,
        single_seconds: 2,
        replicated_gigabytes: 0.5,
        replicated_millions: 1.8,
        bulk_gigabytes: 1.0,
        bulk_millions: 6.0,
        reads: 3,
        tls_gigabytes: 0.6,
        starts: 3,
    };

    /// The lengths of a run that only shows that everything works.
    pub const QUICK: Lengths = Lengths {
        rounds: 2,
        turns: 2,
        noisy_turns: 2,
        neighbour_rounds: 2,
        everyday_rounds: 2,
        everyday_seconds: 1,
        kafka_three_nodes_warm_up: 3,
        kafka_one_node_warm_up: 2,
        kafka_warm_up: 1,
        neighbour_gigabytes: 0.4,
        single_seconds: 1,
        replicated_gigabytes: 0.05,
        replicated_millions: 0.15,
        bulk_gigabytes: 0.1,
        bulk_millions: 0.3,
        reads: 2,
        tls_gigabytes: 0.05,
        starts: 1,
    };

    /// Returns the lengths that the page names, as facts of the run.
    pub fn facts(&self) -> [(&'static str, String); 17] {
        [
            ("rounds", self.rounds.to_string()),
            ("turns", self.turns.to_string()),
            ("noisy turns", self.noisy_turns.to_string()),
            ("neighbour rounds", self.neighbour_rounds.to_string()),
            ("everyday rounds", self.everyday_rounds.to_string()),
            ("everyday seconds", self.everyday_seconds.to_string()),
            ("kafka three nodes warm-up", self.kafka_three_nodes_warm_up.to_string()),
            ("kafka one node warm-up", self.kafka_one_node_warm_up.to_string()),
            ("neighbour GB", self.neighbour_gigabytes.to_string()),
            ("single seconds", self.single_seconds.to_string()),
            ("replicated GB", self.replicated_gigabytes.to_string()),
            ("replicated millions", self.replicated_millions.to_string()),
            ("bulk GB", self.bulk_gigabytes.to_string()),
            ("bulk millions", self.bulk_millions.to_string()),
            ("reads", self.reads.to_string()),
            ("tls GB", self.tls_gigabytes.to_string()),
            ("starts", self.starts.to_string()),
        ]
    }
}
