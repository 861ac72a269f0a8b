//! The texts and rows of the page, and the panels of the chart. A name in braces stands for a fact of the run.

use super::server::Server;

/// One figure of one case: a row of a table, or a panel of the chart.
pub struct Row {
    /// The text that names the figure and its unit.
    pub label: &'static str,
    /// The name of the case in the results.
    pub case: &'static str,
    /// The key of the figure in the results.
    pub figure: &'static str,
}

/// A section of the page with one table.
pub struct Section {
    pub title: &'static str,
    /// The paragraphs that describe the load.
    pub text: &'static [&'static str],
    pub rows: &'static [Row],
}

impl Section {
    pub fn cases(&self) -> Vec<&'static str> {
        let mut cases: Vec<&str> = self.rows.iter().map(|row| row.case).collect();
        cases.dedup();
        cases
    }
}

/// A case of latency against rate.
pub struct CurveCase {
    /// The name of the case in the results.
    pub name: &'static str,
    /// The heading of the case's plot and table.
    pub title: &'static str,
    pub clients: ClientKind,
}

/// The clients of a curve.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ClientKind {
    Java,
    Librdkafka,
    Generator,
}

/// The cases of latency against rate, in the order of the run and of the chart.
pub const CURVES: [CurveCase; 3] = [
    CurveCase { name: "rate-java", title: "Java's clients", clients: ClientKind::Java },
    CurveCase { name: "rate-librdkafka", title: "librdkafka in Python", clients: ClientKind::Librdkafka },
    CurveCase { name: "rate-generator", title: "Load generator, no linger", clients: ClientKind::Generator },
];
/// The name of a figure that is derived from a curve: the highest rate that was carried.
pub const HIGHEST_RATE: &str = "highest rate";
/// The name of a figure that is derived from p99, by subtracting the producer's linger.
pub const BEYOND_LINGER: &str = "beyond the linger";
/// The cases that need three nodes.
pub const WITH_THREE_NODES: [&str; 5] = ["everyday", "no-consumer", "sparse", "replicas-100", "replicas-1k"];
/// The cases that run only if `--only` names them.
pub const ON_REQUEST: [&str; 2] = ["no-consumer", "one-node-no-consumer"];

const fn row(label: &'static str, case: &'static str, figure: &'static str) -> Row {
    Row { label, case, figure }
}

/// The paragraphs between the chart and the first section.
pub const INTRODUCTION: &[&str] = &[
    "All figures are from one run on [one machine](#machine). The *floor* is a minimal \
     server for Kafka's protocol: it checks, stores, copies and serves batches, and does nothing else. Each figure is \
     the median of its rounds, with the lowest and the highest round in parentheses, except for the highest rates. CPU \
     time is that of the servers.",
    "Each column of Ottla names its [build](../start/install.md): *release* is `cargo build --release`, as in the \
     README. In a column \"Kafka / Ottla\", 1 means that Kafka is as good. Less means that it is better, except where \
     more is better.",
    "[Measurements](measurements.md) has the figures of single features, such as failover, queues and backups.",
];

