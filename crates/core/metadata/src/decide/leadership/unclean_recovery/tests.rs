//! A partition without a replica in sync gets the leader with the best log, and waits only for replicas that may have a
//! better one.

use super::*;
use crate::decide::leadership::quorum_loss_recovery::after_rollback;
use crate::decide::leadership::replica_log_comparison::tests::log;
use crate::decide::{
    ElectLeaders, ElectionType, FenceBroker, MetadataOp, RegisterBroker, UnfenceBroker, after_lost_quorum, decide,
    unclean_elections,
};
use crate::features::{OLDEST_OTTLA_LEVEL, OTTLA_FEATURE};
use crate::records::{FeatureRange, RegisterBrokerRecord};
use crate::testing::{DEFAULTS, add_described, after, described, ids, image, uuid, with_elr};
use crate::{Endpoint, SecurityProtocol};

const TWO_IN_SYNC: TopicReplicationDefaults = TopicReplicationDefaults { min_insync_replicas: 2, ..DEFAULTS };

fn features() -> Vec<FeatureRange> {
    let range = |(name, max): (&str, i16)| FeatureRange {
        name: name.into(),
        min_supported_version: 0,
        max_supported_version: max,
    };
    [("metadata.version", 30), ("eligible.leader.replicas.version", 1), (OTTLA_FEATURE, OLDEST_OTTLA_LEVEL)]
        .map(range)
        .into()
}

/// Returns a cluster of the brokers 0 to 2 with one partition, without the feature of eligible leaders.
fn cluster(partition: &str, fenced: &[i32]) -> Image {
    let broker = |id: i32| RegisterBrokerRecord {
        broker_id: BrokerId(id),
        broker_epoch: i64::from(id) + 100,
        fenced: fenced.contains(&id),
        features: features(),
        log_dirs: vec![uuid(id as u8 + 200)],
        ..Default::default()
    };
    let mut image = image(&[0, 1, 2].map(|id| broker(id).into()));
    add_described(&mut image, &[partition]);
    image
}

fn state(image: &Image) -> String {
    let text = described(&image.topic("t").unwrap().partitions[0]);
    text.split(" @").next().unwrap().trim_start_matches("on 0,1,2 ").to_owned()
}

/// Returns the logs of the brokers 0 to 2. `down` and `silent` stand for none.
fn logs(texts: [&str; 3]) -> ReplicaLogs {
    let known = (0..).zip(texts).filter(|(_, text)| !matches!(*text, "down" | "silent"));
    [((uuid(50), PartitionIndex(0)), known.map(|(broker, text)| log(broker, text)).collect())].into()
}

/// Returns the cluster in which the brokers are fenced whose log is `down`.
fn cluster_with(partition: &str, texts: [&str; 3]) -> Image {
    let down: Vec<i32> = (0..).zip(texts).filter(|(_, text)| *text == "down").map(|(id, _)| id).collect();
    cluster(&format!("on 0,1,2 {partition}"), &down)
}

fn commit(image: &Image, defaults: &TopicReplicationDefaults, intent: &MetadataOp) -> Image {
    after(image, decide(image, defaults, intent).unwrap().records)
}

fn recovered(image: &Image, defaults: &TopicReplicationDefaults, texts: [&str; 3], starting: &[i32]) -> String {
    let intent = MetadataOp::RecoverPartitions(RecoverPartitions {
        logs: logs(texts),
        starting: ids(starting),
        ..Default::default()
    });
    state(&commit(image, defaults, &intent))
}

const LONG: &str = "e1@0 end 20 intact";
const SHORT: &str = "e1@0 end 10 intact";
const LONG_DOUBTFUL: &str = "e1@0 end 20";
const SHORT_DOUBTFUL: &str = "e1@0 end 10";
const NEW_DISK: &str = "end 0";

