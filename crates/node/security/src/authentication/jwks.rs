//! [`JwksCache`]: the keys with which an identity provider signs tokens, and the thread that keeps them up to date.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use config::{Config, text_encoding};
use host::Disk;
use net::outgoing::{Tls, TlsError, Url, fetch};
use sasl::jaas::LoginModule;
use sasl::{Jwks, JwtValidator, Mechanism};
use tokio::runtime::Builder;
use tokio::sync::{oneshot, watch};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep_until, timeout};

use super::error::{AuthenticationError, JwksSourceError};
use super::jwks_outage::JwksOutage;
use super::settings;

/// The time between two checks of a file with keys.
const FILE_INTERVAL: Duration = Duration::from_secs(1);
/// The time between two requests for keys, unless the operator chooses another one.
const REFRESH: Duration = Duration::from_secs(3600);
/// The least time between two requests for keys that tokens cause, so that unauthenticated clients can't flood the
/// provider. Also the longest pause after a failed request.
const PAUSE: Duration = Duration::from_secs(10);
/// The longest time for one request.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The longest time for which a login waits for newer keys. Some clients give up after 10 seconds.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(5);

/// The keys of one identity provider. Without keys, no token is accepted.
#[derive(Debug)]
pub struct JwksCache {
    url: String,
    source: JwksSource,
    /// The newest keys; `None` while there are none. Its receivers learn of each attempt to read the keys, also of a
    /// failed one.
    newest: watch::Sender<Option<Arc<Jwks>>>,
    /// The longest time between two attempts to read the keys.
    refresh: Duration,
    /// Learns of tokens that are signed with unknown keys.
    wanted: watch::Sender<()>,
}

#[derive(Debug)]
enum JwksSource {
    File(Disk, PathBuf),
    /// A URL, with the login configuration that has the settings for encrypted connections to it.
    Web(Url, Option<LoginModule>),
}

/// The thread that keeps the keys of identity providers up to date.
pub struct JwksThread {
    stop: oneshot::Sender<()>,
    thread: JoinHandle<()>,
}

