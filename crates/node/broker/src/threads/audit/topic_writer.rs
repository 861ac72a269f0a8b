//! Writes the audit log to a topic: to a partition that this node leads, or to one of another broker.
//!
//! No line results from this. Writes that ACLs allow are not in the audit log. A leader that refuses another node notes
//! that in a partition of its own.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use api::node::Node;
use api::topic_creation;
use metadata::Topic;
use record::{BatchBuilder, Compression, Timestamp};
use replica_runtime::broker_connections::{BrokerConnectOptions, BrokerConnections};
use replica_runtime::error_codes::{append_failure, invalid_batch};
use replica_runtime::partition::Partition;
use storage::AppendOutcomes;
use tokio::runtime::Builder;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep, timeout};
use wire::{ErrorCode, KafkaError};

/// The number of bytes of lines from which a record batch takes no further line.
const BATCH_BYTES: usize = 64 * 1024;
/// The longest time in which a batch must reach all replicas in sync.
const WRITE_MAX: Duration = Duration::from_secs(30);
/// The longest time for which a batch is tried again, as with Apache Kafka's producers (`delivery.timeout.ms`).
const DELIVERY_MAX: Duration = Duration::from_secs(120);
/// The pause after the first failed attempt, which doubles after each further one.
const FIRST_PAUSE: Duration = Duration::from_millis(50);
/// The longest pause between two attempts.
const PAUSE_MAX: Duration = Duration::from_secs(2);
/// The longest time for which a stopping node waits until the last lines are written.
const STOP_MAX: Duration = Duration::from_secs(5);

/// The thread that writes the audit log to a topic.
#[derive(Debug)]
pub struct AuditTopicThread {
    stopping: watch::Sender<bool>,
    thread: JoinHandle<()>,
}

struct AuditTopicWriter {
    node: Arc<Node>,
    topic: String,
    links: BrokerConnections,
}

impl AuditTopicThread {
    /// Starts the thread, which writes `lines` to `topic` once the logs of the node are open. `route` leads to other
    /// brokers.
    pub fn start(
        node: &Arc<Node>,
        topic: String,
        lines: mpsc::Receiver<String>,
        route: BrokerConnectOptions,
    ) -> io::Result<AuditTopicThread> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let writer =
            AuditTopicWriter { node: Arc::clone(node), topic, links: BrokerConnections::new(runtime.handle(), route) };
        let stopping = watch::Sender::new(false);
        let (running, mut stopped) = (stopping.subscribe(), stopping.subscribe());
        let thread = thread::Builder::new().name("audit-topic".to_owned()).spawn(move || {
            runtime.block_on(async {
                let too_late = async {
                    let _ = stopped.wait_for(|stops| *stops).await;
                    sleep(STOP_MAX).await;
                };
                tokio::select! {
                    () = writer.run(lines, running) => {}
                    () = too_late => {}
                }
            });
        })?;
        Ok(AuditTopicThread { stopping, thread })
    }

    /// Writes the lines so far, if that is possible in a few seconds, and ends the thread.
    pub fn stop(self) {
        self.stopping.send_replace(true);
        if self.thread.join().is_err() {
            tracing::error!("the thread that writes the audit log to a topic panicked");
        }
    }
}

impl AuditTopicWriter {
    async fn run(&self, mut lines: mpsc::Receiver<String>, mut stopping: watch::Receiver<bool>) {
        let _ = self.node.partitions.logs_open.subscribe().wait_for(|is_open| *is_open).await;
        let mut has_failed = false;
        loop {
            let batch = tokio::select! {
                batch = next_batch(&mut lines) => batch,
                _ = stopping.wait_for(|stops| *stops), if !lines.is_closed() => {
                    lines.close();
                    continue;
                }
            };
            if batch.is_empty() {
                return;
            }
            let delivered = self.deliver(&batch).await;
            if let Err(error) = &delivered {
                self.node.metrics.audit_lost.fetch_add(batch.len() as u64, Relaxed);
                if !has_failed {
                    let topic = &self.topic;
                    tracing::error!(%error, topic, "the audit log can't be written to its topic; lines are missing");
                }
            }
            has_failed = delivered.is_err();
        }
    }

