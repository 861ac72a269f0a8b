//! Measures the Rust client beside librdkafka, and records over HTTP beside Kafka's own requests.

use std::fs::{self, File};
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context as _, Result, ensure};
use client::{Client, ConsumerConfig, ProducerConfig, ProducerRecord, Start};
use harness::batch::{self, Identity, Record};
use harness::connection::Connection;
use serde_json::Value;

use super::meter::Work::{Constant, Linear};
use super::meter::{Meter, Operation, succeed};
use crate::load::http_connection::{HttpConnection, JSON};
use crate::load::orders;
use crate::servers::broker_process::Broker;

/// Returns kcat with the words of `line`. It verifies checksums, as Ottla's clients do.
pub fn kcat(broker: &Broker, line: &str) -> Command {
    let mut command = Command::new("kcat");
    command.args(["-q", "-X", "check.crcs=true", "-b", broker.bootstrap()]).args(line.split(' ')).stdin(Stdio::null());
    command
}

/// Reads the topic `source` and writes the file `lines` in this process. The rival is kcat without any output, which
/// adds little to librdkafka.
pub fn measure_rust(meter: &mut Meter<'_>, broker: &Broker, source: &str, lines: &Path) -> Result<()> {
    let (runtime, pids) = (tokio::runtime::Builder::new_current_thread().enable_all().build()?, [std::process::id()]);
    let text = fs::read_to_string(lines)?;
    let records = text.lines().map(|line| line.split_once('|')).collect::<Option<Vec<_>>>().context("no key")?;
    let [reads, writes] = ["consumes", "produces"].map(|verb| format!("the Rust client {verb}"));
    let rival = |name| Operation { subject: "librdkafka", ..Operation::new(name, Linear, &[]) };
    for _ in 0..meter.rounds {
        meter.round(Operation::new(&reads, Linear, &pids), || runtime.block_on(read(broker, source, records.len())))?;
        let mut command = kcat(broker, &format!("-C -t {source} -c {}", records.len()));
        meter.round(rival(&reads), || succeed(command.args(["-f", ""])))?;
        meter.round(Operation::new(&writes, Linear, &pids), || runtime.block_on(write(broker, &records)))?;
        meter.round(rival(&writes), || succeed(kcat(broker, "-P -t target -K |").stdin(File::open(lines)?)))?;
    }
    Ok(())
}

async fn read(broker: &Broker, topic: &str, expected: usize) -> Result<()> {
    let config = ConsumerConfig { until_end: true, ..ConsumerConfig::default() };
    let (mut consumer, mut count) = (Client::connect(broker.bootstrap()).await?.consumer(config), 0);
    consumer.assign(topic, None, Start::Beginning).await?;
    while consumer.next().await?.is_some() {
        count += 1;
    }
    ensure!(count == expected, "{count} of {expected} records were read");
    Ok(())
}

async fn write(broker: &Broker, records: &[(&str, &str)]) -> Result<()> {
    let producer = Client::connect(broker.bootstrap()).await?.producer(ProducerConfig::default());
    for (key, value) in records {
        producer.send(ProducerRecord::to("target").key(key.as_bytes()).value(value.as_bytes())).await?;
    }
    Ok(producer.flush().await?)
}

/// Measures the CPU time of the broker for writing 100 records, and for reading one of the topic `source`, over HTTP.
/// `console` is the address of the HTTP port.
pub fn measure_http(meter: &mut Meter<'_>, broker: &Broker, console: &str, source: &str) -> Result<()> {
    let (mut http, mut connection, pids) = (HttpConnection::open(console)?, Connection::open(broker), [broker.pid()?]);
    let over_http = |name| Operation { repeats: 200, ..Operation::new(name, Constant, &pids) };
    let native = |name| Operation { subject: "Kafka's request", ..over_http(name) };
    let values = Vec::from_iter((0..100).map(|number| orders::order(number).trim_end().to_owned()));
    let batch = batch::encode(Identity::NONE, &Vec::from_iter(values.iter().map(|value| Record::of(value.as_bytes()))));
    let wrapped = |start: &str, end: &str| Vec::from_iter(values.iter().map(|value| format!("{start}{value}{end}")));
    let clusters: Value = serde_json::from_slice(&http.call("GET", "/v3/clusters", JSON, "")?)?;
    let cluster = clusters["data"][0]["cluster_id"].as_str().context("the cluster has no id")?;
    let v2 = format!(r#"{{"records":[{}]}}"#, wrapped(r#"{"value":"#, "}").join(","));
    let v3 = wrapped(r#"{"value":{"type":"JSON","data":"#, "}}").join("\n");
    for (name, path, media, body) in [
        ("POST 100 records, v2", "/topics/target".to_owned(), "application/vnd.kafka.json.v2+json", v2),
        ("POST 100 records, v3", format!("/v3/clusters/{cluster}/topics/target/records"), JSON, v3),
    ] {
        meter.measure(over_http(name), |_| http.call("POST", &path, media, &body).map(drop))?;
        meter.measure(native(name), |_| {
            connection.produce("target", 0, batch.clone()).map(drop).map_err(anyhow::Error::msg)
        })?;
    }
    let name = "GET one record";
    meter.measure(over_http(name), |call| http.get(&format!("/api/v1/topics/{source}/records/0/{}", call % 100)))?;
    meter.measure(native(name), |call| {
        ensure!(!connection.fetch(source, 0, call as i64 % 100, 1).records.is_empty(), "no record was fetched");
        Ok(())
    })
}
