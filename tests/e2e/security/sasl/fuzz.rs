//! Test with damaged logins. The broker must let nobody in without the right credentials, and serve others meanwhile.

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use bytes::{Buf as _, Bytes};
use harness::connection::{Connection, framed, sized};
use harness::identity_provider::IdentityProvider;
use kafka_protocol::messages::{
    MetadataRequest, MetadataResponse, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest,
};
use kafka_protocol::protocol::Decodable as _;
use testkit::Random;
use testkit::fuzz::{Case, Run, mutate};
use testkit::sasl_messages::{self, MECHANISMS};

use super::fixture::SaslFixture;
use super::well_behaved_client::WellBehavedClient;

/// The number of clients that send damaged logins at the same time. The broker keeps the connection of a refused client
/// for a moment.
const CLIENTS: usize = 64;
/// The memory by which the broker may grow meanwhile, in bytes.
const GROWTH_BYTES_MAX: u64 = 64 << 20;
/// The correlation id of the request by which a client learns who it is.
const WHO: i32 = 77_777;

#[test(long)]
fn damaged_logins_let_nobody_in_and_disturb_nobody() {
    let run = Run::new("logins", testkit::slice_or_full(600, 6_000));
    let mut scene = SaslFixture::start(&[], &[]);
    let logins = Credentials::new(&scene);
    let neighbour = WellBehavedClient::start(&scene);
    let memory_before = scene.broker.peak_memory_bytes();
    let (cases, let_in) = (Mutex::new(run.each()), AtomicUsize::new(0));
    thread::scope(|scope| {
        for _ in 0..CLIENTS {
            scope.spawn(|| {
                while let Some(mut case) = next(&cases) {
                    let_in.fetch_add(usize::from(logins.check(&mut case)), Ordering::Relaxed);
                }
            });
        }
    });
    let rounds = neighbour.finish();
    let (let_in, grown) = (let_in.into_inner(), scene.broker.peak_memory_bytes() - memory_before);
    eprintln!("{let_in} let in, {rounds} logins beside them, {} KiB more memory", grown >> 10);
    assert!(run.cases() < 100 || let_in > run.cases() / 20, "only {let_in} clients were let in");
    assert!(grown < GROWTH_BYTES_MAX, "the broker took {grown} bytes more memory");
    scene.broker.assert_alive();
    assert!(!scene.broker.stderr().contains("panicked"), "the broker panicked");
}

fn next(cases: &Mutex<impl Iterator<Item = Case>>) -> Option<Case> {
    cases.lock().expect("no client panics while it takes a case").next()
}

struct Credentials<'s> {
    address: &'s str,
    /// The secrets of `alice`, for each mechanism.
    right: [String; 4],
    /// Secrets that nobody has, for each mechanism.
    wrong: [String; 4],
}

/// A login of which one message may be damaged.
struct LoginAttempt<'l> {
    mechanism: &'static str,
    user: &'static str,
    secret: &'l str,
    /// The version of the SaslAuthenticate requests; `None` for messages without headers (KIP-43).
    version: Option<i16>,
    /// The step whose message is damaged, from 0 for the choice of the mechanism on; `None` for a good login.
    damaged: Option<usize>,
    /// A message of another login, from which the damaged message may get its end.
    other: String,
}

/// The bytes that a client sends in one step.
struct LoginMessage {
    bytes: Vec<u8>,
    /// The message of the mechanism in `bytes`.
    message: Vec<u8>,
    /// `true` if the broker may not send exactly one response, so that the login can't continue.
    is_last: bool,
}

impl Credentials<'_> {
    fn new(scene: &SaslFixture) -> Credentials<'_> {
        let stranger = IdentityProvider::new();
        let wrong = |mechanism: &str| match mechanism {
            "OAUTHBEARER" => stranger.token("alice", 24 * 60 * 60),
            _ => "guessed".to_owned(),
        };
        let right = MECHANISMS.map(|mechanism| scene.secret(mechanism, "alice"));
        Credentials { address: scene.address(0), right, wrong: MECHANISMS.map(wrong) }
    }

    /// Sends one login, and checks that the broker lets in only `alice`, and only with her secret. Returns whether it
    /// did.
    fn check(&self, case: &mut Case) -> bool {
        let mut random = Random::new(case.seed);
        let (at, other) = (random.index(4), random.index(4));
        let is_right = random.below(2) == 0;
        let attempt = LoginAttempt {
            mechanism: MECHANISMS[at],
            user: if is_right { "alice" } else { random.pick(&["alice", "bob", "admin", "mallory"]) },
            secret: if is_right { &self.right[at] } else { &self.wrong[at] },
            version: random.pick(&[None, Some(0), Some(1), Some(2)]),
            damaged: random.pick(&[None, Some(0), Some(1), Some(1), Some(1), Some(2), Some(2), Some(2)]),
            other: sasl_messages::first(MECHANISMS[other], "bob", &self.wrong[other]),
        };
        let is_good = is_right && (attempt.damaged.is_none() || attempt.damaged > Some(attempt.last_step()));
        let seen = attempt.run(self.address, &mut random, case);
        match &seen {
            Some(topics) => assert!(is_right && topics == "alice", "a client got in, and sees the topics {topics:?}"),
            None => assert!(!is_good, "{} did not get in", attempt.mechanism),
        }
        seen.is_some()
    }
}

