//! [`Values`]: the values that a request gives for the parameters of its route.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use serde_json::value::RawValue;

use super::param::{Param, ParamKind};
use super::problem::Problem;

/// The largest number of fields in a query or a form, and of items in all lists of a request.
const ITEMS_MAX: usize = 20_000;
/// The size of the longest value that isn't of the kind `Multiline`, in bytes. Values become strings in Kafka's
/// requests, which can't be encoded with more than 32,767 bytes.
const VALUE_BYTES_MAX: usize = 32_000;

/// The decoded names and values of a path, a query or a form, in their order.
#[derive(Clone, Default)]
pub struct Fields(pub Vec<(String, String)>);

impl Fields {
    /// Decodes a query, or the body of a form.
    pub fn parse(encoded: &[u8]) -> Result<Fields, Problem> {
        let fields: Vec<_> = form_urlencoded::parse(encoded).into_owned().take(ITEMS_MAX + 1).collect();
        if fields.len() > ITEMS_MAX { Err(too_many()) } else { Ok(Fields(fields)) }
    }

    /// Returns the first value of `name`.
    pub fn first(&self, name: &str) -> Option<&str> {
        self.iter().find(|(found, _)| *found == name).map(|(_, value)| value)
    }

    /// Returns all names with their values.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// Returns these fields, and those of `others` whose names are not among them.
    pub fn or(&self, others: &Fields) -> Fields {
        let further = others.0.iter().filter(|(name, _)| self.first(name).is_none());
        Fields(self.0.iter().chain(further).cloned().collect())
    }
}

