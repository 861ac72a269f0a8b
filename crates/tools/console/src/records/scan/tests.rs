//! Scans of simulated logs, compared with the plain list of their records. `OTTLA_SCAN_SEEDS` sets the number of random
//! topics.

use client::{Compression, Timestamp};
use futures_util::FutureExt;
use host::Rng;
use record::{BatchBuilder, BatchHeader, HEADER_LEN, Header};

use client::RecordFilter;

use super::*;

/// A record of the plain list: its partition, offset and time.
type Listed = (i32, i64, i64);

/// The log of a partition, which responds to fetches as a broker does.
#[derive(Default)]
struct SimulatedLog {
    batches: Vec<StoredBatch>,
    /// The offset and time of each visible record, and whether its value has the word "needle".
    records: Vec<(i64, i64, bool)>,
    start: i64,
    end: i64,
}

struct StoredBatch {
    bytes: Vec<u8>,
    offsets: Range<Offset>,
    is_visible: bool,
    ends_segment: bool,
}

impl SimulatedLog {
    fn random(rng: &Rng, batches: u64) -> SimulatedLog {
        let (mut log, below) = (SimulatedLog::default(), |bound| rng.below(bound));
        let (is_in_order, mut time) = (below(2) == 0, 0);
        for _ in 0..batches {
            log.end += if below(8) == 0 { 10_i64.pow(below(10) as u32) } else { 0 };
            let len = if below(12) == 0 { 9000 } else { 10 };
            let mut record = || {
                time += below(3) as i64;
                let word = if below(6) == 0 { "needle" } else { "hay" };
                (if is_in_order { time } else { below(60) as i64 - 1 }, format!("{word}{}", ".".repeat(len)))
            };
            let records: Vec<_> = (0..=below(6)).map(|_| record()).collect();
            log.append(&records, if below(4) == 0 { Compression::Lz4 } else { Compression::None }, below(5) != 0);
            log.batches.last_mut().unwrap().ends_segment = below(6) == 0;
        }
        log.end += if below(4) == 0 { 3 } else { 0 };
        log
    }

    fn append(&mut self, records: &[(i64, String)], compression: Compression, is_visible: bool) {
        let mut builder = BatchBuilder::new(compression);
        for (offset, (time, value)) in (self.end..).zip(records) {
            builder.append(Timestamp(*time), None, Some(value.as_bytes()), &[]);
            self.records.extend(is_visible.then_some((offset, *time, value.starts_with("needle"))));
        }
        self.store(builder.build(), is_visible);
    }

    fn store(&mut self, mut bytes: Vec<u8>, is_visible: bool) {
        let head = bytes.first_chunk_mut::<HEADER_LEN>().unwrap();
        let header = BatchHeader { base_offset: Offset(self.end), ..BatchHeader::decode(head) };
        (*head, self.end) = (header.encode(), header.next_offset().0);
        let offsets = header.base_offset..header.next_offset();
        self.batches.push(StoredBatch { bytes, offsets, is_visible, ends_segment: false });
    }

    /// Responds to `request`. The first partition of a response gets a batch of any size.
    fn fetch(&self, request: &BatchRequest, is_first: bool) -> PartitionBatches {
        let start = Offset(self.start);
        let mut fetched = PartitionBatches { start, next: start, ..PartitionBatches::default() };
        if request.from < start {
            return fetched;
        }
        let mut bytes = Vec::new();
        fetched.next = Offset(self.end);
        for batch in &self.batches[self.batches.partition_point(|batch| batch.offsets.end <= request.from)..] {
            let span = bytes.len()..bytes.len() + batch.bytes.len();
            if span.end > request.max_bytes as usize && !(is_first && bytes.is_empty()) {
                fetched.needs_more_bytes = bytes.is_empty();
                break;
            }
            bytes.extend_from_slice(&batch.bytes);
            fetched.batches.push(BatchSpan {
                bytes: span,
                offsets: batch.offsets.clone(),
                is_visible: batch.is_visible,
            });
            fetched.next = batch.offsets.end;
            if batch.ends_segment {
                break;
            }
        }
        PartitionBatches { bytes: bytes.into(), ..fetched }
    }
}

/// A read of simulated logs, step by step.
struct SimulatedRead {
    ranges: Vec<(PartitionIndex, Range<Offset>)>,
    filter: RecordFilter,
    order: ReadOrder,
    limits: ScanLimits,
    fetched_bytes: usize,
}

impl SimulatedRead {
    fn new(logs: &[SimulatedLog], order: ReadOrder, records: usize, is_search: bool) -> SimulatedRead {
        let ranges = (0..).zip(logs).map(|(index, log)| (PartitionIndex(index), Offset(log.start)..Offset(log.end)));
        let filter = if is_search { RecordFilter::default().text("needle") } else { RecordFilter::default() };
        let limits = ScanLimits { records, ..ScanLimits::PAGE };
        SimulatedRead { ranges: ranges.collect(), filter, order, limits, fetched_bytes: 0 }
    }

