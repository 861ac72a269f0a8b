//! Finds what a backup lacks. The cluster and the output of the runs may be gone when somebody needs to know.

use record::Timestamp;

use crate::cut::decisions::deletes_only_processed;
use crate::manifest::{CopyState, Manifest, TopicCopy};

/// Something that a backup lacks of one topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Lack {
    /// The topic has no copy, because its runs failed with this error.
    Failed(String),
    /// The topic has no copy, because the runs left it out or the copy was pruned.
    LeftOut,
    /// ACLs may hide topics or groups that the user of the latest run may not even list. The name is empty.
    Hidden,
    /// The topic has no copy, because the user of the latest run may not describe it.
    HiddenTopic,
    /// The name is that of a group which the user of the latest run may not describe.
    HiddenGroup,
    /// The copy is older than the latest run.
    Stale {
        /// The start time of the last run that read the topic, or the checkpoint of a mirror.
        time: Timestamp,
        /// The error of the last run that tried; `None` if the later runs left the topic out.
        reason: Option<String>,
    },
    /// The topic is a mirror that has fallen behind its source, at this time; `None` if its age is unknown.
    StaleMirror(Option<Timestamp>),
    /// The copy lacks this number of offsets behind open transactions.
    BehindTransaction(u64),
    /// The offsets of groups are those of the run at this time; `None` stands for the log start offsets.
    OlderOffsets(Option<Timestamp>),
    /// The copy lacks records that were deleted before a run had copied them, or that were pruned.
    Missed,
    /// A compaction may have removed tombstones before they were copied.
    Tombstones,
    /// The copy of the schema registry's topic is missing, or older than other copies.
    Schemas,
    /// The copy has no records, but an earlier copy with the same name has.
    Empty {
        /// The label of the newest copy with records.
        other: String,
        /// The number of records in that copy.
        records: u64,
    },
}

impl Lack {
    /// Returns the name of the kind of lack in the output of commands.
    pub fn name(&self) -> &'static str {
        match self {
            Lack::Failed(_) => "failed",
            Lack::LeftOut => "left_out",
            Lack::Hidden => "hidden",
            Lack::HiddenTopic => "hidden_topic",
            Lack::HiddenGroup => "hidden_group",
            Lack::Stale { .. } => "stale",
            Lack::StaleMirror(_) => "stale_mirror",
            Lack::BehindTransaction(_) => "behind_transaction",
            Lack::OlderOffsets(_) => "older_offsets",
            Lack::Missed => "missed",
            Lack::Tombstones => "tombstones",
            Lack::Schemas => "schemas",
            Lack::Empty { .. } => "empty",
        }
    }
}

impl Manifest {
    /// Returns what a restore of everything would lack, each with the name of the topic.
    pub fn lacks(&self) -> Vec<(String, Lack)> {
        let mut lacks = Vec::new();
        for copy in self.current() {
            lacks.extend(self.lacks_of(copy).into_iter().map(|lack| (copy.name.clone(), lack)));
        }
        lacks.extend(self.missing_topics());
        lacks.extend(self.lacking_schemas());
        lacks
    }

    /// Returns what `copy` lacks. `copy` may be the part of a copy that a restore brings.
    pub fn lacks_of(&self, copy: &TopicCopy) -> Vec<Lack> {
        let is_stale = copy.state == CopyState::Current && copy.time < self.time;
        let reason = || self.failures.iter().find(|failed| failed.name == copy.name).map(|one| one.reason.clone());
        let behind = copy.partitions.iter().map(|of| of.high_watermark.max(of.end).0.abs_diff(of.end.0));
        let behind = behind.fold(0, u64::saturating_add);
        let other = self.in_place_of_empty(copy);
        // A restore up to a time may need nothing that came after the checkpoint.
        let stale_mirror = copy.mirror.filter(|of| of.time.is_none_or(|time| !of.is_fresh && time < copy.time));
        let found = [
            is_stale.then(|| Lack::Stale { time: copy.as_of().unwrap_or(copy.time), reason: reason() }),
            stale_mirror.map(|mirror| Lack::StaleMirror(mirror.time)),
            (behind > 0).then_some(Lack::BehindTransaction(behind)),
            copy.held.as_ref().map(|held| Lack::OlderOffsets(held.time)),
            copy.partitions.iter().any(|of| of.start < of.missed_end).then_some(Lack::Missed),
            copy.partitions.iter().any(|of| of.may_lack_tombstones).then_some(Lack::Tombstones),
            other.map(|other| Lack::Empty { other: other.label(), records: other.records() }),
        ];
        found.into_iter().flatten().collect()
    }

    /// Returns the newest earlier copy with the name of `copy` that has records, if `copy` has none. A copy that a
    /// compaction has superseded doesn't count: its keys were deleted.
    pub(crate) fn in_place_of_empty(&self, copy: &TopicCopy) -> Option<&TopicCopy> {
        let is_full =
            |other: &&TopicCopy| other.first_run < copy.first_run && !other.is_superseded && other.records() > 0;
        let is_unexpected = copy.records() == 0 && !deletes_only_processed(&copy.name, |key| copy.config(key));
        is_unexpected.then(|| self.copies_named(&copy.name).filter(is_full).max_by_key(|other| other.first_run))?
    }

    /// Returns whether ACLs may hide topics or groups from the backup whose names it doesn't know.
    pub fn may_lack_unknown(&self) -> bool {
        self.has_limited_rights && !self.names_all_hidden
    }

    /// Returns the topics and groups of the cluster that have no copy.
    pub(crate) fn missing_topics(&self) -> Vec<(String, Lack)> {
        let missing = self.failures.iter().filter(|failed| self.current().all(|copy| copy.name != failed.name));
        let mut lacks: Vec<_> =
            missing.map(|failed| (failed.name.clone(), Lack::Failed(failed.reason.clone()))).collect();
        lacks.extend(self.left_out.iter().map(|name| (name.clone(), Lack::LeftOut)));
        lacks.extend(self.hidden_topics.iter().map(|name| (name.clone(), Lack::HiddenTopic)));
        lacks.extend(self.hidden_groups.iter().map(|name| (name.clone(), Lack::HiddenGroup)));
        if self.may_lack_unknown() {
            lacks.push((String::new(), Lack::Hidden));
        }
        lacks
    }

    /// Returns [`Lack::Schemas`] with the name of the registry's topic, if a record may lack its schema.
    pub(crate) fn lacking_schemas(&self) -> Option<(String, Lack)> {
        let name = self.schema_topic.as_ref()?;
        let copied_at = self.current().find(|copy| copy.name == *name).map(|copy| copy.time);
        self.current().any(|copy| Some(copy.time) > copied_at).then(|| (name.clone(), Lack::Schemas))
    }
}
