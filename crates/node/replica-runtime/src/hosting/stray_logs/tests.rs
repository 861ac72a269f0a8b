use std::path::Path;
use std::sync::Arc;

use host::{Disk, SimDisk};
use metadata::LogEnd;
use metadata::records::{PartitionRecord, RegisterBrokerRecord, TopicRecord};
use record::{BrokerId, PartitionIndex};
use storage::{Log, LogConfig};

use super::*;

const ORDERS: Uuid = Uuid([7; 16]);
const OTHER: Uuid = Uuid([8; 16]);
const THIS: BrokerId = BrokerId(1);
const INCARNATION: Uuid = Uuid([1; 16]);

/// Returns cluster metadata with the topic `orders`. This node has its partitions 0 and 1, and broker 2 has
/// partition 2.
fn image() -> Image {
    let partition = |index, broker| {
        let (replicas, isr, leader) = (vec![BrokerId(broker)], vec![BrokerId(broker)], BrokerId(1));
        let (topic_id, partition_id) = (ORDERS, PartitionIndex(index));
        PartitionRecord { topic_id, partition_id, replicas, isr, leader, ..Default::default() }.into()
    };
    let topic = TopicRecord { name: "orders".into(), topic_id: ORDERS }.into();
    let records = [registration(), topic, partition(0, 1), partition(1, 1), partition(2, 2)];
    Image::restore(Uuid::ZERO, LogEnd::START, &records).unwrap()
}

fn registration() -> metadata::Record {
    RegisterBrokerRecord { broker_id: THIS, incarnation_id: INCARNATION, ..Default::default() }.into()
}

fn known(image: &Image, deleted: impl IntoIterator<Item = Uuid>) -> KnownTopics<'_> {
    KnownTopics::new(image, THIS, INCARNATION, deleted).expect("the image has the registration")
}

fn dirs() -> LogDirs {
    let disk = Disk::sim(SimDisk::new());
    let dir = |path: &str| {
        disk.create_dir_all(Path::new(path)).unwrap();
        Arc::new(LogDir::new(disk.clone(), path.into()))
    };
    LogDirs::new(vec![dir("/a"), dir("/b")], Some(0), false)
}

/// Creates the log `name` in the log directory with this index, and renames it as `kind` says: as a deleted log, an
/// unfinished copy or a stray.
fn leftover(
    dirs: &LogDirs,
    index: usize,
    name: &str,
    topic: Uuid,
    kind: LeftoverPartitionDirKind,
) -> (usize, LeftoverPartitionDir) {
    let dir = &dirs.all()[index];
    Log::create(dir, name, topic, LogConfig::default()).unwrap().close().unwrap();
    (index, dir.set_all_aside(&[name], kind).unwrap().remove(0))
}

#[test]
fn only_a_recorded_deletion_or_move_deletes() {
    let image = image();
    let known = known(&image, [OTHER]);
    let table = [
        ("orders-1", ORDERS, LogMetadataMatch::Partition),
        ("orders-2", ORDERS, LogMetadataMatch::OtherBrokers),
        ("orders-3", ORDERS, LogMetadataMatch::Unknown),
        ("renamed-0", ORDERS, LogMetadataMatch::Unknown),
        ("other-0", OTHER, LogMetadataMatch::DeletedTopic),
        ("other-0", Uuid([9; 16]), LogMetadataMatch::Unknown),
        ("orders-0", Uuid([9; 16]), LogMetadataMatch::Unknown),
    ];
    for (name, id, owner) in table {
        assert_eq!(known.owner(name, id), owner, "{name} of {id}");
    }
}

