//! The workloads that the program `speed` runs on each server, such as writing small records, and their properties.

use record::Compression;

/// The kind of a workload, which decides what the load generator sends and which figure is measured.
#[derive(Clone, Copy)]
pub enum Kind {
    /// Writes records as fast as possible. If `also_consumed` has a name, a consumer then reads the records as fast as
    /// possible, and the table has a second result with that name.
    Throughput { also_consumed: Option<&'static str> },
    /// Measures latencies: writes `per_second` records a second for `seconds` seconds, while a consumer receives them.
    Latency { per_second: u64, seconds: u64 },
    /// Writes the records once. Then, for each number in the list, measures the CPU time while so many consumers read
    /// all records at the same time.
    FanOut { consumers: &'static [usize] },
    /// Measures the CPU time of writing as fast as possible to a topic with `count` partitions, with a request for each
    /// partition in turn.
    Partitions { count: i32 },
    /// Measures the time from the start of a broker to its first responses, with `partitions` partitions. The broker is
    /// started for this measurement alone.
    Start { partitions: usize },
    /// Measures the CPU time of Metadata requests to a broker with `topics` topics of one partition. The broker is
    /// started for this measurement alone.
    Metadata { topics: usize },
}

/// The unit in which the result of a measurement is given.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    /// The server's CPU time in seconds per million records.
    PerMillion,
    /// The server's CPU time in seconds per 10^9 bytes of uncompressed values.
    PerGigabyte,
    /// A unit that belongs to one measurement, with its name for the table.
    Own(&'static str),
}

impl Unit {
    /// Returns the name of the unit for the table.
    pub fn name(self) -> &'static str {
        match self {
            Unit::PerMillion => "CPU s/Mmsg",
            Unit::PerGigabyte => "CPU s/GB",
            Unit::Own(name) => name,
        }
    }
}

/// A workload of the program `speed`: the records that one producer sends, their batches, and the figure that is
/// measured.
#[derive(Clone, Copy)]
pub struct Workload {
    /// The name of the workload in the table.
    pub name: &'static str,
    /// The kind of the workload, which decides what is sent and measured.
    pub kind: Kind,
    /// The unit in which the workload's result is given.
    pub unit: Unit,
    /// The size of each record's value in bytes.
    pub value_bytes: usize,
    /// The number of records in a batch. Each request has one batch.
    pub batch_records: usize,
    /// The maximum number of requests that wait for their responses at the same time.
    pub in_flight: usize,
    /// The total number of produce requests that the workload sends.
    pub requests: u64,
    /// The acknowledgements that a request needs, as Kafka's `acks`: -1, 0 or 1.
    pub acks: i16,
    /// The compression of the batches. Uncompressed values are random bytes; compressed ones resemble JSON.
    pub compression: Compression,
    /// The maximum number of times that the workload runs on each server, even if the user asks for more rounds. The
    /// number is small for workloads that take long.
    pub rounds_max: usize,
}

/// The number of produce requests in flight. The value is Kafka's default of `max.in.flight.requests.per.connection`.
pub const IN_FLIGHT: usize = 5;

const fn throughput(name: &'static str, value_bytes: usize, batch_records: usize, records: u64) -> Workload {
    Workload {
        name,
        kind: Kind::Throughput { also_consumed: None },
        unit: if value_bytes < 1024 { Unit::PerMillion } else { Unit::PerGigabyte },
        value_bytes,
        batch_records,
        in_flight: IN_FLIGHT,
        requests: records / batch_records as u64,
        acks: -1,
        compression: Compression::None,
        rounds_max: usize::MAX,
    }
}

/// A workload of large batches: 100 records of 1 KiB each. The number of requests is 0, so code that uses this constant
/// must set it.
pub const BULK: Workload = throughput("bulk", 1024, 100, 0);
/// A workload for latencies: requests with one record of 100 bytes each, which are sent at the rate [`PER_SECOND`].
pub const HOT: Workload = throughput("hot", 100, 1, 0);
/// The number of records per second that are sent to measure latencies under other load.
pub const PER_SECOND: u64 = 1_000;

const fn latency(name: &'static str, per_second: u64, seconds: u64) -> Workload {
    Workload { kind: Kind::Latency { per_second, seconds }, ..throughput(name, 100, 1, per_second * seconds) }
}

impl Workload {
    const fn then(self, name: &'static str) -> Workload {
        Workload { kind: Kind::Throughput { also_consumed: Some(name) }, ..self }
    }

    const fn acks(self, acks: i16) -> Workload {
        Workload { acks, ..self }
    }

    const fn compressed(self, compression: Compression) -> Workload {
        Workload { compression, ..self }
    }

    const fn rounds_max(self, rounds_max: usize) -> Workload {
        Workload { rounds_max, ..self }
    }