impl JwksCache {
    /// Reads the settings for validating tokens at the listener `name`, and the keys if they are in a file.
    pub fn open(
        disk: &Disk,
        config: &Config,
        name: &str,
    ) -> Result<(JwtValidator, Arc<JwksCache>), AuthenticationError> {
        let value = |key: &'static str| {
            let value = config.sasl_value(name, Mechanism::OauthBearer.name(), key).map(str::trim);
            value.filter(|value| !value.is_empty())
        };
        let needed = |key| value(key).ok_or_else(|| AuthenticationError::TokenRule { listener: name.to_owned(), key });
        let number =
            |key: &'static str, default: i64| match value(key) {
                Some(text) => text.parse::<i64>().map(|number| number.max(0)).map_err(|_| {
                    AuthenticationError::Number { listener: name.to_owned(), key, value: text.to_owned() }
                }),
                None => Ok(default),
            };
        // As in Kafka, an expected value is verified even if the operator allows unverified ones.
        let expected = |key, waiver| match value(waiver).is_some_and(|flag| flag.eq_ignore_ascii_case("true")) {
            true => Ok(value(key)),
            false => needed(key).map(Some),
        };
        let audiences = expected("sasl.oauthbearer.expected.audience", "sasl.oauthbearer.allow.unverified.audience")?;
        let issuer = expected("sasl.oauthbearer.expected.issuer", "sasl.oauthbearer.allow.unverified.issuer")?;
        let rules = JwtValidator {
            issuer: issuer.map(str::to_owned),
            audiences: audiences.map(|list| list.split(',').map(|one| one.trim().to_owned()).collect()),
            user_claim: value("sasl.oauthbearer.sub.claim.name").unwrap_or("sub").to_owned(),
            clock_skew_s: number("sasl.oauthbearer.clock.skew.seconds", 30)?,
        };
        let refresh = number("sasl.oauthbearer.jwks.endpoint.refresh.ms", 0)?;
        let refresh = if refresh == 0 { REFRESH } else { Duration::from_millis(refresh.unsigned_abs()) };
        let address = needed("sasl.oauthbearer.jwks.endpoint.url")?;
        // Logs and errors leave out the query, which may have a secret.
        let url = address.split_once('?').map_or(address, |(before, _)| before).to_owned();
        let module = settings::login_module(config, name, Mechanism::OauthBearer)?;
        let (source, newest) = JwksSource::open(disk, address, module)
            .map_err(|reason| AuthenticationError::Jwks { url: url.clone(), reason })?;
        let refresh = if matches!(source, JwksSource::File(..)) { FILE_INTERVAL } else { refresh };
        let (newest, wanted) = (watch::Sender::new(newest.map(Arc::new)), watch::Sender::default());
        Ok((rules, Arc::new(JwksCache { url, source, newest, refresh, wanted })))
    }

    /// Returns the newest keys; `None` while there are none.
    pub fn newest(&self) -> Option<Arc<Jwks>> {
        self.newest.borrow().clone()
    }

    /// Returns the newest keys, with the news of later attempts to read them.
    pub fn subscribe(&self) -> watch::Receiver<Option<Arc<Jwks>>> {
        self.newest.subscribe()
    }

    /// Has the thread read the keys soon, because a token was signed with an unknown one.
    pub fn ask_soon(&self) {
        self.wanted.send_replace(());
    }

    /// Has the thread read the keys soon, unless it has done so since `newest` was last read. The future ends after
    /// that, or after 5 seconds.
    pub fn renewed(&self, mut newest: watch::Receiver<Option<Arc<Jwks>>>) -> impl Future<Output = ()> + use<> {
        let present = newest.borrow();
        // The borrow locks the channel, so no attempt can end between this check and the request.
        if !present.has_changed() {
            self.ask_soon();
        }
        drop(present);
        async move {
            let _ = timeout(LOGIN_TIMEOUT, newest.changed()).await;
        }
    }

    /// Keeps the keys up to date until the future is dropped.
    async fn follow(&self) {
        let (mut outage, mut wanted) = (JwksOutage::default(), self.wanted.subscribe());
        let mut may_be_wanted = Instant::now();
        loop {
            let (keys, wait) = match self.source.read().await {
                Ok(keys) => {
                    outage = JwksOutage::default();
                    self.log_new(&keys);
                    (Some(Arc::new(keys)), self.refresh)
                }
                Err(reason) => {
                    (self.old_keys(&mut outage, &reason.to_string(), Instant::now()), self.refresh.min(PAUSE))
                }
            };
            self.newest.send_modify(|newest| {
                // The logins that have asked so far get the result of this attempt.
                wanted.mark_unchanged();
                *newest = keys;
            });
            let asked = async {
                // Anybody can send a token with an unknown key, so such requests to the provider keep a distance.
                sleep_until(may_be_wanted).await;
                wanted.changed().await
            };
            if timeout(wait, asked).await.is_ok() {
                may_be_wanted = Instant::now() + PAUSE;
            }
        }
    }

    fn log_new(&self, keys: &Jwks) {
        match self.newest().as_deref() {
            Some(present) if present == keys => {}
            _ if keys.is_empty() => tracing::warn!(
                url = self.url,
                "no token is accepted: the identity provider has no public key for signatures (RSA from 2048 bits on, EC with P-256, \
                 P-384 or P-521, or Ed25519)"
            ),
            _ => tracing::info!(url = self.url, "tokens are checked with new keys"),
        }
    }

    /// Returns the old keys after a failed attempt at `now` to read newer ones; `None` if they have run out.
    fn old_keys(&self, outage: &mut JwksOutage, reason: &str, now: Instant) -> Option<Arc<Jwks>> {
        let hours_left = outage.hours_left(now);
        // The provider may have withdrawn a key, so old keys bridge an outage only for a limited time.
        let keys = self.newest().filter(|_| hours_left > 0);
        let hours_left = if keys.as_ref().is_some_and(|keys| !keys.is_empty()) { hours_left } else { 0 };
        match outage.should_log(reason, hours_left) {
            true if hours_left > 0 => tracing::warn!(
                url = self.url,
                reason,
                "the keys for tokens can't be read; the old ones run out within {hours_left} h, and then no token is accepted"
            ),
            true => tracing::error!(url = self.url, reason, "no token is accepted: the keys for tokens can't be read"),
            false => {}
        }
        keys
    }
}

