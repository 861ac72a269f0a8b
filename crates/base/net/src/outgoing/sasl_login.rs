//! [`Sasl`]: the login of this process at a broker, and the requests with which it logs in.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use host::Rng;
use sasl::jaas::{JaasError, LoginModule};
use sasl::{Client, ClientStep, Login, Mechanism, NONCE_LEN, Password};
use wire::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use wire::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};
use wire::{Api, ApiKey, ErrorCode};

use super::response_frame::ResponseFrame;
use super::tls_client::Tls;
use super::token_source::{TokenSettingsError, TokenSource};

/// The correlation id of all requests with which a client logs in. Only one of them is under way at a time.
const CORRELATION_ID: i32 = i32::MAX;
/// The part of a session's lifetime after which the client logs in again, in percent. Kafka's clients choose from 85
/// to 95.
const RENEWAL_PERCENT: u32 = 85;

/// The protection of connections that this process opens. By default there is none.
#[derive(Clone, Default)]
pub struct ClientSecurity {
    /// The TLS settings of the connections; `None` if they are not encrypted.
    pub tls: Option<Tls>,
    /// The login of this process; `None` if it doesn't log in.
    pub sasl: Option<Sasl>,
}

/// The login of this process at brokers. Clones are cheap.
#[derive(Clone)]
pub struct Sasl(LoginSource);

/// The origin of a login for a new connection.
#[derive(Clone)]
enum LoginSource {
    /// A login that doesn't change.
    Fixed(Arc<Login>),
    /// Tokens, which expire, and the SASL extensions that go with each.
    Tokens { source: Arc<TokenSource>, extensions: Arc<[(String, String)]> },
}

/// The error for SASL settings that cannot be used. Its text names the key.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SaslError {
    /// The mechanism isn't supported.
    #[error("sasl.mechanism={0} is not supported: possible are PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER")]
    Mechanism(String),
    /// The login configuration can't be read.
    #[error("sasl.jaas.config: {0}")]
    Jaas(#[from] JaasError),
    /// The login configuration has no name or no password.
    #[error("sasl.jaas.config has no {0}")]
    Missing(&'static str),
    /// The settings name no usable source of tokens.
    #[error(transparent)]
    Token(#[from] TokenSettingsError),
    /// The login configuration has a delegation token for a mechanism other than SCRAM.
    #[error(
        "sasl.jaas.config has a delegation token (tokenauth), which needs sasl.mechanism=SCRAM-SHA-256 or SCRAM-SHA-512"
    )]
    DelegationToken,
}

/// The reason why this process could not log in, as a text for the user.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct LoginError(String);

impl LoginError {
    pub fn new(reason: impl fmt::Display) -> LoginError {
        LoginError(reason.to_string())
    }
}

impl Sasl {
    /// Creates a login that doesn't change.
    pub fn new(login: Login) -> Sasl {
        Sasl(LoginSource::Fixed(Arc::new(login)))
    }

    /// Creates a login by the token in a file (OAUTHBEARER). Each new connection reads the file.
    pub fn token_file(path: PathBuf) -> Sasl {
        Sasl(LoginSource::Tokens { source: Arc::new(TokenSource::File(path)), extensions: Arc::default() })
    }

    /// Reads Kafka's settings for the login of a client. `value_of` returns the value of a key such as
    /// `sasl.mechanism`, or `None` if it isn't set. Without a mechanism, the client uses `default`.
    ///
    /// # Errors
    /// A value is missing or invalid.
    pub fn read(value_of: impl Fn(&str) -> Option<String>, default: Mechanism) -> Result<Sasl, SaslError> {
        Sasl::read_with_files(value_of, |path| path.into(), default)
    }

    /// Reads the settings like [`Sasl::read`]. `locate` returns the path of a file that they name.
    pub fn read_with_files(
        value_of: impl Fn(&str) -> Option<String>,
        locate: impl Fn(&str) -> PathBuf,
        default: Mechanism,
    ) -> Result<Sasl, SaslError> {
        let name = value_of("sasl.mechanism").unwrap_or_else(|| default.name().to_owned());
        let mechanism = Mechanism::parse(name.trim()).ok_or(SaslError::Mechanism(name))?;
        let module = value_of("sasl.jaas.config").map(|text| LoginModule::parse(&text)).transpose()?;
        if mechanism == Mechanism::OauthBearer {
            let source = Arc::new(TokenSource::read(value_of, module.as_ref(), locate)?);
            let extensions = module.iter().flat_map(LoginModule::extensions).collect();
            return Ok(Sasl(LoginSource::Tokens { source, extensions }));
        }
        let module = module.ok_or(JaasError::Empty)?;
        let option = |name: &'static str| module.option(name).map(str::to_owned).ok_or(SaslError::Missing(name));
        let (user, password) = (option("username")?, Password::new(option("password")?));
        let is_delegated = module.option("tokenauth").is_some_and(|value| value.eq_ignore_ascii_case("true"));
        match mechanism {
            Mechanism::Scram(hash) => Ok(Sasl::new(Login::Scram { hash, user, password, is_delegated })),
            _ if is_delegated => Err(SaslError::DelegationToken),
            _ => Ok(Sasl::with_password(mechanism, user, password)),
        }
    }

