//! A worker of the campaign that uses Ottla's library, and stays one member through all kills.
//!
//! The library tells neither leader epochs nor the times of its requests. So the ledger has only the records that the
//! worker got and what it decided, which is enough to find lost and aborted ones.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use client::{Acknowledgement, ShareConfig, ShareRecord};
use verdict::acknowledge_types::{ACCEPT, REJECT};
use verdict::{Event, Kind, Phase, flags};

use super::queue::GROUP;
use super::worker::{Worker, decide};
use crate::client_library::{block_on, connect};
use crate::replication::ledgers::entry;

/// The time for which the worker waits for records before it looks whether the load is over.
const POLL: Duration = Duration::from_millis(100);

/// Works until `is_stopped`.
pub fn run(mut worker: Worker<'_>, is_stopped: &AtomicBool) {
    block_on(async {
        let mut consumer = connect(&worker.queue.addresses.join(",")).await.share_consumer(ShareConfig::new(GROUP));
        consumer.subscribe(&worker.queue.topics());
        while !is_stopped.load(Relaxed) {
            for record in consumer.poll(POLL).await.expect("the library gets over each kill by itself") {
                consumer.acknowledge(&record, note(&mut worker, &record));
            }
            let confirmed = consumer.commit().await.into_iter().filter(|(_, result)| result.is_ok()).count();
            worker.progress.commits_of_library.fetch_add(confirmed as u64, Relaxed);
        }
    });
}

/// Notes a delivery and the worker's decision, and returns the decision.
fn note(worker: &mut Worker<'_>, ShareRecord { record, delivery_count, .. }: &ShareRecord) -> Acknowledgement {
    let mut partitions = worker.queue.partitions.iter();
    let number = partitions.position(|one| (one.topic.as_str(), one.index) == (&*record.topic, record.partition.0));
    let entry = entry(record.offset.0, record.value.as_deref().unwrap_or_default());
    let kind = decide(&entry, &mut worker.random).unwrap_or(ACCEPT);
    let event = worker.recorder.event(Kind::Acquire, Phase::Ok, number.expect("a subscribed partition") as u32, 0);
    let event = Event { sequence: (*delivery_count).into(), aux: 0, count: 1, flags: flags::READ_COMMITTED, ..event };
    worker.recorder.write(event, &[entry]);
    worker.recorder.write(Event { kind: Kind::Acknowledge, phase: Phase::Invoke, aux: kind.into(), ..event }, &[entry]);
    match kind {
        ACCEPT => Acknowledgement::Accept,
        REJECT => Acknowledgement::Reject,
        _ => Acknowledgement::Release,
    }
}
