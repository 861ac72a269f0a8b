//! The file `.ottla-metadata`: the position up to which the broker has applied the cluster metadata.
//!
//! The file has a CRC-32C in hex, then one line of text. It is not synced: an older note or none can only hide that the
//! controllers have lost the changes of the last moments.

use std::io;

use deletion::{DirKind, Reason, delete_file};

use super::LogDir;
use crate::files::{self, Durable, checkpoint};

const APPLIED_METADATA: &str = ".ottla-metadata";

impl LogDir {
    /// Returns the text of the note about the applied metadata; `None` if the file is missing, damaged or unreadable.
    pub fn applied_metadata(&self) -> Option<String> {
        let bytes = files::read_if_there(self.disk(), &self.path().join(APPLIED_METADATA)).ok()??;
        Some(str::from_utf8(checkpoint::without_checksum(&bytes)?).ok()?.to_owned())
    }

    /// Removes the note about the applied metadata, if there is one.
    pub fn forget_applied_metadata(&self) -> io::Result<()> {
        delete_file(self.disk(), DirKind::Data, &self.path().join(APPLIED_METADATA), &Reason::Outdated)
    }

    /// Replaces the note about the applied metadata.
    pub fn store_applied_metadata(&self, text: &str) -> io::Result<()> {
        let bytes = checkpoint::with_checksum(text.as_bytes());
        self.watch(files::replace(self.disk(), &self.path().join(APPLIED_METADATA), &bytes, Durable::No))
    }
}
