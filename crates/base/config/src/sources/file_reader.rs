//! [`ConfigFileReader`]: access to the files that settings name, such as those with passwords.

use std::borrow::Cow;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use host::{Disk, OpenMode};

use crate::error::ConfigFileError;
use crate::file_format::text_encoding::{self, TextDecodeError};

/// The size of the largest file that a setting may name, in bytes.
const FILE_BYTES_MAX: usize = 16 << 20;

type DecodeFn = fn(&[u8]) -> Result<Cow<'_, str>, TextDecodeError>;
type ReadFileFn = dyn Fn(&Path) -> io::Result<Vec<u8>> + Send + Sync;

/// The files that settings may name. With the default, no file exists.
#[derive(Clone, Default)]
pub struct ConfigFileReader(Option<Arc<ReadFileFn>>);

impl ConfigFileReader {
    /// Returns the files whose content `read` returns.
    pub fn new(read: impl Fn(&Path) -> io::Result<Vec<u8>> + Send + Sync + 'static) -> ConfigFileReader {
        ConfigFileReader(Some(Arc::new(read)))
    }

    /// Returns the files on `disk`. `locate` returns the path of a file that a setting names.
    pub fn on_disk(disk: Disk, locate: impl Fn(&Path) -> PathBuf + Send + Sync + 'static) -> ConfigFileReader {
        ConfigFileReader::new(move |path| read_to_end(&disk, &locate(path)))
    }

    /// Returns whether there is a file at `path`. One that can't be read counts, so that its error is reported.
    pub(crate) fn exists(&self, path: &str) -> bool {
        let is_missing =
            |error: io::Error| matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory);
        !self.read(path).is_err_and(is_missing)
    }

    /// Returns the text of a file. `decode` is the function of [`text_encoding`] for the file's format.
    pub(crate) fn text(&self, path: &str, decode: DecodeFn) -> Result<String, ConfigFileError> {
        let bytes = self.read(path).map_err(|error| ConfigFileError(format!("cannot read {path}: {error}")))?;
        let text =
            decode(&bytes).map_err(|error| ConfigFileError(format!("{path}:{}: {}", error.line, error.reason)))?;
        Ok(text.into_owned())
    }

    /// Returns the text of a file with a single value, without the line break at its end.
    pub(crate) fn value(&self, path: &str) -> Result<String, ConfigFileError> {
        Ok(self.text(path, text_encoding::decode)?.trim_end_matches(['\r', '\n']).to_owned())
    }

    fn read(&self, path: &str) -> io::Result<Vec<u8>> {
        self.0.as_ref().map_or_else(|| Err(io::ErrorKind::NotFound.into()), |read| read(Path::new(path)))
    }
}

/// Reads a file up to its end. The files in `/proc` report a length of 0.
fn read_to_end(disk: &Disk, path: &Path) -> io::Result<Vec<u8>> {
    let file = disk.open(path, OpenMode::Read)?;
    let (mut bytes, mut part) = (Vec::new(), [0; 8192]);
    while bytes.len() <= FILE_BYTES_MAX {
        match file.read_at(&mut part, bytes.len() as u64)? {
            0 => return Ok(bytes),
            len => bytes.extend_from_slice(&part[..len]),
        }
    }
    Err(io::ErrorKind::FileTooLarge.into())
}
