//! Finds the keys that lie in several partitions, as after partitions were added.
//!
//! Partitions have no common order, and compaction works within each. So none of the last records of such a key is
//! known to be its present value.

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, HashMap};
use std::hash::{BuildHasher, RandomState};

use client::{ConsumerRecord, PartitionIndex};

use crate::escape::{KeptControlChars, escaped};
use crate::formatting::{count, plural};

/// The largest number of keys in several partitions that are told apart.
const SPLIT_KEYS_MAX: usize = 20_000;
/// The number of keys that the warning names, and the number of bytes that it shows of each.
const NAMES_MAX: usize = 10;
const NAME_BYTES_MAX: usize = 100;

/// The keys of one topic so far, by their hashes.
pub struct SplitKeys {
    hasher: RandomState,
    /// The first partition of each key, and whether its last record there has a value.
    firsts: HashMap<u64, (PartitionIndex, bool)>,
    split: HashMap<u64, SplitKey>,
    keys_max: usize,
    /// `true` if a key had no room.
    is_incomplete: bool,
}

struct SplitKey {
    name: Vec<u8>,
    /// The partitions with the key, each with `true` if its last record has a value.
    partitions: BTreeMap<PartitionIndex, bool>,
}

impl SplitKeys {
    /// Begins a search that remembers up to `keys_max` keys, with about 30 bytes each.
    pub fn new(keys_max: usize) -> SplitKeys {
        let hasher = RandomState::new();
        SplitKeys { hasher, firsts: HashMap::new(), split: HashMap::new(), keys_max, is_incomplete: false }
    }

    /// Takes the next record of its partition.
    pub fn note(&mut self, record: &ConsumerRecord) {
        let Some(key) = &record.key else { return };
        let hash = self.hasher.hash_one(key);
        let last = (record.partition, record.value.is_some());
        if let Some(split) = self.split.get_mut(&hash) {
            split.partitions.extend([last]);
            return;
        }

        let has_room = self.firsts.len() < self.keys_max;
        match self.firsts.entry(hash) {
            Entry::Vacant(entry) if has_room => _ = entry.insert(last),
            Entry::Occupied(mut entry) if entry.get().0 == record.partition => _ = entry.insert(last),
            Entry::Occupied(entry) if self.split.len() < SPLIT_KEYS_MAX => {
                let name = key[..key.len().min(NAME_BYTES_MAX)].to_vec();
                self.split.insert(hash, SplitKey { name, partitions: BTreeMap::from([*entry.get(), last]) });
            }
            _ => self.is_incomplete = true,
        }
    }

    /// Returns the warning that names the keys of `topic` which have a value, and lie in several partitions; `None` if
    /// there are known to be none.
    pub fn warning(&self, topic: &str) -> Option<String> {
        let with_value = self.split.values().filter(|key| key.partitions.values().any(|has_value| *has_value));
        let mut keys: Vec<&SplitKey> = with_value.collect();
        if keys.is_empty() {
            let checked = count(self.firsts.len() as u64);
            let text = format!("only {checked} keys of `{topic}` were checked for records in several partitions");
            return self.is_incomplete.then_some(text);
        }

        keys.sort_unstable_by_key(|key| &key.name);
        let names: Vec<String> = keys.iter().take(NAMES_MAX).map(|key| key.describe()).collect();
        let at_least = if self.is_incomplete { "at least " } else { "" };
        let others = if keys.len() > NAMES_MAX { ", and others" } else { "" };
        Some(format!(
            "`{topic}` has {at_least}{} in several partitions, whose values may have been replaced or deleted in another \
             one: {}{others}",
            plural(keys.len() as u64, "key"),
            names.join(", ")
        ))
    }
}

impl SplitKey {
    fn describe(&self) -> String {
        let partitions: Vec<String> = self.partitions.keys().map(PartitionIndex::to_string).collect();
        format!("`{}` in {}", escaped(&self.name, KeptControlChars::Nothing), partitions.join(" and "))
    }
}
