//! Runs the background work of tiered storage between the ticks of the cluster.
//!
//! Requests to the store are blocking calls, so a slow request advances the simulation from within the call.
//! Any cluster event can therefore happen between two requests of a round, without a second thread.

use std::cell::{Cell, RefCell, RefMut};
use std::rc::Rc;
use std::sync::Arc;

use broker::simulated::{CleanupStep, Tiering};
use record::{BrokerId, LeaderEpoch, Offset, Uuid};

use super::cluster::Cluster;
use super::faulty_store::{FaultyStore, Interruption};
use crate::invariants::violation::Violation;

/// The largest number of ticks for which a request hangs, unless others hang meanwhile.
const HANG_MAX: u64 = 25;
/// The number of ticks between two passes of the cleanup: 30 s, as by default.
const CLEANUP_INTERVAL: u64 = 150;

/// A cluster with its background work.
pub(super) struct Simulation {
    cluster: RefCell<Cluster>,
    /// The first violation. It can't be returned through a request that hangs.
    violation: RefCell<Option<Violation>>,
    /// The owner and the end of the manifest after the latest round.
    uploaded: Cell<(LeaderEpoch, Offset)>,
    next_cleanup: Cell<u64>,
}

impl Simulation {
    pub(super) fn new(cluster: Cluster) -> Rc<Simulation> {
        let (uploaded, next_cleanup) = ((LeaderEpoch::NONE, Offset(0)).into(), 0.into());
        Rc::new(Simulation { cluster: cluster.into(), violation: None.into(), uploaded, next_cleanup })
    }

    pub(super) fn cluster(&self) -> RefMut<'_, Cluster> {
        self.cluster.borrow_mut()
    }

    /// Lets at least `ticks` pass.
    pub(super) fn run(self: &Rc<Self>, ticks: u64) -> Result<(), Violation> {
        let end = self.cluster().ticks + ticks;
        while self.cluster().ticks < end && self.violation.borrow().is_none() {
            if let Err(violation) = self.step() {
                self.violation.borrow_mut().get_or_insert(violation);
            }
        }
        self.violation.borrow().clone().map_or(Ok(()), Err)
    }

    fn step(self: &Rc<Self>) -> Result<(), Violation> {
        self.cluster().tick()?;
        let ids = self.cluster().controller.partition.replicas.clone();
        for id in ids {
            let parts = self.cluster().process(id).map(|of| (Arc::clone(&of.tiering), Arc::clone(&of.store)));
            let Some((tiering, store)) = parts else { continue };
            self.check_store(id, &tiering);
            self.run_round(id, &tiering, &store)?;
            self.clean_up(id, &tiering, &store);
        }
        Ok(())
    }

    fn check_store(&self, id: BrokerId, tiering: &Tiering) {
        let mut cluster = self.cluster();
        let is_due = !tiering.store.works() || cluster.rng.below(20) == 0;
        if is_due
            && (tiering.store.is_in_use() || tiering.is_caretaker(id))
            && let Some(marker) = tiering.store.check(Uuid([id.0 as u8; 16]))
        {
            cluster.controller.store.get_or_insert(marker);
            cluster.controller.publish();
        }
    }

    fn run_round(self: &Rc<Self>, id: BrokerId, tiering: &Tiering, store: &Arc<FaultyStore>) -> Result<(), Violation> {
        let partition = self.cluster().process(id).and_then(|process| process.partition().cloned());
        let Some((tiered, partition)) = partition.and_then(|of| Some((of.tiered()?, of))) else { return Ok(()) };
        let is_due = tiered.work().due_at <= tiering.store.clock.monotonic();
        if !is_due || std::mem::replace(&mut tiered.work().is_running, true) {
            return Ok(());
        }
        self.interruptible(id, store, || tiering.run_round(&partition));
        tiered.work().is_running = false;
        let mut cluster = self.cluster();
        if cluster.has_faults() && !store.is_dead() && store.unseen_operations() > 0 && cluster.rng.below(40) == 0 {
            cluster.note(id, "death among the last disk operations of a round");
            cluster.kill(id, store.unseen_operations());
        }
        self.check_manifest(&cluster)
    }

    /// Checks that the manifest has lost no upload, and now and then that its objects exist.
    fn check_manifest(&self, cluster: &Cluster) -> Result<(), Violation> {
        if cluster.controller.is_deleted || !cluster.controller.settings.tiering.is_enabled {
            return Ok(());
        }
        let manifest = cluster.bucket.manifest();
        let (owner, end) = self.uploaded.replace((manifest.owner, manifest.end));
        if manifest.owner < owner || manifest.end < end {
            return Err(Violation(format!("an older manifest has replaced that of epoch {owner} up to offset {end}")));
        }
        if cluster.rng.below(30) == 0 { cluster.bucket.unlisted().map(drop) } else { Ok(()) }
    }

    fn clean_up(self: &Rc<Self>, id: BrokerId, tiering: &Tiering, store: &Arc<FaultyStore>) {
        if self.cluster().ticks < self.next_cleanup.get() || !tiering.is_caretaker(id) {
            return;
        }
        self.next_cleanup.set(u64::MAX);
        let steps = self.interruptible(id, store, || tiering.clean_up());
        let mut cluster = self.cluster();
        self.next_cleanup.set(cluster.ticks + CLEANUP_INTERVAL);
        if cluster.controller.remote_log.take_if(|log| steps.contains(&CleanupStep::Forget(log.id))).is_some() {
            cluster.controller.publish();
        }
    }

    fn interruptible<T>(self: &Rc<Self>, id: BrokerId, store: &Arc<FaultyStore>, work: impl FnOnce() -> T) -> T {
        let (this, own) = (Rc::clone(self), Arc::clone(store));
        let handler = move |interruption| match interruption {
            Interruption::Death => this.cluster().kill(id, own.unseen_operations()),
            Interruption::Hang => this.hang(id),
        };
        store.interruptible(Box::new(handler), work)
    }

    fn hang(self: &Rc<Self>, id: BrokerId) {
        let mut cluster = self.cluster();
        cluster.note(id, "request hangs");
        if cluster.rng.below(3) == 0 {
            cluster.strike(id);
        }
        let ticks = 1 + cluster.rng.below(HANG_MAX);
        drop(cluster);
        // The outermost call returns the violation.
        let _ = self.run(ticks);
    }
}
