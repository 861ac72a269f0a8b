use std::path::{Path, PathBuf};
use std::pin::pin;

use config::TopicConfig;
use config::topic::CleanupPolicy;
use host::{Disk, Pool, SimDisk};
use metrics::Metrics;
use record::Uuid;
use registry::Request;
use replica_runtime::partition::FlushQueue;
use replica_runtime::partition::testing::{THIS, assignment, fetched, follow, lead_alone, lead_elsewhere, led_alone};
use security::authorization::ClientAuthorization;
use storage::{AppendOutcomes, Log, LogDir};
use tokio::task::yield_now;

use super::*;
use crate::threads::LazyThreads;

const FOLLOWER: i32 = 2;

/// An empty topic that this node leads alone, in epoch 0.
struct Fixture {
    partition: Arc<Partition>,
    threads: LazyThreads,
    _flushes: Arc<Pool>,
}

impl Fixture {
    fn new() -> Fixture {
        let disk = Disk::sim(SimDisk::new());
        disk.create_dir_all(Path::new("/data")).unwrap();
        let topic = TopicConfig { cleanup: CleanupPolicy { deletes: false, compacts: true }, ..TopicConfig::default() };
        let dir = Arc::new(LogDir::new(disk, PathBuf::from("/data")));
        let log = Log::create(&dir, "_schemas-0", Uuid([7; 16]), topic.log_config()).unwrap();
        let flushes = Arc::new(Pool::inline());
        let queue = FlushQueue::new(&flushes, Metrics::new(Clock::real()), Partition::FLUSH_STEPS);
        Fixture { partition: led_alone(0, topic, log, queue), threads: LazyThreads::default(), _flushes: flushes }
    }

    fn leader(&self) -> Arc<Leader> {
        Arc::new(Leader::new(Arc::clone(&self.partition), self.threads.started().unwrap(), Clock::real()))
    }

    fn with_follower(&self, epoch: i32) {
        follow(&self.partition, &assignment(&[THIS, FOLLOWER], &[THIS, FOLLOWER], Some(THIS), epoch));
    }

