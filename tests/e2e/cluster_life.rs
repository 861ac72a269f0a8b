//! A cluster's life: clients, operators and faults act on real nodes at the same time, and one model holds what users
//! were promised.
//!
//! | file | purpose |
//! |---|---|
//! | `cluster_life/life.rs` | what all actors share: the model, the history, the broken promises |
//! | `cluster_life/model.rs` | what clients were told, and the comparison with the topics |
//! | `cluster_life/clients.rs` | the applications |
//! | `cluster_life/operators.rs` | commands on topics and groups, each with what it promises |
//! | `cluster_life/backups.rs` | backups, and their restores into a second cluster |
//! | `cluster_life/links.rs` | links from a standby cluster, and its failovers |
//! | `cluster_life/site.rs` | the machines, and the operations on nodes |
//! | `cluster_life/faults.rs` | the faults, and what `ottla cluster --check` must say of them |
//! | `cluster_life/archive.rs` | the store of the tiered topics, and its faults |
//!
//! - `OTTLA_LIFE_SECONDS` sets the time in which faults and operations begin, and makes the seed random.
//! - `OTTLA_SEED` then repeats the choices of each actor. Their timing differs from run to run.
//! - `OTTLA_UPGRADE_FROM` bootstraps the cluster with that release. A node runs the present one from its next roll on.

mod archive;
mod backups;
mod bad_sectors;
mod clients;
mod faults;
mod life;
mod links;
mod model;
mod operators;
mod site;

use std::thread;
use std::time::{Duration, Instant};

use harness::campaign::seed;
use testkit::Random;

use crate::admin::topic_recreation::SetOnDrop;
use crate::client_library::block_on;
use crate::replication::network::Network;
use archive::StoreFault;
use faults::Fault;
use life::Life;
use site::{MACHINES, Site};

/// The seed of a run without `OTTLA_LIFE_SECONDS`. A full campaign with this seed begins with a pause, a fourth node,
/// late metadata, a cut and a full disk. A slice may end earlier.
const SEED: u64 = 3;

/// One step of the thread that has the machines. Only one node is harmed at a time, so all promises hold.
#[derive(Clone, Copy, Debug)]
enum Step {
    Strike(Fault),
    /// A node is restarted as soon as `ottla cluster wait` allows that.
    Roll,
    /// A fourth node joins, or one of four begins its drain, or the drained one is removed.
    Resize,
}

#[test(long, needs_root, needs_tools)]
fn a_cluster_keeps_its_promises_all_its_life() {
    let seconds = std::env::var("OTTLA_LIFE_SECONDS").map(|text| text.parse().expect("a number"));
    Network::run(MACHINES, |network| {
        let (seed, seconds) =
            seconds.map_or((SEED, testkit::slice_or_full(40, 180)), |seconds| (seed("cluster-life"), seconds));
        let mut random = Random::new(seed);
        let life = Life::new(seed);
        let mut site = Site::found(network, &life);
        operators::set_up(&life);
        archive::tier_topics(&life);
        thread::scope(|readers| {
            let _ends = SetOnDrop(&life.is_over);
            clients::start_readers(readers, &life);
            thread::scope(|writers| {
                let _ends = SetOnDrop(&life.is_quiet);
                clients::start_writers(writers, &life, &mut random);
                operators::start(writers, &life, &mut random);
                live(&mut site, &life, &mut random, Duration::from_secs(seconds));
            });
            site.await_health();
            operators::finish_removals(&life);
            archive::check_end(&life);
            block_on(model::check_end(&life));
        });
        life.conclude();
    });
}

/// Takes steps for `duration`. Each kind of step comes once before any comes again. A fault of the store and bad
/// sectors follow every second step.
fn live(site: &mut Site<'_>, life: &Life, random: &mut Random, duration: Duration) {
    let (end, mut steps) = (Instant::now() + duration, Vec::new());
    let mut store_faults = StoreFault::ALL.into_iter().flat_map(|fault| [Some(fault), None]).cycle();
    let mut sectors = Random::new(life.seed);
    life.await_progress("a new cluster");
    while Instant::now() < end {
        if steps.is_empty() {
            steps.extend(Fault::ALL.map(Step::Strike).into_iter().chain([Step::Roll, Step::Resize].repeat(3)));
        }
        match steps.swap_remove(random.index(steps.len())) {
            Step::Strike(fault) => {
                site.await_health();
                fault.strike(site, random);
            }
            // Without a wait for health: the command must find out by itself that the last fault isn't over yet.
            Step::Roll => site.roll(site.any_node(random)),
            Step::Resize => site.resize(random),
        }
        if let Some(fault) = store_faults.next().flatten() {
            site.await_health();
            site.archive.strike(fault, life, site::check);
            bad_sectors::strike(site, &mut sectors);
        }
    }
}
