//! Tests of the share consumer. Those that need no broker of their own also pass against Apache Kafka.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client::Acknowledgement::{Accept, Reject, Release, Renew};
use client::{
    AnyGroup, Client, ConfigResource, ErrorCode, GroupError, Offset, PartitionIndex, ProducerConfig, ProducerRecord,
    ShareConfig, ShareConsumer, ShareRecord, TopicPartition, TransactionConfig,
};
use harness::{Broker, PATIENCE, unique};
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, timeout};

use super::{block_on, connect, number, topic};
use crate::cluster::{cluster_of, until};

/// A topic, and a share group that begins at its first record.
#[derive(Clone)]
struct Queue {
    client: Client,
    topic: String,
    group: String,
}

impl Queue {
    async fn new(broker: &Broker, partitions: i32, configs: &[(&str, &str)]) -> Queue {
        let client = connect(broker.bootstrap()).await;
        let (topic, group) = (topic(&client, "queue", partitions).await, unique("workers"));
        let configs = [&[("share.auto.offset.reset", "earliest")], configs].concat();
        let changes: Vec<_> = configs.iter().map(|&(key, value)| (key.to_owned(), Some(value.to_owned()))).collect();
        client.admin().alter_configs(&ConfigResource::Group(group.clone()), &changes).await.unwrap();
        Queue { client, topic, group }
    }

    /// Writes records whose values are `numbers` to one partition, in one batch.
    async fn add(&self, partition: i32, numbers: std::ops::Range<u32>) {
        let producer = self.client.producer(ProducerConfig { linger: PATIENCE, ..ProducerConfig::default() });
        let mut deliveries = Vec::new();
        for value in numbers.map(|number| number.to_string()) {
            let record = ProducerRecord::to(&self.topic).partition(PartitionIndex(partition)).value(value.as_bytes());
            deliveries.push(producer.send(record).await.unwrap());
        }
        producer.flush().await.unwrap();
        for delivery in deliveries {
            delivery.await.unwrap();
        }
    }

    /// Returns a new member that acquires at most `max_records` at a time.
    fn member(&self, max_records: u32) -> ShareConsumer {
        self.member_with(ShareConfig { max_records, strict_limit: true, ..ShareConfig::new(&self.group) })
    }

    fn member_with(&self, config: ShareConfig) -> ShareConsumer {
        let mut member = self.client.share_consumer(ShareConfig { max_wait: Duration::from_millis(50), ..config });
        member.subscribe(&[&self.topic]);
        member
    }

    async fn members(&self) -> usize {
        let described = self.client.admin().describe_any_groups(&[&self.group]).await.unwrap().remove(0).1.unwrap();
        assert!(matches!(described, AnyGroup::Share(_)), "{described:?}");
        described.description().members.len()
    }

    async fn has_no_lag(&self) -> bool {
        let lags = self.client.admin().share_group_lag(&self.group).await;
        lags.is_ok_and(|lags| !lags.is_empty() && lags.iter().all(|lag| lag.lag == Some(0)))
    }

    /// Lets `member` fetch until the group has no lag. It must get no further record.
    async fn until_finished(&self, member: &mut ShareConsumer) {
        patiently("the queue has no lag", async {
            while !self.has_no_lag().await {
                assert_eq!(member.poll(Duration::from_millis(10)).await.unwrap(), []);
            }
        })
        .await;
        assert_eq!(member.poll(Duration::from_millis(10)).await.unwrap(), []);
    }

    /// Waits until the group has no member. Another thread pauses, because the members need the runtime to leave.
    async fn until_empty(&self) {
        let (queue, runtime) = (self.clone(), Handle::current());
        let is_empty = move || runtime.block_on(queue.members()) == 0;
        spawn_blocking(|| testkit::wait_until("the members have left", is_empty)).await.unwrap();
    }
}

/// Returns the result of `work`. Panics after [`PATIENCE`], with `what` in the message.
async fn patiently<T>(what: &str, work: impl Future<Output = T>) -> T {
    timeout(PATIENCE, work).await.unwrap_or_else(|_| panic!("waited {PATIENCE:?} in vain: {what}"))
}

async fn next(member: &mut ShareConsumer) -> ShareRecord {
    patiently("a record", member.next()).await.unwrap()
}

/// Returns the value of a record and its delivery count.
fn seen(delivery: &ShareRecord) -> (u32, i16) {
    (number(&delivery.record), delivery.delivery_count)
}

async fn commit(member: &mut ShareConsumer) -> Vec<Option<ErrorCode>> {
    member.commit().await.into_iter().map(|(_, result)| result.err().map(|refusal| refusal.code)).collect()
}

