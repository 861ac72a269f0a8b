//! [`Url`]: the address of a document on a web server, and the redirects that may be followed from it.

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use http::Uri;

use crate::outgoing::address::Address;

/// The address of a document on a web server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Url {
    is_encrypted: bool,
    address: Address,
    /// The path with the query, which begins with a slash.
    path: String,
}

/// The reason why a redirect is not followed.
#[derive(Debug, thiserror::Error)]
pub(super) enum RedirectError {
    #[error("the server redirects to a malformed URL")]
    Malformed,
    #[error("the server redirects to {0}, which is not encrypted")]
    Unencrypted(Url),
}

impl Url {
    /// Returns whether the document is fetched over an encrypted connection.
    pub fn is_encrypted(&self) -> bool {
        self.is_encrypted
    }

    /// Returns whether nobody between this machine and the server could replace the document: it is encrypted, or
    /// doesn't leave this machine.
    pub fn is_protected(&self) -> bool {
        self.is_encrypted || self.is_local()
    }

    pub(super) fn is_local(&self) -> bool {
        self.host() == "localhost" || self.host().parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
    }

    pub(super) fn host(&self) -> &str {
        &self.address.host
    }

    /// Returns the URL to which a response for this one redirects with the header `Location`.
    ///
    /// # Errors
    /// The URL is malformed, or less protected than this one.
    pub(super) fn redirected(&self, location: &str) -> Result<Url, RedirectError> {
        let whole = url::Url::parse(&self.to_string()).and_then(|base| base.join(location)).ok();
        let next: Url = whole.and_then(|whole| whole.as_str().parse().ok()).ok_or(RedirectError::Malformed)?;
        match next.is_encrypted || (!self.is_encrypted && next.is_local()) {
            true => Ok(next),
            false => Err(RedirectError::Unencrypted(next)),
        }
    }
}

impl FromStr for Url {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Url, &'static str> {
        const EXPECTED: &str = "expected https://HOST/PATH";
        // Not the parser of `url`, which repairs mistakes: it would take `keys` in `https:///keys` for the host.
        let uri: Uri = text.trim().parse().ok().filter(|_| text.trim().is_ascii()).ok_or(EXPECTED)?;
        let (is_encrypted, port) = match uri.scheme_str() {
            Some("https") => (true, 443),
            Some("http") => (false, 80),
            _ => return Err(EXPECTED),
        };
        // `@` could hide the real host.
        let server = uri.authority().filter(|server| !server.as_str().contains('@')).ok_or(EXPECTED)?;
        let address = if server.as_str() == server.host() { format!("{server}:{port}") } else { server.to_string() };
        let path = uri.query().map_or_else(|| uri.path().to_owned(), |query| format!("{}?{query}", uri.path()));
        Ok(Url { is_encrypted, address: address.parse().map_err(|_| EXPECTED)?, path })
    }
}

impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}{}", if self.is_encrypted { "https" } else { "http" }, self.address, self.path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_of_documents_are_read() {
        for (text, url) in [
            ("https://id.example/keys?a=b#c", "https://id.example:443/keys?a=b"),
            ("http://127.0.0.1:8080", "http://127.0.0.1:8080/"),
            ("https://[::1]/k", "https://[::1]:443/k"),
            ("https://h?x", "https://h:443/?x"),
            (" HTTPS://h/a/../b ", "https://h:443/a/../b"),
        ] {
            assert_eq!(text.parse::<Url>().unwrap().to_string(), url, "{text}");
        }
        for (text, is_protected) in [
            ("https://id.example/keys", true),
            ("http://localhost:8080/", true),
            ("http://[::1]:8080/", true),
            ("http://id.example/keys", false),
            ("http://10.0.0.1/", false),
        ] {
            assert_eq!(text.parse::<Url>().unwrap().is_protected(), is_protected, "{text}");
        }
        for text in
            ["", "id.example/keys", "ftp://h/", "https:///keys", "https://a b/", "https://h/a\r\nX: y", "https://u@h/"]
        {
            assert!(text.parse::<Url>().is_err(), "{text:?}");
        }
        for port in ["", "x", "65536"] {
            assert!(format!("https://h:{port}/").parse::<Url>().is_err(), "{port}");
        }
    }

    #[test]
    fn redirects_never_lose_protection() {
        for (from, location, to) in [
            ("https://a/x/y?q", "https://b/k", Some("https://b:443/k")),
            ("https://a/x/y?q", "//b/k", Some("https://b:443/k")),
            ("https://a/x/y?q", "/k?u=http://c", Some("https://a:443/k?u=http://c")),
            ("https://a/x/y?q=/", "k", Some("https://a:443/x/k")),
            ("https://a/x/y", "../k/", Some("https://a:443/k/")),
            ("https://a/x/y?q", "?r", Some("https://a:443/x/y?r")),
            ("http://localhost/", "https://b/k", Some("https://b:443/k")),
            ("http://localhost/", "http://[::1]:81/k", Some("http://[::1]:81/k")),
            ("http://localhost/", "http://b/k", None),
            ("https://a/", "http://a/", None),
            ("https://a/", "HTTP://localhost/", None),
            ("https://a/", "file:///keys", None),
        ] {
            let next = from.parse::<Url>().unwrap().redirected(location);
            assert_eq!(next.ok().map(|next| next.to_string()).as_deref(), to, "{from} {location}");
        }
    }
}
