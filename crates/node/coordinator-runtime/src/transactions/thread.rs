//! Creates the transaction coordinators, and starts and stops their threads.

use std::io;
use std::sync::{Arc, Weak};
use std::thread::{self, JoinHandle};

use arc_swap::ArcSwap;
use config::TransactionCoordinatorConfig;
use coordinator::transactions::{TransactionRecord, TransactionalIdStates};
use host::Pool;
use metrics::Metrics;
use record::{BrokerId, Compression, PartitionIndex};
use replica_runtime::broker_connections::{BrokerConnectOptions, PerProducerConnections};
use replica_runtime::view::View;
use tokio::runtime::Builder;
use tokio::sync::{Notify, oneshot};

use super::completion::complete_all;
use super::completion_queue::TxnCompletionQueue;
use super::inherited::InheritedTransactions;
use super::{TransactionCoordinators, TransactionShard};
use crate::groups::GroupCoordinators;
use crate::shards::{HostedShard, HostedShards, ShardContext, ShardObserver, TimersThread};

/// The parts of the node that the transaction coordinators use.
pub struct CoordinatorDependencies {
    /// The latest view of the cluster: the metadata and the open partitions.
    pub published: Arc<ArcSwap<View>>,
    /// The threads that load shards.
    pub pool: Weak<Pool>,
    /// The metrics of the node, with its clock.
    pub metrics: Arc<Metrics>,
    /// The settings of transactions.
    pub config: TransactionCoordinatorConfig,
    /// The id of this node.
    pub broker: BrokerId,
    pub groups: Arc<GroupCoordinators>,
    /// The settings of connections to other brokers.
    pub route: BrokerConnectOptions,
}

/// Tells the thread `transactions` of decided transactions.
struct DecidedTransactionNotifier(Arc<TxnCompletionQueue>);

impl ShardObserver<TransactionalIdStates> for DecidedTransactionNotifier {
    fn appended(&self, partition: PartitionIndex, records: &[TransactionRecord]) {
        let is_ending = |record: &TransactionRecord| match record {
            TransactionRecord::State { value, .. } => value.as_ref().is_some_and(|value| value.state.is_ending()),
            TransactionRecord::KeptMarker { .. } => false,
        };
        if records.iter().any(is_ending) {
            self.0.add(partition);
        }
    }

    fn loaded(&self, partition: PartitionIndex) {
        // The previous coordinator may have decided transactions without writing all of their markers.
        self.0.add(partition);
    }
}

/// The running threads of the transaction coordinators.
pub struct TransactionCoordinatorThreads {
    coordinators: Arc<TransactionCoordinators>,
    timers: TimersThread<TransactionShard>,
    stop: oneshot::Sender<()>,
    thread: JoinHandle<()>,
}

impl TransactionCoordinatorThreads {
    /// Creates the transaction coordinators, without transactions yet, and starts their threads.
    ///
    /// # Errors
    /// The operating system refuses another thread.
    pub fn start(
        dependencies: CoordinatorDependencies,
    ) -> io::Result<(Arc<TransactionCoordinators>, TransactionCoordinatorThreads)> {
        let CoordinatorDependencies { published, pool, metrics, config, broker, groups, route } = dependencies;
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let completion_queue = Arc::<TxnCompletionQueue>::default();
        let context = ShardContext {
            broker,
            clock: metrics.clock.clone(),
            published: Arc::clone(&published),
            pool,
            timers: Arc::default(),
            observer: Box::new(DecidedTransactionNotifier(Arc::clone(&completion_queue))),
            settings: ArcSwap::from_pointee(config.settings.clone()),
            codec: Compression::None,
            commit_timeout: groups.config().commit_timeout,
        };
        let context = Arc::new(context);
        let timers = TimersThread::start(&context.timers, &metrics, |shard: &Arc<TransactionShard>| {
            shard.contain_panic(HostedShard::timer_expired);
        })?;
        let coordinators = Arc::new(TransactionCoordinators {
            shards: HostedShards::new(context),
            inherited: InheritedTransactions::default(),
            groups,
            verification_connections: PerProducerConnections::new(runtime.handle(), &route),
            marker_connections: PerProducerConnections::new(runtime.handle(), &route),
            published: Arc::clone(&published),
            config,
            broker,
            completion_queue,
            ended: Notify::new(),
        });
        let (stop, stopped) = oneshot::channel();
        let completion = complete_all(Arc::clone(&coordinators), published);
        let thread = thread::Builder::new().name("transactions".to_owned()).spawn(move || {
            runtime.block_on(async {
                tokio::select! {
                    _ = stopped => {}
                    () = completion => {}
                }
            });
        })?;
        Ok((Arc::clone(&coordinators), TransactionCoordinatorThreads { coordinators, timers, stop, thread }))
    }

    /// Ends the threads. Requests that wait for a coordinator fail with NOT_COORDINATOR.
    pub fn stop(self) {
        self.coordinators.shards.unload();
        self.timers.stop();
        let _ = self.stop.send(());
        if self.thread.join().is_err() {
            tracing::error!("the thread that ends transactions panicked");
        }
    }
}
