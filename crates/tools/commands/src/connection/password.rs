//! Reads passwords from files, variables and stdin. None is an argument, because other users see the arguments of a
//! process.

use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;

use client::Password;
use config::text_encoding;

use crate::command_error::CommandError;
use crate::input::file;

/// The longest password, in bytes.
const LEN_MAX: u64 = 64 * 1024;

/// Reads a password from the first line of a file, or from that of stdin if `path` is `-`.
pub fn read(path: &Path) -> Result<Password, CommandError> {
    let cannot =
        |reason: String| CommandError::failed(format!("cannot read the password in {}: {reason}", path.display()));
    let mut bytes = Vec::new();
    // A pipe or a terminal, whose length is 0, may stay open after its first line.
    let read = match (path.as_os_str() != "-").then(|| file::open(path)).transpose()? {
        None => io::stdin().lock().take(LEN_MAX).read_until(b'\n', &mut bytes),
        Some((pipe, 0)) => BufReader::new(pipe.take(LEN_MAX)).read_until(b'\n', &mut bytes),
        Some((file, _)) => file.take(LEN_MAX).read_to_end(&mut bytes),
    };
    read.map_err(|error| cannot(error.to_string()))?;
    let text = text_encoding::decode_lossy(&bytes).map_err(|error| cannot(error.to_string()))?;
    let password = text_encoding::lines(&text).next().unwrap_or_default();
    if password.contains(char::REPLACEMENT_CHARACTER) {
        return Err(cannot("the first line is not UTF-8; save it as UTF-8".to_owned()));
    }
    match password.is_empty() {
        true if path.as_os_str() == "-" => {
            Err(CommandError::usage("standard input has no password: write it into the first line"))
        }
        true => Err(CommandError::failed(format!("{} has no password in its first line", path.display()))),
        false => Ok(checked(password, &path.display().to_string())),
    }
}

/// Returns the password in the environment variable `name`; `None` if it isn't set.
pub fn from_variable(name: &str) -> Result<Option<Password>, CommandError> {
    match std::env::var(name) {
        Ok(password) if !password.is_empty() => Ok(Some(checked(&password, name))),
        Err(std::env::VarError::NotUnicode(_)) => Err(CommandError::usage(format!("the variable {name} is not UTF-8"))),
        _ => Ok(None),
    }
}

/// Returns `password` as it is, and warns of characters that its owner probably doesn't see. `source` names the file or
/// variable.
fn checked(password: &str, source: &str) -> Password {
    if let Some(unseen) = unseen(password) {
        tracing::warn!(source, "the password {unseen}, which counts as a part of it; remove it if that is a mistake");
    }
    Password::new(password)
}

/// Describes a character at an end of `password` that editors don't show; `None` if there is none.
fn unseen(password: &str) -> Option<&'static str> {
    match password {
        _ if password.starts_with('\u{feff}') => Some("begins with a byte-order mark"),
        _ if password.ends_with(char::is_whitespace) => Some("ends with white space"),
        _ if password.starts_with(char::is_whitespace) => Some("begins with white space"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::disallowed_methods, reason = "tests use the real files")]

    use super::*;

    #[test]
    fn characters_that_editors_hide_are_noticed() {
        for password in ["secret ", "secret\t", "secret\n", "secret\u{a0}", " secret", "\u{feff}secret"] {
            assert!(unseen(password).is_some(), "{password:?}");
        }
        assert_eq!(unseen("two words"), None);
    }

    #[test]
    fn a_password_is_the_first_line_of_a_file() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let read = |text: &str| {
            std::fs::write(file.path(), text).unwrap();
            read(file.path()).map(|password| password.reveal().to_owned()).map_err(|failure| failure.to_string())
        };
        assert_eq!(read(" a b \r\nnext\n").as_deref(), Ok(" a b "));
        assert_eq!(read("secret").as_deref(), Ok("secret"));
        assert!(read("\nsecret").unwrap_err().ends_with("has no password in its first line"));
    }

    #[test]
    fn a_byte_order_mark_names_the_encoding_and_is_no_part_of_the_password() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let read = |bytes: &[u8]| {
            std::fs::write(file.path(), bytes).unwrap();
            read(file.path()).map(|password| password.reveal().to_owned()).map_err(|failure| failure.to_string())
        };
        // In UTF-16, one of the two bytes of this character is that of LF.
        let text = "\u{feff}上\nnext";
        let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [utf16, [text.as_bytes(), b"\xfc"].concat()] {
            assert_eq!(read(&bytes).as_deref(), Ok("上"));
        }
        assert!(read(b"gr\xfcn\n").unwrap_err().contains("the first line is not UTF-8"));
    }
}
