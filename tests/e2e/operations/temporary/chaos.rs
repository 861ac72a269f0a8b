//! Tests that real clients understand the errors of faults, and count exactly under `ottla run --chaos`.

use std::fs;
use std::process::Command;

use harness::batch::{self, Identity, Record};
use harness::calls::{PRODUCE, base_offset, produce_request};
use harness::connection::{Connection, framed};
use harness::tools::{java_client_jvm, python, run};
use kafka_protocol::messages::ProduceRequest;
use rustix::process::Signal;

use super::{Started, Workplace};
use crate::foreign_clients::clients::{Client, require_fresh};
use crate::foreign_clients::session::{installed, source};

const TOPICS: &str = r#"{"topic": "numbers", "partitions": 3} {"topic": "copies", "partitions": 3}"#;
/// The seed with which the guide's consumer fails.
const GUIDE_SEED: u64 = 2;
/// Lets a member of the newer protocol learn soon that it is removed.
const OPTIONS: &str = "--seed seed.json --set group.consumer.min.heartbeat.interval.ms=300 \
                       --set group.consumer.heartbeat.interval.ms=300";

/// Returns the line of a shell that runs the counting program of `client`.
fn counter(client: Client, protocol: &str) -> String {
    client.require();
    let mut command = Command::new(python());
    match client {
        Client::Java => {
            require_fresh("chaos/java", &["Count.java"]);
            command = java_client_jvm(&installed("chaos/java"));
            command.args(["Count", protocol]);
        }
        Client::FranzGo => {
            require_fresh("chaos/go", &["go.sum", "main.go"]);
            command = Command::new(installed("chaos/go/serve"));
        }
        _ => _ = command.arg(source("chaos/count.py")),
    }
    let words = [command.get_program()].into_iter().chain(command.get_args());
    words.map(|word| format!("'{}' ", word.display())).collect()
}

/// Runs `program` between the scripts `before` and `after`, and returns the output of the latter. Both topics must
/// have each number once, and in order within its partition.
fn counts_exactly(options: &str, before: &str, program: &str, after: &str) -> String {
    let read = |topic| format!("for one in 0 1 2; do ottla consume {topic} --partition $one --read-committed; done");
    let script =
        format!("{{ :\n{before}\n{program}; }} >&2\n{after}\necho ---; {}; {}", read("numbers"), read("copies"));
    let output = Workplace::with_seed(TOPICS).script(&format!("{OPTIONS} {options}"), &script);
    let numbers = (0..3).flat_map(|first| (first..300).step_by(3)).map(|number| format!("{number}\n"));
    let (said, counted) = output.split_once("---\n").unwrap();
    assert!(counted == numbers.collect::<String>().repeat(2), "{options} {program}: {}", counted.replace('\n', " "));
    said.to_owned()
}

