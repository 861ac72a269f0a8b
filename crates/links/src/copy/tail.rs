//! Reads the end of a mirror's log, for the comparison with its source.

use record::{BatchHeader, Offset};
use storage::{LogPosition, LogReader, ReadError, ReadOptions};

use crate::decide::cursor::LogTail;
use crate::error::LinkError;

const READ_BYTES: u32 = 256 << 10;
/// The search for the last records ends 2 to this power offsets before the end of the log.
const DOUBLINGS_MAX: u32 = 20;

/// Returns the end of `log`. Blocks.
pub fn read(log: &LogReader) -> Result<LogTail, LinkError> {
    let (start, end) = (log.log_start_offset(), log.end());
    let mut last_batch = None;
    // A log can't be read backwards, and markers or a gap may follow its last records.
    for from in (0..=DOUBLINGS_MAX).map(|doublings| Offset(end.offset.0 - (1 << doublings)).max(start)) {
        last_batch = last_with_records(log, from, end)?;
        if last_batch.is_some() || from == start {
            break;
        }
    }
    Ok(LogTail { offsets: start..end.offset, last_batch })
}

fn last_with_records(log: &LogReader, mut from: Offset, end: LogPosition) -> Result<Option<BatchHeader>, LinkError> {
    let (mut last, mut bytes) = (None, Vec::new());
    while from < end.offset {
        let slice = match log.read(from, ReadOptions { max_bytes: READ_BYTES, ..ReadOptions::up_to(end) }) {
            Ok(Some(slice)) => slice,
            Ok(None) | Err(ReadError::OffsetOutOfRange { .. }) => break,
            Err(error) => return Err(LinkError::new(error)),
        };
        bytes.clear();
        slice.read_into(&mut bytes).map_err(LinkError::new)?;
        let before = from;
        for batch in record::batches(&bytes) {
            let header = *batch.map_err(LinkError::new)?.header();
            last = Some(header).filter(|header| !header.attributes.is_control()).or(last);
            from = header.next_offset();
        }
        if from <= before {
            return Err(LinkError::new(format!("the mirror's log is damaged at offset {before}")));
        }
    }
    Ok(last)
}
