//! A standby that loses power, or records that it had copied.

use std::fs::{self, File};
use std::path::PathBuf;

use harness::loop_filesystem::LoopFilesystem;
use harness::tools::output_of;
use harness::{Broker, BrokerPlacement};

use super::{
    CREATE, Profiles, assert_refused, catch_up, commit, committed, on, pair, status, until_shown, values, write,
};
use crate::cli::ottla;
use crate::mixed_cluster::MANY_CHECKPOINTS;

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
    disk.cut_power(|| ());
    target.kill();
    source.kill();
    disk.reboot();
    target.start_again_there();
    assert!(on(&target, "link failover old")[0]["complete_age_ms"].is_u64());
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

#[test]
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
        assert_warns(&target, if is_clean { "lost in this cluster: `output`" } else { "without a leader: `output`" });
    }
}

#[test]
fn a_standby_that_has_lost_records_says_so_and_keeps_its_groups_within_the_logs() {
    let (mut source, mut target, _profiles) = pair();
    for topic in ["gone", "cut"] {
        on(&source, &format!("topic create {topic}"));
    }
    write(&source, "gone", "a b");
    on(&target, "link create old --topics gone,cut --checkpoint-interval 1h");
    assert_refused(&target, "link wait old", "no topic");
    on(&target, "link alter old --topics gone|cut");
    catch_up(&target);
    target.stop();
    fs::remove_dir_all(target.partition_dir("gone", 0)).unwrap();
    target.start_again_there();
    let stopped = until_shown(&target, r#""stopped":"lost""#).to_string();
    assert!(stopped.contains("this cluster has lost the records below offset 2"), "{stopped}");
    on(&target, "link resync old gone");
    write(&source, "cut", "a b");
    commit(&source, "readers", "cut", 2);
    catch_up(&target);
    assert_eq!(values(&target, "gone"), "a b");

    target.kill();
    source.kill();
    fs::write(first_segment(&target, "cut"), "").unwrap();
    target.start_again_there();
    assert!(on(&target, "link failover old --gap 10")[0]["complete_age_ms"].is_null());
    assert_eq!(committed(&target, "readers", "cut"), Some(10));
}
