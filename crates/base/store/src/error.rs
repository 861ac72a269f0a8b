//! The errors of a store, each with its cause and with advice.

use std::io;

/// The reason why a store could not be opened, or why a request failed. The caller adds the name of the object.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    /// The URL, a variable or a profile is invalid.
    #[error("{0}")]
    Settings(String),
    /// No whole response came in time, or the server has a temporary failure. A write may have succeeded.
    #[error("{0}")]
    Unavailable(String),
    /// The response is not one that S3 gives to such a request.
    #[error("{0}")]
    Unexpected(String),
    /// The TLS handshake failed.
    #[error("{0}")]
    Tls(String),
    /// Credentials are missing, wrong or expired.
    #[error("{0}")]
    Credentials(String),
    /// The store refuses the time of the request.
    #[error("the store refuses requests, because its clock and that of this machine differ too much")]
    Clock,
    /// The bucket is in another region, which the store may have named.
    #[error("the bucket is in {}", .0.as_ref().map_or("another region".to_owned(), |name| format!("region {name}")))]
    Region(Option<String>),
    /// The bucket doesn't exist.
    #[error("the bucket does not exist")]
    NoBucket,
    /// The user lacks the permission for this action.
    #[error("the permission to {0} is missing")]
    Denied(&'static str),
    /// The store ignores or refuses `If-Match` or `If-None-Match`.
    #[error("the store does not support conditional writes, so two commands could overwrite each other's work")]
    NoConditions,
    /// The store responds to a request for a range with other bytes.
    #[error("the store does not return the requested range of an object")]
    NoRanges,
    /// The store has no space, or the bucket has reached its quota.
    #[error("the store is full")]
    Full,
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
            StoreError::Unavailable(_) | StoreError::Unexpected(_) => "endpoint",
            StoreError::Tls(_) => "tls",
            StoreError::Credentials(_) => "credentials",
            StoreError::Clock => "clock",
            StoreError::Region(_) => "region",
            StoreError::NoBucket => "bucket",
            StoreError::Denied(_) => "permissions",
            StoreError::NoConditions | StoreError::Conflict => "conditions",
            StoreError::NoRanges => "ranges",
            StoreError::Full => "space",
            StoreError::Missing | StoreError::TooShort | StoreError::TooLarge => "objects",
            StoreError::Disk(_) => "directory",
        }
    }

    /// Returns what the user can do about the error.
    pub fn advice(&self) -> &'static str {
        match self {
            StoreError::Settings(_) => "docs/reference/object-stores.md lists the settings",
            StoreError::Unavailable(_) | StoreError::Unexpected(_) => {
                "check that the store runs, and that AWS_ENDPOINT_URL is the address of its S3 API"
            }
            StoreError::Tls(_) => "check the scheme and the host in AWS_ENDPOINT_URL; AWS_CA_BUNDLE names a private CA",
            StoreError::Credentials(_) => {
                "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE; OTTLA_S3_METADATA_SERVICE=true \
                 allows the role of this machine or container"
            }
            StoreError::Clock => "synchronize both clocks by NTP",
            StoreError::Region(_) => "set AWS_REGION to the region of the bucket",
            StoreError::NoBucket => "check the name, or create the bucket; Ottla creates none",
            StoreError::Denied(_) => "allow s3:ListBucket, s3:GetObject, s3:PutObject and s3:DeleteObject",
            StoreError::NoConditions => "upgrade the store, and check that no proxy drops If-Match or If-None-Match",
            StoreError::NoRanges => "check that no proxy drops the header Range",
            StoreError::Full => "add space, or raise the quota of the bucket",
            StoreError::Missing | StoreError::TooShort | StoreError::TooLarge | StoreError::Conflict => {
                "check that no cache, lifecycle rule or other program changes the objects"
            }
            StoreError::Disk(_) => "check that the directory exists, and that this user may write to it",
        }
    }
}

impl From<io::Error> for StoreError {
    fn from(error: io::Error) -> StoreError {
        match error.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => StoreError::Full,
            _ => StoreError::Disk(error.to_string()),
        }
    }
}
