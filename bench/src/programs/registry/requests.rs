//! Measures lookups and registrations over HTTP, at the node that has the registry and at another one.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, anyhow};
use harness::unused_address;

use crate::load::http_connection::HttpConnection;
use crate::load::orders;
use crate::results::{Figures, OTTLA, Recorder};
use crate::servers::broker_process::Setup;
use crate::servers::nodes::{COUNT, Nodes, leader_of};

/// The number of schemas that the lookups ask for in turn.
const KNOWN: usize = 100;
/// The numbers of connections, each of which has one request in flight.
const CONNECTIONS: [usize; 2] = [1, 16];

/// A function that sends one request. Its number differs from that of each other request.
type Request = fn(&mut HttpConnection, usize) -> Result<()>;

const REQUESTS: [(&str, Request); 3] = [
    ("lookups by id", |http, number| http.get(&format!("/schemas/ids/{}", number % KNOWN + 1))),
    ("registrations of known schemas", |http, number| register(http, number % KNOWN)),
    ("registrations of new schemas", register),
];

/// Starts three nodes, and sends each kind of request for `duration`, `count` times.
pub fn measure(setup: &Setup, duration: Duration, count: usize, recorder: &mut Recorder) -> Result<()> {
    let consoles = (0..COUNT).map(|_| unused_address()).collect::<Vec<_>>();
    let options: Vec<_> = consoles.iter().map(|address| vec!["--console".to_owned(), address.clone()]).collect();
    let nodes = Nodes::with_options(setup, &[], &options)?;
    let mut first = HttpConnection::open(&consoles[0])?;
    (0..KNOWN).try_for_each(|number| register(&mut first, number))?;
    let addresses = nodes.addresses();
    let leader = leader_of(&addresses, "_schemas", 0);
    let leader = addresses.iter().position(|address| Some(address) == leader.as_ref()).context("no node leads")?;
    let numbers = AtomicUsize::new(KNOWN);
    for (case, console) in [("at the leader", &consoles[leader]), ("at another node", &consoles[(leader + 1) % COUNT])]
    {
        let mut figures = Figures::default();
        for (name, request) in (0..count).flat_map(|_| REQUESTS) {
            for connections in CONNECTIONS {
                let rate = rate(console, connections, duration, &numbers, request)?;
                figures.add(format!("{name} ({connections} at a time)"), "requests/s", rate);
            }
        }
        recorder.record(case, OTTLA, figures)?;
    }
    Ok(())
}

fn register(http: &mut HttpConnection, number: usize) -> Result<()> {
    http.register(&format!("topic-{number}-value"), "AVRO", &orders::avro(number))
}

/// Returns the responses a second that `connections` connections to `console` get within `duration`.
fn rate(console: &str, connections: usize, duration: Duration, numbers: &AtomicUsize, request: Request) -> Result<f64> {
    let opened = (0..connections).map(|_| HttpConnection::open(console)).collect::<Result<Vec<_>>>()?;
    let (begin, before) = (Instant::now(), numbers.load(Ordering::Relaxed));
    let repeat = |mut http: HttpConnection| {
        while begin.elapsed() < duration {
            request(&mut http, numbers.fetch_add(1, Ordering::Relaxed))?;
        }
        anyhow::Ok(())
    };
    thread::scope(|scope| {
        let clients: Vec<_> = opened.into_iter().map(|http| scope.spawn(move || repeat(http))).collect();
        clients.into_iter().try_for_each(|client| client.join().map_err(|_| anyhow!("a client has failed"))?)
    })?;
    Ok((numbers.load(Ordering::Relaxed) - before) as f64 / begin.elapsed().as_secs_f64())
}
