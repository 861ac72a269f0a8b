//! [`SaslListener`]: the logins at one listener.

pub(super) mod local_login;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use config::Config;
use host::{Disk, Rng};
use metadata::Image;
use sasl::{
    AuthenticatedUser, CredentialError, CredentialSources, JwtError, JwtValidator, Mechanism, NONCE_LEN, Password,
    PlainUsers, ScramAccountLookup, Server, ServerStep,
};

use super::delegation_tokens::{self, DelegationTokenSecrets};
use super::error::AuthenticationError;
use super::jwks::JwksCache;
use super::login_state::{LoginFailure, LoginSession, LoginState, SaslAnswer, SaslExchange};
use super::revocations::Revocations;
use super::scram_accounts::ScramAccounts;
use super::settings::{self, InterNodeCredentials, NodeSaslLogin};

/// The logins at all listeners of a node.
#[derive(Debug, Default)]
pub struct Authentication {
    /// The logins at each listener, in the order of the config `listeners`; `None` where nobody logs in.
    pub listeners: Vec<Option<Arc<SaslListener>>>,
    /// The cluster metadata at the start of the node. They have the users until the logs are open.
    early: Arc<Image>,
    /// The flags that end the connections of removed users.
    pub revocations: Revocations,
}

/// The logins at one listener.
#[derive(Debug)]
pub struct SaslListener {
    /// The name of the listener, in capitals.
    pub name: String,
    /// The mechanisms by which clients may log in.
    pub mechanisms: Vec<Mechanism>,
    plain: PlainUsers,
    accounts: ScramAccounts,
    tokens: Option<(JwtValidator, Arc<JwksCache>)>,
    /// The longest time of a session, for each of [`SaslListener::mechanisms`]; `None` for no limit.
    sessions_max: Vec<Option<Duration>>,
    /// The time between a failed login and the response to it.
    pub failure_delay: Duration,
    /// The numbers of successful and of failed logins, for each of [`SaslListener::mechanisms`].
    counts: Vec<(AtomicU64, AtomicU64)>,
    rng: Rng,
}

/// The parts of the node from which the logins at its listeners are set up.
pub struct AuthenticationSources<'a> {
    /// The disk from which keys are read.
    pub disk: &'a Disk,
    /// The settings of the node.
    pub config: &'a Config,
    /// The login of this node at others, from the command line; `None` without the options.
    pub login: Option<&'a InterNodeCredentials>,
    /// The source of random numbers.
    pub rng: &'a Rng,
    /// The cluster metadata that the node has stored.
    pub image: Arc<Image>,
}

/// The present facts with which a login is checked.
#[derive(Debug, Clone, Copy)]
pub struct LoginContext<'f> {
    /// The cluster metadata, which have the users of SCRAM.
    pub image: &'f Image,
    /// The delegation tokens; `None` if the node serves none.
    pub delegation: Option<&'f DelegationTokenSecrets>,
    /// The present time in milliseconds since 1970.
    pub now_ms: i64,
    /// The present time on the monotonic clock.
    pub now: Duration,
}

impl Authentication {
    /// Reads the settings of all listeners with SASL.
    pub fn open(of: &AuthenticationSources<'_>) -> Result<Authentication, AuthenticationError> {
        let open = |listener: &config::Listener| match listener.has_sasl {
            true => SaslListener::open(of, &listener.name).map(|listener| Some(Arc::new(listener))),
            false => Ok(None),
        };
        let listeners = of.config.listeners.iter().map(open).collect::<Result<_, _>>()?;
        Ok(Authentication { listeners, early: Arc::clone(&of.image), revocations: Revocations::default() })
    }

    /// Returns the logins at the listener with this index; `None` if nobody logs in there.
    pub fn at(&self, listener: usize) -> Option<&Arc<SaslListener>> {
        self.listeners.get(listener)?.as_ref()
    }

    /// Returns the metadata with the users: `newest`, or those at the start of the node while it has no newer ones.
    pub fn users<'i>(&'i self, newest: &'i Image) -> &'i Image {
        // Nodes have to log in before the first metadata are published.
        if newest.end().offset.0 == 0 { &self.early } else { newest }
    }

