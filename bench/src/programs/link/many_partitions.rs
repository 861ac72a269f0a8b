//! Measures the checkpoints and the failover of a link whose partitions all get records, and so all need a sync.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;
use harness::connection::Connection;

use super::clusters::{Target, source_with};
use crate::load::topic_fill::{self, BatchTemplate, now_ms};
use crate::results::{Figures, OTTLA, Recorder};
use crate::servers::broker_process::{Broker, Setup};
use crate::servers::thread_times::cpu_seconds;

const TOPIC: &str = "bench-wide";
const WAIT: &[&str] = &["link", "wait", "old"];

/// Measures the target's CPU time with and without checkpoints for `seconds` each, one checkpoint, and a failover.
pub fn run(setup: &Setup, partitions: i32, seconds: u32, recorder: &mut Recorder) -> Result<()> {
    let mut source = source_with(setup, &[(TOPIC, partitions)], &[])?;
    let target = Target::start(setup, source.bootstrap())?;
    let mut record = |case: &str, figure| {
        recorder.record(&format!("{case} of {partitions} partitions"), OTTLA, Figures::of([figure]))
    };
    let copy = || write(&source, partitions).and_then(|()| target.await_copy(&source, (TOPIC, partitions)));
    target.link()?;
    copy()?;
    for interval in ["5s", "1h"] {
        target.run(&["link", "alter", "old", "--checkpoint-interval", interval])?;
        target.run(WAIT)?;
        let cores = cores_under_load(&source, &target.broker, partitions, seconds)?;
        record(&format!("checkpoints {interval} apart"), ("CPU", "cores", cores))?;
    }
    copy()?;
    let begin = Instant::now();
    target.run(WAIT)?;
    record("one checkpoint", ("duration", "s", begin.elapsed().as_secs_f64()))?;

    copy()?;
    source.kill()?;
    let begin = Instant::now();
    target.run(&["link", "failover", "old", "--yes"])?;
    write(&target.broker, partitions)?;
    record("failover", ("duration", "s", begin.elapsed().as_secs_f64()))
}

/// Returns the cores that `target` uses while each partition gets one record a second.
fn cores_under_load(source: &Broker, target: &Broker, partitions: i32, seconds: u32) -> Result<f64> {
    let (before, begin) = (cpu_seconds(&[target.pid()?])?, Instant::now());
    for second in 1..=seconds {
        write(source, partitions)?;
        thread::sleep(Duration::from_secs(second.into()).saturating_sub(begin.elapsed()));
    }
    Ok((cpu_seconds(&[target.pid()?])? - before) / begin.elapsed().as_secs_f64())
}

fn write(broker: &Broker, partitions: i32) -> Result<()> {
    let template = BatchTemplate::of(1);
    let batches = (0..partitions).map(|partition| (TOPIC.to_owned(), partition, template.at(now_ms())));
    topic_fill::send(&mut Connection::open(broker), batches)
}
