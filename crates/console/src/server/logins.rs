//! [`Logins`]: finds out who has sent a request, and begins and ends sessions.

use std::cell::RefCell;
use std::hash::{BuildHasher, RandomState};
use std::net::IpAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use client::Password;
use http::header::AUTHORIZATION;
use http::{HeaderMap, HeaderValue};
use net::http::HttpRequest;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::admissions::{Admissions, Admitted, Claim, Source};
use super::options::Admission;
use super::sessions::{Session, SessionCookie, Sessions};
use crate::web::{Credentials, Gate, Problem, Secret, Visitor};

/// The time between two checks that the login of a stream has not ended.
const WATCH_INTERVAL: Duration = Duration::from_secs(1);

/// The logins of a console.
pub struct Logins {
    /// The proof that a user must bring.
    pub admission: Admission,
    has_tls: bool,
    admissions: Admissions,
    sessions: RefCell<Sessions>,
    /// The random key from which the tokens of forms follow.
    form_key: RandomState,
}

/// The login by which one request came in.
pub struct Login {
    claim: Rc<Claim>,
    session: Option<Rc<Session>>,
}

impl Logins {
    /// Creates the logins of a console without sessions.
    pub fn new(gate: Arc<dyn Gate>, admission: Admission, has_tls: bool) -> Logins {
        let sessions = RefCell::new(Sessions::new());
        Logins { admission, has_tls, admissions: Admissions::new(gate), sessions, form_key: RandomState::new() }
    }

    /// Returns the user who has sent `request`. The problem has status 401 if credentials are missing or wrong.
    pub async fn let_in(&self, request: &HttpRequest) -> Result<(Login, Visitor), Problem> {
        let login = self.login_of(request)?;
        let admitted = self.admit(&login).await?;
        let user = admitted.identity.user.clone();
        let owner = (login.session.as_ref().map(|session| session.id.reveal()), user.as_deref());
        let [high, low] = [0_u8, 1].map(|half| self.form_key.hash_one((half, owner)));
        let visitor = Visitor {
            form_token: Secret::new(format!("{high:016x}{low:016x}")),
            user,
            peer: request.peer,
            login_options: login.claim.login_options(),
            connector: admitted.identity.connector.clone(),
            clients: self.admissions.clients_of(&admitted),
        };
        Ok((login, visitor))
    }

    /// Returns the credentials of a request: those of its header, or else of its session, or else its certificate.
    fn login_of(&self, request: &HttpRequest) -> Result<Login, Problem> {
        let headers = &request.head.headers;
        let login = |credentials, source, session| {
            Ok(Login { claim: Rc::new(Claim::new(credentials, request.peer, source)), session })
        };
        if matches!(self.admission, Admission::Anonymous) {
            return login(Credentials::None, Source::Request, None);
        }
        if let Some(header) = headers.get(AUTHORIZATION) {
            return login(self.for_gate(credentials_in(header)?)?, Source::Request, None);
        }
        let id = SessionCookie::of(headers, self.has_tls).value(headers);
        if let Some(session) = id.and_then(|id| self.sessions.borrow_mut().resume(id, Instant::now())) {
            return login(session.credentials.clone(), Source::Session, Some(session));
        }
        match self.admission {
            Admission::Login if !request.certificates.is_empty() => {
                login(Credentials::Certificate(request.certificates.to_vec()), Source::Request, None)
            }
            Admission::Login => Err(Problem::new(401, "The request needs a login.")
                .advice("Send a name and a password by Basic authentication, a bearer token, or a certificate.")),
            _ => Err(needs_token()),
        }
    }

    /// Returns the credentials that the gate must check. A console with its own token checks that itself.
    fn for_gate(&self, credentials: Credentials) -> Result<Credentials, Problem> {
        match (&self.admission, credentials) {
            (Admission::Login, credentials) => Ok(credentials),
            (Admission::Token(own), Credentials::Bearer(given)) if Secret::new(own).matches(&given) => {
                Ok(Credentials::None)
            }
            _ => Err(needs_token()),
        }
    }

    /// Returns the gate's consent to a login. A refusal ends the session.
    async fn admit(&self, login: &Login) -> Result<Rc<Admitted>, Problem> {
        let admitted = self.admissions.admit(&login.claim).await;
        if admitted.as_ref().is_err_and(|problem| problem.status == 401) {
            self.end_session(login);
        }
        admitted
    }

    fn end_session(&self, login: &Login) {
        if let Some(session) = &login.session {
            self.sessions.borrow_mut().end(session);
        }
    }

    /// Begins a session, and returns the header `Set-Cookie` for it.
    pub async fn log_in(&self, given: Credentials, peer: IpAddr, headers: &HeaderMap) -> Result<String, Problem> {
        let credentials = self.for_gate(given)?;
        let admitted = self.admissions.admit(&Rc::new(Claim::new(credentials.clone(), peer, Source::Form))).await?;
        let session = self.sessions.borrow_mut().begin(admitted.identity.user.clone(), credentials, Instant::now());
        Ok(SessionCookie::of(headers, self.has_tls).setting(Some(&session)))
    }

    /// Ends the session of `login`, and returns the header `Set-Cookie` that removes its cookie.
    pub fn log_out(&self, login: &Login, headers: &HeaderMap) -> String {
        self.end_session(login);
        SessionCookie::of(headers, self.has_tls).setting(None)
    }

    /// Keeps `alive` until `login` has ended, or until the work that outlasts its request has dropped all receivers.
    pub async fn watch(self: Rc<Self>, login: Login, alive: watch::Sender<()>) {
        loop {
            tokio::select! {
                () = alive.closed() => return,
                () = sleep(WATCH_INTERVAL) => {}
            }
            let has_ended = |session: &Rc<Session>| !self.sessions.borrow_mut().has(session, Instant::now());
            if login.session.as_ref().is_some_and(has_ended) || self.admit(&login).await.is_err() {
                return;
            }
        }
    }

    /// Drops the sessions, credentials and clients that have expired.
    pub fn sweep(&self, now: Instant) {
        self.sessions.borrow_mut().sweep(now);
        self.admissions.sweep(now);
    }
}

fn needs_token() -> Problem {
    Problem::new(401, "The token is missing or wrong.")
        .advice("Use the token that `ottla console` has printed. Programs send it as a bearer token.")
}

/// Returns the credentials in the header `Authorization`.
fn credentials_in(header: &HeaderValue) -> Result<Credentials, Problem> {
    let parse = || {
        let (scheme, value) = header.to_str().ok()?.split_once(' ')?;
        if scheme.eq_ignore_ascii_case("bearer") {
            return Some(Credentials::Bearer(value.trim().to_owned()));
        }
        let pair = BASE64_STANDARD.decode(value.trim()).ok().filter(|_| scheme.eq_ignore_ascii_case("basic"))?;
        let (user, password) = std::str::from_utf8(&pair).ok()?.split_once(':')?;
        Some(Credentials::Password { user: user.to_owned(), password: Password::new(password) })
    };
    parse().ok_or_else(|| Problem::new(401, "The header Authorization has neither Basic nor Bearer credentials."))
}