/// The sections with tables, in the order of the page.
pub const SECTIONS: &[Section] = &[
    Section {
        title: "Standard loads",
        text: &[
            "One node takes 20,000 records of 1 KiB a second from Java's producer, and `kafka-consumer-perf-test` reads \
             them. Records without keys come from `kafka-producer-perf-test`, with the configs of the OpenMessaging \
             Benchmark: `acks=all`, `linger.ms=1` and `batch.size=131072`. That tool sends no keys, so keyed records \
             come from a small program with the producer's defaults. There are {single rounds} rounds of {everyday \
             seconds} s.",
        ],
        rows: &[
            row("no keys, 12 partitions: CPU per record, us", "unkeyed", "CPU us"),
            row("keys, 100 partitions: CPU per record, us", "keyed", "CPU us"),
        ],
    },
    Section {
        title: "Sustained writes",
        text: &["Java's producer sends 50,000 keyed records of 1 KiB a second to 16 partitions of one node, for \
             {sustained seconds} s, with the configs of the OpenMessaging Benchmark. A consumer reads along. Each \
             partition fills seven segments, of which retention keeps two. Then the log is removed from the page \
             cache, and a second consumer with the lowest CPU priority reads an eighth of all records beside the same \
             load. A latency lasts until the acknowledgement, and includes the linger and the pauses of the \
             producer's JVM. There is one round."],
        rows: &[
            row("first 20 s: latency p99.9, ms", "sustained", "short p99.9 ms"),
            row("whole run: latency p50, ms", "sustained", "long p50 ms"),
            row("whole run: latency p99, ms", "sustained", "long p99 ms"),
            row("whole run: latency p99.9, ms", "sustained", "long p99.9 ms"),
            row("whole run: longest latency, ms", "sustained", "long max ms"),
            row("whole run: CPU per record, us", "sustained", "CPU us"),
            row("while the backlog drains: latency p99, ms", "sustained", "drain p99 ms"),
            row("while the backlog drains: latency p99.9, ms", "sustained", "drain p99.9 ms"),
            row("rate of the backlog's consumer, MB/s (more is better)", "sustained", "drain MB/s"),
        ],
    },
    Section {
        title: "Durable writes to many partitions",
        text: &[
            "One request has a record of 100 B for each partition of a topic with `flush.messages=1`. It takes turns \
                 with the same request to a topic without flushes, and with one `fdatasync` of as many bytes in one \
                 file. The last two together are the least that a durable request can take. There are {single rounds} \
                 rounds of up to {single seconds} s.",
        ],
        rows: &[
            row("100 partitions: until all are acknowledged, ms", "wide-100", "durable ms"),
            row("100 partitions: the same without flushes, ms", "wide-100", "plain ms"),
            row("100 partitions: durable, as a multiple of the least", "wide-100", "ratio"),
            row("1,000 partitions: until all are acknowledged, ms", "wide-1000", "durable ms"),
            row("1,000 partitions: the same without flushes, ms", "wide-1000", "plain ms"),
            row("1,000 partitions: durable, as a multiple of the least", "wide-1000", "ratio"),
        ],
    },
    Section {
        title: "Everyday load",
        text: &[
            "A producer of librdkafka sends 5,000 keyed records of 300 B a second to 300 partitions, with \
                 `linger.ms=5` and `acks=all`. Three nodes keep three replicas, and one consumer of a group reads the \
                 records. The latency lasts until the consumer has a record, and includes the linger. There are \
                 {rounds} rounds of {everyday seconds} s.",
            "Kafka is not measured with 300 partitions or with three nodes. On two cores the everyday load overloads \
             it, and such figures say nothing about Kafka on a machine that fits it.",
        ],
        rows: &[
            row("CPU per record in all nodes, us", "everyday", "CPU us"),
            row("latency p50, ms", "everyday", "p50 ms"),
            row("latency p99, ms", "everyday", "p99 ms"),
            row("memory of a node, MB", "everyday", "MB per node"),
        ],
    },
    Section {
        title: "Variants of the everyday load",
        text: &["The clients and the partitions are those of the everyday load. One node keeps one replica. There \
                 are {rounds} rounds of {everyday seconds} s."],
        rows: &[
            row("three nodes, 1,000 records a second: CPU per record, us", "sparse", "CPU us"),
            row("three nodes, 1,000 records a second: latency p99, ms", "sparse", "p99 ms"),
            row("three nodes without the consumer: CPU per record, us", "no-consumer", "CPU us"),
            row("one node with the consumer: CPU per record, us", "one-node", "CPU us"),
            row("one node with the consumer: latency p99, ms", "one-node", "p99 ms"),
            row("one node without the consumer: CPU per record, us", "one-node-no-consumer", "CPU us"),
        ],
    },
    Section {
        title: "Latency against rate",
        text: &[
            "Records of 1 KiB go from a producer through one node with 4 partitions to a consumer, with `acks=all`. \
             The rate rises in [steps](#steps-of-the-curves) until p99 exceeds 50 ms. Latencies count from the time \
             at which a record was due, so a rate that is not reached exceeds that limit too.",
            "The real clients have keys, `linger.ms=5` and a group. Java's also have `batch.size=131072` and \
             `fetch.max.wait.ms=50`. They share the cores with the server. *At least* marks a rate at which the \
             clients were the limit, so the broker may carry more. The load generator needs less CPU time. It has a \
             producer and a consumer for each partition, no linger, and five requests in flight. Each request has one \
             batch of 15 records, which is the default size of Java's batches. So it sends many more requests than \
             clients that linger, and its curves show the cost of a request rather than that of a record. \
             Within such short steps only Ottla writes to the disk. A virtual machine may pause for some milliseconds \
             while its host does that, which shows in p99.",
        ],
        rows: &[
            row("Java: highest rate, records/s (more is better)", "rate-java", HIGHEST_RATE),
            row("Java: p99 at half of Kafka's highest rate, ms", "rate-java/half", "p99 ms"),
            row("Java: that p99 beyond the linger, ms", "rate-java/half", BEYOND_LINGER),
            row("librdkafka: highest rate, records/s (more is better)", "rate-librdkafka", HIGHEST_RATE),
            row("librdkafka: p99 at half of Kafka's highest rate, ms", "rate-librdkafka/half", "p99 ms"),
            row("librdkafka: that p99 beyond the linger, ms", "rate-librdkafka/half", BEYOND_LINGER),
            row("load generator: highest rate, records/s (more is better)", "rate-generator", HIGHEST_RATE),
            row("load generator: p99 at half of Kafka's highest rate, ms", "rate-generator/half", "p99 ms"),
        ],
    },
    Section {
        title: "Noisy neighbour",
        text: &["Clients of librdkafka send 1,000 records of 100 B a second through one node, with `linger.ms=0`. In \
                 each of {rounds} rounds the load generator writes {neighbour GB} GB to another topic at \
                 full speed. The latencies are those of the small records that were due meanwhile."],
        rows: &[
            row("latency p50, ms", "neighbour", "p50 ms"),
            row("latency p99, ms", "neighbour", "p99 ms"),
            row("longest latency, ms", "neighbour", "max ms"),
            row("rate of the bulk producer, MB/s (more is better)", "neighbour", "bulk MB/s"),
        ],
    },
    Section {
        title: "Reader of cold data",
        text: &[
            "The load generator sends 1,000 records of 100 B a second from a producer to a consumer. Another consumer \
             reads a topic that is not in the page cache, at up to 200 MB/s and with the lowest CPU priority. There \
             are {rounds} rounds of {everyday seconds} s. The host of a virtual machine may still have the data in \
             its own cache.",
        ],
        rows: &[
            row("without the reader: latency p99, ms", "cold", "alone p99 ms"),
            row("beside the reader: latency p50, ms", "cold", "p50 ms"),
            row("beside the reader: latency p99, ms", "cold", "p99 ms"),
            row("rate of the reader, MB/s (more is better)", "cold", "cold MB/s"),
        ],
    },
    Section {
        title: "Durable writes to one partition",
        text: &["Each record is on disk when it is acknowledged: Ottla runs with `--durable`, and Kafka's topic has \
             `flush.messages=1`. The producers write to one partition, each with one record of 100 B in flight. A \
             latency lasts from the request to its acknowledgement. There are {rounds} rounds of {single seconds} s."],
        rows: &[
            row("1 producer: latency p50, ms", "durable-1", "p50 ms"),
            row("1 producer: latency p99, ms", "durable-1", "p99 ms"),
            row("100 producers: records/s (more is better)", "durable-100", "records/s"),
            row("100 producers: latency p99, ms", "durable-100", "p99 ms"),
            row("100 producers: CPU per record, us", "durable-100", "CPU us"),
        ],
    },
    Section {
        title: "One record at a time",
        text: &["The load generator sends 1,000 records of 100 B a second from a producer to a consumer, each in its \
                 own request. There are {single rounds} rounds of {single seconds} s."],
        rows: &[
            row("CPU per record, us", "one-record", "CPU us"),
            row("latency p50, us", "one-record", "p50 us"),
            row("latency p99, us", "one-record", "p99 us"),
        ],
    },
    Section {
        title: "Three replicas",
        text: &["The load generator writes to one partition with three replicas at full speed, with `acks=all`. Each \
                 of {rounds} rounds has {replicated millions} million records of 100 B in batches of 150, or \
                 {replicated GB} GB of records of 1 KiB in batches of 100."],
        rows: &[
            row("100 B, leader: CPU s per million records", "replicas-100", "leader"),
            row("100 B, a follower: CPU s per million records", "replicas-100", "follower"),
            row("1 KiB, leader: CPU s per GB", "replicas-1k", "leader"),
            row("1 KiB, a follower: CPU s per GB", "replicas-1k", "follower"),
        ],
    },
    Section {
        title: "Bulk on one partition",
        text: &["The load generator writes to one node at full speed, and then reads the records {reads} times from \
                 the page cache. Each of {rounds} rounds has {bulk millions} million records of 100 B in batches of \
                 150, or {bulk GB} GB of records of 1 KiB in batches of 100."],
        rows: &[
            row("writing 100 B: CPU s per million records", "bulk-100", "write"),
            row("reading 100 B: CPU s per million records", "bulk-100", "read"),
            row("writing 1 KiB: CPU s per GB", "bulk-1k", "write"),
            row("reading 1 KiB: CPU s per GB", "bulk-1k", "read"),
            row("writing 1 KiB: MB/s (more is better)", "bulk-1k", "write MB/s"),
        ],
    },
    Section {
        title: "TLS",
        text: &[
            "In each of {rounds} rounds the load generator writes {tls GB} GB of records of 1 KiB to one partition, \
                 and reads them from the page cache, over TLS 1.3 with AES-256-GCM.",
        ],
        rows: &[row("reading: CPU s per GB", "tls", "read"), row("writing: CPU s per GB", "tls", "write")],
    },
    Section {
        title: "Start and memory",
        text: &["A node without topics starts {starts} times. Kafka's time includes its start script."],
        rows: &[
            row("from the start of the process to the first response, ms", "start", "ms"),
            row("resident memory when the node is ready, MB", "start", "MB"),
        ],
    },
];

