//! Cursors: the position of a read in each partition, as text for a URL.
//!
//! ```text
//! format u8 | topic id, 16 bytes | order u8 | partition i32, or -1 for all | count | positions | epochs | [time]
//!           | [1 | earliest time | floors]
//! ```
//!
//! Count, positions and leader epochs are varints, and the whole is URL-safe base64. In both lists a number is written
//! as its difference from the one before, because the partitions of a topic mostly have similar ones. A difference of 0
//! is followed by the number of its repetitions, so that idle partitions cost nothing. Only if a partition has no
//! position, the time at which the read began follows as a varint. The last part keeps the start of the range, which
//! `-1h` or `-10` would otherwise move with each step. Further bytes are ignored, so that a later release can append
//! fields and still give its cursors to older nodes.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use client::{LeaderEpoch, Offset, PartitionIndex, Timestamp, TopicId};

use super::order::ReadOrder;

const FORMAT: u8 = 1;
/// The byte before the start of the range.
const HAS_START: u8 = 1;
/// The number that stands for a partition which the read hasn't reached yet, and for an unknown epoch.
const NONE: i64 = -1;

/// The read to which a cursor belongs. A cursor of another read is refused.
#[derive(Clone, Copy)]
pub struct CursorScope {
    /// The id of the topic, which differs from that of an earlier topic with the same name.
    pub topic_id: TopicId,
    /// The direction of the read.
    pub order: ReadOrder,
    /// The only partition that is read; `None` for all.
    pub partition: Option<PartitionIndex>,
}

/// The content of a cursor.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CursorContent {
    /// The position in each partition; `None` for one that the read hasn't reached.
    pub positions: Vec<Option<Offset>>,
    /// The leader epoch in which each partition had the records before its position; `None` if that is unknown.
    pub epochs: Vec<Option<LeaderEpoch>>,
    /// The time at which the read began; `None` if it has reached all partitions.
    pub began: Option<Timestamp>,
    /// The earliest time of a wanted record; `None` unless the range begins at a time.
    pub since: Option<Timestamp>,
    /// The offset at which a backward read ends in each partition; empty if it ends at their beginnings.
    pub floors: Vec<Option<Offset>>,
}

/// The reason why a cursor is refused.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum CursorError {
    /// The text is no cursor.
    #[error("The cursor is damaged or incomplete.")]
    Malformed,
    /// The cursor has another topic id.
    #[error("The cursor belongs to another topic, or to a deleted one that had the same name.")]
    OtherTopic,
    /// The cursor has another order or partition.
    #[error("The cursor belongs to a read with another order or partition.")]
    OtherRead,
}

impl CursorScope {
    /// Returns the cursor with `content`, which has a position and an epoch for each partition that is read.
    pub fn encode(&self, content: &CursorContent) -> String {
        let CursorContent { positions, epochs, began, since, floors } = content;
        let mut bytes = [&[FORMAT][..], &self.topic_id.0, &self.read()].concat();
        put_varint(&mut bytes, positions.len() as i64);
        put_offsets(&mut bytes, positions.iter().copied());
        put_list(&mut bytes, epochs.iter().map(|epoch| epoch.map_or(NONE, |epoch| epoch.0.into())).collect());
        if positions.contains(&None) {
            put_varint(&mut bytes, began.unwrap_or_default().0);
        }
        if since.is_some() || !floors.is_empty() {
            bytes.push(HAS_START);
            put_varint(&mut bytes, since.map_or(NONE, |time| time.0));
            put_offsets(&mut bytes, (0..positions.len()).map(|index| floors.get(index).copied().flatten()));
        }
        URL_SAFE_NO_PAD.encode(bytes)
    }

    /// Returns the content of `cursor`, which may have fewer positions than `partitions` because a topic can grow.
    pub fn decode(&self, cursor: &str, partitions: usize) -> Result<CursorContent, CursorError> {
        let bytes = URL_SAFE_NO_PAD.decode(cursor).map_err(|_| CursorError::Malformed)?;
        let parts = bytes.strip_prefix(&[FORMAT]).and_then(|rest| rest.split_first_chunk::<16>());
        let (topic_id, rest) = parts.ok_or(CursorError::Malformed)?;
        let (read, rest) = rest.split_first_chunk::<5>().ok_or(CursorError::Malformed)?;
        if *topic_id != self.topic_id.0 {
            return Err(CursorError::OtherTopic);
        }
        if *read != self.read() {
            return Err(CursorError::OtherRead);
        }
        content(rest, partitions).ok_or(CursorError::Malformed)
    }

    fn read(&self) -> [u8; 5] {
        let [a, b, c, d] = self.partition.map_or(-1, |partition| partition.0).to_be_bytes();
        [u8::from(self.order == ReadOrder::Newest), a, b, c, d]
    }
}

fn content(mut bytes: &[u8], count_max: usize) -> Option<CursorContent> {
    let count = usize::try_from(take_varint(&mut bytes)?).ok().filter(|&count| count <= count_max)?;
    let positions = take_offsets(&mut bytes, count)?;
    let epoch = |number: Option<i64>| number?.try_into().ok().map(LeaderEpoch);
    let epochs = take_list(&mut bytes, count)?.into_iter().map(epoch).collect();
    let began = if positions.contains(&None) { Some(Timestamp(take_varint(&mut bytes)?)) } else { None };
    let mut content = CursorContent { positions, epochs, began, ..CursorContent::default() };
    if bytes.split_off_first() == Some(&HAS_START) {
        content.since = Some(take_varint(&mut bytes)?).filter(|time| *time != NONE).map(Timestamp);
        content.floors = take_offsets(&mut bytes, count)?;
    }
    Some(content)
}

