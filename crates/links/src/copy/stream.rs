//! [`Stream`]: one connection to a broker of the source, and the loop that fetches and appends its partitions.

use std::collections::HashMap;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use client::{ConsumerConfig, FetchedLogs, Isolation, LogFetcher, OffsetFound, OffsetSpec, Refusal};
use metadata::records::MirrorRecord;
use record::{BrokerId, LeaderEpoch, Offset, Timestamp};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout};

use super::pace::{FIRST_FETCH_BYTES, Pace};
use super::partition::{Append, LedPartition, PartitionCopy};
use super::tail;
use crate::commits::{self, Finding};
use crate::context::blocking;
use crate::coordinator;
use crate::decide::cursor::{CopyError, Cursor};
use crate::decide::topics::compacts;
use crate::error::LinkError;
use crate::progress::{Delay, LinkProgress};
use crate::source::{Source, SourceTopics};

/// The time for which the source may wait for records. A checkpoint waits for up to two fetches.
const FETCH_WAIT: Duration = Duration::from_millis(400);
/// The time after which a partition with slow followers no longer holds up the others of its stream.
const FOLLOWERS_WAIT: Duration = Duration::from_secs(2);
/// The pause of a stream that has nothing to fetch.
const IDLE_PAUSE: Duration = Duration::from_millis(50);
/// The shortest wait whose cause the status gets.
const LONG_DELAY: Duration = Duration::from_secs(2);
/// The time between two responses in which nobody can delete a topic, create it again, and fill it.
const SAME_TOPIC_WITHIN: Duration = Duration::from_millis(600);

/// The partitions of a stream, each with its leader epoch at the source.
pub type Assignment = Vec<(LedPartition, LeaderEpoch)>;

/// The parts that all streams of a link share.
pub struct Copier {
    pub source: Rc<Source>,
    pub pace: Pace,
    pub progress: Arc<LinkProgress>,
    /// The signal that a partition may have another leader at the source.
    pub leaders_changed: Notify,
}

/// The copy of some partitions from one broker of the source.
pub struct Stream {
    copier: Rc<Copier>,
    leader: BrokerId,
    fetcher: Option<LogFetcher>,
    partitions: Vec<PartitionCopy>,
    /// The accidents and gaps that the cluster metadata doesn't have yet.
    findings: Vec<(Arc<MirrorRecord>, Finding)>,
    fetch_bytes: usize,
    responded_at: Instant,
}

impl Stream {
    /// Returns a stream from the broker `leader`, without partitions.
    pub fn new(copier: Rc<Copier>, leader: BrokerId) -> Stream {
        let (partitions, findings, responded_at) = (Vec::new(), Vec::new(), Instant::now());
        Stream { copier, leader, fetcher: None, partitions, findings, fetch_bytes: FIRST_FETCH_BYTES, responded_at }
    }

    /// Copies the partitions of the latest assignment until its sender is dropped.
    pub async fn run(mut self, mut assignments: watch::Receiver<Assignment>) {
        while let Ok(has_changed) = assignments.has_changed() {
            if has_changed {
                self.assign(assignments.borrow_and_update().clone());
            }
            if let Err(error) = self.round().await {
                // Another connection may lead to another process, so all logs are compared again.
                (self.fetcher, self.fetch_bytes) = (None, FIRST_FETCH_BYTES);
                (0..self.partitions.len()).for_each(|at| self.fail(at, error.clone().into()));
                self.copier.source.reread_profile();
                // The mirrors may have the last copy now, and a failover would have to wait for this sync.
                self.partitions.iter().for_each(|one| one.led.log.request_mirror_sync());
            }
            let source = &self.copier.source;
            // After a failure the next cursor finds the same accident.
            let _ = commits::note(&source.cx, source.link.id, std::mem::take(&mut self.findings)).await;
        }
    }

    fn assign(&mut self, assignment: Assignment) {
        let key = |led: &LedPartition| (led.mirror.topic_id, led.log.index());
        let mut wanted: HashMap<_, _> = assignment.iter().map(|(led, epoch)| (key(led), (led, *epoch))).collect();
        self.partitions.retain(|one| wanted.get(&key(&one.led)) == Some(&(&one.led, one.source_epoch)));
        self.partitions.iter().for_each(|one| _ = wanted.remove(&key(&one.led)));
        let new = assignment.iter().filter(|(led, _)| wanted.contains_key(&key(led)));
        self.partitions.extend(new.map(|(led, epoch)| PartitionCopy::new(led.clone(), *epoch, &self.copier.progress)));
    }

    fn fail(&mut self, at: usize, error: CopyError) {
        self.findings.extend(self.partitions[at].fail(error));
        self.copier.leaders_changed.notify_one();
    }

