//! Builds the text of all metrics, which Prometheus scrapes.
//!
//! The HTTP thread builds it, and takes no lock for which an append or a fetch waits, except to copy the progress of
//! followers.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use api::links::LinkFigures;
use api::node::RegistryFigures;
use controller::BalancerSummary;
use controller_runtime::peers::QuorumHealth;
use coordinator_runtime::group_lag::LagReport;
use coordinator_runtime::groups::GroupCoordinators;
use coordinator_runtime::transactions::TransactionCoordinators;
use handlers::table::TABLE;
use host::absolute;
use host::system::{self, DiskSpace};
use metrics::Metrics;
use metrics::histogram::HistogramSnapshot;
use metrics::prometheus_text::MetricType::{Counter, Gauge};
use metrics::prometheus_text::{CounterSums, MetricType, PrometheusText};
use metrics::requests::ApiCounters;
use net::{EventLoopObserver, EventLoopStats, HandshakeFailure, LoopObservers};
use replica_runtime::partition::Partition;
use replica_runtime::remote_store::RemoteStore;
use replica_runtime::view::{HostedPartition, HostedTopic, View};
use security::authentication::SaslListener;
use security::encryption::EncryptedListener;
use storage::LogDir;
use wire::ApiKey;

use super::queue_metrics::{self, QueueFigures};
use super::{
    backup_metrics, balancer_metrics, lag_metrics, link_metrics, quorum_metrics, registry_metrics, replica_metrics,
    tiering_metrics, transaction_metrics, user_metrics,
};

/// The longest time that one scrape spends on querying the page cache. The query that is running at its end is
/// completed.
const PAGE_CACHE_TIME: Duration = Duration::from_millis(100);

/// The parts of a node that a scrape reads beside [`Metrics`]. Most are empty while the node starts.
pub struct MetricsScrapeSources<'s> {
    /// `true` while the node takes requests.
    pub is_ready: bool,
    /// The paths of the log directories (`log.dirs`), whose disk space has metrics.
    pub data_dirs: &'s [PathBuf],
    /// The log directories of the node; empty until they are open.
    pub dirs: &'s [Arc<LogDir>],
    /// The statistics of the event loops, which serve the connections.
    pub loops: &'s LoopObservers,
    /// The group coordinators, whose groups are counted; `None` until the node serves clients.
    pub coordinators: Option<&'s GroupCoordinators>,
    /// The transaction coordinators, whose transactions are counted; `None` until the node serves clients.
    pub transactions: Option<&'s TransactionCoordinators>,
    /// The lag of the groups that the node coordinates.
    pub lag: &'s LagReport,
    /// The figures of the share sessions and share partitions.
    pub queues: &'s QueueFigures,
    /// The figures of the schema registry; `None` unless the node serves it.
    pub registry: Option<RegistryFigures>,
    pub remote_store: Option<&'s RemoteStore>,
    /// The traffic of each user.
    pub users: api::clients::activity::user_totals::UserTotals,
    /// The figures of the links to other clusters.
    pub links: Vec<LinkFigures>,
    /// The encrypted listeners, whose certificates have metrics.
    pub encrypted: &'s [Arc<EncryptedListener>],
    /// The listeners with SASL, whose logins are counted.
    pub logins: &'s [Arc<SaslListener>],
    /// The state of the metadata quorum; `None` until the node serves clients.
    pub quorum: Option<QuorumHealth>,
    /// The state of the balancer; `None` unless the node has the active controller.
    pub balancer: Option<BalancerSummary>,
    /// The latest view of the cluster: the topics and their open partitions.
    pub view: &'s View,
    /// The number of partitions on the node up to which each partition has metrics of its own. With more partitions,
    /// only topics have metrics.
    pub partitions_max: usize,
    /// The sums that replace the series of topics and groups; `None` if the metrics may name these.
    pub sums: Option<Arc<CounterSums>>,
}

