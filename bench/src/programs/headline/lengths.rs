//! The lengths of the cases: together about 45 minutes on two cores.

/// The numbers of rounds, and their durations and sizes.
#[derive(Clone, Copy, PartialEq)]
pub struct Lengths {
    /// The number of rounds that count, unless a case has a number of its own.
    pub rounds: usize,
    /// The number of rounds of the loads with small requests. Their cost depends on how the machine wakes threads,
    /// which varies most.
    pub single_rounds: usize,
    /// The duration in seconds of a round of the everyday load, of its variants, and beside a reader of cold data.
    pub everyday_seconds: u64,
    /// The records a second with which the curves of real clients begin.
    pub first_rate: u64,
    pub doublings: u32,
    /// The number of rates with which a curve narrows down the limit of a broker.
    pub bisections: u32,
    /// The duration in seconds of the part of a curve's step that counts.
    pub step_seconds: f64,
    /// The duration in seconds of the first load on Kafka, and of that with Java's clients.
    pub jvm_warm_up: u64,
    /// The duration in seconds of each later load on Kafka before it counts, where the load has a fixed rate.
    pub kafka_warm_up: u64,
    /// The duration in seconds of a load of Java's clients before it counts.
    pub clients_warm_up: u64,
    /// The duration in seconds of the sustained load.
    pub sustained_seconds: u64,
    /// The size in GB of a round of the neighbour's bulk producer.
    pub neighbour_gigabytes: f64,
    /// The duration in seconds of a round with one record at a time, durable or not.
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
        single_rounds: 5,
        everyday_seconds: 2,
        first_rate: 4_000,
        doublings: 8,
        bisections: 2,
        step_seconds: 2.0,
        jvm_warm_up: 50,
        kafka_warm_up: 4,
        clients_warm_up: 15,
        sustained_seconds: 600,
        neighbour_gigabytes: 0.8,
        single_seconds: 1,
        replicated_gigabytes: 0.3,
        replicated_millions: 1.2,
        bulk_gigabytes: 0.4,
        bulk_millions: 2.0,
        reads: 3,
        tls_gigabytes: 0.25,
        starts: 2,
    };

    /// The lengths of a run that only shows that everything works.
    pub const QUICK: Lengths = Lengths {
        rounds: 2,
        single_rounds: 2,
        everyday_seconds: 1,
        first_rate: 500,
        doublings: 2,
        bisections: 1,
        step_seconds: 0.5,
        jvm_warm_up: 2,
        kafka_warm_up: 1,
        clients_warm_up: 8,
        sustained_seconds: 6,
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
    pub fn facts(&self) -> [(&'static str, String); 15] {
        [
            ("rounds", self.rounds.to_string()),
            ("single rounds", self.single_rounds.to_string()),
            ("everyday seconds", self.everyday_seconds.to_string()),
            ("step seconds", self.step_seconds.to_string()),
            ("jvm warm-up", self.jvm_warm_up.to_string()),
            ("sustained seconds", self.sustained_seconds.to_string()),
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
