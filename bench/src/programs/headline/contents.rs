//! The texts and rows of the page, and the panels of the chart. A name in braces stands for a fact of the run.

/// One figure of one case: a row of a table, or a panel of the chart.
pub struct Row {
    /// The text that names the figure and its unit.
    pub label: &'static str,
    /// The name of the case in the results.
    pub case: &'static str,
    /// The name of the figure in the results.
    pub figure: &'static str,
}

/// A section of the page with one table.
pub struct Section {
    /// The heading of the section in docs/performance.md.
    pub title: &'static str,
    /// The paragraphs that describe the load.
    pub text: &'static [&'static str],
    /// Gives the table columns for the floor.
    pub has_floor: bool,
    /// The rows of the table.
    pub rows: &'static [Row],
}

const fn row(label: &'static str, case: &'static str, figure: &'static str) -> Row {
    Row { label, case, figure }
}

/// The paragraphs between the chart and the first section.
pub const INTRODUCTION: &[&str] = &[
    "All figures are from one run on [one machine](#machine). The [floor](../bench/README.md#the-floor) is a minimal \
     server for Kafka's protocol: it checks, stores, copies and serves batches, and does nothing else. Each figure is \
     the median of its rounds, with the lowest and the highest round in parentheses. CPU time is that of the servers.",
];

/// The sections with tables, in the order of the page.
pub const SECTIONS: &[Section] = &[
    Section {
        title: "Everyday load",
        text: &["A producer of librdkafka sends 5,000 keyed records of 300 B a second to 300 partitions, with \
                 `linger.ms=5` and `acks=all`. Three nodes keep three replicas, and one consumer of a group reads the \
                 records. The latency lasts until the consumer has a record, and includes the linger. There are \
                 {everyday rounds} rounds of {everyday seconds} s."],
        has_floor: true,
        rows: &[
            row("CPU per record in all nodes, us", "everyday", "CPU us"),
            row("latency p50, ms", "everyday", "p50 ms"),
            row("latency p99, ms", "everyday", "p99 ms"),
            row("memory of a node, MB", "everyday", "MB per node"),
        ],
    },
    Section {
        title: "Parts of the everyday load",
        text: &["The producer and the partitions are those of the everyday load. One node keeps one replica. There \
                 are {rounds} rounds of {everyday seconds} s."],
        has_floor: true,
        rows: &[
            row("three nodes without the consumer: CPU per record, us", "no-consumer", "CPU us"),
            row("one node with the consumer: CPU per record, us", "one-node", "CPU us"),
            row("one node with the consumer: latency p99, ms", "one-node", "p99 ms"),
            row("one node without the consumer: CPU per record, us", "one-node-no-consumer", "CPU us"),
        ],
    },
    Section {
        title: "Noisy neighbour",
        text: &["Clients of librdkafka send 1,000 records of 100 B a second through one node, with `linger.ms=0`. In \
                 each of {neighbour rounds} rounds the load generator writes {neighbour GB} GB to another topic at \
                 full speed. The latencies are those of the small records that were due meanwhile."],
        has_floor: false,
        rows: &[
            row("latency p50, ms", "neighbour", "p50 ms"),
            row("latency p99, ms", "neighbour", "p99 ms"),
            row("longest latency, ms", "neighbour", "max ms"),
            row("rate of the bulk producer, MB/s (more is better)", "neighbour", "bulk MB/s"),
        ],
    },
    Section {
        title: "One record at a time",
        text: &["The load generator sends 1,000 records of 100 B a second from a producer to a consumer, each in its \
                 own request. There are {noisy turns} rounds of {single seconds} s."],
        has_floor: true,
        rows: &[
            row("CPU per record, us", "one-record", "CPU us"),
            row("latency p50, us", "one-record", "p50 us"),
            row("latency p99, us", "one-record", "p99 us"),
        ],
    },
    Section {
        title: "Three replicas",
        text: &["The load generator writes to one partition with three replicas at full speed, with `acks=all`. Each \
                 of {noisy turns} rounds has {replicated millions} million records of 100 B in batches of 150, or \
                 {replicated GB} GB of records of 1 KiB in batches of 100."],
        has_floor: true,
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
                 the page cache. Each of {turns} rounds has {bulk millions} million records of 100 B in batches of \
                 150, or {bulk GB} GB of records of 1 KiB in batches of 100."],
        has_floor: true,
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
            "In each of {turns} rounds the load generator writes {tls GB} GB of records of 1 KiB to one partition, \
                 and reads them from the page cache, over TLS 1.3 with AES-256-GCM.",
        ],
        has_floor: true,
        rows: &[row("reading: CPU s per GB", "tls", "read"), row("writing: CPU s per GB", "tls", "write")],
    },
    Section {
        title: "Start and memory",
        text: &["A node without topics starts {starts} times. Kafka's time includes its start script."],
        has_floor: true,
        rows: &[
            row("from the start of the process to the first response, ms", "start", "ms"),
            row("resident memory when the node is ready, MB", "start", "MB"),
        ],
    },
];

