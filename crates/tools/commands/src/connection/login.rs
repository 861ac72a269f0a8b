//! The options with which commands log in at brokers, and nodes at each other.

use std::path::PathBuf;

use admin::invalid_input::InvalidInput;
use client::{Mechanism, Password, Sasl, ScramHash};

use crate::command_error::CommandError;
use crate::connection::client_properties::ClientProperties;
use crate::connection::password;
use crate::connection::profile::ProfileLogin;
use crate::connection::sourced_value::{SourcedValue, SourcedValueParser};

/// The variable with the password of `--as`.
const PASSWORD: &str = "OTTLA_PASSWORD";

/// The options for a login at the brokers.
#[derive(Debug, Default, clap::Args)]
#[command(next_help_heading = "Global options")]
pub struct LoginArgs {
    /// Log in as this user; its password is in --password-file or in the variable OTTLA_PASSWORD
    #[arg(long = "as", id = "as", global = true, value_name = "USER", env = "OTTLA_USER")]
    #[arg(value_parser = SourcedValueParser)]
    user: Option<SourcedValue>,
    /// File whose first line is the password of --as; `-` is standard input
    #[arg(long, global = true, value_name = "FILE")]
    password_file: Option<PathBuf>,
    /// SASL mechanism for --as: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512 [default: SCRAM-SHA-512]
    #[arg(long, global = true, value_name = "NAME", value_parser = mechanism)]
    mechanism: Option<Mechanism>,
    /// Log in with the token in this file (OAUTHBEARER)
    #[arg(long, global = true, value_name = "FILE")]
    token_file: Option<PathBuf>,
    /// The password that a profile has for `user`.
    #[arg(skip)]
    stored_password: Option<Password>,
    /// `true` if OTTLA_USER names another user than `user`. OTTLA_PASSWORD is then the password of that other user.
    #[arg(skip)]
    has_variables_of_other_user: bool,
}

impl LoginArgs {
    /// Returns the login of a command; `None` if it doesn't log in. Without options, the file of `--command-config`
    /// decides: `has_sasl` says that its `security.protocol` has SASL.
    pub fn sasl(&self, properties: &ClientProperties, has_sasl: bool) -> Result<Option<Sasl>, CommandError> {
        const DEFAULT: Mechanism = Mechanism::Scram(ScramHash::Sha512);
        if let Some(file) = &self.token_file {
            return match self.user.is_some() && self.password_file.is_some() {
                true => Err(CommandError::usage("--token-file and --password-file are two logins: choose one")),
                false => Ok(Some(Sasl::token_file(file.clone()))),
            };
        }
        if let Some((user, password)) = self.with_password()? {
            let from_file = || Mechanism::parse(properties.get("sasl.mechanism")?);
            let mechanism = self.mechanism.or_else(from_file).unwrap_or(DEFAULT);
            return Ok(Some(Sasl::with_password(mechanism, user, password)));
        }
        if !has_sasl {
            return if self.mechanism.is_some() {
                Err(CommandError::usage("--mechanism needs --as"))
            } else {
                Ok(None)
            };
        }
        let value = |key: &str| match (key, self.mechanism) {
            ("sasl.mechanism", Some(mechanism)) => Some(mechanism.name().to_owned()),
            _ => properties.get(key).map(str::to_owned),
        };
        properties.require_filled(|key| key.starts_with("sasl."))?;
        let read = Sasl::read_with_files(value, |path| properties.locate(path), DEFAULT);
        read.map(Some).map_err(|error| CommandError::usage(format!("{}: {error}", properties.file())))
    }

    /// Returns the user and the password with which a node logs in at others; `None` without them.
    pub fn of_node(&self) -> Result<Option<(String, Password)>, CommandError> {
        if self.mechanism.is_some() || self.token_file.is_some() {
            return Err(CommandError::usage(
                "a node logs in by a password: set its mechanism with --set sasl.mechanism.inter.broker.protocol=NAME",
            ));
        }
        self.with_password()
    }

