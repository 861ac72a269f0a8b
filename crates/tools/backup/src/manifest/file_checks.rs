//! Compares a stored data file with its description in the manifest.

use std::path::Path;

use super::DataFile;
use crate::error::BackupError;

impl DataFile {
    /// Checks `len`, the size of the file `path`, which is `None` for a missing file.
    pub(crate) fn check_size(&self, len: Option<u64>, path: &Path) -> Result<(), BackupError> {
        match len {
            Some(len) if len == u64::from(self.bytes) => Ok(()),
            Some(len) => Err(BackupError::damaged(path, format!("it has {len} bytes instead of {}", self.bytes))),
            None => Err(BackupError::damaged(path, "it is missing")),
        }
    }

    /// Checks `bytes`, the content of the file `path`.
    pub(crate) fn check_content(&self, bytes: &[u8], path: &Path) -> Result<(), BackupError> {
        if DataFile::describe(self.run, bytes) != Some(*self) {
            return Err(BackupError::damaged(path, "its content does not match the checksum in the manifest"));
        }
        Ok(())
    }
}
