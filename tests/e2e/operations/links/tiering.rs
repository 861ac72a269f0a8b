//! Links whose sources and mirrors have their records in tiered storage.

use std::fs;
use std::process::Command;

use harness::Broker;
use harness::tools::output_of;

use super::{CREATE, Profiles, bounds, catch_up, on, records, status, transact, until_shown, values, write};
use crate::cluster::ended;

fn tiered_pair() -> (Broker, Broker, Profiles) {
    let profiles = Profiles::new();
    let [source, target] = ["source", "target"].map(|name| {
        fs::create_dir(profiles.path(name)).unwrap();
        let url = format!("ottla.tier.url=file://{}", profiles.path(name).display());
        let settings = [
            &url,
            "remote.log.manager.task.interval.ms=100",
            "log.initial.task.delay.ms=0",
            "log.retention.check.interval.ms=100",
        ];
        profiles.broker(&settings.map(|setting| ["--set", setting]).concat())
    });
    profiles.add("old", source.bootstrap());
    on(&source, "topic create orders");
    (source, target, profiles)
}

/// Waits until only the store has the records of `orders`.
#[track_caller]
fn move_to_store(broker: &Broker) {
    on(broker, "topic alter orders --set remote.storage.enable=true --set local.retention.ms=1");
    let (end, tiers) = (bounds(broker, "orders", 0)[1], || on(broker, "tier status orders").remove(0));
    assert_eventually!(tiers()["earliest_local"] == end, "{}", tiers());
}

#[test]
fn a_tiered_mirror_of_a_tiered_source_has_its_gaps_and_its_start() {
    let (source, mut target, profiles) = tiered_pair();
    write(&source, "orders", "deleted a b");
    on(&source, "topic delete-records orders -p 0 --before 1");
    transact(&source, "orders", &["aborted", "c", "aborted"]);
    move_to_store(&source);
    assert!(on(&target, CREATE)[0]["notes"].to_string().contains("remote.storage.enable"));
    catch_up(&target);
    move_to_store(&target);
    target.kill();
    transact(&source, "orders", &["aborted", "d"]);
    on(&source, "topic delete-records orders -p 0 --before 2");
    target.start_again_there();
    catch_up(&target);
    move_to_store(&target);
    assert_eq!((records(&target, "orders"), bounds(&target, "orders", 0)), (records(&source, "orders"), [2, 13]));

    let backup = profiles.path("backup").display().to_string();
    on(&target, "topic fork orders fork");
    on(&target, &format!("backup {backup} --topic orders"));
    on(&target, &format!("restore {backup} --topic orders --to restored"));
    // More offsets than one segment can have.
    on(&target, "link failover old --gap 10000000000 --yes");
    ["orders", "fork", "restored"].into_iter().for_each(|topic| write(&target, topic, "own"));
    move_to_store(&target);
    assert_eq!(["orders", "fork", "restored"].map(|topic| values(&target, topic)), ["b c d own"; 3]);
}

#[test]
fn a_mirror_compares_a_last_batch_that_only_the_store_has() {
    let (mut source, target, profiles) = tiered_pair();
    source.stop();
    output_of(Command::new("cp").arg("-a").arg(source.data_dir()).arg(profiles.path("snapshot")), b"");
    source.start_again_there();
    write(&source, "orders", "a");
    on(&target, CREATE);
    catch_up(&target);
    move_to_store(&target);
    on(&target, "link pause old");
    source.stop();
    fs::remove_dir_all(source.data_dir()).unwrap();
    fs::rename(profiles.path("snapshot"), source.data_dir()).unwrap();
    source.start_again_there();
    ["x", "y"].into_iter().for_each(|value| write(&source, "orders", value));
    on(&target, "link resume old");
    assert!(until_shown(&target, r#""stopped":"diverged""#).to_string().contains("other records at offset 0"));
    on(&target, "link resync old orders --yes");
    catch_up(&target);
    // The new mirror is tiered like the old one.
    assert_eventually!(on(&target, "tier status orders")[0]["earliest_local"] == 2, "the records stay on the disk");
    assert_eq!(["orders.diverged", "orders"].map(|topic| values(&target, topic)), ["a", "x y"], "{}", status(&target));
}

#[test]
fn an_upload_waits_for_a_missing_segment() {
    // The oldest local segment, and a later one.
    for base in [1, 2] {
        let (mut source, target, profiles) = tiered_pair();
        write(&source, "orders", "uploaded");
        move_to_store(&source);
        fs::rename(profiles.path("source"), profiles.path("unmounted")).unwrap();
        on(&source, "topic alter orders --set segment.bytes=1048576");
        (0..3).for_each(|_| write(&source, "orders", &"x".repeat(600_000)));
        source.stop();
        fs::rename(profiles.path("unmounted"), profiles.path("source")).unwrap();
        let segment = source.partition_dir("orders", 0).join(format!("{base:020}.log"));
        let bytes = fs::read(&segment).unwrap();
        fs::remove_file(&segment).unwrap();
        source.start_again_there();
        let tiers = || format!("{:?}", ended(&source, &["tier", "status", "orders"]));
        assert_eventually!(tiers().contains("is damaged"), "{}", tiers());
        source.stop();
        fs::write(&segment, bytes).unwrap();
        source.start_again_there();
        move_to_store(&source);
        on(&target, CREATE);
        catch_up(&target);
        assert_eq!(records(&target, "orders").len(), 4);
    }
}