    /// Returns the value of `--as`, and the names and values of the other options, without standard input as a file.
    pub fn options(&self) -> (Option<&SourcedValue>, [(&'static str, Option<String>); 3]) {
        let others = [
            ("--password-file", self.password_file.as_deref().filter(|_| !self.reads_stdin()).map(host::absolute)),
            ("--mechanism", self.mechanism.map(|mechanism| mechanism.name().to_owned())),
            ("--token-file", self.token_file.as_deref().map(host::absolute)),
        ];
        (self.user.as_ref(), others)
    }

    /// Returns whether the password comes from standard input.
    pub fn reads_stdin(&self) -> bool {
        self.password_file.as_ref().is_some_and(|file| file.as_os_str() == "-")
    }

    /// Returns these options, completed by the login `stored` of the profile `name`. A stored password, and that of the
    /// variable, each count only for their own user.
    pub fn with_profile(&self, name: &SourcedValue, stored: &ProfileLogin) -> LoginArgs {
        let own_user = self.user.clone().filter(|user| user.overrides(name));
        let has_own_login = own_user.is_some() || self.token_file.is_some();
        let stored_user = stored.user.as_deref().filter(|_| !has_own_login).map(SourcedValue::explicit);
        let user = own_user.or(stored_user);
        let is_stored_user = user.as_ref().map(|user| &user.text) == stored.user.as_ref();
        let is_other_user = |named: &SourcedValue| user.as_ref().is_some_and(|user| user.text != named.text);
        LoginArgs {
            has_variables_of_other_user: self.user.as_ref().is_some_and(is_other_user),
            password_file: self.password_file.clone(),
            mechanism: self.mechanism.or(stored.mechanism),
            token_file: self.token_file.clone().or_else(|| stored.token_file.clone().filter(|_| !has_own_login)),
            stored_password: stored.password.clone().filter(|_| is_stored_user && user.is_some()),
            user,
        }
    }

    /// Returns the login by SASL for a profile, with the password itself if the options have one.
    pub fn to_profile(&self) -> Result<ProfileLogin, CommandError> {
        Ok(ProfileLogin {
            user: self.user.as_ref().map(|user| user.text.clone()),
            password: self.password()?,
            mechanism: self.mechanism,
            token_file: self.token_file.as_deref().map(|file| host::absolute(file).into()),
            ..ProfileLogin::default()
        })
    }

    /// Returns the password of the user; `None` if there is no user, or no source has a password.
    fn password(&self) -> Result<Option<Password>, CommandError> {
        match (&self.user, &self.password_file) {
            (None, Some(_)) => Err(CommandError::usage("--password-file needs --as")),
            (None, None) => Ok(None),
            (Some(_), Some(file)) => password::read(file).map(Some),
            (Some(_), None) if self.stored_password.is_some() => Ok(self.stored_password.clone()),
            (Some(_), None) if self.has_variables_of_other_user => Ok(None),
            (Some(_), None) => password::from_variable(PASSWORD),
        }
    }

    fn with_password(&self) -> Result<Option<(String, Password)>, CommandError> {
        let password = self.password()?;
        let Some(user) = self.user.as_ref().map(|user| user.text.clone()) else { return Ok(None) };
        let missing = || {
            let variable = match self.has_variables_of_other_user {
                true => format!("unset OTTLA_USER, which names another user, and set {PASSWORD}"),
                false => format!("set {PASSWORD}"),
            };
            CommandError::usage(format!("`{user}` needs a password: name its file with --password-file, or {variable}"))
        };
        let password = password.ok_or_else(missing)?;
        Ok(Some((user, password)))
    }
}

fn mechanism(text: &str) -> Result<Mechanism, InvalidInput> {
    let found = Mechanism::parse(&text.to_ascii_uppercase()).filter(|found| *found != Mechanism::OauthBearer);
    found.ok_or_else(|| {
        InvalidInput::new("possible are PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512; --token-file is for OAUTHBEARER")
    })
}
