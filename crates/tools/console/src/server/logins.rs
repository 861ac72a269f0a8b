//! [`Logins`]: finds out who has sent a request, and begins and ends sessions.

use std::net::IpAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use client::Password;
use host::Clock;
use http::header::AUTHORIZATION;
use http::{HeaderMap, HeaderValue};
use net::http::{HttpRequest, network_of};
use tokio::sync::watch;
use tokio::task::spawn_local;
use tokio::time::{Instant, sleep};

use super::admissions::{Admissions, Admitted, Claim, Source};
use super::cookie::Cookie;
use super::identity_provider::{IdentityProvider, Tokens};
use super::options::{Admission, ConsoleOptions};
use super::session::{Renewal, Session, SessionKey};
use super::session_store::{IDLE_MAX, Step};
use super::sessions::Sessions;
use crate::web::{Credentials, Permits, Problem, Visitor, secret};

/// The time between two checks that the login of a stream has not ended.
const WATCH_INTERVAL: Duration = Duration::from_secs(1);
/// The longest time that a request with an expired token waits for the next one.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(10);
const RENEWAL_PAUSE: Duration = Duration::from_millis(50);
/// The pause before a failed renewal or logout is tried again.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// The logins of a console.
pub struct Logins {
    /// The proof that a user must bring.
    pub admission: Admission,
    /// The provider of single sign-on.
    pub provider: Option<IdentityProvider>,
    admissions: Admissions,
    sessions: Sessions,
    /// The limit on logouts that wait for the nodes of their sessions.
    late_logouts: Permits,
    /// The key from which the tokens of forms follow for users without a session.
    form_key: Password,
}

/// The login by which one request came in.
pub struct Login {
    claim: Rc<Claim>,
    session: Option<SessionKey>,
}

impl Logins {
    /// Creates the logins of a console without sessions.
    pub fn new(options: &ConsoleOptions) -> Logins {
        Logins {
            admission: options.admission.clone(),
            provider: options.oidc.clone().map(IdentityProvider::new),
            admissions: Admissions::new(Arc::clone(&options.gate)),
            sessions: Sessions::new(options.peers.clone()),
            late_logouts: Permits::new(256, 32),
            form_key: secret::random(),
        }
    }

    /// Returns the user who has sent `request`. The problem has status 401 if credentials are missing or wrong.
    pub async fn authenticate(self: &Rc<Self>, request: &HttpRequest) -> Result<(Login, Visitor), Problem> {
        let login = self.login_of(request).await?;
        let admitted = self.admit(&login).await?;
        let user = admitted.identity.user.clone();
        let of_user = || secret::derived(&self.form_key, user.as_deref().unwrap_or_default());
        let visitor = Visitor {
            form_token: login.session.as_ref().map_or_else(of_user, SessionKey::form_token),
            has_session: login.session.is_some(),
            permissions: admitted.identity.permissions.clone(),
            user,
            peer: request.peer,
            login_options: login.claim.login_options(),
            connector: admitted.identity.connector.clone(),
            clients: self.admissions.clients_of(&admitted),
        };
        Ok((login, visitor))
    }