#[test]
fn the_best_log_leads_once_no_absent_one_can_be_better() {
    for (before, texts, expected) in [
        // An eligible leader needs nobody, unless its log is gone.
        ("elr 1,2", ["down", LONG, "down"], "isr 1 leader 1 elr 2"),
        ("elr 1,2", ["silent", LONG, "down"], "isr 1 leader 1 elr 2"),
        ("elr 1,2", [SHORT, NEW_DISK, "down"], "isr - leader - elr 1,2"),
        ("elr 1,2", [SHORT, NEW_DISK, LONG], "isr 2 leader 2"),
        // Two of three crashed nodes are back.
        ("elr 2 last 1", [LONG, LONG, "down"], "isr 1 leader 1 elr 2"),
        ("elr 2 last 1", [SHORT_DOUBTFUL, LONG, "down"], "isr 1 leader 1 elr 2"),
        ("elr 2 last 1", ["end 0 intact", "end 0 intact", "down"], "isr 1 leader 1 elr 2"),
        // A claim may come from a restored snapshot.
        ("elr 2 last 1", [LONG, SHORT, "down"], "isr 0 leader 0 elr 2"),
        ("elr 2 last 1", ["e1@0 end 20 hw 11 intact", SHORT, "down"], "isr - leader - elr 2 last 1"),
        ("elr 2 last 1", [SHORT, "e1@0 end 20 hw 11 intact", "down"], "isr - leader - elr 2 last 1"),
        ("elr 2 last 1", ["down", SHORT, "down"], "isr - leader - elr 2 last 1"),
        ("elr 2 last 1", [NEW_DISK, SHORT, "down"], "isr - leader - elr 2 last 1"),
        ("elr 2 last 1", ["end 0 intact", SHORT, "down"], "isr - leader - elr 2 last 1"),
        ("last 1", [SHORT, SHORT, "silent"], "isr - leader - last 1"),
        ("last 1", [NEW_DISK, LONG, NEW_DISK], "isr 1 leader 1"),
        // After a power failure, each absent replica may have more.
        ("elr 2 last 1", [LONG_DOUBTFUL, LONG_DOUBTFUL, "down"], "isr - leader - elr 2 last 1"),
        ("last 1,2", [LONG, SHORT_DOUBTFUL, "down"], "isr - leader - last 1,2"),
        ("last 1,2", [LONG_DOUBTFUL, SHORT_DOUBTFUL, NEW_DISK], "isr 0 leader 0 recovers"),
        ("", [NEW_DISK, SHORT_DOUBTFUL, LONG_DOUBTFUL], "isr 2 leader 2 recovers"),
        ("", [SHORT_DOUBTFUL, "start 50 end 50", NEW_DISK], "isr 1 leader 1 recovers"),
        // The disk of broker 0 has changed the epoch of its last batch.
        ("last 1", ["e1@0 e3@9 end 10 hw 10", "e1@0 end 20 hw 10", NEW_DISK], "isr 1 leader 1 recovers"),
        ("last 0,1", ["e1@0 e3@9 end 10 hw 10", "e1@0 end 20 hw 20", NEW_DISK], "isr 1 leader 1 recovers"),
        // An unclean election has given up the records of broker 1.
        ("last 0", ["e1@0 e3@9 end 10 hw 10", "e1@0 end 20 hw 20", NEW_DISK], "isr 0 leader 0 recovers"),
        // A damaged log leads only if no whole one has its committed records.
        ("last 0,1", ["e1@0 end 10 hw 10 damaged", SHORT_DOUBTFUL, SHORT], "isr 1 leader 1 recovers"),
        ("last 0", ["e1@0 end 10 hw 10 damaged", SHORT_DOUBTFUL, NEW_DISK], "isr 1 leader 1 recovers"),
        ("last 0", ["e1@0 e2@5 end 10 hw 5 damaged", SHORT_DOUBTFUL, NEW_DISK], "isr 0 leader 0 recovers"),
        ("last 0,1", ["e1@0 end 11 hw 10 damaged", SHORT_DOUBTFUL, SHORT], "isr 0 leader 0 recovers"),
        ("last 0,1", ["e1@0 end 11 hw 10 damaged intact", SHORT, "down"], "isr 1 leader 1 last 0"),
        ("last 0,1", ["e1@0 end 11 hw 11 damaged intact", SHORT, SHORT], "isr 0 leader 0"),
        // The later epoch of broker 0 was never committed, and offset 10 of epoch 1 may have been.
        ("last 1,2", ["e1@0 e2@10 end 15 intact", "e1@0 end 11 intact", "down"], "isr 1 leader 1 last 2"),
        ("last 1,2", ["e1@0 e2@10 end 15", "e1@0 end 11", SHORT_DOUBTFUL], "isr 1 leader 1 recovers"),
    ] {
        let image = with_elr(&cluster_with(before, texts));
        assert_eq!(recovered(&image, &TWO_IN_SYNC, texts, &[]), expected, "{before}: {texts:?}");
    }
}

