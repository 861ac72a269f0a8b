//! The state of the producers outside of a log: tiered storage keeps it beside the uploaded batches.

use record::{Batch, Timestamp, TransactionMarker};

use super::{ActiveProducer, ProducerStates, snapshot};

/// The state of a partition's producers at one offset. Each batch from there on moves the offset forward.
#[derive(Clone, Debug, Default)]
pub struct ProducerReplay(pub(crate) ProducerStates);

impl ProducerReplay {
    /// Reads the result of [`ProducerReplay::encode`]; `None` if the bytes are damaged.
    pub fn decode(bytes: &[u8]) -> Option<ProducerReplay> {
        let (len, files) = bytes.split_first_chunk()?;
        let (kafkas, windows) = files.split_at_checked(u32::from_be_bytes(*len) as usize)?;
        snapshot::from_files(&[kafkas.to_vec(), windows.to_vec()]).map(ProducerReplay)
    }

    /// Returns the length of a `.snapshot` file, its content, and that of the `.windows` file.
    pub fn encode(&self) -> Vec<u8> {
        let [kafkas, windows] = snapshot::to_files(&self.0);
        [&(kafkas.len() as u32).to_be_bytes()[..], &kafkas, &windows].concat()
    }

    pub fn see(&mut self, batch: &Batch<'_>) {
        self.0.replay_with(batch.header(), TransactionMarker::read(batch));
    }

    /// Returns the producers with an open transaction, ordered by id.
    pub fn in_transactions(&self) -> impl Iterator<Item = ActiveProducer> {
        self.0.active().filter(|producer| producer.transaction_start.is_some())
    }

    /// Returns this state without the producers that have no open transaction.
    pub fn only_open(&self) -> ProducerReplay {
        let mut open = if self.in_transactions().next().is_some() { self.clone() } else { ProducerReplay::default() };
        open.0.expire(Timestamp(i64::MAX / 2), 0);
        open
    }
}
