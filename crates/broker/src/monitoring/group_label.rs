//! [`GroupLabel`]: the id of a group as the value of a label.

use std::fmt;

/// The length of the longest id that a label has in full, in bytes.
const ID_BYTES_MAX: usize = 255;

/// The id of a group, shortened if it is long. A client may choose an id of 32 KiB, and each series repeats it.
pub struct GroupLabel<'g>(pub &'g str);

impl fmt::Display for GroupLabel<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let GroupLabel(id) = self;
        if id.len() <= ID_BYTES_MAX {
            return formatter.write_str(id);
        }
        // The checksum keeps apart the series of groups whose ids begin alike.
        write!(formatter, "{}...{:08x}", &id[..id.floor_char_boundary(ID_BYTES_MAX)], record::crc32c(id.as_bytes()))
    }
}
