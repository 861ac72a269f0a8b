//! The parser for settings and headers of the form `KEY=VALUE`.

pub use config::units::in_base_unit;

use crate::invalid_input::InvalidInput;

/// Parses `key=value`. The value may be empty and may contain `=`.
pub fn key_value(text: &str) -> Result<(String, String), InvalidInput> {
    match text.split_once('=') {
        Some((key, value)) if !key.is_empty() => Ok((key.to_owned(), value.to_owned())),
        _ => Err(InvalidInput::new("KEY=VALUE is expected")),
    }
}

/// Parses a config with its value, which may have a unit such as `7d` or `100MB`.
pub fn config_value(text: &str) -> Result<(String, String), InvalidInput> {
    let (key, value) = key_value(text)?;
    let value = in_base_unit(key.trim(), &value).into_owned();
    Ok((key, value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_values_are_split_at_the_first_equals_sign() {
        assert_eq!(key_value("a=b=c"), Ok(("a".into(), "b=c".into())));
        assert_eq!(key_value("a="), Ok(("a".into(), String::new())));
        assert!(key_value("=b").is_err() && key_value("ab").is_err());
    }
}