/// The paragraphs before the tables with the steps of the curves.
pub const STEPS: &[&str] = &[
    "The tables have the p99 of every try in ms. A step has a new topic and new clients, and counts for {step \
     seconds} s. Steps that short show what a broker does in the page cache, not what its disk sustains.",
    "The rate doubles until it is not carried. Such a rate gets a second try. If the median stays under 12 ms, it \
     gets a third one, and the next rate is tried too. The best try of a rate counts. Two rates in between then find \
     the limit of a broker to within a fifth; the floor gets none. The clients count as the limit if, one step above \
     the highest rate, they took more than 0.8 cores and more than the server. If neither took that much, the limit \
     is unclear.",
];

/// The rows of the table about the machine: a label, and the name of a fact.
pub const MACHINE: &[(&str, &str)] = &[
    ("date", "date"),
    ("CPU", "cpu"),
    ("memory", "memory"),
    ("system", "system"),
    ("other load", "other load"),
    ("Ottla", "ottla"),
    ("second build of Ottla", "second ottla"),
    ("commit of the benchmark", "commit"),
    ("Apache Kafka and Java's clients", "kafka"),
    ("librdkafka", "librdkafka"),
    ("duration of the run", "duration"),
];

/// The items of the list about the method.
pub const METHOD: &[&str] = &[
    "**Cores.** Servers and clients share the machine. For one record at a time and for bulk, the server has one \
     core and the load generator another one. Otherwise the kernel places them.",
    "**Order.** With Java's clients and librdkafka, and for many partitions, one server is measured after the other, \
     Kafka last. In the other cases the servers take turns in each round.",
    "**Warm-up.** Kafka gets steps of the load generator for {jvm warm-up} s, and of Java's clients for as long, \
     so that the JVMs compile their code. That process of Kafka then serves all its cases except the start, and that \
     of the clients all servers. Each case begins with load that doesn't count.",
    "**Settings.** Both brokers have `group.initial.rebalance.delay.ms=0` and `log.segment.delete.delay.ms=0`, and \
     three nodes have `min.insync.replicas=2`. Each node is broker and controller. Except for the durable writes, no \
     server syncs a record before it acknowledges it. Kafka's JVM has a heap of 1 GiB and the collector G1, as in \
     Apache's scripts.",
    "**CPU time** is that of all threads of the servers, in user and kernel mode. A GB is 10^9 bytes of values.",
    "**Latencies** count from the time at which a record was due, so a server that stalls pays for all records that \
     had to wait.",
    "**Checks.** A case fails if a record is refused or missing. Under the everyday load a server is *overloaded* if \
     in any round it took more than 90 % of all cores together with the clients, or if its median latency exceeded \
     100 ms. Batches grow then, so its CPU time per record is less than the load would need. The limit for the median \
     holds for the other loads at a fixed rate too.",
];

