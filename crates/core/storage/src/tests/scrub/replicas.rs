//! Two replicas of a log with transactions, for tests that damage one or both.

use std::collections::BTreeMap;

use record::TransactionResult::{self, Abort, Commit};
use record::{BatchBuilder, ProducerEpoch, ProducerId};

use super::*;
use crate::LogConfig;
use crate::tests::compaction::{MEMORY, put, try_compact};
use crate::tests::transactions::{end, verify_transaction};

#[derive(Clone, Copy, Debug)]
pub(super) enum Action {
    /// A producer writes a value for a key in its transaction.
    Write(i64, u8, u8),
    End(i64, TransactionResult),
    /// Somebody writes a value for a key outside of a transaction.
    Plain(u8, u8),
    /// The replica with this number is compacted.
    Compact(usize),
}

pub(super) struct Replicas {
    pub(super) sims: [SimDisk; 2],
    pub(super) logs: [Log; 2],
    sequences: BTreeMap<i64, i32>,
}

/// Returns the settings of a compacted log whose segments end only when they are sealed.
pub(super) fn config() -> LogConfig {
    LogConfig { is_compacted: true, ..LogConfig::default() }
}

impl Replicas {
    pub(super) fn with(config: &LogConfig) -> Replicas {
        let sims = [SimDisk::new(), SimDisk::new()];
        let logs = [0, 1].map(|index| create(&sims[index], config.clone()));
        Replicas { sims, logs, sequences: BTreeMap::new() }
    }

    pub(super) fn run(&mut self, action: Action) {
        let mut builder = BatchBuilder::new(Compression::None);
        match action {
            Action::Write(id, key, value) => {
                let sequence = self.sequences.entry(id).or_default();
                builder.producer(ProducerId(id), ProducerEpoch(0), *sequence).transactional(true);
                put(&mut builder, &[(&key.to_string(), Some(&value.to_string()))]);
                let batch = builder.build();
                for log in &mut self.logs {
                    verify_transaction(log, id, *sequence);
                    append(log, std::slice::from_ref(&batch));
                }
                *sequence += 1;
            }
            Action::End(id, result) => {
                self.logs.iter_mut().for_each(|log| _ = log.end_transaction(&end(id, result), EPOCH, NOW).unwrap());
            }
            Action::Plain(key, value) => {
                put(&mut builder, &[(&key.to_string(), Some(&value.to_string()))]);
                let batch = builder.build();
                self.logs.iter_mut().for_each(|log| _ = append(log, std::slice::from_ref(&batch)));
            }
            Action::Compact(number) => {
                self.logs[number].flush().unwrap();
                try_compact(&self.logs[number], Timestamp(10_000), MEMORY).unwrap();
            }
        }
    }

    pub(super) fn seal(&mut self) {
        self.logs.iter_mut().for_each(|log| _ = (log.seal().unwrap(), log.flush().unwrap()));
    }
}

/// Runs `actions` and then ends all transactions, in segments of `segment_len` batches. Each replica has known damage
/// at its `damaged` offsets.
pub(super) fn with_damage(actions: &[Action], segment_len: usize, damaged: [&[i64]; 2]) -> Replicas {
    let mut replicas = Replicas::with(&config());
    let ends = [Action::End(1, Abort), Action::End(2, Commit), Action::End(3, Abort), Action::Plain(8, 1)];
    for segment in [actions, &ends].concat().chunks(segment_len) {
        segment.iter().for_each(|action| replicas.run(*action));
        replicas.seal();
    }
    for ((log, sim), offsets) in replicas.logs.iter().zip(&replicas.sims).zip(damaged) {
        let reader = log.reader();
        reader.shared().update_inventory(&mut reader.shared().sealed()).unwrap();
        for offset in offsets {
            let (at, slice) = reader.read_at(Offset(*offset), ReadOptions::up_to(reader.end())).unwrap().unwrap();
            let path = first_segment().with_file_name(format!("{:020}.log", at.segment.0));
            let file = Disk::sim(sim.clone()).open(&path, OpenMode::ReadWrite).unwrap();
            file.write_all_at(b"bad", slice.position + 30).unwrap();
            check_all(log);
        }
    }
    replicas
}
