//! [`Deferred`]: a field whose value owns its strings and arrays, in a message that is decoded without allocations.

use std::fmt;

use crate::{DecodeError, Field, Reader, Writer};

/// A field with the encoding of `T`, for values that the metadata log stores or that pass between threads.
///
/// Decoding only checks the bytes, as it does for an [`Array`](crate::Array). The receiver builds the value with
/// [`Deferred::into_value`], and can check [`Deferred::received_bytes`] first.
#[derive(Clone)]
pub struct Deferred<'a, T>(Content<'a, T>);

#[derive(Clone)]
enum Content<'a, T> {
    Checked { at: Reader<'a>, bytes: usize, version: i16 },
    Value(T),
}

impl<'a, T: Field<'a>> Deferred<'a, T> {
    /// Returns the size of the field in a received message; 0 in a message to encode.
    pub fn received_bytes(&self) -> usize {
        match self.0 {
            Content::Checked { bytes, .. } => bytes,
            Content::Value(_) => 0,
        }
    }

    /// Returns the value of the field. A received value takes memory in proportion to its bytes.
    pub fn into_value(self) -> T {
        match self.0 {
            Content::Checked { mut at, version, .. } => T::read(&mut at, version).expect("the bytes were checked"),
            Content::Value(value) => value,
        }
    }
}

impl<T> From<T> for Deferred<'_, T> {
    fn from(value: T) -> Self {
        Deferred(Content::Value(value))
    }
}

impl<T: Default> Default for Deferred<'_, T> {
    fn default() -> Self {
        T::default().into()
    }
}

impl<'a, T: Field<'a> + Clone> Field<'a> for Deferred<'a, T> {
    fn read(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let (at, mut checker) = (r.clone(), r.checker());
        T::read(&mut checker, version)?;
        let bytes = r.take(at.remaining() - checker.remaining())?.len();
        Ok(Deferred(Content::Checked { at, bytes, version }))
    }

    fn write(&self, w: &mut Writer<'_>, version: i16) {
        match &self.0 {
            Content::Checked { .. } => self.clone().into_value().write(w, version),
            Content::Value(value) => value.write(w, version),
        }
    }
}

impl<'a, T: Field<'a> + Clone + PartialEq> PartialEq for Deferred<'a, T> {
    fn eq(&self, other: &Self) -> bool {
        self.clone().into_value() == other.clone().into_value()
    }
}

impl<'a, T: Field<'a> + Clone + fmt::Debug> fmt::Debug for Deferred<'a, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.clone().into_value().fmt(f)
    }
}