    const fn kind(self, kind: Kind) -> Workload {
        Workload { kind, ..self }
    }

    const fn in_flight(self, in_flight: usize) -> Workload {
        Workload { in_flight, ..self }
    }

    /// Returns the total number of records that the workload writes.
    pub fn records(&self) -> u64 {
        self.requests * self.batch_records as u64
    }

    /// Returns the size in bytes of the values in a batch.
    pub fn bytes_of_batch(&self) -> u64 {
        (self.batch_records * self.value_bytes) as u64
    }

    /// Returns the size in bytes of all values that the workload writes.
    pub fn bytes(&self) -> u64 {
        self.records() * self.value_bytes as u64
    }

    /// Returns the workload with as many requests as its values need to have a size of `bytes`.
    pub fn with_bytes(self, bytes: f64) -> Workload {
        Workload { requests: (bytes as u64).div_ceil(self.bytes_of_batch()).max(1), ..self }
    }

    /// Returns the workload with as many requests as it needs for this number of `records`.
    pub fn with_records(self, records: f64) -> Workload {
        self.with_bytes(records * self.value_bytes as f64)
    }

    /// Returns the workload with a tenth of its records, partitions or topics, for a quick look at the figures. A
    /// measurement of latencies takes one second.
    pub fn tenth(self) -> Workload {
        let kind = match self.kind {
            Kind::Latency { per_second, .. } => Kind::Latency { per_second, seconds: 1 },
            Kind::Start { partitions } => Kind::Start { partitions: partitions / 10 },
            Kind::Metadata { topics } => Kind::Metadata { topics: topics / 10 },
            other => other,
        };
        Workload { requests: self.requests / 10, kind, ..self }
    }

    /// Returns whether the user has selected this workload: its name, or that of the measurement which then reads its
    /// records, begins with one of the texts in `only`. An empty list selects all workloads.
    pub fn is_named(&self, only: &[String]) -> bool {
        let also = match self.kind {
            Kind::Throughput { also_consumed } => also_consumed.unwrap_or(self.name),
            _ => self.name,
        };
        let begins = |name: &String| self.name.starts_with(name.as_str()) || also.starts_with(name.as_str());
        only.is_empty() || only.iter().any(begins)
    }
}

const fn partitions(name: &'static str, count: i32) -> Workload {
    throughput(name, 100, 10, 500_000).kind(Kind::Partitions { count }).rounds_max(3)
}

const fn alone(name: &'static str, kind: Kind) -> Workload {
    throughput(name, 1024, 10, 0).kind(kind).rounds_max(1)
}

/// All workloads of the program `speed`. The most important comparisons come first, and those that take minutes last.
pub const ALL: &[Workload] = &[
    throughput("produce-100-x1000", 100, 1000, 10_000_000).then("consume-100"),
    throughput("produce-100-x150", 100, 150, 5_000_000),
    throughput("produce-1k-x100", 1024, 100, 2_000_000).then("consume-1k"),
    throughput("produce-one", 100, 1, 40_000),
    throughput("produce-one-x100", 100, 1, 60_000).in_flight(100),
    latency("end-to-end", 1_000, 6),
    throughput("produce-lz4", 1024, 100, 1_000_000).compressed(Compression::Lz4).rounds_max(3),
    throughput("produce-zstd", 1024, 100, 1_000_000).compressed(Compression::Zstd).rounds_max(3),
    throughput("produce-10k-x10", 10_240, 10, 200_000).rounds_max(3),
    // Kafka's default limit is 1 MiB including the overhead of the record.
    throughput("produce-1m", 1_000_000, 1, 2_000).rounds_max(3),
    throughput("acks-0", 100, 150, 3_000_000).acks(0).rounds_max(3),
    throughput("acks-1", 100, 150, 3_000_000).acks(1).rounds_max(3),
    throughput("acks-all", 100, 150, 3_000_000).rounds_max(3),
    partitions("partitions-1", 1),
    partitions("partitions-100", 100),
    partitions("partitions-1000", 1_000),
    partitions("partitions-10000", 10_000),
    latency("latency-100", 100, 10).rounds_max(3),
    latency("latency-1000", 1_000, 10).rounds_max(3),
    latency("latency-10000", 10_000, 5).rounds_max(3),
    throughput("fan-out", 1024, 100, 4_900_000).kind(Kind::FanOut { consumers: &[1, 8, 24] }).rounds_max(1),
    alone("start-0", Kind::Start { partitions: 0 }).rounds_max(3),
    alone("start-1000", Kind::Start { partitions: 1_000 }),
    alone("start-10000", Kind::Start { partitions: 10_000 }),
    alone("metadata-10000", Kind::Metadata { topics: 10_000 }),
];
