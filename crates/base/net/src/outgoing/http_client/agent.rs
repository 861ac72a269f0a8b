//! [`WebAgent`]: `ureq` with the TLS settings and the proxy for one server.

use std::io::{self, ErrorKind};
use std::time::Duration;

use ureq::Agent;
use ureq::unversioned::resolver::DefaultResolver;
use ureq::unversioned::transport::{ConnectProxyConnector, Connector as _, TcpConnector};

use super::early_response::EarlyResponses;
use super::proxy;
use super::tls_transport::HttpsConnector;
use super::url::Url;
use crate::outgoing::tls_client::Tls;

/// The number of connections that stay open between requests. An object store gets many requests at a time.
const IDLE_MAX: usize = 64;

/// The connections to one web server. The agent follows no redirect.
pub(super) struct WebAgent {
    pub(super) inner: Agent,
    /// The address of the proxy, for error messages.
    through: Option<String>,
}

impl WebAgent {
    /// Creates an agent for the server of `url`. `accept` has the media types of responses, and `time_limit` is the
    /// longest time for a request with its whole response.
    pub(super) fn new(url: &Url, tls: Option<Tls>, accept: &str, time_limit: Duration) -> io::Result<WebAgent> {
        let proxy = proxy::choose(url, |name| std::env::var(name).ok()).map_err(invalid)?;
        let through = proxy.as_ref().map(|proxy| format!("{}:{}", proxy.host(), proxy.port()));
        let config = Agent::config_builder().proxy(proxy).max_redirects(0).http_status_as_error(false);
        let config = config.max_idle_connections(IDLE_MAX).max_idle_connections_per_host(IDLE_MAX);
        let config = config.user_agent("ottla").accept(accept).timeout_global(Some(time_limit)).build();
        let connector = ConnectProxyConnector::default().chain(TcpConnector::default());
        let connector = connector.chain(EarlyResponses).chain(HttpsConnector(tls));
        Ok(WebAgent { inner: Agent::with_parts(config, connector, DefaultResolver::default()), through })
    }

    /// Returns the error for a request that got no response. The error names the proxy, if there is one.
    pub(super) fn explain(&self, error: ureq::Error) -> io::Error {
        let error = explain(error);
        match &self.through {
            Some(proxy) => io::Error::new(error.kind(), format!("through the proxy {proxy}: {error}")),
            None => error,
        }
    }
}

pub(super) fn explain(error: ureq::Error) -> io::Error {
    match error {
        ureq::Error::Timeout(_) => ErrorKind::TimedOut.into(),
        ureq::Error::BodyExceedsLimit(bytes) => invalid(format!("the document is larger than {bytes} bytes")),
        error => error.into_io(),
    }
}

pub(super) fn invalid(reason: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, reason)
}
