//! An operator's rules for topics: conditions in CEL over a user and a topic (ADR 54).
//!
//! A rule is the config `ottla.topic.rule.NAME` of all brokers, and its message is `ottla.topic.rule.NAME.message`.

use std::collections::{BTreeMap, BTreeSet, HashMap};

pub use config_types::keys::TOPIC_RULE as PREFIX;
use config_types::keys::VALIDATION_DEFAULTS;
use expression::{CheckedExpression, Dialect, Value};

use crate::Refusal;

/// The end of the key of a rule's message.
pub const MESSAGE_SUFFIX: &str = ".message";
/// The largest number of rules. The controller parses each for each request that it holds against them.
pub const RULES_MAX: usize = 100;

const DIALECT: Dialect = Dialect {
    variables: &["topic", "user"],
    main_variable: "topic",
    example: r#"topic.partitions <= 12 || user == "admin""#,
};

/// A topic as a rule sees it.
#[derive(Clone, Debug, Default)]
pub struct TopicFacts {
    /// The name of the topic.
    pub name: String,
    /// The number of partitions.
    pub partitions: usize,
    /// The lowest number of replicas that a partition has when the running reassignments have ended.
    pub replication_factor: usize,
    /// The effective values of all configs.
    pub configs: BTreeMap<String, String>,
}

/// A rule that can be evaluated.
pub struct TopicRule {
    /// The name of the rule.
    pub name: String,
    /// The operator's explanation, or else the condition.
    pub message: String,
    condition: CheckedExpression,
}

impl TopicRule {
    /// Returns the rules among the `configs` of all brokers.
    ///
    /// # Errors
    /// A rule is invalid, which only a controller that knows no rules can have stored.
    pub fn all(configs: &BTreeMap<&str, &str>) -> Result<Vec<TopicRule>, Refusal> {
        let rule = |(key, condition): (&&str, &&str)| {
            let name = key.strip_prefix(PREFIX).filter(|name| !name.ends_with(MESSAGE_SUFFIX))?;
            let message = configs.get(&*format!("{key}{MESSAGE_SUFFIX}")).unwrap_or(condition);
            Some(TopicRule::parse(name, condition, message))
        };
        configs.iter().filter_map(rule).collect()
    }

    /// Parses one rule.
    ///
    /// # Errors
    /// The name or the condition is invalid.
    pub fn parse(name: &str, condition: &str, message: &str) -> Result<TopicRule, Refusal> {
        let invalid = |reason: &dyn ToString| Refusal::InvalidConfig(format!("rule `{name}`: {}", reason.to_string()));
        if name.is_empty() || !name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte)) {
            return Err(invalid(&"its name may have only letters, digits, `-` and `_`"));
        }
        let condition = CheckedExpression::parse(condition, &DIALECT).map_err(|error| invalid(&error))?;
        if let Some(field) = condition.fields_of("topic").find(|field| !FIELDS.contains(field)) {
            return Err(invalid(&format!("a topic has no `{field}`, but {}", FIELDS.join(", "))));
        }
        match condition.may_be_true() {
            true => Ok(TopicRule { name: name.to_owned(), message: message.to_owned(), condition }),
            false => Err(invalid(&format!("a condition is expected, such as {}", DIALECT.example))),
        }
    }

    /// Returns the condition.
    pub fn condition(&self) -> &CheckedExpression {
        &self.condition
    }

    /// Returns the rule's name and message if `topic` breaks it for `user`, the name without `User:`. A condition that
    /// fails, as for a missing config, counts as broken, and the text says why.
    pub fn violation(&self, user: &str, topic: &TopicFacts) -> Option<String> {
        let value_of = |name: &str, _: &_| Some(if name == "user" { user.into() } else { topic.value() });
        let remark = match self.condition.evaluate(value_of)? {
            Ok(Value::Bool(true)) => return None,
            Ok(Value::Bool(false)) => String::new(),
            Ok(_) => " (the rule's value is not true or false)".to_owned(),
            Err(error) => format!(" (the rule has failed: {error})"),
        };
        Some(format!("rule `{}`: {}{remark}", self.name, self.message))
    }
}

/// The fields of the variable `topic`.
const FIELDS: [&str; 4] = ["name", "partitions", "replication_factor", "configs"];

impl TopicFacts {
    fn value(&self) -> Value {
        let configs = VALIDATION_DEFAULTS.into_iter().chain(self.configs.iter().map(|(key, value)| (&**key, &**value)));
        let configs: HashMap<&str, Value> = configs.map(|(key, value)| (key, config_value(key, value))).collect();
        let count = |count: usize| Value::Int(count as i64);
        let values =
            [self.name.as_str().into(), count(self.partitions), count(self.replication_factor), configs.into()];
        FIELDS.into_iter().zip(values).collect::<HashMap<_, _>>().into()
    }
}

/// Returns the value of the config `key` as a rule sees it: a number, a Boolean or a text, in one form for all
/// spellings. A list has its entries sorted, each once, and no spaces.
pub fn config_value(key: &str, text: &str) -> Value {
    let text = text.trim();
    if let Ok(number) = text.parse::<i64>() {
        // Each negative size stands for no limit.
        return Value::Int(if key == "retention.bytes" { number.max(-1) } else { number });
    }
    if let Ok(number) = text.parse::<f64>()
        && number.is_finite()
    {
        return Value::Float(number);
    }
    if let Ok(flag) = text.to_ascii_lowercase().parse() {
        return Value::Bool(flag);
    }

    let entries: BTreeSet<&str> = text.split(',').map(str::trim).filter(|entry| !entry.is_empty()).collect();
    Vec::from_iter(entries).join(",").into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_holds_is_broken_or_is_refused() {
        let configs =
            [("retention.ms", " -1"), ("preallocate", "FALSE"), ("cleanup.policy", "compact, compact"), ("r", "0.5")];
        let configs = configs.into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
        let topic = TopicFacts { name: "shop.orders".to_owned(), partitions: 50, replication_factor: 1, configs };
        for (condition, expected) in [
            (r#"topic.name.startsWith(user + ".") && topic.configs["r"] < 1"#, "holds"),
            (r#"!topic.configs["preallocate"] && topic.configs["cleanup.policy"] == "compact""#, "holds"),
            (r#"topic.partitions <= 12 || user == "admin""#, "rule `r`: no"),
            (r#"topic.configs["retention.ms"] > 0"#, "rule `r`: no"),
            (r#"topic.configs["retention"] > 0"#, "the rule has failed"),
            (r#"!topic.configs["confluent.value.schema.validation"]"#, "holds"),
            ("topic.replicas >= 3", "a topic has no `replicas`"),
            ("partitions < 3", "write topic.partitions"),
            ("topic.partitions + 1", "a condition is expected"),
        ] {
            let outcome = TopicRule::parse("r", condition, "no").map(|rule| rule.violation("shop", &topic));
            let said = outcome.map_or_else(|refusal| refusal.to_string(), |broken| broken.unwrap_or("holds".into()));
            assert!(said.contains(expected), "{condition}: {said}");
        }
    }
}
