//! Computation of the new offsets for a reset, from a target or a file. This file sends no requests.

use std::collections::BTreeMap;

use client::{Offset, PartitionIndex, Timestamp, TopicPartition};
use config::text_encoding::lines;

use crate::invalid_input::InvalidInput;

/// The partitions of a topic that the user chose: `orders` for all of them, or `orders:0,3`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicPartitionSelection {
    pub topic: String,
    /// The chosen partitions of the topic; empty for all.
    pub partitions: Vec<PartitionIndex>,
}

impl TopicPartitionSelection {
    /// Chooses all partitions of `topic`.
    pub fn whole(topic: &str) -> TopicPartitionSelection {
        TopicPartitionSelection { topic: topic.to_owned(), partitions: Vec::new() }
    }
}

/// Parses a choice of partitions: `TOPIC` or `TOPIC:PARTITION,..`.
///
/// # Errors
/// The text has another form.
pub fn topic_partitions(text: &str) -> Result<TopicPartitionSelection, InvalidInput> {
    let wrong = || InvalidInput::new("expected TOPIC or TOPIC:PARTITION[,PARTITION..]");
    // The names of topics contain no colon.
    let (topic, partitions) = match text.split_once(':') {
        None => (text, Vec::new()),
        Some((topic, list)) => {
            let numbers: Option<Vec<PartitionIndex>> = list.split(',').map(partition).collect();
            (topic, numbers.ok_or_else(wrong)?)
        }
    };
    if topic.is_empty() { Err(wrong()) } else { Ok(TopicPartitionSelection { topic: topic.to_owned(), partitions }) }
}

fn partition(text: &str) -> Option<PartitionIndex> {
    text.parse::<i32>().ok().filter(|&number| number >= 0).map(PartitionIndex)
}

/// Parses the new offsets for `group` from a file with lines `topic,partition,offset` or
/// `group,topic,partition,offset`, as Kafka's tools write them.
///
/// Ignores lines of other groups, empty lines, comments (`#`) and a first line with column names. Accepts files from
/// spreadsheets, with semicolons or tabs as separators, with quotes around fields, and with separators at the ends of
/// lines.
///
/// # Errors
/// A line has another form, two lines have different offsets for a partition, or no line is for the group.
pub fn from_file(text: &str, group: &str) -> Result<Vec<(TopicPartition, Offset)>, InvalidInput> {
    let mut offsets: BTreeMap<TopicPartition, Offset> = BTreeMap::new();
    // A spreadsheet writes the separators of an empty row.
    let has_fields = |line: &str| !line.trim_matches([',', ';', '\t', ' ']).is_empty() && !line.starts_with('#');
    let lines = lines(text).map(str::trim).zip(1..).filter(|(line, _)| has_fields(line));
    let (mut others, mut doubtful, mut has_short_lines) = (None, None, false);
    for (index, (line, number)) in lines.enumerate() {
        let wrong = |what: &str| InvalidInput::new(format!("line {number}: {what}"));
        let fields = fields(line).ok_or_else(|| wrong("a quote is not closed"))?;
        if index == 0
            && line.to_ascii_lowercase().contains("partition")
            && fields.iter().all(|field| field.parse::<i64>().is_err())
        {
            if let Some(column) = fields.last().filter(|name| names_no_offset(name)) {
                return Err(wrong(&format!(
                    "the last column must have the offsets at which to continue, not `{column}`"
                )));
            }
            if !has_known_order(&fields) {
                return Err(wrong("the columns must be topic,partition,offset or group,topic,partition,offset"));
            }
            continue;
        }
        let (of, topic, partition_text, offset) = match &fields[..] {
            [topic, partition, offset] => (None, topic, partition, offset),
            [of, topic, partition, offset] => (Some(of), topic, partition, offset),
            _ => return Err(wrong("expected topic,partition,offset")),
        };
        let partition = partition(partition_text)
            .ok_or_else(|| wrong(&format!("`{partition_text}` is not a partition, a number from 0")))?;
        let offset = offset.parse::<i64>().ok().filter(|&offset| offset >= 0).map(Offset);
        let offset = offset.ok_or_else(|| {
            wrong(&format!("`{}` is not an offset, a number from 0 without separators", fields[fields.len() - 1]))
        })?;
        has_short_lines |= of.is_none();
        if let Some(of) = of.filter(|of| *of != group) {
            // `orders,0,1,500` also reads as partition 1 of a topic `0`.
            doubtful = doubtful.or(topic.parse::<u32>().is_ok().then_some(number));
            others.get_or_insert_with(|| of.clone());
            continue;
        }
        let partition = TopicPartition { topic: topic.clone(), partition };
        if let Some(before) = offsets.insert(partition.clone(), offset).filter(|before| *before != offset) {
            return Err(wrong(&format!("{partition} has offset {offset} here, but {before} in an earlier line")));
        }
    }
    if let Some(number) = doubtful.filter(|_| has_short_lines || offsets.is_empty()) {
        return Err(InvalidInput::new(format!(
            "line {number}: four fields, but the first is not the group; write offsets without separators"
        )));
    }
    match others {
        Some(other) if offsets.is_empty() => {
            Err(InvalidInput::new(format!("no line is for group `{group}`; the first one is for `{other}`")))
        }
        _ if offsets.is_empty() => Err(InvalidInput::new("the file has no line topic,partition,offset")),
        _ => Ok(offsets.into_iter().collect()),
    }
}

