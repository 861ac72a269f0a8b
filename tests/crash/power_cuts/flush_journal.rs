//! Reads the flush journal of a data directory, without the broker's code. The format is described in
//! `crates/core/storage/src/files/journal_commit.rs`.

use std::fs;
use std::path::{Path, PathBuf};

use bytes::Buf;
use harness::batch::crc32c;

/// The entries of a flush journal that no release has voided.
pub struct FlushJournal(Vec<Entry>);

struct Entry {
    segment: PathBuf,
    position: usize,
    bytes: Vec<u8>,
}

impl FlushJournal {
    pub fn read(data: &Path) -> FlushJournal {
        let paths = fs::read_dir(data).unwrap().map(|entry| entry.unwrap().path());
        let number = |path: &Path| path.file_name()?.to_str()?.strip_prefix(".ottla-flushes-")?.parse::<u64>().ok();
        let mut files: Vec<_> = paths.filter_map(|path| Some((number(&path)?, path))).collect();
        files.sort();
        let mut journal = FlushJournal(Vec::new());
        for (_, path) in files {
            let mut file = &fs::read(path).unwrap()[..];
            while let Some(commit) = take_commit(&mut file) {
                journal.apply(data, commit);
            }
        }
        journal
    }

    /// Returns the bytes of the file `segment`, together with those that the journal has for it.
    pub fn complete(&self, segment: &Path) -> Vec<u8> {
        let mut file = fs::read(segment).expect("the segment was listed");
        for Entry { position, bytes, .. } in self.0.iter().filter(|entry| entry.segment == segment) {
            file.resize(file.len().max(position + bytes.len()), 0);
            file[*position..][..bytes.len()].copy_from_slice(bytes);
        }
        file
    }

    fn apply(&mut self, data: &Path, mut commit: &[u8]) {
        while !commit.is_empty() {
            let name_len = usize::from(commit.get_u8());
            let log = data.join(str::from_utf8(commit.split_off(..name_len).unwrap()).unwrap());
            let (len, base, position) = (commit.get_u32() as usize, commit.get_i64(), commit.get_u32() as usize);
            let (segment, bytes) = (log.join(format!("{base:020}.log")), commit.split_off(..len).unwrap().to_vec());
            match len {
                0 => self.0.retain(|entry| !entry.segment.starts_with(&log)),
                _ => self.0.push(Entry { segment, position, bytes }),
            }
        }
    }
}

/// Returns the entries of the next commit; `None` at zeros, and at a commit that the power failure has torn.
fn take_commit<'a>(file: &mut &'a [u8]) -> Option<&'a [u8]> {
    let (len, crc) = (file.try_get_u32().ok()?, file.try_get_u32().ok()?);
    file.split_off(..len as usize).filter(|entries| len > 0 && crc32c(entries) == crc)
}
