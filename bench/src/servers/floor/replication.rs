//! The protocol between the nodes of the floor.
//!
//! A follower sends a *pull* with its id, which also says that it has written all that it got before. The leader
//! responds when it has new batches: with their number of partitions, then the number, the size in bytes and the high
//! watermark of each partition, then all batches. A rise of the high watermark alone causes no response.

use anyhow::{Context as _, Result};

use super::fields::{Reader, put, set_size};
use super::log::Boundary;
use super::output::Output;
use super::topic::{Extent, Topic};

/// The API key of a pull, which Kafka does not use.
pub const PULL: i16 = -1;
/// The size in bytes of the description of one partition in a response.
const ENTRY_BYTES: usize = 24;

/// The last response to a follower that was read into memory. The other follower mostly needs the same one.
#[derive(Default)]
pub struct LastResponse {
    extents: Vec<Extent>,
    bytes: Vec<u8>,
}

/// Adds a pull of this node to `output`.
pub fn put_pull(topic: &Topic, output: &mut Output) {
    put(&mut output.bytes, 4_u32.to_be_bytes());
    put(&mut output.bytes, PULL.to_be_bytes());
    put(&mut output.bytes, (topic.node as i16).to_be_bytes());
}

/// Takes the pull in `frame` on the leader, and returns its follower; `None` for an invalid pull.
pub fn take_pull(frame: &mut [u8], topic: &mut Topic) -> Option<usize> {
    let mut pull = Reader::new(frame);
    let (_key, id) = (pull.i16()?, usize::try_from(pull.i16()?).ok()?);
    let follower = topic.follower(id)?;
    topic.confirm(follower);
    Some(follower)
}

/// Adds the response to the pull of `follower` to `output`. Returns false if there are no new batches.
pub fn respond(follower: usize, topic: &mut Topic, last: &mut LastResponse, output: &mut Output) -> Result<bool> {
    topic.choose_unsent(follower);
    let extents = topic.in_flight(follower);
    if extents.is_empty() {
        return Ok(false);
    }
    if extents == last.extents {
        output.bytes.extend_from_slice(&last.bytes);
        return Ok(true);
    }
    let out = &mut output.bytes;
    let start = out.len();
    put(out, [0; 4]);
    put(out, (extents.len() as u32).to_be_bytes());
    for extent in extents {
        let high_watermark = topic.logs[extent.partition].high_watermark;
        put(out, (extent.partition as u32).to_be_bytes());
        put(out, (extent.len() as u32).to_be_bytes());
        put(out, high_watermark.offset.to_be_bytes());
        put(out, high_watermark.position.to_be_bytes());
    }
    let mut in_files = 0;
    for extent in extents {
        in_files += output.put_records(&topic.logs, extent.clone())?;
    }
    set_size(&mut output.bytes, start, in_files);
    if in_files == 0 {
        extents.clone_into(&mut last.extents);
        output.bytes[start..].clone_into(&mut last.bytes);
    }
    Ok(true)
}

/// Appends the batches of the leader's response in `frame` to the logs of the follower.
pub fn copy(frame: &mut [u8], topic: &mut Topic) -> Result<()> {
    const INVALID: &str = "the leader's response is invalid";
    let mut response = Reader::new(frame);
    let count = response.i32().context(INVALID)? as usize;
    let mut at = 4 + count * ENTRY_BYTES;
    for _ in 0..count {
        let (partition, len, high_watermark) = entry(&mut response).context(INVALID)?;
        let log = topic.logs.get_mut(partition).context(INVALID)?;
        log.append_copied(response.bytes.get(at..at + len).context(INVALID)?)?;
        log.high_watermark = high_watermark;
        at += len;
    }
    Ok(())
}

fn entry(response: &mut Reader<'_>) -> Option<(usize, usize, Boundary)> {
    let (partition, len) = (response.i32()? as usize, response.i32()? as usize);
    Some((partition, len, Boundary { offset: response.i64()?, position: response.i64()? as u64 }))
}