/// Returns all metrics in the text format of Prometheus.
pub fn text(metrics: &Metrics, of: &MetricsScrapeSources<'_>) -> String {
    let mut text = of.sums.clone().map_or_else(PrometheusText::default, PrometheusText::without_names);
    node(&mut text, metrics, of);
    of.quorum.iter().for_each(|health| quorum_metrics::write(&mut text, health, of.view.image()));
    balancer_metrics::write(&mut text, of.balancer.as_ref());
    process(&mut text);
    disk(&mut text, metrics, of);
    loops(&mut text, of.loops);
    encryption(&mut text, metrics, of);
    logins(&mut text, of.logins);
    requests(&mut text, metrics);
    logs(&mut text, metrics);
    topics(&mut text, metrics, of);
    followers(&mut text, metrics);
    groups(&mut text, metrics, of);
    lag_metrics::write(&mut text, of.lag);
    transaction_metrics::write(&mut text, of.transactions, metrics.clock.now_ms());
    user_metrics::write(&mut text, &of.users);
    queue_metrics::write(&mut text, of.queues);
    registry_metrics::write(&mut text, of.registry);
    of.remote_store.inspect(|store| tiering_metrics::write(&mut text, store, of.view));
    backup_metrics::write(&mut text, of.view.image(), metrics.clock.now_ms());
    link_metrics::write(&mut text, &of.links, of.view.image(), metrics.clock.now_ms());
    text.finish()
}

fn node(text: &mut PrometheusText, metrics: &Metrics, of: &MetricsScrapeSources<'_>) {
    let version = env!("CARGO_PKG_VERSION");
    text.metric("ottla_build_info", Gauge, "The version of the broker, as a label. The value is always 1.")
        .series(&[("version", &version)], 1);
    text.single("ottla_ready", Gauge, "1 while the broker takes requests, otherwise 0.", u8::from(of.is_ready));
    let is_wrong = metrics.clock.doubt().is_some_and(|doubt| doubt != host::ClockDoubt::Unconfirmed);
    let help =
        "1 while the clock has jumped or differs from the majority's, so that nothing expires on this node by its age.";
    text.single("ottla_clock_in_doubt", Gauge, help, u8::from(is_wrong));
    let help = "1 while the cluster metadata has lost changes, so that retention and compaction wait for an operator.";
    text.single("ottla_metadata_rolled_back", Gauge, help, u8::from(of.view.is_rolled_back()));
    let help = "Checks of Ottla's own rules that have failed. Each is a bug, which the log names.";
    text.single("ottla_broken_invariants_total", Counter, help, record::invariants::broken_count());
    // A partition whose log is still missing counts as offline.
    let notes = of.dirs.iter().flat_map(|dir| dir.losses().loss_notes()).filter(|note| note.kind.awaits_operator());
    let shown = of.coordinators.map_or(0, |groups| groups.losses().recent(metrics.clock.monotonic()).len());
    let help = "Losses of records: notes in quarantine/ that nobody has dealt with, and those that groups have shown \
                within an hour.";
    text.single("ottla_record_losses", Gauge, help, notes.count() + shown);
}

fn process(text: &mut PrometheusText) {
    let process = system::process();
    text.single("process_cpu_seconds_total", Counter, "User and system CPU time, in seconds.", process.cpu_seconds);
    text.single("process_resident_memory_bytes", Gauge, "Resident memory, in bytes.", process.resident_bytes);
    text.single("process_virtual_memory_bytes", Gauge, "Virtual memory, in bytes.", process.virtual_bytes);
    text.single(
        "process_start_time_seconds",
        Gauge,
        "Start time of the process, in seconds since the Unix epoch.",
        process.start_seconds,
    );
    text.single("process_threads", Gauge, "Number of threads.", process.threads);
    text.single("process_open_fds", Gauge, "Number of open file descriptors.", process.open_descriptors);
    if let Some(max) = process.max_descriptors {
        text.single("process_max_fds", Gauge, "Largest number of file descriptors that the process may open.", max);
    }
    let help = "The fields of /proc/self/io (KIP-1291). rchar and wchar are the bytes that system calls read and wrote, \
                read_bytes and write_bytes those of the disk. Bytes sent by sendfile that are not in read_bytes \
                came from the page cache.";
    text.metric("ottla_process_io_total", Counter, help);
    system::process_io().iter().for_each(|(field, value)| text.series(&[("field", field)], value));
}

