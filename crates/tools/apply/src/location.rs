//! The place of an entry in a file, and the errors that name it.

use std::fmt::{self, Display, Formatter};
use std::path::Path;
use std::rc::Rc;

/// A line of a file, counted from 1.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Location {
    pub(crate) file: Rc<Path>,
    pub(crate) line: usize,
}

impl Location {
    pub(crate) fn error(&self, reason: impl ToString) -> FileError {
        FileError { location: self.clone(), reason: reason.to_string() }
    }
}

impl Display for Location {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file.display(), self.line)
    }
}

/// The reason why a line of a file is invalid, or can't be carried out.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("{location}: {reason}")]
pub struct FileError {
    location: Location,
    reason: String,
}
