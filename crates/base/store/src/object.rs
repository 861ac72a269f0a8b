//! Objects, their versions, and the conditions of writes.

use std::ops::ControlFlow;

/// The size of the pieces of a streamed range. They stay in the processor's cache until they are written.
pub(crate) const PIECE_BYTES: usize = 256 << 10;

/// The content of an object at one time.
pub struct Object {
    pub bytes: Vec<u8>,
    pub version: Version,
}

/// The ETag of an object. An object that gets an earlier content again may get the earlier version again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Version(pub(crate) String);

/// The state that an object must have for a write to succeed.
#[derive(Clone, Copy, Debug)]
pub enum Condition<'a> {
    /// The write is unconditional: it creates the object or replaces it.
    Always,
    /// The object doesn't exist.
    Absent,
    /// The object has this version.
    Unchanged(&'a Version),
}

/// A function that gets the key and the size in bytes of each listed object, and may end the listing.
pub(crate) type Visitor<'a> = &'a mut dyn FnMut(&str, u64) -> ControlFlow<()>;
