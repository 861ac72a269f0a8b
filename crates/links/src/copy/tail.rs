//! Reads the end of a mirror's log, for the comparison with its source.

use record::{Batch, BatchHeader, Offset};
use replica_runtime::partition::Partition;
use storage::{LogPosition, ReadOptions};

use crate::decide::cursor::LogTail;
use crate::error::LinkError;

const READ_BYTES: u32 = 256 << 10;
/// The search for the last records ends 2 to this power offsets before the end of the log.
const DOUBLINGS_MAX: u32 = 20;

/// Returns the end of a `log` of `topic`. Blocks, but fails instead of waiting for a download from tiered storage.
pub fn read(topic: &str, log: &Partition) -> Result<LogTail, LinkError> {
    let (start, end) = (log.log_start_offset(), log.reader().end());
    let mut last_batch = None;
    // A log can't be read backwards, and markers or a gap may follow its last records.
    for from in (0..=DOUBLINGS_MAX).map(|doublings| Offset(end.offset.0 - (1 << doublings)).max(start)) {
        last_batch = last_with_records(log, from, end)?;
        if last_batch.is_some() || from == start {
            break;
        }
    }
    let starts_after_loss = log.dir().losses().has_replaced_log(&format!("{topic}-{}", log.index()), start);
    Ok(LogTail { offsets: start..end.offset, last_batch, starts_after_loss })
}

fn last_with_records(log: &Partition, mut from: Offset, end: LogPosition) -> Result<Option<BatchHeader>, LinkError> {
    let (mut last, mut bytes) = (None, Vec::new());
    while from < end.offset {
        let slice = match log.read(from, ReadOptions { max_bytes: READ_BYTES, ..ReadOptions::up_to(end) }, false) {
            Ok(Some((slice, _))) => slice,
            Ok(None) => break,
            Err(error) => {
                return Err(LinkError::new(format_args!("the mirror's last batch can't be read yet: {error}")));
            }
        };
        bytes.clear();
        slice.read_into(&mut bytes).map_err(LinkError::new)?;
        let before = from;
        for batch in record::batches(&bytes) {
            let Some(header) = batch.ok().filter(Batch::crc_ok).map(|batch| *batch.header()) else {
                return Err(damaged(log, from));
            };
            last = Some(header).filter(|header| !header.attributes.is_control()).or(last);
            from = header.next_offset();
        }
        if from <= before {
            return Err(damaged(log, before));
        }
    }
    Ok(last)
}

/// Requests a check of `log`, which marks and repairs its damage at `offset`. Returns the error until then.
fn damaged(log: &Partition, offset: Offset) -> LinkError {
    log.reader().suspect(offset);
    LinkError::new(format!("the mirror's log is damaged at offset {offset}"))
}