    /// Returns the passwords from this node's settings with which `user` can log in by SCRAM, one for each listener.
    pub fn scram_passwords_of_node(&self, user: &str) -> impl Iterator<Item = &Password> {
        let listeners = self.listeners.iter().flatten().filter(|listener| listener.has_scram());
        listeners.filter_map(move |listener| listener.accounts.password_of_node(user))
    }

    /// Returns the sources of the keys with which tokens are signed, which change while the node runs.
    pub fn jwks(&self) -> Vec<Arc<JwksCache>> {
        let listeners = self.listeners.iter().flatten();
        listeners.filter_map(|listener| listener.tokens.as_ref()).map(|(_, jwks)| Arc::clone(jwks)).collect()
    }

    /// Logs a warning for each listener at which nobody can log in.
    pub fn warn(&self, image: &Image) {
        for listener in self.listeners.iter().flatten() {
            if listener.is_useless(image) {
                tracing::warn!(
                    listener = listener.name,
                    "nobody can log in, because there is no user: restart with --as NAME --password-file FILE, and make others \
                     with `ottla user add`"
                );
            }
        }
    }
}

impl SaslListener {
    /// Reads the settings of the listener `name`.
    pub fn open(of: &AuthenticationSources<'_>, name: &str) -> Result<SaslListener, AuthenticationError> {
        let config = of.config;
        let mechanisms = settings::mechanisms(config, name)?;
        let has = |mechanism| mechanisms.contains(&mechanism);
        let node = settings::node_account(config, name, of.login)?;
        let users = if has(Mechanism::Plain) { settings::plain_users(config, name)? } else { None };
        if has(Mechanism::Plain) && users.is_none() && node.is_none() {
            let (listener, lower) = (name.to_owned(), name.to_ascii_lowercase());
            return Err(AuthenticationError::NoPlainUsers { listener, lower });
        }
        let mut plain = users.unwrap_or_default();
        if let Some(NodeSaslLogin { login, .. }) = &node {
            plain.add(&login.user, &login.password);
        }
        let is_for_nodes = settings::is_for_nodes(config, name);
        if let Some(node) = node.as_ref().filter(|node| is_for_nodes && !has(node.mechanism)) {
            let (listener, mechanism) = (name.to_owned(), node.mechanism.name());
            return Err(AuthenticationError::NodeMechanism { listener, mechanism });
        }
        let tokens = match has(Mechanism::OauthBearer) {
            true => Some(JwksCache::open(of.disk, config, name)?),
            false => None,
        };
        let sessions_max = mechanisms.iter().map(|mechanism| settings::session_max(config, name, *mechanism));
        Ok(SaslListener {
            name: name.to_owned(),
            plain,
            accounts: ScramAccounts::new(node.map(|node| node.login), of.rng),
            tokens,
            sessions_max: sessions_max.collect::<Result<_, _>>()?,
            failure_delay: config.failed_login_delay,
            counts: mechanisms.iter().map(|_| Default::default()).collect(),
            mechanisms,
            rng: of.rng.clone(),
        })
    }

    /// Returns the numbers of successful and of failed logins by each mechanism.
    pub fn counts(&self) -> impl Iterator<Item = (Mechanism, u64, u64)> {
        let counts = self.mechanisms.iter().zip(&self.counts);
        counts.map(|(mechanism, (done, failed))| (*mechanism, done.load(Relaxed), failed.load(Relaxed)))
    }

    /// Returns the user as whom this node logs in at the same listener of other nodes; `None` if it has no login.
    pub fn user_of_node(&self) -> Option<&str> {
        self.accounts.user_of_node()
    }

    /// Returns whether the users in the cluster metadata can log in.
    pub fn has_scram(&self) -> bool {
        self.mechanisms.iter().any(|mechanism| matches!(mechanism, Mechanism::Scram(_)))
    }