#[test]
fn an_election_is_counted_as_unclean_only_once() {
    for (before, texts, can_be_refuted) in [
        ("elr 2 last 1", [SHORT, SHORT, "down"], true),
        // These leave no doubt, so a broker reports them only if its high watermark proves the loss.
        ("last 0,1", [SHORT, SHORT, "down"], true),
        ("elr 1,2", ["down", LONG, "down"], true),
        // The election has been counted already.
        ("last 1,2", [LONG_DOUBTFUL, SHORT_DOUBTFUL, NEW_DISK], false),
    ] {
        let elect = MetadataOp::RecoverPartitions(RecoverPartitions { logs: logs(texts), ..Default::default() });
        let image = commit(&with_elr(&cluster_with(before, texts)), &TWO_IN_SYNC, &elect);
        let leader_epoch = image.topic("t").unwrap().partitions[0].leader_epoch;
        let election = RefutedElection { topic_id: uuid(50), index: PartitionIndex(0), leader_epoch };
        let refute =
            MetadataOp::RecoverPartitions(RecoverPartitions { refuted: vec![election; 2], ..Default::default() });
        let counted = |image: &Image| refuted_elections(&decide(image, &TWO_IN_SYNC, &refute).unwrap().records).count();
        assert_eq!(counted(&image), usize::from(can_be_refuted), "{before}");
        let next = commit(&image, &TWO_IN_SYNC, &refute);
        assert_eq!((counted(&next), state(&next)), (0, state(&image)), "{before}");
    }
}

#[test]
fn an_election_leaves_no_doubt_if_the_absent_replica_was_behind_or_the_leader_has_not_crashed() {
    for (before, texts) in [("last 0,1", [SHORT, SHORT, "down"]), ("elr 1,2", ["down", LONG, "down"])] {
        let elect = MetadataOp::RecoverPartitions(RecoverPartitions { logs: logs(texts), ..Default::default() });
        let image = commit(&with_elr(&cluster_with(before, texts)), &TWO_IN_SYNC, &elect);
        let partition = &image.topic("t").unwrap().partitions[0];
        assert!(partition.leader.is_some() && partition.doubtful_election() == DoubtfulElection::default(), "{before}");
    }
}

#[test]
fn two_intact_replicas_that_were_in_sync_at_an_outage_leave_no_doubt() {
    for (in_sync, texts, is_doubtful) in [
        (&[0, 1, 2][..], [SHORT, SHORT, "down"], false),
        (&[1, 2], [SHORT, SHORT, "down"], true),
        (&[0, 1, 2], [SHORT_DOUBTFUL, SHORT, "down"], true),
    ] {
        let in_sync_at_outage = [((uuid(50), PartitionIndex(0)), ids(in_sync))].into();
        let elect = RecoverPartitions { logs: logs(texts), in_sync_at_outage, ..Default::default() };
        let image = with_elr(&cluster_with("elr 2 last 1", texts));
        let image = commit(&image, &TWO_IN_SYNC, &MetadataOp::RecoverPartitions(elect));
        let partition = &image.topic("t").unwrap().partitions[0];
        assert!(partition.leader.is_some());
        assert_eq!(partition.doubtful_election() != DoubtfulElection::default(), is_doubtful, "{in_sync:?}");
    }
}

#[test]
fn a_claim_is_enough_where_one_replica_commits_and_no_other_is_starting() {
    let texts = ["down", LONG, "down"];
    let image = with_elr(&cluster_with("last 1", texts));
    assert_eq!(recovered(&image, &DEFAULTS, texts, &[]), "isr 1 leader 1");
    assert_eq!(recovered(&image, &DEFAULTS, texts, &[0]), "isr - leader - last 1");
}

#[test]
fn logs_of_earlier_epochs_do_not_count() {
    let image = with_elr(&cluster("on 0,1,2 elr 1", &[]));
    let current = log(1, LONG);
    for outdated in [
        ReplicaLog { broker_epoch: 7, ..current.clone() },
        ReplicaLog { leader_epoch: record::LeaderEpoch(3), ..current },
    ] {
        let logs = [((uuid(50), PartitionIndex(0)), vec![outdated])].into();
        let intent = MetadataOp::RecoverPartitions(RecoverPartitions { logs, ..Default::default() });
        assert_eq!(decide(&image, &TWO_IN_SYNC, &intent).unwrap().records, []);
    }
}

