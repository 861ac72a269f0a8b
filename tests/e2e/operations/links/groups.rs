//! The offsets and configs of groups, also of those that move before their topics do.

use harness::Broker;
use harness::broker_process::BrokerProcess;
use harness::connection::Connection;
use harness::share_calls::start_offset;
use rustix::process::Signal;
use serde_json::json;

use super::{
    CREATE, PROMOTE, Profiles, assert_refused, catch_up, commit, committed, on, pair, status, transact, until_shown,
    write,
};
use crate::cli::ottla;
use crate::groups::member::Member;
use crate::queues::records::worker::{ACCEPT, Jobs};

/// Starts `ottla consume --follow` with the words of `options`, and waits until it is the member of a group.
fn join(broker: &Broker, options: &str) -> BrokerProcess {
    let mut command = ottla(broker, &["consume", "--follow"]);
    let member = BrokerProcess::spawn_foreign(command.args(options.split(' ')), &broker.home().join("member.log"));
    assert_eventually!(json!(on(broker, "group list")).to_string().contains("Stable"), "the member has not joined");
    member.unwrap()
}

/// KAFKA-19794: consumers may move before their topics do.
#[test]
fn a_group_follows_a_reset_at_the_source_until_it_has_consumed_here() {
    let (source, mut target, _profiles) = pair();
    on(&source, "topic create orders");
    write(&source, "orders", "a b c");
    ["reset", "moved", "other"].into_iter().for_each(|group| commit(&source, group, "orders", 2));
    on(&target, &format!("{CREATE} --groups reset|moved"));
    catch_up(&target);
    assert_eq!(on(&target, "consume orders --group moved").len(), 1);
    target.kill();
    commit(&source, "reset", "orders", 1);
    target.start_again_there();
    catch_up(&target);
    assert_eq!(["reset", "moved", "other"].map(|group| committed(&target, group, "orders")), [Some(1), Some(3), None]);
    until_shown(&target, "keep their own offsets: `moved`");
}

#[test]
fn a_group_whose_members_read_other_topics_here_gets_its_offsets_and_a_deleted_one_loses_them() {
    let (source, target, _profiles) = pair();
    on(&source, "topic create orders");
    write(&source, "orders", "a b c");
    ["staged", "deleted"].into_iter().for_each(|group| commit(&source, group, "orders", 2));
    on(&target, "topic create moved");
    write(&target, "moved", "x");
    let _member = join(&target, "moved --group staged");
    on(&target, CREATE);
    catch_up(&target);
    on(&source, "group delete deleted");
    catch_up(&target);
    let offsets = || ["staged", "deleted"].map(|group| committed(&target, group, "orders"));
    assert_eq!(offsets(), [Some(2); 2]);
    on(&target, PROMOTE);
    assert_eq!(offsets(), [Some(2), None]);
}

#[test]
fn a_share_group_whose_members_read_other_topics_here_gets_its_offsets() {
    let (source, target, _profiles) = pair();
    on(&source, "topic create jobs");
    write(&source, "jobs", "a");
    on(&source, "consume jobs --queue staged");
    write(&source, "jobs", "b");
    on(&target, "topic create moved");
    on(&target, "config alter --group staged --set errors.deadletterqueue.topic.name=");
    let _member = join(&target, "moved --queue staged");
    on(&target, CREATE);
    on(&target, PROMOTE);
    assert_eq!(start_offset(&mut Connection::open(&target), "staged", "jobs", 0).unwrap(), 1);
}

#[test]
fn a_share_group_that_has_consumed_here_only_moves_forward() {
    let (source, mut target, _profiles) = pair();
    let starts = |at: &Broker| {
        ["reset", "moved"].map(|group| start_offset(&mut Connection::open(at), group, "jobs", 0).unwrap())
    };
    on(&source, "topic create jobs");
    write(&source, "jobs", "a");
    ["reset", "moved"].into_iter().for_each(|group| drop(on(&source, &format!("consume jobs --queue {group}"))));
    write(&source, "jobs", "b");
    on(&target, CREATE);
    catch_up(&target);
    assert_eq!(on(&target, "consume jobs --queue moved").len(), 1);
    target.kill();
    on(&source, "group reset reset --topic jobs --to-earliest --execute");
    target.start_again_there();
    catch_up(&target);
    assert_eq!(starts(&target), [0, 2]);
    until_shown(&target, "keep their own offsets: `moved`");
    write(&source, "jobs", "c");
    on(&source, "consume jobs --queue moved");
    catch_up(&target);
    assert_eq!(starts(&target), [0, 3]);
}

