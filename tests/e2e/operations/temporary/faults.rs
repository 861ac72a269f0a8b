//! Tests that a temporary cluster makes each fault that `ottla fault` asks for, and reports whether it was met.

use super::Workplace;

const SEED: &str = r#"{"topic": "orders", "key": "a", "value": "first"}
{"topic": "notes", "partitions": 1}"#;

#[test]
fn a_refused_batch_is_not_stored_and_other_topics_are_spared() {
    let script = "
        ottla fault error TOPIC_AUTHORIZATION_FAILED --request Produce --topic orders
        ottla fault error NOT_COORDINATOR --group absent --count 2
        echo spared | ottla produce notes
        echo refused | ottla produce orders 2> said || grep -o 'TOPIC_AUTHORIZATION_FAILED' said
        echo second | ottla produce orders
        ottla consume orders; ottla consume notes; ottla fault clear | tr -s ' '; ottla fault list --json";
    let expected = "\
fault 1 waits: answer 1 Produce request for topic orders with TOPIC_AUTHORIZATION_FAILED
fault 2 waits: answer 2 requests for group absent with NOT_COORDINATOR
TOPIC_AUTHORIZATION_FAILED
first
second
spared
ID MET FAULT
 1 1 of 1 answer 1 Produce request for topic orders with TOPIC_AUTHORIZATION_FAILED
 2 0 of 2 answer 2 requests for group absent with NOT_COORDINATOR
";
    assert_eq!(Workplace::with_seed(SEED).script("--faults --seed seed.json", script), expected);
}

#[test(needs_tools)]
fn a_lost_acknowledgement_makes_a_duplicate_unless_the_producer_is_idempotent() {
    harness::tools::require("kcat", &["-V"]);
    let script = "
        for idempotent in false true; do
            ottla fault lose-response --request Produce > /dev/null
            echo $idempotent | kcat -b $OTTLA_BOOTSTRAP -P -E -t notes -X enable.idempotence=$idempotent
        done
        ottla consume notes";
    assert_eq!(Workplace::with_seed(SEED).script("--faults --seed seed.json", script), "false\nfalse\ntrue\n");
}

#[test]
fn a_late_response_comes_after_the_batch_is_stored() {
    let script = "
        ottla fault delay 1h --request Produce > /dev/null
        echo late | ottla produce notes & producer=$!
        ottla consume notes --follow --max 1
        kill -0 $producer
        ottla fault cut-connections
        wait $producer
        ottla consume notes";
    let expected = "late\nfault 2 has happened: cut all connections\nlate\n";
    assert_eq!(Workplace::with_seed(SEED).script("--faults --seed seed.json", script), expected);
}

#[test]
fn leaders_move_and_each_node_stops_and_returns_with_its_ports() {
    let script = r#"
        leader() { ottla topic describe orders --json | jq '.partitions[0].leader'; }
        for node in 1 2 3; do
            [[ $(leader) == $node ]] || ottla fault move-leader orders --node $node > /dev/null
            leader
            ottla fault stop-node $node > /dev/null
            echo "without $node" | ottla produce orders
            ottla fault stop-node 2 2>&1 || true
            ottla fault start-node $node > /dev/null
        done
        ottla consume orders
        ottla schema list"#;
    let refusals =
        (1..=3).map(|node| format!("{node}\nerror: node {node} is stopped, and only one can be at a time\n"));
    let expected = refusals.collect::<String>() + "first\nwithout 1\nwithout 2\nwithout 3\n";
    let output = Workplace::with_seed(SEED).script("--faults --nodes 3 --console 0 --seed seed.json", script);
    assert!(output.starts_with(&expected), "{output}");
}

