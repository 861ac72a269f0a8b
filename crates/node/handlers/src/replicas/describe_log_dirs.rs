//! DescribeLogDirs (key 35), versions 1-5: the logs in each log directory, and the free space of its volume (KIP-113).
//! v2 flexible, v3 an error code for the whole response, v4 the sizes of the volume (KIP-827), v5 cordoned directories
//! (KIP-1066).
//!
//! With tagged fields of Ottla's own, a client also requests how much of each log is in the page cache, how far the
//! followers of each leader are, and how far the log cleaner is.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use api::call::{Call, EncodedResponse, HandlerResult, Responder};
use api::listings;
use api::node::Node;
use host::absolute;
use net::Outbox;
use replica_runtime::hosting::LogDirMove;
use replica_runtime::partition::Partition;
use replica_runtime::view::{HostedTopic, View};
use storage::LogDir;
use wire::messages::describe_log_dirs::{
    DescribeLogDirsPartition, DescribeLogDirsRequest, DescribeLogDirsResponse, DescribeLogDirsResult,
    DescribeLogDirsTopic, FollowerProgress, LogCache, LogCompaction,
};
use wire::{Array, ErrorCode};

/// The partition indexes that a DescribeLogDirs request names, by topic name.
type RequestedTopics<'r> = HashMap<&'r str, BTreeSet<i32>>;

/// The description of a log, which borrows nothing from the request.
type DescribedLog = DescribeLogDirsPartition<'static>;

/// A log directory, with those of its logs that a DescribeLogDirs request wants described.
struct LogDirToDescribe {
    dir: Arc<LogDir>,
    is_cordoned: bool,
    topics: Vec<TopicLogsInDir>,
}

/// The logs of one topic in one log directory that a DescribeLogDirs request wants described.
struct TopicLogsInDir {
    name: Arc<str>,
    open: Vec<Arc<Partition>>,
    /// The unfinished copies of logs that are moving to this log directory.
    copies: Vec<DescribedLog>,
}

/// A log directory with the descriptions of its requested logs.
struct DescribedLogDir {
    requested: LogDirToDescribe,
    /// The descriptions of the requested logs, in one list for each topic of `requested.topics`.
    topics: Vec<Vec<DescribedLog>>,
}

/// The largest number of segments that one request may look up in the page cache. Each costs a system call, and more if
/// its file isn't open. With reads from the disk they take a second at worst.
const SEGMENTS_MAX: usize = 1024;

/// Describes the requested logs in each log directory: their sizes, and their shares of the page cache if the client
/// requests them.
///
/// Page cache queries run on a pool thread, for one request at a time, because they need at least one system call for
/// each segment.
pub fn handle(call: &Call<'_>, request: DescribeLogDirsRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let now = request.include_followers.then(|| call.node.clock.monotonic());
    let has_compaction = request.include_compaction;
    let with_progress = move |described, partition: &Partition| {
        let described = if has_compaction { with_compaction(described, partition) } else { described };
        with_followers(described, partition, now)
    };
    // Here, because the thread for listings must never wait for a disk.
    let volumes: Vec<_> = call.node.partitions.log_dirs.all().iter().map(|dir| volume_bytes(dir)).collect();
    let sized = move |partition: &Partition| with_progress(log(partition), partition);
    if request.topics.is_none() && !request.include_cache {
        return listings::respond(call, outbox, move |node, view, responder| {
            encode(responder, &describe(requested_dirs(node, view, None), sized), &volumes)
        });
    }
    let (dirs, responder) = (requested_dirs(call.node, call.view, requested_topics(&request)), call.responder());
    if !request.include_cache {
        responder.send(&encode(&responder, &describe(dirs, sized), &volumes), outbox);
        return HandlerResult::Done;
    }
    let work = move || {
        let mut budget = PageCacheQueryBudget(SEGMENTS_MAX);
        let dirs = describe(dirs, |partition| with_progress(log_with_cache(partition, &mut budget), partition));
        (encode(&responder, &dirs, &volumes), responder)
    };
    let send = |(response, responder): (_, Responder), outbox: &mut Outbox| responder.send(&response, outbox);
    HandlerResult::Later(call.node.pools.page_cache_queries.respond(work, send))
}

/// The number of segments that a DescribeLogDirs request may still look up in the page cache.
struct PageCacheQueryBudget(usize);

impl PageCacheQueryBudget {
    /// Subtracts `segments` from the budget. Returns `false` and subtracts nothing if fewer are left, so that smaller
    /// logs may still fit.
    fn try_take(&mut self, segments: usize) -> bool {
        let left = self.0.checked_sub(segments);
        self.0 = left.unwrap_or(self.0);
        left.is_some()
    }
}

