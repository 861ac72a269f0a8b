//! Connects the load generator to a measured server, and creates and deletes its topics.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream, ToSocketAddrs as _};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use harness::calls::topic_name;
use harness::connection::{Connection, error_name};
use kafka_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use kafka_protocol::messages::{CreateTopicsRequest, DeleteTopicsRequest};
use kafka_protocol::protocol::StrBytes;
use rustix::net::{AddressFamily, SocketFlags, SocketType, socket_with, sockopt};
use wire::messages::api_versions::ApiVersionsRequest;

use crate::servers::broker_process::PATIENCE;
use crate::servers::measured_server::MeasuredServer;

/// The maximum time to wait until the files of a deleted topic are removed.
pub const REMOVAL: Duration = Duration::from_secs(5);
/// The number of topics that one request creates. Apache Kafka creates at most 10,000 metadata records for a request.
const CREATED_AT_ONCE: usize = 1_000;

/// Opens a connection to the server without delays (`TCP_NODELAY`) and without pacing (BBR), which would make the load
/// generator the bottleneck.
pub fn connect(server: &MeasuredServer) -> Result<TcpStream> {
    let address: SocketAddr = server.address.to_socket_addrs()?.next().context("the server has no address")?;
    let family = if address.is_ipv4() { AddressFamily::INET } else { AddressFamily::INET6 };
    let socket = socket_with(family, SocketType::STREAM, SocketFlags::CLOEXEC, None)?;
    sockopt::set_tcp_congestion(&socket, "reno")?;
    sockopt::set_tcp_nodelay(&socket, true)?;
    rustix::net::connect(&socket, &address)?;
    let mut socket = TcpStream::from(socket);
    // The floor accepts only version 0 of ApiVersions.
    if !server.is_floor() {
        call_api_versions(&mut socket)?;
    }
    Ok(socket)
}

/// Sends an ApiVersions request with the name of a common client library. Ottla decompresses batches from unknown
/// clients, which would cost CPU time.
pub fn call_api_versions(socket: &mut (impl Read + Write)) -> Result<()> {
    let request = ApiVersionsRequest {
        client_software_name: "librdkafka".into(),
        client_software_version: "2.12.1".into(),
        ..Default::default()
    };
    let mut frame = Vec::new();
    wire::encode_request(&mut frame, 0, Some("bench"), 3, &request);
    socket.write_all(&frame)?;
    socket.flush()?;
    let mut size = [0; 4];
    socket.read_exact(&mut size)?;
    let mut response = vec![0; u32::from_be_bytes(size) as usize];
    Ok(socket.read_exact(&mut response)?)
}

/// Creates a topic with one partition and waits until it has a leader. Uses the oldest versions of the requests,
/// because the floor accepts no others.
pub fn create(server: &MeasuredServer, topic: &str) -> Result<()> {
    create_with(server, topic, &[])
}

/// Creates a topic like [`create`], with the keys and values of `configs`.
pub fn create_with(server: &MeasuredServer, topic: &str, configs: &[(&str, &str)]) -> Result<()> {
    create_partitioned(server, topic, 1, configs)
}

/// Creates a topic like [`create_with`], with this number of `partitions`.
pub fn create_partitioned(
    server: &MeasuredServer,
    topic: &str,
    partitions: i32,
    configs: &[(&str, &str)],
) -> Result<()> {
    let text = |text: &str| StrBytes::from_string(text.to_owned());
    let config = |(key, value): &(&str, &str)| {
        CreatableTopicConfig::default().with_name(text(key)).with_value(Some(text(value)))
    };
    let mut connection = Connection::to(&server.address);
    let creatable = CreatableTopic::default()
        .with_name(topic_name(topic))
        .with_num_partitions(partitions)
        .with_replication_factor(1)
        .with_configs(configs.iter().map(config).collect());
    let request = CreateTopicsRequest::default().with_topics(vec![creatable]).with_timeout_ms(30_000);
    let created = error_name(connection.call(2, &request).topics[0].error_code);
    ensure!(created == "None", "{topic} was not created: {created}");
    server.log_end_offsets(topic, partitions).map(drop)
}

/// Creates a topic with one partition for each of `names`, with few requests.
pub fn create_many(connection: &mut Connection, names: &[String]) -> Result<()> {
    let creatable = |name: &String| {
        CreatableTopic::default().with_name(topic_name(name)).with_num_partitions(1).with_replication_factor(1)
    };
    for names in names.chunks(CREATED_AT_ONCE) {
        let topics = names.iter().map(creatable).collect();
        let response = connection.call(7, &CreateTopicsRequest::default().with_topics(topics).with_timeout_ms(60_000));
        let refused = response.topics.iter().map(|topic| topic.error_code).find(|code| *code != 0);
        ensure!(refused.is_none(), "a topic was not created: {}", error_name(refused.unwrap_or(0)));
    }
    Ok(())
}

/// Deletes a topic and checks that the response has no error.
pub fn delete(server: &MeasuredServer, topic: &str) -> Result<()> {
    let request = DeleteTopicsRequest::default().with_topic_names(vec![topic_name(topic)]).with_timeout_ms(30_000);
    let deleted = Connection::to(&server.address).call(1, &request).responses[0].error_code;
    ensure!(deleted == 0, "{topic} was not deleted: {}", error_name(deleted));
    Ok(())
}

/// Returns the time from `begin` until the server at `address` responds to an ApiVersions request.
pub fn first_response(address: &str, begin: Instant) -> Result<Duration> {
    let request = kafka_protocol::messages::ApiVersionsRequest::default();
    loop {
        let response = Connection::try_to(address).ok().and_then(|mut connection| connection.try_call(0, &request));
        if response.is_some() {
            return Ok(begin.elapsed());
        }
        ensure!(begin.elapsed() < PATIENCE, "{address} does not respond");
        std::thread::sleep(Duration::from_micros(200));
    }
}
