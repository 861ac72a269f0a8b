use metadata::records::PartitionRecord;
use record::{BatchBuilder, Compression, STAMP_LEN};
use storage::LeaderEpochs;

use super::*;
use crate::testing::{OWN, ids, partition, record};

/// The leader epoch in which the followers of these tests follow broker 2.
const EPOCH: LeaderEpoch = LeaderEpoch(5);
const COMPACTED: CompactionRules = CompactionRules { delete_retention_ms: 1_000, is_mirror: false };

fn in_sync() -> PartitionRecord {
    record(&[1, 2], &[1, 2], 2, EPOCH.0)
}

fn out_of_sync() -> PartitionRecord {
    record(&[1, 2], &[2], 2, EPOCH.0)
}

fn assign(follower: &mut Follower, record: PartitionRecord) {
    let assignment = Assignment { own: OWN, partition: &partition(record) };
    follower.handle_assignment(assignment, assignment.leadership());
}

/// Returns a follower whose last process has shut down gracefully.
fn follower(record: PartitionRecord) -> Follower {
    let mut follower = Follower::new(Offset(0), true);
    assign(&mut follower, record);
    follower
}

fn offsets(high_watermark: i64, end: i64) -> LogOffsets {
    LogOffsets { start: Offset(0), local_start: Offset(0), high_watermark: Offset(high_watermark), end: Offset(end) }
}

/// Returns the leader epochs of a log that has one record for each of `epochs`.
fn leader_epochs(epochs: &[i32]) -> LeaderEpochs {
    let mut all = LeaderEpochs::default();
    for (offset, epoch) in (0..).zip(epochs) {
        all.assign(LeaderEpoch(*epoch), Offset(offset));
    }
    all
}

fn facts(epochs: &LeaderEpochs, offsets: LogOffsets) -> LogFacts<'_> {
    LogFacts { offsets, epochs, stored_committed_end: Offset(0), compacted_to: None }
}

fn lost(first: i64, epoch: i32) -> Fate {
    Fate::Lost { first: Offset(first), epoch: LeaderEpoch(epoch) }
}

fn truncate(to: i64, fate: Fate) -> LogChange {
    LogChange::Truncate { to: Offset(to), fate, was_compacted: false }
}

/// Returns a batch with one record at `offset`.
fn batch(offset: i64) -> Vec<u8> {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.append(Timestamp(0), Some(b"key"), Some(&offset.to_be_bytes()), &[]);
    let mut bytes = builder.build();
    let stamp = record::stamp(record::Batch::parse(&bytes).unwrap().header(), Offset(offset), EPOCH);
    bytes[..STAMP_LEN].copy_from_slice(&stamp);
    bytes
}

fn position(follower: &Follower, end: i64) -> FetchPosition {
    follower.poll_fetch(offsets(0, end), |_| EPOCH).unwrap()
}

/// Returns the position of a fetch from the end of `log`.
fn end_of(log: &LogFacts<'_>) -> FetchPosition {
    follower(in_sync()).poll_fetch(log.offsets, |offset| log.epochs.at(offset)).unwrap()
}

/// Returns the response of a leader whose high watermark is 10.
fn response<'a>(fetched: &FetchPosition, records: &'a [u8]) -> FetchedRecords<'a> {
    FetchedRecords::check(fetched, records, LeaderOffsets { high_watermark: Offset(10), log_start: Offset(0) }).unwrap()
}

/// Lets a follower whose log ends at `end` decide on a batch at `offset`.
fn receive(follower: &mut Follower, end: i64, offset: i64, rules: Option<CompactionRules>) -> RecordsAction {
    let fetched = position(follower, end);
    let records = batch(offset);
    follower.handle_records(&fetched, &response(&fetched, &records), offsets(0, end), rules, Timestamp(0)).unwrap()
}

#[test]
fn records_that_the_leader_lacks_are_deleted_only_if_they_are_known_to_be_uncommitted() {
    // The log has four records of epoch 3, and its high watermark is 1.
    for (case, to, has_crashed, stored_end, unclean_epoch, expected) in [
        ("above the high watermark", 1, false, 0, -1, Fate::Uncommitted),
        ("below the high watermark", 0, false, 0, -1, lost(0, 3)),
        ("the high watermark is from an old checkpoint", 1, true, 0, -1, Fate::Quarantined),
        ("so it was for an earlier process", 1, false, 2, -1, Fate::Quarantined),
        ("above the records of that process", 2, false, 2, -1, Fate::Uncommitted),
        ("an old checkpoint, and an unclean election since", 1, true, 0, 4, lost(1, 3)),
        ("an old checkpoint, and an unclean election before", 1, true, 0, 3, Fate::Quarantined),
        ("an unclean election alone", 1, false, 0, 4, Fate::Uncommitted),
    ] {
        let mut follower = Follower::new(Offset(4), !has_crashed);
        let mut record = out_of_sync();
        record.doubtful_election.leader_epoch = LeaderEpoch(unclean_epoch);
        assign(&mut follower, record);
        let epochs = leader_epochs(&[3, 3, 3, 3]);
        let log = LogFacts { stored_committed_end: Offset(stored_end), ..facts(&epochs, offsets(1, 4)) };

        let diverging = EpochEnd { epoch: LeaderEpoch(3), end: Offset(to) };
        assert_eq!(follower.handle_divergence(&end_of(&log), diverging, &log), Ok(truncate(to, expected)), "{case}");
    }
}

