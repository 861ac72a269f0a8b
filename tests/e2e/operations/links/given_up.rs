//! Sources that give up lost records before a link and a backup have copied them, and get their files back later.

use std::fs;
use std::path::PathBuf;

use harness::Broker;
use harness::batch::Record;

use super::gaps::{assert_promotes_only_with_consent, fall_behind};
use super::{CREATE, PROMOTE, Profiles, assert_refused, catch_up, on, records, status, until_shown, write};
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

/// The paths and contents of removed files.
type Removed = Vec<(PathBuf, Vec<u8>)>;

fn pair() -> (Broker, Broker, Profiles) {
    let profiles = Profiles::new();
    let (source, target) = (profiles.broker(&QUICK_REPAIRS), profiles.broker(&[]));
    profiles.add("old", source.bootstrap());
    (source, target, profiles)
}

/// Removes the segments of the topic `holed` that begin at `bases`, and lets the source give their records up.
fn give_up(source: &mut Broker, bases: impl IntoIterator<Item = i64>) -> Removed {
    let dir = source.partition_dir("holed", 0);
    source.stop();
    let stems = Vec::from_iter(bases.into_iter().map(|base| format!("{base:020}")));
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let chosen = paths.filter(|path| stems.iter().any(|stem| path.file_stem().unwrap() == &**stem));
    let removed: Removed = chosen.map(|path| (path.clone(), fs::read(path).unwrap())).collect();
    removed.iter().for_each(|(path, _)| fs::remove_file(path).unwrap());
    source.start_again_there();
    on(source, "topic alter holed --set ottla.unclean.repair.enable=true");
    removed
}

/// Restarts `source`, and puts `files` back meanwhile.
fn restart_with(source: &mut Broker, files: Removed) {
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

/// Checks that the link and the backup notice the `removed` files, and then get this `count` of records.
fn assert_notice_return(source: &mut Broker, target: &mut Broker, backup: &str, removed: Removed, count: usize) {
    catch_up(target);
    assert!(!begins_anew(source, backup));
    restart_with(source, Vec::new());
    catch_up(target);
    assert!(!begins_anew(source, backup));
    assert!(records(target, "holed").len() < count);

    target.kill();
    restart_with(source, removed);
    target.start_again_there();
    assert_refused(target, PROMOTE, "has records there again");
    on(target, "link resync old holed");
    on(target, PROMOTE);
    assert_eq!([(); 2].map(|()| begins_anew(source, backup)), [true, false]);
    on(target, &format!("{} --to restored", backup.replacen("backup", "restore", 1)));
    assert_eq!(["holed", "restored"].map(|topic| records(target, topic).len()), [count; 2]);
}

#[test]
fn copies_notice_given_up_records_that_come_back() {
    let (mut source, mut target, profiles) = pair();
    let backup = fall_behind(&source, &target, &profiles);
    let removed = give_up(&mut source, [1]);
    on(&target, "link resume old");
    assert_notice_return(&mut source, &mut target, &backup, removed, 3);
}

#[test]
fn copies_notice_a_commit_that_comes_back() {
    let (mut source, mut target, profiles) = pair();
    on(&source, "topic create holed -c segment.bytes=1048576");
    let mut writer = Writer::start(&source, "writer", 600_000);
    // The marker fits neither beside the record before it, nor beside the one after it.
    let full = "x".repeat(1_048_450);
    writer.write("holed", 0, &[Record::of(full.clone())]);
    writer.commit();
    testkit::wait_until("the marker is written", || records(&source, "holed").len() == 1);
    (0..2).for_each(|_| write(&source, "holed", &full));
    let removed = give_up(&mut source, [1]);
    on(&target, CREATE);
    let backup = format!("backup {} --topic holed", profiles.path("holed").display());
    assert_notice_return(&mut source, &mut target, &backup, removed, 3);
}

#[test]
fn given_up_records_that_stay_away_or_expire_hold_nothing_up() {
    let (mut source, target, profiles) = pair();
    fall_behind(&source, &target, &profiles);
    (0..2).for_each(|_| write(&source, "holed", &"x".repeat(600_000)));
    let mut removed = give_up(&mut source, [1, 3]);
    on(&target, "link resume old");
    catch_up(&target);
    assert!(!status(&target).to_string().contains("has lost"));
    on(&source, "topic delete-records holed -p 0 --before 2");
    removed.retain(|(path, _)| path.file_stem().unwrap() == &*format!("{:020}", 1));
    restart_with(&mut source, removed);
    write(&source, "holed", "new");
    on(&target, PROMOTE);
    assert_eq!(records(&target, "holed"), records(&source, "holed"));
}

#[test]
fn more_given_up_ranges_than_a_link_checks_need_consent() {
    let (mut source, target, _profiles) = pair();
    on(&source, "topic create holed -c segment.ms=1");
    (0..35).for_each(|_| write(&source, "holed", "record"));
    give_up(&mut source, (1..35).step_by(2));
    on(&target, CREATE);
    until_shown(&target, "holed-0 at offsets 33 to 33");
    assert_promotes_only_with_consent(&target, "holed-0 at offsets 33 to 33");
    assert_eq!(records(&target, "holed").len(), 18);
}