#[test]
fn only_released_records_come_again_until_the_delivery_limit() {
    let broker = Broker::start();
    block_on(async {
        let queue = Queue::new(&broker, 1, &[("share.delivery.count.limit", "3")]).await;
        queue.add(0, 0..3).await;
        let mut member = queue.member_with(ShareConfig::new(&queue.group));
        let records = member.poll(PATIENCE).await.unwrap();
        assert_eq!(records.iter().map(seen).collect::<Vec<_>>(), [(0, 1), (1, 1), (2, 1)]);
        for (record, acknowledgement) in records.iter().zip([Accept, Release, Reject]) {
            assert!(member.acknowledge(record, acknowledgement));
        }
        for count in 2..=3 {
            let again = next(&mut member).await;
            assert_eq!(seen(&again), (1, count));
            member.acknowledge(&again, Release);
        }
        assert_eq!(commit(&mut member).await, [None]);
        queue.until_finished(&mut member).await;
    });
}

#[test]
fn members_share_one_batch_and_closing_or_dropping_releases_what_is_held() {
    let broker = Broker::start();
    block_on(async {
        let queue = Queue::new(&broker, 1, &[]).await;
        queue.add(0, 0..4).await;
        let (mut closed, mut dropped) = (queue.member(2), queue.member(1));
        let held = closed.poll(PATIENCE).await.unwrap();
        assert_eq!(held.iter().map(seen).collect::<Vec<_>>(), [(0, 1), (1, 1)]);
        assert_eq!(seen(&next(&mut dropped).await), (2, 1));
        closed.acknowledge(&held[0], Accept);
        assert!(matches!(closed.close(PATIENCE).await[..], [(_, Ok(()))]));
        assert_eq!(queue.members().await, 1);
        drop(dropped);
        let mut last = queue.member(1);
        let mut rest = BTreeSet::new();
        // Before the locks of 30 s expire.
        let deadline = Instant::now() + held[0].lock_duration;
        while rest.len() < 3 {
            let record = next(&mut last).await;
            last.acknowledge(&record, Accept);
            rest.insert(seen(&record));
        }
        assert_eq!(rest, [(1, 2), (2, 2), (3, 1)].into());
        assert!(Instant::now() + Duration::from_secs(5) < deadline, "the records came back only with their locks");
    });
}

#[test]
fn a_renewed_record_stays_with_its_member_while_another_one_expires() {
    let broker = Broker::start_with(&["--set", "group.share.min.record.lock.duration.ms=1000"]);
    block_on(async {
        let queue = Queue::new(&broker, 1, &[("share.record.lock.duration.ms", "3000")]).await;
        queue.add(0, 0..2).await;
        let (mut slow, mut other) = (queue.member(2), queue.member(2));
        let held = slow.poll(PATIENCE).await.unwrap();
        assert_eq!((held.len(), held[0].lock_duration), (2, Duration::from_secs(3)));
        let mut taken = Vec::new();
        patiently("the other lock expires", async {
            while taken.is_empty() {
                slow.acknowledge(&held[0], Renew);
                assert_eq!(commit(&mut slow).await, [None]);
                taken = other.poll(Duration::from_millis(200)).await.unwrap();
            }
        })
        .await;
        assert_eq!(taken.iter().map(seen).collect::<Vec<_>>(), [(1, 2)]);
        for (record, expected) in held.iter().zip([None, Some(ErrorCode::INVALID_RECORD_STATE)]) {
            slow.acknowledge(record, Accept);
            assert_eq!(commit(&mut slow).await, [expected]);
        }
    });
}

#[test]
fn transaction_markers_leave_no_lag_and_cancelled_calls_lose_no_record() {
    let broker = Broker::start();
    block_on(async {
        let queue = Queue::new(&broker, 1, &[]).await;
        let mut producer =
            queue.client.transactional_producer(&queue.group, TransactionConfig::default()).await.unwrap();
        for value in ["0", "1", "2"] {
            let transaction = producer.begin().await.unwrap();
            transaction.send(ProducerRecord::to(&queue.topic).value(value.as_bytes())).await.unwrap();
            transaction.commit().await.unwrap();
        }
        let (mut member, mut got) = (queue.member(1), Vec::new());
        patiently("calls that never wait get all records", async {
            while got.len() < 3 {
                for record in member.poll(Duration::ZERO).await.unwrap() {
                    member.acknowledge(&record, Accept);
                    got.push(seen(&record));
                }
            }
        })
        .await;
        assert_eq!(got, [(0, 1), (1, 1), (2, 1)]);
        queue.until_finished(&mut member).await;
    });
}

