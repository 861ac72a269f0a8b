//! The queue of partitions whose leader, this node, may want another ISR. Crate `controller-runtime` takes partitions
//! from it and sends AlterPartition.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Notify;

/// A queue of partitions (`P`) whose leader may want to change the ISR. A clone is another handle to the same queue.
///
/// Each partition is queued at most once, which bounds the length.
pub struct IsrChangeQueue<P>(Arc<SharedIsrChangeQueue<P>>);

struct SharedIsrChangeQueue<P> {
    /// The queued partitions by their addresses, which differ because the queue keeps the partitions alive.
    partitions: Mutex<HashMap<usize, Arc<P>>>,
    added: Notify,
}

impl<P> Clone for IsrChangeQueue<P> {
    fn clone(&self) -> Self {
        IsrChangeQueue(Arc::clone(&self.0))
    }
}

impl<P> Default for IsrChangeQueue<P> {
    fn default() -> Self {
        IsrChangeQueue(Arc::new(SharedIsrChangeQueue { partitions: Mutex::default(), added: Notify::new() }))
    }
}

impl<P> IsrChangeQueue<P> {
    /// Adds a partition, unless the queue has it already.
    pub fn add(&self, partition: &Arc<P>) {
        let address = Arc::as_ptr(partition) as usize;
        let mut partitions = self.0.partitions.lock();
        partitions.entry(address).or_insert_with(|| Arc::clone(partition));
        drop(partitions);
        // `notify_one` stores a permit, so a wake-up between the check in `take` and its wait is not lost.
        self.0.added.notify_one();
    }

    /// Removes and returns all partitions. Waits until there are any. A caller that stops waiting loses none.
    pub async fn take(&self) -> Vec<Arc<P>> {
        loop {
            let taken = std::mem::take(&mut *self.0.partitions.lock());
            if !taken.is_empty() {
                return taken.into_values().collect();
            }
            self.0.added.notified().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::Future;
    use std::pin::pin;
    use std::task::{Context, Poll, Waker};

    use super::*;

    fn poll<P>(future: impl Future<Output = Vec<Arc<P>>>) -> Poll<usize> {
        pin!(future).poll(&mut Context::from_waker(Waker::noop())).map(|taken| taken.len())
    }

    #[test]
    fn a_partition_is_taken_once_however_often_it_was_added() {
        let queue = IsrChangeQueue::default();
        let (first, second) = (Arc::new(0), Arc::new(0));
        assert_eq!(poll(queue.take()), Poll::Pending);
        [&first, &second, &first].iter().for_each(|partition| queue.add(partition));
        assert_eq!(poll(queue.take()), Poll::Ready(2));
        assert_eq!(poll(queue.take()), Poll::Pending);
        queue.add(&first);
        assert_eq!(poll(queue.take()), Poll::Ready(1));
    }
}
