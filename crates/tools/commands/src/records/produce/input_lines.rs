//! The lines of a file or of stdin. A separate thread reads them, because reading from a terminal blocks until the user
//! types.

use std::io::{self, Read};
use std::path::Path;

use memchr::{memchr, memrchr};
use tokio::sync::mpsc;

use crate::command_error::CommandError;
use crate::input::file;

/// The number of bytes that are read from the input at a time.
const CHUNK_BYTES: usize = 256 << 10;
/// The number of chunks of the input that are read before their lines are sent.
const CHUNKS_AHEAD: usize = 4;

/// The length of the longest accepted line in bytes. It limits the memory for an input without line ends. Brokers take
/// requests of 100 MiB by default.
const LINE_MAX: usize = 256 << 20;
/// The byte-order mark of UTF-8, which is removed from the start of the input unless `--raw-lines` is given.
const UTF_8: &[u8] = b"\xef\xbb\xbf";
/// The byte-order marks of UTF-16, little-endian and big-endian. Such input is refused unless `--raw-lines` is given.
const UTF_16: [&[u8]; 2] = [b"\xff\xfe", b"\xfe\xff"];

/// The way in which the input is divided.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum InputLayout {
    /// Lines that end with LF or CRLF, after an optional byte-order mark.
    Lines,
    /// Lines that end with LF. A CR and a byte-order mark belong to their line.
    RawLines,
    /// JSON objects, which the caller finds. Chunks are unchanged, and end anywhere.
    Json,
}

/// The input of `ottla produce`, in chunks. Unless the input is JSON, they have whole lines, and only the last line of
/// the input may lack its line end.
pub struct ProduceInputLines {
    chunks: mpsc::Receiver<io::Result<Vec<u8>>>,
    /// The length of the input file in bytes; `None` for stdin.
    len: Option<u64>,
    /// `true` to keep the CR of lines that end with CRLF, and a byte-order mark.
    raw: bool,
    /// `true` after the first chunk was returned. Only the first one can have a byte-order mark.
    begun: bool,
}

impl ProduceInputLines {
    /// Starts to read the file `path`, or stdin without one.
    pub fn open(path: Option<&Path>, layout: InputLayout) -> Result<ProduceInputLines, CommandError> {
        let (sender, chunks) = mpsc::channel(CHUNKS_AHEAD);
        let len = match path {
            None => {
                std::thread::spawn(move || read_chunks(io::stdin().lock(), layout, &sender));
                None
            }
            Some(path) => {
                let (file, len) = file::open(path)?;
                std::thread::spawn(move || read_chunks(file, layout, &sender));
                Some(len)
            }
        };
        Ok(ProduceInputLines { chunks, len, raw: layout != InputLayout::Lines, begun: false })
    }

    /// Returns the length of the input file in bytes; `None` for stdin.
    pub fn len(&self) -> Option<u64> {
        self.len
    }

    /// Returns the next chunk of lines; `None` at the end of the input.
    ///
    /// # Errors
    /// The input can't be read, a line has more than [`LINE_MAX`] bytes, or lines don't end with the byte LF, because
    /// the input is UTF-16 or has CR in place of LF.
    pub async fn next(&mut self) -> Result<Option<Vec<u8>>, CommandError> {
        let Some(mut chunk) = self.chunks.recv().await.transpose()? else { return Ok(None) };
        if !std::mem::replace(&mut self.begun, true) && !self.raw {
            if UTF_16.iter().any(|mark| chunk.starts_with(mark)) {
                let message =
                    "the input is UTF-16: `iconv -f UTF-16 -t UTF-8` converts it, --raw-lines sends it unchanged";
                return Err(CommandError::failed(message));
            }
            if chunk.ends_with(b"\r") {
                let message =
                    "the input has CR in place of LF: `tr '\\r' '\\n'` converts it, --raw-lines sends it as one line";
                return Err(CommandError::failed(message));
            }
            if chunk.starts_with(UTF_8) {
                chunk.drain(..UTF_8.len());
            }
        }
        Ok(Some(chunk))
    }

    /// Returns the lines of a chunk that [`ProduceInputLines::next`] returned, without their line ends.
    pub fn lines_of<'c>(&self, chunk: &'c [u8]) -> impl Iterator<Item = &'c [u8]> + use<'c> {
        split(chunk, self.raw)
    }
}