/// The values that a request gives for the parameters of its route. A list has one entry for each item.
#[derive(Clone, Default)]
pub struct Values(Vec<(&'static str, String)>);

impl Values {
    /// Reads the fields that a browser has sent. Ignores unknown names.
    pub fn of_form(params: &[Param], fields: &Fields) -> Result<Values, Problem> {
        let mut values = Values::default();
        for (name, text) in fields.iter() {
            let Some(param) = params.iter().find(|param| param.name == name) else { continue };
            match param.kind {
                ParamKind::Lines => {
                    text.lines().try_for_each(|line| values.push_field(param, line.trim()))?;
                }
                ParamKind::Multiline => values.push_field(param, &text.replace("\r\n", "\n"))?,
                ParamKind::Integer | ParamKind::Number => values.push_field(param, text.trim())?,
                _ => values.push_field(param, text)?,
            }
        }
        Ok(values)
    }

    /// Reads the path and the query of a request to the API. Refuses unknown names, which may be misspelled filters.
    pub fn of_query(params: &[Param], fields: &Fields) -> Result<Values, Problem> {
        let mut values = Values::default();
        for (name, text) in fields.iter() {
            values.push_field(declared(params, name)?, text)?;
        }
        Ok(values)
    }

    /// Reads a JSON object. Refuses unknown names. `null` counts as absent, and an empty string doesn't.
    pub fn of_json(params: &[Param], body: &[u8]) -> Result<Values, Problem> {
        let object: BTreeMap<String, &RawValue> = serde_json::from_slice(body)
            .map_err(|error| Problem::new(400, format!("The body is not a JSON object: {error}.")))?;
        let mut values = Values::default();
        for (name, json) in object {
            let param = declared(params, &name)?;
            json_texts(param, json.get())?.into_iter().try_for_each(|text| values.push(param, text))?;
        }
        Ok(values)
    }

    fn push_field(&mut self, param: &Param, text: &str) -> Result<(), Problem> {
        match text.is_empty() && !matches!(param.kind, ParamKind::Fixed) {
            true => Ok(()),
            false => self.push(param, text.to_owned()),
        }
    }

    fn push(&mut self, param: &Param, text: String) -> Result<(), Problem> {
        if self.0.len() == ITEMS_MAX {
            return Err(too_many());
        }
        if text.len() > VALUE_BYTES_MAX && !matches!(param.kind, ParamKind::Multiline) {
            return Err(Problem::invalid(param, format!("{} is longer than {VALUE_BYTES_MAX} bytes.", param.label)));
        }
        if !matches!(param.kind, ParamKind::Lines) && self.0.iter().any(|(name, _)| *name == param.name) {
            return Err(Problem::invalid(param, format!("{} is given more than once.", param.label)));
        }
        self.0.push((param.name, text));
        Ok(())
    }

    /// Returns the names and values that the request has given, without defaults.
    pub fn given(&self) -> impl Iterator<Item = (&'static str, &str)> {
        self.0.iter().map(|(name, value)| (*name, value.as_str()))
    }

    /// Returns the value of `param`, or else its default.
    pub fn text(&self, param: &Param) -> Option<&str> {
        self.given().find(|(name, _)| *name == param.name).map(|(_, value)| value).or(param.default)
    }

    /// Returns the items of a list, or else those of its default.
    pub fn lines(&self, param: &Param) -> Vec<&str> {
        let items: Vec<&str> = self.given().filter(|(name, _)| *name == param.name).map(|(_, item)| item).collect();
        if items.is_empty() { param.default.unwrap_or_default().lines().collect() } else { items }
    }

    /// Returns whether the flag `param` is set.
    pub fn flag(&self, param: &Param) -> bool {
        matches!(self.text(param), Some("true" | "on"))
    }

    /// Returns the text in the form's field for `param`. A password is never sent back.
    pub fn shown(&self, param: &Param) -> String {
        match param.kind {
            ParamKind::Password => String::new(),
            ParamKind::Lines => self.lines(param).join("\n"),
            ParamKind::Flag => self.flag(param).to_string(),
            _ => self.text(param).unwrap_or_default().to_owned(),
        }
    }

    /// Returns a hash of all values but passwords, by which a form proves that their preview was shown.
    pub fn fingerprint(&self, params: &[Param]) -> String {
        let mut hasher = DefaultHasher::new();
        params.iter().for_each(|param| self.shown(param).hash(&mut hasher));
        format!("{:016x}", hasher.finish())
    }

    /// Checks that each value has the kind of its parameter, and that no required one is missing.
    pub fn check(&self, params: &[Param]) -> Result<(), Problem> {
        self.check_kinds(params)?;
        params.iter().try_for_each(|param| self.check_presence(param))
    }

    /// Checks that each value has the kind of its parameter.
    pub fn check_kinds(&self, params: &[Param]) -> Result<(), Problem> {
        params.iter().try_for_each(|param| self.text(param).map_or(Ok(()), |text| check_kind(param, text)))
    }

    /// Checks that `param` has a value if it needs one.
    pub fn check_presence(&self, param: &Param) -> Result<(), Problem> {
        match param.is_required && self.text(param).is_none() {
            true => Err(Problem::invalid(param, format!("{} is required.", param.label))),
            false => Ok(()),
        }
    }
}

fn too_many() -> Problem {
    Problem::new(413, format!("A request may have at most {ITEMS_MAX} values."))
}

fn declared<'a>(params: &'a [Param], name: &str) -> Result<&'a Param, Problem> {
    params.iter().find(|param| param.name == name).ok_or_else(|| {
        let names: Vec<&str> = params.iter().map(|param| param.name).collect();
        let known = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
        Problem::new(400, format!("There is no parameter `{name}`.")).advice(format!("This route takes: {known}."))
    })
}

/// Returns the texts of a JSON value for `param`: none for `null`, several for a list. Numbers keep their digits.
fn json_texts(param: &Param, json: &str) -> Result<Vec<String>, Problem> {
    let wrong = |expected| Problem::invalid(param, format!("{} must be {expected}.", param.label));
    match param.kind {
        _ if json == "null" => Ok(Vec::new()),
        ParamKind::Lines => serde_json::from_str(json).map_err(|_| wrong("an array of strings")),
        _ if json.starts_with('"') => Ok(vec![serde_json::from_str(json).map_err(|_| wrong("valid Unicode"))?]),
        // A later check refuses all other JSON for these kinds.
        ParamKind::Integer | ParamKind::Number | ParamKind::Flag => Ok(vec![json.to_owned()]),
        // Ids of nodes and offsets are numbers in the views, also where a parameter takes them as text.
        _ if json.parse::<i128>().is_ok() => Ok(vec![json.to_owned()]),
        _ => Err(wrong("a string")),
    }
}