/// The rows of the table about the machine: a label, and the name of a fact.
pub const MACHINE: &[(&str, &str)] = &[
    ("date", "date"),
    ("CPU", "cpu"),
    ("memory", "memory"),
    ("system", "system"),
    ("other load", "other load"),
    ("Ottla", "ottla"),
    ("commit of the benchmark", "commit"),
    ("Apache Kafka", "kafka"),
    ("librdkafka", "librdkafka"),
    ("duration of the run", "duration"),
];

/// The items of the list about the method.
pub const METHOD: &[&str] = &[
    "**Cores.** Servers and clients share the machine. For one record at a time and for bulk, the server has one \
     core and the load generator another one. Otherwise the kernel places them.",
    "**Order.** Under the clients of librdkafka, one server runs after the other. In the other cases the servers take \
     turns in each round.",
    "**Warm-up.** Three nodes of Kafka get the everyday load for {kafka three nodes warm-up} s before it is measured, \
     and one node for {kafka one node warm-up} s, so that the JVM compiles its code. These processes then serve all \
     other cases except the start. Each case begins with load that doesn't count.",
    "**Settings.** Both brokers have `group.initial.rebalance.delay.ms=0` and `log.segment.delete.delay.ms=0`, and \
     three nodes have `min.insync.replicas=2`. Each node is broker and controller. No server syncs a record before it \
     acknowledges it.",
    "**CPU time** is that of all threads of the servers, in user and kernel mode. A GB is 10^9 bytes of values.",
    "**Latencies** count from the time at which a record was due, so a server that stalls pays for all records that \
     had to wait.",
    "**Checks.** A case fails if a record is refused or missing. Under the everyday load a server is *overloaded* if \
     in any round it took more than 90 % of all cores together with the clients, or if its median latency exceeded \
     100 ms. Batches grow then, so its CPU time per record is less than the load would need. The limit for the median \
     holds for the other loads at a fixed rate too.",
];

/// The panels of the chart. The first one has the whole width.
pub const PANELS: &[Row] = &[
    row("Everyday load (300 partitions, three nodes, librdkafka): CPU per record, us", "everyday", "CPU us"),
    row("Everyday load: latency p99, ms", "everyday", "p99 ms"),
    row("Beside a bulk producer: latency p99, ms", "neighbour", "p99 ms"),
    row("One record at a time: CPU per record, us", "one-record", "CPU us"),
    row("Leader of three replicas, 1 KiB: CPU s per GB", "replicas-1k", "leader"),
    row("Writing 1 KiB in bulk: CPU s per GB", "bulk-1k", "write"),
    row("Reading over TLS: CPU s per GB", "tls", "read"),
    row("Start until the first response, ms", "start", "ms"),
    row("Memory of a node under the everyday load, MB", "everyday", "MB per node"),
];

/// Returns the names of all cases.
pub fn cases() -> Vec<&'static str> {
    let mut cases: Vec<&str> = SECTIONS.iter().flat_map(|section| section.rows).map(|row| row.case).collect();
    cases.dedup();
    cases
}
