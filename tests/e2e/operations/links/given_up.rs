//! Sources that give up lost records before a link and a backup have copied them, and get their files back later.

use std::fs;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;

use harness::Broker;
use harness::batch::Record;

use super::gaps::{assert_promotes_only_with_consent, fall_behind};
use super::{CREATE, PROMOTE, Profiles, assert_refused, bounds, catch_up, on, records, status, until_shown, write};
use crate::cluster::ended;
use crate::transactions::writer::Writer;

const QUICK_REPAIRS: [&str; 6] = [
    "--set",
    "ottla.scrub.interval.ms=300",
    "--set",
    "log.initial.task.delay.ms=0",
    "--set",
    "log.cleaner.backoff.ms=50",
];

/// The paths and contents of files.
type Files = Vec<(PathBuf, Vec<u8>)>;

fn pair() -> (Broker, Broker, Profiles) {
    let profiles = Profiles::new();
    let (source, target) = (profiles.broker(&QUICK_REPAIRS), profiles.broker(&[]));
    profiles.add("old", source.bootstrap());
    (source, target, profiles)
}

/// Returns those `files` that belong to the segments at `bases`.
fn of_segments(files: &Files, bases: &[i64]) -> Files {
    let is_chosen = |path: &PathBuf| bases.iter().any(|base| path.file_stem().unwrap() == &*format!("{base:020}"));
    files.iter().filter(|(path, _)| is_chosen(path)).cloned().collect()
}

/// Removes the segments of the topic `holed` that begin at `bases`, and lets the source give their records up. Returns
/// all files of the log as they were.
fn give_up(source: &mut Broker, bases: &[i64]) -> Files {
    let dir = source.partition_dir("holed", 0);
    source.stop();
    // Without the inventory, the result of a transaction is lost with its marker.
    fs::remove_file(dir.join("sealed-segments")).unwrap();
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let files = paths.map(|path| (path.clone(), fs::read(path).unwrap())).collect();
    of_segments(&files, bases).iter().for_each(|(path, _)| fs::remove_file(path).unwrap());
    source.start_again_there();
    on(source, "topic alter holed --set ottla.unclean.repair.enable=true");
    files
}

/// Restarts `source`, and puts `files` back meanwhile.
fn restart_with(source: &mut Broker, files: Files) {
    source.stop();
    files.into_iter().for_each(|(path, bytes)| fs::write(path, bytes).unwrap());
    source.start_again_there();
}

/// Runs a backup, which must lack nothing. Returns whether it has begun a new copy for records that are back.
fn begins_anew(source: &Broker, backup: &str) -> bool {
    let (code, said) = ended(source, &backup.split(' ').collect::<Vec<_>>());
    assert!(code == Some(0) && !said.contains("lacks records"), "{said}");
    said.contains("given-up records again")
}

/// Checks that the link and the backup notice when the first two segments are those of `files` again. The source has
/// given up the second one.
fn assert_notice_return(source: &mut Broker, target: &mut Broker, backup: &str, files: &Files) {
    catch_up(target);
    assert!(!begins_anew(source, backup));
    // The repair has given this file's offsets to the first segment.
    restart_with(source, of_segments(files, &[1]));
    catch_up(target);
    assert_eq!(records(target, "holed"), records(source, "holed"));
    assert!(!begins_anew(source, backup));
    assert!(records(target, "holed").len() < 3);

    target.kill();
    restart_with(source, of_segments(files, &[0, 1]));
    target.start_again_there();
    assert_refused(target, PROMOTE, "has records there again");
    on(target, "link resync old holed");
    on(target, PROMOTE);
    assert_eq!([(); 2].map(|()| begins_anew(source, backup)), [true, false]);
    on(target, &format!("{} --to restored", backup.replacen("backup", "restore", 1)));
    assert_eq!(["holed", "restored"].map(|topic| records(target, topic).len()), [3, 3]);
}

#[test(slow)]
fn copies_notice_given_up_records_that_come_back() {
    let (mut source, mut target, profiles) = pair();
    let backup = fall_behind(&source, &target, &profiles);
    let files = give_up(&mut source, &[1]);
    on(&target, "link resume old");
    assert_notice_return(&mut source, &mut target, &backup, &files);
}

#[test]
fn a_backup_names_the_return_of_its_given_up_last_batch() {
    let (mut source, profiles) = (Broker::own(&QUICK_REPAIRS), Profiles::new());
    on(&source, "topic create holed");
    ["first", "last"].iter().for_each(|value| write(&source, "holed", value));
    let path = source.partition_dir("holed", 0).join(format!("{:020}.log", 0));
    let original = fs::read(&path).unwrap();
    fs::File::options().write(true).open(&path).unwrap().write_all_at(b"?", original.len() as u64 - 2).unwrap();
    on(&source, "topic alter holed --set ottla.unclean.repair.enable=true");
    testkit::wait_until("the record is given up", || source.stderr().contains("were given up"));
    let backup = format!("backup {} --topic holed", profiles.path("holed").display());
    assert!(!begins_anew(&source, &backup));
    restart_with(&mut source, vec![(path, original)]);
    assert!(begins_anew(&source, &backup));
}

