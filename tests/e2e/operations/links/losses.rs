//! A standby that loses power, or records that it had copied.

use std::fs::{self, File};
use std::io::Read;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use harness::batch::Record;
use harness::loop_filesystem::LoopFilesystem;
use harness::tools::output_of;
use harness::{Broker, BrokerPlacement};

use super::{
    CREATE, PROMOTE, Profiles, assert_refused, catch_up, commit, committed, on, pair, status, until_shown, values,
    write,
};
use crate::cli::ottla;
use crate::cluster::ended;
use crate::mixed_cluster::MANY_CHECKPOINTS;
use crate::transactions::writer::Writer;

fn first_segment(broker: &Broker, topic: &str) -> PathBuf {
    broker.partition_dir(topic, 0).join(format!("{:020}.log", 0))
}

/// Starts a standby with a checkpoint in which `job` has read `input` and written `output`. No group reads the output,
/// so no offset shows its loss.
fn with_checkpoint(place: BrokerPlacement) -> (Broker, Broker, Profiles) {
    let profiles = Profiles::new();
    let (source, target) = (profiles.broker(&[]), profiles.broker_at(place, &["--set", MANY_CHECKPOINTS]));
    profiles.add("old", source.bootstrap());
    ["input", "output"].into_iter().for_each(|topic| drop(on(&source, &format!("topic create {topic}"))));
    on(&target, CREATE);
    catch_up(&target);
    ["input", "output"].into_iter().for_each(|topic| write(&source, topic, "a b"));
    commit(&source, "job", "input", 2);
    catch_up(&target);
    (source, target, profiles)
}

/// Checks that a dry run, a failover and its repetition print `warning`, and claim no complete records.
#[track_caller]
fn assert_warns(target: &Broker, warning: &str) {
    for option in ["--dry-run", "--yes", "--yes"] {
        let said = String::from_utf8(output_of(&mut ottla(target, &["link", "failover", "old", option]), b"")).unwrap();
        assert!(said.contains(warning) && !said.contains("complete up to"), "{said}");
    }
}