    /// Returns the names of the mechanisms, for the response to SaslHandshake.
    pub fn names(&self) -> Vec<&'static str> {
        self.mechanisms.iter().map(|mechanism| mechanism.name()).collect()
    }

    /// Begins a login by the mechanism with this name. The caller has checked that the client may log in now. Returns
    /// `false` if the listener lacks the mechanism.
    pub fn begin(&self, state: &mut LoginState, name: &str, is_raw: bool) -> bool {
        let Some(mechanism) = self.mechanisms.iter().copied().find(|mechanism| mechanism.name() == name) else {
            return false;
        };
        let mut nonce = [0; NONCE_LEN];
        self.rng.fill(&mut nonce);
        let before = match std::mem::replace(state, LoginState::Expected) {
            // Kept, because a re-authentication must end with the same user and mechanism (KIP-368).
            LoginState::LoggedIn(session) => Some(session),
            _ => None,
        };
        let server = Server::new(mechanism, nonce);
        *state = LoginState::Exchanging(Box::new(SaslExchange { server, is_raw, has_waited: false, before }));
        true
    }

    /// Returns a wait for newer keys if the client's `message` has a token that is signed with an unknown one, because
    /// the identity provider may have replaced its keys. Each login waits at most once, and only for some seconds.
    pub fn wait_for_jwks(
        &self,
        state: &mut LoginState,
        message: &[u8],
        now_ms: i64,
    ) -> Option<impl Future<Output = ()> + use<>> {
        let (LoginState::Exchanging(exchange), Some((rules, jwks))) = (state, &self.tokens) else { return None };
        let token = exchange.server.token(message).filter(|_| !exchange.has_waited)?;
        let mut newest = jwks.subscribe();
        // Marks these keys as seen, so that the wait ends at once if newer ones arrive before it begins.
        let keys = newest.borrow_and_update().clone();
        exchange.has_waited = rules.lacks_key(keys.as_deref(), token, now_ms);
        exchange.has_waited.then(|| jwks.renewed(newest))
    }

    /// Handles the next message of a client that logs in.
    ///
    /// # Errors
    /// The login failed. The connection must end.
    pub fn accept(
        &self,
        state: &mut LoginState,
        message: &[u8],
        facts: LoginContext<'_>,
    ) -> Result<SaslAnswer, LoginFailure> {
        let LoginState::Exchanging(exchange) = state else {
            return Err(LoginFailure::disclosed("the client has not chosen a mechanism".to_owned()));
        };
        let mechanism = exchange.server.mechanism();
        let failed = |reason: &dyn fmt::Display| format!("the login by {mechanism} failed: {reason}");
        match self.step(exchange, message, facts) {
            Ok(ServerStep::Continue(message)) => Ok(SaslAnswer { message, ..SaslAnswer::default() }),
            Ok(ServerStep::Refuse(message, error)) => {
                // Counted now, because many clients close the connection instead of acknowledging the message.
                self.count(mechanism, |(_, failed)| failed);
                if let (JwtError::Signature(_), Some((_, jwks)), false) = (&error, &self.tokens, exchange.has_waited) {
                    jwks.ask_soon();
                }
                Ok(SaslAnswer {
                    message,
                    refused: Some(failed(&CredentialError::Token(error))),
                    ..SaslAnswer::default()
                })
            }
            Ok(ServerStep::Done(proved)) => {
                self.count(mechanism, |(done, _)| done);
                let lifetime = self.lifetime(mechanism, &proved, facts.now_ms);
                let (user, expires) = (proved.user.clone(), lifetime.map(|lifetime| facts.now + lifetime));
                let renewed = exchange.before.is_some().then_some(facts.now);
                *state = LoginState::LoggedIn(LoginSession { mechanism, user, renewed, expires });
                let (lifetime, is_delegated) = (lifetime.unwrap_or_default(), proved.is_delegated);
                Ok(SaslAnswer {
                    message: proved.message,
                    user: Some(proved.user),
                    is_delegated,
                    lifetime,
                    refused: None,
                })
            }
            Err(refusal) => {
                if !refusal.is_repeated {
                    self.count(mechanism, |(_, failed)| failed);
                }
                Err(LoginFailure { reason: failed(&refusal.reason), ..refusal })
            }
        }
    }

    /// Lets the mechanism of the login handle the next message, and checks the user whom the client has proved to be.
    fn step(
        &self,
        exchange: &mut SaslExchange,
        message: &[u8],
        facts: LoginContext<'_>,
    ) -> Result<ServerStep, LoginFailure> {
        let mechanism = exchange.server.mechanism();
        let account_of = |hash, user: &str| self.accounts.of(facts.image, hash, user);
        let keys = self.tokens.as_ref().and_then(|(_, jwks)| jwks.newest());
        let delegated = |hash, id: &str| match facts.delegation {
            Some(delegation) => delegation.account(facts.image, hash, id, facts.now_ms),
            None => account_of(hash, id),
        };
        let delegated: Option<ScramAccountLookup<'_>> = facts.delegation.is_some().then_some(&delegated);
        let verifier = CredentialSources {
            plain: &self.plain,
            accounts: sasl::ScramAccountSources { users: &account_of, delegated },
            tokens: self.tokens.as_ref().map(|(rules, _)| rules),
            keys: keys.as_deref(),
            now_ms: facts.now_ms,
        };
        let during = if exchange.before.is_some() { "re-authentication" } else { "authentication" };
        let step = exchange.server.accept(message, &verifier).map_err(|failure| LoginFailure {
            text: failure.text_for_client(mechanism, during),
            reason: failure.to_string(),
            is_repeated: matches!(failure, CredentialError::Token(_)),
        })?;
        let ServerStep::Done(proved) = step else { return Ok(step) };
        // `on_behalf` first: the session's user is the owner of a delegation token, not the token's id.
        check_renewal(exchange.before.as_ref(), mechanism, on_behalf(proved, facts)?).map(ServerStep::Done)
    }

    /// Returns the time after which a client must log in again; `None` for never.
    fn lifetime(&self, mechanism: Mechanism, proved: &AuthenticatedUser, now_ms: i64) -> Option<Duration> {
        let at = self.mechanisms.iter().position(|other| *other == mechanism);
        let limit = at.and_then(|at| self.sessions_max[at]);
        let until_expiry = |expires_ms: i64| Duration::from_millis(u64::try_from(expires_ms - now_ms).unwrap_or(0));
        // A session must not outlive its token, even without `connections.max.reauth.ms`.
        limit.into_iter().chain(proved.expires_ms.map(until_expiry)).min()
    }

    fn count(&self, mechanism: Mechanism, which: impl Fn(&(AtomicU64, AtomicU64)) -> &AtomicU64) {
        if let Some(at) = self.mechanisms.iter().position(|other| *other == mechanism) {
            which(&self.counts[at]).fetch_add(1, Relaxed);
        }
    }

    /// Returns whether nobody can log in.
    fn is_useless(&self, image: &Image) -> bool {
        let has_node = self.accounts.has_node();
        !has_node && self.plain.is_empty() && self.tokens.is_none() && image.scram().is_empty()
    }
}

