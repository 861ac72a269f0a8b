//! Tests that a deleted topic is gone for clients, comes back whole, and is removed when it is no longer wanted.

use super::*;
use crate::request_cost::strace::{Tracer, require_strace};
use crate::transactions::writer::Writer;

#[test]
fn a_topic_comes_back_with_its_records_configs_and_offsets_after_a_restart() {
    let mut broker = Broker::own(&SMALL);
    topic(&broker, &["create", "t", "--partitions", "2", "--config", "max.message.bytes=4242"]);
    append(&broker, "t", &["a", "b"]);
    Writer::start(&broker, "open", 60_000).write("t", 0, &[Record::of("unfinished")]);
    append(&broker, "t", &["c"]);
    commit(&broker, "t", 2);
    assert_says(&broker, &["delete", "t"], 0, "`ottla topic undelete t` brings it back until");
    assert_eq!(committed(&broker, "t"), -1);
    let listed = topic(&broker, &["list", "--deleted"]).remove(0);
    assert_eq!(listed["incomplete_partitions"], serde_json::json!([]));
    assert_eq!(listed["kept_until"].as_i64().unwrap() - listed["deleted_at"].as_i64().unwrap(), 86_400_000);

    broker.kill();
    broker.start_again();
    assert_eq!(topic(&broker, &["undelete", "t", "--dry-run"])[0]["partitions"][0]["aborted_transactions"], 1);
    assert_eq!(topic(&broker, &["list"]), [Value::Null; 0]);
    assert_eq!(topic(&broker, &["undelete", "t"])[0]["partitions"][0]["latest"], 5);
    assert_eq!(committed(&broker, "t"), 2);
    append(&broker, "t", &["d"]);
    assert_eq!(values(&broker, "t"), ["a", "b", "c", "d"]);
    assert_says(&broker, &["describe", "t", "--configs"], 0, "4242");
    assert_says(&broker, &["undelete", "t", "again"], 4, "no such deleted topic");
}

#[test]
fn one_of_several_deleted_topics_comes_back_beside_a_new_one_of_its_name() {
    let broker = Broker::own(&SMALL);
    let [first, _] = [("first", 1), ("second", 0)].map(|(value, offset)| {
        topic(&broker, &["create", "t"]);
        append(&broker, "t", &[value]);
        commit(&broker, "t", offset);
        topic(&broker, &["delete", "t"])[0]["id"].as_str().unwrap().to_owned()
    });
    topic(&broker, &["create", "t"]);
    assert_says(&broker, &["undelete", "t", "old"], 1, &first);
    assert_says(&broker, &["undelete", "t", "--id", &first], 4, "another name");
    topic(&broker, &["undelete", "t", "old", "--id", &first]);
    assert_eq!((values(&broker, "old"), committed(&broker, "old")), (vec!["first".to_owned()], 1));
    assert_eq!((values(&broker, "t"), committed(&broker, "t")), (Vec::new(), -1));
    assert_eq!(topic(&broker, &["list", "--deleted"]).len(), 1);
}

#[test]
fn nothing_is_kept_with_the_option_now_or_after_the_delay() {
    let broker = Broker::own(&[]);
    for name in ["now", "later", "kept"] {
        topic(&broker, &["create", name]);
    }
    topic(&broker, &["create", "brief", "--config", "file.delete.delay.ms=200"]);
    topic(&broker, &["delete", "later", "brief", "kept"]);
    let discarded = topic(&broker, &["delete", "now", "later", "--now"]);
    assert!(discarded.len() == 2 && discarded.iter().all(|topic| topic["kept_until"].is_null()), "{discarded:?}");
    for name in ["now", "later", "brief"] {
        assert_eventually!(kept_logs(&broker, name).is_empty(), "the log of `{name}` is still there");
        assert_says(&broker, &["undelete", name], 4, "no such deleted topic");
    }
    topic(&broker, &["create", "kept"]);
    assert_says(&broker, &["delete", "kept", "--now"], 0, "an earlier topic `kept` is still kept");
    assert_eventually!(kept_logs(&broker, "kept").len() == 1, "only the earlier log of `kept` must stay");
    assert_says(&broker, &["delete", "now", "--now"], 4, "`now`");
}

#[test(needs_tools)]
fn no_undelete_is_promised_if_the_disk_has_no_room_to_keep_the_topic() {
    require_strace();
    let broker = Broker::own(&[]);
    topic(&broker, &["create", "t", "--partitions", "2"]);
    let id: client::TopicId = topic(&broker, &["describe", "t"])[0]["id"].as_str().unwrap().parse().unwrap();
    let note = broker.data_dir().join(format!(".ottla-kept-{:032x}.tmp", u128::from_be_bytes(id.0)));
    let tracer =
        Tracer::attach_with(&broker, &["-P", note.to_str().unwrap(), "-e", "inject=?open,openat:error=ENOSPC"]);
    assert_says(&broker, &["delete", "t"], 0, "can't be undeleted at present: no broker offers the records of 2");
    drop(tracer.finish());
    assert_eq!(topic(&broker, &["list", "--deleted"])[0]["incomplete_partitions"], serde_json::json!([0, 1]));
    assert_says(&broker, &["undelete", "t"], 1, "partition 0 is incomplete");
}

#[test]
fn a_topic_with_an_incomplete_partition_stays_deleted() {
    let broker = Broker::own(&[]);
    topic(&broker, &["create", "t", "--partitions", "3"]);
    topic(&broker, &["delete", "t"]);
    let lost = kept_logs(&broker, "t").into_iter().find(|name| name.starts_with("t-1.")).unwrap();
    std::fs::remove_dir_all(broker.data_dir().join(lost)).unwrap();
    let (code, said) = attempt(&broker, &["undelete", "t"]);
    assert!(code == 1 && said.contains("partition 1 is incomplete") && !said.contains("partition 0"), "{said}");
    assert_eq!((topic(&broker, &["list"]).len(), topic(&broker, &["list", "--deleted"]).len()), (0, 1));
}