fn disk(text: &mut PrometheusText, metrics: &Metrics, of: &MetricsScrapeSources<'_>) {
    let spaces: Vec<(&Path, DiskSpace)> =
        of.data_dirs.iter().filter_map(|dir| Some((dir.as_path(), system::space(dir).ok()?))).collect();
    for (name, help, value) in SPACES {
        text.metric(name, Gauge, help);
        spaces.iter().for_each(|(dir, space)| text.series(&[("dir", &absolute(dir))], value(space)));
    }
    for (name, help, value) in DIRS {
        text.metric(name, Gauge, help);
        of.dirs.iter().for_each(|dir| text.series(&[("dir", &absolute(dir.path()))], value(dir)));
    }
    let failed = u8::from(metrics.metadata_failed.load(Relaxed));
    text.single(
        "ottla_metadata_log_failed",
        Gauge,
        "1 after the metadata log failed. Topics cannot be changed until the broker restarts.",
        failed,
    );
}

/// The name and help text of a metric, with the function that returns its value for a filesystem.
type SpaceValue = (&'static str, &'static str, fn(&DiskSpace) -> u64);

const SPACES: [SpaceValue; 3] = [
    ("ottla_disk_bytes", "Size of the filesystem that holds the log directory.", |space| space.bytes),
    ("ottla_disk_available_bytes", "Free bytes on the filesystem that holds the log directory.", |space| {
        space.available_bytes
    }),
    (
        "ottla_disk_available_inodes",
        "Number of files that can still be created on the filesystem that holds the log directory.",
        |space| space.available_inodes,
    ),
];

/// The name and help text of a metric, with the function that returns its value for a log directory.
type DirValue = (&'static str, &'static str, fn(&LogDir) -> u64);

const DIRS: [DirValue; 6] = [
    (
        "ottla_log_deleted_topics_bytes",
        "Size of the logs of deleted topics that the log directory keeps for an undelete.",
        |dir| dir.kept_logs().kept_bytes(),
    ),
    (
        "ottla_log_dir_slow",
        "1 while writes to the log directory take long, so that side loops serve the requests that use it.",
        |dir| dir.is_slow().into(),
    ),
    (
        "ottla_log_dir_full",
        "1 while the broker refuses records because the disk of the log directory is full.",
        |dir| dir.is_full().into(),
    ),
    (
        "ottla_log_dir_failed",
        "1 after an I/O error in the log directory. Nothing more is written to it until the broker restarts.",
        |dir| dir.failed().into(),
    ),
    ("ottla_log_open_files", "Number of open segment files in the log directory.", |dir| dir.open_files_count() as u64),
    (
        "ottla_log_producer_ids",
        "Number of producer ids that the logs in the log directory remember. Each log counts its own.",
        |dir| dir.producer_ids_count() as u64,
    ),
];

/// The name and help text of a metric, with the function that returns its value for an event loop.
type LoopCounter = (&'static str, &'static str, fn(&EventLoopStats) -> u64);

const LOOP_COUNTERS: [LoopCounter; 13] = [
    ("ottla_loop_connections_moved_total", "Connections that have come to the event loop from another one.", |stats| {
        stats.connections_moved_in.value()
    }),
    ("ottla_loop_connections_opened_total", "Connections that the event loop has taken.", |stats| {
        stats.connections_opened.value()
    }),
    ("ottla_loop_connections_closed_total", "Connections of the event loop that have ended.", |stats| {
        stats.connections_closed.value()
    }),
    (
        "ottla_loop_connections_too_slow_total",
        "Connections that the broker closed to free memory for other clients, because theirs were the slowest.",
        |stats| stats.connections_too_slow.value(),
    ),
    ("ottla_loop_frames_total", "Requests that the event loop has read.", |stats| stats.frames.value()),
    ("ottla_loop_received_bytes_total", "Bytes received from clients.", |stats| stats.bytes_in.value()),
    ("ottla_loop_sent_bytes_total", "Bytes sent to clients, including those sent by sendfile.", |stats| {
        stats.bytes_out.value()
    }),
    ("ottla_loop_sendfile_bytes_total", "Bytes sent to clients by sendfile.", |stats| stats.bytes_by_sendfile.value()),
    ("ottla_loop_cold_bytes_total", "Bytes that left the page cache while they waited to be sent.", |stats| {
        stats.bytes_cold.value()
    }),
    (
        "ottla_loop_turns_total",
        "Turns of connections. In one turn the broker reads once, handles the requests that are complete, and writes \
         once.",
        |stats| stats.turns.value(),
    ),
    ("ottla_loop_wakes_from_outside_total", "Tasks of the event loop that other threads have woken.", |stats| {
        stats.wakes_from_outside.value()
    }),
    ("ottla_loop_inbox_batches_total", "Batches in which the wake-ups from other threads arrived.", |stats| {
        stats.inbox_batches.value()
    }),
    ("ottla_loop_pings_total", "Health checks that the event loop has answered.", |stats| stats.pongs.value()),
];