/// Returns the partitions that a request names; `None` for all.
fn requested_topics<'r>(request: &DescribeLogDirsRequest<'r>) -> Option<RequestedTopics<'r>> {
    let mut requested: RequestedTopics<'_> = HashMap::new();
    for topic in request.topics.as_ref()? {
        requested.entry(topic.topic).or_default().extend(&topic.partitions);
    }
    Some(requested)
}

fn requested_dirs(node: &Node, view: &View, requested: Option<RequestedTopics<'_>>) -> Vec<LogDirToDescribe> {
    let dirs = node.partitions.log_dirs.all().iter().map(|dir| LogDirToDescribe {
        dir: Arc::clone(dir),
        is_cordoned: node.partitions.log_dirs.is_cordoned(dir),
        topics: if dir.failed() { Vec::new() } else { topics_in(dir, node, view, requested.as_ref()) },
    });
    dirs.collect()
}

/// Returns the logs in `dir`, by topic: those that the client requested, or all if `requested` is `None`.
fn topics_in(
    dir: &Arc<LogDir>,
    node: &Node,
    view: &View,
    requested: Option<&RequestedTopics<'_>>,
) -> Vec<TopicLogsInDir> {
    let copies = node.cluster.log_dir_moves.moving_to(dir);
    match requested {
        None => view.topics().filter_map(|topic| topic_in(dir, topic, None, &copies)).collect(),
        Some(requested) => {
            let hosted = requested.iter().filter_map(|(name, indexes)| Some((view.topic(name)?, indexes)));
            hosted.filter_map(|(topic, indexes)| topic_in(dir, topic, Some(indexes), &copies)).collect()
        }
    }
}

/// Returns the logs of `topic` in the log directory `dir`: those of the partitions `only`, or of all if it is `None`.
/// Returns `None` when there are none.
fn topic_in(
    dir: &Arc<LogDir>,
    topic: &HostedTopic,
    only: Option<&BTreeSet<i32>>,
    copies: &[Arc<LogDirMove>],
) -> Option<TopicLogsInDir> {
    let is_requested = |partition: &Partition| only.is_none_or(|indexes| indexes.contains(&partition.index().0));
    let is_here = |partition: &&Arc<Partition>| Arc::ptr_eq(partition.dir(), dir) && is_requested(partition);
    let open: Vec<_> = topic.open_partitions().filter(is_here).cloned().collect();
    let copies = copies.iter().filter(|copy| copy.topic_id == topic.id && is_requested(&copy.partition));
    let copies: Vec<_> = copies.map(|copy| future_log(copy)).collect();
    let is_empty = open.is_empty() && copies.is_empty();
    (!is_empty).then(|| TopicLogsInDir { name: Arc::clone(&topic.name), open, copies })
}

fn describe(dirs: Vec<LogDirToDescribe>, mut log: impl FnMut(&Partition) -> DescribedLog) -> Vec<DescribedLogDir> {
    let mut partitions = |topic: &TopicLogsInDir| {
        let open = topic.open.iter().map(|partition| log(partition));
        open.chain(topic.copies.iter().cloned()).collect()
    };
    let describe = |requested: LogDirToDescribe| {
        let topics = requested.topics.iter().map(&mut partitions).collect();
        DescribedLogDir { requested, topics }
    };
    dirs.into_iter().map(describe).collect()
}

/// Returns the size of the volume of `dir` and its free space, each -1 if it is unknown.
fn volume_bytes(dir: &LogDir) -> [i64; 2] {
    if dir.failed() {
        return [-1; 2];
    }
    [dir.disk().total_bytes(dir.path()), dir.disk().available_bytes(dir.path())].map(|bytes| bytes.map_or(-1, signed))
}

fn encode(responder: &Responder, dirs: &[DescribedLogDir], volumes: &[[i64; 2]]) -> EncodedResponse {
    let paths: Vec<String> = dirs.iter().map(|dir| absolute(dir.requested.dir.path())).collect();
    let results =
        dirs.iter().zip(&paths).zip(volumes).map(|((dir, path), volume)| result(dir, path, *volume)).collect();
    responder.encode(&DescribeLogDirsResponse { results: Array::Vec(results), ..Default::default() })
}

