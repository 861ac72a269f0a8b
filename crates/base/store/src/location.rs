//! The place of a store, as a user names it.

use std::fmt;
use std::path::{Path, PathBuf};

use crate::error::StoreError;

/// The place of a store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Location {
    /// A directory of this machine.
    Directory(PathBuf),
    /// A part of a bucket.
    Bucket(BucketPrefix),
}

/// The objects below `s3://BUCKET/PREFIX`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BucketPrefix {
    pub(crate) bucket: String,
    /// The beginning of all keys, which is empty or ends with a slash.
    pub(crate) prefix: String,
}

impl Location {
    /// Reads `s3://BUCKET/PREFIX`, `file:///PATH`, or the path of a directory.
    ///
    /// # Errors
    /// The URL is malformed or has another scheme. The error doesn't repeat the URL, which may contain a password.
    pub fn parse(path: &Path) -> Result<Location, StoreError> {
        let text = path.to_string_lossy();
        let is_scheme = |word: &str| !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_alphanumeric());
        match text.split_once(":/") {
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case("s3") => {
                BucketPrefix::parse(rest.strip_prefix('/').unwrap_or_default()).map(Location::Bucket)
            }
            Some(("file", rest)) if rest.starts_with("//") => Ok(Location::Directory(rest[1..].into())),
            Some((scheme, rest)) if is_scheme(scheme) && rest.starts_with('/') => Err(StoreError::Settings(format!(
                "{scheme}:// is not supported: expected s3://BUCKET/PREFIX, or the path of a directory"
            ))),
            _ => Ok(Location::Directory(path.to_owned())),
        }
    }
}

impl BucketPrefix {
    fn parse(text: &str) -> Result<BucketPrefix, StoreError> {
        let invalid = |rule| Err(StoreError::Settings(format!("expected s3://BUCKET/PREFIX, where {rule}")));
        let (bucket, prefix) = text.split_once('/').unwrap_or((text, ""));
        let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || b".-_".contains(&byte);
        if !bucket.starts_with(|first: char| first.is_ascii_alphanumeric()) || !bucket.bytes().all(is_legal) {
            return invalid("BUCKET has only letters, digits, dots and dashes; AWS_ENDPOINT_URL names the server");
        }
        let prefix = prefix.trim_end_matches('/');
        if prefix.starts_with('/') || prefix.contains('?') || object_store::path::Path::parse(prefix).is_err() {
            return invalid("PREFIX has no `?`, no control character, and no part that is empty, `.` or `..`");
        }
        let prefix = if prefix.is_empty() { String::new() } else { format!("{prefix}/") };
        Ok(BucketPrefix { bucket: bucket.to_owned(), prefix })
    }
}

impl fmt::Display for BucketPrefix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "s3://{}/{}", self.bucket, self.prefix.trim_end_matches('/'))
    }
}