    /// Returns the credentials of a request: those of its header, or else of its session, or else its certificate.
    async fn login_of(self: &Rc<Self>, request: &HttpRequest) -> Result<Login, Problem> {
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
        if let Some(key) = Cookie::of(headers, "").value().and_then(SessionKey::parse)
            && let Some(credentials) = self.credentials_of(&key, Step::Resume, request.peer).await?
        {
            return login(credentials, Source::Session, Some(key));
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

    /// Reads the credentials of a session by `step`; `None` if it has ended. Renews a token whose time is half over.
    async fn credentials_of(
        self: &Rc<Self>,
        key: &SessionKey,
        step: Step,
        peer: IpAddr,
    ) -> Result<Option<Credentials>, Problem> {
        let deadline = Instant::now() + RENEWAL_TIMEOUT;
        while Instant::now() < deadline {
            let sealed = self.sessions.take(key, step.clone()).await?.unwrap_or_default();
            let (session, now_ms) = (key.open(&sealed), Clock::real().now_ms());
            if let Some(Session::Token { renewal: Some(renewal), .. }) = &session
                && now_ms >= renewal.due_ms
            {
                // A task of its own, because the provider's answer must not get lost with this request.
                let (logins, key, refresh_token) = (Rc::clone(self), key.clone(), renewal.refresh_token.clone());
                spawn_local(async move {
                    if let Err(problem) = logins.renew(&key, sealed, refresh_token, peer).await {
                        tracing::warn!(reason = problem.message, "the token of a login at the console was not renewed");
                    }
                });
                if now_ms >= renewal.expires_ms {
                    sleep(RENEWAL_PAUSE).await;
                    continue;
                }
            }
            return Ok(session.map(Session::credentials));
        }
        Err(Problem::new(401, "The identity provider has not renewed your login."))
    }

    /// Gives the session with the content `sealed` its next token, unless another request does. A refusal ends it.
    async fn renew(
        &self,
        key: &SessionKey,
        sealed: Vec<u8>,
        refresh_token: String,
        peer: IpAddr,
    ) -> Result<(), Problem> {
        let Some(provider) = &self.provider else { return Ok(()) };
        let Some(_) = self.sessions.take(key, Step::Reserve(sealed.clone())).await? else { return Ok(()) };
        let renewed = async {
            let grant = [("grant_type", "refresh_token"), ("refresh_token", &refresh_token)];
            let mut tokens = provider.tokens("renewals", &grant).await?;
            tokens.refresh_token.get_or_insert(refresh_token);
            self.session_with(tokens, peer).await
        };
        let step = match renewed.await {
            Ok((_, session)) => Step::Replace(key.seal(&session)),
            Err(problem) if problem.status == 401 => Step::End,
            Err(problem) => {
                // The next request may try again.
                sleep(RETRY_PAUSE).await;
                return self.sessions.take(key, Step::Replace(sealed)).await.and(Err(problem));
            }
        };
        self.sessions.take(key, step).await.map(drop)
    }

    /// Has the gate check `tokens`, which come from the provider and so are no guess. Returns their user and session.
    async fn session_with(&self, tokens: Tokens, peer: IpAddr) -> Result<(Option<String>, Session), Problem> {
        let (Tokens { token, refresh_token }, now_ms) = (tokens, Clock::real().now_ms());
        let claim = Rc::new(Claim::new(Credentials::Bearer(token.clone()), peer, Source::Session));
        let admitted = self.admissions.admit(&claim).await?;
        // The gate allows for skewed clocks, and so may accept a token without any time left.
        let left_ms = admitted.identity.expires.unwrap_or_default().max(2 * WATCH_INTERVAL).as_millis() as i64;
        let renewal = |refresh_token| Renewal {
            refresh_token,
            due_ms: now_ms + left_ms / 2,
            expires_ms: now_ms + left_ms * 9 / 10,
        };
        Ok((admitted.identity.user.clone(), Session::Token { token, renewal: refresh_token.map(renewal) }))
    }

    /// Returns the credentials that the gate must check. A console with its own token checks that itself.
    fn for_gate(&self, credentials: Credentials) -> Result<Credentials, Problem> {
        match (&self.admission, credentials) {
            (Admission::Login, credentials) => Ok(credentials),
            (Admission::Token(own), Credentials::Bearer(given)) if Password::new(own).matches(&given) => {
                Ok(Credentials::None)
            }
            _ => Err(needs_token()),
        }
    }

    /// Returns the gate's consent to a login. A refusal ends the session.
    async fn admit(&self, login: &Login) -> Result<Rc<Admitted>, Problem> {
        let admitted = self.admissions.admit(&login.claim).await;
        if admitted.as_ref().is_err_and(|problem| problem.status == 401) {
            self.end_session(login).await?;
        }
        admitted
    }

    /// Ends the session of `login` on all nodes, if it has one.
    pub async fn end_session(&self, login: &Login) -> Result<(), Problem> {
        let Some(key) = &login.session else { return Ok(()) };
        self.sessions.take(key, Step::End).await.map(drop)
    }

    /// Ends the session in the cookie of `request` as soon as its node answers.
    pub fn end_session_later(self: &Rc<Self>, request: &HttpRequest) -> Result<(), Problem> {
        let Some(key) = Cookie::of(&request.head.headers, "").value().and_then(SessionKey::parse) else {
            return Ok(());
        };
        let place = self.late_logouts.try_take(&network_of(request.peer).to_string());
        let place =
            place.ok_or_else(|| Problem::new(503, "The login has not ended, because its node doesn't answer."))?;
        let (logins, deadline) = (Rc::clone(self), Instant::now() + IDLE_MAX);
        spawn_local(async move {
            while Instant::now() < deadline && logins.sessions.take(&key, Step::End).await.is_err() {
                sleep(RETRY_PAUSE).await;
            }
            drop(place);
        });
        Ok(())
    }

    /// Begins a session, and returns the header `Set-Cookie` for it.
    pub async fn log_in(&self, given: Credentials, peer: IpAddr, headers: &HeaderMap) -> Result<String, Problem> {
        let credentials = self.for_gate(given)?;
        let admitted = self.admissions.admit(&Rc::new(Claim::new(credentials.clone(), peer, Source::Form))).await?;
        let key = self.sessions.begin(admitted.identity.user.clone(), &Session::of(credentials));
        Ok(Cookie::of(headers, "").setting(&key.reveal()))
    }

    /// Begins a session like [`Logins::log_in`] with the `tokens` of single sign-on.
    pub async fn log_in_with(&self, tokens: Tokens, peer: IpAddr, headers: &HeaderMap) -> Result<String, Problem> {
        let (user, session) = self.session_with(tokens, peer).await?;
        Ok(Cookie::of(headers, "").setting(&self.sessions.begin(user, &session).reveal()))
    }

    /// Keeps `alive` until `login` has ended, or until the work that outlasts its request has dropped all receivers.
    pub async fn watch(self: Rc<Self>, mut login: Login, alive: watch::Sender<()>) {
        loop {
            tokio::select! {
                () = alive.closed() => return,
                () = sleep(WATCH_INTERVAL) => {}
            }
            if let Some(key) = &login.session {
                let Ok(Some(credentials)) = self.credentials_of(key, Step::Peek, login.claim.peer).await else {
                    return;
                };
                login.claim = Rc::new(Claim::new(credentials, login.claim.peer, Source::Session));
            }
            if self.admit(&login).await.is_err() {
                return;
            }
        }
    }

    /// Drops the sessions, credentials and clients that have expired.
    pub fn sweep(&self, now: Instant) {
        self.sessions.sweep(now);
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
