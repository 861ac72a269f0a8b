//! Adds up the records that all connections have written and read, for the history of the node.
//!
//! The sum comes from the connections and not from the partitions, whose counters include replication and internal
//! topics, and of which a node may have far more.

use metrics::history::topic_traffic::TopicTraffic;
use net::YieldPace;

use super::registry::ConnectionRegistry;

/// Returns the traffic of all connections since the previous call, including those that have ended meanwhile.
pub async fn take(registry: &ConnectionRegistry) -> TopicTraffic {
    let mut sum = std::mem::take(&mut *registry.closed_traffic.lock());
    let mut pace = YieldPace::default();
    for record in registry.snapshot().open {
        let topics = {
            let details = record.details();
            details.topics.iter().for_each(|topic| sum.add(&topic.name, topic.take_traffic()));
            details.topics.len()
        };
        pace.after(1 + topics).await;
    }
    sum
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;
    use std::sync::Arc;

    use access::Principal;
    use host::{Clock, SimClock};
    use metrics::history::Traffic;

    use super::super::tracker::{ConnectionTracker, WrittenBatches};
    use super::*;

    #[test]
    fn each_batch_counts_once_however_short_its_connection_lives() {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let registry = Arc::new(ConnectionRegistry::new(Clock::sim(SimClock::at(0))));
        let taken = || runtime.block_on(take(&registry)).total();
        let open =
            || ConnectionTracker::open(&registry, SocketAddr::from(([10, 0, 0, 7], 1)), 0, Principal::anonymous());
        let write = |tracker: &ConnectionTracker| tracker.wrote("t", WrittenBatches { records: 1, bytes: 70 });
        let lasting = open();
        write(&lasting);
        (0..1000).for_each(|_| write(&open()));
        assert_eq!(taken(), Traffic { records_in: 1001, bytes_in: 70_070, bytes_out: 0 });
        assert_eq!(taken(), Traffic::default());
        write(&lasting);
        drop(lasting);
        assert_eq!(taken().records_in, 1);
    }
}
