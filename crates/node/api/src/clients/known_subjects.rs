//! [`KnownSubjects`]: the answers of the schema registry that a leader remembers for the validation of records.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::RwLock;
use record::framing::SchemaId;

/// The time for which a node relies on an answer, and so the time after which a deleted schema is refused.
const VALID_FOR: Duration = Duration::from_secs(60);
/// The number of ids at which a node forgets all.
const IDS_MAX: usize = 100_000;

/// The subjects of the ids that this node has found in the registry, each with the monotonic time of the answer. The
/// table only confirms an id and never refuses one, so a schema that was just registered is never refused.
#[derive(Default)]
pub struct KnownSubjects(RwLock<HashMap<SchemaId, (Vec<String>, Duration)>>);

impl KnownSubjects {
    /// Returns whether a recent answer has a subject of `id` that `fits`.
    pub fn confirms(&self, id: SchemaId, now: Duration, fits: impl Fn(&str) -> bool) -> bool {
        let confirms =
            |(subjects, at): &(Vec<String>, _)| now < *at + VALID_FOR && subjects.iter().any(|one| fits(one));
        self.0.read().get(&id).is_some_and(confirms)
    }

    /// Stores the answer that the registry has given `now`.
    pub fn store(&self, id: SchemaId, subjects: Vec<String>, now: Duration) {
        let mut all = self.0.write();
        if all.len() >= IDS_MAX {
            all.clear();
        }
        if subjects.is_empty() {
            all.remove(&id)
        } else {
            all.insert(id, (subjects, now))
        };
    }

    /// Lets the last answer for `id` hold again from `now`, because the registry is away.
    pub fn renew(&self, id: SchemaId, now: Duration) {
        self.0.write().entry(id).and_modify(|(_, at)| *at = now);
    }
}
