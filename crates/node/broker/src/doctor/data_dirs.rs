//! Checks the data directories: owner, lock, identity, disk space, filesystem and damaged segments.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use config::Config;
use host::{Disk, system};

use super::finding::DoctorFinding;
use crate::start::kafka_data_dir_takeover::{self, KafkaReplacementError, ReplacedKafkaNodeRole};
use crate::start::{directories, meta_properties};

/// The free space in bytes below which `ottla doctor` warns that the disk is nearly full.
const FREE_BYTES_LOW: u64 = 1 << 30;
/// The free space in bytes below which the broker refuses records, see `storage::room`.
const FREE_BYTES_MIN: u64 = 32 << 20;
/// The number of free inodes below which `ottla doctor` warns: each segment needs a few files.
const FREE_INODES_LOW: u64 = 10_000;

/// The filesystems that are unsuitable for logs, with the reasons, which `ottla doctor` reports.
const BAD_FILESYSTEMS: [(&str, &str); 7] = [
    ("tmpfs", "it is in memory, so all data is lost when the machine stops"),
    ("ramfs", "it is in memory, so all data is lost when the machine stops"),
    ("overlay", "it belongs to a container, so all data is lost with the container; mount a volume"),
    ("nfs", "locks and flushes of a network filesystem are less reliable than those of a local disk"),
    ("nfs4", "locks and flushes of a network filesystem are less reliable than those of a local disk"),
    ("cifs", "locks and flushes of a network filesystem are less reliable than those of a local disk"),
    ("vfat", "it has no permissions and no fast preallocation"),
];

/// The directories in which systemd-tmpfiles deletes old files, so that `ottla doctor` warns about data there.
const CLEANED_DIRS: [&str; 2] = ["/tmp", "/var/tmp"];

/// Checks all data directories and adds the results to `findings`. Returns whether a running broker uses one of the
/// directories.
pub fn examine(disk: &Disk, config: &Config, replaces_kafka: bool, findings: &mut Vec<DoctorFinding>) -> bool {
    let mut dirs = config.log_dirs.clone();
    let made: Vec<_> = dirs.iter().map(|_| None).collect();
    if let Err(error) = directories::refuse_same(&dirs, &made) {
        findings.push(DoctorFinding::fail("data", error.to_string(), "nothing was changed"));
    }
    if !dirs.iter().any(|dir| is_metadata_dir(config, dir)) {
        dirs.push(config.metadata_dir.clone());
    }
    if !disk.exists(&config.metadata_dir.join("meta.properties")).unwrap_or(true)
        && let Err(error) = config.check_bootstrap()
    {
        findings.push(DoctorFinding::fail("config", error.to_string(), "correct the setting"));
    }
    let replaced = replaces_kafka.then(|| replaced(disk, config));
    let is_kafkas = matches!(replaced, Some(Ok(Some(_))));
    findings.extend(replaced.and_then(|replaced| match replaced {
        Ok(text) => text.map(|text| DoctorFinding::ok("identity", text)),
        Err(error) => Some(DoctorFinding::fail("identity", error.to_string(), "nothing was changed")),
    }));
    let examined = dirs.iter().map(|dir| examine_one(disk, config, (&dirs, is_kafkas), dir, findings));
    examined.fold(false, |is_running, one| is_running | one)
}

/// Returns whether `dir` is the directory of the metadata log, also if the configuration names that directory by
/// another path.
fn is_metadata_dir(config: &Config, dir: &Path) -> bool {
    dir == config.metadata_dir || system::is_same(dir, &config.metadata_dir).unwrap_or(false)
}

/// Returns a text on the node of Apache Kafka as which a start would continue; `None` if the directories are Ottla's
/// already.
fn replaced(disk: &Disk, config: &Config) -> Result<Option<String>, KafkaReplacementError> {
    let log_dirs: Vec<&Path> =
        config.log_dirs.iter().map(PathBuf::as_path).filter(|dir| disk.read_dir(dir).is_ok()).collect();
    let replaced = kafka_data_dir_takeover::examine(disk, config, &log_dirs)?;
    Ok(replaced.map(|replaced| {
        let role = match replaced {
            ReplacedKafkaNodeRole::Broker => "broker",
            ReplacedKafkaNodeRole::Controller => "controller",
        };
        format!("the start continues as the {role} of Apache Kafka that has closed the directories")
    }))
}

