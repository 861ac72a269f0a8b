//! Changes at the source while its link doesn't run, delays of a link, and the retention of mirrors.

use std::time::Duration;

use harness::Broker;
use serde_json::json;

use super::{CREATE, Profiles, bounds, catch_up, on, pair, transact, until_shown, values, write};
use crate::client_library::proxy::{Fault, Faults, Proxy};

/// Waits until `target` has applied the retention to all its logs since the call.
fn await_retention(target: &Broker) {
    for _ in 0..2 {
        write(target, "expiring", "x");
        assert_eventually!(matches!(bounds(target, "expiring", 0), [start, end] if start == end), "nothing expires");
    }
}

#[test]
fn a_mirror_has_the_settings_of_the_sources_brokers_and_deletes_only_what_the_source_has_deleted() {
    let profiles = Profiles::new();
    let source = profiles.broker(&["--set", "log.initial.task.delay.ms=3600000", "--set", "message.max.bytes=7654321"]);
    let target =
        profiles.broker(&["--set", "log.initial.task.delay.ms=0", "--set", "log.retention.check.interval.ms=50"]);
    profiles.add("old", source.bootstrap());
    on(&target, "topic create expiring -c retention.ms=1");
    for topic in ["orders -c retention.ms=1", "empty", "gaps"] {
        on(&source, &format!("topic create {topic}"));
    }
    write(&source, "orders", "kept");
    transact(&source, "gaps", &["aborted", "committed"]);
    on(&target, CREATE);
    catch_up(&target);
    await_retention(&target);
    assert_eq!(values(&target, "orders"), "kept");
    assert!(json!(on(&target, "config describe --topic orders")).to_string().contains("7654321"));
    // A group at offset 0 must stay within these logs.
    on(&target, "link failover old --gap 100 --yes");
    await_retention(&target);
    assert_eq!(["empty", "gaps"].map(|topic| bounds(&target, topic, 0)), [[0, 100], [0, 104]]);
}

#[test]
fn records_in_partitions_and_topics_that_the_link_has_not_seen_are_reported() {
    let (source, target, _profiles) = pair();
    on(&source, "topic create orders");
    on(&target, CREATE);
    catch_up(&target);
    let said = on(&target, "link failover old --dry-run").remove(0);
    assert!(said["complete_age_ms"].as_u64() >= said["checkpoint_age_ms"].as_u64(), "{said}");
    on(&target, "link pause old");
    on(&source, "topic alter orders -p 2");
    write(&source, "orders --partition 1", "missed kept");
    on(&source, "topic delete-records orders -p 1 --before 1");
    on(&target, "link resume old");
    until_shown(&target, r#""stopped":"expired""#);
    on(&target, "link failover old --yes");
    on(&source, "topic create unseen");
    write(&source, "unseen", "a b c");
    assert!(until_shown(&target, "lacks 5 offsets")["problems"].to_string().contains("`unseen`"));
}

#[test]
fn a_mirror_compacts_no_records_that_are_newer_than_its_configs() {
    const COMPACTED: &str = "-c cleanup.policy=compact -c segment.ms=1 -c min.cleanable.dirty.ratio=0";
    let profiles = Profiles::new();
    let (source, target) = (profiles.broker(&[]), profiles.broker(&["--set", "log.cleaner.backoff.ms=50"]));
    profiles.add("old", source.bootstrap());
    on(&source, &format!("topic create table {COMPACTED}"));
    on(&target, "link create old --topics table --checkpoint-interval 1h");
    on(&source, "topic alter table --set cleanup.policy=delete");
    ["key:a", "key:b", "key:c"].into_iter().for_each(|record| write(&source, "table -K", record));
    assert_eventually!(bounds(&target, "table", 0)[1] == 3, "the records were not copied");
    on(&target, &format!("topic create own {COMPACTED}"));
    write(&target, "own -K", "key:first");
    testkit::wait_until("the cleaner has run", || {
        write(&target, "own -K", "key:later");
        !values(&target, "own").contains("first")
    });
    assert_eq!(values(&target, "table"), "a b c");
}

#[test(long)]
fn the_status_blames_no_silence_of_the_source_for_a_slow_line_or_the_rate_limit() {
    const FETCH: i16 = 1;
    let (profiles, line) = (Profiles::new(), Proxy::bind());
    let source = profiles.broker(&["--set", &format!("advertised.listeners=PLAINTEXT://{}", line.address())]);
    line.serve(source.bootstrap(), Faults::first(u32::MAX, FETCH, Fault::Slow));
    profiles.add("old", source.bootstrap());
    let targets =
        [("large", "", 900_000, "responses arrive slowly"), ("small", " --rate 100", 9_000, "rate limit delays")];
    let targets = targets.map(|(topic, option, bytes, cause)| {
        let target = profiles.broker(&[]);
        on(&source, &format!("topic create {topic}"));
        on(&target, &format!("link create old --topics {topic} --checkpoint-interval 200ms{option}"));
        catch_up(&target);
        write(&source, &format!("{topic} --compression none"), &"x".repeat(bytes));
        (target, cause)
    });
    for (target, cause) in targets {
        let said = until_shown(&target, "is unknown").to_string();
        assert!(said.contains(cause), "{said}");
    }
}

/// The shortest retention of offsets is a minute.
#[test(long)]
fn a_group_is_forgotten_only_after_a_reachable_source_has_long_lacked_it() {
    let brief = ["--set", "offsets.retention.minutes=1", "--set", "offsets.retention.check.interval.ms=100"];
    let open = ["--set", super::access::AUTHORIZER, "--set", "allow.everyone.if.no.acl.found=true"];
    let [(source, target, _profiles), (mut away, waiting, _others)] = [(); 2].map(|()| {
        let profiles = Profiles::new();
        let (source, target) = (profiles.broker(&open), profiles.broker(&brief));
        profiles.add("old", source.bootstrap());
        on(&source, "topic create orders");
        write(&source, "orders", "a");
        ["idle", "deleted", "hidden"].into_iter().for_each(|group| super::commit(&source, group, "orders", 1));
        on(&target, CREATE);
        catch_up(&target);
        (source, target, profiles)
    });
    let offset = |broker, group| super::committed(broker, group, "orders");
    on(&waiting, "link pause old");
    on(&away, "group delete deleted");
    assert!(away.stop().success());
    on(&waiting, "link resume old");
    catch_up(&target);
    let hiding =
        "acls: [{user: other, group: hidden, operations: read}, {user: other, cluster: true, operations: all}]";
    crate::cli::apply::apply(&source, hiding, &["--allow", "lockout"], 0);
    on(&source, "group delete deleted");
    testkit::pass_time(Duration::from_secs(50), "most of the retention");
    assert_eq!(offset(&target, "deleted"), Some(1));
    assert_eventually!(offset(&target, "deleted").is_none(), "the standby keeps the group");
    assert_eq!([offset(&target, "idle"), offset(&target, "hidden")], [Some(1); 2]);

    away.start_again_there();
    catch_up(&waiting);
    testkit::pass_time(Duration::from_secs(3), "checkpoints and scans for expired offsets");
    assert_eq!([offset(&waiting, "idle"), offset(&waiting, "deleted")], [Some(1); 2]);
}