fn result<'d>(
    DescribedLogDir { requested, topics }: &'d DescribedLogDir,
    path: &'d str,
    [total_bytes, usable_bytes]: [i64; 2],
) -> DescribeLogDirsResult<'d> {
    let LogDirToDescribe { dir, is_cordoned, topics: requested } = requested;
    let result = DescribeLogDirsResult { log_dir: path, is_cordoned: *is_cordoned, ..Default::default() };
    if dir.failed() {
        return DescribeLogDirsResult { error_code: ErrorCode::KAFKA_STORAGE_ERROR, ..result };
    }
    let topics = requested
        .iter()
        .zip(topics)
        .map(|(topic, partitions)| DescribeLogDirsTopic { name: &topic.name, partitions: partitions.clone().into() });
    DescribeLogDirsResult { topics: topics.collect(), total_bytes, usable_bytes, ..result }
}

fn log(partition: &Partition) -> DescribedLog {
    let reader = partition.reader();
    DescribeLogDirsPartition {
        partition_index: partition.index().0,
        partition_size: signed(reader.size_bytes()),
        offset_lag: (partition.high_watermark().offset.0 - reader.end().offset.0).max(0),
        ..Default::default()
    }
}

/// Adds the progress of the partition's followers to the description of its log, if the client requests them. `now` is
/// then the time on the monotonic clock of the node.
fn with_followers(described: DescribedLog, partition: &Partition, now: Option<Duration>) -> DescribedLog {
    let Some(now) = now else { return described };
    let end = partition.reader().end().offset;
    let followers = partition.followers().into_iter().map(|follower| {
        let lag = follower.end.map_or(-1, |copied| (end - copied).max(0));
        let behind = follower.time_behind(end, now);
        FollowerProgress {
            broker_id: follower.follower.0,
            lag,
            behind_ms: behind.map_or(-1, |behind| signed(behind.as_millis() as u64)),
        }
    });
    DescribeLogDirsPartition { followers: followers.collect(), ..described }
}

/// Adds the progress of the log cleaner to the description of a log, if its topic is compacted.
fn with_compaction(described: DescribedLog, partition: &Partition) -> DescribedLog {
    if !partition.cleanup().compacts {
        return described;
    }
    let cleaning = partition.cleaning();
    let compaction = LogCompaction {
        dirty_bytes: signed(cleaning.dirty_bytes()),
        compacted_at_ms: cleaning.compacted_at().map_or(-1, |at| at.0),
        is_uncleanable: cleaning.is_uncleanable(),
    };
    DescribeLogDirsPartition { compaction, ..described }
}

/// Describes a log with the number of its bytes in the page cache. The number is -1 if the log exceeds the budget or
/// the system cannot report it.
fn log_with_cache(partition: &Partition, budget: &mut PageCacheQueryBudget) -> DescribedLog {
    let reader = partition.reader();
    let is_in_budget = budget.try_take(reader.segment_count());
    // An error comes from the disk or from a lack of file descriptors. The next read of the log reports it.
    let residency = is_in_budget.then(|| reader.residency().ok().flatten()).flatten();
    let cache = LogCache {
        cached_bytes: residency.map_or(-1, |residency| signed(residency.cached_bytes)),
        hot_from: residency.map_or(-1, |residency| residency.hot_from.0),
        fetched_bytes: signed(partition.traffic().bytes_out()),
        cold_bytes: signed(reader.missed_bytes()),
    };
    // The size of the same moment as the cached bytes, if there is one.
    let measured_size = residency.map(|residency| signed(residency.bytes));
    let log = log(partition);
    DescribeLogDirsPartition { partition_size: measured_size.unwrap_or(log.partition_size), cache, ..log }
}

/// Describes the copy that replaces a log at the end of its move. Apache Kafka calls it a future log.
fn future_log(copy: &LogDirMove) -> DescribedLog {
    let (size_bytes, end) = copy.progress();
    DescribeLogDirsPartition {
        partition_index: copy.partition.index().0,
        partition_size: signed(size_bytes),
        offset_lag: (copy.partition.reader().end().offset.0 - end.0).max(0),
        is_future_key: true,
        ..Default::default()
    }
}

fn signed(bytes: u64) -> i64 {
    i64::try_from(bytes).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_larger_than_the_rest_of_the_budget_leaves_it_to_smaller_ones() {
        let mut budget = PageCacheQueryBudget(10);
        let taken = [4, 7, 5, 2, 1, 1, 0].map(|segments| budget.try_take(segments));
        assert_eq!(taken, [true, false, true, false, true, false, true]);
        assert!(!PageCacheQueryBudget(SEGMENTS_MAX).try_take(usize::MAX));
    }
}
