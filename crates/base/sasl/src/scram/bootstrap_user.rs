//! [`ScramBootstrapUser`]: a user for the first start of a cluster, in the format of
//! `kafka-storage.sh format --add-scram`.

use std::str::FromStr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use config_types::Password;

use super::credential::{ITERATIONS, ITERATIONS_DEFAULT, SALT_RANDOM_LEN, ScramCredential, ScramKeys};
use crate::mechanism::{Mechanism, ScramHash};
use crate::saslprep::{SaslprepError, check_text};

/// A user to add, such as `SCRAM-SHA-512=[name=admin,password=secret]`.
#[derive(Debug, Clone)]
pub struct ScramBootstrapUser {
    /// The hash function of the mechanism.
    pub hash: ScramHash,
    pub name: String,
    /// The origin of the password.
    pub source: PasswordSource,
    iterations: u32,
    salt: Option<Vec<u8>>,
}

/// The origin of a new user's password.
#[derive(Debug, Clone)]
pub enum PasswordSource {
    /// `password=`: the text has the password itself.
    Text(Password),
    /// `passwordfile=`: the first line of a file has the password.
    File(String),
    /// `passwordenv=`: an environment variable has the password.
    Variable(String),
    /// `saltedpassword=`: somebody else has hashed the password.
    Salted(Password),
}

