//! [`Admissions`]: the calls of the gate, the cache of its answers, and the clients of those whom it has let in.

use std::cell::RefCell;
use std::net::IpAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use client::Password;
use net::http::network_of;
use tokio::time::Instant;

use super::expiring::Expiring;
use super::login_attempts::{Attempt, AttemptStatus, LoginAttempts};
use crate::web::{Credentials, Gate, Identity, Permits, Problem, UserClients};

/// The time after which the gate checks credentials again, so that a removed user is out within a minute.
const RECHECK_AFTER: Duration = Duration::from_secs(55);
/// The largest number of credentials whose admission is cached.
const ADMITTED_MAX: usize = 1024;
/// The time after which the clients of a user are replaced, which closes the connections of users who have left.
const CLIENTS_AGE_MAX: Duration = Duration::from_secs(600);
/// The largest number of users and addresses whose clients are kept. Clients connect only to nodes that they use.
const CLIENTS_MAX: usize = 1024;
/// The largest number of calls of the gate at a time. An address has one at a time.
const CHECKS_MAX: usize = 4;
/// The longest time that a request waits for its call of the gate to begin.
const CHECK_TIMEOUT: Duration = Duration::from_secs(15);

/// The credentials of a request, and their source.
pub struct Claim {
    credentials: Credentials,
    /// The address from which the credentials come.
    pub peer: IpAddr,
    source: Source,
    /// The credentials as one text, by which the cache knows them.
    proof: Password,
}

/// The place from which credentials come.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Source {
    /// The request itself brings the credentials, in a header or a certificate.
    Request,
    /// The login form brings the credentials.
    Form,
    /// A session has kept the credentials since its login, or the identity provider has sent them.
    Session,
}

impl Claim {
    /// Creates the claim of a request from `peer`.
    pub fn new(credentials: Credentials, peer: IpAddr, source: Source) -> Claim {
        let proof = Password::new(match &credentials {
            Credentials::None => String::new(),
            Credentials::Password { user, password } => format!("p{}:{user}{}", user.len(), password.reveal()),
            Credentials::Bearer(token) => format!("b{token}"),
            Credentials::Certificate(chain) => format!("c{}", BASE64_STANDARD.encode(chain.concat())),
        });
        Claim { credentials, peer, source, proof }
    }

    /// Returns the options with which a command logs in as the user. They have no secret, but stand-ins for its file.
    pub fn login_options(&self) -> Vec<String> {
        match &self.credentials {
            Credentials::None => Vec::new(),
            // As a word of its own, the name would be taken for another option.
            Credentials::Password { user, .. } if user.starts_with('-') => vec![format!("--as={user}")],
            Credentials::Password { user, .. } => vec!["--as".to_owned(), user.clone()],
            Credentials::Bearer(_) => vec!["--token-file".to_owned(), "token.txt".to_owned()],
            Credentials::Certificate(_) => vec!["--cert".to_owned(), "client.pem".to_owned()],
        }
    }

    fn is_same(&self, other: &Claim) -> bool {
        self.peer == other.peer && self.proof == other.proof
    }
}

/// The gate's consent to a claim.
pub struct Admitted {
    claim: Rc<Claim>,
    /// The user for whom the claim stands.
    pub identity: Identity,
    checked: Instant,
}

impl Admitted {
    /// Returns `limit`, or the time at which the identity expires if that is earlier.
    fn valid_until(&self, limit: Instant) -> Instant {
        let expires = self.identity.expires.and_then(|after| self.checked.checked_add(after));
        expires.map_or(limit, |expires| expires.min(limit))
    }
}

struct KeptClients {
    user: Option<String>,
    peer: IpAddr,
    clients: Rc<UserClients>,
}

/// The access to the gate. A password is hashed once a minute, and not for each request.
pub struct Admissions {
    gate: Arc<dyn Gate>,
    checks: Permits,
    admitted: RefCell<Expiring<Rc<Admitted>>>,
    attempts: RefCell<LoginAttempts>,
    clients: RefCell<Expiring<KeptClients>>,
}

impl Admissions {
    /// Creates the access to `gate`, with empty caches.
    pub fn new(gate: Arc<dyn Gate>) -> Admissions {
        Admissions {
            gate,
            checks: Permits::new(CHECKS_MAX, 1),
            admitted: RefCell::new(Expiring::new(ADMITTED_MAX)),
            attempts: RefCell::new(LoginAttempts::new()),
            clients: RefCell::new(Expiring::new(CLIENTS_MAX)),
        }
    }

