//! Tells all controllers that a disk of this node stalls, or that it has no file descriptor left.
//!
//! The connections are opened while all is well. A controller moves each to an event loop that uses no disk, and so
//! hears the other nodes while its own disk stalls. A node without free descriptors can report, too.

use std::collections::HashMap;
use std::time::Duration;

use controller::StallReport;
use metadata::Image;
use net::outgoing::{Address, Connection};
use tokio::sync::watch;
use tokio::time::timeout;
use wire::messages::report_stall::ReportStallRequest;

use super::Peers;

/// The pause before the next attempt to connect, unless there is something to report.
const PAUSE: Duration = Duration::from_secs(2);

/// The report on the worst disk, with the path of a directory there; `None` while all disks work well.
type Stall = Option<(StallReport, String)>;

/// The connections to the controllers of other nodes. Each has a task, which ends when its sender is dropped.
pub struct StallReporter {
    peers: Peers,
    links: HashMap<Address, watch::Sender<Stall>>,
}

impl StallReporter {
    /// Creates a reporter without any connection yet.
    pub fn new(peers: Peers) -> StallReporter {
        StallReporter { peers, links: HashMap::new() }
    }

    /// Connects to the controllers in `image` that take reports, and sends them `stall`. Doesn't wait, and does nothing
    /// on a node without other nodes.
    pub fn report(&mut self, stall: &Stall, image: &Image) {
        let Some(running) = self.peers.0.running.get() else { return };
        if let Some((report, _)) = stall {
            self.peers.control().stalled(*report);
        }
        let mut controllers = self.peers.other_controllers(image);
        controllers.retain(|one| image.has_ottla_controller(one.controller_id));
        let lacks_descriptors = host::lacks_descriptors();
        let mut former = std::mem::take(&mut self.links);
        for address in controllers.iter().filter_map(|one| self.peers.address_of(one)) {
            let link = former.remove(&address).unwrap_or_else(|| {
                let (link, latest) = watch::channel(None);
                running.runtime.spawn(keep_reporting(self.peers.clone(), address.clone(), latest));
                link
            });
            if stall.is_some() || lacks_descriptors || link.borrow().is_some() {
                link.send_replace(stall.clone());
            }
            self.links.insert(address, link);
        }
    }
}

async fn keep_reporting(peers: Peers, address: Address, mut latest: watch::Receiver<Stall>) {
    while latest.has_changed().is_ok() {
        if let Ok(connection) = Connection::open(&address, &peers.0.connect).await {
            report_until_closed(&peers, &connection, &mut latest).await;
        }
        let _ = timeout(PAUSE, latest.changed()).await;
    }
}

/// Sends the present state and each later one. The first request moves the connection to its event loop.
async fn report_until_closed(peers: &Peers, connection: &Connection, latest: &mut watch::Receiver<Stall>) {
    loop {
        let stall = latest.borrow_and_update().clone();
        let lacks_descriptors = host::lacks_descriptors();
        let request = match &stall {
            Some((StallReport { broker, level, has_lease }, path)) => ReportStallRequest {
                broker_id: broker.0,
                level: *level as i8,
                has_lease: *has_lease,
                path,
                lacks_descriptors,
            },
            None => {
                ReportStallRequest { broker_id: peers.0.node.0, lacks_descriptors, ..ReportStallRequest::default() }
            }
        };
        if connection.call_unlisted(&request).await.is_err() {
            return;
        }
        let has_updates = tokio::select! {
            changed = latest.changed() => changed.is_ok(),
            () = connection.closed() => false,
        };
        if !has_updates {
            return;
        }
    }
}
