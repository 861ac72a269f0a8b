//! [`RedriveTally`]: what a redrive has done with its letters, for the command and for the page.

use std::collections::BTreeMap;

use super::letter::RedriveDecision;
use super::redrive::HandledLetter;
use crate::formatting::plural;
use crate::results::{ItemResult, Results};

/// The largest number of letters that the results name.
const NAMED_MAX: u64 = 10;

/// The numbers of letters with each decision.
#[derive(Debug, Default)]
pub struct RedriveTally {
    /// The number of jobs for each topic.
    pub sent: BTreeMap<String, u64>,
    /// The number of sent records of which it is unknown whether they are the jobs.
    pub unchecked: u64,
    /// The number of letters that the user has left out.
    pub skipped: u64,
    /// The number of letters whose job or partition is gone.
    pub gone: u64,
    first_gone: Results,
}

impl RedriveTally {
    /// Counts one letter.
    pub fn add(&mut self, letter: HandledLetter) {
        let HandledLetter { id, source, fate } = letter;
        let reason = match fate {
            RedriveDecision::Sent | RedriveDecision::SentUnchecked => {
                *self.sent.entry(source.topic).or_default() += 1;
                self.unchecked += u64::from(fate == RedriveDecision::SentUnchecked);
                return;
            }
            RedriveDecision::Skipped => {
                self.skipped += 1;
                return;
            }
            RedriveDecision::JobGone => format!("letter {id} has no copy, and its job is no longer in {source}"),
            RedriveDecision::PartitionGone => format!("letter {id} is from {source}, which no longer exists"),
        };

        self.gone += 1;
        if self.gone <= NAMED_MAX {
            self.first_gone.push(ItemResult::left("letter", id, reason).tolerated());
        }
    }

    /// Returns the number of jobs for all topics.
    pub fn sent_total(&self) -> u64 {
        self.sent.values().sum()
    }

    /// Returns the warning about records that may not be the jobs of their letters.
    pub fn unchecked_warning(&self) -> Option<String> {
        (self.unchecked > 0).then(|| {
            format!(
                "no copy and no checksum proves the job of {}: if its topic was deleted and created again, another \
                 record is sent in its place",
                plural(self.unchecked, "letter")
            )
        })
    }

    /// Returns a warning for each of the first letters whose jobs are gone, and one failure for all of them.
    pub fn results(&self) -> Results {
        let mut results = self.first_gone.clone();
        if self.gone > 0 {
            let letters = plural(self.gone, "letter");
            let reason = format!("{letters} could not be sent back, and no later run tries again");
            results.push(ItemResult::left("letters", letters, reason));
        }
        results
    }
}

impl Extend<HandledLetter> for RedriveTally {
    fn extend<I: IntoIterator<Item = HandledLetter>>(&mut self, letters: I) {
        for letter in letters {
            self.add(letter);
        }
    }
}