    /// Makes one fetch, and appends its batches.
    async fn round(&mut self) -> Result<(), LinkError> {
        self.pause(Delay::RateLimit, self.copier.pace.pause()).await;
        let allowed = self.copier.pace.limit(self.fetch_bytes);
        self.await_followers().await;
        self.open_cursors().await?;
        // One busy partition may fill the response. Without a fetch session, it would always be the first one.
        let first = self.partitions.len().min(1);
        self.partitions.rotate_left(first);
        let fetches = self.partitions.iter().enumerate().filter_map(|(at, one)| Some((at, one.next_fetch(allowed)?)));
        let (places, wanted): (Vec<usize>, Vec<_>) = fetches.unzip();
        let Some(fetcher) = self.fetcher.as_mut().filter(|_| !wanted.is_empty()) else {
            sleep(IDLE_PAUSE).await;
            return Ok(());
        };
        // A session leaves out what has not changed, but a new cursor needs the source's ends.
        let has_new = places.iter().any(|at| self.partitions[*at].source_ends.is_none());
        if has_new {
            fetcher.end_session();
        }
        let config = ConsumerConfig {
            max_wait: if has_new { Duration::ZERO } else { FETCH_WAIT },
            min_bytes: 1,
            max_bytes: allowed as i32,
            isolation: Isolation::ReadCommitted,
            ..ConsumerConfig::default()
        };
        let sent = Instant::now();
        let fetched = watched(&self.partitions, fetcher.read_count(), fetcher.fetch(&wanted, &config)).await?;
        let bytes = fetched.logs.iter().flatten().flatten().map(|log| log.batches.len()).sum();
        self.fetch_bytes = self.copier.pace.count(bytes, allowed, sent);
        self.copier.progress.fetched_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
        let pause = if fetched.logs.is_empty() { fetched.throttle.max(IDLE_PAUSE) } else { fetched.throttle };
        if !fetched.logs.is_empty() {
            let silence = std::mem::replace(&mut self.responded_at, Instant::now()).elapsed();
            if silence > SAME_TOPIC_WITHIN && !fetcher.checks_topic_ids() {
                self.check_topic_ids(&places).await?;
            }
            self.append(&places, fetched).await?;
            for (at, fetch) in places.iter().zip(&wanted) {
                self.partitions[*at].adapt_size(fetch, bytes, allowed);
                self.partitions[*at].confirm(sent, bytes == 0);
            }
        } else if !fetched.throttle.is_zero() {
            // Kafka refuses each fetch that would exceed the quota, perhaps with many short pauses.
            self.partitions.iter().for_each(|one| one.delay(Delay::Quota, Instant::now()));
        }
        self.pause(Delay::Quota, pause).await;
        Ok(())
    }

    /// Waits for `time`, and lets the status name the `cause` if that is long.
    async fn pause(&self, cause: Delay, time: Duration) {
        if time >= LONG_DELAY {
            self.partitions.iter().for_each(|one| one.delay(cause, Instant::now() + time));
        }
        if !time.is_zero() {
            sleep(time).await;
        }
    }

    async fn await_followers(&mut self) {
        let now = Instant::now();
        for partition in self.partitions.iter_mut().filter(|one| one.cursor.is_some() || one.needs_cursor(now)) {
            partition.await_followers(now + FOLLOWERS_WAIT).await;
            if let Err(error) = partition.check_replicas() {
                partition.fail(error.into());
            }
        }
    }

    async fn open_cursors(&mut self) -> Result<(), LinkError> {
        let now = Instant::now();
        let places: Vec<usize> =
            (0..self.partitions.len()).filter(|at| self.partitions[*at].needs_cursor(now)).collect();
        if places.is_empty() {
            return Ok(());
        }
        let client = self.copier.source.client().await?;
        if self.fetcher.is_none() {
            self.fetcher = Some(client.log_fetcher(self.leader).await?);
        }
        let skips_lost_segments = self.fetcher.as_ref().is_some_and(LogFetcher::skips_lost_segments);
        // The mirror's ends come first. A last append of another stream could otherwise pass the source's ends.
        let logs: Vec<_> = places.iter().map(|at| self.partitions[*at].led.clone()).collect();
        let tails =
            blocking(move || logs.iter().map(|led| tail::read(&led.mirror.name, &led.log)).collect::<Vec<_>>()).await?;
        let (admin, mut names) = (client.admin(), Vec::from_iter(places.iter().map(|at| self.partitions[*at].name())));
        names.sort_unstable();
        let look_up = |spec| admin.list_offsets_of_leader(self.leader, &names, spec);
        let (mut starts, mut ends) = tokio::try_join!(look_up(OffsetSpec::Earliest), look_up(OffsetSpec::Latest))?;
        // After the offsets, which were requested by name.
        let topics = SourceTopics::read(&client, names.iter().map(|name| &*name.topic).collect()).await?;
        let (source, mut skips) = (Rc::clone(&self.copier.source), Vec::new());
        for (at, tail) in places.into_iter().zip(tails) {
            let (partition, name) = (&self.partitions[at], self.partitions[at].name());
            let open = || -> Result<Cursor, CopyError> {
                topics.of(&partition.led.mirror)?;
                let (tail, start) = (tail?, offset(starts.remove(&name))?);
                if start > tail.offsets.end.max(partition.begin()) && partition.may_skip(&source.cx.image()) {
                    // Through the metadata, so that the coordinator knows which cuts the mirror can't reach.
                    skips.push((partition.led.mirror.topic_id, name.partition, start));
                    return Err(LinkError::at_source("Kafka Streams has deleted processed records").into());
                }
                Cursor::open(tail, partition.begin(), start..offset(ends.remove(&name))?)
            };
            match open() {
                Ok(cursor) => self.partitions[at].open(cursor, skips_lost_segments),
                Err(error) => self.fail(at, error),
            }
        }
        commits::skip(&source.cx, source.link.id, &skips).await
    }

