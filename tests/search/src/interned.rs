//! Values that many states of a search share. A state then is small, and quick to copy and to hash.

use std::hash::{BuildHasher, Hash, Hasher};
use std::ops::Deref;
use std::sync::Arc;

use foldhash::quality::FixedState;

use crate::memo::Memo;

/// A value of an [`Interner`]. Two are equal if their 64-bit fingerprints are, like two states of `stateright`.
#[derive(Debug)]
pub(crate) struct Interned<T> {
    fingerprint: u64,
    value: Arc<T>,
}

/// One copy of each value of the type `T` that a search has met.
pub(crate) struct Interner<T>(Memo<u64, Arc<T>>);

impl<T: Hash> Interner<T> {
    pub(crate) fn intern(&self, value: T) -> Interned<T> {
        let fingerprint = FixedState::default().hash_one(&value);
        Interned { fingerprint, value: self.0.get_or_compute(fingerprint, |_| Arc::new(value)) }
    }
}

impl<T> Default for Interner<T> {
    fn default() -> Interner<T> {
        Interner(Memo::default())
    }
}

impl<T> Clone for Interned<T> {
    fn clone(&self) -> Interned<T> {
        Interned { fingerprint: self.fingerprint, value: Arc::clone(&self.value) }
    }
}

impl<T> Deref for Interned<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}

impl<T> Hash for Interned<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.fingerprint.hash(state);
    }
}

impl<T> PartialEq for Interned<T> {
    fn eq(&self, other: &Interned<T>) -> bool {
        self.fingerprint == other.fingerprint
    }
}

impl<T> Eq for Interned<T> {}
