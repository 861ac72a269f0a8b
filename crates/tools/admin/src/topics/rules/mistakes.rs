//! Finds the parts of a new rule that can never match, and says what was probably meant.
//!
//! Brokers store such a rule, and it then lets all topics pass or none. So the places where people type a rule call
//! this check. Whatever restores a rule doesn't.

use config::valid::ConfigType;
use expression::{FieldTest, FieldUse, Value};
use metadata::topic_rules::{TopicRule, config_value};

use crate::access::names::user_name;
use crate::invalid_input::InvalidInput;
use crate::key_value::in_base_unit;

/// The Jaro similarity from which an unknown key counts as a misspelling.
const SIMILARITY_MIN: f64 = 0.8;

/// The types of the values that a rule sees.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ValueType {
    Number,
    Boolean,
    Text,
}

/// Checks the rule `name` with this `condition`.
///
/// # Errors
/// The rule is invalid, names no config, or compares a value with a constant that it can never be.
pub fn check_new(name: &str, condition: &str) -> Result<(), InvalidInput> {
    let rule = TopicRule::parse(name, condition, "").map_err(InvalidInput::new)?;
    match rule.condition().field_uses().iter().find_map(mistake_in) {
        Some(mistake) => Err(InvalidInput::new(format!("rule `{name}`: {mistake}"))),
        None => Ok(()),
    }
}

fn mistake_in(FieldUse { path, test }: &FieldUse) -> Option<String> {
    match &Vec::from_iter(path.iter().map(String::as_str))[..] {
        ["user"] => type_mistake("user", ValueType::Text, test).or_else(|| user_mistake(test)),
        ["topic", "name"] => type_mistake("topic.name", ValueType::Text, test),
        ["topic", field @ ("partitions" | "replication_factor")] => type_mistake(field, ValueType::Number, test),
        ["topic", "configs"] if let FieldTest::Membership(key) = test => config_mistake(key, &FieldTest::Other),
        ["topic", "configs", key] => config_mistake(key, test),
        ["topic", "configs", parts @ ..] if parts.len() > 1 => {
            Some(format!("a key with dots needs brackets: write topic.configs[\"{}\"]", parts.join(".")))
        }
        _ => None,
    }
}

fn user_mistake(test: &FieldTest) -> Option<String> {
    let (FieldTest::Comparison(Value::String(text)) | FieldTest::Search(Some(Value::String(text)))) = test else {
        return None;
    };
    let name = user_name(text);
    (name != **text).then(|| format!("`user` has no `User:` before the name; you probably mean \"{name}\""))
}

fn config_mistake(key: &str, test: &FieldTest) -> Option<String> {
    let Some(known) = config::topic::KEYS.iter().find(|known| known.info.name == key) else {
        let advice = similar_key(key).map(|meant| format!("; you probably mean `{meant}`"));
        return Some(format!("topics have no config `{key}`{}", advice.unwrap_or_default()));
    };

    let value_type = match known.info.kind {
        ConfigType::Boolean => ValueType::Boolean,
        ConfigType::Int | ConfigType::Short | ConfigType::Long | ConfigType::Double => ValueType::Number,
        _ => ValueType::Text,
    };
    if let Some(mistake) = type_mistake(key, value_type, test) {
        return Some(mistake);
    }

    let FieldTest::Comparison(Value::String(text)) = test else { return None };
    if let Err(error) = config::topic::check(&[(key, text.as_str())].into()) {
        return Some(format!("`{key}` is never \"{text}\": {error}"));
    }
    match config_value(key, text) {
        Value::String(seen) if seen != *text => Some(format!("rules see this value of `{key}` as \"{seen}\"")),
        _ => None,
    }
}

/// Returns the config of topics that somebody means by `key`, such as the brokers' name for its default.
fn similar_key(key: &str) -> Option<&'static str> {
    let keys = config::topic::KEYS.iter().map(|known| &known.info);
    if let Some(info) = keys.clone().find(|info| info.synonym == key) {
        return Some(info.name);
    }

    let scored = keys.map(|info| (strsim::jaro(key, info.name), info.name));
    let (similarity, name) = scored.max_by(|left, right| left.0.total_cmp(&right.0))?;
    (similarity >= SIMILARITY_MIN).then_some(name)
}

