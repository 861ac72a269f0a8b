//! Tests of forks, backups and attached topics.

use super::*;

#[test(long)]
fn forks_end_in_either_tier_and_outlast_their_source() {
    let (store, mut broker) = in_both_tiers();
    succeed(&broker, "topic fork t whole");
    succeed(&broker, "topic fork t local --local");
    let cuts = [("between-objects", 3), ("in-an-object", 5), ("between-tiers", 6), ("on-disk", 8)];
    for (fork, end) in cuts {
        succeed(&broker, &format!("topic fork t {fork} --until @{}", time_of(end - 1)));
        assert_reads(&broker, fork, 0..end);
    }
    succeed(&broker, "topic delete --now t");
    testkit::wait_until("the source's objects are gone", || !succeed(&broker, "tier status").contains("still"));
    crash(&mut broker);
    assert_reads(&broker, "local", 6..9);
    for (fork, end) in cuts.into_iter().chain([("whole", 9)]) {
        write(&broker, fork, 20..21);
        move_to_store(&broker, fork);
        assert_reads(&broker, fork, (0..end).chain([20]));
        succeed(&broker, &format!("topic delete --now {fork}"));
    }
    store.await_empty();
}

#[test(long)]
fn uploaded_transactions_that_a_fork_cuts_keep_their_results() {
    let (_store, mut broker) = in_both_tiers();
    let [mut aborts, mut commits] = ["aborts", "commits"].map(|id| Writer::start(&broker, id, 600_000));
    for number in [9, 11] {
        write_in(&mut aborts, "t", number);
        write_in(&mut commits, "t", number + 1);
    }
    aborts.abort();
    commits.commit();
    await_status(&broker, "t", "latest", 15);
    move_to_store(&broker, "t");
    succeed(&broker, &format!("topic fork t cut --until @{}", time_of(10)));
    write(&broker, "cut", 20..21);
    assert_reads(&broker, "cut --read-committed", (0..9).chain([10, 20]));
    assert_reads(&broker, "t --read-committed", (0..9).chain([10, 12]));
    succeed(&broker, "topic delete --now t");
    move_to_store(&broker, "cut");
    crash(&mut broker);
    assert_reads(&broker, "cut --read-committed", (0..9).chain([10, 20]));
}

#[test(long)]
fn a_backup_skips_no_record_whose_download_outlasts_the_fetch() {
    let (store, mut broker) = in_both_tiers();
    // A segment has about 200 bytes.
    let slow = ["remote.fetch.max.wait.ms=1", "remote.log.manager.fetch.max.bytes.per.second=150"];
    broker.set_options(store.options(&slow));
    crash(&mut broker);
    let backup = broker.home().join("backup");
    succeed(&broker, &format!("backup {}", backup.display()));
    let other_store = DirectoryStore::new();
    let restored = other_store.broker(&[]);
    succeed(&restored, &format!("restore {}", backup.display()));
    assert_reads(&restored, "t", 0..9);
    await_status(&restored, "t", "latest", 9);
    move_to_store(&restored, "t");
    assert_reads(&restored, "t", 0..9);
}

#[test(long)]
fn a_new_cluster_attaches_the_uploaded_records_of_a_lost_one() {
    let (store, lost) = in_both_tiers();
    succeed(&lost, "topic delete-records t -p 0 --before 4");
    move_to_store(&lost, "t");
    store.await_count(".log", 2);
    drop(lost);
    let (originals, mut broker) = (store.objects(".log"), store.broker(&[]));
    let listed = json_lines(succeed(&broker, "tier list --json").as_bytes()).remove(0);
    assert_eq!([&listed["name"], &listed["state"]], ["t", "other cluster"]);
    succeed(&broker, "tier attach t");
    write(&broker, "t", 9..10);
    assert_reads(&broker, "t", 4..10);
    await_status(&broker, "t", "borrowed_bytes", 0);
    assert!(originals.iter().all(|object| object.exists()));

    broker.kill();
    std::fs::remove_dir_all(store.path().join(listed["prefix"].as_str().unwrap())).unwrap();
    broker.start_again();
    assert_reads(&broker, "t --from 5", 5..10);
    await_report(&broker, 0, "");
}

/// The fork's copy of the cut segment also has later records of the source.
#[test(long)]
fn a_fork_that_loses_its_manifest_keeps_its_own_records() {
    let (store, mut broker) = in_both_tiers();
    succeed(&broker, &format!("topic fork t cut --until @{}", time_of(3)));
    succeed(&broker, "topic delete --now t");
    testkit::wait_until("the source's objects are gone", || !succeed(&broker, "tier status").contains("still"));
    let manifest = store.objects("/manifest").remove(0);
    write(&broker, "cut", 20..24);
    std::fs::remove_file(&manifest).unwrap();
    move_to_store(&broker, "cut");
    assert_reads(&broker, "cut", (0..4).chain(20..24));

    broker.kill();
    std::fs::remove_file(&manifest).unwrap();
    assert_reads(&attach_to_new_cluster(&store), "t", (0..4).chain(20..24));
}

#[test(long)]
fn readers_of_an_attached_topic_get_an_error_for_a_lost_segment() {
    let (store, lost) = in_both_tiers();
    move_to_store(&lost, "t");
    drop(lost);
    for object in [&store.objects("/manifest")[0], &store.objects(".meta")[1]] {
        std::fs::remove_file(object).unwrap();
    }
    let broker = attach_to_new_cluster(&store);
    assert_eq!([0, 3, 6].map(|offset| fetch_error(&broker, offset)), ["None", "CorruptMessage", "None"]);
    await_report(&broker, 1, "is missing");
}

/// Starts a cluster, and attaches the only topic of `store` by its prefix as `t`.
fn attach_to_new_cluster(store: &DirectoryStore) -> Broker {
    let broker = store.broker(&[]);
    let listed = json_lines(succeed(&broker, "tier list --json").as_bytes()).remove(0);
    succeed(&broker, &format!("tier attach {} t", listed["prefix"].as_str().unwrap()));
    broker
}
