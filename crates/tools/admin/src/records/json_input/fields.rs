//! The fields of a JSON object in their order, each with its text. A map of `serde_json` loses the order, repeated
//! names, and the digits of long numbers.

use std::borrow::Cow;
use std::fmt::Display;

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Deserializer, Value};

use super::splitter::JsonText;
use crate::invalid_input::InvalidInput;
use crate::json_layout::compact;

/// The white space of JSON, which has no form feed.
const WHITE_SPACE: [char; 4] = [' ', '\t', '\r', '\n'];

/// A JSON value as the input has it. Only strings are decoded.
pub struct WrittenValue<'t> {
    /// The content of a string; `None` for another value.
    pub string: Option<Cow<'t, str>>,
    /// The text of the value in the input.
    pub text: &'t str,
}

/// The fields of a JSON object. Reading a field removes it, so that the unknown fields remain.
pub struct JsonFields<'t>(pub Vec<(Cow<'t, str>, WrittenValue<'t>)>);

impl<'t> WrittenValue<'t> {
    /// The value null.
    pub const NULL: WrittenValue<'static> = WrittenValue { string: None, text: "null" };

    /// Returns whether the value is null.
    pub fn is_null(&self) -> bool {
        self.text == "null"
    }

    /// Returns a whole number; `None` for another value.
    pub fn as_i64(&self) -> Option<i64> {
        self.text.parse().ok()
    }

    /// Returns the content of a string, or the JSON of another value without its white space; `None` for null.
    pub fn into_string(self) -> Option<String> {
        (!self.is_null()).then(|| self.string.map_or_else(|| compact(self.text), Cow::into_owned))
    }

    /// Returns the fields of an object; `None` for another value.
    pub fn fields(&self) -> Option<JsonFields<'t>> {
        fields(self.text)
    }

    /// Returns the elements of an array; `None` for another value.
    pub fn elements(&self) -> Option<Vec<WrittenValue<'t>>> {
        list(self.text, ['[', ']'], next_value)
    }
}

impl<'t> JsonFields<'t> {
    /// Returns the fields of the object in `text`, or an error that describes the first mistake in its syntax.
    pub fn parse(text: &'t JsonText) -> Result<JsonFields<'t>, InvalidInput> {
        let not_utf8 = "the text is not UTF-8: save the file as UTF-8, and put binary data into `value_base64`";
        let json = std::str::from_utf8(&text.bytes).map_err(|_| InvalidInput::new(not_utf8))?;
        fields(json).ok_or_else(|| syntax_error(json, text))
    }

    /// Returns whether the object has the field `name`.
    pub fn has(&self, name: &str) -> bool {
        self.0.iter().any(|(found, _)| found == name)
    }

    /// Removes the field `name` and returns its value. Refuses a repeated field, because one value would be lost.
    pub fn take(&mut self, name: &str) -> Result<Option<WrittenValue<'t>>, InvalidInput> {
        let Some(at) = self.0.iter().position(|(found, _)| found == name) else { return Ok(None) };
        let (_, value) = self.0.remove(at);
        match self.has(name) {
            true => Err(InvalidInput::new(format!("the field `{name}` is repeated"))),
            false => Ok(Some(value)),
        }
    }

    /// Removes the field `name` and returns what `convert` makes of its value; `None` if it is missing or null. The
    /// error for a value that `convert` refuses says that it must be `expected`.
    pub fn take_as<T>(
        &mut self,
        name: &str,
        expected: impl Display,
        convert: impl FnOnce(WrittenValue<'t>) -> Option<T>,
    ) -> Result<Option<T>, InvalidInput> {
        let written = self.take(name)?.filter(|written| !written.is_null());
        let refused = || InvalidInput::new(format!("`{name}` must be {expected}"));
        written.map(|written| convert(written).ok_or_else(refused)).transpose()
    }

    /// Removes the field `name` and returns its whole number, which must be at least `min` and fit into `T`.
    pub fn take_number<T: TryFrom<i64>>(&mut self, name: &str, min: i64) -> Result<Option<T>, InvalidInput> {
        let convert = |written: WrittenValue<'_>| written.as_i64().filter(|&n| n >= min)?.try_into().ok();
        self.take_as(name, format_args!("a whole number from {min} on"), convert)
    }

    /// Removes the field `name` and returns its string.
    pub fn take_string(&mut self, name: &str) -> Result<Option<String>, InvalidInput> {
        self.take_as(name, "a string", |written| written.string.map(Cow::into_owned))
    }

    /// Fails if a field remains, because its name is probably mistyped. The error has `known`, a list of valid fields.
    pub fn refuse_others(&self, known: &str) -> Result<(), InvalidInput> {
        let Some((name, _)) = self.0.first() else { return Ok(()) };
        let name: String = name.chars().take(60).flat_map(char::escape_debug).collect();
        Err(InvalidInput::new(format!("the field `{name}` is unknown; {known}")))
    }
}

fn fields(json: &str) -> Option<JsonFields<'_>> {
    let fields = list(json, ['{', '}'], |rest| {
        let name = next_value(rest)?.string?;
        skip(rest, ':')?;
        Some((name, next_value(rest)?))
    });
    fields.map(JsonFields)
}