/// Examines the data directory `dir`, one of `dirs`. With `is_kafkas`, they belong to a node of Apache Kafka as which a
/// start would continue.
fn examine_one(
    disk: &Disk,
    config: &Config,
    (dirs, is_kafkas): (&[PathBuf], bool),
    dir: &Path,
    findings: &mut Vec<DoctorFinding>,
) -> bool {
    let lost = directories::refuse_lost(disk, &config.metadata_dir, dir, dirs).map_err(|error| error.to_string());
    let entries = match disk.read_dir(dir) {
        Ok(entries) => entries,
        Err(error) if error.kind() == ErrorKind::NotFound => {
            absent(disk, dir, findings);
            findings.extend(lost.err().map(|error| DoctorFinding::fail("identity", error, "nothing was changed")));
            return false;
        }
        Err(error) => {
            let text = format!("{}: {error}", dir.display());
            findings.push(DoctorFinding::fail(
                "data",
                text,
                "give the broker's user access to it, or choose another directory with --data",
            ));
            return false;
        }
    };
    findings.push(writable(dir));
    owner(dir, findings);
    let is_running = lock(dir, findings);
    let beside = (!is_metadata_dir(config, dir)).then_some(config.metadata_dir.as_path());
    // A node that has joined a cluster got its id from there, and need not have it in its settings.
    let stored = meta_properties::membership(disk, &config.metadata_dir).ok().flatten().map(|member| member.node);
    let node_id = config.cluster.node_id.or(stored).unwrap_or(config.node_id);
    let owner = meta_properties::examine(disk, dir, node_id, beside).map_err(|error| error.to_string());
    findings.extend(match lost.and(owner) {
        _ if is_kafkas => None,
        Ok(owner) => Some(DoctorFinding::ok("identity", owner)),
        Err(error) => Some(DoctorFinding::fail("identity", error, "nothing was changed")),
    });
    if !is_running
        && entries.iter().any(|entry| entry.name == meta_properties::METADATA || entry.name == meta_properties::FILE)
    {
        let is_clean = entries.iter().any(|entry| entry.name == ".kafka_cleanshutdown");
        let text = if is_clean {
            "the last broker shut down gracefully"
        } else {
            "the last broker did not shut down gracefully"
        };
        let how = if is_clean { "" } else { ": the next start recovers its logs" };
        findings.push(DoctorFinding::ok("shutdown", format!("{text}{how}")));
    }
    disk_space(dir, findings);
    filesystem(disk, dir, findings);
    cleaned_dir(dir, findings);
    damage(disk, dir, findings);
    is_running
}

/// Checks whether the first start can create the missing directory `dir`, and whether its disk is suitable.
fn absent(disk: &Disk, dir: &Path, findings: &mut Vec<DoctorFinding>) {
    let parent =
        dir.ancestors().skip(1).map(|parent| if parent.as_os_str().is_empty() { Path::new(".") } else { parent });
    let Some(parent) = parent.into_iter().find(|parent| system::space(parent).is_ok()) else { return };
    findings.push(match system::may_write(parent) {
        Ok(()) => {
            DoctorFinding::ok("data", format!("{} does not exist yet; the first start creates it", dir.display()))
        }
        Err(error) => {
            let text = format!("{} cannot be created: {}: {error}", dir.display(), parent.display());
            DoctorFinding::fail(
                "data",
                text,
                "create it and give it to the broker's user, or choose another directory with --data",
            )
        }
    });
    disk_space(parent, findings);
    filesystem(disk, parent, findings);
    cleaned_dir(dir, findings);
}

fn writable(dir: &Path) -> DoctorFinding {
    match system::may_write(dir) {
        Ok(()) => DoctorFinding::ok("data", format!("{} can be read and written", dir.display())),
        Err(error) => {
            let text = format!("{}: {error}", dir.display());
            DoctorFinding::fail("data", text, "run as its owner, or give it to the broker's user with chown -R")
        }
    }
}

fn owner(dir: &Path, findings: &mut Vec<DoctorFinding>) {
    if let Ok((owner, user)) = system::owner_and_user(dir)
        && owner != user
    {
        let text = format!("{} belongs to user {owner}, and this is user {user}", dir.display());
        findings.push(DoctorFinding::warn(
            "owner",
            text,
            "each user may not be able to read the other's files: run the broker as the owner",
        ));
    }
}

/// Finds out by the lock of the directory `dir` whether a running broker uses it, and adds the result to `findings`.
/// Returns `true` if one does.
fn lock(dir: &Path, findings: &mut Vec<DoctorFinding>) -> bool {
    match system::lock_holder(dir) {
        Ok(None) => findings.push(DoctorFinding::ok("lock", "no broker uses the directory")),
        Ok(Some(pid)) => {
            let text = format!("process {pid} uses the directory: {}", system::command_line(pid));
            findings.push(DoctorFinding::warn(
                "lock",
                text,
                "a second broker cannot use the directory; stop the first one before you start another",
            ));
            return true;
        }
        Err(error) => {
            findings.push(DoctorFinding::warn(
                "lock",
                format!("cannot determine which process uses the directory: {error}"),
                "",
            ));
        }
    }
    false
}

