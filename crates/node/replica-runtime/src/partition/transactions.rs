//! The transactions of a partition: their markers, the producers that may begin one, and the last stable offset.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use record::{ProducerEpoch, ProducerId, Timestamp};
use replica::Leadership;
use storage::{LogPosition, SequenceError, TransactionEnd, TxnVerificationGuard};

use super::Partition;
use super::ack_point::AckCondition;
use super::acknowledgement::AckWaiter;
use super::errors::{MarkerAppendError, PartitionAppendError};

impl Partition {
    /// Writes the marker that ends a producer's transaction. Returns the state that the partition must reach before the
    /// marker is safe.
    ///
    /// # Errors
    /// This node doesn't lead the partition, or the log refused the marker.
    pub fn end_transaction(
        self: &Arc<Self>,
        end: &TransactionEnd,
        now: Timestamp,
    ) -> Result<AckCondition, MarkerAppendError> {
        let tenure = self.log.with(|log| {
            // Loaded under the lock of the log, so that no marker gets an epoch that has ended.
            let Leadership { epoch, is_here } = self.role.leadership();
            if !is_here {
                return Err(MarkerAppendError::Partition(PartitionAppendError::NotLeader));
            }
            // A log that a restore or link fills has no records of any transaction, and its next offset is not free.
            if self.check_writable().is_ok() {
                log.end_transaction(end, epoch, now)?;
            }
            Ok(self.role.tenure())
        });
        let tenure = tenure??;
        self.log_has_grown();
        Ok(self.ack_point_in(tenure))
    }

    /// Begins the verification of a producer whose next batch may be the first one of a transaction (KIP-890). Returns
    /// `None` if the producer may write already. `first_sequence` is the largest sequence number with which the
    /// transaction may begin.
    ///
    /// # Errors
    /// The producer has a newer epoch. Without a log there is no guard either: the append fails with an error of its
    /// own.
    pub fn begin_verification(
        &self,
        producer: ProducerId,
        epoch: ProducerEpoch,
        first_sequence: i32,
        now: Timestamp,
    ) -> Result<Option<TxnVerificationGuard>, SequenceError> {
        self.log.with(|log| log.begin_verification(producer, epoch, first_sequence, now)).unwrap_or(Ok(None))
    }

    /// Lets a producer begin a transaction, because its coordinator knows that this partition belongs to the
    /// transaction.
    pub fn complete_verification(&self, producer: ProducerId, guard: TxnVerificationGuard) {
        // Without a log there is nothing to write to.
        let _ = self.log.with(|log| log.confirm_verification(producer, guard));
    }

    /// Checks that a producer may write to its transaction now.
    ///
    /// # Errors
    /// The transaction has ended since it was verified.
    pub fn check_verified(&self, producer: ProducerId, epoch: ProducerEpoch) -> Result<(), SequenceError> {
        // Without a log, the write fails for that reason.
        self.log.with(|log| log.check_verified(producer, epoch)).unwrap_or(Ok(()))
    }

    /// Returns the last stable offset: all transactions with records below it have ended, as far as replicas in sync
    /// know.
    pub fn last_stable(&self) -> LogPosition {
        self.reader.last_stable(self.high_watermark())
    }

    /// Waits until the partition has reached `point`, or never will.
    pub fn reached(self: &Arc<Self>, point: AckCondition) -> AckConditionFuture {
        AckConditionFuture { partition: Arc::clone(self), point, waiter: AckWaiter::default() }
    }
}

/// A future that is ready when a partition has reached an [`AckCondition`], or never will.
pub struct AckConditionFuture {
    partition: Arc<Partition>,
    point: AckCondition,
    waiter: AckWaiter,
}

impl Future for AckConditionFuture {
    type Output = Result<(), PartitionAppendError>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        // A waiter fires once, so each poll replaces the earlier registration.
        self.withdraw();
        // Registered before the state is read, so that a change in between wakes the task.
        self.waiter = self.partition.wake_at(&self.point, cx);
        self.partition.acknowledgement(&self.point).map_or(Poll::Pending, Poll::Ready)
    }
}

impl AckConditionFuture {
    fn withdraw(&mut self) {
        self.partition.withdraw(std::mem::take(&mut self.waiter));
    }
}

impl Drop for AckConditionFuture {
    fn drop(&mut self) {
        self.withdraw();
    }
}
