//! [`TokenSource`]: the file or the identity provider from which a client gets its tokens for OAUTHBEARER (KIP-768).

use std::io::{self, Read};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use host::{Clock, Disk};
use http::{Request, header};
use parking_lot::Mutex;
use sasl::jaas::LoginModule;
use sasl::{ClientCredentials, IssuedToken, NoTokenIssued, Password};

use super::http_client::{Url, WebService};
use super::tls_client::{Tls, TlsError};

const URL: &str = "sasl.oauthbearer.token.endpoint.url";
/// The longest time for a request to an identity provider.
const TIME_LIMIT: Duration = Duration::from_secs(10);
const RETRY_PAUSES_MS: [u64; 5] = [100, 200, 400, 800, 1600];
const RESPONSE_BYTES_MAX: u64 = 1 << 20;

/// The origin of a client's tokens.
pub(super) enum TokenSource {
    /// A file with a token, which somebody else replaces before the token expires.
    File(PathBuf),
    Provider(Box<IdentityProvider>),
}

/// An identity provider that issues tokens for the id and the secret of a client.
pub(super) struct IdentityProvider {
    url: Url,
    service: WebService,
    credentials: ClientCredentials,
    /// The latest token, and the time on the monotonic clock until which further logins use it.
    latest: Mutex<Option<(Password, Duration)>>,
}

/// The error for settings of OAUTHBEARER that cannot be used. Its text names the key.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokenSettingsError {
    #[error("OAUTHBEARER needs {URL}: the identity provider's https://HOST/PATH, or file:///PATH with a token")]
    NoUrl,
    #[error("{URL}: {0}")]
    Url(String),
    #[error("the identity provider needs the client's secret: set clientId and clientSecret in sasl.jaas.config")]
    NoCredentials,
    #[error("sasl.jaas.config: {0}")]
    Tls(#[from] TlsError),
}

impl TokenSource {
    /// Reads Kafka's settings for tokens. `value_of` returns the value of a key, `module` is that of
    /// `sasl.jaas.config`, and `locate` returns the path of a file that they name.
    pub fn read(
        value_of: impl Fn(&str) -> Option<String>,
        module: Option<&LoginModule>,
        locate: impl Fn(&str) -> PathBuf,
    ) -> Result<TokenSource, TokenSettingsError> {
        let url = value_of(URL).ok_or(TokenSettingsError::NoUrl)?;
        if let Some(path) = url.strip_prefix("file:") {
            return Ok(TokenSource::File(locate(path.strip_prefix("//").unwrap_or(path))));
        }
        let url: Url = url.parse().map_err(|error: &str| TokenSettingsError::Url(error.to_owned()))?;
        let option = |name: &str| Some(module?.option(name)?.trim().to_owned());
        // The keys came with Kafka 4.1 (KIP-1139), and take precedence over the options.
        let setting = |key: &str, name| {
            let value = value_of(&format!("sasl.oauthbearer.{key}")).or_else(|| option(name));
            value.filter(|value| !value.is_empty())
        };
        let required = |key, name| setting(key, name).ok_or(TokenSettingsError::NoCredentials);
        let credentials = ClientCredentials {
            id: required("client.credentials.client.id", "clientId")?,
            secret: Password::new(required("client.credentials.client.secret", "clientSecret")?),
            scope: setting("scope", "scope"),
            is_url_encoded: value_of("sasl.oauthbearer.header.urlencode")
                .is_some_and(|value| value.eq_ignore_ascii_case("true")),
        };
        let tls = url.is_encrypted().then(|| Tls::of_login_module(module, locate)).transpose()?;
        let service = WebService::new(url.clone(), tls, "application/json", TIME_LIMIT);
        let service = service.map_err(|error| TokenSettingsError::Url(error.to_string()))?;
        Ok(TokenSource::Provider(Box::new(IdentityProvider { url, service, credentials, latest: Mutex::default() })))
    }

    /// Returns a token for a login. Retries a few times if an identity provider fails, as Kafka's clients do.
    pub async fn token(self: &Arc<Self>) -> io::Result<Password> {
        let mut pauses = RETRY_PAUSES_MS.into_iter().map(Duration::from_millis);
        loop {
            let source = Arc::clone(self);
            match (tokio::task::spawn_blocking(move || source.try_token()).await?, pauses.next()) {
                (Err(error), Some(pause)) if self.may_recover(&error) => tokio::time::sleep(pause).await,
                (result, _) => return result.map_err(|error| io::Error::other(self.explain(&error))),
            }
        }
    }

    fn try_token(&self) -> io::Result<Password> {
        match self {
            TokenSource::File(path) => {
                Ok(Password::new(String::from_utf8(Disk::real().read(path)?).map_err(io::Error::other)?.trim()))
            }
            TokenSource::Provider(provider) => provider.token(),
        }
    }

    fn may_recover(&self, error: &io::Error) -> bool {
        let refusal = error.get_ref().and_then(|error| error.downcast_ref::<NoTokenIssued>());
        let is_temporary = refusal.map_or(error.kind() != io::ErrorKind::TimedOut, NoTokenIssued::is_temporary);
        is_temporary && matches!(self, TokenSource::Provider(_))
    }

    fn explain(&self, error: &io::Error) -> String {
        match self {
            TokenSource::File(path) => format!("cannot read the token in {}: {error}", path.display()),
            TokenSource::Provider(provider) => format!("cannot get a token from {}: {error}", provider.url),
        }
    }
}

impl IdentityProvider {
    fn token(&self) -> io::Result<Password> {
        // Held during the request, so that connections which open together share one token.
        let mut latest = self.latest.lock();
        let now = Clock::real().monotonic();
        if let Some((token, _)) = latest.as_ref().filter(|(_, until)| now < *until) {
            return Ok(token.clone());
        }
        let IssuedToken { token, lifetime } = self.request()?;
        // A session ends with its token, and is renewed late in its time. That renewal must get a new token.
        *latest = Some((token.clone(), now.saturating_add(lifetime / 2)));
        Ok(token)
    }

    fn request(&self) -> io::Result<IssuedToken> {
        let form = self.credentials.form();
        let request = Request::post(self.url.to_string())
            .header(header::AUTHORIZATION, self.credentials.authorization().reveal())
            .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded")
            .body(form.as_bytes());
        let mut response = self.service.exchange(request.map_err(io::Error::other)?, RESPONSE_BYTES_MAX, TIME_LIMIT)?;
        let mut body = Vec::new();
        response.body_mut().read_to_end(&mut body)?;
        IssuedToken::parse(response.status().as_u16(), &body).map_err(io::Error::other)
    }
}