    /// Creates a login by a password. The mechanism must be PLAIN or one of SCRAM; OAUTHBEARER sends the password as
    /// the token.
    pub fn with_password(mechanism: Mechanism, user: String, password: Password) -> Sasl {
        Sasl::new(match mechanism {
            Mechanism::Plain => Login::Plain { user, password },
            Mechanism::Scram(hash) => Login::Scram { hash, user, password, is_delegated: false },
            Mechanism::OauthBearer => Login::Token { token: password, extensions: Vec::new() },
        })
    }

    /// Returns the name of the user; `None` for a login by a token.
    pub fn user(&self) -> Option<&str> {
        let LoginSource::Fixed(login) = &self.0 else { return None };
        match &**login {
            Login::Plain { user, .. } | Login::Scram { user, is_delegated: false, .. } => Some(user),
            Login::Scram { .. } | Login::Token { .. } => None,
        }
    }

    async fn login(&self) -> Result<Arc<Login>, LoginError> {
        match &self.0 {
            LoginSource::Fixed(login) => Ok(Arc::clone(login)),
            LoginSource::Tokens { source, extensions } => {
                let token = source.token().await.map_err(LoginError::new)?;
                Ok(Arc::new(Login::Token { token, extensions: extensions.to_vec() }))
            }
        }
    }
}

impl fmt::Debug for Sasl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            LoginSource::Fixed(login) => fmt::Debug::fmt(login, f),
            LoginSource::Tokens { .. } => f.debug_struct("Tokens").finish_non_exhaustive(),
        }
    }
}

/// The exchange of requests and responses in which a client logs in. It does no I/O.
pub(super) struct LoginExchange {
    login: Arc<Login>,
    client: Client,
    client_id: String,
    /// The highest version of SaslAuthenticate that the broker supports.
    version: i16,
    next: SaslRequest,
}

/// The next request of a [`LoginExchange`].
enum SaslRequest {
    Handshake,
    Authenticate(Vec<u8>),
}

/// An encoded request, with the facts that are needed to read its response.
pub(super) struct EncodedRequest {
    pub api: ApiKey,
    pub version: i16,
    pub correlation_id: i32,
    pub frame: Vec<u8>,
}

/// The state of a [`LoginExchange`] after a response.
pub(super) enum LoginProgress {
    /// Another request has to follow.
    Continue,
    /// The client is logged in. It must log in again after this time, if there is one.
    Done(Option<Duration>),
}

impl LoginExchange {
    /// Begins to log in. `max_version` is the highest version of SaslAuthenticate that the broker supports, if it says
    /// so.
    pub async fn new(sasl: &Sasl, client_id: &str, max_version: Option<i16>) -> Result<LoginExchange, LoginError> {
        let mut nonce = [0; NONCE_LEN];
        Rng::os().fill(&mut nonce);
        let version = max_version.unwrap_or(0).clamp(0, SaslAuthenticateRequest::VERSIONS.max);
        let (login, client_id) = (sasl.login().await?, client_id.to_owned());
        let client = Client::new(Arc::clone(&login), nonce);
        Ok(LoginExchange { login, client, client_id, version, next: SaslRequest::Handshake })
    }

    pub fn request(&self) -> EncodedRequest {
        let (mut frame, client_id) = (Vec::new(), Some(self.client_id.as_str()));
        let (api, version) = match &self.next {
            SaslRequest::Handshake => {
                let version = SaslHandshakeRequest::VERSIONS.max;
                let request = SaslHandshakeRequest { mechanism: self.login.mechanism().name() };
                wire::encode_request(&mut frame, CORRELATION_ID, client_id, version, &request);
                (SaslHandshakeRequest::API_KEY, version)
            }
            SaslRequest::Authenticate(message) => {
                let request = SaslAuthenticateRequest { auth_bytes: message };
                wire::encode_request(&mut frame, CORRELATION_ID, client_id, self.version, &request);
                (SaslAuthenticateRequest::API_KEY, self.version)
            }
        };
        EncodedRequest { api, version, correlation_id: CORRELATION_ID, frame }
    }

