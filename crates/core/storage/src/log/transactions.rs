//! Keeps the transactions of a log: where they begin, how they end, and which producers may begin one.

use std::io;

use host::FileSlice;
use record::{
    Batch, BatchHeader, LeaderEpoch, Offset, ProducedBatch, ProducerEpoch, ProducerId, Timestamp, TransactionMarker,
    TransactionResult,
};

use super::append::{AppendError, AppendOutcome, AppendOutcomes};
use super::writer::Log;
use crate::files::last_abort;
use crate::files::open_files::ReadMode;
use crate::log_position::LogPosition;
use crate::producers::{SequenceCheckResult, SequenceError, TransactionChange};
use crate::read_error::ReadError;
use crate::reader::transaction_replay;
use crate::reader::{LogReader, ReadOptions};
use crate::segment::rebuilt_aborts::replace_aborts;
use crate::transactions::{
    AbortedTransaction, JournalEntry, StaleMarkerError, TransactionEnd, TransactionJournal, TxnVerificationGuard,
    is_loss,
};

/// The error of ending a transaction in a log.
#[derive(Debug, thiserror::Error)]
pub enum EndTransactionError {
    /// The marker is too late.
    #[error(transparent)]
    Stale(#[from] StaleMarkerError),
    /// The marker could not be written.
    #[error(transparent)]
    Append(#[from] AppendError),
}

impl Log {
    /// Writes the marker that ends a producer's transaction, and returns its offset. Writes one also if no transaction
    /// is open: the coordinator may have sent the end twice.
    pub fn end_transaction(
        &mut self,
        end: &TransactionEnd,
        epoch: LeaderEpoch,
        now: Timestamp,
    ) -> Result<Offset, EndTransactionError> {
        self.producers.check_end(end, epoch)?;
        let bytes = end.marker.to_batch_from(end.base_timestamp, end.producer_id, end.producer_epoch, now);
        let batch = ProducedBatch::of_broker(&Batch::parse(&bytes).expect("the batch was just built"));
        // A repeated marker says nothing about the next transaction, which may be about to begin.
        let ended = if end.has_own_epoch { ProducerEpoch(end.producer_epoch.0 - 1) } else { end.producer_epoch };
        let next = self.verifications.take_after(end.producer_id, ended);
        let mut outcomes = AppendOutcomes::new();
        let appended = self.append(&[batch], epoch, now, &mut outcomes);
        self.verifications.put_back(end.producer_id, next);
        appended?;
        match outcomes.first() {
            Some(AppendOutcome::Appended { base_offset }) => Ok(*base_offset),
            outcome => unreachable!("markers have no sequence numbers, but the outcome is {outcome:?}"),
        }
    }

    /// Begins the verification of a producer that wants to write the first batch of a transaction, which has the
    /// sequence number `first_sequence`. The caller asks the coordinator, then calls [`Log::confirm_verification`].
    /// Returns `None` if the producer may write already.
    ///
    /// # Errors
    /// The producer has a newer epoch.
    pub fn begin_verification(
        &mut self,
        producer_id: ProducerId,
        epoch: ProducerEpoch,
        first_sequence: i32,
        now: Timestamp,
    ) -> Result<Option<TxnVerificationGuard>, SequenceError> {
        match self.producers.epoch(producer_id) {
            Some(current) if epoch < current => Err(SequenceError::StaleEpoch { producer_id, epoch, current }),
            _ if self.producers.has_open_transaction(producer_id, epoch) => Ok(None),
            _ => Ok(self.verifications.begin(producer_id, epoch, first_sequence, now)),
        }
    }

    /// Lets a producer begin a transaction, because its coordinator knows that this log belongs to the transaction.
    /// Does nothing if the log got a marker of the producer since the verification began.
    pub fn confirm_verification(&mut self, producer_id: ProducerId, guard: TxnVerificationGuard) {
        self.verifications.confirm(producer_id, guard);
    }

    /// Checks that a producer may write to its transaction now: the log has the transaction already, or a place for it.
    ///
    /// # Errors
    /// The transaction has ended since the producer asked for it.
    pub fn check_verified(&self, producer_id: ProducerId, epoch: ProducerEpoch) -> Result<(), SequenceError> {
        match self.producers.epoch(producer_id) {
            Some(current) if epoch < current => Err(SequenceError::StaleEpoch { producer_id, epoch, current }),
            _ if self.producers.has_open_transaction(producer_id, epoch) => Ok(()),
            _ if self.verifications.is_confirmed(producer_id, epoch) => Ok(()),
            _ => Err(SequenceError::NotVerified { producer_id }),
        }
    }

    /// Checks whether a batch may be appended now: by its sequence number, and by the transaction that it belongs to.
    pub(super) fn check(&self, header: &BatchHeader) -> SequenceCheckResult {
        let checked = self.producers.check(header);
        let attributes = header.attributes;
        if checked != SequenceCheckResult::Next || !attributes.is_transactional() || attributes.is_control() {
            return checked;
        }
        let BatchHeader { producer_id, producer_epoch, base_sequence, .. } = *header;
        if self.producers.has_open_transaction(producer_id, producer_epoch) {
            return checked;
        }
        // The log knows the next sequence number of the producers that it has batches of. Their verifications may have
        // begun with a late copy of such a batch.
        let is_new = self.producers.epoch(producer_id).is_none();
        match self.verifications.first_sequence(header) {
            None => SequenceCheckResult::Rejected(SequenceError::NotVerified { producer_id }),
            Some(expected) if is_new && base_sequence > expected => {
                SequenceCheckResult::Rejected(SequenceError::OutOfOrder { producer_id, base_sequence, expected })
            }
            Some(_) => checked,
        }
    }

    /// Notes what a batch changes that will be written at the position `at`: the state of its producer, and the
    /// transactions. Must be called before the batch is written.
    pub(super) fn track(
        &mut self,
        header: &BatchHeader,
        marker: Option<TransactionMarker>,
        at: LogPosition,
    ) -> io::Result<()> {
        let change = self.producers.update(header, at.offset);
        if let Some(marker) = marker {
            self.producers.note_coordinator(header.producer_id, marker.coordinator_epoch);
            // The coordinator's answer to an earlier question may still be on its way (KAFKA-14884).
            self.verifications.end(header.producer_id);
        }
        match change {
            TransactionChange::None => return Ok(()),
            TransactionChange::Begun => {
                // Before the batch is published. Otherwise consumers of committed records could read past its start.
                self.shared.unstable.begin(at);
                self.verifications.end(header.producer_id);
            }
            TransactionChange::Ended(first_offset) => {
                let last_stable_offset = self.shared.unstable.end(first_offset, at.offset);
                // The entry is written before the marker, so that no reader gets aborted records without it.
                if marker.is_some_and(|marker| marker.result == TransactionResult::Abort) {
                    let (producer_id, last_offset) = (header.producer_id, at.offset);
                    self.index_aborted(AbortedTransaction {
                        producer_id,
                        first_offset,
                        last_offset,
                        last_stable_offset,
                    })?;
                }
            }
        }
        let header = BatchHeader { base_offset: at.offset, partition_leader_epoch: self.epochs.latest(), ..*header };
        let journal = self
            .journal
            .get_or_insert_with(|| Box::new(TransactionJournal::new(self.active.segment().files(), at.segment)));
        journal.add(&JournalEntry { position: at.position, header, marker });
        Ok(())
    }

    /// Removes the journal of transactions, because a snapshot covers its entries or a truncation outdates them.
    pub(super) fn remove_journal(&mut self) -> io::Result<()> {
        self.journal.take().map_or(Ok(()), |journal| journal.remove())
    }

    /// Adds an aborted transaction to the index of the active segment. If the index has lost entries, rebuilds it
    /// first.
    fn index_aborted(&mut self, transaction: AbortedTransaction) -> io::Result<()> {
        let index = &self.active.segment().transactions;
        self.unflushed.aborts_below = transaction.last_offset + 1;
        if !index.has_any().unwrap_or(false) {
            self.unflushed.index_name_below = self.unflushed.aborts_below;
        }
        match index.append(transaction) {
            Err(error) if is_loss(&error) => {
                self.rebuild_aborted()?;
                index.append(transaction)
            }
            appended => appended,
        }
    }

    fn rebuild_aborted(&self) -> io::Result<()> {
        self.note_last_abort()?;
        let (list, end) = (self.shared.segments.load(), self.active.end(self.next_offset));
        replace_aborts(list.all(), &transaction_replay::in_last(list.all(), end.position)?, end.position)
    }

    /// Writes a note about the index of the active segment's aborted transactions, by which a start sees whether
    /// entries are lost. If that has happened already, rebuilds the index.
    pub(super) fn note_aborted(&self) -> io::Result<()> {
        let index = &self.active.segment().transactions;
        // A note must not vouch for entries that the disk has changed.
        if index.has_lost() || index.verify(ReadMode::MayBlock).is_err_and(|error| is_loss(&error)) {
            self.rebuild_aborted()?;
        } else if index.needs_first_note() {
            self.note_last_abort()?;
        }
        index.write_note_if_changed()
    }

    fn note_last_abort(&self) -> io::Result<()> {
        last_abort::store(self.dir.disk(), self.files().dir(), self.active.segment().base_offset)
    }

    /// Replaces the transactions that hold back the last stable offset by those that are open according to the
    /// producers.
    pub(super) fn restore_transactions(&self) {
        self.shared.unstable.replace(self.producers.open_transactions().map(|start| self.transaction_position(start)));
    }

    /// Returns the position of the transaction that begins at the offset `start`.
    pub(super) fn transaction_position(&self, start: Offset) -> LogPosition {
        let reader = self.reader();
        // Without the position nothing of the transaction's segment counts as stable, which is always right.
        let segment = reader.segment_list().from(start)[0].base_offset;
        let found = reader.position_of(start, ReadMode::MayBlock).ok().filter(|found| found.offset == start);
        found.unwrap_or(LogPosition { offset: start, segment, position: 0 })
    }
}

impl LogReader {
    /// Returns the last stable offset, up to which consumers of committed records read: the high watermark, or the
    /// start of the first transaction before it that is open.
    pub fn last_stable(&self, high_watermark: LogPosition) -> LogPosition {
        let first = self.shared().unstable.first(high_watermark.offset);
        let Some(first) = first.filter(|first| first.offset < high_watermark.offset) else { return high_watermark };
        let start = self.log_start_offset();
        if first.offset >= start {
            return first;
        }
        // The records at the start of the transaction are deleted.
        let segment = self.segment_list().from(start)[0].base_offset;
        LogPosition { offset: start, segment, position: 0 }
    }

    /// Returns whether a transaction that began below the high watermark is open, even if its records are deleted.
    pub fn has_open_transaction(&self, high_watermark: Offset) -> bool {
        self.shared().unstable.first(high_watermark).is_some_and(|first| first.offset < high_watermark)
    }

    /// Forgets the ended transactions whose markers are below the high watermark.
    #[inline]
    pub fn forget_ended(&self, high_watermark: Offset) {
        self.shared().unstable.first(high_watermark);
    }

    /// Returns the same bytes as [`LogReader::read`], and the aborted transactions with records among them or close
    /// behind. `options.upper` must not be above the last stable offset.
    ///
    /// # Errors
    /// `NotCached` if the read would block on the disk and [`ReadOptions::mode`] forbids that.
    pub fn read_committed(
        &self,
        from: Offset,
        options: ReadOptions,
    ) -> Result<Option<(FileSlice, Vec<AbortedTransaction>)>, ReadError> {
        if !self.has_below(from, options.upper)? {
            return Ok(None);
        }
        // One list serves both searches: a position means nothing in a segment that a compaction has written since.
        let list = self.shared().segments.load();
        let Some((start, records)) = self.read_among(&list, from, options)? else { return Ok(None) };
        let segments = list.from(start.segment);
        // An end that is too high only lists more aborted transactions, which consumers ignore.
        let (segment, bytes) = (&segments[0], start.position..start.position.saturating_add(records.len));
        let readable = segment.bytes_before(options.upper);
        let may_have_aborted = || !segments.iter().all(|segment| segment.transactions.is_known_to_be_empty());
        let behind = match bytes.end < readable && may_have_aborted() {
            true => segment.offset_behind(bytes, readable, options.mode).map_err(|error| segment.read_error(error))?,
            // A consumer that keeps up needs no index, nor does a log without aborted transactions.
            false => None,
        };
        let behind = behind.or_else(|| segments.get(1).map(|next| next.base_offset));
        let end = behind.map_or(options.upper.offset, |behind| behind.min(options.upper.offset));
        let aborted_below = |end| self.aborted_in(&list, start.segment, &(start.offset..end), options.mode);
        match aborted_below(end) {
            // The damage may hide only the result of a later batch.
            Err(ReadError::Corrupt { .. }) => {
                let first = segment.scan_with(start.position, readable, options.mode).next();
                let first = first.map_err(|error| segment.scan_error(error))?.ok_or_else(|| segment.corrupt(0))?;
                let len = first.header.total_len() as u32;
                Ok(Some((FileSlice { len, ..records }, aborted_below(first.header.next_offset())?)))
            }
            aborted => Ok(Some((records, aborted?))),
        }
    }
}