/// `OTTLA_CHAOS_SEEDS` is the number of seeds for each client.
fn counts_exactly_under_chaos(client: Client) {
    let seeds = std::env::var("OTTLA_CHAOS_SEEDS").map_or(1, |count| count.parse().unwrap());
    for seed in 1..=seeds {
        let program = counter(client, if seed % 2 == 0 { "classic" } else { "consumer" });
        let met = counts_exactly(&format!("--nodes 3 --chaos {seed}"), "", &program, "ottla fault list --json");
        assert!(met.contains(r#""met":1"#), "{met}");
    }
}

#[test(slow, needs_tools)]
fn java_counts_exactly_under_chaos() {
    counts_exactly_under_chaos(Client::Java);
}

#[test(slow, needs_tools)]
fn librdkafka_counts_exactly_under_chaos() {
    counts_exactly_under_chaos(Client::Confluent);
}

#[test(slow, needs_tools)]
fn franz_go_counts_exactly_under_chaos() {
    counts_exactly_under_chaos(Client::FranzGo);
}

#[test]
fn no_batch_reaches_the_node_behind_one_that_chaos_refuses() {
    let place = Workplace::with_seed(TOPICS);
    // This seed begins with both errors for batches.
    let mut command = place.ottla("run --seed seed.json --chaos 33 -- sh -c");
    let mut cluster = Started::new(command.arg("echo $OTTLA_BOOTSTRAP; exec cat"));
    let request = |sequence| {
        let batch = batch::encode(Identity { producer_id: 7, epoch: 0, sequence }, &[Record::of(vec![1])]);
        framed(PRODUCE, sequence, &produce_request("numbers", 0, batch))
    };
    let (mut next, mut errors) = (0, Vec::new());
    while next < 20 {
        let mut connection = Connection::to(cluster.1.trim());
        // Chaos may cut the connection at any time.
        let _ = connection.send(&[request(next), request(next + 1)].concat());
        for (sequence, response) in std::iter::from_fn(|| connection.answer::<ProduceRequest>(PRODUCE)).take(2) {
            assert_eq!(sequence, next, "after {errors:?}: {:?}", base_offset(&response));
            match base_offset(&response) {
                Ok(offset) => next = i32::try_from(offset).unwrap() + 1,
                Err(error) => errors.push(error),
            }
        }
    }
    assert!(!errors.is_empty());
    cluster.exit_code_after(Signal::TERM);
}

#[test]
fn only_a_run_with_chaos_names_its_cluster_and_no_test_ends_the_chaos() {
    let script = r#"
        [[ $OTTLA_CHAOS_CLUSTER == *"\"bootstrap\":\"$OTTLA_BOOTSTRAP\""* ]]
        ottla run -- sh -c 'echo "${OTTLA_CHAOS_CLUSTER-unset}"'
        ottla fault delay 1s --request CreateAcls > /dev/null
        ottla fault clear > /dev/null
        ottla fault list > faults
        grep -c 'Produce request with NOT_LEADER_OR_FOLLOWER' faults
        grep -c CreateAcls faults || ottla topic list > /dev/null"#;
    assert_eq!(Workplace::with_seed("").script("--chaos 33", script), "unset\n1\n0\n");
}

#[test(slow, needs_tools)]
fn clients_read_the_error_in_each_kind_of_response_and_go_on() {
    let of_all = "LEADER_NOT_AVAILABLE:Metadata NOT_LEADER_OR_FOLLOWER:Fetch NOT_LEADER_OR_FOLLOWER:ListOffsets \
                  COORDINATOR_NOT_AVAILABLE:FindCoordinator COORDINATOR_LOAD_IN_PROGRESS:OffsetFetch \
                  NOT_COORDINATOR:InitProducerId NOT_COORDINATOR:TxnOffsetCommit NOT_COORDINATOR:EndTxn";
    let classic = "NOT_COORDINATOR:JoinGroup REBALANCE_IN_PROGRESS:SyncGroup NOT_COORDINATOR:Heartbeat";
    let older = format!("{classic} CONCURRENT_TRANSACTIONS:AddPartitionsToTxn CONCURRENT_TRANSACTIONS:AddOffsetsToTxn");
    for (client, own) in [(Client::Java, "NOT_COORDINATOR:ConsumerGroupHeartbeat"), (Client::Confluent, &older)] {
        let ask = format!("for one in {of_all} {own}; do ottla fault error ${{one%:*}} --request ${{one#*:}}; done");
        let reports = counts_exactly("--faults", &ask, &counter(client, "consumer"), "ottla fault list --json");
        assert!(reports.contains(r#""met":1"#) && !reports.contains(r#""met":0"#), "{client:?}: {reports}");
    }
}

#[test(needs_tools)]
fn the_consumer_of_the_guide_passes_without_chaos_and_fails_with_it() {
    Client::Confluent.require();
    let page = include_str!("../../../../docs/guides/testing-with-faults.md");
    let [program, orders] = ["billing.py", "orders.json"].map(|name| source("chaos").join(name));
    let [program_text, orders] = [&program, &orders].map(|path| fs::read_to_string(path).unwrap());
    assert!(page.contains(&program_text) && page.contains(&orders) && page.contains(&format!("--chaos {GUIDE_SEED} ")));
    let place = Workplace::with_seed(&orders);
    let bill = |options: &str| run(place.ottla(&format!("run {options} --")).arg(python()).arg(&program), b"");
    assert!(bill("--seed seed.json").status.success());
    let said = String::from_utf8(bill(&format!("--seed seed.json --chaos {GUIDE_SEED}")).stderr).unwrap();
    assert!(said.contains("session time out before 1 OffsetCommit request"), "{said}");
    assert!(said.contains("AssertionError: ['order-1', "), "{said}");
}
