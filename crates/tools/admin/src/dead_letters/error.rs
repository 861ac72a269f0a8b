//! The errors of a redrive.

use client::{PollError, Refusal, RequestError, SendError, TopicPartition, TransactionError};

use super::letter::LetterId;

/// The reason why a redrive has stopped. The next one continues with the letters that are left.
#[derive(Debug, thiserror::Error)]
pub enum RedriveError {
    /// The queue with this name has no dead-letter topic.
    #[error("the queue `{0}` has no errors.deadletterqueue.topic.name")]
    NoTopic(String),
    /// The only wanted letter doesn't exist, or a redrive has handled it.
    #[error("letter {0} was sent back or left out before, or is no letter of this queue")]
    NotWaiting(LetterId),
    /// A letter that is to be left out is not in the topic with this name.
    #[error("`{1}` has no letter {0}")]
    NoSuchLetter(LetterId, String),
    /// The job of the only wanted letter can't go back to this partition.
    #[error("letter {0} can't be sent back: {1} no longer exists, or neither it nor the letter has the job")]
    Gone(LetterId, TopicPartition),
    /// The stored progress has no room for a further letter that is sent before its turn.
    #[error("too many letters of the partition were sent back one by one; send all that are left, or skip them")]
    TooManyAlone,
    /// The job of a letter was not stored in its topic.
    #[error("the job of letter {0} was not stored: {1}")]
    NotStored(LetterId, SendError),
    /// The topic of a job is deleted, but its logs are kept.
    #[error("letters are from the deleted topic `{0}`: undelete it, or discard it to leave them out")]
    DeletedTopic(String),
    /// The progress that this group stores lies beyond the end of a partition, so new letters would be skipped.
    #[error(
        "{0} has lost letters that were sent back: set the first new one with `ottla group reset {1} --lose-progress`"
    )]
    LostLetters(TopicPartition, String),
    /// A transaction of another producer hides the jobs that the last redrive has sent to this partition.
    #[error("an open transaction in {0} hides what the last redrive has sent; try again when it has ended")]
    OpenTransaction(TopicPartition),
    /// Another redrive of the queue has begun, or the brokers have ended a transaction that took too long.
    #[error("another redrive of the queue has taken over, or this one has stalled for too long")]
    Replaced,
    /// A transaction has failed.
    #[error(transparent)]
    Transaction(TransactionError),
    /// Letters or jobs can't be read.
    #[error(transparent)]
    Read(#[from] PollError),
    /// A broker refused a request or did not respond.
    #[error(transparent)]
    Request(#[from] RequestError),
}

impl RedriveError {
    pub(super) fn of_send(letter: LetterId, error: SendError) -> RedriveError {
        match TransactionError::Aborted(error.clone()).is_fenced() {
            true => RedriveError::Replaced,
            false => RedriveError::NotStored(letter, error),
        }
    }
}

impl From<TransactionError> for RedriveError {
    fn from(error: TransactionError) -> RedriveError {
        if error.is_fenced() { RedriveError::Replaced } else { RedriveError::Transaction(error) }
    }
}

impl From<Refusal> for RedriveError {
    fn from(refusal: Refusal) -> RedriveError {
        RedriveError::Request(refusal.into())
    }
}