/// Returns the lines of a chunk without their line ends: LF, and CRLF unless `raw` is set.
fn split(chunk: &[u8], raw: bool) -> impl Iterator<Item = &[u8]> {
    let mut rest = chunk;
    std::iter::from_fn(move || {
        let Some(end) = memchr(b'\n', rest) else { return (!rest.is_empty()).then(|| std::mem::take(&mut rest)) };
        let line = &rest[..end];
        rest = &rest[end + 1..];
        Some(line.strip_suffix(b"\r").filter(|_| !raw).unwrap_or(line))
    })
}

/// Reads the input and sends it in chunks, until the receiver is dropped.
fn read_chunks(mut input: impl Read, layout: InputLayout, sender: &mpsc::Sender<io::Result<Vec<u8>>>) {
    let mut rest = Vec::new();
    while let Some(chunk) = read_chunk(&mut input, layout, &mut rest, LINE_MAX).transpose() {
        let failed = chunk.is_err();
        // The receiver is dropped when the command ends early.
        if sender.blocking_send(chunk).is_err() || failed {
            return;
        }
    }
}

/// Reads until there is a whole line. Returns all whole lines, and keeps the beginning of the next one in `rest`.
/// Returns JSON as it arrives, and `None` at the end of the input.
fn read_chunk(
    input: &mut impl Read,
    layout: InputLayout,
    rest: &mut Vec<u8>,
    line_max: usize,
) -> io::Result<Option<Vec<u8>>> {
    let mut chunk = std::mem::take(rest);
    loop {
        let seen = chunk.len();
        chunk.resize(seen + CHUNK_BYTES, 0);
        let read = input.read(&mut chunk[seen..]);
        chunk.truncate(seen + read.as_ref().copied().unwrap_or(0));
        match read {
            Ok(0) => return Ok((!chunk.is_empty()).then_some(chunk)),
            Ok(_) if layout == InputLayout::Json => return Ok(Some(chunk)),
            Ok(_) => {}
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
        if let Some(last) = memrchr(b'\n', &chunk[seen..]) {
            *rest = chunk.split_off(seen + last + 1);
            return Ok(Some(chunk));
        }
        if chunk.len() > line_max {
            let message = format!("the next line is longer than {} MiB, the limit of this command", line_max >> 20);
            return Err(io::Error::new(io::ErrorKind::InvalidData, message));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An input for tests that returns at most this number of bytes per read.
    struct ShortReadTestInput<'a>(&'a [u8], usize);

    impl Read for ShortReadTestInput<'_> {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            let len = self.1.min(self.0.len()).min(buffer.len());
            buffer[..len].copy_from_slice(&self.0[..len]);
            self.0 = &self.0[len..];
            Ok(len)
        }
    }

    fn lines(text: &[u8], at_a_time: usize, raw: bool) -> Vec<Vec<u8>> {
        let (mut input, mut rest, mut lines) = (ShortReadTestInput(text, at_a_time), Vec::new(), Vec::new());
        while let Some(chunk) = read_chunk(&mut input, InputLayout::Lines, &mut rest, LINE_MAX).unwrap() {
            lines.extend(split(&chunk, raw).map(<[u8]>::to_vec));
        }
        lines
    }

    #[test]
    fn lines_are_whole_for_every_size_of_reads() {
        let text = b"one\n\nthree\n\xff\nno end";
        let expected: [&[u8]; 5] = [b"one", b"", b"three", b"\xff", b"no end"];
        for at_a_time in [1, 2, 3, 5, 100] {
            assert_eq!(lines(text, at_a_time, true), expected, "{at_a_time} bytes at a time");
            assert_eq!(lines(b"\n\n", at_a_time, true), [b"", b""]);
            assert!(lines(b"", at_a_time, true).is_empty());
        }
    }

    #[test]
    fn a_line_without_end_is_refused() {
        let mut zeros = io::repeat(0);
        let error = read_chunk(&mut zeros, InputLayout::Lines, &mut Vec::new(), 1 << 20).unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::InvalidData);
    }

    #[test]
    fn raw_lines_keep_the_cr_of_crlf() {
        let text = b"a:NULL\r\n\r\nb\rc\nd\r";
        for at_a_time in [1, 2, 3, 100] {
            assert_eq!(lines(text, at_a_time, false), [&b"a:NULL"[..], b"", b"b\rc", b"d\r"]);
            assert_eq!(lines(text, at_a_time, true), [&b"a:NULL\r"[..], b"\r", b"b\rc", b"d\r"]);
        }
    }
}
