//! Sources that give up lost records before a link and a backup have copied them.

use std::fs;

use harness::Broker;
use harness::batch::Record;

use super::gaps::{assert_promotes_only_with_consent, fall_behind};
use super::{CREATE, PROMOTE, Profiles, catch_up, on, records, salvage, status, until_shown, write};
use crate::transactions::writer::Writer;

const QUICK_REPAIRS: [&str; 6] = [
    "--set",
    "ottla.scrub.interval.ms=300",
    "--set",
    "log.initial.task.delay.ms=0",
    "--set",
    "log.cleaner.backoff.ms=50",
];

fn pair() -> (Broker, Broker, Profiles) {
    let profiles = Profiles::new();
    let (source, target) = (profiles.broker(&QUICK_REPAIRS), profiles.broker(&[]));
    profiles.add("old", source.bootstrap());
    (source, target, profiles)
}

/// Removes the batches of the topic `holed` in the segments that begin at `bases`, and has the source give them up.
fn give_up(source: &mut Broker, bases: &[i64]) {
    let dir = source.partition_dir("holed", 0);
    source.stop();
    bases.iter().for_each(|base| fs::remove_file(dir.join(format!("{base:020}.log"))).unwrap());
    source.start_again_there();
    assert_eq!(salvage(source, "holed").len(), bases.len());
}

/// Writes a transaction and two records, each into a segment of its own. The second segment has the commit marker,
/// and what `between` writes.
fn write_around_marker(source: &Broker, between: impl FnOnce()) {
    on(source, "topic create holed -c segment.bytes=1048576");
    let (mut writer, full) = (Writer::start(source, "writer", 600_000), "x".repeat(1_048_450));
    writer.write("holed", 0, &[Record::of(full.clone())]);
    writer.commit();
    testkit::wait_until("the marker is written", || records(source, "holed").len() == 1);
    between();
    (0..2).for_each(|_| write(source, "holed", &full));
}

#[test(slow)]
fn copies_pass_an_open_transaction_that_begins_among_given_up_offsets() {
    let (mut source, target, profiles) = pair();
    write_around_marker(&source, || {
        _ = Writer::start(&source, "open", 600_000).write("holed", 0, &[Record::of("open")])
    });
    give_up(&mut source, &[1]);
    on(&target, CREATE);
    until_shown(&target, "holed");
    // The open transaction has no record left, and so holds nothing back.
    assert_eq!(records(&source, "holed").len(), 3);
    catch_up(&target);
    assert_eq!(records(&target, "holed"), records(&source, "holed"));
    let backup = format!("backup {} --topic holed", profiles.path("holed").display());
    (0..2).for_each(|_| drop(on(&source, &backup)));
}

#[test]
fn given_up_records_hold_up_no_link_and_no_backup() {
    let (mut source, target, profiles) = pair();
    let backup = fall_behind(&source, &target, &profiles);
    (0..2).for_each(|_| write(&source, "holed", &"x".repeat(600_000)));
    give_up(&mut source, &[1, 3]);
    on(&target, "link resume old");
    catch_up(&target);
    assert!(!status(&target).to_string().contains("has lost"));
    on(&source, &backup);
    write(&source, "holed", "new");
    on(&target, PROMOTE);
    assert_eq!(records(&target, "holed"), records(&source, "holed"));
}

#[test(slow)]
fn more_given_up_ranges_than_a_link_notes_need_consent() {
    let (mut source, target, _profiles) = pair();
    on(&source, "topic create holed -c segment.ms=1");
    (0..35).for_each(|_| write(&source, "holed", "record"));
    give_up(&mut source, &Vec::from_iter((1..35).step_by(2)));
    on(&target, CREATE);
    until_shown(&target, "holed-0 at offsets 33 to 33");
    assert_promotes_only_with_consent(&target, "holed-0 at offsets 33 to 33");
    assert_eq!(records(&target, "holed").len(), 18);
}

#[test]
fn a_compacted_source_keeps_its_records_and_the_note_of_a_loss() {
    let mut source = Broker::own(&QUICK_REPAIRS);
    on(&source, "topic create holed -c segment.ms=1 -c delete.retention.ms=0 -c min.cleanable.dirty.ratio=0");
    ["a:", "lost:", "b:", "a:"].iter().for_each(|key| write(&source, "holed -K", &format!("{key}value")));
    give_up(&mut source, &[1]);
    on(&source, "topic alter holed --set cleanup.policy=compact");
    // Two compactions, of which the second one would remove another marker.
    for round in ["first", "second"] {
        testkit::wait_until("the source has compacted", || {
            write(&source, "holed -K", &format!("a:{round}"));
            records(&source, "holed").iter().all(|record| record["key"] != "a" || record["value"] == round)
        });
    }
    let keys = Vec::from_iter(records(&source, "holed").into_iter().map(|record| record["key"].clone()));
    assert!(keys.contains(&"b".into()) && !keys.contains(&"lost".into()), "{keys:?}");
    let first = fs::read(source.partition_dir("holed", 0).join(format!("{:020}.log", 0))).unwrap();
    assert!(first.windows(14).any(|bytes| bytes == b"ottla.given.up"));
}