    /// Returns the gate's consent to `claim`. Only the problem with status 401 says that the credentials are wrong.
    pub async fn admit(&self, claim: &Rc<Claim>) -> Result<Rc<Admitted>, Problem> {
        let (attempt, arrived) = (self.attempt_of(claim), Instant::now());
        let standing =
            || attempt.map_or(AttemptStatus::Right, |one| self.attempts.borrow_mut().look_up(one, Instant::now()));
        if let Some(verdict) = self.known_verdict(claim, &standing(), arrived) {
            return verdict;
        }
        let permit = self.checks.take(&network_of(claim.peer).to_string(), CHECK_TIMEOUT).await;
        let permit = permit.ok_or_else(|| Problem::new(503, "Too many logins are being checked. Try again."))?;
        // Requests that arrive together with the same credentials need one check.
        let standing = standing();
        if let Some(verdict) = self.known_verdict(claim, &standing, arrived) {
            return verdict;
        }
        let guess = attempt.filter(|_| standing == AttemptStatus::Guess);
        guess.map_or(Ok(()), |guess| self.attempts.borrow_mut().begin_guess(guess, Instant::now()))?;
        let (gate, credentials, peer) = (Arc::clone(&self.gate), claim.credentials.clone(), claim.peer);
        let checked = Instant::now();
        // The permit goes along, because the check runs on if the request is dropped.
        let check = tokio::task::spawn_blocking(move || (gate.admit(&credentials, peer), permit));
        let (verdict, _permit) = check.await.map_err(|_| Problem::new(500, "The check of the login has failed."))?;
        if let Some(attempt) = attempt {
            let refusal = verdict.as_ref().err().map(|refused| refused.message.clone());
            self.attempts.borrow_mut().end(attempt, guess.is_some(), refusal, Instant::now());
        }
        self.admitted.borrow_mut().retain(|admitted| !admitted.claim.is_same(claim));
        let identity = verdict.map_err(|refused| Problem::new(401, refused.message))?;
        let admitted = Rc::new(Admitted { claim: Rc::clone(claim), identity, checked });
        self.admitted.borrow_mut().insert(Rc::clone(&admitted), admitted.valid_until(checked + RECHECK_AFTER));
        Ok(admitted)
    }

    /// Returns the attempt that `claim` is; `None` if the limit on guesses doesn't apply. Users who are in stay in.
    fn attempt_of(&self, claim: &Claim) -> Option<Attempt> {
        let user = match &claim.credentials {
            Credentials::Password { user, .. } => Some(user.as_str()),
            Credentials::Bearer(_) => None,
            // A handshake has verified a certificate, which a browser also offers to a gate that wants a password.
            Credentials::None | Credentials::Certificate(_) => return None,
        };
        (claim.source != Source::Session)
            .then(|| self.attempts.borrow().attempt(claim.peer, user, claim.proof.reveal()))
    }

    /// Returns the verdict on a claim that has `arrived` at this time, unless it needs a call of the gate.
    fn known_verdict(
        &self,
        claim: &Claim,
        standing: &AttemptStatus,
        arrived: Instant,
    ) -> Option<Result<Rc<Admitted>, Problem>> {
        match standing {
            // Every login by the form reaches the gate, which counts and audits it.
            AttemptStatus::Right if claim.source != Source::Form => {
                let mut admitted = self.admitted.borrow_mut();
                admitted.find(Instant::now(), |one| one.claim.is_same(claim)).map(|entry| Ok(Rc::clone(&entry.value)))
            }
            AttemptStatus::Wrong(refused, message) if *refused > arrived => Some(Err(Problem::new(401, message))),
            _ => None,
        }
    }

    /// Returns the clients that all requests of the admitted user from one address share.
    pub fn clients_of(&self, admitted: &Admitted) -> Rc<UserClients> {
        let (user, peer, now) = (&admitted.identity.user, admitted.claim.peer, Instant::now());
        let mut kept = self.clients.borrow_mut();
        if let Some(entry) = kept.find(now, |kept| kept.peer == peer && kept.user == *user) {
            return Rc::clone(&entry.value.clients);
        }
        // Dropping the clients of another user would give each request a new producer id while users take turns.
        let is_kept = kept.has_room(now);
        let clients = Rc::new(UserClients::new(admitted.identity.connector.clone(), is_kept));
        if !is_kept {
            return clients;
        }
        let entry = KeptClients { user: user.clone(), peer, clients: Rc::clone(&clients) };
        kept.insert(entry, admitted.valid_until(now + CLIENTS_AGE_MAX));
        clients
    }

