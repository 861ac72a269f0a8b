//! The floor's handler of Produce, in the versions 3 to 13.

use wire::ErrorCode;

use super::fields::{Header, Reader, put, set_size};
use super::output::Output;
use super::topic::Topic;

/// Appends the batches of the request in `frame` to `topic`, and adds the response to `output`. The frame begins at
/// `frame_at` in the input of its connection. Returns `None` for an invalid request.
pub fn handle(frame: &mut [u8], frame_at: usize, topic: &mut Topic, output: &mut Output) -> Option<()> {
    let mut request = Reader::new(frame);
    let header = request.header()?;
    // The transactional id.
    request.skip_string()?;
    let (acks, _timeout_ms) = (request.i16()?, request.i32()?);
    let name = request.only_topic(header.version)?;
    let count = request.length()?;

    let start = header.begin_response(&mut output.bytes);
    header.put_length(&mut output.bytes, 1);
    output.bytes.extend_from_slice(&request.bytes[name]);
    header.put_length(&mut output.bytes, count);
    for _ in 0..count {
        let (number, len) = (request.i32()?, request.length()?);
        let (partition, batch) = (topic.led(number)?, request.skip(len)?);
        request.skip_tags()?;
        let appended = topic.append(partition, &mut request.bytes[batch.clone()], frame_at + batch.start);
        if let (-1, 2.., Ok(offset)) = (acks, topic.nodes.len(), appended) {
            output.hold(start, partition, offset);
        }
        put_partition(&mut output.bytes, header, number, appended);
    }
    let out = &mut output.bytes;
    header.put_tags(out);
    let throttle_time_ms = 0_i32;
    put(out, throttle_time_ms.to_be_bytes());
    header.put_tags(out);
    set_size(out, start, 0);
    if acks == 0 {
        out.truncate(start);
    }
    Some(())
}

/// Appends the result of one partition.
#[inline(always)]
fn put_partition(out: &mut Vec<u8>, header: Header, number: i32, appended: Result<i64, ErrorCode>) {
    // The time of the append stays -1.
    let mut fields = [0xff; 22];
    fields[..4].copy_from_slice(&number.to_be_bytes());
    fields[4..6].copy_from_slice(&appended.err().unwrap_or(ErrorCode::NONE).0.to_be_bytes());
    fields[6..14].copy_from_slice(&appended.unwrap_or(-1).to_be_bytes());
    put(out, fields);
    // The log start offset, no errors of single records, a null message, and no tagged fields.
    match header.version {
        ..5 => {}
        5..8 => put(out, [0; 8]),
        8 => put(out, [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff]),
        9.. => put(out, [0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0]),
    }
}
