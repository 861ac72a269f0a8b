//! Tells the objects of a backup from those of others, and finds the unused ones.

use std::collections::{BTreeSet, HashMap};
use std::ops::ControlFlow;

use store::Store;

use super::objects::failure;
use crate::error::BackupError;
use crate::manifest::Manifest;
use crate::names::{self, HARMLESS, MANIFEST, RUNS, TOPICS};

/// The largest number of unknown objects that are reported. A bucket may have any number of them.
const UNKNOWN_MAX: usize = 10_000;

/// The objects under the prefix of a backup.
#[derive(Default)]
pub struct Listing {
    /// The sizes of the data files and of the states of runs, by key.
    pub sizes: HashMap<String, u64>,
    /// The runs whose states are stored.
    pub runs: BTreeSet<u32>,
    unknown: Vec<String>,
}

/// The meaning of a key.
enum KeyKind {
    /// A data file of the run with this number.
    Data(u32),
    /// The state of the run with this number.
    State(u32),
    Manifest,
    /// The lease, the marker of a folder, or a leftover from a copied directory.
    Harmless,
    Unknown,
}

impl KeyKind {
    fn of(key: &str, size: u64) -> KeyKind {
        match key.split('/').collect::<Vec<_>>()[..] {
            [TOPICS, topic, name] if names::is_topic_dir(topic) => {
                names::writer_of_data_file(name).map_or(KeyKind::Unknown, KeyKind::Data)
            }
            [RUNS, name] => names::writer_of_run_file(name).map_or(KeyKind::Unknown, |next| KeyKind::State(next - 1)),
            [MANIFEST] => KeyKind::Manifest,
            [TOPICS | RUNS] | [TOPICS, _] if size == 0 => KeyKind::Harmless,
            [name] if HARMLESS.contains(&name) => KeyKind::Harmless,
            _ => KeyKind::Unknown,
        }
    }
}

impl Listing {
    pub fn read(store: &Store) -> Result<Listing, BackupError> {
        let mut listing = Listing::default();
        let listed = store.list("", |key, size| {
            listing.add(key, size);
            ControlFlow::Continue(())
        });
        listed.map(|()| listing).map_err(failure(store, ""))
    }

    fn add(&mut self, key: &str, size: u64) {
        match KeyKind::of(key, size) {
            KeyKind::Data(_) => self.sizes.extend([(key.to_owned(), size)]),
            KeyKind::State(run) => {
                self.sizes.insert(key.to_owned(), size);
                self.runs.insert(run);
            }
            KeyKind::Unknown if self.unknown.len() < UNKNOWN_MAX => self.unknown.push(key.to_owned()),
            _ => {}
        }
    }

    /// Returns the keys that the runs up to `last_run` have written, and that `manifest` doesn't name.
    pub fn unused(mut self, manifest: &Manifest, last_run: u32) -> Vec<String> {
        for key in names::keys_in(manifest) {
            self.sizes.remove(&key);
        }
        self.sizes.retain(|key, size| match KeyKind::of(key, *size) {
            KeyKind::Data(run) => run <= last_run,
            // The next run writes the state of the latest one under the same name as an interrupted run did.
            KeyKind::State(run) => run < manifest.run,
            _ => false,
        });
        self.sizes.into_keys().collect()
    }

    /// Returns the unknown keys, and those of runs after `last_run`: somebody may have put an older manifest back.
    pub fn foreign(mut self, last_run: u32) -> BTreeSet<String> {
        self.sizes.retain(|key, size| match KeyKind::of(key, *size) {
            KeyKind::Data(run) | KeyKind::State(run) => run > last_run,
            _ => false,
        });
        self.sizes.into_keys().chain(self.unknown).collect()
    }
}

/// Fails if `store` has objects. Reads no more of the listing than needed.
pub fn check_empty(store: &Store) -> Result<(), BackupError> {
    let mut is_empty = true;
    let listed = store.list("", |key, size| {
        is_empty = matches!(KeyKind::of(key, size), KeyKind::Harmless);
        if is_empty { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    });
    listed.map_err(failure(store, ""))?;
    is_empty.then_some(()).ok_or_else(|| BackupError::NotEmpty(store.name_of("")))
}