/// The reason why a user cannot be added.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BootstrapUserError {
    /// The text doesn't have the format of `--add-scram`.
    #[error("expected SCRAM-SHA-512=[name=NAME,passwordfile=FILE], or SCRAM-SHA-256")]
    Format,
    /// The text has a field with an unknown name, which may be a part of a password.
    #[error(
        "a field is none of name, password, passwordfile, passwordenv, iterations, salt and saltedpassword; a password with a comma \
         needs passwordfile or passwordenv"
    )]
    Field,
    /// The text has no name, or no password.
    #[error("{0} is missing")]
    Missing(&'static str),
    /// The number of iterations is too small or too large.
    #[error("iterations must be from {} to {}", ITERATIONS.start(), ITERATIONS.end())]
    Iterations,
    /// A value isn't encoded in base64.
    #[error("{0} is not valid base64")]
    Base64(&'static str),
    /// The name cannot be used.
    #[error("the name cannot be used: {0}")]
    Name(SaslprepError),
    /// The password cannot be used.
    #[error("the password cannot be used: {0}")]
    Password(SaslprepError),
}

impl FromStr for ScramBootstrapUser {
    type Err = BootstrapUserError;

    fn from_str(text: &str) -> Result<ScramBootstrapUser, BootstrapUserError> {
        let (mechanism, fields) = text.trim().split_once('=').ok_or(BootstrapUserError::Format)?;
        let Some(Mechanism::Scram(hash)) = Mechanism::parse(mechanism) else { return Err(BootstrapUserError::Format) };
        let fields = fields.strip_prefix('[').and_then(|fields| fields.strip_suffix(']'));
        let (mut name, mut source, mut salt, mut iterations) = (None, None, None, ITERATIONS_DEFAULT);
        for field in fields.ok_or(BootstrapUserError::Format)?.split(',') {
            // The value may be a password, which no error shows.
            let (key, value) = field.split_once('=').ok_or(BootstrapUserError::Format)?;
            let value = value.strip_prefix('"').and_then(|value| value.strip_suffix('"')).unwrap_or(value);
            match key {
                "name" => name = Some(value.to_owned()),
                "password" => source = Some(PasswordSource::Text(Password::new(value))),
                "passwordfile" => source = Some(PasswordSource::File(value.to_owned())),
                "passwordenv" => source = Some(PasswordSource::Variable(value.to_owned())),
                "saltedpassword" => source = Some(PasswordSource::Salted(Password::new(value))),
                "salt" => salt = Some(STANDARD.decode(value).map_err(|_| BootstrapUserError::Base64("salt"))?),
                "iterations" => iterations = value.parse().map_err(|_| BootstrapUserError::Iterations)?,
                _ => return Err(BootstrapUserError::Field),
            }
        }
        let name = name.ok_or(BootstrapUserError::Missing("name"))?;
        check_text(&name).map_err(BootstrapUserError::Name)?;
        if !ITERATIONS.contains(&iterations) {
            return Err(BootstrapUserError::Iterations);
        }
        let source = source.ok_or(BootstrapUserError::Missing("password"))?;
        if matches!(source, PasswordSource::Salted(_)) && salt.is_none() {
            return Err(BootstrapUserError::Missing("salt"));
        }
        Ok(ScramBootstrapUser { hash, name, source, iterations, salt })
    }
}

impl ScramBootstrapUser {
    /// Returns the credential of the user. `password` is the text that [`ScramBootstrapUser::source`] names, and
    /// `random` has random bytes for a salt.
    pub fn credential(
        &self,
        password: &Password,
        random: [u8; SALT_RANDOM_LEN],
    ) -> Result<ScramCredential, BootstrapUserError> {
        let iterations = self.iterations;
        if let (PasswordSource::Salted(salted), Some(salt)) = (&self.source, &self.salt) {
            let salted = STANDARD.decode(salted.reveal()).map_err(|_| BootstrapUserError::Base64("saltedpassword"))?;
            let keys = ScramKeys::of_salted(self.hash, &salted);
            return Ok(ScramCredential { salt: salt.as_slice().into(), iterations, keys });
        }
        check_text(password.reveal()).map_err(BootstrapUserError::Password)?;
        Ok(match &self.salt {
            Some(salt) => ScramCredential {
                salt: salt.as_slice().into(),
                iterations,
                keys: ScramKeys::of_password(self.hash, password, salt, iterations),
            },
            None => ScramCredential::new(self.hash, password, iterations, random),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error(text: &str) -> BootstrapUserError {
        text.parse::<ScramBootstrapUser>().expect_err(text)
    }

    #[test]
    fn users_are_added_as_by_kafkas_tool() {
        let added: ScramBootstrapUser = "SCRAM-SHA-256=[name=alice,password=\"a=b\",iterations=8192]".parse().unwrap();
        assert_eq!((added.hash, &*added.name), (ScramHash::Sha256, "alice"));
        assert!(matches!(&added.source, PasswordSource::Text(password) if password.reveal() == "a=b"));
        let credential = added.credential(&Password::new("a=b"), [7; SALT_RANDOM_LEN]).unwrap();
        assert_eq!(credential.iterations, 8192);
        assert!(!format!("{added:?}{credential:?}").contains("a=b"));
        let salted = STANDARD.encode(super::super::credential::salted_password(
            ScramHash::Sha512,
            &Password::new("pencil"),
            b"salt",
            4096,
        ));
        let text = format!("SCRAM-SHA-512=[name=bob,salt={},saltedpassword={salted}]", STANDARD.encode("salt"));
        let hashed = text.parse::<ScramBootstrapUser>().unwrap().credential(&Password::new(""), [0; SALT_RANDOM_LEN]);
        assert_eq!(
            hashed.unwrap().keys,
            ScramKeys::of_password(ScramHash::Sha512, &Password::new("pencil"), b"salt", 4096)
        );
    }

    #[test]
    fn mistakes_are_named_without_the_password() {
        assert_eq!(error("alice:secret"), BootstrapUserError::Format);
        assert_eq!(error("PLAIN=[name=a,password=b]"), BootstrapUserError::Format);
        assert_eq!(error("SCRAM-SHA-512=[name=a,password=b,c]"), BootstrapUserError::Format);
        assert_eq!(error("SCRAM-SHA-512=[name=a,user=b]"), BootstrapUserError::Field);
        let comma = error("SCRAM-SHA-512=[name=alice,password=my,secret=word]");
        assert!(!comma.to_string().contains("secret") && !format!("{comma:?}").contains("secret"), "{comma}");
        assert_eq!(error("SCRAM-SHA-512=[password=b]"), BootstrapUserError::Missing("name"));
        assert_eq!(error("SCRAM-SHA-512=[name=a]"), BootstrapUserError::Missing("password"));
        assert_eq!(error("SCRAM-SHA-512=[name=a,saltedpassword=AA==]"), BootstrapUserError::Missing("salt"));
        assert_eq!(error("SCRAM-SHA-512=[name=a,password=b,iterations=4095]"), BootstrapUserError::Iterations);
        assert_eq!(error("SCRAM-SHA-512=[name=,password=b]"), BootstrapUserError::Name(SaslprepError::Empty));
        let empty = "SCRAM-SHA-512=[name=a,password=]".parse::<ScramBootstrapUser>().unwrap();
        let refused = empty.credential(&Password::new(""), [0; SALT_RANDOM_LEN]);
        assert_eq!(refused, Err(BootstrapUserError::Password(SaslprepError::Empty)));
    }
}
