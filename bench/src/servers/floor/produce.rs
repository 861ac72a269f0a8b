//! The floor's handler of Produce, in the versions 3 to 13.

use wire::ErrorCode;

use super::fields::{Reader, put, set_size};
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
        if let (-1, Ok(offset)) = (acks, appended) {
            output.hold(start, partition, offset);
        }
        let out = &mut output.bytes;
        put(out, number.to_be_bytes());
        put(out, appended.err().unwrap_or(ErrorCode::NONE).0.to_be_bytes());
        put(out, appended.unwrap_or(-1).to_be_bytes());
        let (log_append_time, log_start_offset) = (-1_i64, 0_i64);
        put(out, log_append_time.to_be_bytes());
        if header.version >= 5 {
            put(out, log_start_offset.to_be_bytes());
        }
        // No errors of single records, and a null message.
        match header.version {
            ..8 => {}
            8 => put(out, [0, 0, 0, 0, 0xff, 0xff]),
            _ => put(out, [1, 0]),
        }
        header.put_tags(out);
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
