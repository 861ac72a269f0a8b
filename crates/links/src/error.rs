//! [`LinkError`]: the reason why a step of a link has failed.

use std::fmt::{self, Display, Formatter};
use std::sync::Arc;

use backup::BackupError;
use client::{Refusal, RequestError};
use wire::{ErrorCode, KafkaError};

/// A failure that an operator reads in a response or in the status. Tasks retry after all of them.
#[derive(Clone, Debug)]
pub struct LinkError(pub KafkaError);

impl LinkError {
    /// Returns a failure with the code INVALID_REQUEST, which no client retries or takes for its own cluster's state.
    pub fn new(reason: impl Display) -> LinkError {
        LinkError(KafkaError::new(ErrorCode::INVALID_REQUEST, reason.to_string()))
    }

    /// Returns the failure for a link that doesn't exist.
    pub fn no_link() -> LinkError {
        LinkError(KafkaError::new(ErrorCode::RESOURCE_NOT_FOUND, "there is no such link"))
    }

    /// Returns a failure of the source.
    pub fn at_source(reason: impl Display) -> LinkError {
        LinkError::new(format_args!("at the source: {reason}"))
    }

    /// Returns the reason in words, short enough for a message.
    pub fn text(&self) -> Arc<str> {
        self.0.message.as_deref().unwrap_or(self.0.code.message()).into()
    }
}

impl Display for LinkError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text())
    }
}

impl From<KafkaError> for LinkError {
    fn from(error: KafkaError) -> LinkError {
        LinkError(error)
    }
}

impl From<ErrorCode> for LinkError {
    fn from(code: ErrorCode) -> LinkError {
        LinkError(code.into())
    }
}

impl From<RequestError> for LinkError {
    fn from(error: RequestError) -> LinkError {
        LinkError::at_source(error)
    }
}

impl From<Refusal> for LinkError {
    fn from(refusal: Refusal) -> LinkError {
        LinkError::at_source(refusal)
    }
}

impl From<BackupError> for LinkError {
    fn from(error: BackupError) -> LinkError {
        match error {
            // The text of this variant names an option of `ottla backup`.
            BackupError::Part { source, .. } => source.into(),
            error => LinkError::at_source(error),
        }
    }
}
