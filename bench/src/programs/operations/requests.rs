//! Measures Kafka's requests beside many topics, groups and ACLs.

use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Result, ensure};
use harness::calls::topic_name;
use harness::connection::Connection;
use kafka_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use kafka_protocol::messages::{DeleteTopicsRequest, IncrementalAlterConfigsRequest, MetadataRequest};

use super::large_cluster::{self, SETTINGS, allow_reads, check, commit};
use super::meter::{Meter, Operation, Work};
use crate::load::setup_requests::create_many;
use crate::programs::rebalances::classic_members::{ClassicMembers, find_coordinator, text};
use crate::servers::broker_process::Broker;
use crate::servers::measured_server::MeasuredServer;

/// The time between two changes of the metadata, so that no broker applies several together.
const PAUSE: Duration = Duration::from_millis(20);
const WIDE: &str = "wide";
const WIDE_PARTITIONS: i32 = 300;

/// Measures Ottla with this number of `topics`, and then the Apache Kafka in `kafka`.
pub fn measure(meter: &mut Meter<'_>, topics: usize, kafka: Option<&Path>) -> Result<()> {
    for kafka in std::iter::once(None).chain(kafka.map(Some)) {
        let broker = match kafka {
            Some(dist) => Broker::kafka(meter.setup, dist, &SETTINGS)?,
            None => Broker::start(meter.setup, &SETTINGS.map(|setting| ["--set", setting]).concat())?,
        };
        let (server, mut connection) = (MeasuredServer::of(&broker)?, Connection::open(&broker));
        large_cluster::fill(&mut connection, topics)?;
        server.create_topic(WIDE, WIDE_PARTITIONS);
        server.wait_until_idle(Duration::from_secs(60))?;
        measure_groups(meter, &server, &mut connection)?;
        measure_changes(meter, &server, &mut connection)?;
        let pids = [server.pid];
        let all = Operation::new("Metadata of all topics", Work::Linear, &pids);
        measure_warm(meter, Operation { subject: &server.name, repeats: 10, ..all }, |_| {
            let listed = connection.call(12, &MetadataRequest::default().with_topics(None)).topics.len();
            ensure!(listed > topics, "the response has only {listed} topics");
            Ok(())
        })?;
    }
    Ok(())
}

/// Measures after three rounds that don't count, because a JVM is slow at first.
fn measure_warm(
    meter: &mut Meter<'_>,
    operation: Operation<'_>,
    mut run: impl FnMut(usize) -> Result<()>,
) -> Result<()> {
    let unmeasured = 3 * operation.repeats;
    (0..unmeasured).try_for_each(&mut run)?;
    meter.measure(operation, |call| run(unmeasured + call))
}

fn measure_changes(meter: &mut Meter<'_>, server: &MeasuredServer, connection: &mut Connection) -> Result<()> {
    let pids = [server.pid];
    let mut change = |name: &str, run: &dyn Fn(&mut Connection, usize) -> Result<()>| {
        let operation = Operation { subject: &server.name, repeats: 10, ..Operation::new(name, Work::Constant, &pids) };
        measure_warm(meter, operation, |call| run(connection, call).map(|()| sleep(PAUSE)))
    };
    change("alter a topic", &|connection, call| {
        let value = text(&(1_000_000_000 + call).to_string());
        let config = AlterableConfig::default().with_name(text("retention.ms")).with_value(Some(value));
        let topic = AlterConfigsResource::default().with_resource_type(2).with_resource_name(text("t0"));
        let request = IncrementalAlterConfigsRequest::default().with_resources(vec![topic.with_configs(vec![config])]);
        check([connection.call(1, &request).responses[0].error_code])
    })?;
    change("create a topic", &|connection, call| create_many(connection, &[format!("new-{call}")]))?;
    change("delete a topic", &|connection, call| {
        let request = DeleteTopicsRequest::default().with_topic_names(vec![topic_name(&format!("new-{call}"))]);
        check([connection.call(1, &request.with_timeout_ms(30_000)).responses[0].error_code])
    })?;
    change("add an ACL", &|connection, call| allow_reads(connection, &[(format!("new-{call}"), "t0".to_owned())]))
}

fn measure_groups(meter: &mut Meter<'_>, server: &MeasuredServer, connection: &mut Connection) -> Result<()> {
    let pids = [server.pid];
    let operation =
        |name, repeats| Operation { subject: &server.name, repeats, ..Operation::new(name, Work::Constant, &pids) };
    find_coordinator(connection, WIDE);
    measure_warm(meter, operation("commit 300 partitions", 300), |call| {
        commit(connection, WIDE, WIDE, WIDE_PARTITIONS, call)
    })?;
    measure_warm(meter, operation("a group of 100 forms and leaves", 3), |call| {
        ClassicMembers::join(server, &format!("forming-{call}"), WIDE, 100, WIDE_PARTITIONS).leave();
        Ok(())
    })
}
