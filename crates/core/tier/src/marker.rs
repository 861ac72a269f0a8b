//! The object that tells the cluster's store from an empty one, such as the directory of a disk that is not mounted.

use record::Uuid;
use store::Condition;

use crate::error::TierError;
use crate::object_store::ObjectStore;

const BYTES_MAX: u64 = 1024;

/// Writes the marker with the id `new` unless there is one, and tests the conditional writes. Returns the store's id.
pub fn create(store: &dyn ObjectStore, cluster: Uuid, new: Uuid) -> Result<Uuid, TierError> {
    let key = key(cluster);
    let (id, version) = match store.at(&key, |store, key| store.get(key, BYTES_MAX)) {
        Ok(marker) => (id_in(&marker.bytes), Some(marker.version)),
        Err(TierError::Missing { .. }) => (None, None),
        Err(error) => return Err(error),
    };
    if id.is_none() {
        // A store that has failed the test has an empty marker.
        let condition = version.as_ref().map_or(Condition::Absent, Condition::Unchanged);
        store.at(&key, |store, key| store.put(key, format!("{new}\n").as_bytes(), condition))?;
    }
    store.at(&key, |store, key| store.check_conditions(key))?;
    Ok(id.unwrap_or(new))
}

/// Checks that `store` is the one that the cluster metadata knows by `id`.
pub fn check(store: &dyn ObjectStore, cluster: Uuid, id: Uuid) -> Result<(), TierError> {
    match store.at(&key(cluster), |store, key| store.get(key, BYTES_MAX)) {
        Ok(marker) if id_in(&marker.bytes) == Some(id) => Ok(()),
        Err(error) if !error.is_loss() => Err(error),
        _ => Err(TierError::OtherStore {
            object: format!("the marker {} with the text {id}", store.name_of(&key(cluster))),
        }),
    }
}

/// Checks that `store` has a marker of `cluster`, with any id.
pub fn check_presence(store: &dyn ObjectStore, cluster: Uuid) -> Result<(), TierError> {
    store.at(&key(cluster), |store, key| store.get(key, BYTES_MAX)).map(drop)
}

fn key(cluster: Uuid) -> String {
    format!("{cluster}/marker")
}

fn id_in(bytes: &[u8]) -> Option<Uuid> {
    std::str::from_utf8(bytes).ok()?.trim().parse().ok()
}