    /// Writes lines, and tries again while the topic can't take them.
    async fn deliver(&self, lines: &[String]) -> Result<(), KafkaError> {
        let (deadline, mut pause) = (Instant::now() + DELIVERY_MAX, FIRST_PAUSE);
        loop {
            match self.write(lines).await {
                Err(error) if error.code.is_retriable() && Instant::now() < deadline => {
                    sleep(pause).await;
                    pause = PAUSE_MAX.min(pause * 2);
                }
                written => return written,
            }
        }
    }

    async fn write(&self, lines: &[String]) -> Result<(), KafkaError> {
        let view = self.node.partitions.published.load_full();
        let Some(topic) = view.image().topic(&self.topic) else { return Err(self.create_topic().await) };
        let here = view.topic(&self.topic).and_then(|topic| topic.open_partitions().find(|one| one.is_served()));
        match here {
            Some(partition) => self.append(partition, lines).await,
            None => self.send(topic, lines).await,
        }
    }

    /// Creates the topic, and returns the error for this attempt to write to it.
    async fn create_topic(&self) -> KafkaError {
        let failed = topic_creation::create(&self.node, vec![self.node.new_topic(&self.topic)], None).await.pop();
        let reason = failed.map_or_else(|| "the topic was just created".to_owned(), |failed| failed.error.to_string());
        KafkaError::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, reason)
    }

    /// Appends lines to a partition that this node leads. A single node may have no login with which it could connect
    /// to itself.
    async fn append(&self, partition: &Arc<Partition>, lines: &[String]) -> Result<(), KafkaError> {
        let now = Timestamp(self.node.clock.stamp_ms());
        let rules = partition.rules(now);
        let codec = rules.encoding.map_or(Compression::None, |encoding| encoding.compression);
        let batch = encode(lines, codec, now);
        let batch = record::validate(&batch, &rules).map_err(|invalid| invalid_batch(&invalid, &[]))?;
        partition.check_in_sync()?;
        let appended =
            partition.append(&[batch], now, &mut AppendOutcomes::new()).map_err(|error| append_failure(&error))?;
        let reached = timeout(WRITE_MAX, partition.reached(appended)).await;
        reached.map_err(|_| ErrorCode::REQUEST_TIMED_OUT)?.map_err(|error| append_failure(&error))
    }

    /// Sends lines to a broker that leads a partition. Different nodes prefer different partitions.
    async fn send(&self, topic: &Topic, lines: &[String]) -> Result<(), KafkaError> {
        let led: Vec<_> = topic.partitions().filter_map(|(index, one)| one.leader.map(|_| index)).collect();
        let preferred = usize::try_from(self.node.config.node_id.0).unwrap_or(0) % led.len().max(1);
        let index = *led.get(preferred).ok_or(ErrorCode::LEADER_NOT_AVAILABLE)?;
        let batch = encode(lines, Compression::None, Timestamp(self.node.clock.stamp_ms()));
        self.links.produce(topic, index, &batch, WRITE_MAX).await
    }
}

/// Waits for lines, and returns those of the next record batch; none after the last line.
async fn next_batch(lines: &mut mpsc::Receiver<String>) -> Vec<String> {
    let mut batch: Vec<String> = lines.recv().await.into_iter().collect();
    let mut bytes = batch.iter().map(String::len).sum::<usize>();
    while bytes < BATCH_BYTES
        && let Ok(line) = lines.try_recv()
    {
        bytes += line.len();
        batch.push(line);
    }
    batch
}

/// Returns a record batch with a record for each line.
fn encode(lines: &[String], codec: Compression, now: Timestamp) -> Vec<u8> {
    let mut batch = BatchBuilder::new(codec);
    for line in lines {
        batch.append(now, None, Some(line.as_bytes()), &[]);
    }
    batch.build()
}
