//! A proxy between client and broker for tests of the client library. It recognizes requests and responses, and breaks
//! connections at random Produce requests, which a seed determines. It can also disturb the requests of one other API.

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Condvar, Mutex, mpsc};
use std::thread;

use client::ErrorCode;
use testkit::Random;

const PRODUCE: i16 = 0;
const END_TXN: i16 = 26;
/// The maximum number of requests of a connection that may wait for their responses.
const PIPELINED_MAX: usize = 64;

/// The fault that the proxy causes when a client sends a Produce request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The proxy closes the connection before it passes on the Produce request, so the broker never gets the batches.
    Lost,
    /// The proxy passes on the Produce request and closes the connection before the response. The broker has stored the
    /// batches, but the client does not know that.
    Unanswered,
    /// The proxy closes the client's connection, and passes on the Produce request only after the client has connected
    /// again. So the old request can arrive after its repetition.
    Late,
    /// The proxy keeps the connection open, but passes no more of the broker's responses to the client.
    Silent,
    /// The proxy passes on the response at 10 kB/s.
    Slow,
    /// The proxy responds to EndTxn or InitProducerId with this error code, and doesn't pass it on. No other request
    /// may be under way.
    Refused(ErrorCode),
    /// The proxy overwrites an error code in the response with `code`. The code begins `from_end` bytes before the end.
    ErrorCodeAt { from_end: usize, code: ErrorCode },
}

const RANDOM: [Fault; 3] = [Fault::Lost, Fault::Unanswered, Fault::Late];

/// The choice of the requests at which the proxy causes a fault, and the list of the faults that it has caused.
pub struct Faults {
    /// The key of the API whose requests the proxy looks at.
    api: i16,
    random: Random,
    one_in: u64,
    left: u32,
    always: Option<Fault>,
    /// The faults that the proxy has caused so far.
    pub done: Vec<Fault>,
    /// The API keys of all requests so far, in the order of their arrival.
    pub seen: Vec<i16>,
}

impl Faults {
    /// Returns a random choice of Produce requests, at which the proxy causes at most `count` faults. `seed` determines
    /// the choice, and each request is chosen with a probability of 1 in `one_in`.
    pub fn seeded(seed: u64, one_in: u64, count: u32) -> Faults {
        Faults {
            api: PRODUCE,
            random: Random::new(seed),
            one_in,
            left: count,
            always: None,
            done: Vec::new(),
            seen: Vec::new(),
        }
    }

    /// Returns a choice that causes no fault.
    pub fn none() -> Faults {
        Faults::seeded(0, 1, 0)
    }

    /// Returns a choice that causes `fault` at every Produce request.
    pub fn always(fault: Fault) -> Faults {
        Faults { always: Some(fault), ..Faults::seeded(0, 1, u32::MAX) }
    }

    /// Returns a choice that refuses the first `count` requests to end a transaction with the error `code`.
    pub fn refused(code: ErrorCode, count: u32) -> Faults {
        Faults::first(count, END_TXN, Fault::Refused(code))
    }

    /// Returns a choice that closes the connection at the first request of the API with the key `api`.
    pub fn lost_once(api: i16) -> Faults {
        Faults::first(1, api, Fault::Lost)
    }

    /// Returns a choice that causes `fault` at the first `count` requests of the API with the key `api`.
    pub fn first(count: u32, api: i16, fault: Fault) -> Faults {
        Faults { api, always: Some(fault), ..Faults::seeded(0, 1, count) }
    }

    fn next(&mut self, api: [u8; 2]) -> Option<Fault> {
        self.seen.push(i16::from_be_bytes(api));
        if api != self.api.to_be_bytes() || self.left == 0 || self.random.below(self.one_in) != 0 {
            return None;
        }
        self.left -= 1;
        let at = self.random.index(RANDOM.len());
        let fault = self.always.unwrap_or(RANDOM[at]);
        self.done.push(fault);
        Some(fault)
    }
}

/// A proxy between clients and a broker, which can break connections. It already listens, while its broker may be
/// started later.
pub struct Proxy {
    listener: TcpListener,
}

impl Proxy {
    /// Creates a proxy that listens on a free port of the loopback address.
    pub fn bind() -> Proxy {
        Proxy { listener: TcpListener::bind("127.0.0.1:0").unwrap() }
    }

    /// Returns the address of the proxy as `HOST:PORT`.
    pub fn address(&self) -> String {
        self.listener.local_addr().unwrap().to_string()
    }

