//! Chooses the copies of a restore, and reduces each to the records and offsets that are restored.

use std::collections::{BTreeSet, HashMap, HashSet};

use client::CutChoice;
use record::{PartitionIndex, Timestamp};

use super::options::RestoreOptions;
use super::rewind::{CutOff, Rewind};
use super::risks::RestoreRisk;
use super::transactions::OpenTransactions;
use crate::cut::decisions::deletes_only_processed;
use crate::error::BackupError;
use crate::lacks::Lack;
use crate::manifest::{CopyState, GroupOffset, Manifest, TopicCopy};
use crate::part::Part;
use crate::repository::Repository;

/// A copy that a restore brings.
pub struct ChosenCopy {
    /// The copy, with only those files and offsets that are restored.
    pub copy: TopicCopy,
    /// The name of the restored topic.
    pub name: String,
    /// The value of the config that marks the topic as unfinished. Two restores with the same value append the same
    /// batches at the same offsets, so the later restore can continue the earlier one.
    pub restore_id: String,
    /// `true` if the restored topic is that of the schema registry.
    pub has_schemas: bool,
    /// `true` if the copy or the restored topic is that of the schema registry.
    pub skips_schema_ids: bool,
    pub cut_off: CutOff,
    /// The time from which the copy may have records that the cluster has erased since.
    pub copied_since: Timestamp,
    /// The groups that get no offsets, because the topic gets another name.
    pub groups_left_alone: BTreeSet<String>,
    /// The transactions whose batches are left out of each partition.
    pub open: HashMap<PartitionIndex, OpenTransactions>,
    pub lacks: Vec<Lack>,
    /// The risks that don't depend on the cluster.
    pub risks: Vec<RestoreRisk>,
}

/// Returns the copies that `options` choose from `manifest`, which `rewind` has set back if there is one.
pub fn choose(
    repository: &Repository,
    manifest: &Manifest,
    rewind: Option<&Rewind>,
    options: &RestoreOptions,
) -> Result<Vec<ChosenCopy>, BackupError> {
    let (mut chosen, mut names) = (Vec::new(), HashSet::new());
    let named = named_copies(manifest, options)?;
    let mut transactions = rewind.map(|rewind| rewind.transactions(repository, named.iter().map(|(copy, _)| *copy)));
    for (position, (stored, passed_over)) in named.into_iter().enumerate() {
        let name = options.new_name.clone().unwrap_or_else(|| stored.name.clone());
        if !names.insert(name.clone()) {
            return Err(BackupError::SameTarget(name));
        }
        let (mut copy, mut cut_off, mut risks) = (stored.clone(), CutOff::default(), Vec::from_iter(passed_over));
        let mut restore_id = format!("{}@{}", copy.id, copy.first_run);
        // Timestamps don't tell whether a record is older than its schema, and a lost id would get a second meaning.
        let stays_whole = options.topics.is_empty() && manifest.schema_topic.as_ref() == Some(&copy.name);
        let is_late = rewind.map_or(copy.has_late_commit(), |rewind| rewind.reaches_late_commit(&copy));
        risks.extend(is_late.then_some(RestoreRisk::TransactionAtEnd));
        let mut open = HashMap::new();
        if let Some((rewind, transactions)) = rewind.zip(transactions.as_mut()).filter(|_| !stays_whole) {
            let transactions = std::mem::take(&mut transactions[position]);
            let is_compacted_since = rewind.is_compacted_since(&copy) && !rewind.is_later_copy(&copy);
            risks.extend(is_compacted_since.then_some(RestoreRisk::CompactedSince));
            cut_off = rewind.cut(repository, &mut copy, &transactions)?;
            let may_split = transactions.iter().zip(&copy.partitions).any(|(found, of)| found.may_split(of.end));
            risks.extend(may_split.then_some(RestoreRisk::SplitTransaction));
            open = (0..).map(PartitionIndex).zip(transactions.into_iter().map(|found| found.open)).collect();
            if options.topics.is_empty() && !rewind.has_existed(&copy) {
                continue;
            }
            risks.extend(rewind.is_later_copy(&copy).then_some(RestoreRisk::LaterCopy));
            restore_id += &format!("+until{}", rewind.until.0);
            if rewind.choice == Some(CutChoice::Late) {
                restore_id += "+late";
            }
        }
        restore_id += reduce(&mut copy, options, &mut risks);
        let is_side_copy = name != stored.name && !options.with_offsets;
        let groups_left_alone = if is_side_copy { take_groups(&mut copy) } else { BTreeSet::new() };
        let copied_since = manifest.time_of_run(copy.first_run).unwrap_or(Timestamp(0)).min(copy.time);
        let is_outdated = copy.state == CopyState::Replaced && copy.is_compacted();
        risks.extend(is_outdated.then_some(RestoreRisk::ReplacedKeys));
        let lacks = manifest.lacks_of(&copy);
        let has_schemas = manifest.schema_topic.as_ref() == Some(&name);
        let skips_schema_ids = has_schemas || manifest.schema_topic.as_ref() == Some(&copy.name);
        if skips_schema_ids {
            // The record that skips the ids takes this offset, at which a later run may have added a schema.
            restore_id += &format!("+ids{}", copy.partitions[0].end);
        }
        chosen.push(ChosenCopy {
            copy,
            name,
            restore_id,
            has_schemas,
            skips_schema_ids,
            cut_off,
            copied_since,
            groups_left_alone,
            open,
            lacks,
            risks,
        });
    }
    note_uneven_ends(&mut chosen);
    Ok(chosen)
}

