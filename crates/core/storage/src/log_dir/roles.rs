//! The roles of a log directory. [`LogDir`] itself has its path, its health and its free space, and opens and closes
//! logs. Each role has the methods for one kind of the other files in it.

use super::LogDir;

/// A log directory as the last process has left it, and as this one leaves it to the next.
#[derive(Clone, Copy)]
pub struct Session<'a>(pub(crate) &'a LogDir);

/// The offsets that a log directory keeps for each of its logs.
#[derive(Clone, Copy)]
pub struct Checkpoints<'a>(pub(crate) &'a LogDir);

/// The subdirectories of a log directory: logs, and what deleted, unfinished and stray logs have left.
#[derive(Clone, Copy)]
pub struct Listing<'a>(pub(crate) &'a LogDir);

/// The logs that come into a log directory by a move, a fork or an undelete.
#[derive(Clone, Copy)]
pub struct Arrivals<'a>(pub(crate) &'a LogDir);

/// The logs of deleted topics that a log directory keeps for an undelete.
#[derive(Clone, Copy)]
pub struct DeletedTopics<'a>(pub(crate) &'a LogDir);

/// The evidence of logs and records that a log directory has lost.
#[derive(Clone, Copy)]
pub struct Losses<'a>(pub(crate) &'a LogDir);

/// The journal with which one sync makes appends to many logs of a log directory durable.
#[derive(Clone, Copy)]
pub(crate) struct FlushJournal<'a>(pub(crate) &'a LogDir);

impl LogDir {
    /// Returns the directory in the role [`Session`].
    pub fn session(&self) -> Session<'_> {
        Session(self)
    }

    /// Returns the directory in the role [`Checkpoints`].
    pub fn checkpoints(&self) -> Checkpoints<'_> {
        Checkpoints(self)
    }

    /// Returns the directory in the role [`Listing`].
    pub fn listing(&self) -> Listing<'_> {
        Listing(self)
    }

    /// Returns the directory in the role [`Arrivals`].
    pub fn arrivals(&self) -> Arrivals<'_> {
        Arrivals(self)
    }

    /// Returns the directory in the role [`DeletedTopics`].
    pub fn deleted_topics(&self) -> DeletedTopics<'_> {
        DeletedTopics(self)
    }

    /// Returns the directory in the role [`Losses`].
    pub fn losses(&self) -> Losses<'_> {
        Losses(self)
    }

    /// Returns the directory in the role [`FlushJournal`].
    pub(crate) fn flush_journal(&self) -> FlushJournal<'_> {
        FlushJournal(self)
    }
}
