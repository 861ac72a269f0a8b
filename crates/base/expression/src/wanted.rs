//! [`Wanted`]: the part of a value that an expression reads, so that no other part has to be built.

use std::collections::BTreeMap;

/// The part of a value that an expression reads.
#[derive(Default)]
pub struct Wanted {
    /// `true` if the expression needs all of the value.
    pub is_whole: bool,
    /// The fields that the expression selects.
    pub fields: BTreeMap<String, Wanted>,
}

impl Wanted {
    /// Adds the whole field at the end of `path`.
    pub(crate) fn add<'p>(&mut self, path: impl Iterator<Item = &'p str>) {
        path.fold(self, |wanted, name| wanted.fields.entry(name.to_owned()).or_default()).is_whole = true;
    }
}