/// Returns whether the name of a column says that it has lags or times.
fn names_no_offset(column: &str) -> bool {
    let column = column.to_ascii_lowercase();
    ["lag", "time", "date"].iter().any(|word| column.contains(word)) && !column.ends_with("offset")
}

/// Returns whether the columns with these names are in the order in which the lines are read, as far as the names tell.
fn has_known_order(names: &[String]) -> bool {
    let rank = |name: &String| {
        let name = name.to_ascii_lowercase();
        ["group", "topic", "partition", "offset"].iter().rposition(|known| name.contains(known))
    };
    names.iter().filter_map(rank).is_sorted()
}

/// Splits a line of the file with offsets into its fields. Removes quotes and spaces around them, and empty fields at
/// the end. Separators between quotes belong to the field (RFC 4180). Returns `None` if a quote is not closed.
fn fields(line: &str) -> Option<Vec<String>> {
    if line.matches('"').count() % 2 == 1 {
        return None;
    }
    let is_unquoted = |separator: &char| line.split('"').step_by(2).any(|part| part.contains(*separator));
    let separator = [',', ';', '\t'].into_iter().find(is_unquoted).unwrap_or(',');
    let mut is_quoted = false;
    let ends_field = |one: char| {
        is_quoted ^= one == '"';
        one == separator && !is_quoted
    };
    let bare = |field: &str| match field.strip_prefix('"').and_then(|field| field.strip_suffix('"')) {
        Some(quoted) => quoted.trim().replace("\"\"", "\""),
        None => field.to_owned(),
    };
    let mut fields: Vec<String> = line.split(ends_field).map(str::trim).map(bare).collect();
    while fields.len() > 3 && fields.last().is_some_and(String::is_empty) {
        fields.pop();
    }
    Some(fields)
}

/// The offsets of a partition and of the group in it, before the reset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PartitionOffsets {
    /// The offset of the partition's first record.
    pub earliest: Offset,
    /// The offset that the partition's next record gets.
    pub latest: Offset,
    /// The offset of the first record from the time of an [`OffsetResetTarget::Time`] on; `None` if there is none.
    pub at_time: Option<Offset>,
    /// The offset that the group has committed for the partition; `None` if it has committed none.
    pub committed: Option<Offset>,
}

impl PartitionOffsets {
    /// Returns the offset of the partition, or its end, that is nearest to `offset`.
    pub fn limit(&self, offset: Offset) -> Offset {
        // Not `clamp`, which panics if `latest` is below `earliest`. Both come from different responses.
        offset.min(self.latest).max(self.earliest)
    }
}

/// The new committed offset that the user asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetResetTarget {
    /// The group continues at the first record of the partition.
    Earliest,
    /// The group continues at the end of the partition, after its last record.
    Latest,
    /// The group continues at this offset, which the user gave.
    Offset(Offset),
    /// The group continues this number of offsets after its present committed offset; before it if the number is
    /// negative.
    ShiftBy(i64),
    /// The group continues at the first record from this time on; at the end if there is none.
    Time(Timestamp),
}

impl OffsetResetTarget {
    /// Returns the time of an [`OffsetResetTarget::Time`]; `None` for all other targets.
    pub fn time(self) -> Option<Timestamp> {
        if let OffsetResetTarget::Time(time) = self { Some(time) } else { None }
    }

    /// Returns the offset that the target means, which the partition may not have. Returns `None` for
    /// [`OffsetResetTarget::ShiftBy`] without a committed offset.
    pub fn wanted(self, offsets: PartitionOffsets) -> Option<Offset> {
        Some(match self {
            OffsetResetTarget::Earliest => offsets.earliest,
            OffsetResetTarget::Latest => offsets.latest,
            OffsetResetTarget::Offset(offset) => offset,
            OffsetResetTarget::ShiftBy(by) => Offset(offsets.committed?.0.saturating_add(by)),
            OffsetResetTarget::Time(_) => offsets.at_time.unwrap_or(offsets.latest),
        })
    }
}

