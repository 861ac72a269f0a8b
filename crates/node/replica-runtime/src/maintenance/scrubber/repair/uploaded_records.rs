//! Tiered storage as the source for the repair of a local segment.

use std::io;
use std::sync::Arc;
use std::sync::mpsc::{TryRecvError, sync_channel};

use record::Offset;
use tier::{PartitionObjects, TierError};

use crate::partition::{DOWNLOAD_POLL, TieredReplica};
use crate::stop_signal::StopSignal;

/// Returns uploaded batches from the offset `from` on. Blocks, but not beyond `stop`.
pub fn read_uploaded(tiered: &Arc<TieredReplica>, from: Offset, stop: &StopSignal) -> io::Result<Vec<u8>> {
    let uploaded = tiered.records();
    // The file `remote-log` may have been removed with the segments. No salvage may give up what the store has.
    if !uploaded.is_known {
        return Err(io::Error::other("its manifest has not been read yet"));
    }
    if from >= uploaded.manifest.end {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "the records are not uploaded"));
    }
    let ((sender, result), replica) = (sync_channel(1), Arc::clone(tiered));
    tiered.store.requests.spawn(move || drop(sender.send(download(&replica, from))))?;
    while !stop.wait(DOWNLOAD_POLL) {
        match result.try_recv() {
            Err(TryRecvError::Empty) => {}
            result => return result.map_err(io::Error::other)?.map_err(io::Error::other),
        }
    }
    Err(io::ErrorKind::Interrupted.into())
}

fn download(tiered: &TieredReplica, from: Offset) -> Result<Vec<u8>, TierError> {
    let (manifest, objects) =
        (tiered.records().manifest, PartitionObjects { store: tiered.store.objects()?, place: tiered.place });
    let mut bytes = Vec::new();
    if let Some(batches) = objects.reader(&manifest).read(from..manifest.end, u32::MAX)? {
        batches.slice().read_into(&mut bytes)?;
    }
    Ok(bytes)
}