fn loops(text: &mut PrometheusText, observers: &LoopObservers) {
    let common = observers.common().iter().cloned().enumerate().map(|(index, one)| (index.to_string(), one));
    let side = observers.side().into_iter().map(|one| (one.name().to_owned(), one));
    let loops: Vec<(String, EventLoopObserver)> = common.chain(side).collect();
    text.metric("ottla_loop_connections", Gauge, "Number of open connections.");
    loops.iter().for_each(|(name, one)| text.series(&[("loop", name)], one.stats().connections()));
    for (metric, help, value) in LOOP_COUNTERS {
        text.metric(metric, Counter, help);
        loops.iter().for_each(|(name, one)| text.series(&[("loop", name)], value(one.stats())));
    }
    text.metric(
        "ottla_loop_busy_seconds_total",
        Counter,
        "Time that the event loop has worked, without the time that it waited for events.",
    );
    loops.iter().for_each(|(name, one)| text.series(&[("loop", name)], one.busy().as_secs_f64()));
    text.metric(
        "ottla_loop_blocked_seconds_total",
        Counter,
        "Time in which one connection held the event loop for 20 ms or more, so that its other connections waited.",
    );
    for (name, one) in &loops {
        text.series(&[("loop", name)], Duration::from_millis(one.stats().blocked_ms.value()).as_secs_f64());
    }
    text.metric("ottla_loop_parks_total", Counter, "Number of times that the event loop waited for events.");
    loops.iter().for_each(|(name, one)| text.series(&[("loop", name)], one.parks()));
}

/// Adds the metrics of encrypted listeners to `text`: the days until certificates end, failed replacements, and TLS
/// handshakes.
fn encryption(text: &mut PrometheusText, metrics: &Metrics, of: &MetricsScrapeSources<'_>) {
    let now_ms = metrics.clock.now_ms();
    let help = "Days until the listener's certificate expires; negative once it has expired.";
    text.metric("ottla_tls_certificate_days_left", Gauge, help);
    of.encrypted.iter().for_each(|one| text.series(&[("listener", &one.name)], one.days_left(now_ms)));
    let help = "Changed certificates of the listener that could not be used. The old certificate stays.";
    text.metric("ottla_tls_replacements_failed_total", Counter, help);
    for one in of.encrypted {
        text.series(&[("listener", &one.name)], one.failed_replacements.load(Relaxed));
    }
    let sum =
        |value: &dyn Fn(&EventLoopStats) -> u64| of.loops.common().iter().map(|one| value(one.stats())).sum::<u64>();
    let completed = sum(&|stats| stats.handshakes.value());
    text.single("ottla_tls_handshakes_total", Counter, "TLS handshakes that clients have completed.", completed);
    text.metric("ottla_tls_handshakes_failed_total", Counter, "TLS handshakes that failed, by reason.");
    for reason in HandshakeFailure::ALL {
        let (name, cause) = reason.labels();
        text.series(&[("reason", &name), ("cause", &cause)], sum(&|stats| stats.handshakes_failed.value(reason)));
    }
}

fn logins(text: &mut PrometheusText, listeners: &[Arc<SaslListener>]) {
    let mut each = |name, help, value: fn((u64, u64)) -> u64| {
        text.metric(name, Counter, help);
        for listener in listeners {
            for (mechanism, done, failed) in listener.counts() {
                text.series(&[("listener", &listener.name), ("mechanism", &mechanism)], value((done, failed)));
            }
        }
    };
    each("ottla_logins_total", "Clients that have logged in by SASL.", |(done, _)| done);
    each("ottla_logins_failed_total", "Logins by SASL that the broker has refused.", |(_, failed)| failed);
}

/// The counters of one API's requests, summed over all event loops.
#[derive(Default)]
struct ApiCounterTotals {
    requests: u64,
    request_bytes: u64,
    response_bytes: u64,
    waits_begun: u64,
    waits_ended: u64,
    seconds: HistogramSnapshot,
}