#[test(long)]
fn a_promotion_waits_for_a_group_that_reads_here_what_it_has_finished_at_the_source() {
    for kind in ["--group", "--queue"] {
        let (source, target, _profiles) = pair();
        let reader = format!("orders {kind} both");
        on(&source, "topic create orders");
        write(&source, "orders", "a");
        on(&source, &format!("consume {reader}"));
        on(&target, CREATE);
        catch_up(&target);
        let member = join(&target, &reader);
        member.signal(Signal::STOP).unwrap();
        write(&source, "orders", "b");
        on(&source, &format!("consume {reader}"));
        catch_up(&target);
        assert_refused(&target, &format!("{PROMOTE} --timeout 2s"), "behind their offsets at the source: `both`");
        member.signal(Signal::CONT).unwrap();
        on(&target, PROMOTE);
    }
}

#[test]
fn a_queue_keeps_its_configs_and_the_status_names_those_that_differ() {
    const DEAD_LETTERS: &str = "--set errors.deadletterqueue.topic.name=dlq.jobs";
    let profiles = Profiles::new();
    let source = profiles.broker(&[]);
    let target = profiles.broker(&["--set", "group.share.max.record.lock.duration.ms=40000"]);
    profiles.add("old", source.bootstrap());
    on(&source, "topic create jobs");
    on(&source, "topic create dlq.jobs -c errors.deadletterqueue.group.enable=true");
    write(&source, "jobs", "a");
    for group in ["workers", "slow", "tuned", "moved", "deleted"] {
        on(&source, &format!("consume jobs --queue {group}"));
        on(&source, &format!("config alter --group {group} {DEAD_LETTERS}"));
    }
    on(&source, &format!("config alter --group unborn {DEAD_LETTERS}"));
    on(&source, "config alter --group astray --set errors.deadletterqueue.topic.name=dlq.absent");
    on(&source, "config alter --group readers --set consumer.session.timeout.ms=50000");
    on(&source, "config alter --group slow --set share.record.lock.duration.ms=50000");
    on(&target, "config alter --group tuned --set ottla.share.retry.backoff.ms=1234");
    on(&target, CREATE);
    catch_up(&target);
    let has = |group, text| json!(on(&target, &format!("config describe --group {group}"))).to_string().contains(text);
    assert_eq!(["workers", "slow", "tuned", "unborn"].map(|group| has(group, "dlq.jobs")), [true; 4]);
    assert!(has("tuned", "1234") && !has("slow", "50000"));
    on(&target, "consume jobs --queue moved");
    on(&target, "config alter --group moved --set errors.deadletterqueue.topic.name=dlq.own");
    (0..2).for_each(|_| catch_up(&target));
    assert!(has("moved", "dlq.own"));
    on(&source, "group delete deleted");
    let notes = on(&target, PROMOTE)[0]["notes"].to_string();
    assert!(notes.contains("other configs than at the source: `astray`, `moved`, `slow`, `tuned`\""), "{notes}");
    assert!(notes.contains("offsets that the source lacks or has deleted: `deleted`\""), "{notes}");
    assert!(!notes.contains("maybe those of share groups"), "{notes}");
}

#[test]
fn markers_and_deleted_records_hold_up_no_promotion() {
    let (source, target, _profiles) = pair();
    on(&source, "topic create orders -p 2");
    transact(&source, "orders", &["committed"]);
    on(&source, "consume orders --group both");
    on(&target, CREATE);
    catch_up(&target);
    let member = join(&target, "orders --group both");
    member.signal(Signal::STOP).unwrap();
    transact(&source, "orders", &["aborted"]);
    write(&source, "orders --partition 1", "deleted");
    on(&source, "topic delete-records orders -p 1 --before end");
    on(&source, "group reset both --topic orders --to-latest --execute");
    let notes = on(&target, PROMOTE)[0]["notes"].to_string();
    assert!(notes.contains("own offsets: `both`") && !notes.contains("repeat records"), "{notes}");
}

#[test]
fn a_queue_keeps_its_own_configs_while_it_has_no_coordinator() {
    let (source, mut target, _profiles) = pair();
    on(&source, "topic create jobs");
    on(&source, "config alter --group moved --set ottla.share.retry.backoff.ms=1234");
    on(&target, "topic create own");
    write(&target, "own", "a");
    on(&target, "consume own --queue moved");
    on(&target, "config alter --group moved --set ottla.share.retry.backoff.ms=5678");
    target.stop();
    target.start_again_there();
    target.kill();
    std::fs::remove_dir_all(target.partition_dir("__consumer_offsets", 0)).unwrap();
    target.start_again_there();
    on(&target, CREATE);
    catch_up(&target);
    assert!(json!(on(&target, "config describe --group moved")).to_string().contains("5678"));
    until_shown(&target, "other configs than at the source: `moved`");
}

#[test]
fn an_interrupted_promotion_leaves_no_outdated_note() {
    let (source, target, _profiles) = pair();
    let is_named = || status(&target).to_string().contains("has deleted: `workers`");
    on(&source, "topic create jobs");
    write(&source, "jobs", "a");
    on(&source, "consume jobs --queue workers");
    on(&target, CREATE);
    catch_up(&target);
    on(&source, "group delete workers");
    testkit::wait_until("the status names the group", || {
        assert_refused(&target, "link promote old --quiet-time 1h --timeout 1s", "is not promoted");
        is_named()
    });
    assert_eventually!(!is_named(), "the note stays although the link no longer checks it");
}

