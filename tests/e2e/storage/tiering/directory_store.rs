//! A store in a temporary directory.

use std::fs;
use std::path::{Path, PathBuf};

use harness::Broker;
use tempfile::TempDir;

use super::options;
use crate::replication::Nodes;

pub struct DirectoryStore(TempDir);

impl DirectoryStore {
    pub fn new() -> DirectoryStore {
        let store = DirectoryStore(tempfile::tempdir().unwrap());
        fs::create_dir(store.path()).unwrap();
        store
    }

    pub fn path(&self) -> PathBuf {
        self.0.path().join("archive")
    }

    pub fn options(&self, settings: &[&str]) -> Vec<String> {
        options(&format!("file://{}", self.path().display()), settings)
    }

    /// Starts a new cluster of one node with this store.
    pub fn broker(&self, settings: &[&str]) -> Broker {
        Broker::own(&self.options(settings).iter().map(String::as_str).collect::<Vec<_>>())
    }

    /// Starts a new cluster of three nodes with this store.
    pub fn nodes(&self) -> Nodes {
        Nodes::start_at(3, |id| (Default::default(), self.options(&[&format!("node.id={id}")])))
    }

    /// Leaves an empty directory in the place of the store, as a disk does that is not mounted.
    pub fn unmount(&self) {
        fs::rename(self.path(), self.0.path().join("away")).unwrap();
        fs::create_dir(self.path()).unwrap();
    }

    pub fn mount(&self) {
        fs::rename(self.0.path().join("away"), self.path()).expect("no broker writes to a store without its marker");
    }

    /// Returns the files whose names end with `suffix`. Those of a partition are in the order of their offsets.
    pub fn objects(&self, suffix: &str) -> Vec<PathBuf> {
        let mut files = files_below(&self.path());
        let is_wanted = |path: &str| path.ends_with(suffix) && !path.ends_with(".lock") && !path.contains("/claim.");
        files.retain(|file| is_wanted(file.to_str().unwrap()));
        files.sort();
        files
    }

    #[track_caller]
    pub fn await_count(&self, suffix: &str, count: usize) {
        assert_eventually!(self.objects(suffix).len() == count, "not {count}: {:?}", self.objects(suffix));
    }

    /// Waits until the store has nothing but the marker and the claims of its cluster.
    #[track_caller]
    pub fn await_empty(&self) {
        assert_eventually!(self.objects("") == self.objects("/marker"), "the store has {:?}", self.objects(""));
    }
}

fn files_below(dir: &Path) -> Vec<PathBuf> {
    // A broker may remove the directory meanwhile.
    let paths = fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
    paths.flat_map(|path| if path.is_file() { vec![path] } else { files_below(&path) }).collect()
}