impl ApiCounterTotals {
    fn add(&mut self, counts: &ApiCounters) {
        self.requests += counts.requests.value();
        self.request_bytes += counts.request_bytes.value();
        self.response_bytes += counts.response_bytes.value();
        self.waits_ended += counts.waits_ended.value();
        self.waits_begun += counts.waits_begun.value();
        counts.seconds.add_to(&mut self.seconds);
    }
}

fn requests(text: &mut PrometheusText, metrics: &Metrics) {
    let (mut apis, mut errors, mut refused) = (Vec::new(), BTreeMap::new(), 0);
    let mut throttled_ms = 0;
    let mut denials: BTreeMap<(ApiKey, &str), u64> = BTreeMap::new();
    apis.resize_with(TABLE.len(), ApiCounterTotals::default);
    for counts in metrics.lock_loops().iter() {
        refused += counts.refused.value();
        throttled_ms += counts.throttled_ms.value();
        for (sum, api) in apis.iter_mut().zip(TABLE) {
            counts.api(api.key.0).into_iter().for_each(|counts| sum.add(counts));
        }
        for (key, count) in counts.errors.lock().iter() {
            *errors.entry(*key).or_insert(0) += count;
        }
        for (key, count) in &counts.denials.lock().counts {
            *denials.entry(*key).or_insert(0) += count;
        }
    }
    let mut each = |name, kind, help, value: fn(&ApiCounterTotals) -> u64| {
        text.metric(name, kind, help);
        apis.iter().zip(TABLE).for_each(|(sum, api)| text.series(&[("api", &api.key)], value(sum)));
    };
    each("ottla_requests_total", Counter, "Requests received.", |sum| sum.requests);
    each("ottla_request_bytes_total", Counter, "Bytes of the requests received.", |sum| sum.request_bytes);
    each("ottla_response_bytes_total", Counter, "Bytes of the responses sent, including records.", |sum| {
        sum.response_bytes
    });
    let help = "Requests that wait now: for records, for the disk, or for other members of a group.";
    each("ottla_requests_waiting", Gauge, help, |sum| sum.waits_begun.saturating_sub(sum.waits_ended));
    text.metric(
        "ottla_request_seconds",
        MetricType::Histogram,
        "Time from reading a request to its response, including the time that it waited.",
    );
    apis.iter().zip(TABLE).for_each(|(sum, api)| text.histogram(&[("api", &api.key)], &sum.seconds));
    text.metric("ottla_errors_total", Counter, "Errors in responses. One response may have several.");
    for ((key, code), count) in errors {
        text.series(&[("api", &ApiKey(key)), ("error", &wire::ErrorCode(code))], count);
    }
    text.metric("ottla_denials_total", Counter, "Operations that ACLs have denied to clients.");
    for ((api, resource), count) in denials {
        text.series(&[("api", &api), ("resource", &resource)], count);
    }
    let help = "Lines that are missing in the audit log: the disk or the topic was too slow or failed, or a client had filled its share.";
    text.single("ottla_audit_lines_lost_total", Counter, help, metrics.audit_lost.load(Relaxed));
    let help = "Time for which clients were throttled because they had used up a quota.";
    text.single("ottla_throttled_seconds_total", Counter, help, throttled_ms as f64 / 1000.0);
    let help = "Connections that the broker closed because they sent an invalid request.";
    text.single("ottla_connections_refused_total", Counter, help, refused);
}

