//! [`fetch`]: gets a small document from a web server, such as the keys of an identity provider.
//!
//! `ureq` speaks HTTP. This module follows the redirects, because the protection and the proxy are decided for each
//! URL.

mod proxy;
mod tls_transport;
mod url;

use std::io::{self, ErrorKind};
use std::time::Duration;

use host::Clock;
use ureq::http::{Response, StatusCode, header};
use ureq::unversioned::resolver::DefaultResolver;
use ureq::unversioned::transport::{ConnectProxyConnector, Connector as _, TcpConnector};
use ureq::{Agent, Body};

use super::tls_client::{Tls, TlsError};
use tls_transport::HttpsConnector;
pub use url::Url;

/// The size of the largest accepted document, in bytes.
const DOCUMENT_BYTES_MAX: u64 = 1 << 20;
/// The largest number of redirects that are followed.
const REDIRECTS_MAX: usize = 10;
/// The accepted types of documents. The API server of Kubernetes refuses a request for `application/json` alone.
const ACCEPT: &str = "application/jwk-set+json, application/json, */*;q=0.1";

/// Gets the document at `url`, which must come within `patience`. Blocks. For encrypted connections, `tls` returns the
/// authorities that are trusted, and the environment may name a proxy.
///
/// # Errors
/// The server doesn't respond with the status 200 and the whole document, or redirects to an unprotected URL.
pub fn fetch(url: &Url, tls: impl Fn() -> Result<Tls, TlsError>, patience: Duration) -> io::Result<Vec<u8>> {
    let (clock, mut url) = (Clock::real(), url.clone());
    // One deadline for all redirects together.
    let deadline = clock.monotonic() + patience;
    for _ in 0..=REDIRECTS_MAX {
        let tls = url.is_encrypted().then(&tls).transpose().map_err(io::Error::other)?;
        let mut response = get(&url, tls, deadline.saturating_sub(clock.monotonic()))?;
        let location = response.headers().get(header::LOCATION).and_then(|location| location.to_str().ok());
        match (response.status(), location) {
            (StatusCode::OK, _) => {
                return response.body_mut().with_config().limit(DOCUMENT_BYTES_MAX).read_to_vec().map_err(explain);
            }
            (status, Some(location)) if status.is_redirection() => url = url.redirected(location).map_err(invalid)?,
            (status, _) => return Err(invalid(format!("the server responds with {status}"))),
        }
    }
    Err(invalid(format!("the server redirects more than {REDIRECTS_MAX} times")))
}

/// Sends one request, and returns the response with its body unread.
fn get(url: &Url, tls: Option<Tls>, patience: Duration) -> io::Result<Response<Body>> {
    let proxy = proxy::choose(url, |name| std::env::var(name).ok()).map_err(invalid)?;
    let through = proxy.as_ref().map(|proxy| format!("{}:{}", proxy.host(), proxy.port()));
    let config = Agent::config_builder().proxy(proxy).max_redirects(0).http_status_as_error(false);
    let config = config.user_agent("ottla").accept(ACCEPT).timeout_global(Some(patience)).build();
    let connector = ConnectProxyConnector::default().chain(TcpConnector::default()).chain(HttpsConnector(tls));
    let agent = Agent::with_parts(config, connector, DefaultResolver::default());
    agent.get(url.to_string()).call().map_err(explain).map_err(|error| match through {
        Some(proxy) => io::Error::new(error.kind(), format!("through the proxy {proxy}: {error}")),
        None => error,
    })
}

fn explain(error: ureq::Error) -> io::Error {
    match error {
        ureq::Error::Timeout(_) => ErrorKind::TimedOut.into(),
        ureq::Error::BodyExceedsLimit(bytes) => invalid(format!("the document is larger than {bytes} bytes")),
        error => error.into_io(),
    }
}

fn invalid(reason: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, reason)
}
