//! [`Url`]: an address within the console.

use std::fmt::{self, Display};

use maud::{Output, ToHtml};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::{Serialize, Serializer};

use super::public_address::prefix;

/// All characters but those that have no meaning in any part of a URL (RFC 3986, section 2.3).
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// An address within the console: a path and a query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Url {
    /// The encoded path.
    path: String,
    /// The names and values of the query, not encoded.
    query: Vec<(String, String)>,
}

impl Url {
    /// Creates the address with an encoded `path` and a `query` that isn't encoded.
    pub fn new(path: &str, query: Vec<(String, String)>) -> Url {
        Url { path: path.to_owned(), query }
    }

    /// Returns the address of the page with a constant `path`, such as `/topics`.
    pub fn page(path: &str) -> Url {
        Url { path: format!("/ui{path}"), query: Vec::new() }
    }

    /// Returns the address of the form of an action.
    pub fn action(name: &str) -> Url {
        Url::page("/actions").segment(name)
    }

    /// Appends `text` to the path as one segment.
    pub fn segment(mut self, text: impl Display) -> Url {
        self.push_segment(&text.to_string());
        self
    }

    fn push_segment(&mut self, text: &str) {
        if !self.path.ends_with('/') {
            self.path.push('/');
        }
        self.path.extend(utf8_percent_encode(text, RESERVED));
    }

    /// Sets the query parameter `name`, and drops its earlier values.
    pub fn with(self, name: &str, value: impl Display) -> Url {
        self.replaced(name, Some(value.to_string()))
    }

    /// Sets the query parameter `name`, or removes it if `value` is `None`.
    pub fn with_some(self, name: &str, value: Option<impl Display>) -> Url {
        self.replaced(name, value.map(|value| value.to_string()))
    }

    /// Removes the query parameter `name`.
    pub fn without(self, name: &str) -> Url {
        self.replaced(name, None)
    }

    fn replaced(mut self, name: &str, value: Option<String>) -> Url {
        self.query.retain(|(found, _)| found != name);
        self.query.extend(value.map(|value| (name.to_owned(), value)));
        self
    }

    /// Returns the address of the same view as JSON.
    pub fn api(self) -> Url {
        match self.path.strip_prefix("/ui") {
            Some(rest) => Url { path: format!("/api/v1{rest}"), query: self.query },
            None => self,
        }
    }

    /// Returns the encoded path, without the prefix and the query.
    pub fn path(&self) -> &str {
        &self.path
    }
}

impl Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", prefix(), self.path)?;
        for (index, (name, value)) in self.query.iter().enumerate() {
            let separator = if index == 0 { '?' } else { '&' };
            write!(f, "{separator}{}={}", utf8_percent_encode(name, RESERVED), utf8_percent_encode(value, RESERVED))?;
        }
        Ok(())
    }
}

impl ToHtml for Url {
    fn append_html_to(&self, output: &mut Output) {
        output.push(maud::display(self));
    }
}

impl Serialize for Url {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn foreign_text_stays_within_its_segment_or_value() {
        let url = Url::page("/topics").segment("a/b?c").with("id", "old").with("x", 1).with("id", "a&b=\"c\" #");
        assert_eq!(url.to_string(), "/ui/topics/a%2Fb%3Fc?x=1&id=a%26b%3D%22c%22%20%23");
        assert_eq!(url.clone().without("id").api().to_string(), "/api/v1/topics/a%2Fb%3Fc?x=1");
        assert!(url.to_html().into_string().contains("?x=1&amp;id="));
    }
}