/// Returns the items between the brackets `start` and `end`, which commas separate; `None` if `json` is anything else.
fn list<'t, T>(
    mut json: &'t str,
    [start, end]: [char; 2],
    next_item: impl Fn(&mut &'t str) -> Option<T>,
) -> Option<Vec<T>> {
    skip(&mut json, start)?;
    let mut items = Vec::with_capacity(8);
    while skip(&mut json, end).is_none() {
        if !items.is_empty() {
            skip(&mut json, ',')?;
        }
        items.push(next_item(&mut json)?);
    }
    json.is_empty().then_some(items)
}

fn skip(rest: &mut &str, mark: char) -> Option<()> {
    *rest = rest.trim_start_matches(WHITE_SPACE).strip_prefix(mark)?;
    Some(())
}

fn next_value<'t>(rest: &mut &'t str) -> Option<WrittenValue<'t>> {
    *rest = rest.trim_start_matches(WHITE_SPACE);
    let Some(inside) = rest.strip_prefix('"') else {
        return Some(WrittenValue { string: None, text: next_text(rest)? });
    };
    let plain_len = inside.bytes().position(|byte| matches!(byte, b'"' | b'\\' | ..b' '))?;
    let (string, text) = match inside.as_bytes()[plain_len] {
        b'"' => (Cow::Borrowed(&inside[..plain_len]), take(rest, plain_len + 2)?),
        _ => next(rest).map(|(string, text)| (Cow::Owned(string), text))?,
    };
    Some(WrittenValue { string: Some(string), text })
}

/// Takes the JSON value at the start of `rest`, and returns its text.
pub fn next_text<'t>(rest: &mut &'t str) -> Option<&'t str> {
    next::<IgnoredAny>(rest).map(|(_, text)| text)
}

fn next<'t, T: Deserialize<'t>>(rest: &mut &'t str) -> Option<(T, &'t str)> {
    let mut values = Deserializer::from_str(rest).into_iter::<T>();
    let value = values.next()?.ok()?;
    Some((value, take(rest, values.byte_offset())?))
}

fn take<'t>(rest: &mut &'t str, len: usize) -> Option<&'t str> {
    let text;
    (text, *rest) = rest.split_at_checked(len)?;
    Some(text)
}

/// Returns the reason why `json`, the content of `text`, is no object.
fn syntax_error(json: &str, text: &JsonText) -> InvalidInput {
    let error = match serde_json::from_str::<Value>(json.trim_ascii_end()) {
        Err(error) if json.starts_with('{') => error,
        _ => return InvalidInput::new(r#"a JSON object is expected, such as {"key":"a","value":"b"}"#),
    };
    // The place in the message of `serde_json` counts from the start of the object, not from that of the input.
    let message = error.to_string();
    let reason = if error.is_eof() { "the object has no end" } else { message.split(" at line ").next().unwrap_or("") };
    let JsonText { line, last_line, .. } = text;
    InvalidInput::new(match line == last_line {
        true => format!("invalid JSON at byte {} of the object: {reason}", error.column()),
        false => {
            let wrong = line + error.line().saturating_sub(1) as u64;
            format!("invalid JSON in line {wrong} of the object in lines {line} to {last_line}: {reason}")
        }
    })
}
