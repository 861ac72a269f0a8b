//! Watches the store of tiered storage, and hands the work that is due to its threads. Sleeps while no topic is tiered.

use std::sync::Arc;
use std::time::Duration;

use api::node::{Node, random_id};
use handlers::tiering::alter_remote_logs::commit;
use record::Uuid;
use replica_runtime::remote_store::LazyPool;
use tier_runtime::{CHECK_INTERVAL_MAX, Claimant, CleanupStep, Schedule, Tiering};
use tokio::time::{sleep, timeout};
use wire::messages::alter_remote_logs::{AlterRemoteLogsRequest, EXPIRE, FORGET, USE_STORE};

/// The longest time between two searches for due rounds, and between two checks of a store that doesn't work.
const TICK: Duration = Duration::from_secs(1);
/// The shortest time between two searches for due rounds, each of which visits all tiered replicas.
const SEARCH_PAUSE: Duration = Duration::from_millis(10);

/// Runs tiered storage, for ever.
pub async fn watch(node: &Node) {
    let store = &node.partitions.remote_store;
    store.wanted.notified().await;
    let tiering = Arc::new(Tiering {
        store: Arc::clone(store),
        published: Arc::clone(&node.partitions.published),
        freshness: Arc::clone(node.cluster.peers.freshness()),
        trash: node.partitions.trash.clone(),
        rng: node.rng.clone(),
        unknown_holders: Default::default(),
    });
    let pool = LazyPool::new("tier-care", 2);
    tokio::join!(start_rounds(&tiering), check_store(node, &tiering, &pool), clean_up(node, &tiering, &pool));
}

async fn start_rounds(tiering: &Arc<Tiering>) {
    let (schedule, store) = (Schedule::new(Arc::clone(tiering)), &tiering.store);
    loop {
        sleep(SEARCH_PAUSE).await;
        schedule.start_due();
        let _ = timeout(store.settings().interval.min(TICK), store.wanted.notified()).await;
    }
}

async fn check_store(node: &Node, tiering: &Tiering, pool: &LazyPool) {
    let (store, this) = (&tiering.store, node.config.node_id);
    let interval = store.settings().interval.min(CHECK_INTERVAL_MAX);
    let claimant = Claimant { cluster: store.cluster, broker: this, process: random_id(&node.rng), interval };
    loop {
        let image = Arc::clone(node.view().image());
        let is_broker = image.broker(this).is_some() && !image.is_only_controller(this);
        let needs_check =
            is_broker && !image.remote_logs().is_empty() && (store.is_in_use() || tiering.is_caretaker(this));
        let (own, new) = (Arc::clone(store), random_id(&node.rng));
        let check = move || {
            own.trim_cache();
            let id = needs_check.then(|| own.check(new))?;
            own.check_claim(&claimant);
            id
        };
        if let Ok(Some(id)) = pool.run(check).await {
            report(node, USE_STORE, id).await;
        }
        sleep(if store.works() { interval } else { interval.min(TICK) }).await;
    }
}

async fn clean_up(node: &Node, tiering: &Arc<Tiering>, pool: &LazyPool) {
    let mut was_rolled_back = false;
    loop {
        // Uploads that were under way at a deletion end between two passes. But an operator who has restored the
        // metadata needs the findings at once.
        let is_waited_for = node.view().is_rolled_back() != was_rolled_back;
        sleep(if is_waited_for { TICK } else { tiering.store.settings().interval.max(TICK) }).await;
        if !tiering.is_caretaker(node.config.node_id) {
            tiering.store.cleanup_problem.store(None);
            continue;
        }
        was_rolled_back = node.view().is_rolled_back();
        let own = Arc::clone(tiering);
        for step in pool.run(move || own.clean_up()).await.unwrap_or_default() {
            match step {
                CleanupStep::Expire(id) => report(node, EXPIRE, id).await,
                CleanupStep::Forget(id) => report(node, FORGET, id).await,
            }
        }
    }
}

async fn report(node: &Node, action: i8, id: Uuid) {
    if let Err(error) = commit(node, &AlterRemoteLogsRequest { action, id, ..Default::default() }).await {
        tracing::warn!(%error, "the controller has not recorded a step of tiered storage; the broker tries again");
    }
}
