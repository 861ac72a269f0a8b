//! Reads a segment although the disk can't read all of it.

use std::io;

use crate::files::io_errors::is_unreadable;
use crate::files::segment_byte_source::ReadAt;

/// A function that fills a buffer from a position of a file.
type ReadFn<'a> = &'a dyn Fn(&mut [u8], u64) -> io::Result<()>;

/// The bytes of a file. Those that can't be read count as zeros, which belong to no valid batch.
pub(crate) struct BadSectorReader<'a> {
    pub(crate) read: ReadFn<'a>,
    /// The function that makes the reads wait for their budget.
    pub(crate) pace: &'a dyn Fn(u64) -> io::Result<()>,
}

/// The smallest number of bytes that are read at a time to find the ones that can't be read.
const PAGE: u64 = 4096;

impl ReadAt for BadSectorReader<'_> {
    fn read_exact_at(&self, buffer: &mut [u8], position: u64) -> io::Result<()> {
        (self.pace)(buffer.len() as u64)?;
        match (self.read)(buffer, position) {
            Err(error) if is_unreadable(&error) => self.read_pages(buffer, position),
            read => read,
        }
    }
}

impl BadSectorReader<'_> {
    fn read_pages(&self, mut rest: &mut [u8], mut position: u64) -> io::Result<()> {
        while !rest.is_empty() {
            // A disk may try for seconds to read one page. The pace function can end the reads in between.
            (self.pace)(0)?;
            let len = rest.len().min((PAGE - position % PAGE) as usize);
            let (page, behind) = rest.split_at_mut(len);
            match (self.read)(page, position) {
                Err(error) if is_unreadable(&error) => page.fill(0),
                read => read?,
            }
            (rest, position) = (behind, position + len as u64);
        }
        Ok(())
    }
}
