//! Measures the CPU time of a broker that checks the schema ids of produced records, beside that for a compacted topic.

use anyhow::Result;
use harness::connection::Connection;
use harness::unused_address;
use record::framing::{VALUE_HEADER, write_prefix};
use record::{BatchBuilder, Compression, Header, Timestamp};
use testkit::Random;

use crate::load::cpu_meter::CpuMeter;
use crate::load::http_connection::HttpConnection;
use crate::load::setup_requests::{REMOVAL, create_with, delete};
use crate::load::topic_fill::{self, now_ms};
use crate::load::warm_memory::WarmMemory;
use crate::load::workload::Unit;
use crate::results::{Figures, Recorder};
use crate::servers::broker_process::{Broker, Setup};
use crate::servers::measured_server::MeasuredServer;
use crate::servers::split_cores::SplitCores;

const TOPIC: &str = "orders";
const COMPACTED: (&str, &str) = ("cleanup.policy", "compact");
const VALIDATED: (&str, &str) = ("confluent.value.schema.validation", "true");
/// The size of a batch before its compression. In large batches, the work for each record counts most.
const BATCH_BYTES: usize = 256 << 10;
/// The number of batches in a round.
const BATCHES: usize = 1_000;

/// The records of a batch.
#[derive(Clone, Copy)]
struct Case {
    name: &'static str,
    /// The lowest and the highest size of a value, without its id.
    value_bytes: [u64; 2],
    compression: Compression,
    has_id_in_header: bool,
}

const USUAL: Case =
    Case { name: "50 to 150 B", value_bytes: [50, 150], compression: Compression::None, has_id_in_header: false };
const CASES: [Case; 7] = [
    Case { name: "20 B", value_bytes: [20, 20], ..USUAL },
    Case { name: "10 to 30 B", value_bytes: [10, 30], ..USUAL },
    USUAL,
    Case { name: "500 to 1,500 B", value_bytes: [500, 1_500], ..USUAL },
    Case { name: "50 to 150 B, id in a header", has_id_in_header: true, ..USUAL },
    Case { name: "50 to 150 B, lz4", compression: Compression::Lz4, ..USUAL },
    Case { name: "50 to 150 B, zstd", compression: Compression::Zstd, ..USUAL },
];

/// Writes the batches of each case to both kinds of topic, `count` times in turn.
pub fn measure(setup: &Setup, count: usize, recorder: &mut Recorder) -> Result<()> {
    let console = unused_address();
    let settings = ["--set=log.cleaner.enable=false", "--set=log.segment.delete.delay.ms=0"];
    let broker = Broker::start(setup, &[&["--console", &console], &settings[..]].concat())?;
    HttpConnection::open(&console)?.register(&format!("{TOPIC}-value"), "AVRO", r#""bytes""#)?;
    let server = MeasuredServer::of(&broker)?;
    let _warm = WarmMemory::for_runs_of(2.0 * (BATCHES * BATCH_BYTES) as f64 / 1e9)?;
    let _cores = SplitCores::new(std::iter::once(server.pid))?;
    for case in CASES {
        let (batch, records) = case.batch();
        for _ in 0..count {
            let compacted = round(&server, COMPACTED, &batch, records)?;
            let validated = round(&server, VALIDATED, &batch, records)?;
            let ratio = validated.paired_with(&compacted, |validated, compacted| validated / compacted);
            for (subject, figures) in [("compacted", compacted), ("validated", validated), ("ratio", ratio)] {
                recorder.record(case.name, subject, figures)?;
            }
        }
    }
    Ok(())
}

/// Writes copies of `batch`, which has `records` records, to a new topic with `config`.
fn round(server: &MeasuredServer, config: (&str, &str), batch: &[u8], records: usize) -> Result<Figures> {
    create_with(server, TOPIC, &[config])?;
    let mut connection = Connection::to(&server.address);
    let meter = CpuMeter::begin(server)?;
    topic_fill::send(&mut connection, (0..BATCHES).map(|_| (TOPIC.to_owned(), 0, batch.to_vec())))?;
    let run = meter.end((BATCHES * records) as u64, (BATCHES * batch.len()) as u64, Vec::new())?;
    delete(server, TOPIC)?;
    server.wait_until_idle(REMOVAL)?;
    Ok(Figures::of([("CPU for each record", "ns", run.cost(Unit::PerMillion) * 1e3)]))
}

impl Case {
    /// Returns a batch of keyed records with the schema id 1, and their number.
    fn batch(self) -> (Vec<u8>, usize) {
        let (mut builder, mut random, now) = (BatchBuilder::new(self.compression), Random::new(1), Timestamp(now_ms()));
        let mut id = Vec::new();
        write_prefix(1, &mut id);
        let header = [Header { key: VALUE_HEADER.as_bytes(), value: Some(&id) }];
        let (prefix, headers) = if self.has_id_in_header { (&[][..], &header[..]) } else { (&id[..], &[][..]) };
        let [lowest, highest] = self.value_bytes;
        while builder.len() < BATCH_BYTES {
            let key = format!("key-{:08}", builder.record_count());
            let len = lowest + random.below(highest - lowest + 1);
            let digits = (0..len).map(|_| b'0' + random.below(10) as u8);
            let value: Vec<u8> = prefix.iter().copied().chain(digits).collect();
            builder.append(now, Some(key.as_bytes()), Some(&value), headers);
        }
        let records = builder.record_count() as usize;
        (builder.build(), records)
    }
}
