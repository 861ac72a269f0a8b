//! The rules for topic names.

use std::borrow::Cow;

/// The maximum length of a topic name in bytes. The directory of a partition has the topic name, a hyphen and the
/// partition number, and may have 255 bytes.
pub const MAX_TOPIC_NAME_LEN: usize = 249;

/// Returns whether only brokers write to the topic `name`, in which they store groups or transactions.
pub fn is_internal_topic(name: &str) -> bool {
    matches!(name, "__consumer_offsets" | "__share_group_state" | "__transaction_state")
}

/// The reason why a topic name is invalid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum TopicNameError {
    #[error("the name is empty")]
    Empty,
    /// The topic name is `.` or `..`, which are special directories.
    #[error("the names '.' and '..' are not allowed")]
    Dots,
    /// The topic name is longer than [`MAX_TOPIC_NAME_LEN`]; the field has its length in bytes.
    #[error("the name has {0} bytes; the maximum is {max}", max = MAX_TOPIC_NAME_LEN)]
    TooLong(usize),
    /// The topic name has a character outside `[a-zA-Z0-9._-]`.
    #[error("the name has a character other than ASCII letters, digits, '.', '_' and '-'")]
    IllegalCharacter,
}

impl TopicNameError {
    /// Returns Kafka's error message for the topic name `name`, which is invalid for this reason.
    pub fn kafka_message(self, name: &str) -> String {
        let why = match self {
            TopicNameError::Empty => "the empty string is not allowed".to_owned(),
            TopicNameError::Dots => format!("'{name}' is not allowed"),
            TopicNameError::TooLong(_) => {
                format!("the length of '{name}' is longer than the max allowed length {MAX_TOPIC_NAME_LEN}")
            }
            TopicNameError::IllegalCharacter => {
                format!("'{name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'")
            }
        };
        format!("Topic name is invalid: {why}")
    }
}

/// Checks a topic name: 1 to 249 characters of `[a-zA-Z0-9._-]`, but neither `.` nor `..`.
pub fn check_topic_name(name: &str) -> Result<(), TopicNameError> {
    match name {
        "" => Err(TopicNameError::Empty),
        "." | ".." => Err(TopicNameError::Dots),
        _ if name.len() > MAX_TOPIC_NAME_LEN => Err(TopicNameError::TooLong(name.len())),
        _ if !name.bytes().all(is_legal) => Err(TopicNameError::IllegalCharacter),
        _ => Ok(()),
    }
}

/// Returns a topic name with `_` for each `.`. Topics whose results are equal collide, because metric systems write
/// both characters as `_`.
pub fn collision_form(name: &str) -> Cow<'_, str> {
    if name.contains('.') { Cow::Owned(name.replace('.', "_")) } else { Cow::Borrowed(name) }
}

fn is_legal(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-')
}

#[cfg(test)]
mod tests;
