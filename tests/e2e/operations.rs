//! Tests of everything that operators of a broker use: packages, the start of the broker, metrics, health checks, log
//! levels and `ottla doctor`.

pub mod backup;
mod clients;
mod container;
mod control_group;
mod deployments;
mod doctor;
mod events;
pub mod http;
pub mod links;
mod logging;
mod metrics;
mod monitoring;
mod packages;
pub mod page_cache;
pub mod prometheus_format;
mod readiness;
mod startup;
mod temporary;
mod wildcard_listeners;

use harness::batch::{self, Identity, Record};

fn small_batch() -> Vec<u8> {
    batch::encode(Identity::NONE, &[Record::of("a small record")])
}