    /// Forwards connections to `broker` in the background until the test process ends, and causes `faults` at Produce
    /// requests. Returns the shared value of `faults`, so that a test can see which have happened.
    pub fn serve(self, broker: &str, faults: Faults) -> Arc<Mutex<Faults>> {
        let faults = Arc::new(Mutex::new(faults));
        let (broker, shared) = (broker.to_owned(), Arc::clone(&faults));
        thread::spawn(move || {
            let arrivals = Arc::new(ConnectionCount::default());
            for stream in self.listener.incoming() {
                let (client, broker, faults) = (stream.unwrap(), broker.clone(), Arc::clone(&shared));
                let (number, arrivals) = (arrivals.one_more(), Arc::clone(&arrivals));
                let later = move || arrivals.await_after(number);
                // Errors of a broken connection are expected.
                thread::spawn(move || drop(carry(&client, &broker, &faults, &later)));
            }
        });
        faults
    }
}

/// The number of connections to the proxy so far, with a condition variable that signals each new one.
#[derive(Default)]
struct ConnectionCount(Mutex<u64>, Condvar);

impl ConnectionCount {
    fn one_more(&self) -> u64 {
        let mut count = self.0.lock().unwrap();
        *count += 1;
        self.1.notify_all();
        *count
    }

    fn await_after(&self, number: u64) {
        drop(self.1.wait_while(self.0.lock().unwrap(), |count| *count <= number).unwrap());
    }
}

/// Forwards requests and responses between one client and the broker, until a fault ends the connection or a side
/// closes it. `later` waits until the client has connected again.
fn carry(client: &TcpStream, broker: &str, faults: &Mutex<Faults>, later: &dyn Fn()) -> io::Result<()> {
    let broker = TcpStream::connect(broker)?;
    client.set_nodelay(true)?;
    broker.set_nodelay(true)?;
    let (sent, awaited) = mpsc::sync_channel(PIPELINED_MAX);
    thread::scope(|scope| {
        scope.spawn(|| {
            let _ = answers(&broker, client, awaited);
            let _ = client.shutdown(Shutdown::Both);
        });
        let ended = requests(client, &broker, faults, &sent, later);
        drop(sent);
        ended
    })
}

fn requests(
    mut client: &TcpStream,
    mut broker: &TcpStream,
    faults: &Mutex<Faults>,
    sent: &mpsc::SyncSender<Option<Fault>>,
    later: &dyn Fn(),
) -> io::Result<()> {
    loop {
        let frame = frame(&mut client)?;
        let fault = faults.lock().unwrap().next([frame[4], frame[5]]);
        match fault {
            Some(Fault::Refused(code)) => {
                client.write_all(&refusal(&frame, code))?;
                continue;
            }
            Some(Fault::Lost) => {
                broker.shutdown(Shutdown::Both)?;
                return client.shutdown(Shutdown::Both);
            }
            Some(Fault::Late) => {
                client.shutdown(Shutdown::Both)?;
                later();
                return broker.write_all(&frame);
            }
            _ => {}
        }
        if sent.send(fault).is_err() {
            return Ok(());
        }
        broker.write_all(&frame)?;
    }
}

/// Returns the response with the error `code` to an EndTxn request of version 5. The response to InitProducerId has
/// the same fields.
fn refusal(request: &[u8], code: ErrorCode) -> Vec<u8> {
    const SIZE: [u8; 4] = [0, 0, 0, 22];
    const HEADER_END: [u8; 1] = [0];
    const THROTTLE_MS: [u8; 4] = [0; 4];
    const NO_PRODUCER: [u8; 10] = [0xff; 10];
    const BODY_END: [u8; 1] = [0];
    let correlation_id = &request[8..12];
    let error = code.0.to_be_bytes();
    [&SIZE, correlation_id, &HEADER_END, &THROTTLE_MS, &error, &NO_PRODUCER, &BODY_END].concat()
}

fn answers(mut broker: &TcpStream, mut client: &TcpStream, awaited: mpsc::Receiver<Option<Fault>>) -> io::Result<()> {
    for fault in awaited {
        let mut frame = frame(&mut broker)?;
        match fault {
            Some(Fault::Unanswered) => return Ok(()),
            Some(Fault::Silent) => continue,
            Some(Fault::Slow) => {
                testkit::slow_line::write(client, &frame)?;
                continue;
            }
            Some(Fault::ErrorCodeAt { from_end, code }) => {
                let at = frame.len() - from_end;
                frame[at..at + 2].copy_from_slice(&code.0.to_be_bytes());
            }
            _ => {}
        }
        client.write_all(&frame)?;
    }
    Ok(())
}

/// Reads one request or response, and returns it with its size of four bytes in front.
fn frame(from: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut size = [0; 4];
    from.read_exact(&mut size)?;
    let mut frame = size.to_vec();
    let len = u64::from(u32::from_be_bytes(size));
    if from.take(len).read_to_end(&mut frame)? as u64 != len {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(frame)
}
