//! Measures the start and the memory of a broker whose topic `_schemas` has many schemas.

use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::Result;
use harness::connection::Connection;
use harness::unused_address;
use record::{BatchBuilder, Compression, Timestamp};
use serde_json::json;

use crate::load::http_connection::HttpConnection;
use crate::load::orders;
use crate::load::setup_requests::first_response;
use crate::load::topic_fill::{self, now_ms};
use crate::results::{Figures, OTTLA, Recorder};
use crate::servers::broker_process::{Broker, Setup};

const TOPIC: &str = "_schemas";
const VERSIONS_PER_SUBJECT: usize = 5;
const SCHEMAS_PER_BATCH: usize = 100;
/// The time after a start in which all threads of a broker begin their work.
const SETTLING: Duration = Duration::from_millis(200);

/// Stores `count` schemas as another registry would, and starts the broker twice in each of `starts` rounds: once
/// without a request to the registry, and once with one. Without schemas, the broker has no topic.
pub fn measure(setup: &Setup, count: usize, starts: usize, recorder: &mut Recorder) -> Result<()> {
    let console = unused_address();
    let mut broker = Broker::start(setup, &["--console", &console])?;
    if count > 0 {
        let mut connection = Connection::open(&broker);
        connection.create_topic_with(TOPIC, 1, &[("cleanup.policy", "compact")]);
        let batch_from = |first: usize| batch(first..count.min(first + SCHEMAS_PER_BATCH));
        let batches = (0..count).step_by(SCHEMAS_PER_BATCH).map(|first| (TOPIC.to_owned(), 0, batch_from(first)));
        topic_fill::send(&mut connection, batches)?;
    }
    broker.stop()?;
    // The last schema proves that the registry has read all of its topic.
    let path = if count > 0 { format!("/schemas/ids/{count}") } else { "/subjects".to_owned() };
    let (mut figures, ms) = (Figures::default(), |time: Duration| time.as_secs_f64() * 1e3);
    for _ in 0..starts {
        let begin = Instant::now();
        broker.restart()?;
        figures.add("time to the broker's first response", "ms", ms(first_response(broker.bootstrap(), begin)?));
        sleep(SETTLING);
        figures.add("resident without a request", "MB", broker.resident_bytes()? as f64 / 1e6);
        broker.stop()?;

        let begin = Instant::now();
        broker.restart()?;
        HttpConnection::open(&console)?.get(&path)?;
        figures.add("time to the registry's first response", "ms", ms(begin.elapsed()));
        sleep(SETTLING);
        figures.add("resident after a request", "MB", broker.resident_bytes()? as f64 / 1e6);
        broker.stop()?;
    }
    recorder.record(&format!("{count} schemas"), OTTLA, figures)
}

/// Returns the records of the schemas with these numbers. The id of a schema is its number plus 1.
fn batch(numbers: std::ops::Range<usize>) -> Vec<u8> {
    let (mut builder, now) = (BatchBuilder::new(Compression::None), Timestamp(now_ms()));
    for number in numbers {
        let subject = format!("topic-{}-value", number / VERSIONS_PER_SUBJECT);
        let (version, schema) = (number % VERSIONS_PER_SUBJECT + 1, orders::avro(number));
        let key = format!(r#"{{"keytype":"SCHEMA","subject":"{subject}","version":{version},"magic":1}}"#);
        let value =
            json!({"subject": subject, "version": version, "id": number + 1, "schema": schema, "deleted": false});
        builder.append(now, Some(key.as_bytes()), Some(value.to_string().as_bytes()), &[]);
    }
    builder.build()
}
