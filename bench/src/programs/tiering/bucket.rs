//! A bucket of SeaweedFS behind the proxy, and the brokers that use it.

use std::sync::Arc;
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context as _, Result};
use harness::s3_server::S3Server;

use super::proxy::Proxy;
use super::topics::{self, PATIENCE};
use crate::servers::broker_process::{Broker, Setup};
use crate::servers::measured_server::MeasuredServer;

/// The time without a request after which a broker counts as done with the store.
/// A restarted broker writes only after its claim in the store is granted, so `QUIET` must outlast that wait.
const QUIET: Duration = Duration::from_millis(3_000);

/// A server with an empty bucket. Its data is removed when the value is dropped.
pub struct Bucket {
    pub server: S3Server,
    pub proxy: Arc<Proxy>,
    /// The setup of brokers that reach the bucket through the proxy.
    pub setup: Setup,
}

impl Bucket {
    pub fn start(setup: &Setup) -> Result<Bucket> {
        let server = S3Server::seaweedfs_in(&setup.dir);
        let (proxy, mut setup) = (Proxy::start(server.port)?, topics::with_store(setup, "s3://backups/tier"));
        setup.variables.extend(server.variables());
        // The user's own environment must not lead the brokers to another store.
        let url = format!("http://{}", proxy.address);
        setup.variables.extend(["AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3"].map(|name| (name, url.clone())));
        setup.variables.push(("AWS_SESSION_TOKEN", String::new()));
        Ok(Bucket { server, proxy, setup })
    }

    /// Restarts `broker`, which empties its caches, and waits until the requests of its start are over.
    pub fn restart(&self, broker: &mut Broker) -> Result<MeasuredServer> {
        broker.stop()?;
        broker.restart()?;
        self.await_quiet()?;
        MeasuredServer::of(broker)
    }

    /// Waits until the brokers have stopped sending requests.
    pub fn await_quiet(&self) -> Result<()> {
        let quiet = testkit::poll(PATIENCE, || {
            let before = self.proxy.requests();
            sleep(QUIET);
            (self.proxy.requests() == before).then_some(())
        });
        quiet.context("the idle broker keeps sending requests to the store")
    }
}
