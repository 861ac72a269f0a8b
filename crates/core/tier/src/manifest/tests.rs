use host::Rng;

use super::*;
use crate::{TierError, decode, encode};

/// Returns a manifest with `count` segments. Segment n has 10 offsets, 100 bytes, the epoch 2n and the time 1000n.
fn manifest(count: i64) -> Manifest {
    let (mut manifest, rng) = (Manifest::default(), Rng::seeded(1));
    for number in 0..count {
        let (start, end, epoch) = (Offset(10 * number), Offset(10 * number + 10), LeaderEpoch(2 * number as i32));
        let (name, youngest) = (ObjectName::new(start..end, epoch, &rng), Timestamp(1000 * number));
        let segment = Extent { name, start, end, records_end: end + -1, bytes: 100, youngest, ..Extent::default() };
        manifest.push(segment, &[EpochStart { epoch, start }]);
    }
    manifest
}

#[test]
fn retention_takes_whole_extents_and_counts_no_deleted_bytes() {
    let retained = |start, cutoff, surplus| manifest(4).retained_from(Offset(start), Timestamp(cutoff), surplus).0;
    assert_eq!([retained(0, 0, 99), retained(0, 0, 100), retained(0, 0, 299), retained(0, 0, 400)], [0, 10, 20, 40]);
    assert_eq!([retained(0, 1000, -1), retained(0, 1001, -1), retained(15, 0, -1)], [10, 20, 15]);
    assert_eq!((manifest(4).bytes_from(Offset(20)), retained(20, 0, 100)), (200, 30));
}

#[test]
fn an_epoch_ends_where_the_next_one_or_the_local_log_begins() {
    let end_of = |epoch| manifest(4).end_of_epoch(LeaderEpoch(epoch), Offset(25));
    assert_eq!([0, 3, 4, 9].map(end_of).map(|(epoch, end)| (epoch.0, end.0)), [(0, 10), (2, 20), (4, 25), (4, 25)]);
}

#[test]
fn a_start_within_an_extent_keeps_its_objects_and_its_epoch() {
    let mut manifest = manifest(4);
    manifest.raise_start(Offset(15));
    assert_eq!((manifest.first_needed(), manifest.epoch_at(Offset(15))), (Offset(10), LeaderEpoch(2)));
}

#[test]
fn a_last_marker_is_no_lag() {
    let first = |from| manifest(2).estimate(Offset(from)).map(|(offset, _)| offset.0);
    assert_eq!([8, 9, 19].map(first), [Some(8), Some(10), None]);
}

#[test]
fn any_changed_or_missing_byte_is_damage() {
    let (bytes, damaged) = (encode(&manifest(2)), Err(TierError::Damaged { object: String::new() }));
    assert_eq!(decode(&bytes, String::new()), Ok(manifest(2)));
    for at in 0..bytes.len() {
        let mut changed = bytes.clone();
        changed[at] ^= 1;
        assert_eq!(decode::<Manifest>(&changed, String::new()), damaged);
        assert_eq!(decode::<Manifest>(&bytes[..at], String::new()), damaged);
    }
}

#[test]
fn only_the_names_that_ottla_writes_are_parsed() {
    let name = manifest(1).extents[0].name;
    for ours in [name.index(), name.page(), name.batches(3), name.batches(0) + ".tmp"] {
        assert_eq!(ObjectName::parse(&ours), Some(name));
    }
    for other in [name.index() + ".bak", format!("{name}.log"), "1-2-3-4.meta".to_owned(), "manifest".to_owned()] {
        assert_eq!(ObjectName::parse(&other), None, "{other}");
    }
}
