//! Tells how the last process stopped, and stores what the next one needs to know for that.
//!
//! ```text
//! .kafka_cleanshutdown    the mark that every log was closed: {"version":0,"brokerEpoch":7}
//! .ottla-session          the last Ottla process: the page cache that it wrote to, or how it ended
//! ```
//!
//! | line in the session file | meaning |
//! |---|---|
//! | the name of a page cache | An Ottla process has written or verified everything that is there |
//! | `none` | Not all logs were verified after a power failure. The last writer was an Ottla process |
//! | `foreign` | An Ottla process has begun to open logs that another program closed |
//! | `stopped 7` | An Ottla process has closed all logs, as the broker with epoch 7 |
//!
//! Apache Kafka knows only the mark: it removes the mark when it starts, and writes another epoch when it stops. So a
//! session file that says `stopped` without the mark of that epoch shows that Kafka has used the directory since.
//!
//! The session file is removed when the directory fails: what a failed sync covered is in the page cache only, and
//! nobody knows for how long.
//!
//! A snapshot of a running node has the same session file as a node that has crashed. If the files were put back by a
//! program that copies them with their times, those show it: the copies were created after their last change.

use std::io;
use std::path::Path;

use deletion::{DirKind, Reason, delete_file};
use host::Disk;

use super::offset_checkpoints::{HIGH_WATERMARKS, RECOVERY_POINTS};
use crate::files;
use crate::files::io_errors::is_storage_full;

const CLEAN_SHUTDOWN: &str = ".kafka_cleanshutdown";
const SESSION: &str = ".ottla-session";
/// The text in the session file if the next start must not rely on the page cache should this process die.
const NO_CACHE: &str = "none";
/// The text in the session file while an Ottla process opens logs that another program closed.
const FOREIGN: &str = "foreign";
/// The text in the session file after a clean shutdown. The epoch of the broker follows.
const STOPPED: &str = "stopped ";

/// The way in which the last process that used a log directory stopped. It decides how much of the files recovery
/// trusts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LastShutdown {
    /// The last process shut down gracefully: it closed every log.
    Clean,
    /// The last process died, and the page cache with its writes still exists.
    ProcessCrash,
    /// The machine stopped, and writes that were not synced may be lost. The last writer was an Ottla process.
    PowerFailure,
    /// Nothing is known about the last process. Another program, such as Apache Kafka, may have written the files.
    Unknown,
}

impl LastShutdown {
    /// Returns whether writes that were not synced may be missing after this kind of stop.
    pub fn may_have_lost_writes(self) -> bool {
        matches!(self, LastShutdown::PowerFailure | LastShutdown::Unknown)
    }
}

/// The last use of a log directory, as its files tell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LastDirUse {
    /// The way in which the last process stopped.
    pub stop: LastShutdown,
    /// The epoch of the broker that shut down gracefully; -1 if it didn't, or had none.
    pub broker_epoch: i64,
    /// `true` if the last user was another program than Ottla, such as Apache Kafka. Its logs may have gaps between
    /// their offsets anywhere.
    pub is_foreign: bool,
    /// `true` if the files are copies that were made without a clean shutdown. The originals may have got more records.
    pub is_copy: bool,
}

/// The epoch of a broker that is registered nowhere.
pub(super) const NO_EPOCH: i64 = -1;

/// The last Ottla process in a log directory, as its session file describes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LastLogDirProcess<'s> {
    /// The process wrote to the page cache of this name, or to an unknown one ([`NO_CACHE`]).
    Running(&'s str),
    /// The process had not opened all logs of another program.
    TakingOver,
    /// The process closed all logs, as the broker with this epoch.
    Stopped(i64),
    /// The directory has no session file, or a damaged one.
    Unknown,
}

impl LastLogDirProcess<'_> {
    fn read(session: Option<&[u8]>) -> LastLogDirProcess<'_> {
        let line = session.and_then(|text| text.strip_prefix(b"0\n")?.strip_suffix(b"\n"));
        let Some(line) = line.and_then(|line| std::str::from_utf8(line).ok()).filter(|line| !line.is_empty()) else {
            return LastLogDirProcess::Unknown;
        };
        match line.strip_prefix(STOPPED).map(str::parse) {
            Some(Ok(epoch)) => LastLogDirProcess::Stopped(epoch),
            _ if line == FOREIGN => LastLogDirProcess::TakingOver,
            _ => LastLogDirProcess::Running(line),
        }
    }
}

/// Finds out how the log directory `dir` was used last. Changes nothing.
pub fn last_use(disk: &Disk, dir: &Path) -> io::Result<LastDirUse> {
    let session = files::read_if_there(disk, &dir.join(SESSION))?;
    let cache = disk.cache_identity(dir).ok().flatten();
    let mark = files::read_if_there(disk, &dir.join(CLEAN_SHUTDOWN))?;
    let broker_epoch = mark.as_deref().and_then(epoch_in).unwrap_or(NO_EPOCH);
    let (is_closed, writer) = (mark.is_some(), LastLogDirProcess::read(session.as_deref()));
    let is_copy = matches!(writer, LastLogDirProcess::Running(_)) && has_copied_files(disk, dir);
    let broker_epoch = if is_copy { NO_EPOCH } else { broker_epoch };
    let stop = match writer {
        // A copy may lack even records that were synced, and the mark of a later clean shutdown may have stayed beside
        // it.
        _ if is_copy => LastShutdown::Unknown,
        // Kafka writes and removes the mark, too, so it counts whatever the session file says.
        _ if is_closed => LastShutdown::Clean,
        // The same boot and the same mount: the page cache still has every write of the dead process.
        LastLogDirProcess::Running(written) if cache.as_deref() == Some(written) => LastShutdown::ProcessCrash,
        LastLogDirProcess::Running(_) | LastLogDirProcess::TakingOver => LastShutdown::PowerFailure,
        LastLogDirProcess::Stopped(_) | LastLogDirProcess::Unknown => LastShutdown::Unknown,
    };
    let is_foreign = match writer {
        LastLogDirProcess::Running(_) => false,
        LastLogDirProcess::TakingOver => true,
        LastLogDirProcess::Stopped(epoch) => !is_closed || epoch != broker_epoch,
        LastLogDirProcess::Unknown => is_closed,
    };
    Ok(LastDirUse { stop, broker_epoch, is_foreign, is_copy })
}

