//! Runs the variants of the everyday load on one cluster.

use std::time::Duration;

use anyhow::Result;

use super::recorder::{Plan, Recorder};
use super::results::Server;
use crate::programs::everyday::{WARM_UP, keyed_records};
use crate::servers::measured_server::MeasuredServer;

const PARTITIONS: i32 = 300;

/// A case with the everyday load.
#[derive(Clone, Copy)]
pub struct Variant {
    /// The name of the case in the results.
    pub case: &'static str,
    /// Lets a consumer group read the records as they arrive.
    pub has_consumer: bool,
    /// The number of rounds.
    pub rounds: usize,
}

/// The variants of the everyday load for one number of nodes.
pub struct SteadyLoads<'a> {
    /// The programs and lengths of the run.
    pub plan: &'a Plan<'a>,
    /// The variants in the order in which they run.
    pub variants: [Variant; 2],
    /// The duration of the first load on Kafka before it counts.
    pub jvm_warm_up: Duration,
}

impl SteadyLoads<'_> {
    /// Measures the chosen variants on a floor with this number of `nodes`.
    pub fn on_floor(&self, recorder: &mut Recorder<'_>, nodes: usize) -> Result<()> {
        self.variants.iter().try_for_each(|&variant| {
            let measure = || keyed_records::measure_floor(self.plan.setup, nodes, &self.load(variant, WARM_UP));
            recorder.record(variant.case, Server::Floor, measure)
        })
    }

    /// Measures the chosen variants on the new `nodes` of Ottla or Kafka.
    pub fn on_broker(
        &self,
        recorder: &mut Recorder<'_>,
        server: Server,
        nodes: impl Fn() -> Result<Vec<MeasuredServer>>,
    ) -> Result<()> {
        let mut jvm_warm_up = self.jvm_warm_up;
        for variant in self.variants {
            recorder.record(variant.case, server, || {
                let later = Duration::from_secs(self.plan.lengths.kafka_warm_up);
                let warm_up =
                    if server == Server::Kafka { std::mem::replace(&mut jvm_warm_up, later) } else { WARM_UP };
                keyed_records::measure(&nodes()?, &self.load(variant, warm_up))
            })?;
        }
        Ok(())
    }

    fn load(&self, variant: Variant, warm_up: Duration) -> keyed_records::Plan<'_> {
        keyed_records::Plan {
            python: self.plan.python,
            partitions: PARTITIONS,
            has_consumer: variant.has_consumer,
            warm_up,
            rounds: variant.rounds,
            round: Duration::from_secs(self.plan.lengths.everyday_seconds),
        }
    }
}