/// The panels with bars above the curves of the chart, two in each line.
pub const PANELS: &[Row] = &[
    row("20 MB/s to 12 partitions: CPU per record, us", "unkeyed", "CPU us"),
    row("20 MB/s with keys to 100 partitions: CPU per record, us", "keyed", "CPU us"),
    row("50 MB/s sustained, with retention: latency p99.9, ms", "sustained", "long p99.9 ms"),
    row("Durable request to 100 partitions, ms", "wide-100", "durable ms"),
    row("Everyday load on three nodes: CPU per record, us", "everyday", "CPU us"),
    row("One record at a time: CPU per record, us", "one-record", "CPU us"),
    row("Start until the first response, ms", "start", "ms"),
    row("Memory after the start, MB", "start", "MB"),
];

/// Returns the names of all cases that can be chosen.
pub fn cases() -> Vec<&'static str> {
    SECTIONS.iter().flat_map(Section::cases).filter(|case| !case.contains('/')).collect()
}

/// Returns whether `case` is measured on `server`. Kafka gets no load that overloads it on two cores, and no TLS,
/// which needs a long warm-up of its own. The second build gets the main cases in which the broker's code decides.
pub fn runs_on(case: &str, server: Server) -> bool {
    match server {
        Server::Floor | Server::Ottla => true,
        Server::SecondBuild => {
            ["rate-generator", "everyday", "one-record", "bulk-100", "bulk-1k", "start"].contains(&case)
        }
        Server::Kafka => !WITH_THREE_NODES.contains(&case) && !case.starts_with("one-node") && case != "tls",
    }
}