    /// Appends the schema with `id`, as another registry does.
    fn append_foreign(&self, id: i32) {
        let key = r#"{"keytype":"SCHEMA","subject":"other","version":1,"magic":1}"#;
        let value = format!(r#"{{"subject":"other","version":1,"id":{id},"schema":"\"null\"","deleted":false}}"#);
        let (mut batch, now) = (BatchBuilder::new(Compression::None), Timestamp(1_000_000));
        batch.append(now, Some(key.as_bytes()), Some(value.as_bytes()), &[]);
        let batch = batch.build();
        let batch = record::validate(&batch, &self.partition.rules(now)).unwrap();
        self.partition.append(&[batch], now, &mut AppendOutcomes::new()).unwrap();
    }

    fn log_end(&self) -> i64 {
        self.partition.reader().end().offset.0
    }

    /// Lets the follower fetch for ever.
    async fn replicate(&self, epoch: i32) {
        loop {
            fetched(&self.partition, FOLLOWER, self.log_end(), epoch).unwrap();
            yield_now().await;
        }
    }
}

fn run(test: impl Future<Output = ()>) {
    tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap().block_on(test);
}

fn request(method: &str, target: &str, body: &str) -> Arc<ClientRequest> {
    let Ok(request) = Request::parse(method, target, body.as_bytes()) else { panic!("{target} is invalid") };
    Arc::new(ClientRequest { request, authorization: ClientAuthorization::default(), seen: None })
}

fn registration(primitive: &str) -> Arc<ClientRequest> {
    request("POST", &format!("/subjects/{primitive}/versions"), &format!(r#"{{"schema":"\"{primitive}\""}}"#))
}

fn has_id(stored: Stored, id: i32) -> bool {
    let Stored::Final(response) = stored else { return false };
    String::from_utf8(response.body).unwrap().split(['{', ',', '}']).any(|field| field == format!(r#""id":{id}"#))
}

/// Reserves an id in a cluster that has given none outside of the topic.
async fn all_free(_id: i32) -> Result<i32, KafkaError> {
    Ok(0)
}

async fn register(leader: &Arc<Leader>, primitive: &str) -> Result<Stored, KafkaError> {
    let client = registration(primitive);
    leader.store(&client, leader.decide(&client, None).await?, all_free).await
}

#[test]
fn a_change_is_decided_again_after_a_record_of_another_producer() {
    run(async {
        let (fixture, client) = (Fixture::new(), registration("int"));
        let leader = fixture.leader();
        let (first, second) =
            (leader.decide(&client, None).await.unwrap(), leader.decide(&client, None).await.unwrap());
        fixture.append_foreign(1);
        assert!(matches!(leader.append(&client, first), Ok(Appended::Outdated)));
        assert!(has_id(leader.store(&client, second, all_free).await.unwrap(), 2));
        assert_eq!(fixture.partition.reader().durable_end().offset.0, fixture.log_end(), "without flush.messages");
    });
}

#[test]
fn a_change_waits_for_an_earlier_one_whose_client_has_left() {
    run(async {
        let fixture = Fixture::new();
        fixture.with_follower(1);
        let leader = fixture.leader();
        let appended = async {
            while fixture.log_end() == 0 {
                yield_now().await;
            }
        };
        tokio::select! {
            _ = register(&leader, "int") => panic!("the follower lacks the record"),
            () = appended => {}
        }
        let client = registration("long");
        let verdict = leader.decide(&client, None).await.unwrap();
        tokio::select! {
            biased;
            stored = leader.store(&client, verdict, all_free) => assert!(has_id(stored.unwrap(), 2)),
            () = fixture.replicate(1) => {}
        }
    });
}

#[test]
fn a_new_leader_answers_only_when_the_records_of_the_previous_one_are_committed() {
    run(async {
        let fixture = Fixture::new();
        fixture.with_follower(1);
        fixture.append_foreign(5);
        fixture.with_follower(3);
        let (leader, client) = (fixture.leader(), request("GET", "/schemas/ids/5", ""));
        assert!(leader.look_up(&client).is_none());
        let mut decided = pin!(leader.decide(&client, None));
        assert!(timeout(Duration::from_millis(20), &mut decided).await.is_err());
        fetched(&fixture.partition, FOLLOWER, 1, 3).unwrap();
        assert_eq!(decided.await.unwrap().response.status, 200);
    });
}

#[test]
fn a_decision_of_an_earlier_tenure_is_not_appended() {
    run(async {
        let (fixture, client) = (Fixture::new(), registration("int"));
        let leader = fixture.leader();
        let verdict = leader.decide(&client, None).await.unwrap();
        lead_elsewhere(&fixture.partition, 1);
        lead_alone(&fixture.partition, 2);
        let refused = leader.append(&client, verdict).err().map(|error| error.code);
        assert_eq!((refused, fixture.log_end()), (Some(ErrorCode::NOT_LEADER_OR_FOLLOWER), 0));
    });
}

#[test]
fn lookups_continue_while_a_long_check_holds_back_a_change() {
    run(async {
        let fixture = Fixture::new();
        let leader = fixture.leader();
        assert!(has_id(register(&leader, "int").await.unwrap(), 1));
        let (client, end) = (registration("long"), fixture.log_end());
        let verdict = leader.decide(&client, None).await.unwrap();
        let long_check = (leader.gate.read().await, leader.state.read().await);
        let mut stored = pin!(leader.store(&client, verdict, all_free));
        // A replay that waits for the gate lets no further reader in.
        while leader.gate.try_read().is_ok() {
            assert!(timeout(Duration::from_millis(1), &mut stored).await.is_err());
        }
        assert!(fixture.log_end() > end);
        assert_eq!(leader.look_up(&request("GET", "/schemas/ids/1", "")).unwrap().response.status, 200);
        drop(long_check);
        assert!(has_id(stored.await.unwrap(), 2));
    });
}