#[test]
fn a_truncation_of_compacted_records_is_followed_by_a_new_copy() {
    let mut follower = follower(in_sync());
    let epochs = leader_epochs(&[3, 3, 3, 3]);
    let log = LogFacts { compacted_to: Some(Offset(3)), ..facts(&epochs, offsets(1, 4)) };

    let diverging = EpochEnd { epoch: LeaderEpoch(3), end: Offset(2) };
    let change = follower.handle_divergence(&end_of(&log), diverging, &log).unwrap();
    assert_eq!(change, LogChange::Truncate { to: Offset(2), fate: Fate::Quarantined, was_compacted: true });
    let next = follower.handle_changed(change, log.offsets, offsets(1, 2));
    assert_eq!(next, Some(LogChange::Recopy { from: Offset(0), cause: RecopyCause::Compaction }));
}

#[test]
fn a_divergence_that_removes_nothing_is_an_error() {
    let epochs = leader_epochs(&[3, 3]);
    let diverging = EpochEnd { epoch: LeaderEpoch(3), end: Offset(2) };
    let log = facts(&epochs, offsets(0, 2));
    let decided = follower(in_sync()).handle_divergence(&end_of(&log), diverging, &log);
    assert_eq!(decided, Err(ResponseError::NoDivergence(diverging)));
}

#[test]
fn a_late_divergence_removes_no_records_that_were_fetched_since() {
    let fetched = end_of(&facts(&leader_epochs(&[3]), offsets(0, 1)));
    let diverging = EpochEnd { epoch: LeaderEpoch(3), end: Offset(0) };
    for epochs in [&[5][..], &[5, 5]] {
        let end = epochs.len() as i64;
        let epochs = leader_epochs(epochs);
        let decided = follower(in_sync()).handle_divergence(&fetched, diverging, &facts(&epochs, offsets(0, end)));
        assert_eq!(decided, Err(ResponseError::OtherEnd { fetched: Offset(1), end: Offset(end) }));
    }
}

#[test]
fn a_follower_outside_of_the_leaders_log_moves_into_it() {
    for (case, epochs, leaders, expected) in [
        ("elected without the last record", [3, 3, 3], 0..2, Some(truncate(2, Fate::Uncommitted))),
        ("everything that could follow is deleted", [3, 3, 3], 7..9, Some(LogChange::RestartAt(Offset(7)))),
        ("the leader's log has grown meanwhile", [3, 3, 3], 0..9, None),
        ("the metadata has lost epoch 6, and may have lost epoch 5", [3, 5, 6], 0..9, Some(truncate(1, lost(1, 5)))),
    ] {
        let epochs = leader_epochs(&epochs);
        let leaders = Offset(leaders.start)..Offset(leaders.end);
        let decided = follower(in_sync()).handle_out_of_range(EPOCH, leaders, &facts(&epochs, offsets(1, 3)));
        assert_eq!(decided, Ok(expected), "{case}");
    }
}

#[test]
fn no_response_of_an_earlier_leader_changes_the_log() {
    for leader in [1, 2, -1] {
        let mut follower = follower(in_sync());
        let fetched = position(&follower, 2);
        assign(&mut follower, record(&[1, 2], &[1, 2], leader, EPOCH.0 + 1));
        let epochs = leader_epochs(&[3, 3]);
        let log = facts(&epochs, offsets(0, 2));
        let records = batch(2);

        let errors = [
            follower.handle_records(&fetched, &response(&fetched, &records), log.offsets, None, Timestamp(0)).err(),
            follower.handle_divergence(&fetched, EpochEnd { epoch: LeaderEpoch(3), end: Offset(1) }, &log).err(),
            follower.handle_out_of_range(EPOCH, Offset(0)..Offset(1), &log).err(),
            follower.handle_leader_damage(EPOCH, log.offsets, false).err(),
        ];
        assert_eq!(errors, [const { Some(ResponseError::OtherEpoch) }; 4], "led by {leader}");
    }
}

#[test]
fn a_compacted_log_with_records_starts_over_at_a_gap() {
    let mirror = CompactionRules { is_mirror: true, ..COMPACTED };
    for (case, rules, end, offset, starts_over) in [
        ("no gap", Some(COMPACTED), 2, 2, false),
        ("a gap", Some(COMPACTED), 2, 3, true),
        ("a gap in a topic that isn't compacted", None, 2, 3, false),
        ("a gap before the first record", Some(COMPACTED), 0, 3, false),
        ("a gap that the cleaner of a mirror may have made", Some(mirror), 2, 3, true),
        ("a gap from the source of a mirror", Some(mirror), 10, 11, false),
    ] {
        let action = receive(&mut follower(out_of_sync()), end, offset, rules);
        let recopy = RecordsAction::Refuse(LogChange::Recopy { from: Offset(0), cause: RecopyCause::Compaction });
        assert_eq!(action == recopy, starts_over, "{case}");
    }
}