fn logs(text: &mut PrometheusText, metrics: &Metrics) {
    let mut flushes = HistogramSnapshot::default();
    metrics.flushes.lock().add_to(&mut flushes);
    text.metric(
        "ottla_log_flush_seconds",
        MetricType::Histogram,
        "Duration of the flushes (fsync) that make the records of a partition durable.",
    )
    .histogram(&[], &flushes);
    let deleted = metrics.retention_deleted_files.load(Relaxed);
    text.single("ottla_log_retention_deleted_files_total", Counter, "Log files that retention has deleted.", deleted);
    let mut counter = |name, help, count: &AtomicU64| text.single(name, Counter, help, count.load(Relaxed));
    counter("ottla_log_compactions_total", "Compactions of logs.", &metrics.compactions);
    counter(
        "ottla_log_compacted_away_bytes_total",
        "Bytes by which compactions have shortened logs.",
        &metrics.compacted_away_bytes,
    );
    counter(
        "ottla_log_cleaner_io_bytes_total",
        "Bytes that the log cleaner has read and written.",
        &metrics.cleaner_io_bytes,
    );
    counter(
        "ottla_log_scrubbed_bytes_total",
        "Bytes that the scrubber has read and written, to check old segments for damage and to repair them.",
        &metrics.scrubbed_bytes,
    );
    counter(
        "ottla_log_repaired_segments_total",
        "Damaged segments that were repaired with the records of another replica.",
        &metrics.repaired_segments,
    );
    let strays = metrics.stray_logs.load(Relaxed);
    text.single(
        "ottla_log_strays",
        Gauge,
        "Number of logs found at the start whose topics the cluster metadata does not have.",
        strays,
    );
    let recovery = metrics.recovery();
    text.single("ottla_log_recovery_logs", Gauge, "Number of logs that the broker opens at its start.", recovery.logs);
    text.single(
        "ottla_log_recovery_done",
        Gauge,
        "Number of logs that the broker has opened at its start so far.",
        recovery.logs_done,
    );
    let help = "Time that the broker took to open its logs at the start; 0 until all are open.";
    text.single("ottla_log_recovery_seconds", Gauge, help, metrics.recovery_seconds());
}

fn followers(text: &mut PrometheusText, metrics: &Metrics) {
    let counters = &metrics.followers;
    let help = "Fetches that this broker has sent to others, to copy the partitions that they lead.";
    text.single("ottla_follower_fetches_total", Counter, help, counters.fetches());
    let help = "Fetches to other brokers that got no usable response.";
    text.single("ottla_follower_fetches_failed_total", Counter, help, counters.failed_fetches());
    let help = "Number of partitions that this broker can't copy from their leaders at the moment.";
    text.single("ottla_follower_stalled_partitions", Gauge, help, counters.stalled());
    let help = "Number of times that a replica has moved records to quarantine/ which its leader lacks and which may have \
                been committed.";
    text.single("ottla_follower_quarantines_total", Counter, help, counters.quarantines());
    let help =
        "Number of times that a replica of a compacted topic was copied again, because it may have missed tombstones.";
    text.single("ottla_follower_new_copies_total", Counter, help, counters.new_copies());
    let help =
        "Partitions for which this node, as the active controller, chose a leader that may lack acknowledged records.";
    text.single("ottla_unclean_leader_elections_total", Counter, help, metrics.unclean_elections.load(Relaxed));
}

/// Adds the metrics of consumer groups to `text`. Each shard is locked while its groups are counted, one shard at a
/// time.
fn groups(text: &mut PrometheusText, metrics: &Metrics, of: &MetricsScrapeSources<'_>) {
    let counts = of.coordinators.map(GroupCoordinators::count_groups).unwrap_or_default();
    text.metric("ottla_groups", Gauge, "Number of groups, by type and state.");
    for ((group_type, state), count) in counts.groups {
        text.series(&[("type", &group_type), ("state", &state)], count);
    }
    text.single("ottla_group_members", Gauge, "Number of members of all groups.", counts.members);
    text.single(
        "ottla_group_shards",
        Gauge,
        "Number of partitions of __consumer_offsets whose groups this broker coordinates.",
        counts.shards,
    );
    let counters = &metrics.groups;
    let mut counter = |name, help, count: &AtomicU64| text.single(name, Counter, help, count.load(Relaxed));
    counter("ottla_group_offset_commits_total", "Offsets that groups have committed.", &counters.offset_commits);
    counter(
        "ottla_group_rebalances_total",
        "New assignments of partitions to the members of a group.",
        &counters.rebalances,
    );
    counter(
        "ottla_group_loads_total",
        "Number of times that the groups of one partition of __consumer_offsets were loaded from its log.",
        &counters.loads,
    );
}

/// An open partition with the name of its topic and its index in the topic.
type OpenPartition<'v> = (&'v str, i32, &'v Partition);