/// Returns whether files have been copied into `dir` since its session file was written. A program like `rsync`
/// replaces only files that differ, so the session file may be the original. A copy with the mark of a clean shutdown
/// doesn't count, because it is whole.
fn has_copied_files(disk: &Disk, dir: &Path) -> bool {
    let times = |name: &str| disk.file_times(&dir.join(name)).ok().flatten();
    let Some(session) = times(SESSION) else { return false };
    let is_copied = |name| times(name).is_some_and(|file| file.created > file.modified.max(session.modified));
    [SESSION, RECOVERY_POINTS, HIGH_WATERMARKS].into_iter().any(is_copied) && !is_copied(CLEAN_SHUTDOWN)
}

/// Begins to use the log directory `dir`, whose last use was `last`: renews the session file, and then removes the mark
/// of a clean shutdown, durably. Returns whether the next start can rely on the page cache should this process die, and
/// so has little to verify.
pub(super) fn begin(disk: &Disk, dir: &Path, last: LastDirUse) -> io::Result<bool> {
    let is_trusted = match last.stop {
        // Another program has closed the logs, and this process hasn't seen them.
        LastShutdown::Clean if last.is_foreign => note(disk, dir, FOREIGN).map(|()| false),
        LastShutdown::Clean => trust(disk, dir).map(|()| true),
        LastShutdown::ProcessCrash => Ok(true),
        // The name of a page cache would be wrong if this process were killed during recovery.
        LastShutdown::PowerFailure => note(disk, dir, if last.is_foreign { FOREIGN } else { NO_CACHE }).map(|()| false),
        LastShutdown::Unknown => forget(disk, dir).map(|()| false),
    };
    // Without the session file, for which a full disk has no space, only the next start takes longer.
    let is_trusted = is_trusted.or_else(|_| forget(disk, dir).map(|()| false))?;
    // The session file comes first. Without the mark, its `stopped` would mean that Kafka has run since.
    if last.stop == LastShutdown::Clean || last.is_copy {
        delete_file(disk, DirKind::Data, &dir.join(CLEAN_SHUTDOWN), &Reason::Outdated)?;
    }
    // Before any log changes. Otherwise a power failure could bring the mark back, and the next start would verify
    // nothing.
    disk.sync_dir(dir)?;
    Ok(is_trusted)
}

fn note(disk: &Disk, dir: &Path, line: &str) -> io::Result<()> {
    disk.write_atomic(&dir.join(SESSION), format!("0\n{line}\n").as_bytes())
}

/// Writes the session file, so that the next start can rely on the page cache if this process dies. The file promises
/// that everything in the page cache was written or verified by an Ottla process.
pub(super) fn trust(disk: &Disk, dir: &Path) -> io::Result<()> {
    let cache = disk.cache_identity(dir).ok().flatten();
    note(disk, dir, cache.as_deref().unwrap_or(NO_CACHE))
}

/// Removes the session file, because another program wrote here or writes were lost. If the removal isn't durable, a
/// start after a power failure takes this for an ordinary power failure.
pub(super) fn forget(disk: &Disk, dir: &Path) -> io::Result<()> {
    delete_file(disk, DirKind::Data, &dir.join(SESSION), &Reason::Outdated)
}

/// Writes the mark that every log was closed, by a broker with this epoch. Then tells the next start that an Ottla
/// process did so.
pub(super) fn mark_clean(disk: &Disk, dir: &Path, broker_epoch: i64) -> io::Result<()> {
    let text = format!(r#"{{"version":0,"brokerEpoch":{broker_epoch}}}"#);
    // The mark comes first, because `stopped` without the mark means that Kafka has run since.
    disk.write_atomic(&dir.join(CLEAN_SHUTDOWN), text.as_bytes())?;
    note(disk, dir, &format!("{STOPPED}{broker_epoch}")).or_else(|error| match is_storage_full(&error) {
        // The old session file stays, and the next start takes the directory for Ottla's, too.
        true => Ok(()),
        false => Err(error),
    })
}

/// Returns the epoch of the broker in the mark of a clean shutdown. Early versions of Apache Kafka wrote an empty file.
fn epoch_in(mark: &[u8]) -> Option<i64> {
    let (_, value) = std::str::from_utf8(mark).ok()?.split_once(r#""brokerEpoch""#)?;
    let value = value.trim_start().strip_prefix(':')?.trim_start();
    let end = value.find(|one: char| !one.is_ascii_digit()).unwrap_or(value.len());
    value[..end].parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mark_of_a_clean_shutdown_has_the_epoch_of_the_broker() {
        for (mark, epoch) in [
            (r#"{"version":0,"brokerEpoch":4711}"#, Some(4711)),
            ("{ \"brokerEpoch\" : 7,\n \"version\": 0 }", Some(7)),
            (r#"{"version":0,"brokerEpoch":-1}"#, None),
            (r#"{"version":0,"brokerEpoch":99999999999999999999}"#, None),
            (r#"{"version":0}"#, None),
            ("", None),
        ] {
            assert_eq!(epoch_in(mark.as_bytes()), epoch, "{mark}");
        }
    }
}
