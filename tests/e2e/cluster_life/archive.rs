//! The store of the tiered topics, and its faults. Producers must continue during each of them.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use super::life::Life;
use crate::cli::json_lines;
use crate::replication::disks::Disks;

/// The tiered topics. Between them they have groups, a queue, transactions, forks, undeletes and backups.
const TIERED: [&str; 4] = ["orders", "invoices", "jobs", "credits"];
/// The local retention, and the `segment.ms` of the tiered topics.
const LOCAL_RETENTION: Duration = Duration::from_secs(5);

/// A directory on a disk of its own, which all machines share.
pub struct Archive(Disks);

/// A fault that strikes the store, and ends.
#[derive(Clone, Copy, Debug)]
pub enum StoreFault {
    Away,
    Full,
    /// Writes hang, while reads work.
    Hung,
}

impl StoreFault {
    pub const ALL: [StoreFault; 3] = [StoreFault::Away, StoreFault::Full, StoreFault::Hung];
}

impl Archive {
    pub fn mount() -> Archive {
        let archive = Archive(Disks::mount().unwrap_or_else(|reason| testkit::cannot_run(reason)));
        fs::create_dir(archive.path()).unwrap();
        archive
    }

    pub fn settings(&self) -> [String; 2] {
        [format!("ottla.tier.url=file://{}", self.path().display()), "remote.log.manager.task.interval.ms=1000".into()]
    }

    /// Lets `fault` last for so long that uploads and releases become due. `check` returns the cluster's problems.
    pub fn strike(&self, fault: StoreFault, life: &Life, check: impl Fn() -> Result<(), Vec<String>>) {
        let is_named = || {
            let problems = check().err().ok_or("it passes")?.join("; ");
            problems.contains(self.path().to_str().unwrap()).then_some(()).ok_or(problems)
        };
        let last = || {
            life.note(format!("{fault:?} has struck the store"));
            testkit::pass_time(LOCAL_RETENTION, "the length of the fault");
            // An upload may take minutes before it counts as late.
            if !matches!(fault, StoreFault::Hung) {
                life.insist(format!("`cluster --check` names the store during {fault:?}"), is_named);
            }
            life.await_progress(format!("{fault:?} of the store"));
            life.note(format!("{fault:?} ends"));
        };
        match fault {
            StoreFault::Away => {
                let away = self.path().with_file_name("away");
                fs::rename(self.path(), &away).unwrap();
                last();
                fs::rename(away, self.path()).expect("no broker creates the store again");
            }
            StoreFault::Full => {
                let _ballast = self.0.fill(0);
                last();
            }
            StoreFault::Hung => {
                let _frozen = self.0.freeze(0);
                last();
            }
        }
    }

    fn path(&self) -> PathBuf {
        self.0.path(0).join("archive")
    }
}

/// Turns tiered storage on for the topics of the applications.
pub fn tier_topics(life: &Life) {
    let ms = LOCAL_RETENTION.as_millis();
    let configs = format!("--set remote.storage.enable=true --set local.retention.ms={ms} --set segment.ms={ms}");
    for topic in TIERED {
        life.ottla(&format!("topic alter {topic} {configs}")).unwrap();
    }
}

/// Checks that uploads and removals catch up once the writers have stopped.
pub fn check_end(life: &Life) {
    life.insist("only the store has the orders in the end", || {
        let partitions = json_lines(life.ottla("tier status orders --json")?.as_bytes());
        let behind = partitions.iter().find(|one| one["known"] != true || one["earliest_local"] != one["latest"]);
        behind.map_or(Ok(()), |one| Err(one.to_string()))
    });
    life.insist("forks finish their copies, and discarded topics leave no object", || {
        life.ottla("tier status")?.lines().find(|line| line.contains(" still ")).map_or(Ok(()), |line| Err(line.into()))
    });
}