#[test(long, needs_root)]
fn a_power_cut_keeps_the_output_of_the_offsets_that_it_keeps() {
    let mut disk = LoopFilesystem::mount(1 << 30).unwrap_or_else(|reason| testkit::cannot_run(reason));
    let place = BrokerPlacement { log_dirs: vec![disk.mount_point().join("data")], network: None };
    let (mut source, mut target, _profiles) = with_checkpoint(place);
    // The kernel writes files back in any order.
    for topic in ["input", "__consumer_offsets"] {
        File::open(first_segment(&target, topic)).unwrap().sync_all().unwrap();
    }
    // Tests that run at the same time may have such a copy of all mounts.
    let mut unshare = Command::new("unshare");
    unshare.args(["--mount", "sh", "-c", "echo; cat"]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut namespace = unshare.spawn().unwrap();
    namespace.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    disk.cut_power(|| ());
    target.kill();
    source.kill();
    disk.reboot();
    namespace.wait().unwrap();
    target.start_again_there();
    assert!(on(&target, "link failover old --yes")[0]["complete_age_ms"].is_u64());
    assert_eq!((committed(&target, "job", "input"), values(&target, "output")), (Some(2), "a b".to_owned()));
}

#[test]
fn a_lost_tail_is_reported_until_it_is_copied_again() {
    let (mut source, mut target, _profiles) = with_checkpoint(BrokerPlacement::default());
    let lose_output = |target: &mut Broker| {
        target.kill();
        fs::write(first_segment(target, "output"), "").unwrap();
        target.start_again_there();
    };
    source.kill();
    lose_output(&mut target);
    assert!(until_shown(&target, "lost records of the last checkpoint in `output`")["checkpoint_age_ms"].is_null());
    source.start_again_there();
    catch_up(&target);
    assert!(status(&target)["complete_age_ms"].is_u64() && values(&target, "output") == "a b");

    source.kill();
    lose_output(&mut target);
    assert_warns(&target, "records lost in this cluster: `output`");
    write(&target, "output", "the log grows past its old end");
    assert_warns(&target, "records lost in this cluster: `output`");
}

#[test(long)]
fn a_failover_reports_a_log_that_is_replaced_or_missing() {
    for is_clean in [true, false] {
        let (mut source, mut target, _profiles) = with_checkpoint(BrokerPlacement::default());
        source.kill();
        target.stop();
        if !is_clean {
            target.start_again_there();
            target.kill();
        }
        fs::remove_dir_all(target.partition_dir("output", 0)).unwrap();
        target.start_again_there();
        assert_warns(
            &target,
            if is_clean { "lost in this cluster: `output`" } else { "unchecked for lack of a leader: `output`" },
        );
        if !is_clean {
            on(&target, "cluster elect --topic output --yes");
            write(&target, "output", "new");
            assert_warns(&target, "unchecked for lack of a leader: `output`");
        }
    }
}

#[test]
fn a_deleted_mirror_is_reported_until_a_checkpoint_has_its_new_copy() {
    let (mut source, mut target, _profiles) = with_checkpoint(BrokerPlacement::default());
    let mut writer = Writer::start(&source, "holds-checkpoints", 600_000);
    writer.write("output", 0, &[Record::of("open")]);
    until_shown(&target, "a transaction is open");
    // The pause drops the cuts from before the transaction.
    ["link pause old", "topic delete output", "link resume old"].into_iter().for_each(|line| drop(on(&target, line)));
    assert!(until_shown(&target, "a transaction is open").to_string().contains("since the last checkpoint: `output`"));
    writer.commit();
    catch_up(&target);
    assert!(status(&target)["complete_age_ms"].is_u64());

    source.kill();
    on(&target, "topic delete output");
    target.kill();
    target.start_again_there();
    assert_warns(&target, "deleted here since the checkpoint: `output`");
}

#[test]
fn a_failover_names_a_new_mirror_that_was_never_complete() {
    let (mut source, target, _profiles) = with_checkpoint(BrokerPlacement::default());
    on(&target, "link pause old");
    on(&source, "topic create late");
    let mut writer = Writer::start(&source, "holds-the-copy", 600_000);
    writer.write("late", 0, &[Record::of("open")]);
    on(&target, "link resume old");
    until_shown(&target, "a transaction is open");
    source.kill();
    let said = output_of(&mut ottla(&target, &["link", "failover", "old", "--dry-run"]), b"");
    let said = String::from_utf8(said).unwrap();
    assert!(said.contains("any may be lost"), "{said}");
    assert!(said.contains("without a time: `late`; the others are complete up to"), "{said}");
}

#[test]
fn a_damaged_last_batch_is_copied_again() {
    assert_copies_damaged_end(|target| target.kill());
    assert_copies_damaged_end(|target| _ = target.stop());
}

fn assert_copies_damaged_end(stop: fn(&mut Broker)) {
    let (_source, mut target, _profiles) = with_checkpoint(BrokerPlacement::default());
    stop(&mut target);
    let mut bytes = fs::read(first_segment(&target, "output")).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    fs::write(first_segment(&target, "output"), bytes).unwrap();
    target.start_again_there();
    on(&target, PROMOTE);
    assert_eq!(values(&target, "output"), "a b");
    assert!(!format!("{:?}", ended(&target, &["cluster", "--check"])).contains("may have lost"));
}

#[test]
fn a_promotion_notices_a_removed_segment() {
    for name in ["00000000000000000000.log", "00000000000000000001.log"] {
        let (source, mut target, _profiles) = pair();
        on(&source, "topic create orders -c segment.bytes=1048576");
        on(&target, CREATE);
        (0..3).for_each(|_| write(&source, "orders", &"x".repeat(700_000)));
        catch_up(&target);
        // A broker that still has the file open writes it again.
        target.stop();
        target.start_again_there();
        catch_up(&target);
        fs::remove_file(target.partition_dir("orders", 0).join(name)).unwrap();
        assert_refused(&target, &format!("{PROMOTE} --timeout 3s"), "damaged segments in `orders`");
    }
}

#[test]
fn a_damaged_mirror_is_neither_complete_nor_healthy() {
    let (mut source, mut target, _profiles) = pair();
    on(&source, "topic create orders -c segment.bytes=1048576");
    on(&target, CREATE);
    (0..3).for_each(|_| write(&source, "orders", &"x".repeat(700_000)));
    catch_up(&target);
    target.kill();
    File::options().write(true).open(first_segment(&target, "orders")).unwrap().set_len(1000).unwrap();
    target.start_again_there();
    assert_refused(&target, &format!("{PROMOTE} --timeout 3s"), "damaged segments in `orders`");
    source.kill();
    assert_eq!(on(&target, "link failover old --dry-run")[0]["checkpoint_age_ms"], serde_json::Value::Null);
    assert_warns(&target, "damaged segments: `orders`");
    let said = format!("{:?}", ended(&target, &["cluster", "--check"]));
    assert!(said.contains("node 1 has 1 damaged segment"), "{said}");
}

#[test]
fn a_standby_that_has_lost_records_says_so_and_keeps_its_groups_within_the_logs() {
    let (mut source, mut target, _profiles) = pair();
    for topic in ["gone", "cut"] {
        on(&source, &format!("topic create {topic}"));
    }
    write(&source, "gone", "a b");
    on(&target, "link create old --topics gone.cut --checkpoint-interval 1h");
    assert_refused(&target, "link wait old", "no topic");
    on(&target, "link alter old --topics gone|cut");
    catch_up(&target);
    target.stop();
    fs::remove_dir_all(target.partition_dir("gone", 0)).unwrap();
    target.start_again_there();
    let stopped = until_shown(&target, r#""stopped":"lost""#).to_string();
    assert!(stopped.contains("this cluster has lost the records below offset 2"), "{stopped}");
    on(&target, "link resync old gone --yes");
    write(&source, "cut", "a b");
    commit(&source, "readers", "cut", 2);
    on(&source, "consume cut --queue workers");
    catch_up(&target);
    assert_eq!(values(&target, "gone"), "a b");

    target.kill();
    source.kill();
    fs::write(first_segment(&target, "cut"), "").unwrap();
    target.start_again_there();
    assert!(on(&target, "link failover old --gap 10 --yes")[0]["complete_age_ms"].is_null());
    assert_eq!(committed(&target, "readers", "cut"), Some(12));
    assert_groups_get_new_records(&target, "cut");
}

#[test(long)]
fn groups_skip_no_new_record_if_a_shorter_log_leads_after_the_failover() {
    for has_leader in [false, true] {
        let (mut source, mut target, _profiles) = with_checkpoint(BrokerPlacement::default());
        commit(&source, "readers", "output", 2);
        on(&source, "consume output --queue workers");
        catch_up(&target);
        source.kill();
        if has_leader {
            on(&target, "link failover old --yes");
        }
        target.kill();
        fs::remove_dir_all(target.partition_dir("output", 0)).unwrap();
        // Without these, the node doesn't know where the log has ended.
        for file in ["recovery-point-offset-checkpoint", "replication-offset-checkpoint"] {
            fs::write(target.data_dir().join(file), "0\n1\noutput 0 0\n").unwrap();
        }
        target.start_again_there();
        on(&target, "link failover old --yes");
        assert_refused(&target, "link delete old", "a partition of `output` has no leader");
        on(&target, "cluster elect --topic output --yes");
        assert_groups_get_new_records(&target, "output");
        on(&target, "link delete old");
    }
}

#[track_caller]
fn assert_groups_get_new_records(target: &Broker, topic: &str) {
    write(target, topic, "x y z");
    for group in ["--group readers", "--queue workers"] {
        let records = on(target, &format!("consume {topic} {group}"));
        assert_eq!(Vec::from_iter(records.iter().map(|one| &one["value"])), ["x", "y", "z"], "{group}");
    }
}
