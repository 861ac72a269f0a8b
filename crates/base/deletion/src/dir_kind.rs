//! The names of all files and directories that Apache Kafka or any version of Ottla writes.
//!
//! A name that is missing here is never removed, and doesn't follow its log to another log directory. So a new file
//! needs its name here, and no name ever leaves. `docs/reference/files.md` describes the files.

use host::DirEntry;

/// The purpose of a directory, which decides the names that may be removed from it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DirKind {
    /// A log directory, or the directory of `metadata.log.dir`.
    Data,
    /// The directory of a partition's log, also under the name of a deleted log, an unfinished copy or a stray.
    Log,
    /// The directory that holds a staged log.
    Staged,
    /// The directory `previous` of a log, or the directory of a log in `quarantine`.
    SetAside,
    /// `quarantine`.
    Quarantine,
    /// `__cluster_metadata-0`.
    MetadataLog,
    /// `cluster-metadata`.
    Quorum,
    /// `tls`.
    Certificates,
    /// The directory of a temporary cluster.
    TemporaryCluster,
    /// The directory with the data directories of a temporary cluster.
    TemporaryNodes,
    /// The directory with the profiles of the command line.
    Profiles,
    /// A directory of a backup, with the batches of a topic or the states of earlier runs.
    Backup,
    /// Any directory or prefix in a bucket that `ottla doctor` tests.
    TestedStore,
    /// The directory or the prefix of tiered storage, or any directory in it.
    Tier,
}

/// The extensions of a log's files whose names begin with an offset.
const EXTENSIONS: &[&str] =
    &["log", "index", "timeindex", "txnindex", "txnjournal", "snapshot", "aborted", "damage", "windows"];
/// The suffixes of such files while they enter or leave their log.
const STATES: &[&str] = &["cleaned", "swap", "deleted", "previous", "part", "tmp"];
/// The other files of a log.
const LOG_FILES: &[&str] = &[
    "leader-epoch-checkpoint",
    "partition.metadata",
    "remote_log_snapshot",
    "append-times",
    "last-abort",
    "may-be-committed",
    "offset-gaps",
    "partition.metadata.copy",
    "partition.moved",
    "remote-log",
    "sealed-segments",
    "stray-start",
    "unclean-repairs",
    "verified",
];
/// The files of a data directory, besides those whose names begin with `.ottla-`.
const DATA_FILES: &[&str] = &[
    ".kafka_cleanshutdown",
    ".lock",
    "bootstrap.checkpoint",
    "cleaner-offset-checkpoint",
    "log-start-offset-checkpoint",
    "meta.properties",
    "recovery-point-offset-checkpoint",
    "replication-offset-checkpoint",
];

impl DirKind {
    /// Returns the kind of the directory `name` of a log, a deleted log, an unfinished copy, a stray or a staged log.
    pub fn of_log(name: &str) -> DirKind {
        if name.starts_with("ottla-staged-") && name.ends_with("-delete") { DirKind::Staged } else { DirKind::Log }
    }

    /// Returns whether Ottla or Apache Kafka writes an entry of this name and type into such a directory.
    pub fn has(self, entry: &DirEntry) -> bool {
        if entry.is_dir { self.subdirectory(&entry.name).is_some() } else { self.has_file(&entry.name) }
    }

    /// Returns whether Ottla or Apache Kafka writes a file called `name` into such a directory.
    pub fn has_file(self, name: &str) -> bool {
        // Each file is written under this suffix first.
        let name = name.strip_suffix(".tmp").unwrap_or(name);
        let extension = extension_after_offset(name);
        match self {
            DirKind::Data => DATA_FILES.contains(&name) || name.starts_with(".ottla-"),
            DirKind::Log => LOG_FILES.contains(&name) || extension.is_some_and(|one| EXTENSIONS.contains(&one)),
            // A topic may have the name of these directories.
            DirKind::Staged => name == "staged" || DirKind::Log.has_file(name),
            DirKind::SetAside => {
                matches!(name, "range" | "results" | "copy")
                    || matches!(
                        extension,
                        Some("log" | "" | "truncated" | "missing" | "replaced" | "accepted" | "outdated" | "short")
                    )
            }
            DirKind::MetadataLog => {
                name == "quorum-state" || extension == Some("checkpoint") || DirKind::Log.has_file(name)
            }
            DirKind::Quorum => matches!(without_old(name), "journal" | "state" | "terms" | "snapshot" | "log"),
            DirKind::Certificates => matches!(name, "ca.pem" | "ca-key.pem" | "node.pem" | "server.pem"),
            DirKind::TemporaryCluster => name == ".lock",
            DirKind::Profiles => name.ends_with(".json"),
            DirKind::Backup => name.ends_with(".batches") || name.strip_suffix(".json").is_some_and(is_number),
            DirKind::TestedStore => name.strip_prefix("ottla-doctor-").is_some_and(is_number),
            DirKind::Tier => {
                matches!(name, ".lock" | "marker" | "manifest")
                    || name.strip_prefix("claim.").is_some_and(|broker| broker.parse::<i32>().is_ok())
                    || name.starts_with("hold.")
                    || matches!(extension, Some("log" | "meta" | "page"))
            }
            DirKind::Quarantine | DirKind::TemporaryNodes => false,
        }
    }

