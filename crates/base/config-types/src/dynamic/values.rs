//! The configs that were set at run time for topics, brokers, groups and client metrics.

use std::ops::Bound;
use std::sync::Arc;

use rpds::RedBlackTreeMapSync;

/// The configs that were set for one resource, such as a topic, with their values as text. A missing key has its
/// default. Clones share their entries, because the controller keeps a mark for each growing topic in one such map.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Configs(RedBlackTreeMapSync<Arc<str>, Arc<str>>);

impl Configs {
    /// Returns the value that was set for a config; `None` if the default applies.
    pub fn value(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(|value| &**value)
    }

    /// Returns the keys and values of all configs that were set, sorted by key.
    pub fn iter(&self) -> impl Iterator<Item = (&Arc<str>, &Arc<str>)> {
        self.0.iter()
    }

    /// Returns the configs whose keys begin with `prefix`, without that prefix, sorted by key.
    pub fn below<'c>(&'c self, prefix: &'c str) -> impl Iterator<Item = (&'c str, &'c str)> {
        let from_prefix = self.0.range::<str, _>((Bound::Included(prefix), Bound::Unbounded));
        from_prefix.map_while(move |(key, value)| Some((key.strip_prefix(prefix)?, &**value)))
    }

    /// Returns whether all configs have their defaults.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Sets the config `key`, or resets it if `value` is `None`.
    pub fn assign(&mut self, key: &Arc<str>, value: Option<&Arc<str>>) {
        match value {
            Some(value) => self.0.insert_mut(Arc::clone(key), Arc::clone(value)),
            None => _ = self.0.remove_mut(key),
        }
    }
}