/// Takes the offsets of all groups out of `copy`, and returns the ids of those groups.
fn take_groups(copy: &mut TopicCopy) -> BTreeSet<String> {
    copy.held = None;
    copy.offsets.drain(..).map(|offset| offset.group).collect()
}

/// Adds a risk to each copy with transactions if some copies end earlier than others: at an open transaction, or
/// with an earlier run. Beyond those ends may lie records of transactions that the other copies have.
fn note_uneven_ends(chosen: &mut [ChosenCopy]) {
    let partitions = || chosen.iter().flat_map(|one| &one.copy.partitions);
    let are_even = partitions().all(|partition| partition.end >= partition.high_watermark)
        && chosen.windows(2).all(|pair| pair[0].copy.time == pair[1].copy.time);
    // In a single partition, a transaction that has its marker is whole.
    if are_even || partitions().nth(1).is_none() {
        return;
    }
    for ChosenCopy { copy, risks, .. } in chosen {
        let is_new = copy.files().any(|(_, file)| file.markers > 0) && !risks.contains(&RestoreRisk::TransactionAtEnd);
        risks.extend(is_new.then_some(RestoreRisk::TransactionAtEnd));
    }
}

/// Returns the copies that `options` name. A copy that was chosen in place of an empty one has a risk that says so.
fn named_copies<'m>(
    manifest: &'m Manifest,
    options: &RestoreOptions,
) -> Result<Vec<(&'m TopicCopy, Option<RestoreRisk>)>, BackupError> {
    let named = |label: &String| {
        let found = manifest.find(label).ok_or_else(|| BackupError::NotInBackup(label.clone()))?;
        // A client that writes to a deleted topic or reads it may have created it again.
        Ok(match manifest.in_place_of_empty(found).filter(|_| found.name == *label) {
            Some(full) => (full, Some(RestoreRisk::InPlaceOfEmpty(found.label()))),
            None => (found, None),
        })
    };
    match &options.topics[..] {
        _ if !options.has(Part::Topics) => Ok(Vec::new()),
        [] => Ok(manifest.current().map(|copy| (copy, None)).collect()),
        labels => labels.iter().map(named).collect(),
    }
}

