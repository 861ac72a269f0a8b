//! The state that the files demand of a cluster.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use client::{Acl, QuotaOwner};

/// The entries of all files, each with its location. A value of `None` or `false` demands a deletion.
#[derive(Debug, Default)]
pub struct Wanted {
    pub(crate) topics: BTreeMap<String, (Location, Option<WantedTopic>)>,
    pub(crate) users: BTreeMap<String, (Location, Option<WantedUser>)>,
    pub(crate) acls: BTreeMap<Acl, (Location, bool)>,
    pub(crate) quotas: BTreeMap<QuotaOwner, (Location, Settings<f64>)>,
    pub(crate) groups: BTreeMap<String, (Location, Settings<String>)>,
}

/// Configs or limits by their keys. `None` unsets a key.
pub(crate) type Settings<T> = BTreeMap<String, Option<T>>;

#[derive(Debug)]
pub(crate) struct WantedTopic {
    pub partitions: Option<i32>,
    pub replication_factor: Option<i16>,
    pub configs: Settings<String>,
}

#[derive(Debug)]
pub(crate) struct WantedUser {
    pub password: Option<PasswordSource>,
}

/// The place from which a password is read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PasswordSource {
    File(PathBuf),
    Variable(String),
}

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