fn disk_space(dir: &Path, findings: &mut Vec<DoctorFinding>) {
    let Ok(space) = system::space(dir) else { return };
    let gib = |bytes: u64| format!("{:.1} GiB", bytes as f64 / f64::from(1 << 30));
    let text = format!("{} of {} are free", gib(space.available_bytes), gib(space.bytes));
    let advice = "free some disk space, or lower retention.ms and retention.bytes";
    findings.push(match space.available_bytes {
        ..FREE_BYTES_MIN => DoctorFinding::fail("room", format!("{text}: the broker refuses records"), advice),
        bytes if bytes < FREE_BYTES_LOW => DoctorFinding::warn("room", text, advice),
        _ => DoctorFinding::ok("room", text),
    });
    if space.inodes > 0 && space.available_inodes < FREE_INODES_LOW {
        let text = format!("the filesystem has space for {} more files", space.available_inodes);
        findings.push(DoctorFinding::warn(
            "inodes",
            text,
            "each segment needs three or four files; delete others or enlarge the filesystem",
        ));
    }
}

fn filesystem(disk: &Disk, dir: &Path, findings: &mut Vec<DoctorFinding>) {
    let Ok(Some(mount)) = system::mount_of(dir) else { return };
    let text = format!("{} on {}", mount.kind, mount.point);
    let has = |option: &str| mount.options.iter().any(|known| known == option);
    if let Some((_, why)) = BAD_FILESYSTEMS.iter().find(|(kind, _)| *kind == mount.kind) {
        findings.push(DoctorFinding::warn("filesystem", format!("{text}: {why}"), "choose a directory on ext4 or xfs"));
    } else if has("ro") {
        findings.push(DoctorFinding::fail(
            "filesystem",
            format!("{text} is read-only"),
            "mount it read-write; dmesg may have the reason",
        ));
    } else if has("nobarrier") || has("barrier=0") {
        let text = format!("{text} is mounted without barriers");
        findings.push(DoctorFinding::warn(
            "filesystem",
            text,
            "a power failure may lose flushed records; mount it with barriers",
        ));
    } else if !disk.sync_filesystem_is_complete(dir).unwrap_or(false) {
        findings.push(DoctorFinding::warn(
            "filesystem",
            format!("{text}: syncfs is not known to work there, so the broker syncs each file on its own"),
            "--durable, startup, shutdown and the creation of topics are slower with many partitions, and records are \
             durable only if the filesystem obeys fsync; ext4, xfs and btrfs have neither limit",
        ));
    } else {
        findings.push(DoctorFinding::ok("filesystem", text));
    }
    if has("sync") {
        findings.push(DoctorFinding::warn(
            "filesystem",
            "the mount option sync flushes every write",
            "mount it without this option",
        ));
    }
}

fn cleaned_dir(dir: &Path, findings: &mut Vec<DoctorFinding>) {
    let dir = std::path::absolute(dir).unwrap_or_else(|_| dir.to_path_buf());
    if let Some(cleaned) = CLEANED_DIRS.iter().find(|cleaned| dir.starts_with(cleaned)) {
        let text = format!("{} is below {cleaned}, where the system deletes old files", dir.display());
        findings.push(DoctorFinding::warn("data", text, "records would be lost: choose another directory in log.dirs"));
    }
}

fn damage(disk: &Disk, dir: &Path, findings: &mut Vec<DoctorFinding>) {
    let mut damaged = Vec::new();
    // Nobody reads or repairs the logs of deleted topics.
    let entries = disk.read_dir(dir).unwrap_or_default();
    for log in entries.iter().filter(|entry| entry.is_dir && !entry.name.ends_with("-delete")) {
        let files = disk.read_dir(&dir.join(&log.name)).unwrap_or_default();
        damaged.extend(
            files
                .iter()
                .filter(|file| file.name.ends_with(".damage"))
                .map(|file| format!("{}/{}", log.name, file.name)),
        );
    }
    if damaged.is_empty() {
        let text = "no file is known to have damaged bytes; `ottla cluster --check` also reports missing segments";
        findings.push(DoctorFinding::ok("damage", text));
        return;
    }
    let shown = damaged.iter().take(10).cloned().collect::<Vec<_>>().join(", ");
    let text = format!("damaged segments ({}): {shown}", damaged.len());
    let advice = "check the disk; a running broker repairs them if another one has the partition in sync, and consumers get errors there until then; `ottla log dump` shows the damage";
    findings.push(DoctorFinding::warn("damage", text, advice));
}