    fn step(&mut self, logs: &[SimulatedLog]) -> ScanResult {
        let query = RecordQuery { filter: self.filter.clone(), ..RecordQuery::newest("t") };
        let mut scan = Scan::new(&query, self.ranges.clone(), None, self.order, self.limits.records);
        'rounds: while let requests @ [_, ..] = &scan.requests()[..] {
            let mut is_first = true;
            for request in requests {
                let fetched = logs[request.partition.0 as usize].fetch(request, is_first);
                is_first &= fetched.batches.is_empty();
                self.fetched_bytes += fetched.bytes.len();
                scan.take(request, Ok(fetched), &mut Vec::new()).now_or_never().unwrap();
                if scan.scanned_bytes() >= self.limits.bytes && scan.has_progress() {
                    break 'rounds;
                }
            }
        }
        let result = scan.finish();
        assert!(result.records.len() <= self.limits.records);
        self.ranges = result.partitions.iter().map(|scan| (scan.partition, scan.unread.clone())).collect();
        result
    }

    fn all(&mut self, logs: &[SimulatedLog]) -> Vec<Listed> {
        let mut all = Vec::new();
        for _ in 0..=logs.iter().map(|log| log.records.len() + log.batches.len()).sum::<usize>() {
            let result = self.step(logs);
            all.extend(listed(&result));
            if result.stop == StopReason::End {
                return all;
            }
        }
        panic!("a step has passed neither a record nor a batch");
    }
}

fn listed(result: &ScanResult) -> Vec<Listed> {
    let records = result.records.iter().map(|found| &found.record);
    records.map(|record| (record.partition.0, record.offset.0, record.timestamp.0)).collect()
}

/// Returns the plain list: the merge that always takes the best of the partitions' next records.
fn merged(logs: &[SimulatedLog], order: ReadOrder, is_search: bool) -> Vec<Listed> {
    let mut stacks: Vec<Vec<Listed>> = Vec::new();
    for (partition, log) in (0..).zip(logs) {
        let wanted =
            log.records.iter().filter(|(offset, _, is_match)| *offset >= log.start && (*is_match || !is_search));
        let stack = wanted.map(|&(offset, time, _)| (partition, offset, time));
        stacks.push(if order == ReadOrder::Newest { stack.collect() } else { stack.rev().collect() });
    }
    let next = || {
        let heads = stacks.iter_mut().filter(|stack| !stack.is_empty());
        heads.min_by_key(|stack| order.key(stack.last().unwrap().2))?.pop()
    };
    std::iter::from_fn(next).collect()
}

fn by_partition(mut records: Vec<Listed>) -> Vec<Listed> {
    records.sort_by_key(|record| record.0);
    records
}

fn log_of(batches: i64, records: i64, value: &str) -> SimulatedLog {
    let mut log = SimulatedLog::default();
    for batch in 0..batches {
        let records: Vec<_> = (0..records).map(|index| (batch * records + index, value.to_owned())).collect();
        log.append(&records, Compression::None, true);
    }
    log
}

#[test]
fn pages_in_both_directions_add_up_to_the_plain_list() {
    for seed in 0..std::env::var("OTTLA_SCAN_SEEDS").map_or(12, |seeds| seeds.parse().unwrap()) {
        let rng = Rng::seeded(seed);
        let below = |bound| rng.below(bound);
        let mut logs: Vec<_> = (0..=below(4)).map(|_| SimulatedLog::random(&rng, below(25))).collect();
        logs[0].start = logs[0].records.get(below(8) as usize).map_or(0, |record| record.0);
        for (order, is_search) in
            [ReadOrder::Newest, ReadOrder::Oldest].into_iter().flat_map(|one| [(one, false), (one, true)])
        {
            let mut read = SimulatedRead::new(&logs, order, 1 + below(20) as usize, is_search);
            read.limits.bytes = [0, 500, u64::MAX][below(3) as usize];
            let (found, expected) = (read.all(&logs), merged(&logs, order, is_search));
            // A search also orders by the times of records that don't match, which shows if they are out of order.
            if is_search && logs.iter().any(|log| !log.records.is_sorted_by_key(|record| record.1)) {
                assert_eq!(by_partition(found), by_partition(expected), "seed {seed}");
            } else {
                assert_eq!(found, expected, "seed {seed}");
            }
        }
    }
}

