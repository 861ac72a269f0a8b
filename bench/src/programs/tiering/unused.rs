//! A broker that has a store, and writes and reads only a local topic.

use std::fs;
use std::time::Duration;

use anyhow::Result;

use super::bucket::Bucket;
use super::plan::Plan;
use super::topics::{self, COLD};
use crate::load::workload::BULK;
use crate::load::{producer, setup_requests};
use crate::results::Figures;
use crate::servers::broker_process::{Broker, Setup};
use crate::servers::measured_server::MeasuredServer;

pub fn measure(setup: &Setup, plan: &Plan) -> Result<Figures> {
    let (bucket, workload) = (Bucket::start(setup)?, BULK.with_bytes(2.0 * plan.segment_bytes() as f64));
    let mut broker = Broker::start(&bucket.setup, &[])?;
    let (server, mut figures) = (MeasuredServer::of(&broker)?, Figures::default());
    setup_requests::create_with(&server, COLD, &[("segment.bytes", &plan.segment_bytes().to_string())])?;
    producer::run(&server, COLD, &workload)?;
    topics::read(&server, 0..workload.records())?;
    std::thread::sleep(Duration::from_secs(plan.seconds));
    let threads = fs::read_dir(format!("/proc/{}/task", server.pid))?;
    let names = threads.filter_map(|thread| fs::read_to_string(thread.ok()?.path().join("comm")).ok());
    figures.add("tier threads", "", names.filter(|name| name.contains("tier-")).count() as f64);
    broker.stop()?;
    figures.add("requests to the store", "", (bucket.proxy.requests() + bucket.proxy.marker_requests()) as f64);
    Ok(figures)
}
