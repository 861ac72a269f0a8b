//! The thread `events`: keeps the journal in two files, with one JSON object on each line.
//!
//! ```text
//! .ottla-events        the latest events
//! .ottla-events.old    those before, which the first file replaces when it is full
//! ```
//!
//! The files are not synced. A line that can't be read is skipped.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use deletion::{DirKind, Reason, delete_file};
use host::{Disk, OpenMode};

use super::journal::{EventJournal, KEPT_BYTES};
use super::timed_event::TimedEvent;

const LATEST: &str = ".ottla-events";
const OLDER: &str = ".ottla-events.old";
/// The longest time between two checks of the repeats, and between two attempts to write.
const PAUSE_MAX: Duration = Duration::from_secs(60);

/// The running thread `events`.
pub struct EventFilesThread {
    journal: EventJournal,
    thread: JoinHandle<()>,
}

struct EventFiles {
    disk: Disk,
    dir: PathBuf,
}

impl EventFilesThread {
    /// Starts the thread. It reads the files in `dir` into `journal`, and then adds each new event to them.
    pub fn start(journal: &EventJournal, disk: &Disk, dir: &Path) -> io::Result<EventFilesThread> {
        let (files, shared) = (EventFiles { disk: disk.clone(), dir: dir.to_owned() }, journal.clone());
        let thread = thread::Builder::new().name("events".to_owned()).spawn(move || {
            files.load(&shared);
            files.follow(&shared);
        })?;
        Ok(EventFilesThread { journal: journal.clone(), thread })
    }

    /// Waits until the thread has written all events, and has ended.
    pub fn stop(self) {
        self.journal.stop();
        if self.thread.join().is_err() {
            tracing::error!("the thread that writes events panicked");
        }
    }
}

impl EventFiles {
    fn load(&self, journal: &EventJournal) {
        let [older, latest] = [OLDER, LATEST].map(|name| self.disk.read(&self.dir.join(name)).unwrap_or_default());
        let lines = [&older, &latest].into_iter().flat_map(|text| text.split_inclusive(|byte| *byte == b'\n'));
        let events = lines.filter_map(|line| Some((TimedEvent::parse(line)?, line.len())));
        journal.load(events.collect(), !older.is_empty());
    }

    fn follow(&self, journal: &EventJournal) {
        // The number of events that a full or failed disk has refused. They are tried again with the next ones.
        let mut refused = 0;
        loop {
            let (new, is_stopping) = journal.unwritten(refused, PAUSE_MAX);
            refused = if new.is_empty() || self.append(&new).is_ok() { 0 } else { new.len() };
            journal.written(new.len() - refused);
            if is_stopping {
                return;
            }
        }
    }

    fn append(&self, events: &[Arc<TimedEvent>]) -> io::Result<()> {
        let (latest, older) = (self.dir.join(LATEST), self.dir.join(OLDER));
        let file = self.disk.open(&latest, OpenMode::Create)?;
        let (len, mut last) = (file.len()?, *b"\n");
        if len > 0 {
            file.read_exact_at(&mut last, len - 1)?;
        }
        // A crash or a full disk may have left a part of a line.
        let mut text = String::from(if last == *b"\n" { "" } else { "\n" });
        text.extend(events.iter().map(|event| event.line()));
        file.write_all_at(text.as_bytes(), len)?;
        if len + text.len() as u64 >= KEPT_BYTES as u64 {
            // After a failure, the next events try again.
            let removed = delete_file(&self.disk, DirKind::Data, &older, &Reason::Outdated);
            let _ = removed.and_then(|()| self.disk.rename(&latest, &older));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use host::SimDisk;
    use metadata::events::Event;

    use super::*;

    /// Runs a process that has `count` events with a long text. Returns the numbers of those that it then keeps.
    fn run(disk: &Disk, first: usize, count: usize) -> (Vec<usize>, bool) {
        let journal = EventJournal::default();
        let thread = EventFilesThread::start(&journal, disk, Path::new("/data")).unwrap();
        for number in first..first + count {
            journal.keep(Event::new("node", number.to_string(), "x".repeat(KEPT_BYTES / 4)));
        }
        thread.stop();
        let kept = tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(journal.all());
        (kept.events.iter().map(|kept| kept.event.text.parse().unwrap()).collect(), kept.kept_since_ms.is_some())
    }

    #[test]
    fn the_latest_events_outlast_restarts_and_a_torn_line_in_files_of_a_bounded_size() {
        let (disk, latest) = (Disk::sim(SimDisk::new()), Path::new("/data").join(LATEST));
        disk.create_dir_all(Path::new("/data")).unwrap();
        assert_eq!(run(&disk, 0, 2), (vec![0, 1], false));
        let file = disk.open(&latest, OpenMode::ReadWrite).unwrap();
        file.write_all_at(b"{\"time_ms", file.len().unwrap()).unwrap();
        assert_eq!(run(&disk, 2, 1), (vec![0, 1, 2], false));
        (3..13).for_each(|number| _ = run(&disk, number, 1));
        assert_eq!(run(&disk, 0, 0), (vec![9, 10, 11, 12], true));
        assert!(disk.metadata_len(&latest).unwrap() < KEPT_BYTES as u64);
    }
}