    /// Evaluates the response to the latest request.
    pub fn receive(&mut self, response: &ResponseFrame) -> Result<LoginProgress, LoginError> {
        match &self.next {
            SaslRequest::Handshake => {
                let response = response.read::<SaslHandshakeResponse<'_>>().map_err(LoginError::new)?;
                self.check_handshake(&response)?;
                self.next = SaslRequest::Authenticate(self.client.first());
                Ok(LoginProgress::Continue)
            }
            SaslRequest::Authenticate(_) => {
                let response = response.read::<SaslAuthenticateResponse<'_>>().map_err(LoginError::new)?;
                if !response.error_code.is_none() {
                    let text = response.error_message.unwrap_or_else(|| response.error_code.message());
                    return Err(LoginError(format!("{} was refused: {text}", self.who())));
                }
                let lifetime_ms = u64::try_from(response.session_lifetime_ms).unwrap_or(0);
                let step = self.client.respond(response.auth_bytes);
                match step.map_err(|error| LoginError(format!("{} failed: {error}", self.who())))? {
                    ClientStep::Send(message) => {
                        self.next = SaslRequest::Authenticate(message);
                        Ok(LoginProgress::Continue)
                    }
                    ClientStep::Done => {
                        let lifetime = Some(Duration::from_millis(lifetime_ms)).filter(|time| !time.is_zero());
                        Ok(LoginProgress::Done(lifetime.map(|time| time * RENEWAL_PERCENT / 100)))
                    }
                }
            }
        }
    }

    fn check_handshake(&self, response: &SaslHandshakeResponse<'_>) -> Result<(), LoginError> {
        let mechanism = self.login.mechanism();
        match response.error_code {
            ErrorCode::NONE => Ok(()),
            ErrorCode::UNSUPPORTED_SASL_MECHANISM => {
                let supported: Vec<&str> = response.mechanisms.iter().collect();
                Err(LoginError(format!(
                    "the broker doesn't take logins by {mechanism}, but by {}",
                    supported.join(", ")
                )))
            }
            ErrorCode::ILLEGAL_SASL_STATE => {
                Err(LoginError::new("nobody logs in at this port: connect without a user"))
            }
            error => Err(LoginError(format!("{} was refused: {error}", self.who()))),
        }
    }

    /// Returns a text that names the login, without its secret.
    fn who(&self) -> String {
        match &*self.login {
            Login::Plain { user, .. } | Login::Scram { user, .. } => {
                format!("the login of `{user}` by {}", self.login.mechanism())
            }
            Login::Token { .. } => "the login by a token".to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(pairs: &[(&str, &str)]) -> Result<Sasl, SaslError> {
        let value = |key: &str| pairs.iter().find(|(name, _)| *name == key).map(|(_, value)| (*value).to_owned());
        Sasl::read(value, Mechanism::Plain)
    }

    fn login(sasl: &Sasl) -> Result<Arc<Login>, LoginError> {
        tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(sasl.login())
    }

    #[test]
    fn the_settings_of_kafkas_clients_are_read() {
        let jaas = ("sasl.jaas.config", "x.ScramLoginModule required username=\"alice\" password=\"hunter2\";");
        let scram = read(&[("sasl.mechanism", "SCRAM-SHA-512"), jaas]).unwrap();
        assert_eq!(login(&scram).unwrap().mechanism().name(), "SCRAM-SHA-512");
        assert!(format!("{scram:?}").contains("alice") && !format!("{scram:?}").contains("hunter2"));
        assert_eq!(login(&read(&[jaas]).unwrap()).unwrap().mechanism(), Mechanism::Plain);
        let token = [("sasl.mechanism", "OAUTHBEARER"), ("sasl.oauthbearer.token.endpoint.url", "file:///no/token")];
        assert!(login(&read(&token).unwrap()).unwrap_err().0.starts_with("cannot read the token in /no/token"));
        for (pairs, error) in [
            (vec![], SaslError::Jaas(JaasError::Empty)),
            (vec![("sasl.mechanism", "GSSAPI")], SaslError::Mechanism("GSSAPI".to_owned())),
            (vec![("sasl.mechanism", "OAUTHBEARER")], TokenSettingsError::NoUrl.into()),
            (
                vec![("sasl.mechanism", "OAUTHBEARER"), ("sasl.oauthbearer.token.endpoint.url", "http://localhost/")],
                TokenSettingsError::NoCredentials.into(),
            ),
            (vec![("sasl.jaas.config", "x required username=a;")], SaslError::Missing("password")),
            (
                vec![("sasl.jaas.config", "x required username=a password=b tokenauth=true;")],
                SaslError::DelegationToken,
            ),
        ] {
            assert_eq!(read(&pairs).map(drop), Err(error), "{pairs:?}");
        }
    }
}
