//! Options of a text that no available file declares. The stored text keeps them, and the descriptor has no number for
//! them.

use std::collections::HashMap;

use prost_reflect::{Kind, Value};
use prost_types::UninterpretedOption;

use super::literals::{literal, quoted};
use super::source_text::token_length;
use crate::error::InvalidSchema;

/// The unknown options of each declaration that has some, by its path in the file's descriptor.
pub type UnknownOptions = HashMap<Vec<i32>, Vec<UninterpretedOption>>;

/// Returns `option` as `NAME = VALUE`.
pub fn assignment(option: &UninterpretedOption) -> Result<String, InvalidSchema> {
    let parts = option.name.iter();
    let parts =
        parts.map(|part| if part.is_extension { format!("({})", part.name_part) } else { part.name_part.clone() });
    let name = parts.collect::<Vec<_>>().join(".");
    let value = value(option).ok_or_else(|| InvalidSchema::new(format!("the value of `{name:.200}` is malformed")))?;
    Ok(format!("{name} = {value}"))
}

fn value(option: &UninterpretedOption) -> Option<String> {
    if let Some(members) = &option.aggregate_value {
        return Aggregate { rest: &format!("{members} }}") }.members("}");
    }
    if let Some(bytes) = &option.string_value {
        let text = str::from_utf8(bytes).map(quoted);
        return text.or_else(|_| literal(&Value::Bytes(bytes.clone().into()), &Kind::Bytes)).ok();
    }
    let integer = option.positive_int_value.map(i128::from).or(option.negative_int_value.map(i128::from));
    let float = option.double_value.map(|float| format!("{float:?}").replace("inf", "1e999"));
    integer.map(|integer| integer.to_string()).or(float).or_else(|| option.identifier_value.clone())
}

/// The tokens of a value in braces. The parser doesn't check their grammar, and puts a space after each one, also after
/// the sign of a number, where Java refuses a space. `source_text` has limited the nesting.
struct Aggregate<'a> {
    rest: &'a str,
}

impl<'a> Aggregate<'a> {
    /// Takes the members of a message and the bracket `close`.
    fn members(&mut self, close: &str) -> Option<String> {
        let mut members = Vec::new();
        while !self.skip(close) {
            let name = if self.skip("[") { self.extension_name()? } else { self.word()?.to_owned() };
            self.skip(":");
            members.push(format!("{name}: {}", self.value()?));
            _ = self.skip(",") || self.skip(";");
        }
        Some(if members.is_empty() { "{}".to_owned() } else { format!("{{ {} }}", members.join(", ")) })
    }

    fn extension_name(&mut self) -> Option<String> {
        let mut name = self.word()?.to_owned();
        while let Some(separator) = [".", "/"].into_iter().find(|separator| self.skip(separator)) {
            name.extend([separator, self.word()?]);
        }
        self.skip("]").then(|| format!("[{name}]"))
    }

    fn value(&mut self) -> Option<String> {
        if let Some(word) = self.word() {
            return Some(word.to_owned());
        }
        match self.take(|_| true)? {
            "{" => self.members("}"),
            "<" => self.members(">"),
            "[" => self.elements(),
            "-" => Some(format!("-{}", self.word()?)),
            first if first.starts_with('"') => {
                let all = std::iter::successors(Some(first), |_| self.take(|token| token.starts_with('"')));
                Some(format!("\"{}\"", all.map(|string| &string[1..string.len() - 1]).collect::<String>()))
            }
            _ => None,
        }
    }

    fn elements(&mut self) -> Option<String> {
        let mut elements = Vec::new();
        while !self.skip("]") {
            elements.push(self.value()?);
            self.skip(",");
        }
        Some(format!("[{}]", elements.join(", ")))
    }

    /// Takes a name or a number.
    fn word(&mut self) -> Option<&'a str> {
        self.take(|token| token.starts_with(|first: char| first.is_ascii_alphanumeric() || first == '_'))
    }

    fn skip(&mut self, wanted: &str) -> bool {
        self.take(|token| token == wanted).is_some()
    }

    fn take(&mut self, is_wanted: impl Fn(&str) -> bool) -> Option<&'a str> {
        let rest = Some(self.rest.trim_start()).filter(|rest| !rest.is_empty())?;
        let (token, after) = rest.split_at(token_length(rest).ok()?);
        is_wanted(token).then(|| {
            self.rest = after;
            token
        })
    }
}
