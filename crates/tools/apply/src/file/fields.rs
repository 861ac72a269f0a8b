//! Reads typed values from the nodes of a file.

use std::fmt::Display;

use super::yaml::{Content, Node, shown_key};
use crate::wanted::FileError;

impl Node {
    pub fn text(&self) -> Result<&str, FileError> {
        match &self.content {
            Content::Text(text) => Ok(text),
            Content::Null => Err(self.location.error("the value is missing or null")),
            _ => Err(self.location.error("expected a single value, not a list or a map")),
        }
    }

    /// Returns the result of `parse` for the node's text, and adds the location to its error.
    pub fn parse<T, E: Display>(&self, parse: impl Fn(&str) -> Result<T, E>) -> Result<T, FileError> {
        parse(self.text()?).map_err(|error| self.location.error(error))
    }

    pub fn items(&self) -> Result<&[Node], FileError> {
        match &self.content {
            Content::List(items) => Ok(items),
            Content::Null => Ok(&[]),
            _ => Err(self.location.error("expected a list, whose entries begin with `- `")),
        }
    }

    pub fn pairs(&self) -> Result<Vec<(&str, &Node)>, FileError> {
        match &self.content {
            Content::Map(map) => Ok(map.iter().map(|(key, value)| (&**key, value)).collect()),
            Content::Null => Ok(Vec::new()),
            _ => Err(self.location.error("expected a map, whose entries are `key: value`")),
        }
    }

    /// Rejects a map with other keys than `known` and those that begin with `x-`, which are free for anchors and notes.
    pub fn check_keys(&self, known: &[&str]) -> Result<(), FileError> {
        let unknown = self.pairs()?.into_iter().find(|(key, _)| !known.contains(key) && !key.starts_with("x-"));
        let Some((key, value)) = unknown else { return Ok(()) };
        Err(value.location.error(format!("unknown key {}; expected one of: {}", shown_key(key), known.join(", "))))
    }

    pub fn field(&self, key: &str) -> Option<&Node> {
        if let Content::Map(map) = &self.content { map.get(key) } else { None }
    }

    pub fn required(&self, key: &str) -> Result<&Node, FileError> {
        self.field(key).ok_or_else(|| self.location.error(format!("the entry lacks `{key}`")))
    }

    /// Returns the field `key`; `false` if it is missing.
    pub fn flag(&self, key: &str) -> Result<bool, FileError> {
        let flag = |text: &str| match &*text.to_ascii_lowercase() {
            "true" | "yes" | "on" => Ok(true),
            "false" | "no" | "off" => Ok(false),
            _ => Err(format!("`{key}` must be true or false")),
        };
        self.field(key).map_or(Ok(false), |node| node.parse(flag))
    }

    /// Returns the field `key` as a number from 1 to `max`; `None` if it is missing.
    pub fn count<T: TryFrom<i64> + Display>(&self, key: &str, max: T) -> Result<Option<T>, FileError> {
        let count = |text: &str| {
            let number = crate::config_values::whole_number(text).filter(|number| *number > 0);
            let number = number.and_then(|number| T::try_from(number).ok());
            number.ok_or_else(|| format!("`{key}` must be a whole number from 1 to {max}"))
        };
        self.field(key).map(|node| node.parse(count)).transpose()
    }
}