/// Returns the new committed offset that `target` means, limited to the offsets of the partition and its end. Returns
/// `None` for [`OffsetResetTarget::ShiftBy`] without a committed offset.
pub fn new_offset(target: OffsetResetTarget, offsets: PartitionOffsets) -> Option<Offset> {
    target.wanted(offsets).map(|offset| offsets.limit(offset))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topics_are_read_with_and_without_partitions() {
        let of = |topic: &str, partitions: &[i32]| TopicPartitionSelection {
            topic: topic.to_owned(),
            partitions: partitions.iter().copied().map(PartitionIndex).collect(),
        };
        assert_eq!(topic_partitions("orders"), Ok(of("orders", &[])));
        assert_eq!(topic_partitions("orders:0,3"), Ok(of("orders", &[0, 3])));
        for wrong in ["", ":1", "a:", "a:x", "a:-1", "a:1,"] {
            assert!(topic_partitions(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn files_of_kafkas_tools_are_read() {
        let text = "# exported\n\"t\",0,5\n g , t , 1 , 7 \n other,t,2,9\n\n";
        let offsets = from_file(text, "g").unwrap();
        let shown: Vec<_> = offsets.iter().map(|(of, offset)| (of.partition.0, offset.0)).collect();
        assert_eq!(shown, [(0, 5), (1, 7)]);
        for wrong in ["t,0", "t,x,5", "t,0,-1", "a,b,c,d,e", "", "other,t,0,5", "t,0,5,x", "t,0,", "t,0,1.2E+09"] {
            assert!(from_file(wrong, "g").is_err(), "{wrong}");
        }
        for column in ["LAG", "timestamp", "offset,lag", "offset_lag"] {
            let error = from_file(&format!("topic,partition,{column}\nt,0,5"), "g").unwrap_err().to_string();
            assert!(error.contains("the last column must have the offsets"), "{error}");
        }
        assert!(from_file("topic,offset,partition\nt,1,0", "g").unwrap_err().to_string().starts_with("line 1"));
        assert!(from_file("t,0,1\n\nt", "g").unwrap_err().to_string().starts_with("line 3"));
        assert!(
            from_file("t,0,1\nt,0,2", "g").unwrap_err().to_string().starts_with("line 2"),
            "two offsets for one partition"
        );
    }

    #[test]
    fn files_of_spreadsheets_are_read() {
        let files = [
            "t,0,5,",
            "t,0,5,,,",
            "t;0;5",
            "t\t0\t5",
            "topic,partition,offset\nt,0,5",
            "\"t\" ; \"0\" ; 5 ;",
            "# old\rt,0,5\r",
            "g,t,0,5,",
            ",,\nGroup;Topic;Partition;New offset\n;;;\ng;t;0;5",
        ];
        for file in files {
            let offsets = from_file(file, "g").unwrap_or_else(|wrong| panic!("{file}: {wrong}"));
            let partition = TopicPartition { topic: "t".to_owned(), partition: PartitionIndex(0) };
            assert_eq!(offsets, [(partition, Offset(5))], "{file}");
        }
    }

    #[test]
    fn an_offset_with_separators_is_refused_instead_of_skipped() {
        for row in ["t,1,\"1,500\"", "t,1,1,500", "t;1;\"1,500\"", "t;1;1.500", "g,t,1,\"1,500\"", "t,1,\"1500"] {
            for file in [format!("t,0,5\n{row}"), format!("\n{row}\nt,0,5")] {
                assert!(from_file(&file, "g").is_err_and(|wrong| wrong.to_string().starts_with("line 2")), "{file}");
            }
        }
        assert_eq!(from_file("\"a,\"\"b\"\"\",t,0,5\nother,7,0,5", "a,\"b\"").map(|offsets| offsets.len()), Ok(1));
    }

    #[test]
    fn new_offsets_are_limited_to_those_of_the_partition() {
        let known = |committed: Option<i64>| PartitionOffsets {
            earliest: Offset(10),
            latest: Offset(100),
            at_time: None,
            committed: committed.map(Offset),
        };
        let rows = [
            (OffsetResetTarget::Earliest, None, Some(10)),
            (OffsetResetTarget::Latest, Some(50), Some(100)),
            (OffsetResetTarget::Offset(Offset(42)), None, Some(42)),
            (OffsetResetTarget::Offset(Offset(5)), None, Some(10)),
            (OffsetResetTarget::Offset(Offset(500)), None, Some(100)),
            (OffsetResetTarget::ShiftBy(-5), Some(50), Some(45)),
            (OffsetResetTarget::ShiftBy(-500), Some(50), Some(10)),
            (OffsetResetTarget::ShiftBy(i64::MAX), Some(50), Some(100)),
            (OffsetResetTarget::ShiftBy(5), None, None),
            (OffsetResetTarget::Time(Timestamp(7)), Some(50), Some(100)),
        ];
        for (target, committed, expected) in rows {
            assert_eq!(new_offset(target, known(committed)), expected.map(Offset), "{target:?}");
        }
    }
}
