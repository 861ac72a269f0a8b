//! [`fetch`] gets a small document from a web server, such as the keys of an identity provider. [`WebService`] sends
//! any request to one server, such as a schema registry.
//!
//! `ureq` speaks HTTP. [`fetch`] follows the redirects, because the protection and the proxy are decided for each
//! URL.

mod agent;
mod early_response;
mod proxy;
mod tls_transport;
mod url;
mod web_service;

use std::io;
use std::time::Duration;

use host::Clock;
use ureq::http::{StatusCode, header};

use super::tls_client::{Tls, TlsError};
use agent::{WebAgent, explain, invalid};
pub use url::Url;
pub use web_service::{WebBody, WebRequest, WebResponse, WebService};

/// The size of the largest accepted document, in bytes.
const DOCUMENT_BYTES_MAX: u64 = 1 << 20;
/// The largest number of redirects that are followed.
const REDIRECTS_MAX: usize = 10;
/// The accepted types of documents. The API server of Kubernetes refuses a request for `application/json` alone.
const ACCEPT: &str = "application/jwk-set+json, application/json, */*;q=0.1";

/// Gets the document at `url`, which must come within `time_limit`. Blocks. For encrypted connections, `tls` returns
/// the CAs that are trusted, and the environment may name a proxy.
///
/// # Errors
/// The server doesn't respond with the status 200 and the whole document, or redirects to an unprotected URL.
pub fn fetch(url: &Url, tls: impl Fn() -> Result<Tls, TlsError>, time_limit: Duration) -> io::Result<Vec<u8>> {
    let (clock, mut url) = (Clock::real(), url.clone());
    // One deadline for all redirects together.
    let deadline = clock.monotonic() + time_limit;
    for _ in 0..=REDIRECTS_MAX {
        let tls = url.is_encrypted().then(&tls).transpose().map_err(io::Error::other)?;
        let agent = WebAgent::new(&url, tls, ACCEPT, deadline.saturating_sub(clock.monotonic()))?;
        let mut response = agent.inner.get(url.to_string()).call().map_err(|error| agent.explain(error))?;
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
