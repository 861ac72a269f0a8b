//! Measures the expiry of many segments, and their upload and release.

use anyhow::{Result, ensure};
use harness::connection::Connection;

use super::meter::Work::Linear;
use super::meter::{Meter, Operation, succeed};
use crate::load::topic_fill::{BatchTemplate, now_ms};
use crate::programs::tiering::topics::{PATIENCE, with_store};
use crate::servers::broker_process::Broker;

/// Measures a partition with this number of `segments`, until only the last one has files in the log directory.
pub fn measure(meter: &mut Meter<'_>, segments: usize) -> Result<()> {
    let store = tempfile::tempdir_in(meter.setup.dir.canonicalize()?)?;
    let mut setup = with_store(meter.setup, &format!("file://{}", store.path().display()));
    setup.settings.push("log.retention.check.interval.ms=500".to_owned());
    let broker = Broker::start(&setup, &[])?;
    let (mut connection, batch) = (Connection::open(&broker), BatchTemplate::of(1));
    for (name, topic, configs) in [
        ("expire segments", "expiring", "--set retention.bytes=0"),
        ("upload and release segments", "tiered", "--set remote.storage.enable=true --set local.retention.bytes=0"),
    ] {
        // Each batch is so much later than the one before that it begins a segment.
        connection.create_topic_with(topic, 1, &[("segment.ms", "1")]);
        for back in (0..segments as i64).rev() {
            connection.produce(topic, 0, batch.at(now_ms() - back * 1_000)).map_err(anyhow::Error::msg)?;
        }
        let dir = broker.data().join(format!("{topic}-0"));
        let files = || anyhow::Ok(std::fs::read_dir(&dir)?.count());
        ensure!(files()? >= segments, "the log has only {} files", files()?);
        let mut alter = meter.ottla(&broker, &format!("topic alter {topic} {configs}"));
        meter.round(Operation::new(name, Linear, &[broker.pid()?]), || {
            succeed(&mut alter)?;
            testkit::poll_ok(PATIENCE, || {
                ensure!(files()? < 20, "the log still has {} files", files()?);
                Ok(())
            })
        })?;
    }
    Ok(())
}
