//! The spellings of a config's value. Brokers report `0.50` as `0.5`, and `compact, delete` as `compact,delete`.

use std::collections::{BTreeMap, BTreeSet};

use admin::topics::rules::{MESSAGE_SUFFIX, PREFIX};

/// The configs in which backups, restores and links store their progress.
pub const MARKS: [&str; 3] = [client::links::MIRROR, client::UNFINISHED_RESTORE, client::LAST_COMPLETE_BACKUP];

/// Returns whether the config `key` is a mark, or a throttle, which belongs to a running reassignment.
pub fn is_set_by_ottla(key: &str) -> bool {
    MARKS.contains(&key) || key.ends_with(".throttled.replicas")
}

/// Returns the configs of all brokers that hold the condition and the message of the rule `name`.
pub fn rule_keys(name: &str) -> [String; 2] {
    [format!("{PREFIX}{name}"), format!("{PREFIX}{name}{MESSAGE_SUFFIX}")]
}

/// Returns the names of the rules in these configs of all brokers.
pub fn rule_names(configs: &BTreeMap<String, String>) -> impl Iterator<Item = &str> {
    configs.keys().filter_map(|key| key.strip_prefix(PREFIX)).filter(|name| !name.ends_with(MESSAGE_SUFFIX))
}

/// Parses a whole number, also in the form `6.048e+08`, in which Helm writes large ones.
pub fn whole_number(text: &str) -> Option<i64> {
    let text = text.trim();
    text.parse().ok().or_else(|| {
        // Without an exponent, `1.000` may stand for a thousand.
        let number = text.parse::<f64>().ok().filter(|_| text.contains(['e', 'E']) || text.ends_with(".0"))?;
        // The largest long, Kafka's "no limit", is rounded up as a float. The cast saturates, which undoes that.
        (number.fract() == 0.0 && number.abs() <= i64::MAX as f64).then_some(number as i64)
    })
}

/// Returns the `value` of the config `key` in a spelling that brokers accept.
pub fn for_broker(key: &str, value: &str) -> String {
    let value = &*admin::key_value::in_base_unit(key, value);
    whole_number(value).filter(|_| !has_names(key)).map_or_else(|| value.trim().to_owned(), |number| number.to_string())
}

/// Returns whether two values of the config `key` mean the same.
pub fn are_equal(key: &str, one: &str, other: &str) -> bool {
    let (one, other) = (one.trim(), other.trim());
    if has_names(key) {
        return items(one).eq(items(other));
    }
    if key.ends_with(".ratio") {
        return one.parse::<f64>().is_ok_and(|one| other.parse() == Ok(one));
    }
    match (whole_number(one), whole_number(other)) {
        (Some(one), Some(other)) => one == other,
        _ if ["true", "false"].iter().any(|flag| one.eq_ignore_ascii_case(flag)) => one.eq_ignore_ascii_case(other),
        _ => items(one).collect::<BTreeSet<_>>() == items(other).collect(),
    }
}

/// Returns whether the values of `key` are names, even if they look like numbers.
fn has_names(key: &str) -> bool {
    key.ends_with(".name") || key.ends_with(".tags")
}

fn items(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim)
}
