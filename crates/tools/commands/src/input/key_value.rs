//! Parsers for arguments `KEY=VALUE`, whose value may be a password.

use std::ffi::OsStr;

use admin::invalid_input::InvalidInput;
pub use admin::key_value::key_value;
use clap::builder::TypedValueParser;
use clap::error::ErrorKind;
use clap::{Arg, Command};

/// Parses a configuration key with its value. An error doesn't repeat the argument, as those of clap do.
#[derive(Clone)]
pub struct SettingParser;

impl TypedValueParser for SettingParser {
    type Value = (String, String);

    fn parse_ref(&self, command: &Command, _: Option<&Arg>, argument: &OsStr) -> Result<Self::Value, clap::Error> {
        let refused =
            |reason| clap::Error::raw(ErrorKind::ValueValidation, format!("--set: {reason}\n")).with_cmd(command);
        let text = argument.to_str().ok_or_else(|| refused(InvalidInput::new("the setting is not UTF-8")))?;
        admin::key_value::config_value(text).map_err(refused)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_does_not_repeat_the_password() {
        let command = Command::new("serve").arg(Arg::new("set").long("set").value_parser(SettingParser));
        let parse = |setting: &str| command.clone().try_get_matches_from(["serve", "--set", setting]);
        assert!(parse("ssl.key.password=hunter2").is_ok());
        for malformed in ["ssl.key.password:hunter2", "=hunter2"] {
            let error = parse(malformed).unwrap_err().to_string();
            assert!(error.contains("--set: KEY=VALUE is expected") && !error.contains("hunter2"), "{error}");
        }
    }
}
