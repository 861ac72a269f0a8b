//! Tests that records leave the disk when somebody erases a key or a topic.

use std::fs;
use std::path::PathBuf;

use harness::Broker;
use harness::tools::output_of;

use crate::cli::ottla;
use crate::cluster::cluster_of;

#[track_caller]
fn succeed(broker: &Broker, line: &str, input: &str) -> String {
    String::from_utf8(output_of(ottla(broker, &[]).args(line.split(' ')), input.as_bytes())).unwrap()
}

#[test]
fn an_idle_partition_is_compacted_by_the_longest_lag() {
    let broker = Broker::own(&["--set", "log.cleaner.backoff.ms=20"]);
    for topic in ["unlimited", "limited"] {
        succeed(&broker, &format!("topic create {topic} --config cleanup.policy=compact"), "");
        succeed(&broker, &format!("produce {topic} -K --null-marker NULL"), "alice:private\nalice:NULL\n");
    }
    succeed(&broker, "topic alter limited --set max.compaction.lag.ms=200", "");
    assert_eventually!(!succeed(&broker, "consume limited", "").contains("private"), "{}", broker.stderr());
    assert!(succeed(&broker, "consume unlimited", "").contains("private"));
}

/// Puts a segment of the log `name` into the quarantine of `broker`, and returns its path.
fn quarantined(broker: &Broker, name: &str) -> PathBuf {
    let file = broker.data_dir().join("quarantine").join(name).join("00000000000000000000.log");
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(&file, "private").unwrap();
    file
}

#[test]
fn only_a_final_deletion_empties_the_quarantine_of_its_topic() {
    let broker = Broker::own(&[]);
    let run = |line: &str| succeed(&broker, line, "");
    let topics = ["erased", "erased-1", "kept", "undeleted", "replaced"];
    let [erased, staying @ ..] = topics.map(|topic| {
        run(&format!("topic create {topic}"));
        quarantined(&broker, &format!("{topic}-0"))
    });
    let of_operator = erased.with_file_name("notes.txt");
    fs::write(&of_operator, "").unwrap();
    run("topic delete kept undeleted replaced");
    run("topic undelete undeleted renamed");
    run("topic create replaced");
    run("topic discard replaced");
    run("topic delete erased --now");
    assert_eventually!(!erased.exists(), "{}", broker.stderr());
    assert!(of_operator.exists() && staying.iter().all(|file| file.exists()), "{}", broker.stderr());

    run("topic delete kept replaced --now");
    assert_eventually!(!staying[1].exists() && !staying[3].exists(), "{}", broker.stderr());
}

#[test]
fn a_node_that_was_down_empties_the_quarantine_of_an_erased_topic() {
    let mut nodes = cluster_of(3);
    for topic in ["erased", "kept"] {
        succeed(&nodes[0], &format!("topic create {topic} --replication-factor 3"), "");
    }
    let logs = ["erased-0", "kept-0"];
    assert_eventually!(logs.iter().all(|log| nodes[2].data_dir().join(log).exists()), "{}", nodes[2].stderr());
    let [erased, kept] = logs.map(|log| quarantined(&nodes[2], log));
    nodes[2].stop();
    succeed(&nodes[0], "topic delete erased --now", "");
    succeed(&nodes[0], "topic delete kept", "");
    nodes[2].start_again_there();
    assert_eventually!(!erased.exists(), "{}", nodes[2].stderr());
    assert!(kept.exists());
}