impl LoginAttempt<'_> {
    fn last_step(&self) -> usize {
        if self.mechanism.starts_with("SCRAM") { 2 } else { 1 }
    }

    /// Logs in. Returns the names of the topics that the client sees then; `None` if the broker doesn't let it in.
    fn run(&self, address: &str, random: &mut Random, case: &mut Case) -> Option<String> {
        let mut connection = Connection::to(address);
        let mut message = self.mechanism.to_owned();
        for step in 0.. {
            let shot = self.shot(random, step, message.as_bytes());
            case.note(format!("{}, version {:?}, step {step}", self.mechanism, self.version), &shot.bytes);
            if shot.is_last || step == self.last_step() {
                let seen = topics_after(connection, &shot.bytes);
                assert!(
                    seen.is_none() || has(&shot.bytes, self.credential(&message)),
                    "a client got in with a damaged secret"
                );
                return seen;
            }
            // The broker may have closed the connection already.
            let _ = connection.send(&shot.bytes);
            let response = connection.frame()?;
            message = match step {
                0 => sasl_messages::first(self.mechanism, self.user, self.secret),
                _ => match self.answer(&shot.message, response) {
                    Some(last) => last,
                    None => {
                        assert_eq!(topics_after(connection, &[]), None, "a client got in before the end of its login");
                        return None;
                    }
                },
            };
        }
        unreachable!("a login has a last step")
    }

    /// Returns the part of the undamaged last message without which nobody may get in: a password, a token or a proof.
    fn credential<'m>(&'m self, message: &'m str) -> &'m str {
        message.rsplit_once(",p=").map_or(self.secret, |(_, proof)| proof)
    }

    /// Returns the last message of SCRAM after the broker's `response` to the message `first`; `None` if the response
    /// has no challenge.
    fn answer(&self, first: &[u8], mut response: Bytes) -> Option<String> {
        let challenge = match self.version {
            None => response,
            Some(version) => {
                response.advance(if version < 2 { 4 } else { 5 });
                let response = SaslAuthenticateResponse::decode(&mut response, version).ok()?;
                (response.error_code == 0).then_some(response.auth_bytes)?
            }
        };
        let (first, challenge) = (std::str::from_utf8(first).ok()?, std::str::from_utf8(&challenge).ok()?);
        let unsigned = sasl_messages::unsigned(first, challenge);
        Some(sasl_messages::sign(self.mechanism, self.secret, (first, challenge), &unsigned))
    }

    /// Returns the bytes with `message` for a step, which are damaged if it is the one to damage.
    fn shot(&self, random: &mut Random, step: usize, message: &[u8]) -> LoginMessage {
        let frame = |message: &[u8]| match (step, self.version) {
            (0, version) => {
                let mechanism = String::from_utf8_lossy(message).into_owned();
                framed(version.is_some().into(), 1, &SaslHandshakeRequest::default().with_mechanism(mechanism.into()))
            }
            (_, Some(version)) => {
                framed(version, 2, &SaslAuthenticateRequest::default().with_auth_bytes(message.to_vec().into()))
            }
            (_, None) => sized(message),
        };
        let whole = |message: Vec<u8>| LoginMessage { bytes: frame(&message), message, is_last: false };
        let (sound, is_last) = (whole(message.to_vec()), true);
        if self.damaged != Some(step) {
            return sound;
        }
        match random.below(8) {
            0 => LoginMessage { bytes: sized(&mutate(random, &sound.bytes[4..])), ..sound },
            1 => {
                let len = sound.bytes.len() as i32 - 4;
                let size =
                    random.pick(&[-1, 0, 1, 7, len - 1, len + 1, len + 100, 512 << 10, (512 << 10) + 1, i32::MAX]);
                LoginMessage { bytes: [&size.to_be_bytes(), &sound.bytes[4..]].concat(), is_last, ..sound }
            }
            2 => LoginMessage { bytes: sound.bytes.repeat(2), is_last, ..sound },
            3 => {
                let (end, from) = (random.index(message.len() + 1), random.index(self.other.len()));
                whole([&message[..end], &self.other.as_bytes()[from..]].concat())
            }
            _ => whole(mutate(random, message)),
        }
    }
}

fn has(bytes: &[u8], part: &str) -> bool {
    bytes.windows(part.len()).any(|window| window == part.as_bytes())
}

/// Sends `bytes` and a request for all topics, then nothing more. Returns the names of the topics; `None` if the broker
/// doesn't serve the request.
fn topics_after(mut connection: Connection, bytes: &[u8]) -> Option<String> {
    let request = framed(12, WHO, &MetadataRequest::default().with_topics(None));
    // The broker may have closed the connection already.
    let _ = connection.send(&[bytes, &request].concat());
    connection.finish_sending();
    let mut responses = std::iter::from_fn(|| connection.frame());
    let mut response = responses.find(|response| response.starts_with(&WHO.to_be_bytes()))?;
    response.advance(5);
    let topics = MetadataResponse::decode(&mut response, 12).unwrap().topics;
    Some(topics.iter().filter_map(|topic| Some(topic.name.as_ref()?.to_string())).collect::<Vec<_>>().join(" and "))
}