#[test]
fn offsets_change_only_without_members() {
    let broker = Broker::start();
    block_on(async {
        let queue = Queue::new(&broker, 1, &[]).await;
        queue.add(0, 0..3).await;
        let (admin, mut member) = (queue.client.admin(), queue.member(1));
        next(&mut member).await;
        let partition = TopicPartition { topic: queue.topic.clone(), partition: PartitionIndex(0) };
        assert_eq!(member.assignment(), std::slice::from_ref(&partition));
        let offsets = BTreeMap::from([(partition.clone(), Offset(2))]);
        let refused = admin.alter_share_group_offsets(&queue.group, &offsets).await.unwrap_err();
        assert_eq!(refused.code(), Some(ErrorCode::NON_EMPTY_GROUP));
        member.close(PATIENCE).await;
        assert_eq!(admin.alter_share_group_offsets(&queue.group, &offsets).await.unwrap(), [(partition, Ok(()))]);
        let lag = admin.share_group_lag(&queue.group).await.unwrap().remove(0);
        assert_eq!((lag.start, lag.end, lag.lag), (Some(Offset(2)), Some(Offset(3)), Some(1)));
        let deleted = admin.delete_share_group_offsets(&queue.group, &[&queue.topic]).await.unwrap();
        assert_eq!(deleted, [(queue.topic.clone(), Ok(()))]);
        assert_eq!(admin.share_group_lag(&queue.group).await.unwrap(), []);
    });
}

#[test]
fn a_member_whose_caller_is_away_leaves_and_joins_again() {
    let broker = Broker::start();
    block_on(async {
        let queue = Queue::new(&broker, 1, &[]).await;
        let max_poll_interval = Duration::from_millis(1);
        let mut member = queue.member_with(ShareConfig { max_poll_interval, ..ShareConfig::new(&queue.group) });
        for value in 0..2 {
            queue.add(0, value..value + 1).await;
            let record = next(&mut member).await;
            assert_eq!(seen(&record), (value, 1));
            member.acknowledge(&record, Accept);
            if value == 0 {
                queue.until_empty().await;
            }
        }
    });
}

#[test]
fn the_name_of_a_consumer_group_is_refused_permanently() {
    let broker = Broker::start();
    block_on(async {
        let queue = Queue::new(&broker, 1, &[]).await;
        let partition = TopicPartition { topic: queue.topic.clone(), partition: PartitionIndex(0) };
        queue.client.admin().alter_group_offsets(&queue.group, &[(partition, Offset(0).into())].into()).await.unwrap();
        let mut member = queue.member(1);
        for _ in 0..2 {
            let error = member.poll(PATIENCE).await.unwrap_err();
            assert!(matches!(error, GroupError::Group(_)), "{error:?}");
            assert_eq!(error.code(), Some(ErrorCode::GROUP_ID_NOT_FOUND));
        }
    });
}

#[test(long)]
fn a_member_follows_leaders_and_coordinators_through_a_restart_of_each_node() {
    let mut nodes = cluster_of(3);
    until(&nodes[0], &["cluster"], |cluster| cluster["brokers"].as_array().is_some_and(|all| all.len() == 3));
    block_on(async {
        let queue = Queue::new(&nodes[0], 3, &[]).await;
        let (mut member, mut delivered, mut confirmed) = (queue.member(1), BTreeSet::new(), BTreeSet::new());
        for round in 0..3_u32 {
            for partition in 0..3 {
                let first = round * 6 + partition * 2;
                queue.add(partition as i32, first..first + 2).await;
            }
            let mut held = vec![next(&mut member).await];
            let node = &mut nodes[round as usize];
            node.stop();
            node.start_again_there();
            patiently("all records are accepted", async {
                while !held.is_empty() || delivered.len() as u32 != (round + 1) * 6 || !queue.has_no_lag().await {
                    for record in held.drain(..) {
                        assert!(!confirmed.contains(&seen(&record).0), "{record:?} came after its acceptance");
                        member.acknowledge(&record, Accept);
                        // An acknowledgement that gets an error may have been stored or not.
                        delivered.insert(seen(&record).0);
                        if commit(&mut member).await == [None] {
                            confirmed.insert(seen(&record).0);
                        }
                    }
                    held = member.poll(Duration::from_millis(100)).await.unwrap();
                }
            })
            .await;
        }
        member.close(PATIENCE).await;
        assert_eq!(queue.members().await, 0);
    });
}