/// Returns the mistake if `test` doesn't fit a `field` of the type `actual`.
fn type_mistake(field: &str, actual: ValueType, test: &FieldTest) -> Option<String> {
    let tested = match test {
        FieldTest::Comparison(Value::String(_)) | FieldTest::Search(_) => ValueType::Text,
        FieldTest::Comparison(Value::Bool(_)) => ValueType::Boolean,
        FieldTest::Result if actual == ValueType::Boolean => return None,
        FieldTest::Result => return Some(format!("`{field}` is {}, and a rule must be true or false", actual.noun())),
        FieldTest::Comparison(_) => ValueType::Number,
        FieldTest::List | FieldTest::Membership(_) => {
            let noun = actual.noun();
            return Some(format!("`{field}` is {noun}, and no list; compare it with one value, or use `contains`"));
        }
        FieldTest::Other => return None,
    };
    if tested == actual {
        return None;
    }

    let mut mistake = format!("`{field}` is {}, and is compared with {}", actual.noun(), tested.noun());
    if let FieldTest::Comparison(Value::String(text)) = test {
        let meant = in_base_unit(field, text).trim().to_ascii_lowercase();
        if !matches!(config_value(field, &meant), Value::String(_)) {
            mistake += &format!("; you probably mean {meant}, without quotes");
        }
    }
    Some(mistake)
}

impl ValueType {
    fn noun(self) -> &'static str {
        match self {
            ValueType::Number => "a number",
            ValueType::Boolean => "true or false",
            ValueType::Text => "a text",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_that_can_never_match_is_refused_with_what_was_meant() {
        for (condition, advice) in [
            (r#"topic.configs["retention.ms"] != "-1""#, "mean -1, without quotes"),
            (r#""7d" >= topic.configs["retention.ms"]"#, "mean 604800000,"),
            (r#"topic.configs["unclean.leader.election.enable"] == "False""#, "mean false,"),
            (r#"topic.configs["retention.ms"].startsWith("-")"#, "is a number"),
            (r#"topic.configs["log.retention.ms"] > 0"#, "mean `retention.ms`"),
            (r#"!("retension.bytes" in topic.configs)"#, "mean `retention.bytes`"),
            ("topic.configs.retention.ms > 0", r#"topic.configs["retention.ms"]"#),
            (r#"topic.configs["cleanup.policy"] in ["delete", "delete,compact"]"#, r#"as "compact,delete""#),
            (r#"topic.configs["cleanup.policy"] != "compacted""#, "is never"),
            (r#"topic.configs["compression.type"] == 1"#, "is a text"),
            (r#"topic.configs["cleanup.policy"] != ["compact"]"#, "is a text, and no list"),
            (r#""compact" in topic.configs["cleanup.policy"]"#, "use `contains`"),
            ("has(topic.configs.retention)", "no config `retention`"),
            ("topic.partitions", "must be true or false"),
            (r#"user.startsWith("User:a")"#, r#"mean "a""#),
            (r#"topic.partitions <= "12""#, "mean 12,"),
            (r#"topic.partitions <= 12 || user == "User:admin""#, r#"mean "admin""#),
        ] {
            let error = check_new("r", condition).expect_err(condition).to_string();
            assert!(error.contains(advice), "{error}");
        }
    }

    #[test]
    fn rules_that_can_match_pass() {
        for condition in [
            r#"topic.configs["retention.ms"] in [-1, 1000] && topic.name.startsWith(user + ".")"#,
            r#"topic.configs["cleanup.policy"].contains("compact") || !topic.configs["preallocate"]"#,
            r#"topic.configs["min.cleanable.dirty.ratio"] < 1 && string(topic.partitions) != "13""#,
            r#"topic.configs["confluent.value.schema.validation"] == true || user == "admin""#,
        ] {
            assert_eq!(check_new("r", condition), Ok(()), "{condition}");
        }
    }
}
