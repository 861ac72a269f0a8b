//! The differences in which Ottla is right. docs/reference/differences.md describes each one. The brokers are in
//! different states after such a step, so the comparison of its sequence ends there.

use super::offsets_topic::MARKERS_PILE_UP;
use super::steps::{Numbering, ProducerStep, Step};

/// Returns the reason why Kafka and Ottla may give these different answers to `step`, or `None` if they may not.
/// Without a step, the answers are those to the compaction of `__consumer_offsets`.
pub fn reason(step: Option<&Step>, kafka: &str, ottla: &str) -> Option<&'static str> {
    let Some(step) = step else {
        // `Cleaner.cleanInto` takes each marker for the last one, if the producer has written nothing else in its
        // epoch.
        return (kafka.strip_suffix(MARKERS_PILE_UP) == Some(ottla)).then_some("Kafka keeps more emptied markers");
    };
    let Step::Producer(_, step) = step else { return None };
    match step {
        // `TransactionMetadata.prepareIncrementProducerEpoch` throws before it looks at the epoch of the request.
        ProducerStep::Init { recovers: true, .. }
            if kafka.starts_with("UnknownServerError") && kafka.contains("epoch 32766") =>
        {
            Some("Kafka fails to recover a producer at the last epoch")
        }
        // `VerificationStateEntry` keeps the sequence number of a batch that was refused or was a duplicate.
        ProducerStep::Produce { numbering: Numbering::Next | Numbering::Repeat, .. }
            if kafka.contains("OutOfOrderSequenceNumber") && ottla.starts_with("Ok") =>
        {
            Some("Kafka refuses the next batch after a stray one")
        }
        // `ProducerStateEntry.findDuplicateBatch` doesn't ask whether the transaction of the batch has ended.
        ProducerStep::Produce { numbering: Numbering::Repeat, .. } if ottla.contains("UnknownProducerId") => {
            Some("Kafka takes a batch for a retry of one in an ended transaction")
        }
        _ => None,
    }
}