#[test]
fn an_unclean_election_takes_the_best_live_log() {
    let texts = [NEW_DISK, SHORT_DOUBTFUL, "down"];
    let image = with_elr(&cluster_with("elr 2", texts));
    let unclean = TopicReplicationDefaults { unclean_leader_election: true, ..TWO_IN_SYNC };
    assert_eq!(recovered(&image, &unclean, texts, &[]), "isr 1 leader 1 recovers");
    assert_eq!(recovered(&image, &unclean, texts, &[2]), "isr - leader - elr 2");

    let asked = |texts| {
        let intent = ElectLeaders { election_type: ElectionType::Unclean, partitions: None, logs: logs(texts) };
        decide(&image, &TWO_IN_SYNC, &MetadataOp::ElectLeaders(intent)).unwrap().records
    };
    assert_eq!(state(&after(&image, asked(texts))), "isr 1 leader 1 recovers");
    assert_eq!(unclean_elections(&image, &asked(texts)).count(), 1);
    assert_eq!(asked([NEW_DISK, "silent", "down"]), []);
}

#[test]
fn without_eligible_leaders_the_last_replica_in_sync_is_compared_too() {
    let image = cluster("on 0,1,2 isr 1", &[1]);
    let image = commit(&image, &TWO_IN_SYNC, &MetadataOp::UnfenceBroker(UnfenceBroker { id: BrokerId(1), epoch: 101 }));
    assert_eq!(state(&image), "isr 1 leader -");
    assert_eq!(recovered(&image, &TWO_IN_SYNC, [SHORT, LONG, SHORT], &[]), "isr 1 leader 1");
    assert_eq!(recovered(&image, &TWO_IN_SYNC, [SHORT, NEW_DISK, LONG], &[]), "isr 2 leader 2 recovers");
}

/// Registers a new process of a broker. The epochs are those of its clean shutdown and of its notes, and `dir` is its
/// log directory.
fn restarted(image: &Image, id: i32, (previous_epoch, continued_epoch): (i64, i64), dir: u8) -> Image {
    let endpoint =
        Endpoint { listener: "L".into(), host: "h".into(), port: 1, security_protocol: SecurityProtocol::Plaintext };
    let registration = RegisterBroker {
        id: BrokerId(id),
        cluster_id: image.cluster_id(),
        incarnation: uuid(image.end().offset.0 as u8),
        endpoints: vec![endpoint],
        features: features(),
        log_dirs: vec![uuid(dir)],
        previous_epoch,
        continued_epoch,
        applied: None,
        rollback_noticed_ms: None,
        rack: None,
        previous_is_gone: true,
        is_other_controller: false,
    };
    commit(image, &TWO_IN_SYNC, &MetadataOp::RegisterBroker(registration))
}

#[test]
fn a_crashed_broker_stays_known_only_with_its_epoch_and_its_directories() {
    for (before, epochs, dir, expected) in [
        ("elr 1,2", (101, 101), 201, "isr - leader - elr 1,2 last 1"),
        ("elr 1,2", (101, -1), 201, "isr - leader - elr 1,2 last 1"),
        ("elr 1,2", (-1, 101), 201, "isr - leader - elr 2 last 1"),
        ("elr 1,2", (-1, 90), 201, "isr - leader - elr 2 last 2"),
        ("elr 1,2", (90, 90), 201, "isr - leader - elr 2 last 2"),
        ("elr 1,2", (-1, 101), 77, "isr - leader - elr 2 last 2"),
        ("last 1", (-1, 101), 201, "isr - leader - last 1"),
        ("last 1", (101, -1), 201, "isr - leader -"),
        ("isr 1,2 leader 1", (-1, 101), 201, "isr 2 leader 2 last 1"),
        // The others continue committing.
        ("isr 0,1,2 leader 1", (-1, 101), 201, "isr 0,2 leader 0"),
    ] {
        let image = with_elr(&cluster(&format!("on 0,1,2 {before}"), &[]));
        assert_eq!(state(&restarted(&image, 1, epochs, dir)), expected, "{before}: {epochs:?} {dir}");
    }
}

#[test]
fn a_last_leader_with_a_new_disk_does_not_lead_where_logs_are_not_compared() {
    let of_kafka = RegisterBrokerRecord { broker_id: BrokerId(0), fenced: true, ..Default::default() };
    let image = after(&with_elr(&cluster("on 0,1,2 isr 1 leader 1", &[2])), vec![of_kafka.into()]);
    let image = commit(&image, &TWO_IN_SYNC, &MetadataOp::FenceBroker(FenceBroker { id: BrokerId(1), epoch: 101 }));
    for (dir, expected) in [(201, "isr 1 leader 1 recovers"), (77, "isr - leader -")] {
        let image = restarted(&image, 1, (-1, -1), dir);
        let unfence = UnfenceBroker { id: BrokerId(1), epoch: image.broker(BrokerId(1)).unwrap().epoch };
        assert_eq!(state(&commit(&image, &TWO_IN_SYNC, &MetadataOp::UnfenceBroker(unfence))), expected);
    }
}

