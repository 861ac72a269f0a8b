//! Tests that the registry keeps each id through failovers. `OTTLA_CRASH_CYCLES` sets the number of killed nodes, and
//! `OTTLA_SEED` repeats the choices of a run.

use std::collections::BTreeMap;
use std::sync::Mutex;

use harness::connection::Connection;
use harness::signal;
use rustix::process::Signal;
use serde_json::{Value, json};
use testkit::{Random, wait_for, wait_until};
use wire::ApiKey;
use wire::messages::schema_registry::{SchemaRegistryRequest, SchemaRegistryResponse};

use super::takeover::coordinator_of_other_registry;
use super::{MEDIA_TYPE, register};
use crate::site::{Http, Site};

const CLIENTS: u64 = 10;
/// The number of schemas that each client registers while one node is killed.
const SCHEMAS_PER_CYCLE: u64 = 4;
const JSON: [(&str, &str); 1] = [("Content-Type", MEDIA_TYPE)];

/// The name of the record in each acknowledged schema, by the schema's id.
type Ledger = Mutex<BTreeMap<i64, String>>;

fn variable(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|value| value.parse().expect(name))
}

fn schema(name: &str) -> String {
    json!({"type": "record", "name": name, "fields": []}).to_string()
}

/// Returns the index of the node that leads `_schemas`, once all three replicas are in sync.
fn settled_leader(site: &Site) -> usize {
    wait_for("three replicas of _schemas are in sync", || {
        let client = site.client();
        let topics = site.block_on(client.admin().describe_topics(&["_schemas"])).ok()?;
        let partition = topics.into_iter().next()?.1.ok()?.partitions.pop()?;
        (partition.isr.len() == 3).then(|| usize::try_from(partition.leader.0 - 1).ok())?
    })
}

/// Registers schemas at random nodes, and reads each from another random node as soon as it has its id.
fn register_some(nodes: &[Http], prefix: &str, mut random: Random, ledger: &Ledger) {
    for number in 0..SCHEMAS_PER_CYCLE {
        let name = format!("{prefix}_{number}");
        let (path, body) = (format!("/subjects/{name}/versions"), json!({"schema": schema(&name)}).to_string());
        let mut ask = |method: &str, path: &str, body: &str| {
            wait_for("a node responds", || {
                let response = nodes[random.below(3) as usize].try_send(method, path, &JSON, body.as_bytes());
                response
                    .ok()
                    .filter(|response| response.is_whole && response.status < 500)
                    .map(|response| response.ok())
            })
        };
        let id = ask("POST", &path, &body)["id"].as_i64().unwrap();
        let earlier = ledger.lock().unwrap().insert(id, name.clone());
        assert_eq!(earlier, None, "{name} has got the id {id} too");
        assert_eq!(name_in(&ask("GET", &format!("/schemas/ids/{id}"), "")), name);
    }
}

fn name_in(found: &Value) -> String {
    let schema: Value = serde_json::from_str(found["schema"].as_str().unwrap()).unwrap();
    schema["name"].as_str().unwrap().to_owned()
}

/// Freezes the leader until another one has registered a schema, and asks it for that schema as it wakes up.
fn ask_deposed_leader(site: &Site, nodes: &[Http]) {
    let leader = settled_leader(site);
    let (other, frozen) = (&nodes[(leader + 1) % 3], &site.nodes[leader]);
    // The other node's client now knows the leader, and must find its successor without an error of the connection.
    other.get("/schemas/ids/1").ok();
    let mut connection = Connection::open(&site.nodes[leader]);
    connection.api_versions();
    signal(frozen, Signal::STOP);
    let target = format!("/schemas/ids/{}", register(other, "late", "AVRO", &schema("late")));
    send(&mut connection, &target);
    signal(frozen, Signal::CONT);
    assert!(matches!(status_in(&mut connection), None | Some(200)), "the deposed leader denies {target}");
}

/// Sends a GET request to the registry of one node, without the retries of the client library.
fn send(connection: &mut Connection, target: &str) {
    let mut frame = Vec::new();
    let request = SchemaRegistryRequest { method: "GET", target, ..Default::default() };
    wire::encode_request(&mut frame, 1, None, 0, &request);
    connection.send(&frame).unwrap();
}

/// Returns the status of the next response; `None` if the node lets the client try again.
fn status_in(connection: &mut Connection) -> Option<u16> {
    let frame = connection.frame().unwrap();
    let (_, body) = wire::decode_response_header(&frame, ApiKey::SCHEMA_REGISTRY, 0).unwrap();
    let response: SchemaRegistryResponse<'_> = wire::decode_body(body, 0).unwrap();
    (!response.error_code.is_retriable()).then_some(response.status)
}

#[test(long)]
fn each_acknowledged_id_keeps_its_schema_while_nodes_are_killed() {
    let seed = harness::campaign::seed("registry-failover");
    let (mut site, mut random, ledger) = (Site::single(), Random::new(seed), Ledger::default());
    // The topic begins with one replica, and gets more as nodes join.
    ledger.lock().unwrap().insert(register(&site.http(), "first", "AVRO", &schema("first")), "first".to_owned());
    (0..2).for_each(|_| site.add_node(&[]));
    wait_until("the quorum has three voters", || {
        let replicas = site.json(&["cluster", "quorum"])[0]["replicas"].take();
        replicas.as_array().unwrap().iter().filter(|replica| replica["role"] == "voter").count() == 3
    });
    // From now on each change asks a coordinator, which is killed at times, for the members of that group.
    coordinator_of_other_registry(&site);
    let nodes: Vec<Http> = (0..3).map(|index| Http::new(&site.url_of(index))).collect();
    for cycle in 0..variable("OTTLA_CRASH_CYCLES").unwrap_or(2) {
        let leader = settled_leader(&site);
        let victim = if cycle % 2 == 0 { leader } else { random.below(3) as usize };
        let kill_at = ledger.lock().unwrap().len() + 1 + random.below(CLIENTS * SCHEMAS_PER_CYCLE / 2) as usize;
        std::thread::scope(|scope| {
            for client in 0..CLIENTS {
                let (nodes, ledger, random) = (&nodes, &ledger, Random::new(random.below(u64::MAX)));
                scope.spawn(move || register_some(nodes, &format!("r{cycle}_{client}"), random, ledger));
            }
            wait_until("the clients register", || ledger.lock().unwrap().len() >= kill_at);
            site.nodes[victim].kill();
        });
        site.nodes[victim].start_again_there();
    }
    ask_deposed_leader(&site, &nodes);
    settled_leader(&site);
    for (id, name) in ledger.into_inner().unwrap() {
        assert_eq!(name_in(&nodes[id as usize % 3].get(&format!("/schemas/ids/{id}")).ok()), name);
    }

    // Without controllers, the leader can't say that an id is missing, but serves what clients need for known ones.
    let leader = settled_leader(&site);
    (1..3).for_each(|step| site.nodes[(leader + step) % 3].kill());
    let mut connection = Connection::open(&site.nodes[leader]);
    let mut status_of = |target: &str| {
        send(&mut connection, target);
        status_in(&mut connection)
    };
    wait_until("the lease has ended", || status_of("/schemas/ids/1000000").is_none());
    assert_eq!((status_of("/schemas/ids/1"), status_of("/config/first")), (Some(200), Some(404)));
}