impl JwksSource {
    /// Checks the URL of the keys, and the settings for encrypted connections to it. Reads the keys if they are in a
    /// file.
    fn open(
        disk: &Disk,
        url: &str,
        module: Option<LoginModule>,
    ) -> Result<(JwksSource, Option<Jwks>), JwksSourceError> {
        if let Some(path) = url.strip_prefix("file:") {
            let path = PathBuf::from(path.strip_prefix("//").unwrap_or(path));
            let keys = read_file(disk, &path)?;
            // Without keys, the thread logs a warning.
            return Ok((JwksSource::File(disk.clone(), path), Some(keys).filter(|keys| !keys.is_empty())));
        }
        let url: Url = url.parse().map_err(|_| JwksSourceError::InvalidUrl)?;
        if !url.is_protected() {
            return Err(JwksSourceError::Unprotected);
        }
        if let Some(module) = module.as_ref().filter(|_| url.is_encrypted()) {
            encryption(Some(module))?;
        }
        Ok((JwksSource::Web(url, module), None))
    }

    async fn read(&self) -> Result<Jwks, JwksSourceError> {
        match self {
            // The thread has nothing else to do than to wait for the disk.
            JwksSource::File(disk, path) => read_file(disk, path),
            JwksSource::Web(url, module) => {
                let (url, module) = (url.clone(), module.clone());
                let fetched = spawn_blocking(move || fetch(&url, || encryption(module.as_ref()), TIMEOUT)).await;
                Ok(Jwks::parse(&fetched.map_err(io::Error::other).flatten()?)?)
            }
        }
    }
}

fn read_file(disk: &Disk, path: &Path) -> Result<Jwks, JwksSourceError> {
    let bytes = disk.read(path)?;
    Ok(Jwks::parse(text_encoding::decode(&bytes).map_err(io::Error::other)?.as_bytes())?)
}

fn encryption(module: Option<&LoginModule>) -> Result<Tls, TlsError> {
    Tls::of_login_module(module, |path| path.into())
}

impl JwksThread {
    /// Starts the thread; `None` if there are no keys to follow.
    pub fn start(jwks: Vec<Arc<JwksCache>>) -> io::Result<Option<JwksThread>> {
        if jwks.is_empty() {
            return Ok(None);
        }
        let runtime = Builder::new_current_thread().thread_name("jwks").enable_all().build()?;
        let (stop, stopped) = oneshot::channel();
        let thread = thread::Builder::new().name("jwks".to_owned()).spawn(move || {
            for one in jwks {
                runtime.spawn(async move { one.follow().await });
            }
            let _ = runtime.block_on(stopped);
            // Doesn't wait for servers that don't answer.
            runtime.shutdown_background();
        })?;
        Ok(Some(JwksThread { stop, thread }))
    }

    /// Ends the thread.
    pub fn stop(self) {
        let _ = self.stop.send(());
        if self.thread.join().is_err() {
            tracing::error!("the thread that reads the keys for tokens panicked");
        }
    }
}

#[cfg(test)]
mod tests {
    use host::SimDisk;

    use super::*;

    #[test]
    fn old_keys_are_used_for_a_day_at_most() {
        let keys = br#"{"keys":[{"kty":"OKP","crv":"Ed25519","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}"#;
        let keys = Some(Arc::new(Jwks::parse(keys).unwrap()));
        let jwks = JwksCache {
            url: "file:///keys".to_owned(),
            source: JwksSource::File(Disk::sim(SimDisk::new()), PathBuf::from("/keys")),
            newest: watch::Sender::new(keys.clone()),
            refresh: FILE_INTERVAL,
            wanted: watch::Sender::default(),
        };
        let (mut outage, began) = (JwksOutage::default(), Instant::now());
        let mut after = |hours: u64| jwks.old_keys(&mut outage, "gone", began + Duration::from_secs(hours * 3600));
        assert_eq!([after(0), after(23), after(24)], [keys.clone(), keys, None]);
    }
}
