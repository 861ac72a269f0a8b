//! Failovers: groups repeat work and skip none, schema ids keep their meaning, and the way back.

use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;

use harness::Broker;
use harness::batch::{self, Identity, Record};
use harness::calls::{commit_request, produce_request};
use harness::campaign::{cycles, seed};
use harness::connection::Connection;
use testkit::Random;

use super::{
    CREATE, assert_refused, bounds, catch_up, commit, committed, on, pair, records, until_shown, values, write,
};
use crate::transactions::writer::Writer;

#[test]
fn no_offset_and_no_deletion_is_ahead_of_the_output_that_a_group_wrote() {
    let (mut source, mut target, _profiles) = pair();
    ["input", "output"].into_iter().for_each(|topic| drop(on(&source, &format!("topic create {topic}"))));
    write(&source, "input", "a b c");
    write(&source, "output", "A");
    commit(&source, "job", "input", 1);
    on(&target, CREATE);
    catch_up(&target);
    // The open transaction keeps the later output from the mirror.
    Writer::start(&source, "slow", 600_000).write("output", 0, &[Record::of("open")]);
    write(&source, "output", "B C");
    commit(&source, "job", "input", 3);
    on(&source, "topic delete-records input -p 0 --before 3");
    commit(&source, "new", "input", 3);
    assert_eventually!(committed(&target, "new", "input").is_some(), "the new group has no offset");
    until_shown(&target, r#""missing_records":3"#);
    source.kill();
    assert_eq!(on(&target, "link failover old --dry-run")[0]["missing_records"], 3);
    assert_refused(&target, "produce output", "read-only mirror");

    target.kill();
    target.start_again();
    for _ in 0..2 {
        let said = on(&target, "link failover old --gap 100 --yes").remove(0);
        assert!(said["missing_records"].is_null() && said["complete_age_ms"].is_u64(), "{said}");
        assert!(said["notes"].to_string().contains("maybe those of share groups"), "{said}");
    }
    assert_eq!(["job", "new"].map(|group| committed(&target, group, "input")), [Some(1), Some(0)]);
    write(&target, "output", "B");
    assert_eq!(["input", "output"].map(|topic| values(&target, topic)), ["a b c", "A B"]);
    assert_eq!(bounds(&target, "output", 0), [0, 102]);
    assert_refused(&target, "link resume old", "failed-over");
    source.start_again_there();
    until_shown(&target, "lacks 3 offsets");
}

#[test]
fn clusters_fail_over_and_back_twice_and_keep_what_was_not_copied() {
    let (first, second, _profiles) = pair();
    on(&first, "topic create orders");
    for round in 0..4 {
        let (source, target, profile) =
            if round % 2 == 0 { (&first, &second, "old") } else { (&second, &first, "new") };
        write(source, "orders", &format!("copied{round}"));
        commit(source, "readers", "orders", round + 1);
        let created = on(target, &format!("{CREATE} --source {profile}")).remove(0);
        assert_eq!(created["problems"].to_string().contains("same name"), round > 0, "{created}");
        on(target, "link resync old --all --yes");
        catch_up(target);
        on(target, "link failover old --yes");
        on(target, "link delete old");
        assert_eq!(committed(target, "readers", "orders"), Some(round + 1));
        write(source, "orders", &format!("lost{round}"));
    }
    assert_eq!(values(&first, "orders"), "copied0 copied1 copied2 copied3");
    assert_eq!(values(&first, "orders.diverged"), "copied0 lost0");
    assert_eq!(values(&first, "orders.diverged2"), "copied0 copied1 copied2 lost2");
}

#[test]
fn a_resync_replaces_no_original_by_its_mirror_and_loses_no_records_or_schemas() {
    let (main, standby, profiles) = pair();
    fs::write(profiles.path("a.avsc"), r#""int""#).unwrap();
    on(&main, &format!("schema register a {}", profiles.path("a.avsc").display()));
    on(&main, "topic create orders");
    on(&standby, CREATE);
    catch_up(&standby);
    on(&main, &format!("{CREATE} --source new"));
    assert_refused(&main, "link resync old --all --yes", "has only a mirror");
    on(&standby, "link failover old --yes");
    until_shown(&main, "`_schemas`, `orders` (this cluster has a topic of the same name)");
    let mut writer = Writer::start(&main, "crashed", 600_000);
    writer.write("orders", 0, &[Record::of("open")]);
    write(&main, "orders", "acknowledged");
    assert_refused(&main, "link resync old --all --yes", "--replace-schemas");
    assert_refused(&main, "link resync old --all --replace-schemas --yes", "ottla txn abort");
    writer.abort();
    assert_eventually!(values(&main, "orders") == "acknowledged", "the transaction is still open");
    on(&main, "link resync old --all --replace-schemas --yes");
    assert_eq!(values(&main, "orders.diverged"), "acknowledged");
    catch_up(&main);
    assert_eq!(on(&main, "schema list"), on(&standby, "schema list"));
}

#[test]
fn schemas_pass_a_chain_of_clusters_and_a_failover_reuses_no_id() {
    let (source, middle, profiles) = pair();
    let last = profiles.broker(&[]);
    let register = |kind: &str| {
        let file = profiles.path(&format!("{kind}.avsc"));
        fs::write(&file, format!("\"{kind}\"")).unwrap();
        format!("schema register {kind} {}", file.display())
    };
    on(&source, &register("string"));
    on(&source, "topic create orders");
    super::transact(&source, "orders", &["aborted", "committed"]);
    commit(&source, "readers", "orders", 3);
    on(&middle, "link create old --topics orders --checkpoint-interval 200ms");
    on(&last, &format!("{CREATE} --source new"));
    [&middle, &last].into_iter().for_each(catch_up);
    assert_eq!(
        (records(&last, "orders"), committed(&last, "readers", "orders")),
        (records(&source, "orders"), Some(3))
    );
    assert_eq!(on(&last, "schema list"), on(&source, "schema list"));
    assert_refused(&last, &register("long"), "the link `old`");
    on(&last, "link failover old --yes");
    let [uncopied, own] =
        [(&source, "int"), (&last, "long")].map(|(at, kind)| on(at, &register(kind))[0]["id"].as_i64());
    assert!(own > uncopied, "{own:?} after {uncopied:?}");
}

/// The topics of a chain of jobs. The group with the name of a topic reads it, and writes to the next one.
const CHAIN: [&str; 3] = ["raw", "enriched", "billed"];

/// Passes numbers through the chain until the source is gone. Later topics have larger records, and so lag more.
fn run_jobs(mut source: Connection) -> Option<()> {
    for number in 0..i64::MAX {
        for (stage, topic) in CHAIN.into_iter().enumerate() {
            let record = Record { key: Some(vec![b'x'; stage * 2_000]), ..Record::of(number.to_string()) };
            let response = source.try_call(9, &produce_request(topic, 0, batch::encode(Identity::NONE, &[record])))?;
            assert_eq!(harness::calls::base_offset(&response), Ok(number));
            if let Some(input) = stage.checked_sub(1).map(|stage| CHAIN[stage]) {
                source.try_call(8, &commit_request(input, input, 0, number + 1))?;
            }
        }
        testkit::pass_time(Duration::from_millis(5), "the pace of the jobs");
    }
    None
}

fn numbers(broker: &Broker, topic: &str) -> BTreeSet<i64> {
    values(broker, topic).split_whitespace().map(|value| value.parse().unwrap()).collect()
}

#[test(long)]
fn a_chain_of_jobs_fails_over_at_random_moments_and_no_input_lacks_its_output() {
    let mut random = Random::new(seed("link-failovers"));
    for _ in 0..cycles(3) {
        let (mut source, mut target, _profiles) = pair();
        for topic in CHAIN {
            Connection::open(&source).create_topic(topic, 1);
            commit(&source, topic, topic, 0);
        }
        on(&target, &format!("{CREATE} --rate {}", 200_000 + random.below(600_000)));
        let connection = Connection::open(&source);
        let jobs = std::thread::spawn(move || run_jobs(connection));
        assert_eventually!(committed(&target, "raw", "raw") > Some(0), "no checkpoint has the jobs' progress");
        if random.below(2) == 0 {
            target.kill();
            target.start_again();
        }
        testkit::pass_time(Duration::from_millis(random.below(2_000)), "the moment of the disaster");
        source.kill();
        on(&target, "link failover old --yes");
        jobs.join().unwrap();
        for (input, output) in CHAIN.into_iter().zip(&CHAIN[1..]) {
            let (next, written) = (committed(&target, input, input).unwrap(), numbers(&target, output));
            assert!(next <= bounds(&target, input, 0)[1], "the group is ahead of {input}");
            assert_eq!((0..next).find(|number| !written.contains(number)), None, "{output} lacks an output");
        }
    }
}
