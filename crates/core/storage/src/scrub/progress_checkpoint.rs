//! Stores how far the scrubber has got, so that the next start continues there.
//!
//! ```text
//! .ottla-scrubbed    a checkpoint file with one line: a time in milliseconds since the Unix epoch
//! ```

use std::io;

use record::Timestamp;

use crate::files::checkpoint;
use crate::files::{self, Durable};
use crate::log_dir::LogDir;

/// The name of the file in a log directory with the progress of the scrubber.
const SCRUBBED: &str = ".ottla-scrubbed";

impl LogDir {
    /// Returns the time up to which all segments in the directory were checked that were due; `None` if the file is
    /// missing or damaged.
    pub fn scrubbed_until(&self) -> io::Result<Option<Timestamp>> {
        let bytes = files::read_if_there(self.disk(), &self.path().join(SCRUBBED))?;
        let times = bytes.and_then(|bytes| checkpoint::decode(&bytes, checkpoint::number));
        Ok(times.and_then(|times| times.first().copied()).map(Timestamp))
    }

    /// Stores the time up to which all segments in the directory were checked that were due. A power failure may lose
    /// it.
    pub fn note_scrubbed_until(&self, time: Timestamp) -> io::Result<()> {
        self.check().map_err(io::Error::other)?;
        let text = checkpoint::encode([time.0].iter());
        files::replace(self.disk(), &self.path().join(SCRUBBED), &text, Durable::No)
    }
}