    /// Drops the cursors whose topics were created again. Before Kafka 3.1 a fetch names a topic without its id.
    async fn check_topic_ids(&mut self, places: &[usize]) -> Result<(), LinkError> {
        let names = places.iter().map(|at| &*self.partitions[*at].led.mirror.name).collect();
        let topics = SourceTopics::read(&self.copier.source.client().await?, names).await?;
        self.responded_at = Instant::now();
        for at in places {
            if let Err(error) = topics.of(&self.partitions[*at].led.mirror) {
                self.fail(*at, error.into());
            }
        }
        Ok(())
    }

    async fn append(&mut self, places: &[usize], fetched: FetchedLogs) -> Result<(), LinkError> {
        let Source { cx, link, .. } = &*self.copier.source;
        let (link, now) = (cx.link(link.id)?, Timestamp(cx.node.clock.stamp_ms()));
        let mut appends: Vec<(usize, Append)> = Vec::new();
        for (at, log) in places.iter().copied().zip(fetched.logs) {
            match log {
                Some(Ok(log)) => appends.extend(self.partitions[at].take(log, &link, now).map(|append| (at, append))),
                Some(Err(code)) => {
                    let error = self.partitions[at].refusal(code);
                    self.fail(at, error.into());
                }
                None => {}
            }
        }
        if appends.is_empty() {
            return Ok(());
        }
        let results = blocking(move || {
            let mut buffer = Vec::new();
            let run = |(at, append): (_, Append)| (at, append.expects_no_compaction(), append.run(&mut buffer, now));
            appends.into_iter().map(run).collect::<Vec<_>>()
        });
        let mut doubts = Vec::new();
        for (at, expects_no_compaction, result) in results.await? {
            match result {
                Ok(appended) => self.partitions[at].appended(appended),
                Err(error) if expects_no_compaction && error.may_be_compaction() => doubts.push((at, error)),
                Err(error) => self.fail(at, error),
            }
        }
        if !doubts.is_empty() {
            self.fail_unless_compacted(doubts).await;
        }
        Ok(())
    }

    /// Copies the configs of the failed partitions first, because the source may have begun to compact them.
    async fn fail_unless_compacted(&mut self, failures: Vec<(usize, CopyError)>) {
        let mut mirrors = Vec::from_iter(failures.iter().map(|(at, _)| Arc::clone(&self.partitions[*at].led.mirror)));
        mirrors.sort_by_key(|mirror| mirror.topic_id);
        mirrors.dedup_by_key(|mirror| mirror.topic_id);
        let refreshed = coordinator::refresh_configs(&self.copier.source, &mirrors).await;
        let image = self.copier.source.cx.image();
        for (at, error) in failures {
            let mirror = &self.partitions[at].led.mirror;
            let retry = match &refreshed {
                _ if compacts(&image, mirror) => Some(LinkError::at_source("the topic has become a compacted one")),
                Ok(unread) => unread.get(&*mirror.name).cloned(),
                Err(error) => Some(error.clone()),
            };
            self.fail(at, retry.map_or(error, CopyError::Retry));
        }
    }
}

/// Waits for `fetch`, and lets the status of the `partitions` say so while its bytes arrive slowly.
async fn watched<T>(partitions: &[PartitionCopy], read_count: impl Fn() -> u64, fetch: impl Future<Output = T>) -> T {
    let mut fetch = pin!(fetch);
    loop {
        let before = read_count();
        if let Ok(fetched) = timeout(LONG_DELAY, &mut fetch).await {
            return fetched;
        }
        if read_count() > before {
            partitions.iter().for_each(|one| one.delay(Delay::SlowResponse, Instant::now()));
        }
    }
}

fn offset(found: Option<Result<OffsetFound, Refusal>>) -> Result<Offset, LinkError> {
    found
        .transpose()?
        .and_then(|found| found.offset)
        .ok_or_else(|| LinkError::at_source("the partition has no offsets"))
}