    /// Drops all that has expired: credentials, counts of failures, and clients with their connections.
    pub fn sweep(&self, now: Instant) {
        self.admitted.borrow_mut().sweep(now);
        self.attempts.borrow_mut().sweep(now);
        self.clients.borrow_mut().sweep(now);
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;
    use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

    use super::*;
    use crate::web::{Connector, LoginRefused};

    /// Accepts the password `right`, and counts its calls.
    struct CountingGate {
        calls: AtomicU32,
        expires: Option<Duration>,
    }

    impl Gate for CountingGate {
        fn admit(&self, credentials: &Credentials, _: IpAddr) -> Result<Identity, LoginRefused> {
            self.calls.fetch_add(1, Relaxed);
            match credentials {
                Credentials::Password { user, password } if password.reveal() == "right" => {
                    let connector = Connector::new(|| unreachable!("the tests need no client"));
                    Ok(Identity {
                        user: Some(user.clone()),
                        connector,
                        permissions: Default::default(),
                        expires: self.expires,
                    })
                }
                _ => Err(LoginRefused { message: "wrong".to_owned() }),
            }
        }
    }

    fn admissions(expires: Option<Duration>) -> (Admissions, Arc<CountingGate>) {
        let gate = Arc::new(CountingGate { calls: AtomicU32::new(0), expires });
        (Admissions::new(gate.clone()), gate)
    }

    async fn status(admissions: &Admissions, user: &str, password: &str, source: Source) -> u16 {
        let credentials = Credentials::Password { user: user.to_owned(), password: Password::new(password) };
        let claim = Rc::new(Claim::new(credentials, Ipv4Addr::LOCALHOST.into(), source));
        admissions.admit(&claim).await.map_or_else(|problem| problem.status, |_| 200)
    }

    #[tokio::test]
    async fn further_senders_displace_no_clients_and_take_no_producer_id() {
        let (admissions, _) = admissions(None);
        let credentials = Credentials::Password { user: "a".to_owned(), password: Password::new("right") };
        let claim =
            |index: u32| Rc::new(Claim::new(credentials.clone(), Ipv4Addr::from(index).into(), Source::Request));
        let identity = admissions.admit(&claim(0)).await.unwrap().identity.clone();
        let clients_of = |index: u32| {
            admissions.clients_of(&Admitted {
                claim: claim(index),
                identity: identity.clone(),
                checked: Instant::now(),
            })
        };
        let kept: Vec<_> = (0..CLIENTS_MAX as u32).map(clients_of).collect();
        assert!(!clients_of(u32::MAX).producer_config().idempotence);
        assert!(Rc::ptr_eq(&kept[0], &clients_of(0)) && kept[0].producer_config().idempotence);
    }

    #[tokio::test]
    async fn requests_share_one_check_until_the_identity_expires() {
        for (expires, calls) in [(None, 1), (Some(Duration::ZERO), 5)] {
            let (admissions, gate) = admissions(expires);
            let requests = (0..5).map(|_| status(&admissions, "a", "right", Source::Request));
            assert_eq!(futures_util::future::join_all(requests).await, [200; 5]);
            assert_eq!(gate.calls.load(Relaxed), calls);
        }
    }

    #[tokio::test]
    async fn a_blocked_address_learns_nothing_from_the_cache_and_others_stay_in() {
        let (admissions, gate) = admissions(None);
        for (user, source) in [("victim", Source::Request), ("victim", Source::Form), ("other", Source::Request)] {
            assert_eq!(status(&admissions, user, "right", source).await, 200);
        }
        for attempt in 0..21 {
            assert_eq!(status(&admissions, "victim", "right", Source::Request).await, 200);
            let expected = if attempt < 10 { 401 } else { 429 };
            assert_eq!(status(&admissions, "victim", &format!("wrong-{attempt}"), Source::Request).await, expected);
        }
        assert_eq!(status(&admissions, "victim", "right", Source::Request).await, 429);
        assert_eq!(status(&admissions, "victim", "right", Source::Form).await, 429);
        assert_eq!(status(&admissions, "victim", "right", Source::Session).await, 200);
        assert_eq!(status(&admissions, "other", "right", Source::Request).await, 200);
        assert_eq!(gate.calls.load(Relaxed), 13);
        assert_eq!(status(&admissions, "other", "right", Source::Form).await, 200);
    }

    #[tokio::test]
    async fn an_old_password_counts_once_and_its_requests_share_their_checks() {
        let (admissions, gate) = admissions(None);
        for _ in 0..30 {
            assert_eq!(status(&admissions, "shop", "old", Source::Request).await, 401);
        }
        let busy = admissions.checks.try_take("127.0.0.1");
        let together =
            futures_util::future::join_all((0..5).map(|_| status(&admissions, "shop", "old", Source::Request)));
        assert_eq!(futures_util::future::join(together, async { drop(busy) }).await.0, [401; 5]);
        assert_eq!(gate.calls.load(Relaxed), 31);
        assert_eq!(status(&admissions, "shop", "right", Source::Request).await, 200);
    }
}