#[test]
fn an_idle_queue_that_was_deleted_or_reset_here_follows_its_source_again() {
    const GROUPS: [&str; 3] = ["deleted", "reset", "tested"];
    let (source, target, _profiles) = pair();
    on(&source, "topic create jobs");
    write(&source, "jobs", "a");
    GROUPS.into_iter().for_each(|group| drop(on(&source, &format!("consume jobs --queue {group}"))));
    write(&source, "jobs", "b");
    on(&target, CREATE);
    catch_up(&target);
    on(&target, "consume jobs --queue tested");
    catch_up(&target);
    assert!(status(&target).to_string().contains("keep their own offsets: `tested`"));
    on(&target, "group delete deleted");
    on(&target, "group reset reset --topic jobs --to-latest --execute");
    on(&target, "group reset tested --topic jobs --to-earliest --execute");
    catch_up(&target);
    assert_eq!(GROUPS.map(|group| start_offset(&mut Connection::open(&target), group, "jobs", 0).unwrap()), [1; 3]);

    let stored = target.log_bytes("__share_group_state", 0);
    catch_up(&target);
    assert_eq!(target.log_bytes("__share_group_state", 0), stored, "unchanged offsets were written");
}

#[test(long)]
fn a_promotion_waits_for_a_group_that_has_changed_its_kind() {
    for [old, new] in [["--group", "--queue"], ["--queue", "--group"]] {
        let (source, target, _profiles) = pair();
        on(&source, "topic create jobs");
        write(&source, "jobs", "a");
        on(&source, &format!("consume jobs {old} workers"));
        on(&target, CREATE);
        catch_up(&target);
        on(&source, "group delete workers");
        on(&source, &format!("consume jobs {new} workers"));
        write(&source, "jobs", "b");
        catch_up(&target);
        assert_refused(&target, &format!("{PROMOTE} --timeout 1s"), "share groups in only one cluster: `workers`");
        assert!(!status(&target).to_string().contains("have consumed"));
        on(&target, "group delete workers");
        on(&target, PROMOTE);
        assert_eq!(on(&target, &format!("consume jobs {new} workers")).len(), 1);
    }
}

#[test]
fn a_queue_that_inherits_another_delivery_limit_is_named_until_it_has_that_of_the_source() {
    let profiles = Profiles::new();
    let (source, target) = (profiles.broker(&["--set", "group.share.delivery.count.limit=9"]), profiles.broker(&[]));
    let is_named = || on(&target, "link wait old")[0]["notes"].to_string().contains("than at the source: `workers`");
    profiles.add("old", source.bootstrap());
    on(&source, "topic create jobs");
    write(&source, "jobs", "a");
    on(&source, "consume jobs --queue workers");
    on(&target, CREATE);
    assert!(is_named());
    on(&target, "config alter --group workers --set share.delivery.count.limit=9");
    assert!(!is_named());
}

#[test]
fn a_promotion_waits_for_members_without_a_commit_only_if_they_read_its_topics() {
    let (source, target, _profiles) = pair();
    ["orders", "other"].into_iter().for_each(|topic| drop(on(&source, &format!("topic create {topic}"))));
    let mut member = Member::open(&source, "fresh");
    // Version 0 of the consumer protocol, with one topic and no user data.
    member.subscription = b"\0\0\0\0\0\x01\0\x06orders\0\0\0\0"[..].into();
    member.join();
    member.sync(&[]).unwrap();
    on(&target, "link create old --topics orders");
    testkit::wait_until("the promotion names the group", || {
        member.heartbeat();
        assert_refused(&target, &format!("{PROMOTE} --timeout 2s"), "is not promoted").contains("source: `fresh`")
    });
    assert_eq!(committed(&source, "fresh", "orders"), None);
    on(&target, "link create rest --source old --topics other");
    on(&target, "link promote rest --quiet-time 200ms");
}

#[test]
fn a_promotion_is_refused_while_a_queue_would_repeat_finished_records() {
    let (source, target, _profiles) = pair();
    let jobs = Jobs::create(&source);
    jobs.produce(&source, &[2]);
    on(&source, &format!("consume {} --queue {}", jobs.topic, jobs.group));
    jobs.produce(&source, &[2]);
    let mut worker = jobs.worker(&source);
    assert_eq!(worker.await_records(), [(2, 3, 1)]);
    assert!(worker.acknowledge(&[(3, 3, ACCEPT)]).is_none());
    on(&target, CREATE);
    assert_refused(&target, PROMOTE, "finished records beyond their stored start");
    assert!(worker.acknowledge(&[(2, 2, ACCEPT)]).is_none());
    on(&target, PROMOTE);
    assert_eq!(start_offset(&mut Connection::open(&target), &jobs.group, &jobs.topic, 0), Ok(4));
}
