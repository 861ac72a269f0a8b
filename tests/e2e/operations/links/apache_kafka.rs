//! Apache Kafka as the source of a link.

use harness::batch::{self, Identity, Record};
use harness::calls::{base_offset, produce_request};
use harness::connection::Connection;
use harness::share_calls::{LAST_EPOCH, SHARE, ShareMember, start_offset};
use harness::{Broker, unused_address};

use super::accidents::assert_follows_no_deletion;
use super::gaps::assert_names_gaps;
use super::{PROMOTE, Profiles, SMALL, assert_migrates, assert_refused, catch_up, on, until_shown, values, write};
use crate::cluster::ended;
use crate::mixed_cluster::kafka_node::KafkaNode;

const ONE_REPLICA: &str = "transaction.state.log.min.isr=1";

fn assert_is_a_source(kafka: &KafkaNode) {
    let source = kafka.as_broker();
    // Kafka listens before it has registered.
    assert_eventually!(ended(&source, &["topic", "create", "_ready"]).0 == Some(0), "Kafka creates no topic");
    let profiles = Profiles::with_old(source.bootstrap());
    let target = profiles.broker(&[]);
    assert_migrates(&source, &target);
    assert_follows_no_deletion(&source, &target);
    assert_names_quota(&source, &profiles);
}

/// Kafka refuses each fetch that exceeds a quota over its window of ten seconds, here with pauses of about a second.
fn assert_names_quota(source: &Broker, profiles: &Profiles) {
    let (target, value) = (profiles.broker(&[]), "x".repeat(11_500));
    on(source, "quota set --client-id ottla-link-old consumer_byte_rate=1000");
    on(source, "topic create limited");
    write(source, "limited --compression none", &value);
    on(&target, "link create old --topics limited --checkpoint-interval 200ms");
    assert!(until_shown(&target, "a quota of the source")["lag_records"].is_null());
    on(source, "quota remove --client-id ottla-link-old consumer_byte_rate");
    catch_up(&target);
    assert_eq!(values(&target, "limited"), value);
}

#[test(needs_tools)]
fn kafka_2_8_with_zookeeper_is_a_source() {
    let [kafka, _zookeeper] = KafkaNode::with_zookeeper(&[&SMALL[..], &[ONE_REPLICA]].concat());
    assert_is_a_source(&kafka);

    let source = kafka.as_broker();
    on(&source, "topic create ancient --config message.format.version=0.10.2");
    let request = produce_request("ancient", 0, batch::encode(Identity::NONE, &[Record::of("a")]));
    assert_eventually!(base_offset(&Connection::open(&source).call(9, &request)).is_ok(), "Kafka takes no record");
    let profiles = Profiles::with_old(source.bootstrap());
    let target = profiles.broker(&[]);
    on(&target, "link create old --topics ancient");
    until_shown(&target, "messages from before Kafka 0.11 at offset 0");
}

#[test(needs_tools)]
fn the_present_kafka_is_a_source() {
    let controller = unused_address();
    let quorum = format!("controller.quorum.voters=1@{controller}");
    let one_replica =
        [ONE_REPLICA, "share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1"];
    let mut kafka = KafkaNode::founder(&controller, &quorum, &[&SMALL[..], &one_replica].concat());
    assert_is_a_source(&kafka);

    // Kafka's stored start offset trails the last acknowledgement of a share group.
    let source = kafka.as_broker();
    on(&source, "topic create jobs");
    on(&source, "config alter --group workers --set share.auto.offset.reset=earliest");
    for values in ["a b", "c"] {
        write(&source, "jobs", values);
        on(&source, &format!("consume jobs --queue workers --follow --max {}", values.split(' ').count()));
    }
    let profiles = Profiles::with_old(source.bootstrap());
    let target = profiles.broker(&[]);
    on(&target, "link create old --topics jobs");
    on(&target, PROMOTE);
    assert_eq!(start_offset(&mut Connection::open(&target), "workers", "jobs", 0), Ok(3));
    let configs = on(&target, "config describe --group workers");
    assert!(serde_json::json!(configs).to_string().contains("earliest"), "{configs:?}");
    assert_keeps_first_records_of_queue(&source, &profiles);
    assert_names_gaps(&mut kafka);
}

/// Kafka stores no start offset before the first acknowledgement. With `latest`, a copy would skip the waiting records.
fn assert_keeps_first_records_of_queue(source: &Broker, profiles: &Profiles) {
    let start_at = |broker| start_offset(&mut Connection::open(broker), "fresh", "tasks", 0);
    let (target, restored) = (profiles.broker(&[]), profiles.broker(&[]));
    on(source, "topic create tasks");
    let (member, mut connection, mut epoch) = (ShareMember::new("fresh", 1), Connection::open(source), 0);
    testkit::wait_until("the member has the partition", || {
        let response = connection.call(SHARE, &member.heartbeat(epoch, &["tasks"]));
        epoch = response.member_epoch;
        response.assignment.is_some_and(|assignment| !assignment.topic_partitions.is_empty())
    });
    write(source, "tasks", "a b");
    assert_eq!(start_at(source), Ok(-1));
    on(&target, "link create old --topics tasks");
    catch_up(&target);
    // As if it were from a deleted group of the same name.
    on(&target, "group reset fresh --topic tasks --to-latest --execute");
    testkit::wait_until("the promotion names the group", || {
        connection.call(SHARE, &member.heartbeat(epoch, &["tasks"]));
        assert_refused(&target, &format!("{PROMOTE} --timeout 2s"), "is not promoted")
            .contains("at the source: `fresh`")
    });
    connection.call(SHARE, &member.heartbeat(LAST_EPOCH, &[]));
    assert_refused(&target, PROMOTE, "`fresh` have no stored start");
    let notes = on(&target, &format!("{PROMOTE} --allow-repeats"))[0]["notes"].to_string();
    assert!(notes.contains("from the beginning: `fresh`") && !notes.contains("other configs"), "{notes}");

    let backup = profiles.path("backup").display().to_string();
    let said = format!("{:?}", ended(source, &["backup", &backup, "--topic", "tasks"]));
    assert!(said.contains("`fresh` has no stored start"), "{said}");
    on(&restored, &format!("restore {backup} --topic tasks"));
    assert_eq!([&target, &restored].map(start_at), [Ok(0), Ok(0)]);
}
