//! Measures clients that have used up their quota, and wait with another request on the way.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Result, ensure};
use kafka_protocol::messages::AlterClientQuotasRequest;
use kafka_protocol::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use kafka_protocol::protocol::StrBytes;

use super::figure::Figure;
use crate::load::cpu_meter::CpuMeter;
use crate::load::producer::{OLDEST, request};
use crate::load::record_values::{batch, random};
use crate::load::setup_requests::{REMOVAL, connect, create, delete};
use crate::protocol_client::raw::Connection;
use crate::servers::measured_server::MeasuredServer;

/// The number of clients that pause at the same time.
const CLIENTS: usize = 200;
/// The time for which they are observed. All pause for longer.
const OBSERVED: Duration = Duration::from_secs(5);
const TOPIC: &str = "limited";
/// The quota of all clients together, in bytes per second.
const QUOTA: f64 = 10_000.0;

/// Lets the clients use up the quota, and returns the CPU time that the server needs while they wait.
pub fn measure(server: &MeasuredServer) -> Result<Vec<Figure>> {
    create(server, TOPIC)?;
    alter(server, Some(QUOTA))?;
    let frame = request(TOPIC, &batch(&random(10_000), 1000), -1, OLDEST);
    let mut clients = (0..CLIENTS).map(|_| connect(server)).collect::<Result<Vec<TcpStream>>>()?;
    for client in &mut clients {
        client.write_all(&frame)?;
        let mut size = [0; 4];
        client.read_exact(&mut size)?;
        client.read_exact(&mut vec![0; u32::from_be_bytes(size) as usize])?;
        client.write_all(&frame)?;
    }
    let meter = CpuMeter::begin(server)?;
    sleep(OBSERVED);
    let run = meter.end(1, 0, Vec::new())?;
    drop(clients);
    alter(server, None)?;
    delete(server, TOPIC)?;
    server.wait_until_idle(REMOVAL)?;
    let each_second = run.cpu_ns as f64 / 1e3 / CLIENTS as f64 / run.wall.as_secs_f64();
    Ok(vec![("paused client", "CPU us per second", each_second)])
}

fn alter(server: &MeasuredServer, quota: Option<f64>) -> Result<()> {
    let everybody = EntityData::default().with_entity_type(StrBytes::from_static_str("user")).with_entity_name(None);
    let op = OpData::default()
        .with_key(StrBytes::from_static_str("producer_byte_rate"))
        .with_value(quota.unwrap_or_default())
        .with_remove(quota.is_none());
    let entry = EntryData::default().with_entity(vec![everybody]).with_ops(vec![op]);
    let request = AlterClientQuotasRequest::default().with_entries(vec![entry]);
    let response = Connection::to(&server.address).call(1, &request);
    ensure!(response.entries[0].error_code == 0, "the quota was refused: {response:?}");
    Ok(())
}