#[test]
fn a_page_of_a_thousand_partitions_fetches_little_of_each() {
    let logs: Vec<_> = (0..1000).map(|index| log_of(2 + index % 7, 2, "hay")).collect();
    let mut read = SimulatedRead::new(&logs, ReadOrder::Newest, 50, false);
    let newest = (0..1000).filter(|index| index % 7 == 6).map(|index| (index, 15, 15));
    assert_eq!(listed(&read.step(&logs)), newest.take(50).collect::<Vec<_>>());
    assert!(read.fetched_bytes <= 1000 * 2 * logs[0].batches[0].bytes.len(), "{}", read.fetched_bytes);
}

#[test]
fn a_search_fetches_the_log_about_once_in_both_directions() {
    let mut log = log_of(400, 16, &".".repeat(4000));
    log.batches[200].ends_segment = true;
    let (len, logs) = (log.batches.iter().map(|batch| batch.bytes.len()).sum::<usize>(), [log]);
    for order in [ReadOrder::Newest, ReadOrder::Oldest] {
        let mut read = SimulatedRead::new(&logs, order, 50, true);
        assert_eq!(read.all(&logs), []);
        assert!((len..len * 3 / 2).contains(&read.fetched_bytes), "{} of {len}", read.fetched_bytes);
    }
}

#[test]
fn a_search_that_stops_within_a_batch_with_schema_ids_misses_no_record() {
    let value = |offset: i64| if offset % 20_000 < 2 || offset % 20_000 > 19_997 { "needle" } else { "\0\0\0\0\u{1}" };
    let mut logs = [SimulatedLog::default()];
    let records: Vec<_> = (0..20_002).map(|offset| (offset, value(offset).to_owned())).collect();
    logs[0].append(&records, Compression::None, true);
    for order in [ReadOrder::Newest, ReadOrder::Oldest] {
        let mut read = SimulatedRead::new(&logs, order, 50, true);
        read.limits.bytes = 0;
        let first = read.step(&logs);
        assert!(first.stop == StopReason::Budget);
        assert_eq!([listed(&first), read.all(&logs)].concat(), merged(&logs, order, true));
    }
}

#[test]
fn retention_during_a_read_costs_only_the_deleted_records() {
    for (order, expected, deleted) in
        [(ReadOrder::Newest, [6, 5], None), (ReadOrder::Oldest, [5, 6], Some(Offset(2)..Offset(5)))]
    {
        let mut logs = [log_of(3, 3, "hay")];
        let mut read = SimulatedRead::new(&logs, order, 2, false);
        read.step(&logs);
        logs[0].start = 5;
        let result = read.step(&logs);
        assert_eq!(listed(&result), expected.map(|offset| (0, offset, offset)));
        assert_eq!(result.partitions[0].deleted, deleted);
        assert!((result.stop == StopReason::End) == (order == ReadOrder::Newest));
    }
}

#[test]
fn damage_stops_its_partition_there_and_no_other() {
    let mut logs = [log_of(3, 2, "needle"), log_of(1, 1, "needle")];
    *logs[0].batches[1].bytes.last_mut().unwrap() ^= 1;
    for (order, offsets, left) in [(ReadOrder::Newest, [5, 4], 0..4), (ReadOrder::Oldest, [0, 1], 2..6)] {
        let result = SimulatedRead::new(&logs, order, 50, true).step(&logs);
        assert_eq!(
            by_partition(listed(&result)),
            [(0, offsets[0], offsets[0]), (0, offsets[1], offsets[1]), (1, 0, 0)]
        );
        assert_eq!(result.partitions[0].unread, Offset(left.start)..Offset(left.end));
        assert!(result.partitions[0].failure.as_ref().unwrap().to_string().contains("offsets 2 to 3 is damaged"));
    }
}

#[test]
fn large_records_bombs_and_floods_of_headers_take_bounded_memory() {
    let logs = [log_of(3, 1, &".".repeat(MATCH_BYTES_MAX / 2))];
    let mut read = SimulatedRead::new(&logs, ReadOrder::Newest, 50, false);
    assert_eq!(listed(&read.step(&logs)), [(0, 2, 2)]);
    assert_eq!(read.all(&logs), [(0, 1, 1), (0, 0, 0)]);

    let (mut bomb, mut flood) = (BatchBuilder::new(Compression::Zstd), BatchBuilder::new(Compression::None));
    bomb.append(Timestamp(0), None, Some(&vec![0; BATCH_BYTES_MAX]), &[]);
    flood.append(Timestamp(0), None, None, &vec![Header { key: b"", value: None }; BATCH_BYTES_MAX / 64]);
    for batch in [bomb, flood] {
        let mut logs = [SimulatedLog::default()];
        logs[0].store(batch.build(), true);
        let result = SimulatedRead::new(&logs, ReadOrder::Oldest, 50, false).step(&logs);
        assert_eq!(
            result.partitions[0].failure.as_ref().map(|failure| failure.code),
            Some(ErrorCode::MESSAGE_TOO_LARGE)
        );
        assert_eq!((result.records.len(), result.partitions[0].unread.start), (0, Offset(0)));
    }
}
