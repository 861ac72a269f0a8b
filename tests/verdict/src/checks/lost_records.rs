//! The check for lost records. Every record that was acknowledged or read must still be there at the end of the run,
//! unless a deletion or a power cut explains that it is missing.

use crate::event::Phase;
use crate::history::History;
use crate::partition_facts::{ACKED, FINAL, KnownRecord, PartitionFacts, PowerCutEra, SEEN};
use crate::{Options, Violation, ViolationClass};

/// Reports every known record that is missing at the end of the run, unless a deletion or a power cut explains the
/// loss.
pub fn check(history: &mut History, options: &Options) {
    let eras = history.last_era();
    let mut found = Vec::new();
    let mut lost_to_cuts = 0;
    for (partition, log) in history.logs.iter().filter(|(_, log)| !log.topic_deleted) {
        let report =
            |class, offset, value, what: &str| Violation::new(class, *partition, offset, value, what.to_owned());
        let Some((start, _)) = log.final_range else {
            if let Some((offset, item)) = log.items().find(|(_, item)| item.how & ACKED != 0) {
                found.push(report(
                    ViolationClass::Unread,
                    offset,
                    item.value,
                    "a partition with acknowledged records has no final read",
                ));
            }
            continue;
        };
        if start > log.start_asked && !options.retention {
            found.push(report(
                ViolationClass::UnaskedDeletion,
                start - 1,
                0,
                "the log starts above every DeleteRecords",
            ));
        }
        let survivors = survivors(history, log);
        for (offset, item) in
            log.items().filter(|(offset, item)| item.how & FINAL == 0 && !log.may_have_removed(*offset))
        {
            let item = KnownRecord { first: present_since(history, item), ..*item };
            match loss(offset, &item, &survivors, options) {
                None => lost_to_cuts += 1,
                Some((class, what)) => found.push(report(class, offset, item.value, what)),
            }
        }
    }
    history.counts.lost_to_cuts = lost_to_cuts;
    found.extend(unplaced(history, eras));
    found.retain(|violation| {
        let is_loss = matches!(violation.class, ViolationClass::LostWrite | ViolationClass::UnstableRead);
        !is_loss || !options.damage.explains(violation.partition, violation.offset)
    });
    history.found.extend(found);
}

/// Returns the first era from which on a record has been in the log without a break. After a power cut, a producer
/// repeats a batch without a response, and the record may get its old offset again.
pub fn present_since(history: &History, item: &KnownRecord) -> PowerCutEra {
    let batch = history.sends.find(item.value).map(|sent| history.sends.batch_of(sent));
    match batch.filter(|batch| batch.producer.0 >= 0) {
        Some(batch) if batch.outcome == Phase::Ok => history.era(batch.incarnation).clamp(item.first, item.last),
        Some(_) => item.last,
        None => item.first,
    }
}

/// Returns for each power cut the largest offset of a record that is known to have survived it; -1 if no record is. By
/// this offset, the check for lost records recognizes records that are missing before surviving ones.
fn survivors(history: &History, log: &PartitionFacts) -> Vec<i64> {
    let eras = history.last_era();
    let mut survivors = vec![-1; usize::from(eras)];
    // A record that was known to the end survived every cut after its first era. It is stored at its first era only,
    // and then applied to the later ones.
    let mut to_the_end = survivors.clone();
    for (offset, item) in log.items().filter(|(_, item)| item.first < item.last) {
        let first = present_since(history, item);
        if first == item.last {
            continue;
        }
        if item.last == eras {
            let at = &mut to_the_end[usize::from(first)];
            *at = offset.max(*at);
        } else {
            let cuts = &mut survivors[usize::from(first)..usize::from(item.last)];
            cuts.iter_mut().for_each(|at| *at = offset.max(*at));
        }
    }
    let mut reached = -1;
    for (at, end) in survivors.iter_mut().zip(to_the_end) {
        reached = end.max(reached);
        *at = reached.max(*at);
    }
    survivors
}

/// Returns the violation if the missing record `item` was lost without a reason, and `None` if a power cut explains the
/// loss: the cut must also have taken every later record. `survivors` has the largest surviving offset of each power
/// cut.
fn loss(
    offset: i64,
    item: &KnownRecord,
    survivors: &[i64],
    options: &Options,
) -> Option<(ViolationClass, &'static str)> {
    if options.recovered_is_durable && item.first < item.last && item.how & SEEN != 0 {
        return Some((ViolationClass::UnstableRead, "read after one power cut, and lost in a later one"));
    }
    let later_cuts = survivors.get(usize::from(item.last)..).unwrap_or_default();
    if later_cuts.iter().any(|survivor| offset > *survivor) {
        return None;
    }
    Some(if !later_cuts.is_empty() {
        (ViolationClass::HoleAfterCut, "a power cut took this record and left a later one")
    } else if item.how & ACKED != 0 {
        (ViolationClass::LostWrite, "acknowledged, but not in the final read")
    } else {
        (ViolationClass::UnstableRead, "read by a consumer, but not in the final read")
    })
}

/// Returns a violation for each batch that was acknowledged without an offset after the last power cut, although no
/// client ever read it, not even at the end of the run. `eras` is the number of power cuts that may lose records.
fn unplaced(history: &History, eras: PowerCutEra) -> Vec<Violation> {
    let is_read = |partition: u32| {
        let log = history.logs.get(&partition);
        let log = log.filter(|log| !log.topic_deleted && log.start_asked == 0);
        log.is_some_and(|log| log.final_range.is_some() && !log.may_have_removed(-1))
    };
    let acked = history.sends.batches.iter().filter(|batch| batch.outcome == Phase::Ok && batch.offset < 0);
    let lost = acked.filter(|batch| {
        let unseen = history.sends.find(batch.first_value).is_some_and(|sent| sent.offset < 0);
        unseen && is_read(batch.partition) && history.era(batch.incarnation) == eras
    });
    let what = "acknowledged without an offset, but not in the final read";
    lost.map(|batch| Violation::new(ViolationClass::LostWrite, batch.partition, -1, batch.first_value, what.to_owned()))
        .collect()
}
