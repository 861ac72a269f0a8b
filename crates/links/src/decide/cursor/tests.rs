//! The cursor on logs that a running source shows only by chance.

use record::{BatchBuilder, Compression, Timestamp};

use super::*;

/// Returns a log with one offset for each character: `.` is a gap, `|` a marker, and any other one a record's value.
fn log(offsets: &str) -> Vec<u8> {
    let batch = |(offset, value): (i64, u8)| match value {
        b'.' => Vec::new(),
        b'|' => placeholder_marker(Offset(offset)),
        _ => {
            let mut builder = BatchBuilder::new(Compression::None);
            builder.append(Timestamp(value.into()), None, Some(&[value]), &[]);
            let mut batch = builder.build();
            batch[..8].copy_from_slice(&offset.to_be_bytes());
            detach_from_cluster(&mut batch);
            batch
        }
    };
    (0..).zip(offsets.bytes()).flat_map(batch).collect()
}

/// Returns the batches that `mirror` gets from `source`, in which `x` is an aborted record.
fn continued(mirror: &str, mut source: &[u8], compaction: Compaction) -> Result<Vec<u8>, CopyError> {
    let own = log(mirror);
    let headers = record::batches(&own).map(|batch| *batch.unwrap().header());
    let last_batch = headers.filter(|header| !header.attributes.is_control()).last();
    let tail = LogTail { offsets: Offset(0)..Offset(mirror.len() as i64), last_batch, starts_after_loss: false };
    let (mut cursor, mut out) = (Cursor::open(tail, Offset(0), Offset(0)..Offset(100))?, Vec::new());
    while !source.is_empty() {
        let mut portion = Vec::new();
        cursor.take(
            &mut source,
            &mut |batch| batch.header().max_timestamp.0 == i64::from(b'x'),
            compaction,
            &mut portion,
        )?;
        assert!(portion.len() < 2 * PORTION_BYTES);
        out.extend(portion);
    }
    Ok(out)
}

fn kind(error: CopyError) -> String {
    match error {
        CopyError::Accident(stop) => stop.kind.to_string(),
        CopyError::Gap(_) | CopyError::GivenUp(_) => "gap".to_owned(),
        CopyError::Retry(_) => "retry".to_owned(),
    }
}

#[test]
fn a_mirror_continues_only_the_log_that_it_has_copied() {
    use Compaction::{KeepsTombstones as Recent, MayHaveRemovedTombstones as Late, None as Plain};
    for (mirror, source, compaction, expected) in [
        ("", "ab|xx|c", Plain, Ok("ab|..|c")),
        ("a", "axx", Plain, Ok("..|")),
        ("a.|", "axx|b", Plain, Ok("...|b")),
        ("ab", "aBc", Plain, Err("diverged")),
        ("ab", "a|c", Plain, Err("diverged")),
        ("ab", "a.c", Plain, Err("diverged")),
        ("ab|", "aB|c", Plain, Err("diverged")),
        ("a|", "abc", Plain, Err("diverged")),
        ("ab", "a.c", Recent, Ok("..c")),
        ("ab", "aBc", Recent, Err("diverged")),
        ("a.|", "ab|c", Recent, Ok("...c")),
        ("a|", "abc", Recent, Err("diverged")),
        ("a", "a.c", Recent, Ok("..c")),
        ("a", "a.c", Late, Err("compacted")),
        ("a", "ax|c", Late, Ok("..|c")),
        ("ab", "..c", Late, Ok("..c")),
        ("", "a.c", Late, Ok("a.c")),
    ] {
        let found = continued(mirror, &log(source), compaction).map_err(kind);
        assert_eq!(found, expected.map(log).map_err(str::to_owned), "{mirror} from {source} with {compaction:?}");
    }
}

#[test]
fn damaged_and_old_batches_are_not_copied() {
    let error = |source: &[u8]| kind(continued("", source, Compaction::None).unwrap_err());
    // A message of format 0 without a key and a value. It is shorter than the header of a batch.
    let old = [&[0; 11][..], &[14], &0xa7ec_6803_u32.to_be_bytes(), &[0, 0], &[255; 8]].concat();
    assert_eq!([error(&old), error(&old.repeat(3))], ["old-format"; 2]);
    // Damage may make the magic byte look old.
    for (positions, byte) in [(30..31, 1), (16..17, 1), (12..40, 0), (0..40, 0)] {
        let mut source = log("a");
        source[positions].fill(byte);
        assert_eq!(error(&source), "retry");
    }
}

#[test]
fn the_portions_of_a_large_response_count_as_one_moment_of_the_source() {
    let source = log(&"a.b|".repeat(PORTION_BYTES / 64));
    assert!(continued("", &source, Compaction::MayHaveRemovedTombstones).unwrap() == source);
}
