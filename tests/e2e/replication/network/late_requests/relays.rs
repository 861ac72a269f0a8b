//! Nodes that reach each other through relays, which hold requests back and deliver them later.

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

use harness::BrokerPlacement;
use harness::connection::Connection;
use harness::unused_address;
use wire::ApiKey;

use crate::replication::Nodes;

/// The relays in front of all nodes of a cluster.
#[derive(Clone, Default)]
pub struct Relays {
    holds: Arc<Mutex<Vec<Hold>>>,
    /// Copies of the requests to the schema registry that have passed.
    registry_requests: Arc<Mutex<Vec<HeldRequest>>>,
}

/// The choice of requests that no relay passes on. Their senders see the connection end.
struct Hold {
    api: ApiKey,
    /// The node whose requests are held; `None` for all nodes.
    sender: Option<i32>,
    /// The number of further requests to hold.
    left: usize,
    held: Vec<HeldRequest>,
}

/// A request that its receiver has not got yet.
pub struct HeldRequest {
    receiver: String,
    frame: Vec<u8>,
}

impl Relays {
    /// Starts three nodes with `settings`, each behind a relay whose address it advertises.
    /// Node 1 is the active controller.
    pub fn with_nodes(settings: &[&str]) -> (Relays, Nodes) {
        let relays = Relays::default();
        let nodes = Nodes::start_at(3, |_| {
            let address = unused_address();
            let listeners = format!("listeners=PLAINTEXT://{address}");
            let advertised = format!("advertised.listeners=PLAINTEXT://{}", relays.relay_to(address));
            let settings =
                settings.iter().copied().chain([&*listeners, &*advertised]).flat_map(|setting| ["--set", setting]);
            (BrokerPlacement::default(), settings.map(str::to_owned).collect())
        });
        (relays, nodes)
    }

    /// Holds the next request of `api` back that any node sends.
    pub fn hold_next(&self, api: ApiKey) {
        self.holds.lock().unwrap().push(Hold { api, sender: None, left: 1, held: Vec::new() });
    }

    /// Holds all requests of `api` back that the node `sender` sends.
    pub fn hold_all(&self, api: ApiKey, sender: i32) {
        self.holds.lock().unwrap().push(Hold { api, sender: Some(sender), left: usize::MAX, held: Vec::new() });
    }

    /// Waits until a request of `api` is held, and returns the first one. Further ones stay held.
    #[track_caller]
    pub fn held(&self, api: ApiKey) -> HeldRequest {
        testkit::wait_for_ok(|| {
            let mut holds = self.holds.lock().unwrap();
            let hold = holds.iter_mut().find(|hold| hold.api == api && !hold.held.is_empty());
            hold.map(|hold| hold.held.remove(0)).ok_or(format!("no node has sent {api:?}"))
        })
    }

    /// Lets new requests of `api` pass again.
    pub fn pass(&self, api: ApiKey) {
        self.holds.lock().unwrap().retain(|hold| hold.api != api);
    }

    /// Returns copies of the requests to the schema registry that have passed since the last call.
    pub fn take_registry_requests(&self) -> Vec<HeldRequest> {
        std::mem::take(&mut self.registry_requests.lock().unwrap())
    }

    /// Starts a relay to the node at `address`, and returns the address of the relay.
    fn relay_to(&self, address: String) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let own_address = listener.local_addr().unwrap().to_string();
        let relays = self.clone();
        thread::spawn(move || {
            for sender in listener.incoming() {
                let (relays, address) = (relays.clone(), address.clone());
                // Connections end with errors when nodes stop.
                thread::spawn(move || relays.carry(&sender?, &address));
            }
        });
        own_address
    }

    fn carry(&self, sender: &TcpStream, address: &str) -> io::Result<()> {
        let receiver = TcpStream::connect(address)?;
        sender.set_nodelay(true)?;
        receiver.set_nodelay(true)?;
        thread::scope(|scope| {
            scope.spawn(|| {
                let _ = io::copy(&mut &receiver, &mut &*sender);
                sender.shutdown(Shutdown::Both)
            });
            let _ = self.carry_requests(sender, &receiver, address);
            receiver.shutdown(Shutdown::Both)
        })
    }

    /// Passes requests on until the connection ends, or one is held.
    fn carry_requests(&self, mut sender: &TcpStream, mut receiver: &TcpStream, address: &str) -> io::Result<()> {
        loop {
            let mut frame = vec![0; 4];
            sender.read_exact(&mut frame)?;
            let size = u32::from_be_bytes(*frame.first_chunk().unwrap());
            frame.resize(4 + size as usize, 0);
            sender.read_exact(&mut frame[4..])?;

            if let Some(hold) = self.holds.lock().unwrap().iter_mut().find(|hold| hold.matches(&frame[4..])) {
                hold.left -= 1;
                hold.held.push(HeldRequest { receiver: address.to_owned(), frame });
                return Ok(());
            }
            if frame[4..6] == ApiKey::SCHEMA_REGISTRY.0.to_be_bytes() {
                let copy = HeldRequest { receiver: address.to_owned(), frame: frame.clone() };
                self.registry_requests.lock().unwrap().push(copy);
            }
            receiver.write_all(&frame)?;
        }
    }
}

impl Hold {
    fn matches(&self, request: &[u8]) -> bool {
        let (header, _) = wire::decode_request_header(request).unwrap();
        // The client ids of nodes are like `ottla-follower-3`.
        let client_id = header.client_id.unwrap_or_default().to_str();
        let node = client_id.strip_prefix("ottla-").and_then(|rest| rest.rsplit('-').next()?.parse::<i32>().ok());
        self.left > 0
            && header.api_key == self.api.0
            && node.is_some_and(|node| self.sender.is_none_or(|id| id == node))
    }
}

impl HeldRequest {
    /// Delivers the request, and waits until its receiver has responded.
    pub fn deliver(self) {
        let mut connection = Connection::to(&self.receiver);
        connection.send(&self.frame).unwrap();
        connection.frame().expect("the receiver responds");
    }
}
