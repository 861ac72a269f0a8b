//! Checks that, between two lossy power cuts, an offset has only one record and a record only one offset.

use super::lost_records::present_since;
use crate::ViolationClass;
use crate::history::History;
use crate::partition_facts::KnownRecord;

/// Reports every offset with two records and every record at two offsets. Only a power cut may free an offset for
/// another record, or a record for another offset.
pub fn check(history: &mut History) {
    let mut found = Vec::new();
    for (partition, log) in &history.logs {
        for offset in log.contested_offsets() {
            let items: Vec<&KnownRecord> = log.at(offset).collect();
            if let Some([one, other]) = overlapping(history, &items) {
                let what = format!("the offset has both {:#x} and {:#x}", one.value, other.value);
                found.push((ViolationClass::InconsistentOffsets, *partition, offset, one.value, what));
            }
        }
    }
    for (value, offsets) in &history.sends.elsewhere {
        let Some(sent) = history.sends.find(*value) else { continue };
        let partition = history.sends.batch_of(sent).partition;
        let Some(log) = history.logs.get(&partition) else { continue };
        let items: Vec<&KnownRecord> = offsets.iter().filter_map(|offset| log.find(*offset, *value)).collect();
        if overlapping(history, &items).is_some() {
            found.push((
                ViolationClass::Duplicate,
                partition,
                offsets[1],
                *value,
                format!("the record has the offsets {offsets:?}"),
            ));
        }
    }
    found.into_iter().for_each(|(class, partition, offset, value, what)| {
        history.report(class, partition, offset, value, what);
    });
}

/// Returns two of the records that were found at one offset, if they contradict each other: both were known between the
/// same two power cuts, or one was known before and after the other. The latter is allowed if the producer sent that
/// record again meanwhile, because a second power cut may have freed its old offset.
fn overlapping<'a>(history: &History, items: &[&'a KnownRecord]) -> Option<[&'a KnownRecord; 2]> {
    let mut sorted = items.to_vec();
    sorted.sort_by_key(|item| (item.first, item.last));
    let came_again =
        |one: &KnownRecord, other: &KnownRecord| one.first < other.first && present_since(history, one) > other.last;
    let is_wrong = |pair: &&[&KnownRecord]| pair[1].first <= pair[0].last && !came_again(pair[0], pair[1]);
    sorted.windows(2).find(is_wrong).map(|pair| [pair[0], pair[1]])
}
