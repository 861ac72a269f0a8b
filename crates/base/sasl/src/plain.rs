//! PLAIN (RFC 4616): the client sends its name and its password.
//!
//! ```text
//! [the user to act as] NUL name NUL password
//! ```

use std::collections::HashMap;
use std::fmt;

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::digest::{SHA256, digest};
use config_types::Password;

use crate::hash_counter;
use crate::server_error::CredentialError;

/// The users who can log in with PLAIN. The passwords themselves are not kept.
#[derive(Clone, Default)]
pub struct PlainUsers(HashMap<String, [u8; 32]>);

impl PlainUsers {
    /// Creates the list of users from their names and passwords.
    pub fn new<'u>(users: impl IntoIterator<Item = (&'u str, &'u str)>) -> PlainUsers {
        PlainUsers(users.into_iter().map(|(name, password)| (name.to_owned(), hash(password))).collect())
    }

    /// Adds a user, unless there is one with this name.
    pub fn add(&mut self, name: &str, password: &Password) {
        self.0.entry(name.to_owned()).or_insert_with(|| hash(password.reveal()));
    }

    /// Returns the number of users.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns whether nobody can log in.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Checks the client's only message, and returns the name of the user. A user who doesn't exist costs as much time
    /// as a wrong password.
    pub(crate) fn check(&self, message: &[u8]) -> Result<String, CredentialError> {
        let text = String::from_utf8_lossy(message);
        let parts: Vec<&str> = text.splitn(4, '\0').collect();
        let [acts_as, name, password] = parts[..] else { return Err(CredentialError::PlainParts(parts.len())) };
        if name.is_empty() {
            return Err(CredentialError::Missing("username"));
        }
        if password.is_empty() {
            return Err(CredentialError::Missing("password"));
        }
        let user = || name.to_owned();
        let known = self.0.get(name);
        // Hashed and compared for an unknown user too, so that the time does not tell who exists.
        let is_equal = verify_slices_are_equal(&hash(password), known.unwrap_or(&[0; 32])).is_ok();
        if known.is_none() || !is_equal {
            return Err(CredentialError::Credentials { user: user() });
        }
        // After the password, so that only its owner gets this error.
        match acts_as.is_empty() || acts_as == name {
            true => Ok(user()),
            false => Err(CredentialError::OtherIdentity { user: user() }),
        }
    }
}

impl fmt::Debug for PlainUsers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}

/// Returns the client's only message.
pub(crate) fn message(name: &str, password: &Password) -> Vec<u8> {
    format!("\0{name}\0{}", password.reveal()).into_bytes()
}

fn hash(password: &str) -> [u8; 32] {
    hash_counter::add(1);
    digest(&SHA256, password.as_bytes()).as_ref().try_into().expect("a SHA-256 hash has 32 bytes")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_right_password_of_the_right_user_is_accepted() {
        let users = PlainUsers::new([("alice", "secret"), ("bob", "b")]);
        let failed = |user: &str| Err(CredentialError::Credentials { user: user.to_owned() });
        for (message, result) in [
            ("\0alice\0secret", Ok("alice".to_owned())),
            ("alice\0alice\0secret", Ok("alice".to_owned())),
            ("bob\0alice\0secret", Err(CredentialError::OtherIdentity { user: "alice".to_owned() })),
            ("bob\0alice\0wrong", failed("alice")),
            ("\0alice\0b", failed("alice")),
            ("\0Alice\0secret", failed("Alice")),
            ("\0mallory\0secret", failed("mallory")),
            ("\0\0secret", Err(CredentialError::Missing("username"))),
            ("\0alice\0", Err(CredentialError::Missing("password"))),
            ("", Err(CredentialError::PlainParts(1))),
            ("alice\0secret", Err(CredentialError::PlainParts(2))),
            ("\0alice\0secret\0", Err(CredentialError::PlainParts(4))),
        ] {
            assert_eq!(users.check(message.as_bytes()), result, "{message:?}");
        }
        assert_eq!(format!("{:?}", PlainUsers::new([("bob", "hunter2")])), r#"{"bob"}"#);
    }
}
