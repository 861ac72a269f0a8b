//! Carries the requests of repairs to other brokers: over the network, or within a simulation.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use net::outgoing::ResponseFrame;
use record::BrokerId;
use tokio::runtime::{Builder, Runtime};
use tokio::time::sleep;
use wire::messages::describe_damage::DescribeDamageRequest;
use wire::messages::fetch::FetchRequest;
use wire::{Message, Request, encode_request};

use crate::broker_connections::{BrokerConnectOptions, BrokerConnections};
use crate::stop_signal::StopSignal;

/// The time between two checks of the signal that ends the thread.
const STOP_CHECK: Duration = Duration::from_millis(50);
/// The version of Fetch between simulated brokers.
const SIMULATED_FETCH_VERSION: i16 = 18;

/// The way from the scrubber to the other replicas.
pub enum RepairRoute {
    /// Connections with these settings.
    Network(Box<BrokerConnectOptions>),
    /// The brokers of a simulation, which respond at once or never.
    Simulated(SimulatedExchange),
}

/// A function that returns the frame with which a broker responds to the frame of a request; `None` if it is away.
pub type SimulatedExchange = Arc<dyn Fn(BrokerId, &[u8]) -> Option<Vec<u8>> + Send + Sync>;

/// The connections to other brokers for one repair. They open with the first request.
pub(super) enum RepairConnections<'a> {
    Network { links: Box<BrokerConnections>, runtime: Runtime, stop: &'a StopSignal },
    Simulated(&'a SimulatedExchange),
}

impl RepairRoute {
    /// Prepares connections, whose requests end when `stop` is set.
    pub(super) fn connect<'a>(&'a self, stop: &'a StopSignal) -> io::Result<RepairConnections<'a>> {
        Ok(match self {
            RepairRoute::Network(options) => {
                let runtime = Builder::new_current_thread().enable_all().build()?;
                let links = Box::new(BrokerConnections::new(runtime.handle(), (**options).clone()));
                RepairConnections::Network { links, runtime, stop }
            }
            RepairRoute::Simulated(exchange) => RepairConnections::Simulated(exchange),
        })
    }
}

impl RepairConnections<'_> {
    /// Blocks until `broker` has responded. Returns `None` if it doesn't. Fails with `Interrupted` if the node stops.
    pub(super) fn fetch(&self, broker: BrokerId, request: FetchRequest<'_>) -> io::Result<Option<ResponseFrame>> {
        match self {
            RepairConnections::Network { links, runtime, stop } => {
                await_response(links.call(broker, &request), runtime, stop)
            }
            RepairConnections::Simulated(exchange) => {
                Ok(simulate(exchange, broker, &FetchRequest { max_wait_ms: 0, ..request }, SIMULATED_FETCH_VERSION))
            }
        }
    }

    /// Does the same as [`RepairConnections::fetch`] for DescribeDamage.
    pub(super) fn describe_damage(
        &self,
        broker: BrokerId,
        request: &DescribeDamageRequest,
    ) -> io::Result<Option<ResponseFrame>> {
        match self {
            RepairConnections::Network { links, runtime, stop } => {
                await_response(links.call_unlisted(broker, request), runtime, stop)
            }
            RepairConnections::Simulated(exchange) => Ok(simulate(exchange, broker, request, 0)),
        }
    }
}

fn await_response<T>(call: impl Future<Output = T>, runtime: &Runtime, stop: &StopSignal) -> io::Result<T> {
    let stopped = async {
        while !stop.wait(Duration::ZERO) {
            sleep(STOP_CHECK).await;
        }
    };
    runtime.block_on(async {
        tokio::select! {
            response = call => Ok(response),
            () = stopped => Err(io::ErrorKind::Interrupted.into()),
        }
    })
}

fn simulate<'q, Q: Request + Message<'q>>(
    exchange: &SimulatedExchange,
    broker: BrokerId,
    request: &Q,
    version: i16,
) -> Option<ResponseFrame> {
    let mut frame = Vec::new();
    encode_request(&mut frame, 0, None, version, request);
    exchange(broker, &frame).map(|response| ResponseFrame::simulated(response, Q::API_KEY, version))
}
