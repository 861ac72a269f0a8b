//! The output of `ottla consume --group`. A record is committed only when its line has reached the reader.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use admin::schemas::DecodedRecord;
use client::{ConsumerRecord, GroupConsumer, GroupError, Offset, PartitionIndex, TopicPartition};
use tokio::time::{Instant, timeout};

use crate::command_error::CommandError;
use crate::input::signals::SignalListener;
use crate::records::consume::format::RecordFormatter;
use crate::records::consume::stdout_writer::{
    BUFFER_BYTES, FIRST_CHECK, GRACE, LONGEST_CHECK, OutputProgress, StdoutWriter, check_stdout_is_open,
};

/// The time between two commits of the offsets of printed records.
pub const COMMIT_INTERVAL: Duration = Duration::from_secs(1);

/// Standard output, together with the commits for the lines that have left it.
pub struct GroupOutput<'a> {
    formatter: &'a RecordFormatter,
    out: StdoutWriter,
    unread: UnreadLines,
    /// The signals, which also limit each wait for the reader.
    pub stop: StopRequest,
}

/// A receiver of Ctrl-C and SIGTERM that remembers the time of the first one.
pub struct StopRequest {
    signals: SignalListener,
    since: Option<Instant>,
}

/// The printed lines that may not have reached the reader yet, in the order of the output.
struct UnreadLines {
    lines: VecDeque<PrintedLine>,
    progress: OutputProgress,
    last_commit: Instant,
}

/// The record of one line.
struct PrintedLine {
    /// The number of bytes of output up to the end of the line.
    end: u64,
    topic: Arc<str>,
    partition: PartitionIndex,
    offset: Offset,
}

impl GroupOutput<'_> {
    /// Returns the output, which from now on is the only writer of stdout and receives the signals.
    pub fn start(formatter: &RecordFormatter) -> io::Result<GroupOutput<'_>> {
        let stop = StopRequest { signals: SignalListener::listen()?, since: None };
        let out = StdoutWriter::start();
        let unread = UnreadLines { lines: VecDeque::new(), progress: out.progress(), last_commit: Instant::now() };
        Ok(GroupOutput { formatter, out, unread, stop })
    }

    /// Adds the line of `record` to the buffer.
    pub fn print(&mut self, record: ConsumerRecord, decoded: &DecodedRecord) -> Result<(), CommandError> {
        self.formatter.write(&mut self.out.formatted, &record, decoded)?;
        let end = self.unread.progress.written() + self.out.formatted.len() as u64;
        let ConsumerRecord { topic, partition, offset, .. } = record;
        self.unread.lines.push_back(PrintedLine { end, topic, partition, offset });
        Ok(())
    }

    /// Returns whether the buffer is due for a flush.
    pub fn is_full(&self) -> bool {
        self.out.formatted.len() >= BUFFER_BYTES
    }

    /// Writes the buffer to stdout, and commits in intervals what the reader has read.
    /// Fails if the reader has exited, or if stdout stays blocked after a signal.
    pub async fn flush(&mut self, consumer: &mut GroupConsumer) -> Result<(), CommandError> {
        let mut flush = pin!(self.out.flush());
        loop {
            let flushed = tokio::select! {
                biased;
                _ = timeout(LONGEST_CHECK, self.stop.next()) => None,
                flushed = &mut flush => Some(flushed),
            };
            self.unread.commit_if_due(consumer);
            match flushed {
                Some(flushed) => return flushed,
                None if self.stop.is_overdue() => {
                    return Err(CommandError::failed("interrupted while standard output was blocked"));
                }
                None => {}
            }
        }
    }

    /// Flushes, and waits until the reader has read all lines. Returns `false` if a signal has ended that wait.
    pub async fn drain(&mut self, consumer: &mut GroupConsumer) -> Result<bool, CommandError> {
        self.flush(consumer).await?;
        let mut pause = FIRST_CHECK;
        loop {
            // Before the progress is read, so that all that the reader took before its exit counts.
            let is_open = check_stdout_is_open();
            self.unread.commit_if_due(consumer);
            if self.unread.lines.is_empty() || self.stop.is_overdue() {
                return Ok(self.unread.lines.is_empty());
            }
            is_open?;
            let _ = timeout(pause, self.stop.next()).await;
            pause = LONGEST_CHECK.min(pause * 2);
        }
    }

    /// Commits what the reader has read, and waits until that is stored.
    pub async fn commit(&mut self, consumer: &mut GroupConsumer) -> Result<(), GroupError> {
        self.unread.drop_delivered();
        consumer.limit_commits(self.unread.first_offsets());
        match consumer.commit().await {
            // The member need not commit the offset of a partition that it no longer has.
            Err(GroupError::NotOwned { .. }) => Ok(()),
            committed => committed,
        }
    }

    /// Stops tracking the lines of partitions that the member no longer has.
    pub fn forget(&mut self, partitions: &[TopicPartition]) {
        let is_of =
            |line: &PrintedLine, of: &TopicPartition| of.partition == line.partition && *of.topic == *line.topic;
        self.unread.lines.retain(|line| !partitions.iter().any(|partition| is_of(line, partition)));
    }
}

impl StopRequest {
    /// Waits for the next signal.
    pub async fn next(&mut self) {
        self.signals.next().await;
        self.since.get_or_insert_with(Instant::now);
    }

    /// Returns whether a signal has come.
    pub fn is_requested(&self) -> bool {
        self.since.is_some()
    }

    fn is_overdue(&self) -> bool {
        self.since.is_some_and(|since| since.elapsed() >= GRACE)
    }
}

impl UnreadLines {
    /// Drops the lines that have reached the reader, and starts a commit if the last one is old enough.
    fn commit_if_due(&mut self, consumer: &mut GroupConsumer) {
        self.drop_delivered();
        if self.last_commit.elapsed() >= COMMIT_INTERVAL {
            self.last_commit = Instant::now();
            consumer.limit_commits(self.first_offsets());
            consumer.commit_async();
        }
    }

    fn drop_delivered(&mut self) {
        if !self.lines.is_empty() {
            let delivered = self.progress.delivered();
            let count = self.lines.partition_point(|line| line.end <= delivered);
            self.lines.drain(..count);
        }
    }

    /// Returns the offset of the first unread record of each partition that has one.
    fn first_offsets(&self) -> BTreeMap<TopicPartition, Offset> {
        let mut first = BTreeMap::new();
        for line in &self.lines {
            first.entry((line.partition, &*line.topic)).or_insert(line.offset);
        }
        let named = |partition, topic: &str| TopicPartition { topic: topic.to_owned(), partition };
        first.into_iter().map(|((partition, topic), offset)| (named(partition, topic), offset)).collect()
    }
}