#[test]
fn a_link_notices_records_that_come_back_without_a_break() {
    // Only the promotion can notice them with the long interval.
    for interval in ["200ms", "5m"] {
        let (mut source, target, _profiles) = pair();
        on(&source, "topic create holed -c segment.ms=1");
        (0..3).for_each(|_| write(&source, "holed", &"x".repeat(200)));
        let files = give_up(&mut source, &[1]);
        on(&target, &format!("link create old --topics holed --checkpoint-interval {interval}"));
        until_shown(&target, "holed");
        testkit::wait_until("the mirror has passed the gap", || bounds(&target, "holed", 0)[1] == 3);
        let path = |base: i64| source.partition_dir("holed", 0).join(format!("{base:020}.log"));
        let original = |base| &files.iter().find(|(name, _)| *name == path(base)).unwrap().1[..];
        let file = fs::File::options().write(true).open(path(0)).unwrap();
        file.write_all_at(&[original(0), original(1)].concat(), 0).unwrap();
        testkit::wait_until("the file is accepted", || source.stderr().matches("segment was repaired").count() > 1);
        if interval == "200ms" {
            until_shown(&target, "has records there again");
        }
        assert_refused(&target, PROMOTE, "has records there again");
    }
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
fn copies_reach_an_open_transaction_that_begins_among_given_up_offsets() {
    let (mut source, target, profiles) = pair();
    write_around_marker(&source, || {
        _ = Writer::start(&source, "open", 600_000).write("holed", 0, &[Record::of("open")])
    });
    give_up(&mut source, &[1]);
    on(&target, CREATE);
    until_shown(&target, "holed");
    testkit::wait_until("the mirror has the marker", || bounds(&target, "holed", 0)[1] == 2);
    let backup = format!("backup {} --topic holed", profiles.path("holed").display());
    (0..2).for_each(|_| drop(on(&source, &backup)));
}

#[test(slow)]
fn copies_notice_a_commit_that_comes_back() {
    let (mut source, mut target, profiles) = pair();
    write_around_marker(&source, || ());
    let files = give_up(&mut source, &[1]);
    on(&target, CREATE);
    let backup = format!("backup {} --topic holed", profiles.path("holed").display());
    assert_notice_return(&mut source, &mut target, &backup, &files);
}

#[test]
fn given_up_records_that_stay_away_or_expire_hold_nothing_up() {
    let (mut source, target, profiles) = pair();
    fall_behind(&source, &target, &profiles);
    (0..2).for_each(|_| write(&source, "holed", &"x".repeat(600_000)));
    let files = give_up(&mut source, &[1, 3]);
    on(&target, "link resume old");
    catch_up(&target);
    assert!(!status(&target).to_string().contains("has lost"));
    on(&source, "topic delete-records holed -p 0 --before 2");
    restart_with(&mut source, of_segments(&files, &[0, 1]));
    write(&source, "holed", "new");
    on(&target, PROMOTE);
    assert_eq!(records(&target, "holed"), records(&source, "holed"));
}

#[test(slow)]
fn more_given_up_ranges_than_a_link_checks_need_consent() {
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
fn a_source_that_gets_only_some_files_back_reports_the_rest_as_missing() {
    let (mut source, target, profiles) = pair();
    fall_behind(&source, &target, &profiles);
    (0..2).for_each(|_| write(&source, "holed", &"x".repeat(600_000)));
    let files = give_up(&mut source, &[1, 2]);
    on(&target, "link resume old");
    catch_up(&target);
    on(&source, "topic alter holed --unset ottla.unclean.repair.enable");
    restart_with(&mut source, of_segments(&files, &[0, 1]));
    until_shown(&target, "has records there again");
    on(&target, "link resync old holed");
    until_shown(&target, "offset 2 can't be read");
}

#[test]
fn a_compacted_source_keeps_its_records_and_the_note_of_a_loss() {
    let mut source = Broker::own(&QUICK_REPAIRS);
    on(&source, "topic create holed -c segment.ms=1 -c delete.retention.ms=0 -c min.cleanable.dirty.ratio=0");
    ["a:", "lost:", "b:", "a:"].iter().for_each(|key| write(&source, "holed -K", &format!("{key}value")));
    let files = give_up(&mut source, &[1]);
    testkit::wait_until("the records are given up", || source.stderr().contains("were given up"));
    on(&source, "topic alter holed --set cleanup.policy=compact");
    // Two compactions, of which the second one would remove another marker.
    for round in ["first", "second"] {
        testkit::wait_until("the source has compacted", || {
            write(&source, "holed -K", &format!("a:{round}"));
            records(&source, "holed").iter().all(|record| record["key"] != "a" || record["value"] == round)
        });
    }
    restart_with(&mut source, of_segments(&files, &[1]));
    let keys = Vec::from_iter(records(&source, "holed").into_iter().map(|record| record["key"].clone()));
    assert!(keys.contains(&"b".into()) && !keys.contains(&"lost".into()), "{keys:?}");
    let first = fs::read(source.partition_dir("holed", 0).join(format!("{:020}.log", 0))).unwrap();
    assert!(first.windows(14).any(|bytes| bytes == b"ottla.given.up"));
}
