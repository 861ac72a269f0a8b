//! Measures `ottla produce` while it encodes records, and `ottla consume` with and without decoding them.

use std::io::{Seek as _, Write as _};
use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Result, ensure};
use harness::connection::Connection;
use harness::unused_address;
use serde_json::Value;

use crate::load::http_connection::HttpConnection;
use crate::load::orders;
use crate::results::{Figures, OTTLA, Recorder};
use crate::servers::broker_process::{Broker, Setup};

/// Writes `records` orders in each format, and reads them `count` times in each way.
pub fn measure(setup: &Setup, records: usize, count: usize, recorder: &mut Recorder) -> Result<()> {
    let console = unused_address();
    let broker = Broker::start(setup, &["--console", &console])?;
    let mut orders = tempfile::tempfile_in(&setup.dir)?;
    orders.write_all((1..=records).map(orders::order).collect::<String>().as_bytes())?;
    let formats = [("AVRO", orders::avro(0)), ("JSON", orders::json()), ("PROTOBUF", orders::PROTOBUF.to_owned())];
    for (format, schema) in formats {
        Connection::open(&broker).create_topic(format, 1);
        HttpConnection::open(&console)?.register(&format!("{format}-value"), format, &schema)?;
        let ottla = |verb: &str, options: &[&str]| {
            let mut command = Command::new(&setup.ottla);
            command.args([verb, format, "--bootstrap", broker.bootstrap()]).args(options);
            command
        };
        let mut figures = Figures::default();
        let mut time = |figure: &str, command: &mut Command| {
            let begin = Instant::now();
            let output = command.stdout(Stdio::null()).output()?;
            ensure!(output.status.success(), "{command:?} has failed: {}", String::from_utf8_lossy(&output.stderr));
            figures.add(figure, "records/s", records as f64 / begin.elapsed().as_secs_f64());
            anyhow::Ok(())
        };
        orders.rewind()?;
        time("encoded", ottla("produce", &["--encode"]).stdin(orders.try_clone()?))?;
        check_decoded(&ottla("consume", &["--decode"]).output()?.stdout, records)?;
        for _ in 0..count {
            time("not decoded", &mut ottla("consume", &[]))?;
            time("decoded", &mut ottla("consume", &["--decode"]))?;
        }
        recorder.record(format, OTTLA, figures)?;
    }
    Ok(())
}

/// Fails unless `output` has `records` lines, the last of which is the last order.
fn check_decoded(output: &[u8], records: usize) -> Result<()> {
    let text = String::from_utf8_lossy(output);
    let last = text.lines().next_back().and_then(|line| line.parse::<Value>().ok());
    let is_whole = text.lines().count() == records && last == Some(orders::order(records).parse::<Value>()?);
    ensure!(is_whole, "the records were not decoded; the last line is {:?}", text.lines().next_back());
    Ok(())
}