/// The definition of a metric that topics and partitions have: the names for a topic and for a partition, the type and
/// the help text, and the function that returns the value for a partition. The value for a topic is the sum over its
/// partitions.
type SummedValue = ((&'static str, &'static str), MetricType, &'static str, fn(&Partition) -> i128);

/// The name, type and help text of a metric, with the function that returns its value for a partition.
type PartitionValue = (&'static str, MetricType, &'static str, fn(&Partition) -> i128);

const SUMMED: [SummedValue; 10] = [
    (("ottla_topic_records_in_total", "ottla_partition_records_in_total"), Counter, "Records appended.", |one| {
        one.traffic().records_in.value().into()
    }),
    (("ottla_topic_batches_in_total", "ottla_partition_batches_in_total"), Counter, "Batches appended.", |one| {
        one.traffic().batches_in.value().into()
    }),
    (("ottla_topic_bytes_in_total", "ottla_partition_bytes_in_total"), Counter, "Bytes appended.", |one| {
        one.traffic().bytes_in.value().into()
    }),
    (
        ("ottla_topic_copied_bytes_total", "ottla_partition_copied_bytes_total"),
        Counter,
        "Bytes of records that the replicas on this broker have copied from their leaders.",
        |one| one.traffic().bytes_copied.value().into(),
    ),
    (
        ("ottla_topic_lag_records", "ottla_partition_lag_records"),
        Gauge,
        "Committed records that the replicas on this broker have not copied from their leaders yet; 0 for leaders.",
        |one| if one.is_led_here() { 0 } else { one.traffic().lag().unwrap_or_default().into() },
    ),
    (
        ("ottla_topic_bytes_out_total", "ottla_partition_bytes_out_total"),
        Counter,
        "Bytes of records that fetches returned.",
        |one| one.traffic().bytes_out().into(),
    ),
    (
        ("ottla_topic_consumed_bytes_total", "ottla_partition_consumed_bytes_total"),
        Counter,
        "Bytes of records that fetches returned to consumers, without those to followers.",
        |one| one.traffic().bytes_consumed().into(),
    ),
    (
        ("ottla_topic_cold_bytes_total", "ottla_partition_cold_bytes_total"),
        Counter,
        "Bytes of records that had to be read from the disk before they were sent to a fetch.",
        |one| one.reader().missed_bytes().into(),
    ),
    (("ottla_topic_log_size_bytes", "ottla_partition_log_size_bytes"), Gauge, "Size of the log.", |one| {
        one.reader().size_bytes().into()
    }),
    (
        ("ottla_topic_dirty_bytes", "ottla_partition_dirty_bytes"),
        Gauge,
        "Bytes of the log that could be compacted now and were not yet; 0 if the topic is not compacted.",
        |one| one.cleaning().dirty_bytes().into(),
    ),
];

const OFFSETS: [PartitionValue; 5] = [
    ("ottla_partition_log_start_offset", Gauge, "Log start offset: the first offset of the log.", |one| {
        one.log_start_offset().0.into()
    }),
    ("ottla_partition_log_end_offset", Gauge, "Log end offset: the offset that the next record gets.", |one| {
        one.reader().end().offset.0.into()
    }),
    ("ottla_partition_high_watermark", Gauge, "High watermark: consumers read the records below it.", |one| {
        one.high_watermark().offset.0.into()
    }),
    (
        "ottla_partition_compacted_timestamp_seconds",
        Gauge,
        "Time of the last compaction of the log, in seconds since the Unix epoch; 0 if there was none since the broker opened the log.",
        |one| one.cleaning().compacted_at().map_or(0, |at| at.0 / 1000).into(),
    ),
    ("ottla_partition_segments", Gauge, "Number of segments of the log.", |one| one.reader().segment_count() as i128),
];

fn topics(text: &mut PrometheusText, metrics: &Metrics, of: &MetricsScrapeSources<'_>) {
    let mut topics: Vec<&HostedTopic> = of.view.topics().map(AsRef::as_ref).collect();
    text.single("ottla_topics", Gauge, "Number of topics in the cluster.", topics.len());
    // Another broker reports the topics that have no replica here.
    topics.retain(|topic| topic.has_replicas());
    topics.sort_unstable_by(|a, b| a.name.cmp(&b.name));
    let count = |is_counted: fn(&HostedPartition) -> bool| {
        topics.iter().flat_map(|topic| &topic.partitions).filter(|partition| is_counted(partition)).count()
    };
    let partitions = count(|partition| !matches!(partition, HostedPartition::Elsewhere));
    let led = count(|partition| matches!(partition, HostedPartition::Open(open) if open.is_led_here()));
    let offline = count(|partition| matches!(partition, HostedPartition::Offline));
    text.single("ottla_partitions", Gauge, "Number of partitions with a replica on the broker.", partitions);
    text.single("ottla_led_partitions", Gauge, "Number of partitions that the broker leads.", led);
    text.single("ottla_offline_partitions", Gauge, "Number of partitions whose log could not be opened.", offline);
    let uncleanable = count(|one| matches!(one, HostedPartition::Open(open) if open.cleaning().is_uncleanable()));
    let help = "Number of partitions whose logs can't be compacted, because a part of them is damaged.";
    text.single("ottla_uncleanable_partitions", Gauge, help, uncleanable);
    text.metric("ottla_partition_uncleanable", Gauge, UNCLEANABLE_HELP);
    for (topic, partition) in topics.iter().flat_map(|topic| topic.open_partitions().map(|one| (&topic.name, one))) {
        if let Some(reason) = partition.cleaning().uncleanable_because() {
            text.series(&[("topic", topic), ("partition", &partition.index().0), ("reason", &reason)], 1);
        }
    }
    let help = "Number of segments with damaged records, which consumers can't read.";
    text.single("ottla_damaged_segments", Gauge, help, of.view.damaged_segments());
    let is_controller = of.quorum.as_ref().is_some_and(|quorum| quorum.state.is_active);
    replica_metrics::partitions(text, &topics, of.view.image(), is_controller);
    for ((name, _), kind, help, value) in SUMMED {
        text.metric(name, kind, help);
        for topic in &topics {
            let sum: i128 = topic.open_partitions().map(|partition| value(partition)).sum();
            text.series(&[("topic", &topic.name)], sum);
        }
    }
    cached_topics(text, metrics, &topics);
    if partitions > of.partitions_max {
        return;
    }
    let open: Vec<OpenPartition<'_>> = topics
        .iter()
        .flat_map(|topic| topic.open_partitions().map(|one| (&*topic.name, one.index().0, &**one)))
        .collect();
    replica_metrics::followers(text, &open, metrics.clock.monotonic());
    // The sums of the others would repeat those of the topics, or add up offsets.
    if !text.shows_names() {
        return;
    }
    for ((_, name), kind, help, value) in SUMMED {
        each_partition(text, &open, (name, kind, help, value));
    }
    OFFSETS.into_iter().for_each(|what| each_partition(text, &open, what));
    text.metric("ottla_partition_cached_bytes", Gauge, CACHED_HELP);
    for (topic, index, partition) in &open {
        if let Some(bytes) = partition.cached_bytes().known() {
            text.series(&[("topic", topic), ("partition", index)], bytes);
        }
    }
}

const UNCLEANABLE_HELP: &str = "1 if the log can't be compacted, with the reason. Absent for all other logs.";

const CACHED_HELP: &str =
    "Bytes of the log that are in the page cache. Absent where the operating system does not report them.";

/// Queries how much of each log is in the page cache, then adds the sum for each topic to `text`. A topic has no sum
/// until all of its partitions were queried.
fn cached_topics(text: &mut PrometheusText, metrics: &Metrics, topics: &[&HostedTopic]) {
    let open: Vec<&Partition> = topics.iter().flat_map(|topic| topic.open_partitions().map(AsRef::as_ref)).collect();
    let deadline = metrics.clock.monotonic() + PAGE_CACHE_TIME;
    // An error is not reported here: the next fetch from the log meets it too.
    let query = |partition: &Partition| partition.cached_bytes().set(partition.reader().cached_bytes().ok().flatten());
    metrics.page_cache_cursor.advance(open.iter().copied(), query, || metrics.clock.monotonic() >= deadline);
    text.metric("ottla_topic_cached_bytes", Gauge, CACHED_HELP);
    for topic in topics {
        let sum: Option<u64> = topic.open_partitions().map(|one| one.cached_bytes().known()).sum();
        if let Some(bytes) = sum {
            text.series(&[("topic", &topic.name)], bytes);
        }
    }
}

fn each_partition(text: &mut PrometheusText, open: &[OpenPartition<'_>], (name, kind, help, value): PartitionValue) {
    text.metric(name, kind, help);
    for (topic, index, partition) in open {
        text.series(&[("topic", topic), ("partition", index)], value(partition));
    }
}
