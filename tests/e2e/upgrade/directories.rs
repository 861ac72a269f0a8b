//! Tests with the directories that releases have written, and the generator of such directories.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use harness::clocks::Clocks;
use harness::{ottla_binary, repository_path, revision, unused_address};

use super::release::{Release, WITH_BACKUPS, WITH_FLUSH_JOURNAL};
use super::site::Site;
use super::{content, continuation, flush_journal, state};

/// Makes a module with tests for the directories of each release.
macro_rules! tests_of_releases {
    ($($module:ident: $version:literal,)+) => {
        const TESTED: &[&str] = &[$($version),+];
        $(mod $module {
            use super::*;

            #[test]
            fn one_killed_node_opens_whole() {
                Stored::golden($version, 1).assert_opens_after_kill();
            }

            #[test]
            fn one_stopped_node_opens_whole() {
                Stored::golden($version, 1).assert_opens_after_stop();
            }

            #[test]
            fn three_killed_nodes_open_whole() {
                Stored::golden($version, 3).assert_opens_after_kill();
            }

            #[test]
            fn three_stopped_nodes_open_whole() {
                Stored::golden($version, 3).assert_opens_after_stop();
            }
        })+
    };
}

tests_of_releases! {
    of_0_5_0: "0.5.0",
    of_0_16_0: "0.16.0",
    of_0_40_0: "0.40.0",
    of_0_41_0: "0.41.0",
}

#[test]
fn each_release_has_tests() {
    // The first release has the tests of data format 1.
    assert_eq!(Vec::from_iter(revision::releases().skip(1)), TESTED);
}

/// Runs the generator. With `OTTLA_GOLDEN=VERSION`, it writes the directories of that release to `tests/golden`.
/// Otherwise those of the last release go to a temporary directory.
#[test(long, needs_tools)]
fn new_directories_of_an_older_release_open_whole() {
    let (golden, temporary) = (std::env::var("OTTLA_GOLDEN").ok(), tempfile::tempdir().unwrap());
    for count in [1, 3] {
        let stored = match &golden {
            Some(version) => {
                let stored = Stored::golden(version, count);
                // Nodes call their stored addresses when they start elsewhere, so no test may ever listen on these.
                let mut ports = 11_001..;
                stored.write(|| format!("127.77.0.1:{}", ports.next().unwrap()));
                stored
            }
            None => {
                let stored = Stored { release: Release(revision::last()), count, dir: temporary.path().to_owned() };
                stored.write(unused_address);
                stored
            }
        };
        stored.assert_opens_after_kill();
        stored.assert_opens_after_stop();
    }
}

/// The files with a cluster of a release: its archives, and the state that the release has read from it.
struct Stored<'a> {
    release: Release<'a>,
    /// The number of nodes.
    count: usize,
    dir: PathBuf,
}

impl Stored<'_> {
    fn golden(version: &str, count: usize) -> Stored<'_> {
        Stored { release: Release(version), count, dir: repository_path("tests/golden").join(version) }
    }

    fn file(&self, suffix: &str) -> PathBuf {
        self.dir.join(format!("{}{suffix}", if self.count == 1 { "one-node" } else { "three-nodes" }))
    }

    /// Fills a new cluster of the release, whose nodes listen on the next addresses, and writes the files.
    fn write(&self, mut address: impl FnMut() -> String) {
        let mut site = Site::new(self.release, &revision::release(self.release.0), self.count, &mut address);
        let mut clocks = Vec::new();
        site.found(|node| clocks.push(Clocks::of(node)));
        content::fill(&mut site, &clocks, &address());
        let written = state::read(&site);
        fs::create_dir_all(&self.dir).unwrap();
        site.kill();
        if self.release.is_at_least(WITH_FLUSH_JOURNAL) {
            flush_journal::lose_other_copies(&site);
        }
        site.pack(&self.file("-killed.tar.gz"));
        site.start_again();
        state::assert_same(&written, &state::read(&site));
        site.stop();
        site.pack(&self.file("-stopped.tar.gz"));
        fs::write(self.file(".txt"), written.join("\n") + "\n").unwrap();
    }

    /// Opens an archive with the present binary, and asserts that it has the state that the release has read.
    fn open(&self, suffix: &str) -> (Site<'_>, Vec<String>) {
        let expected = Vec::from_iter(fs::read_to_string(self.file(".txt")).unwrap().lines().map(str::to_owned));
        let site = Site::open(self.release, &self.file(suffix), self.count);
        state::assert_same(&expected, &state::read(&site));
        (site, expected)
    }

    /// Checks the killed nodes. What their first start has converted must survive another kill.
    fn assert_opens_after_kill(&self) {
        let (mut site, expected) = self.open("-killed.tar.gz");
        // Three nodes have the same files, and take three times as long.
        if self.count == 1 {
            site.kill();
            site.start_again();
            state::assert_same(&expected, &state::read(&site));
        }
        continuation::assert_clients_go_on(&site);
    }

    /// Checks the stopped nodes, and their backup.
    fn assert_opens_after_stop(&self) {
        let (mut site, expected) = self.open("-stopped.tar.gz");
        if self.release.is_at_least(WITH_BACKUPS) {
            assert_backup_is_whole(&site, &expected);
        }
        continuation::assert_clients_go_on(&site);
        if site.has_growing_topics() {
            continuation::assert_topics_grow(&mut site);
        }
    }
}

/// Restores the site's backup into an empty cluster and compares that with the `expected` state. Then adds a run.
fn assert_backup_is_whole(site: &Site<'_>, expected: &[String]) {
    let mut target = Site::new(site.release, Path::new(ottla_binary()), 1, unused_address);
    target.found(|_| ());
    std::os::unix::fs::symlink(site.path("backup"), target.path("backup")).unwrap();
    let verified = site.objects("backup verify backup");
    assert!(verified.iter().all(|object| object["type"] != "warning"), "{verified:?}");
    target.run("restore backup", "");
    state::assert_same(&in_backup(expected), &in_backup(&state::read(&target)));
    target.run("restore backup --topic gone", "");
    assert_eq!(target.run("consume gone", ""), "read\nunread\n");

    let before = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis();
    site.run("produce reborn", "of the next run\n");
    let copied = site.objects("backup backup --topic reborn");
    assert!(copied.iter().any(|object| object["type"] == "topic" && object["records"] == 1), "{copied:?}");
    target.run("restore backup --topic reborn --to now", "");
    target.run(&format!("restore backup --topic reborn --to then --until @{before}"), "");
    assert_eq!(target.run("consume now", ""), "of the new topic\nof the next run\n");
    assert_eq!(target.run("consume then", ""), "of the new topic\n");
}

/// Returns the lines of a state that a restore must bring back.
fn in_backup(state: &[String]) -> Vec<String> {
    const KINDS: [&str; 11] = [
        "record",
        "config",
        "offset",
        "queue",
        "user",
        "acl",
        "quota",
        "subject",
        "compatibility",
        "schema",
        "decoded",
    ];
    // The first three topics are younger than the backup, and a restore writes to the fourth. No backup has the rest.
    const LEFT_OUT: [&str; 8] = [
        " pending",
        " remote",
        " durable",
        " _schemas",
        " __",
        " broker 1:",
        " client metrics ",
        " brokers: min.insync",
    ];
    let has_kind = |line: &&String| KINDS.contains(&line.split(' ').next().unwrap());
    let lines = state.iter().filter(has_kind).filter(|line| !LEFT_OUT.iter().any(|part| line.contains(part)));
    // The leader epochs of committed offsets mean nothing in another cluster.
    lines.map(|line| line.replace(", epoch 0,", ", epoch -1,")).collect()
}
