//! Results of deterministic functions, each of which is computed once.

use std::hash::Hash;

use foldhash::HashMap;
use parking_lot::Mutex;

/// The results of one function, by its argument.
pub(crate) struct Memo<K, V>(Mutex<HashMap<K, V>>);

impl<K: Eq + Hash, V: Clone> Memo<K, V> {
    /// Returns the result for `key`, which `compute` gives the first time.
    pub(crate) fn get_or_compute(&self, key: K, compute: impl FnOnce(&K) -> V) -> V {
        self.0.lock().entry(key).or_insert_with_key(compute).clone()
    }
}

impl<K, V> Default for Memo<K, V> {
    fn default() -> Memo<K, V> {
        Memo(Mutex::default())
    }
}