/// Returns the result of a login on behalf of a user, if the client has proved that it has a delegation token.
fn on_behalf(proved: AuthenticatedUser, facts: LoginContext<'_>) -> Result<AuthenticatedUser, LoginFailure> {
    if !proved.is_delegated {
        return Ok(proved);
    }
    let owner = delegation_tokens::owner(facts.image, &proved.user, facts.now_ms);
    let (user, expires_ms) =
        owner.ok_or_else(|| LoginFailure::disclosed("the delegation token has expired".to_owned()))?;
    Ok(AuthenticatedUser { user, expires_ms: Some(expires_ms), ..proved })
}

/// Checks that a client which renews its session is still the same user.
fn check_renewal(
    before: Option<&LoginSession>,
    mechanism: Mechanism,
    proved: AuthenticatedUser,
) -> Result<AuthenticatedUser, LoginFailure> {
    match before {
        Some(before) if before.user != proved.user => {
            let text = format!(
                "Cannot change principals during re-authentication from User.{}: User.{}",
                before.user, proved.user
            );
            Err(LoginFailure::disclosed(text))
        }
        Some(before) if before.mechanism != mechanism => {
            let text = format!(
                "SASL mechanism '{mechanism}' requested by client is not supported for re-authentication of mechanism '{}'",
                before.mechanism
            );
            Err(LoginFailure::disclosed(text))
        }
        _ => Ok(proved),
    }
}
