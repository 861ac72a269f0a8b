//! Two brokers with the same records in a directory store: one in a few objects, the other in very many.
//!
//! A segment has at least 1 MiB, so a broker would need 50 GB for 100,000 objects. The crate `tier` therefore uploads
//! each batch again as a segment of its own, while the broker is down.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use harness::connection::Connection;
use host::{Disk, Rng};
use record::{PartitionIndex, Timestamp, Uuid};
use store::{Location, Store};
use tier::{Manifest, ObjectName, ObjectStore, PartitionObjects, Place, SegmentUpload};

use super::plan::Plan;
use super::topics::{self, COLD, PATIENCE};
use crate::load::workload::{HOT, Workload};
use crate::results::Figures;
use crate::servers::broker_process::{Broker, Setup};
use crate::servers::measured_server::MeasuredServer;

/// The parent of the stores. On a disk, the syncs for each object would take many minutes.
const TMPFS: &str = "/dev/shm";
/// The number of segments that the crate `tier` moves from a manifest to a page.
const PAGE_SEGMENTS: usize = 256;
/// A start takes milliseconds, so a round has several.
const STARTS_PER_ROUND: u64 = 5;
const SEEKS: u64 = 1_000;
/// The time in which a new leader begins to compare its manifest with a listing of the store.
const LISTING_DELAY: Duration = Duration::from_secs(2);

pub fn measure(setup: &Setup, plan: &Plan) -> Result<Figures> {
    let (few_dir, many_dir) = (tempfile::tempdir_in(TMPFS)?, tempfile::tempdir_in(TMPFS)?);
    // A segment has one object with batches, and an index.
    let (workload, mut figures) = (Workload { requests: plan.objects / 2, ..HOT }, Figures::default());
    let start = |dir: &Path| {
        let setup = topics::with_store(setup, &format!("file://{}", dir.display()));
        let mut broker = topics::start_filled(&setup, plan.segment_bytes(), &workload)?;
        broker.stop().map(|_| broker)
    };
    let (mut few, mut many) = (start(few_dir.path())?, start(many_dir.path())?);
    let objects = multiply_objects(&mut many, many_dir.path())?;
    figures.add("many: objects, by the crate `tier` in a directory on tmpfs", "", objects as f64);
    for _ in 0..plan.rounds * STARTS_PER_ROUND {
        for (name, broker) in [("few", &mut few), ("many", &mut many)] {
            let begin = Instant::now();
            broker.restart()?;
            Connection::open(broker).await_leader(COLD, 0);
            figures.add(format!("{name}: start"), "ms", begin.elapsed().as_secs_f64() * 1e3);
            broker.stop()?;
        }
    }
    figures.add("start, many / few", "", figures.ratio("many: start ms", "few: start ms")?);
    let growth = peak_bytes(&mut many, workload.records())? - peak_bytes(&mut few, workload.records())?;
    figures.add("peak memory, many - few", "MB", growth.max(0.0) / 1e6);
    Ok(figures)
}

/// Splits the segments in `dir`, and lets the stopped `broker` adopt them. Returns the number of objects.
fn multiply_objects(broker: &mut Broker, dir: &Path) -> Result<usize> {
    let store: &dyn ObjectStore = &Store::open(&Disk::real(), &Location::parse(dir)?)?;
    let id_below = |prefix: &str| store.ids_below::<Uuid>(prefix)?.pop().context("the store has no partition");
    let cluster = id_below("")?;
    let place = Place { cluster, log: id_below(&format!("{cluster}/"))?, index: PartitionIndex(0) };
    let note = broker.data().join(format!("{COLD}-0/remote-log"));
    let old_note = fs::read(&note)?;
    split_segments(PartitionObjects { store, place })?;
    broker.restart()?;
    testkit::poll_ok(PATIENCE, || {
        ensure!(fs::read(&note)?.len() > old_note.len(), "the broker has not adopted the new manifest");
        Ok(())
    })?;
    broker.stop()?;
    Ok(fs::read_dir(dir.join(place.key("")))?.count())
}

fn split_segments(objects: PartitionObjects<'_>) -> Result<()> {
    let (mut stored, rng) = (objects.read_manifest()?, Rng::seeded(1));
    let old = stored.manifest.clone();
    ensure!(old.exists(), "cannot read the manifest; build this program and the broker from the same commit");
    let (mut next, mut count) = (Manifest { end: old.start, extents: Vec::new(), ..old.clone() }, 0);
    while let Some(found) = objects.reader(&old).read(next.end..old.end, u32::MAX)? {
        let mut bytes = Vec::new();
        found.slice().read_into(&mut bytes)?;
        for batch in record::batches(&bytes) {
            let batch = batch?;
            let name = ObjectName::new(next.end..batch.header().next_offset(), old.owner, &rng);
            let mut upload = SegmentUpload::new(objects, name, Default::default(), Vec::new());
            upload.add(&batch)?;
            let index = upload.finish(Timestamp::NONE)?;
            next.push(index.extent, &index.epochs);
            if count % PAGE_SEGMENTS == 0 || next.end == old.end {
                objects.write_manifest(&mut stored, next, &rng)?;
                next = stored.manifest.clone();
            }
            count += 1;
        }
    }
    Ok(())
}

/// Returns the peak memory after a start, the leader's listing, and seeks all over the partition.
fn peak_bytes(broker: &mut Broker, records: u64) -> Result<f64> {
    broker.restart()?;
    let server = MeasuredServer::of(broker)?;
    std::thread::sleep(LISTING_DELAY);
    let mut offsets = (0..records).step_by(records.div_ceil(SEEKS) as usize);
    offsets.try_for_each(|offset| topics::read(&server, offset..offset + 1))?;
    server.wait_until_idle(5 * LISTING_DELAY)?;
    Ok(server.peak_bytes()? as f64)
}
