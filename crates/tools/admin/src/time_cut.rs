//! The cut of a copy at a time, in words, and the refusal of a cut that needs the user's choice.

use client::{CutChoice, CutCounts};
use schemars::JsonSchema;
use serde::Serialize;

use crate::formatting::plural;

/// The refusal of a copy whose end the time doesn't decide.
#[derive(Debug, thiserror::Error)]
#[error(
    "the timestamps in `{topic}` are out of order, and a partition ends at one offset: an early cut loses {} from \
     before the time, and a late cut takes {} from after it",
    plural(.counts.earlier_records, "record"),
    plural(.counts.later_records, "record")
)]
pub struct CutNeedsChoice {
    topic: String,
    counts: CutCounts,
}

/// The cut of one topic at a time.
#[derive(Clone, Copy, Debug)]
pub struct PlannedCut {
    /// The user's choice for all partitions.
    pub choice: Option<CutChoice>,
    /// The records in which the cuts differ from the time; `None` if the user has chosen the early cut, for which
    /// nobody reads the later batches.
    pub counts: Option<CutCounts>,
}

/// The records in which a copy differs from its time.
#[derive(Serialize, JsonSchema)]
pub struct CutSummary {
    /// The number of records from before the time that the copy lacks; null if they were not counted.
    lost_earlier_records: Option<u64>,
    /// The number of records from after the time that the copy has.
    taken_later_records: u64,
}

impl PlannedCut {
    /// Returns the numbers of the cut for JSON.
    pub fn summary(&self) -> CutSummary {
        match (self.choice, self.counts) {
            (Some(CutChoice::Late), Some(counts)) => {
                CutSummary { lost_earlier_records: Some(0), taken_later_records: counts.later_records }
            }
            (_, counts) => {
                CutSummary { lost_earlier_records: counts.map(|counts| counts.earlier_records), taken_later_records: 0 }
            }
        }
    }

    /// Fails if the user must still choose the cut of `topic`.
    pub fn check(&self, topic: &str) -> Result<(), CutNeedsChoice> {
        match (self.choice, self.counts) {
            (None, Some(counts)) if counts.needs_choice => Err(CutNeedsChoice { topic: topic.to_owned(), counts }),
            _ => Ok(()),
        }
    }

    /// Returns the sentence on the records in which the copy `name` differs from the time; `None` if there are none.
    pub fn note(&self, name: &str) -> Option<String> {
        let Some(CutCounts { earlier_records, later_records, .. }) = self.counts else {
            return Some(format!(
                "`{name}` ends before its first later record; earlier ones behind that are not counted"
            ));
        };

        match self.choice {
            Some(CutChoice::Late) if later_records > 0 => {
                Some(format!("`{name}` also gets {} from after the time", plural(later_records, "record")))
            }
            None if earlier_records > 0 => Some(format!(
                "`{name}` lacks {} from before the time, whose batch also has {} from after it",
                plural(earlier_records, "record"),
                plural(later_records, "record")
            )),
            _ => None,
        }
    }
}
