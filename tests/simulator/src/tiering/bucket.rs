//! The objects that all nodes share, and the requests that are still on their way to them.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::{Mutex, MutexGuard};

use host::{Disk, SimDisk};
use store::{Location, Store};
use tier::{Manifest, ObjectName, PartitionObjects};

use crate::invariants::violation::Violation;
use crate::one_partition::controller::PLACE;
use crate::report::SimulationReport;

/// A request whose sender has given up, with the number of ticks until the store applies it.
type LateRequest = (u64, Box<dyn Fn(&Store) + Send>);

/// A real store on a simulated disk that never fails.
pub(super) struct Bucket {
    pub(super) store: Store,
    faults: Mutex<StoreFaults>,
}

/// The faults between the nodes and the store.
#[derive(Default)]
pub(super) struct StoreFaults {
    /// The share of the writes and deletions that a fault strikes.
    pub(super) percent: u64,
    /// The number of ticks for which all requests fail.
    pub(super) outage: u64,
    pub(super) late: Vec<LateRequest>,
    pub(super) report: SimulationReport,
}

impl Bucket {
    pub(super) fn new() -> Bucket {
        let (disk, root) = (Disk::sim(SimDisk::new()), Path::new("/bucket"));
        disk.create_dir_all(root).expect("a new disk works");
        let store = Store::open(&disk, &Location::Directory(root.into())).expect("the directory exists");
        Bucket { store, faults: Mutex::default() }
    }

    pub(super) fn faults(&self) -> MutexGuard<'_, StoreFaults> {
        self.faults.lock().expect("a simulation has one thread")
    }

    /// Applies the late requests that are due.
    pub(super) fn tick(&self) {
        let mut faults = self.faults();
        faults.outage = faults.outage.saturating_sub(1);
        faults.late.extract_if(.., |(ticks, _)| *ticks == 0).for_each(|(_, request)| request(&self.store));
        faults.late.iter_mut().for_each(|(ticks, _)| *ticks -= 1);
    }

    pub(super) fn manifest(&self) -> Manifest {
        self.objects().read_manifest().expect("the disk works").manifest
    }

    fn objects(&self) -> PartitionObjects<'_> {
        PartitionObjects { store: &self.store, place: PLACE }
    }

    /// Returns the names of all objects of the partition.
    pub(super) fn names(&self) -> BTreeSet<String> {
        let (prefix, mut names) = (PLACE.key(""), BTreeSet::new());
        let listed = self.store.list(&prefix, |key, _| {
            names.insert(key[prefix.len()..].to_owned());
            ControlFlow::Continue(())
        });
        listed.map(|()| names).expect("the disk works")
    }

    /// Returns the names of the objects that nobody needs. Fails if one is missing that the manifest lists.
    pub(super) fn unlisted(&self) -> Result<BTreeSet<String>, Violation> {
        let (manifest, mut names, mut listed) = (self.manifest(), self.names(), Vec::new());
        let reader = self.objects().reader(&manifest);
        let visited = reader.find_segment(&(manifest.start..manifest.end), &|_| true, &mut |segment| {
            listed.extend((0..segment.objects).map(|number| format!("{}-{number}.log", segment.name)));
            listed.push(format!("{}.meta", segment.name));
            Ok(None::<()>)
        });
        visited.map_err(Violation::unexpected)?;
        if let Some(missing) = listed.iter().find(|name| !names.remove(*name)) {
            return Err(Violation(format!("the manifest lists {missing}, which the store lacks")));
        }
        // An older manifest of a follower may still lead to a page.
        let is_live_page = |name: &str| {
            name.ends_with(".page") && ObjectName::parse(name).is_some_and(|page| page.end > manifest.first_needed())
        };
        names.retain(|name| name != "manifest" && !is_live_page(name));
        Ok(names)
    }
}
