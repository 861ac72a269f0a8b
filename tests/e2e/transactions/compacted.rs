//! Tests of transactions in a compacted topic with three replicas, each of which compacts its own log.

use harness::batch::Record;
use harness::connection::Connection;

use super::partition_view::PartitionView;
use super::writer::{Writer, coordinator_of};
use crate::replication::{Nodes, are_preferred};

/// The smallest segments that Kafka allows. The log cleaner waits until the test removes the lag.
const CONFIGS: [&str; 4] = [
    "cleanup.policy=compact",
    "segment.bytes=1048576",
    "min.cleanable.dirty.ratio=0.01",
    "min.compaction.lag.ms=86400000",
];
/// The keys that every round of a writer has.
const KEYS: usize = 10;
/// The number of rounds that fill more than one segment. Records of earlier rounds are in segments that are full.
const FILLING: usize = 6;

/// The views of a partition that consumers of committed records and of all records have.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Views {
    committed: PartitionView,
    all: PartitionView,
}

/// A compacted topic on three nodes, and what its records were before any compaction.
struct CompactedTopic {
    nodes: Nodes,
    topic: String,
}

impl CompactedTopic {
    fn create() -> CompactedTopic {
        let nodes = Nodes::start_with(3, &["--set", "log.cleaner.backoff.ms=20"]);
        let configs = CONFIGS.iter().flat_map(|config| ["--config", config]);
        let options: Vec<&str> = ["--partitions", "1"].into_iter().chain(configs).collect();
        let topic = nodes.create("rows", &options);
        CompactedTopic { nodes, topic }
    }

    /// Connects to the coordinator of a transactional id and to the leader of the topic.
    fn connections(&self, id: &str) -> (Connection, Connection) {
        let coordinator = coordinator_of(&mut self.nodes.connection(), id);
        let leader = self.nodes.partitions(&self.topic)[0].leader;
        (Connection::open(self.nodes.node(coordinator)), Connection::open(self.nodes.node(leader)))
    }

    fn writer(&self, id: &str) -> Writer {
        let (coordinator, leader) = self.connections(id);
        Writer::with(coordinator, leader, id, 900_000)
    }

    /// Waits until all three replicas show the same to consumers, and `is_reached` accepts that.
    #[track_caller]
    fn until(&self, what: &str, is_reached: impl Fn(&Views) -> bool) -> Views {
        testkit::wait_for_ok(|| {
            let views = [1, 2, 3].map(|id| self.views(id));
            if views.iter().all(|view| *view == views[0] && is_reached(view)) {
                return Ok(views[0].clone());
            }
            let sizes = views
                .map(|Views { committed, all }| (committed.records.len(), committed.end, all.records.len(), all.end));
            Err(format!("{what}: records and ends of the replicas are {sizes:?}"))
        })
    }

    fn views(&self, node: i32) -> Views {
        let mut connection = Connection::open(self.nodes.node(node));
        let [all, committed] =
            [false, true].map(|is_committed| PartitionView::of(&mut connection, &self.topic, is_committed));
        Views { committed, all }
    }
}

/// Returns a record of each key in `keys`. Its value begins with `name` and is 10 KB long.
fn round(keys: std::ops::Range<usize>, name: &str) -> Vec<Record> {
    let value = format!("{name} {}", "x".repeat(10_000));
    let record = |key: usize| Record { key: Some(key.to_string().into()), ..Record::of(value.as_str()) };
    keys.map(record).collect()
}

fn has(view: &PartitionView, name: &str) -> bool {
    view.records.values().any(|record| record.value.as_deref().is_some_and(|value| value.starts_with(name.as_bytes())))
}

/// Asserts that a compaction has changed nothing that a consumer of the topic as a table would notice, and has moved no
/// record.
#[track_caller]
fn assert_same_table(before: &PartitionView, after: &PartitionView) {
    assert_eq!(after.end, before.end);
    assert!(after.table() == before.table(), "the last values of the keys differ");
    for (offset, record) in &after.records {
        assert!(before.records.get(offset) == Some(record), "the record at {offset} is new");
    }
}

/// Committed, aborted and open transactions are read before and after the compaction, from each replica, and after all
/// nodes were killed.
#[test(long)]
fn a_compaction_changes_no_table_that_consumers_build_from_transactions() {
    let mut rows = CompactedTopic::create();
    let (mut kept, mut dropped, mut open) = (rows.writer("kept"), rows.writer("dropped"), rows.writer("open"));
    let topic = rows.topic.clone();
    for number in 0..3 * FILLING {
        kept.write(&topic, 0, &round(0..KEYS, &format!("kept {number}.")));
        dropped.write(&topic, 0, &round(0..KEYS, &format!("dropped {number}.")));
        // Each marker ends its transaction while the other one continues, or behind the other marker.
        if number % 2 == 0 {
            kept.commit()
        } else {
            dropped.abort()
        }
        if number % 2 == 0 { dropped.abort() } else { kept.commit() }
    }
    kept.write(&topic, 0, &[Record { key: Some("0".into()), ..Record::default() }]);
    kept.commit();
    open.write(&topic, 0, &round(5..KEYS, "open"));
    for number in 0..FILLING {
        kept.write(&topic, 0, &round(0..5, &format!("late {number}.")));
        kept.commit();
    }
    let before =
        rows.until("all replicas have all records", |views| has(&views.all, &format!("late {}.", FILLING - 1)));
    assert!(has(&before.committed, "kept 0.") && !has(&before.committed, "dropped"));
    assert!(has(&before.all, "dropped 0.") && has(&before.all, "open"));
    assert!(!has(&before.committed, "late"), "the open transaction must hold back later ones");

    rows.nodes.ottla(&["topic", "alter", &topic, "--set", "min.compaction.lag.ms=0"], "");
    let is_compacted = |views: &Views| (0..FILLING).all(|number| !has(&views.all, &format!("kept {number}.")));
    let after = rows.until("all replicas are compacted", is_compacted);
    assert!((0..FILLING).all(|number| !has(&after.all, &format!("dropped {number}."))));
    assert_same_table(&before.committed, &after.committed);
    assert_same_table(&before.all, &after.all);

    rows.nodes.crash();
    rows.nodes.until_in_sync(&topic);
    rows.until("the restarted replicas show the same", |views| *views == after);

    // Seconds after a restart, leaderships return to the preferred replicas. The writers' connections can't follow
    // them.
    for topic in [&topic, "__transaction_state"] {
        rows.nodes.until(topic, "the preferred replicas lead", are_preferred);
    }
    // The open transaction is committed, and later records fill segments, so that it is compacted too.
    for (writer, id) in [(&mut kept, "kept"), (&mut open, "open")] {
        let (coordinator, leader) = rows.connections(id);
        writer.reconnect(coordinator, leader);
    }
    open.commit();
    for number in 0..3 * FILLING {
        kept.write(&topic, 0, &round(0..5, &format!("last {number}.")));
        kept.commit();
    }
    let end = rows.until("all replicas are compacted again", |views| {
        has(&views.committed, &format!("last {}.", 3 * FILLING - 1))
            && !has(&views.all, "late")
            && !has(&views.all, "dropped")
    });
    let table = end.committed.table();
    let begins = |key: usize, name: &str| table[key.to_string().as_bytes()].unwrap().starts_with(name.as_bytes());
    assert!((0..5).all(|key| begins(key, &format!("last {}.", 3 * FILLING - 1))));
    assert!((5..KEYS).all(|key| begins(key, "open")));
    assert_eq!(end.committed, end.all);
}