fn put_offsets(bytes: &mut Vec<u8>, offsets: impl Iterator<Item = Option<Offset>>) {
    put_list(bytes, offsets.map(|offset| offset.map_or(NONE, |offset| offset.0)).collect());
}

fn take_offsets(bytes: &mut &[u8], count: usize) -> Option<Vec<Option<Offset>>> {
    Some(take_list(bytes, count)?.into_iter().map(|number| number.map(Offset)).collect())
}

fn put_list(bytes: &mut Vec<u8>, numbers: Vec<i64>) {
    let mut previous = NONE;
    for run in numbers.chunk_by(PartialEq::eq) {
        let is_new = run[0] != previous;
        if is_new {
            put_varint(bytes, run[0].wrapping_sub(previous));
        }
        let repetitions = run.len() - usize::from(is_new);
        if repetitions > 0 {
            bytes.push(0);
            put_varint(bytes, repetitions as i64);
        }
        previous = run[0];
    }
}

fn take_list(bytes: &mut &[u8], count: usize) -> Option<Vec<Option<i64>>> {
    let (mut numbers, mut number) = (Vec::new(), NONE);
    while numbers.len() < count {
        let difference = take_varint(bytes)?;
        number = Some(number.wrapping_add(difference)).filter(|&number| number >= NONE)?;
        let run = if difference == 0 { usize::try_from(take_varint(bytes)?).ok()? } else { 1 };
        let len = numbers.len().checked_add(run).filter(|&len| len <= count)?;
        numbers.resize(len, (number != NONE).then_some(number));
    }
    Some(numbers)
}

fn put_varint(bytes: &mut Vec<u8>, number: i64) {
    let mut zigzag = ((number << 1) ^ (number >> 63)) as u64;
    while zigzag >= 0x80 {
        bytes.push(zigzag as u8 | 0x80);
        zigzag >>= 7;
    }
    bytes.push(zigzag as u8);
}

fn take_varint(bytes: &mut &[u8]) -> Option<i64> {
    let mut zigzag = 0;
    for shift in (0..64).step_by(7) {
        let byte = *bytes.split_off_first()?;
        zigzag |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some((zigzag >> 1) as i64 ^ -((zigzag & 1) as i64));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    const BEGAN: Timestamp = Timestamp(1_800_000_000_000);
    const SCOPE: CursorScope =
        CursorScope { topic_id: record::Uuid([7; 16]), order: ReadOrder::Newest, partition: None };

    fn content_of(positions: &[Option<Offset>], epochs: &[Option<LeaderEpoch>]) -> CursorContent {
        CursorContent {
            positions: positions.to_vec(),
            epochs: epochs.to_vec(),
            began: Some(BEGAN),
            ..Default::default()
        }
    }

    #[test]
    fn positions_come_back_and_no_part_of_a_cursor_is_taken() {
        let positions = [None, None, Some(i64::MAX), Some(0), Some(0), Some(0), None, Some(5), Some(4), Some(4)];
        let positions = positions.map(|position| position.map(Offset));
        let epochs = [-1, 0, 0, i32::MAX, 3, 3, -1, -1, 2, 0].map(|epoch| (epoch >= 0).then_some(LeaderEpoch(epoch)));
        let whole = content_of(&positions, &epochs);
        let in_range = CursorContent { since: Some(Timestamp(5)), floors: positions.to_vec(), ..whole.clone() };
        assert_eq!(SCOPE.decode(&SCOPE.encode(&in_range), 12), Ok(in_range));
        let cursor = SCOPE.encode(&whole);
        assert_eq!(SCOPE.decode(&cursor, 12), Ok(whole));
        let longer = URL_SAFE_NO_PAD.encode([URL_SAFE_NO_PAD.decode(&cursor).unwrap(), vec![7]].concat());
        assert_eq!(SCOPE.decode(&longer, 12), SCOPE.decode(&cursor, 12));
        assert_eq!(SCOPE.decode(&cursor, 9), Err(CursorError::Malformed));
        (0..cursor.len()).for_each(|len| assert_eq!(SCOPE.decode(&cursor[..len], 12), Err(CursorError::Malformed)));
        let decode = |scope: CursorScope| scope.decode(&cursor, 12).unwrap_err();
        assert_eq!(decode(CursorScope { topic_id: TopicId::ZERO, ..SCOPE }), CursorError::OtherTopic);
        assert_eq!(decode(CursorScope { order: ReadOrder::Oldest, ..SCOPE }), CursorError::OtherRead);
        assert_eq!(decode(CursorScope { partition: Some(PartitionIndex(0)), ..SCOPE }), CursorError::OtherRead);
    }

    #[test]
    fn a_cursor_for_many_partitions_fits_a_url() {
        let busy: Vec<_> =
            (0..1000).map(|index| Some(Offset(5_000_000_000 + index * 7_919_113 % 100_000_000))).collect();
        let epochs: Vec<_> = (0..1000).map(|index| Some(LeaderEpoch(index % 7))).collect();
        assert!(SCOPE.encode(&content_of(&busy, &epochs)).len() < 7000);
        let idle = content_of(&vec![Some(Offset(0)); 10_000], &vec![Some(LeaderEpoch(0)); 10_000]);
        assert!(SCOPE.encode(&idle).len() < 60);
    }
}