    /// Returns the kind of the directory `name` in such a directory; `None` if neither Ottla nor Kafka creates it.
    pub(crate) fn subdirectory(self, name: &str) -> Option<DirKind> {
        Some(match (self, without_old(name)) {
            (DirKind::Data, "cluster-metadata" | "cluster-metadata.tmp") => DirKind::Quorum,
            (DirKind::Data, "__cluster_metadata-0") => DirKind::MetadataLog,
            (DirKind::Data, "quarantine") => DirKind::Quarantine,
            (DirKind::Data, "tls") => DirKind::Certificates,
            (DirKind::Data | DirKind::TemporaryNodes, "tier") | (DirKind::Tier, _) => DirKind::Tier,
            (DirKind::Data, _) if is_log_name(log_of(name)) => DirKind::of_log(name),
            (DirKind::Log | DirKind::Staged, _) if name == "previous" => DirKind::SetAside,
            (DirKind::Staged, _) if name == "log" => DirKind::Log,
            (DirKind::Quarantine, _) if name == "log" || is_log_name(log_of(name)) => DirKind::SetAside,
            (DirKind::TemporaryCluster, _) if name == "nodes" => DirKind::TemporaryNodes,
            (DirKind::TemporaryNodes, _) if is_number(name) => DirKind::Data,
            _ => return None,
        })
    }
}

/// Returns whether `name` is exactly what a broker calls the directory of a partition: `<topic>-<partition>`.
pub fn is_log_name(name: &str) -> bool {
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    name.rsplit_once('-').is_some_and(|(topic, index)| {
        let is_index = is_number(index) && index.parse::<i32>().is_ok() && (index == "0" || !index.starts_with('0'));
        is_index && !topic.is_empty() && topic.bytes().all(is_legal)
    })
}

/// Returns `name` without the end that Kafka gives to a deleted log, an unfinished copy or a stray.
pub(crate) fn log_of(name: &str) -> &str {
    let log = || {
        let (log, end) = name.rsplit_once('.')?;
        let (id, kind) = end.split_once('-')?;
        let is_id = id.len() == 32 && id.bytes().all(|byte| byte.is_ascii_hexdigit());
        (is_id && matches!(kind, "delete" | "future" | "stray")).then_some(log)
    };
    log().unwrap_or(name)
}

/// Returns whether the file `name` is a segment that has neither left its log nor is about to enter it.
pub(crate) fn is_segment(name: &str) -> bool {
    name.ends_with(".log") && extension_after_offset(name) == Some("log")
}

/// Returns the extension of a file whose name begins with an offset in 20 digits, or an empty text if it has none.
/// More numbers may precede the extension, and [`STATES`] may follow. Returns `None` for all other names.
fn extension_after_offset(name: &str) -> Option<&str> {
    let mut parts = name.split('.');
    let numbers = parts.next()?;
    if numbers.split('-').next()?.len() != 20 || !numbers.split('-').all(is_number) {
        return None;
    }
    let mut words = parts.skip_while(|part| is_number(part));
    let extension = words.next().unwrap_or_default();
    words.all(|word| STATES.contains(&word)).then_some(extension)
}

/// Returns `name` without the `.<number>-old` of metadata that was set aside.
fn without_old(name: &str) -> &str {
    let parts = name.strip_suffix("-old").and_then(|name| name.rsplit_once('.'));
    parts.filter(|(_, number)| is_number(number)).map_or(name, |(name, _)| name)
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

#[cfg(test)]
mod tests;
