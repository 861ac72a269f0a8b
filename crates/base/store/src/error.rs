//! The errors of a store, each with its cause, and with advice where that is certain.

use std::io;

/// The reason why a store could not be opened, or why a request failed. The caller adds the name of the object. The
/// text of a refusal ends with the store's own code and message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    /// The URL, a variable or a profile is invalid.
    #[error("{0}")]
    Settings(String),
    /// No whole response came in time. A write may have succeeded.
    #[error("{0}")]
    NoResponse(String),
    /// The server reports a temporary failure. A write may have succeeded.
    #[error("{0}")]
    Unavailable(String),
    /// The response is not one that S3 gives to such a request.
    #[error("{0}")]
    Unexpected(String),
    /// The store refuses the request for a reason that only its own words explain.
    #[error("{0}")]
    Refused(String),
    /// The TLS handshake failed.
    #[error("{0}")]
    Tls(String),
    /// No source has credentials.
    #[error("{0}")]
    NoCredentials(String),
    /// The credentials are wrong or expired, or their source fails.
    #[error("{0}")]
    Credentials(String),
    /// The store refuses the time of the request.
    #[error("{0}")]
    Clock(String),
    /// The bucket is in another region.
    #[error("{0}")]
    Region(String),
    /// The bucket doesn't exist.
    #[error("{0}")]
    NoBucket(String),
    /// The user lacks a permission, which may be one for the bucket or for its encryption key.
    #[error("{0}")]
    Denied(String),
    /// The store ignores `If-Match` or `If-None-Match`, or refuses a write whose condition holds.
    #[error("the store does not support conditional writes, so two commands could overwrite each other's work")]
    NoConditions,
    /// The store responds to a request for a range with other bytes.
    #[error("the store does not return the requested range of an object")]
    NoRanges,
    /// The store has no space, or the bucket has reached its quota.
    #[error("the store is full ({0})")]
    Full(String),
    /// The object doesn't exist.
    #[error("the object is missing")]
    Missing,
    /// The object ends before the requested range does.
    #[error("the object is too short")]
    TooShort,
    /// The object is larger than the caller allows.
    #[error("the object is too large")]
    TooLarge,
    /// The condition of a write doesn't hold.
    #[error("another writer has changed the object")]
    Conflict,
    /// The operating system reports an error for a directory.
    #[error("{0}")]
    Disk(String),
}

impl StoreError {
    /// Returns the cause in one word.
    pub fn subject(&self) -> &'static str {
        match self {
            StoreError::Settings(_) => "settings",
            StoreError::NoResponse(_) | StoreError::Unavailable(_) | StoreError::Unexpected(_) => "endpoint",
            StoreError::Refused(_) => "request",
            StoreError::Tls(_) => "tls",
            StoreError::NoCredentials(_) | StoreError::Credentials(_) => "credentials",
            StoreError::Clock(_) => "clock",
            StoreError::Region(_) => "region",
            StoreError::NoBucket(_) => "bucket",
            StoreError::Denied(_) => "permissions",
            StoreError::NoConditions | StoreError::Conflict => "conditions",
            StoreError::NoRanges => "ranges",
            StoreError::Full(_) => "space",
            StoreError::Missing | StoreError::TooShort | StoreError::TooLarge => "objects",
            StoreError::Disk(_) => "directory",
        }
    }

    /// Returns what the user can do about the error; `None` if that depends on more than Ottla knows.
    pub fn advice(&self) -> Option<&'static str> {
        Some(match self {
            StoreError::Settings(_) => "docs/reference/object-stores.md lists the settings",
            StoreError::NoResponse(_) | StoreError::Unexpected(_) => {
                "check that the store runs, and that AWS_ENDPOINT_URL is the address of its S3 API"
            }
            StoreError::Tls(_) => "check the scheme and the host in AWS_ENDPOINT_URL; AWS_CA_BUNDLE names a private CA",
            StoreError::NoCredentials(_) => {
                "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE; OTTLA_S3_METADATA_SERVICE=true \
                 allows the role of this machine or container"
            }
            StoreError::Clock(_) => SYNCHRONIZE_CLOCKS,
            StoreError::Region(_) => "set AWS_REGION to the region of the bucket",
            StoreError::NoBucket(_) => "check the name, or create the bucket; Ottla creates none",
            StoreError::Denied(_) => "docs/reference/object-stores.md lists the permissions",
            StoreError::NoConditions => "docs/reference/object-stores.md lists the stores that work",
            StoreError::NoRanges => "check that no proxy drops the header Range",
            StoreError::Full(_) => "add space, or raise the quota",
            _ => return None,
        })
    }

    /// Returns whether the same request may succeed a moment later.
    pub(crate) fn is_temporary(&self) -> bool {
        matches!(self, StoreError::NoResponse(_) | StoreError::Unavailable(_))
    }
}

/// The advice for clocks that differ.
pub(crate) const SYNCHRONIZE_CLOCKS: &str = "synchronize both clocks by NTP";

impl From<io::Error> for StoreError {
    fn from(error: io::Error) -> StoreError {
        match error.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => StoreError::Full(error.to_string()),
            _ => StoreError::Disk(error.to_string()),
        }
    }
}