#[test]
fn a_stray_is_kept_until_its_topic_exists_again_or_was_deleted() {
    let (dirs, image) = (dirs(), image());
    let nothing = Image::restore(Uuid::ZERO, LogEnd::START, &[registration()]).unwrap();
    let stray = || leftover(&dirs, 1, "orders-0", ORDERS, LeftoverPartitionDirKind::Stray);
    let first = stray();
    let (removed, strays) = handle_leftovers(&dirs, &known(&nothing, []), &HashSet::new(), vec![first.clone()]);
    let strays = Vec::from_iter(strays.iter().map(|stray| (&*stray.topic, stray.topic_id, stray.index)));
    assert_eq!((removed, strays), (vec![], vec![("orders", ORDERS, PartitionIndex(0))]));
    assert_eq!(handle_leftovers(&dirs, &known(&image, []), &HashSet::new(), vec![first]), (vec![], vec![]));
    assert!(dirs.all()[1].has("orders-0").unwrap());
    assert_eq!(dirs.all()[1].topic_id("orders-0").unwrap(), None, "without a topic id, the whole log is verified");
    let (removed, strays) = handle_leftovers(&dirs, &known(&nothing, [ORDERS]), &HashSet::new(), vec![stray()]);
    assert_eq!((removed.len(), strays.len()), (1, 0));
    assert!(removed[0].0.to_string_lossy().ends_with("-delete") && removed[0].1 == Reason::TopicDeleted);
}

#[test]
fn the_only_log_of_a_partition_is_restored_whatever_its_kind() {
    for kind in [LeftoverPartitionDirKind::Stray, LeftoverPartitionDirKind::Deleted, LeftoverPartitionDirKind::Future] {
        let (dirs, image) = (dirs(), image());
        let known = known(&image, []);
        let only = leftover(&dirs, 1, "orders-1", ORDERS, kind);
        assert_eq!(handle_leftovers(&dirs, &known, &HashSet::new(), vec![only]), (vec![], vec![]));
        assert!(dirs.all()[1].has("orders-1").unwrap(), "{kind:?}");
        // The partition has a log now, so another leftover is the older one.
        let (removed, strays) =
            handle_leftovers(&dirs, &known, &HashSet::new(), vec![leftover(&dirs, 0, "orders-1", ORDERS, kind)]);
        assert_eq!(
            (removed.len(), strays.len()),
            if kind == LeftoverPartitionDirKind::Stray { (0, 1) } else { (1, 0) }
        );
    }
}

#[test]
fn while_a_directory_is_missing_no_log_is_restored() {
    let (all, image) = (dirs(), image());
    let leftover = leftover(&all, 1, "orders-1", ORDERS, LeftoverPartitionDirKind::Future);
    let incomplete = LogDirs::new(all.all().to_vec(), Some(0), true);
    assert_eq!(
        handle_leftovers(&incomplete, &known(&image, []), &HashSet::new(), vec![leftover.clone()]),
        (vec![], vec![])
    );
    assert_eq!(incomplete.all()[1].root().contents().unwrap().leftovers, [leftover.1]);
}

#[test]
fn a_leftover_of_a_partition_on_other_brokers_is_removed_unless_it_is_a_stray() {
    for (kind, expected) in [
        (LeftoverPartitionDirKind::Stray, (0, 1)),
        (LeftoverPartitionDirKind::Deleted, (1, 0)),
        (LeftoverPartitionDirKind::Future, (1, 0)),
    ] {
        let (dirs, image) = (dirs(), image());
        let moved = leftover(&dirs, 1, "orders-2", ORDERS, kind);
        let (removed, strays) = handle_leftovers(&dirs, &known(&image, []), &HashSet::new(), vec![moved]);
        assert_eq!((removed.len(), strays.len()), expected, "{kind:?}");
    }
}

/// Tests that a node that is behind compares nothing: a topic that its metadata lacks may be new, with live data in its
/// log.
#[test]
fn metadata_is_compared_with_logs_only_if_it_has_the_registration_of_this_process() {
    let (image, earlier_process) = (image(), Uuid([2; 16]));
    assert!(KnownTopics::new(&image, THIS, INCARNATION, []).is_some());
    assert!(KnownTopics::new(&image, THIS, earlier_process, []).is_none());
    assert!(KnownTopics::new(&image, BrokerId(2), INCARNATION, []).is_none());
    assert!(KnownTopics::new(&Image::default(), THIS, INCARNATION, []).is_none());
}
