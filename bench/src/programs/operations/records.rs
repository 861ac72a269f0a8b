//! Measures the commands that write and read many records, beside kcat. Only the commands' own CPU time counts.

use std::fs::{self, File};
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Result, ensure};
use harness::connection::Connection;
use harness::unused_address;

use super::meter::Work::Linear;
use super::meter::{Meter, Operation, succeed};
use super::{clients, copies};
use crate::load::orders;
use crate::servers::broker_process::Broker;

/// The topic with the orders.
const SOURCE: &str = "orders";
const PARTITIONS: i32 = 6;
const FROM_EARLIEST: &str = "share.auto.offset.reset=earliest";
const HEADERS: &str = "-H source=web-shop -H trace=4bf92f3577b34da6";

/// The options of `ottla consume`, and those of kcat for the same output, if it has any.
const READS: &[(&str, Option<&str>)] = &[
    ("--format value", Some(r"-f %s\n")),
    ("--format full", Some(r"-f %p\t%o\t%T\t%k\t%s\t%h\n")),
    ("--json", Some("-J")),
    ("--pretty", None),
    ("--contains nowhere", None),
    ("--field customer.id=17", None),
    ("--filter value.price>499", None),
];

/// Measures a broker with this number of `records`, which are orders in JSON with keys and headers.
pub fn measure(meter: &mut Meter<'_>, records: usize) -> Result<()> {
    let (console, home) = (unused_address(), tempfile::tempdir_in(&meter.setup.dir)?);
    let broker = Broker::start(meter.setup, &["--console", &console])?;
    let lines = home.path().join("lines");
    let line = |number: usize| format!("customer-{}|{}", number * 7_919 % 50_021, orders::order(number));
    fs::write(&lines, (0..records).map(line).collect::<String>())?;
    Connection::open(&broker).create_topic(SOURCE, PARTITIONS);
    let produce = format!("produce {SOURCE} --key-separator | {HEADERS} --batch-bytes 16384");
    succeed(meter.ottla(&broker, &produce).stdin(File::open(&lines)?))?;
    measure_reads(meter, &broker, records)?;
    copies::measure(meter, &broker, (SOURCE, PARTITIONS), home.path())?;
    Connection::open(&broker).create_topic("target", PARTITIONS);
    measure_writes(meter, &broker, &lines)?;
    clients::measure_rust(meter, &broker, SOURCE, &lines)?;
    clients::measure_http(meter, &broker, &console, SOURCE)
}

fn measure_reads(meter: &mut Meter<'_>, broker: &Broker, records: usize) -> Result<()> {
    let printed = meter.ottla(broker, &format!("consume {SOURCE}")).output()?.stdout;
    ensure!(printed.split(|byte| *byte == b'\n').count() == records + 1, "the topic lacks records");
    for (ours, theirs) in READS {
        let name = format!("ottla consume {ours}");
        let mut command = meter.ottla(broker, &format!("consume {SOURCE} {ours}"));
        let mut rival = theirs.map(|theirs| clients::kcat(broker, &format!("-C -t {SOURCE} -c {records} {theirs}")));
        for _ in 0..meter.rounds {
            meter.round(Operation::new(&name, Linear, &[]), || succeed(&mut command))?;
            if let Some(rival) = &mut rival {
                meter.round(Operation { subject: "kcat", ..Operation::new(&name, Linear, &[]) }, || succeed(rival))?;
            }
        }
    }
    meter.command(broker, "ottla consume --group", Linear, &format!("consume {SOURCE} --group g# --from beginning"))?;
    for round in 0..meter.rounds {
        succeed(&mut meter.ottla(broker, &format!("config alter --group q{round} --set {FROM_EARLIEST}")))?;
    }
    meter.command(broker, "ottla consume --queue", Linear, &format!("consume {SOURCE} --queue q#"))?;
    let segment = broker.data().join(format!("{SOURCE}-0/{:020}.log", 0));
    let mut dump = Command::new(&meter.setup.ottla);
    dump.args(["log", "dump", "--records"]).arg(segment).stdin(Stdio::null());
    meter.measure(Operation::new("ottla log dump --records", Linear, &[]), |_| succeed(&mut dump))
}

fn measure_writes(meter: &mut Meter<'_>, broker: &Broker, lines: &Path) -> Result<()> {
    let objects = lines.with_extension("json");
    fs::write(&objects, meter.ottla(broker, &format!("consume {SOURCE} --json")).output()?.stdout)?;
    let plain = |codec: &str| format!("produce target --key-separator | {HEADERS} --compression {codec}");
    let kcat = |codec: &str| clients::kcat(broker, &format!("-P -t target -K | {HEADERS} -z {codec}"));
    for (name, ours, input, subject, mut rival) in [
        ("ottla produce", plain("none"), lines, "kcat", kcat("none")),
        ("ottla produce --compression zstd", plain("zstd"), lines, "kcat", kcat("zstd")),
        (
            "ottla produce --input json",
            "produce target --input json".to_owned(),
            &objects,
            "plain lines",
            meter.ottla(broker, &plain("none")),
        ),
    ] {
        let (mut command, operation) = (meter.ottla(broker, &ours), Operation::new(name, Linear, &[]));
        for _ in 0..meter.rounds {
            meter.round(operation, || succeed(command.stdin(File::open(input)?)))?;
            meter.round(Operation { subject, ..operation }, || succeed(rival.stdin(File::open(lines)?)))?;
        }
    }
    Ok(())
}