fn check_kind(param: &Param, text: &str) -> Result<(), Problem> {
    let expected = match param.kind {
        ParamKind::Integer if text.parse::<i128>().is_err() => "a whole number".to_owned(),
        ParamKind::Flag if !matches!(text, "true" | "on" | "false") => "true or false".to_owned(),
        ParamKind::Choice(choices) if choices.iter().all(|(value, _)| *value != text) => {
            let values: Vec<&str> = choices.iter().map(|(value, _)| *value).collect();
            format!("one of: {}", values.join(", "))
        }
        _ => return Ok(()),
    };
    Err(Problem::invalid(param, format!("{} must be {expected}.", param.label)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const GROUP: Param = Param::new("group", "Group", ParamKind::Fixed, "").required();
    const NOTE: Param = Param::new("note", "Note", ParamKind::Multiline, "");
    const ITEMS: Param = Param::new("items", "Items", ParamKind::Lines, "");
    const OFFSET: Param = Param::new("offset", "Offset", ParamKind::Integer, "").default("7");
    const MODE: Param = Param::new("mode", "Mode", ParamKind::Choice(&[("a", "A")]), "");
    const FORCE: Param = Param::new("force", "Force", ParamKind::Flag, "");
    const PASSWORD: Param = Param::new("password", "Password", ParamKind::Password, "");
    const ALL: &[Param] = &[GROUP, NOTE, ITEMS, OFFSET, MODE, FORCE, PASSWORD];

    fn form(encoded: &str) -> Values {
        Values::of_form(ALL, &Fields::parse(encoded.as_bytes()).unwrap()).unwrap()
    }

    #[test]
    fn a_form_leaves_out_empty_fields_but_fixed_ones() {
        let values = form("group=&note=a%0D%0Ab&items=x%0D%0A%0D%0A+y+&offset=&mode=&other=1");
        values.check(ALL).unwrap();
        assert_eq!(
            [GROUP, NOTE, OFFSET, MODE].map(|param| values.text(&param)),
            [Some(""), Some("a\nb"), Some("7"), None]
        );
        assert_eq!(values.lines(&ITEMS), ["x", "y"]);
    }

    #[test]
    fn json_keeps_digits_and_empty_strings() {
        let body = br#"{"group": "g", "note": "", "offset": 9007199254740993, "force": true, "mode": null}"#;
        let values = Values::of_json(ALL, body).unwrap();
        values.check(ALL).unwrap();
        assert_eq!([NOTE, OFFSET].map(|param| values.text(&param)), [Some(""), Some("9007199254740993")]);
        assert!(values.flag(&FORCE));
    }

    #[test]
    fn a_wrong_value_is_refused_with_its_parameter() {
        for (body, parameter) in [
            (r#"{}"#, Some("group")),
            (r#"{"group": {}}"#, Some("group")),
            (r#"{"group": "g", "offset": 1.5}"#, Some("offset")),
            (r#"{"group": "g", "items": "x"}"#, Some("items")),
            (r#"{"group": "g", "mode": "b"}"#, Some("mode")),
            (r#"{"group": "g", "force": 1}"#, Some("force")),
            (r#"{"group": "g", "forse": true}"#, None),
            (r#"[]"#, None),
        ] {
            let problem = Values::of_json(ALL, body.as_bytes()).and_then(|values| values.check(ALL)).unwrap_err();
            assert_eq!((problem.status, problem.parameter), (400, parameter), "{body}");
        }
    }

    #[test]
    fn only_multiline_text_may_be_longer_than_a_string_of_kafka() {
        let long = |name: &str| Fields(vec![(name.to_owned(), "x".repeat(1 << 15))]);
        let is_taken = |name| Values::of_query(ALL, &long(name)).is_ok();
        assert_eq!(["group", "items", "note"].map(is_taken), [false, false, true]);
    }

    #[test]
    fn the_fingerprint_follows_the_effective_values_but_no_password() {
        let of = |encoded| form(encoded).fingerprint(ALL);
        assert_eq!(of("group=g"), of("group=g&offset=7&force=false&password=secret"));
        assert_ne!(of("group=g"), of("group=g&force=true"));
        assert_ne!(of("group=g&note=x"), of("group=gx"));
    }
}