/// Takes the files and offsets out of `copy` that are not restored. Returns the suffix of the restore's id that stands
/// for the first offsets of the logs.
fn reduce(copy: &mut TopicCopy, options: &RestoreOptions, risks: &mut Vec<RestoreRisk>) -> &'static str {
    if !options.has(Part::Offsets) {
        (copy.offsets, copy.held) = (Vec::new(), None);
    }
    if let Some(held) = copy.held.take_if(|_| options.latest_offsets) {
        risks.extend((held.latest != copy.offsets).then_some(RestoreRisk::LatestOffsets));
        copy.offsets = held.latest;
    }
    let (mut is_held, mut has_expired, stored_records) = (false, false, copy.records());
    for (start, partition) in copy.consistent_starts().into_iter().zip(&mut copy.partitions) {
        let oldest = partition.files.first().filter(|file| options.with_expired && file.start < start);
        (is_held, has_expired) = (is_held || start < partition.start, has_expired || oldest.is_some());
        partition.start = oldest.map_or(start, |file| file.start);
        partition.files = partition.files_from(partition.start).to_vec();
    }
    let is_emptied = stored_records > 0 && copy.records() == 0;
    if is_emptied && !deletes_only_processed(&copy.name, |key| copy.config(key)) {
        risks.push(RestoreRisk::AllExpired(stored_records));
    }
    risks.extend((has_expired && copy.is_compacted()).then_some(RestoreRisk::ExpiredKeys));
    for of_group in &mut copy.offsets {
        // A group outside of the log would be reset by its own rule, which by default skips all records.
        let partition = &copy.partitions[of_group.partition.0 as usize];
        of_group.offset = of_group.offset.clamp(partition.start, partition.end);
    }
    copy.offsets.extend(missing_share_offsets(copy));
    match (options.with_expired, is_held) {
        (true, _) => "+expired",
        (false, true) => "+held",
        (false, false) => "",
    }
}

/// Returns the start of the log for each partition in which a share group of the topic has no start offset, such as one
/// that was added while no worker ran. With `share.auto.offset.reset=latest` the group would skip the restored records.
fn missing_share_offsets(copy: &TopicCopy) -> Vec<GroupOffset> {
    let of_share_groups = copy.offsets.iter().filter(|offset| offset.is_share);
    let stored: HashSet<_> = of_share_groups.map(|offset| (&offset.group, offset.partition)).collect();
    let mut missing = Vec::new();
    for group in stored.iter().map(|(group, _)| *group).collect::<BTreeSet<_>>() {
        let partitions = (0..).map(PartitionIndex).zip(&copy.partitions);
        for (partition, log) in partitions.filter(|(partition, _)| !stored.contains(&(group, *partition))) {
            let (group, offset, metadata) = (group.clone(), log.start, String::new());
            missing.push(GroupOffset { group, is_share: true, partition, offset, metadata });
        }
    }
    missing
}

#[cfg(test)]
mod tests {
    use record::Offset;

    use super::*;
    use crate::manifest::DataFile;
    use crate::manifest::tests::{batches_at, manifest_with};

    #[test]
    fn expired_records_return_only_on_request_and_no_group_is_outside_of_the_log() {
        let files = [1, 5, 9].map(|offset| DataFile::describe(1, &batches_at(&[offset])).unwrap());
        let mut stored = manifest_with(1, files.to_vec()).topics.remove(0);
        stored.partitions[0].start = Offset(5);
        stored.offsets.extend([99, 2].map(|offset| GroupOffset {
            group: format!("at {offset}"),
            is_share: false,
            partition: PartitionIndex(0),
            offset: Offset(offset),
            metadata: String::new(),
        }));
        for (with_expired, start, files, offsets) in [(false, 5, 2, [10, 5]), (true, 1, 3, [10, 2])] {
            let mut copy = stored.clone();
            reduce(&mut copy, &RestoreOptions { with_expired, ..RestoreOptions::default() }, &mut Vec::new());
            assert_eq!((copy.partitions[0].start, copy.partitions[0].files.len()), (Offset(start), files));
            assert_eq!([0, 1].map(|index| copy.offsets[index].offset.0), offsets);
        }
    }
}