#[test]
fn a_partition_that_loses_its_leader_names_it_for_the_controllers_of_kafka() {
    let image = with_elr(&cluster("on 0,1,2 isr 2 leader 2 elr 1", &[0, 1]));
    let image = commit(&image, &TWO_IN_SYNC, &MetadataOp::FenceBroker(FenceBroker { id: BrokerId(2), epoch: 102 }));
    assert_eq!(state(&image), "isr - leader - elr 1,2 last 2");
}

#[test]
fn one_of_several_last_known_replicas_leads_where_logs_are_no_longer_compared() {
    let of_kafka = RegisterBrokerRecord { broker_id: BrokerId(0), fenced: true, ..Default::default() };
    let image = after(&with_elr(&cluster("on 0,1,2 last 1,2", &[1, 2])), vec![of_kafka.into()]);
    let unfence = MetadataOp::UnfenceBroker(UnfenceBroker { id: BrokerId(2), epoch: 102 });
    assert_eq!(state(&commit(&image, &TWO_IN_SYNC, &unfence)), "isr 2 leader 2 recovers");
}

#[test]
fn after_a_lost_quorum_epochs_and_producer_ids_skip_ahead_and_logs_are_compared() {
    let image = with_elr(&cluster("on 0,1,2 isr 0 leader 0 elr 2", &[]));
    let image = after(&image, after_lost_quorum(&image));
    let partition = &image.topic("t").unwrap().partitions[0];
    assert_eq!(described(partition), "on 0,1,2 isr - leader - @1000004/1000009");
    assert_eq!(image.next_producer_id().0, 1_000_000_000);
}

#[test]
fn a_log_with_an_epoch_that_no_known_leader_had_raises_the_epoch_in_one_decision() {
    for (text, epoch) in [("e4@0 end 20 intact", 1_000_004), ("e70000000@0 end 20 intact", 71_000_000)] {
        let texts = [text, "down", "down"];
        let report = MetadataOp::RecoverPartitions(RecoverPartitions { logs: logs(texts), ..Default::default() });
        let image = commit(&with_elr(&cluster_with("elr 2", texts)), &DEFAULTS, &report);
        let partition = &image.topic("t").unwrap().partitions[0];
        assert_eq!(described(partition), format!("on 0,1,2 isr - leader - @{epoch}/1000009"));
    }
}

#[test]
fn a_missed_registration_leaves_no_outdated_replica_in_sync() {
    let image = with_elr(&cluster("on 0,1,2 isr 0,1 leader 0", &[]));
    assert_eq!(state(&restarted(&image, 0, (500, 500), 200)), "isr - leader -");
}

#[test]
fn a_missed_registration_marks_the_partitions_that_may_have_moved_to_the_broker() {
    let image = restarted(&with_elr(&cluster("on 2 isr 2 leader 2", &[])), 0, (500, 500), 200);
    assert!(crate::decide::has_outlived_a_quorum(&image.topic("t").unwrap().partitions[0]));
}

#[test]
fn a_second_rollback_compares_the_logs_again() {
    let image = with_elr(&cluster("on 0,1,2 isr 0 leader 0", &[]));
    let image = after(&image, after_lost_quorum(&image));
    let rules = PartitionChangeRules::new(&image, &DEFAULTS);
    let image = after(&image, after_rollback(&rules, BrokerId(1), Some(crate::rollback::mark(1)), std::iter::empty()));
    assert_eq!(image.topic("t").unwrap().partitions[0].leader_epoch, LeaderEpoch(2_000_004));
}

#[test]
fn a_missing_log_holds_the_election_only_during_a_rollback() {
    let image = with_elr(&cluster("on 0,1,2 isr 0 leader 0", &[]));
    let accepted = after(&image, after_lost_quorum(&image));
    let pending = after(&accepted, vec![crate::rollback::mark(1)]);
    let elects = |image: &Image, texts| {
        let mut logs = logs(texts);
        logs.values_mut().flatten().for_each(|log| log.leader_epoch = LeaderEpoch(1_000_004));
        !super::decide(image, &DEFAULTS, &RecoverPartitions { logs, ..Default::default() }).records.is_empty()
    };
    assert!(!elects(&pending, [SHORT, NEW_DISK, LONG]));
    assert!(elects(&pending, [SHORT, LONG, LONG]) && elects(&accepted, [SHORT, NEW_DISK, LONG]));
}
