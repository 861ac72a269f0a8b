//! [`WebService`]: requests to the API of one web server, over connections that stay open.

use std::io;
use std::time::Duration;

use ureq::http::{Request, Response, header};

use super::agent::{WebAgent, explain, invalid};
use super::url::Url;
use crate::outgoing::tls_client::Tls;

/// The size of the largest accepted body of a response, in bytes.
const BODY_BYTES_MAX: u64 = 64 << 20;

/// The API of a web server. No redirect is followed, so credentials and bodies reach no other server.
pub struct WebService {
    url: Url,
    agent: WebAgent,
}

/// A request to a [`WebService`]. Without `Debug`, because its headers may have a password.
pub struct WebRequest<'a> {
    /// The method, such as `GET`.
    pub method: &'a str,
    /// The encoded path and query, which begin with a slash and are appended to the URL of the service.
    pub target: &'a str,
    /// The names and values of the headers.
    pub headers: &'a [(&'static str, String)],
    /// The body; empty for a request without one.
    pub body: &'a [u8],
}

/// The response of a [`WebService`].
#[derive(Debug)]
pub struct WebResponse {
    /// The HTTP status.
    pub status: u16,
    /// The whole body.
    pub body: Vec<u8>,
}

impl WebService {
    /// Creates the service at `url` without connecting. An encrypted URL needs `tls`. `accept` has the media types of
    /// responses, and `time_limit` is the longest time for a request with its whole response.
    ///
    /// # Errors
    /// The environment names a proxy that can't be used.
    pub fn new(url: Url, tls: Option<Tls>, accept: &str, time_limit: Duration) -> io::Result<WebService> {
        Ok(WebService { agent: WebAgent::new(&url, tls, accept, time_limit)?, url })
    }

    /// Sends `request` and returns the response, whatever its status. Blocks.
    ///
    /// # Errors
    /// The whole response doesn't come in time, is larger than 64 MiB, or is a redirect.
    pub fn send(&self, request: &WebRequest<'_>) -> io::Result<WebResponse> {
        // Without the slash, the target could continue the name of the host.
        if !request.target.starts_with('/') {
            return Err(invalid("the target of a request must begin with a slash"));
        }
        let uri = format!("{}{}", self.url.to_string().trim_end_matches('/'), request.target);
        let mut head = Request::builder().method(request.method).uri(uri);
        for (name, value) in request.headers {
            head = head.header(*name, value.as_str());
        }
        let sent = match request.body.is_empty() {
            true => self.agent.inner.run(head.body(()).map_err(invalid)?),
            false => self.agent.inner.run(head.body(request.body).map_err(invalid)?),
        };
        let mut response = sent.map_err(|error| self.agent.explain(error))?;
        let location = response.headers().get(header::LOCATION).and_then(|location| location.to_str().ok());
        if let Some(location) = location.filter(|_| response.status().is_redirection()) {
            let place = location.split(['?', '#']).next().unwrap_or_default();
            return Err(invalid(format!("the server redirects to {place}, and redirects are not followed")));
        }
        let body = response.body_mut().with_config().limit(BODY_BYTES_MAX).read_to_vec().map_err(explain)?;
        Ok(WebResponse { status: response.status().as_u16(), body })
    }

    /// Sends `request` unchanged, as a signed request needs it. Its URI must be of this service's server. Returns the
    /// response as soon as its headers have come, whatever its status. Blocks.
    ///
    /// # Errors
    /// The headers don't come within `time_limit`. Reading the body fails after that time too, and at `bytes_max`
    /// (`FileTooLarge`).
    pub fn exchange(
        &self,
        request: Request<&[u8]>,
        bytes_max: u64,
        time_limit: Duration,
    ) -> io::Result<Response<WebBody>> {
        let agent = &self.agent.inner;
        let request = agent.configure_request(request).timeout_global(Some(time_limit)).build();
        let has_body = matches!(request.method().as_str(), "PUT" | "POST");
        let sent = if has_body { agent.run(request) } else { agent.run(request.map(|_| ())) };
        let response = sent.map_err(|error| self.agent.explain(error))?;
        Ok(response.map(|body| WebBody(body.into_with_config().limit(bytes_max).reader())))
    }
}

/// The body of a response that is still arriving. Its connection is used again once it was read to its end.
pub struct WebBody(ureq::BodyReader<'static>);

impl io::Read for WebBody {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer).map_err(|error| match error.into() {
            ureq::Error::BodyExceedsLimit(_) => io::ErrorKind::FileTooLarge.into(),
            error => explain(error),
        })
    }
}