#[test]
fn a_stopped_node_refuses_connections_and_can_lead_as_soon_as_it_is_back() {
    let script = "
        first=${OTTLA_BOOTSTRAP%%,*}
        ottla fault stop-node 1 > /dev/null
        (: < /dev/tcp/${first/://}) 2>&1 | grep -o -m 1 'Connection refused' || true
        ottla fault start-node 1 > /dev/null
        ottla topic describe orders --bootstrap $first --json | jq '.partitions[0].isr | length'";
    let output = Workplace::with_seed(SEED).script("--faults --nodes 3 --seed seed.json", script);
    assert_eq!(output, "Connection refused\n3\n");
}

#[test]
fn clear_ends_a_delay() {
    let script = "
        ottla fault delay 1h --request Produce > /dev/null
        echo late | timeout 25 ottla produce notes & producer=$!
        ottla consume notes --follow --max 1
        ottla fault clear > /dev/null
        wait $producer";
    assert_eq!(Workplace::with_seed(SEED).script("--faults --seed seed.json", script), "late\n");
}

#[test]
fn a_refused_request_for_metadata_creates_no_topic() {
    let script = "
        ottla fault error TOPIC_AUTHORIZATION_FAILED --request Metadata --topic secret --count 100 > /dev/null
        echo x | ottla produce secret 2> /dev/null || ottla topic list --json";
    assert_eq!(Workplace::with_seed("").script("--faults", script), "");
}

#[test]
fn a_refused_acknowledgement_leaves_the_record_in_the_queue() {
    let script = "
        ottla group reset workers --type share --topic orders --to-earliest --execute > /dev/null
        ottla fault error INVALID_RECORD_STATE --request ShareAcknowledge --topic orders > /dev/null
        ottla consume orders --queue workers --max 1 2>&1 | grep -o -m 1 INVALID_RECORD_STATE || true
        ottla consume orders --queue workers --max 1 --follow
        ottla fault list --json | jq .met";
    let output = Workplace::with_seed(SEED).script("--faults --seed seed.json", script);
    assert!(output.ends_with("first\n1\n"), "{output}");
}

#[test]
fn a_member_that_is_told_to_be_unknown_is_removed() {
    let script = "
        members() { ottla group describe billing --json | grep -o '\"member\":\"[^\"]*' || true; }
        mkfifo lines
        ottla consume orders --group billing --protocol classic --follow --max 2 > lines & reader=$!
        exec < lines && read -r
        first=$(members)
        ottla fault error UNKNOWN_MEMBER_ID --request Heartbeat > /dev/null
        until members | grep -q -v -F \"$first\"; do sleep 0.1; done
        members | wc -l
        kill $reader";
    assert_eq!(Workplace::with_seed(SEED).script("--faults --seed seed.json", script), "1\n");
}

#[test]
fn a_single_node_keeps_its_records_and_clear_starts_it() {
    let script = "ottla fault stop-node 1; ottla fault clear > /dev/null; ottla consume orders";
    let output = Workplace::with_seed(SEED).script("--faults --login --seed seed.json", script);
    assert_eq!(output, "fault 1 has happened: stop node 1\nfirst\n");
}

#[test]
fn a_fault_that_cannot_happen_is_refused_with_the_cause() {
    let cases = [
        ("error NO_SUCH --topic orders", 2, "Kafka has no error `NO_SUCH`"),
        ("lose-response", 2, "name a kind of request, a topic or a group"),
        ("stop-node 2", 1, "there is no node 2"),
        ("cut-connections --node 0", 1, "there is no node 0"),
        ("start-node 1", 1, "node 1 is running"),
        ("move-leader orders", 1, "there is no follower"),
        ("move-leader orders --partition 7", 1, "there is no partition 7"),
        ("rebalance nobody", 1, "nobody"),
    ];
    let script = cases.map(|(words, ..)| format!("said=$(ottla fault {words} 2>&1) || echo $? $said\n")).concat();
    let output = Workplace::with_seed(SEED).script("--faults --seed seed.json", &(script + "ottla fault list --json"));
    assert_eq!(output.lines().count(), cases.len(), "{output}");
    for (line, (words, code, reason)) in output.lines().zip(cases) {
        assert!(line.starts_with(&format!("{code} ")) && line.contains(reason), "{words}: {line}");
    }
}

#[test]
fn a_rebalance_removes_a_member_which_joins_again() {
    let script = r#"
        member() { ottla group describe readers --json | jq -r '.members[].member'; }
        mkfifo read; ottla consume orders --group readers --follow > read & exec 3< read
        read -u 3; before=$(member)
        ottla fault rebalance readers
        [[ $(member) != $before ]]
        echo second | ottla produce orders
        grep -m 1 second <&3"#;
    let output = Workplace::with_seed(SEED).script("--faults --seed seed.json", script);
    assert_eq!(output, "fault 1 has happened: make group readers rebalance\nsecond\n");
}

#[test(needs_tools)]
fn a_transaction_after_an_abort_with_a_lost_acknowledgement_keeps_its_records() {
    // The abort comes before the retry, so librdkafka gives the next record the same sequence number.
    let program = r#"
import os, subprocess, sys, confluent_kafka
settings = {"bootstrap.servers": os.environ["OTTLA_BOOTSTRAP"], "transactional.id": "a", "retry.backoff.ms": 1000}
producer = confluent_kafka.Producer(settings)
producer.init_transactions()
producer.begin_transaction()
producer.produce("notes", "aborted")
while not subprocess.check_output(["ottla", "consume", "notes", "--read-uncommitted"]):
    producer.poll(0.01)
while True:
    producer.abort_transaction()
    producer.begin_transaction()
    for value in sys.argv[1:]:
        producer.produce("notes", value)
    try:
        producer.commit_transaction()
        break
    except confluent_kafka.KafkaException as failure:
        assert failure.args[0].txn_requires_abort(), failure"#;
    let python = harness::tools::python();
    for values in ["one", "one two"] {
        let lose = "ottla fault lose-response --request Produce >&2";
        let script = format!("{lose}; '{}' -c '{program}' {values}; ottla consume notes | xargs", python.display());
        assert_eq!(Workplace::with_seed(SEED).script("--faults --seed seed.json", &script).trim(), values);
    }
}