#[test]
fn a_copy_from_the_start_passes_gaps_until_the_replica_is_in_sync() {
    let mut follower = follower(out_of_sync());
    let appends = RecordsAction::Append(OldSegments::Compare { has_all: false });
    assert_eq!(receive(&mut follower, 0, 1, Some(COMPACTED)), appends);
    assert_eq!(receive(&mut follower, 2, 4, Some(COMPACTED)), appends);

    assign(&mut follower, in_sync());
    assert_ne!(receive(&mut follower, 5, 7, Some(COMPACTED)), appends);
}

#[test]
fn a_damaged_log_ends_at_its_damage_only_while_nobody_relies_on_it() {
    let eligible = PartitionRecord { eligible_leader_replicas: Some(ids(&[1])), ..out_of_sync() };
    for (case, record, is_damaged, has_withdrawn, truncates) in [
        ("out of sync", out_of_sync(), true, false, true),
        ("intact", out_of_sync(), false, false, false),
        ("in sync", in_sync(), true, false, false),
        ("an eligible leader", eligible, true, false, false),
        ("without a leader", record(&[1, 2], &[2], -1, EPOCH.0), true, false, false),
        ("about to copy all of its log", out_of_sync(), true, true, false),
    ] {
        let mut follower = follower(record.clone());
        if has_withdrawn {
            follower.withdraw();
        }
        let assignment = Assignment { own: OWN, partition: &partition(record) };
        let change = follower.handle_new_epoch(assignment, offsets(0, 2), is_damaged);
        assert_eq!(change, Ok(truncates.then_some(LogChange::TruncateDamage)), "{case}");
    }
}

#[test]
fn old_segments_are_searched_once_for_damage_at_the_leader() {
    use LeaderDamageAction::{PreserveOldSegments, ReuseOldSegments, Wait};
    let mut follower = follower(out_of_sync());
    follower.handle_old_segments_preserved(Offset(7));
    for (case, end, is_compacted, expected) in [
        ("new damage", 2, false, ReuseOldSegments),
        ("damage that was searched for", 7, false, Wait),
        ("a compacted log that has no gaps", 2, true, ReuseOldSegments),
        ("a compacted log that may lack tombstones", 0, true, PreserveOldSegments),
    ] {
        assert_eq!(follower.handle_leader_damage(EPOCH, offsets(0, end), is_compacted), Ok(expected), "{case}");
    }
}

#[test]
fn a_damaged_replica_empties_its_log_only_when_it_has_left_the_isr() {
    let reported = |record| PartitionRecord { directories: vec![reserved_directory_ids::LOST; 2], ..record };
    let recopy = LogChange::Recopy { from: Offset(0), cause: RecopyCause::Damage };
    for (case, record, expected, step) in [
        ("the controller doesn't know yet", in_sync(), None, WithdrawalStep::Leaving),
        ("out of sync for another reason", out_of_sync(), None, WithdrawalStep::Left),
        ("the last replica in sync", reported(in_sync()), None, WithdrawalStep::None),
        ("taken out", reported(out_of_sync()), Some(recopy), WithdrawalStep::Copying),
    ] {
        let mut follower = follower(record.clone());
        follower.withdraw();
        let change = follower.handle_withdrawal(Assignment { own: OWN, partition: &partition(record) }, offsets(2, 2));
        assert_eq!(change, Ok(expected), "{case}");
        if let Some(change) = expected {
            follower.handle_changed(change, offsets(2, 2), offsets(0, 0));
        }
        assert_eq!(follower.status().withdrawal, step, "{case}");
    }
}

#[test]
fn a_loss_is_disproved_only_by_the_same_batch() {
    let own = batch(1);
    let fingerprint = BatchFingerprint::from(record::Batch::parse(&own).unwrap().header());
    for (leaders, is_disproved) in [(batch(1), true), (batch(2), false)] {
        let mut follower = follower(in_sync());
        follower.handle_changed(truncate(1, lost(1, 3)), offsets(2, 2), offsets(1, 1));
        follower.handle_single_loss(fingerprint);
        assert_eq!(follower.status().refuted_epoch, Some(EPOCH));

        let fetched = position(&follower, 1);
        assert_eq!(follower.handle_appended(&response(&fetched, &[])), None, "an empty response decides nothing");
        assert_eq!(follower.handle_appended(&response(&fetched, &leaders)).is_some(), is_disproved);
        assert_eq!(follower.handle_appended(&response(&fetched, &own)), None, "only the next batch counts");
    }
}
