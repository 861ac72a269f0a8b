//! Reads the files, and the passwords that they refer to.

use std::collections::HashMap;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use admin::access::users::check_text;
use admin::formatting::size;
use admin::invalid_input::InvalidInput;
use apply::change::{Action, Change};
use apply::wanted::{PasswordSource, Wanted};
use client::Password;

use crate::command_error::CommandError;
use crate::connection::password;
use crate::input::file;

const FILE_BYTES_MAX: u64 = 16 << 20;

/// Returns the entries of all files. The path `-` stands for stdin.
pub fn read_files(paths: &[PathBuf]) -> Result<Wanted, CommandError> {
    let mut wanted = Wanted::default();
    for path in paths {
        let (path, source): (&Path, Box<dyn Read>) = match path.as_os_str() == "-" {
            true => (Path::new("stdin"), Box::new(io::stdin())),
            false => (path, Box::new(file::open(path)?.0)),
        };
        let cannot = |reason: String| CommandError::failed(format!("cannot read {}: {reason}", path.display()));
        let mut bytes = Vec::new();
        source.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes).map_err(|error| cannot(error.to_string()))?;
        if bytes.len() as u64 > FILE_BYTES_MAX {
            return Err(cannot(format!("it is larger than {}; split it into several files", size(FILE_BYTES_MAX))));
        }
        apply::file::read(&mut wanted, path, &bytes).map_err(CommandError::failed)?;
    }
    Ok(wanted)
}

/// Returns the passwords that `changes` set, by user.
pub fn read_passwords(changes: &[Change]) -> Result<HashMap<String, Password>, CommandError> {
    let (mut passwords, mut failures) = (HashMap::new(), Vec::new());
    for change in changes {
        if let Action::CreateUser(name, source) | Action::SetPassword(name, source) = &change.action {
            match read_password(source) {
                Ok(password) => passwords.extend([(name.clone(), password)]),
                Err(error) => {
                    failures.push(CommandError::failed(format!("{}: user `{name}`: {error}", change.location)))
                }
            }
        }
    }
    CommandError::of_all(failures).map(|()| passwords)
}

fn read_password(source: &PasswordSource) -> Result<Password, CommandError> {
    let password = read_unchecked(source)?;
    check_text("password", password.reveal()).map_err(CommandError::failed)?;
    Ok(password)
}

/// Returns the password in `source` for a comparison; `None` if it is out of reach, because a run needs only the
/// passwords that it sets.
///
/// # Errors
/// The file can be opened, but has no password.
pub fn read_if_reachable(source: &PasswordSource) -> Result<Option<Password>, InvalidInput> {
    match (read_unchecked(source), source) {
        (Err(error), PasswordSource::File(path)) if file::open(path).is_ok() => Err(InvalidInput::new(error)),
        (read, _) => Ok(read.ok()),
    }
}

/// Returns the password in `source`, even if no new user could get it.
fn read_unchecked(source: &PasswordSource) -> Result<Password, CommandError> {
    match source {
        PasswordSource::File(path) => password::read(path),
        // The error lacks the name: a shell may have replaced `env: $NAME` with the password itself.
        PasswordSource::Variable(name) => password::from_variable(name)?
            .ok_or_else(|| CommandError::failed("the variable that `env` names is not set, or empty")),
    }
}
