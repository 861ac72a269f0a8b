//! Tests the memory that connections cost: idle peers, and peers that declare large frames, cost little. The test has a
//! process of its own, because it reads the process's resident size.

#![expect(clippy::disallowed_types, clippy::disallowed_methods, reason = "plain blocking clients; /proc is read")]

#[macro_use]
extern crate testkit;

use std::io::Write;
use std::net::{Ipv4Addr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use ottla_net::{
    Config, ConnectedClient, EventLoopStats, Frames, Outbox, RequestHandlingResult, Server, Service, bind,
};

fn main() -> std::process::ExitCode {
    testkit::main()
}

/// A service for tests that takes all request frames and responds to none.
struct SilentService;

impl Service for SilentService {
    type Session = ();

    fn connect(&self, _: ConnectedClient) {}

    fn turn(&self, (): &mut (), frames: &mut Frames<'_>, _: &mut Outbox) -> RequestHandlingResult {
        while frames.next().is_some() {}
        RequestHandlingResult::Done
    }
}

const PEERS: usize = 1000;

/// Returns the resident memory without the program's code, of which the page cache decides how much is mapped.
/// The kernel counts the pages for this file; the counters in `statm` are estimates.
fn resident_bytes() -> usize {
    let sizes = std::fs::read_to_string("/proc/self/smaps_rollup").unwrap();
    let kib = sizes.lines().find_map(|line| line.strip_prefix("Anonymous:")?.strip_suffix("kB"));
    kib.unwrap().trim().parse::<usize>().unwrap() << 10
}

fn connect(server: &Server) -> Vec<TcpStream> {
    let (mut peers, before) = (Vec::new(), server.stats().next().unwrap().connections_opened.value());
    // A few at a time, so that no queue of the server grows by the luck of the scheduler.
    while peers.len() < PEERS {
        peers.extend((0..10).map(|_| TcpStream::connect(server.local_addrs()[0]).unwrap()));
        until(server, |stats| stats.connections_opened.value() == before + peers.len() as u64);
    }
    peers
}

fn until(server: &Server, condition: impl Fn(&EventLoopStats) -> bool) {
    let stats = server.stats().next().unwrap();
    testkit::wait_until("the event loop has served all peers", || condition(stats));
}

#[test(needs_optimized)]
fn idle_peers_and_peers_that_declare_large_frames_cost_little() {
    let listener = bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
    let config = Config { idle: Duration::from_secs(3600), ..Config::default() };
    let server = Server::start(config, vec![listener.into()], Arc::new(SilentService)).unwrap();
    // The event loop allocates its own memory on its thread, which may not have run yet.
    let mut first = TcpStream::connect(server.local_addrs()[0]).unwrap();
    first.write_all(&[0]).unwrap();
    until(&server, |stats| stats.bytes_in.value() == 1);
    let before = resident_bytes();

    let idle = connect(&server);
    let per_idle = (resident_bytes() - before) / PEERS;
    assert!(per_idle <= 2 << 10, "an idle connection costs {per_idle} bytes");

    let mut declaring = connect(&server);
    for peer in &mut declaring {
        peer.write_all(&(100_u32 << 20).to_be_bytes()).unwrap();
    }
    until(&server, |stats| stats.bytes_in.value() == 1 + 4 * PEERS as u64);
    let cost = resident_bytes() - before;
    assert!(cost < 8 << 20, "{cost} bytes");
    drop(idle);
}
