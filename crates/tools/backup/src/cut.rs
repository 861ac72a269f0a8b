//! A consistent cut of a running cluster: offsets of groups that are not ahead of the records that the groups wrote.
//!
//! [`Cut::read`] reads, in this order:
//!
//! 1. the log start offsets, so that no group has left behind records that the cut counts as deleted;
//! 2. the offsets of groups, and the start offsets of share groups;
//! 3. the high watermarks, twice. A record that a group wrote before a commit of step 2 lies below them. A transaction
//!    with a marker below the first reading has all its records below the second;
//! 4. the high watermark of the schema registry's topic. The schema of each record of step 3 lies below it.
//!
//! The first two steps count only for a copy that has reached all high watermarks. [`decisions`] has that rule, and
//! needs no cluster. Links between clusters take their checkpoints from the same cuts.

pub mod configs;
pub mod decisions;
mod groups;
pub mod hidden;
pub mod log_offsets;
pub mod lost_logs;

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use client::{Admin, ConfigResource, Isolation, OffsetSpec, Refusal, RequestError, Topic};
use record::{Offset, TopicId};
use tokio::time::{Instant, sleep, timeout};

use crate::error::BackupError;
use crate::manifest::GroupOffset;
use crate::part::Part;
use decisions::has_reached;
pub use groups::OFFSETS_TOPIC;
use groups::{DeniedGroups, OffsetsByTopic, fill_starts, read_offsets};
use log_offsets::LogOffsets;

/// The name of the schema registry's topic, unless the brokers have another one in [`SCHEMA_TOPIC_KEY`].
const SCHEMA_TOPIC: &str = "_schemas";
const SCHEMA_TOPIC_KEY: &str = "ottla.registry.topic";
/// The time for which a broker may take to tell its configs, before the next one is asked.
const CONFIGS_WITHIN: Duration = Duration::from_secs(5);
/// The time between two lookups of the last stable offsets while transactions are open.
const STABLE_POLL: Duration = Duration::from_millis(100);

/// The positions in a cluster that were read in the order of a consistent cut.
#[derive(Default)]
pub struct Cut {
    /// The wanted topics that serve clients.
    pub topics: Vec<TopicCut>,
    /// The wanted topics whose offsets can't be read, with the reasons.
    pub failures: Vec<(String, Refusal)>,
    /// The names of the wanted topics whose restore is unfinished.
    pub unfinished: Vec<String>,
    /// The name of the schema registry's topic, if the cluster has that topic.
    pub schema_topic: Option<String>,
    /// The wanted groups whose offsets the client may not read.
    pub denied_groups: DeniedGroups,
}

/// The positions in one topic. Each list of log offsets has one entry for each partition.
pub struct TopicCut {
    pub topic: Topic,
    pub starts: Vec<Offset>,
    /// The offsets of groups; none if they were not wanted.
    pub offsets: Result<Vec<GroupOffset>, Refusal>,
    /// The share groups without a stored start in a partition with records. `offsets` has the log's start for them.
    pub unstarted: BTreeSet<String>,
    /// The high watermarks of the first reading; none if they are unknown.
    pub early_marks: Vec<Offset>,
    pub high_watermarks: Vec<Offset>,
}

impl Cut {
    /// Reads the cut of the topics for which `is_wanted` returns `true`. Without `with_groups`, leaves out step 2.
    pub async fn read(
        admin: &Admin,
        is_wanted: impl Fn(&Topic) -> bool,
        with_groups: bool,
    ) -> Result<Cut, BackupError> {
        let schema_topic = schema_topic_name(admin).await?;
        let all: &(dyn Fn(&str) -> bool + Sync) = &|_| true;
        Cut::read_chosen(admin, schema_topic, is_wanted, with_groups.then_some(all)).await
    }

    /// Reads a cut like [`Cut::read`], with a known name of the schema registry's topic, and with the offsets of those
    /// groups for which `groups` returns `true`.
    pub async fn read_chosen(
        admin: &Admin,
        schema_topic: String,
        is_wanted: impl Fn(&Topic) -> bool,
        groups: Option<&(dyn Fn(&str) -> bool + Sync)>,
    ) -> Result<Cut, BackupError> {
        let mut topics = admin.list_topics().await?;
        topics.retain(&is_wanted);
        let mut starts = log_offsets::list(admin, &topics, OffsetSpec::Earliest, Isolation::ReadUncommitted).await?;
        let (mut cut, mut offsets) = (Cut::default(), OffsetsByTopic::new());
        if let Some(groups) = groups.filter(|_| !topics.is_empty()) {
            (offsets, cut.denied_groups) =
                read_offsets(admin, groups).await.map_err(BackupError::of_part(Part::Offsets))?;
        }
        topics.retain(|topic| starts.get(&topic.id).is_some_and(Result::is_ok));
        let mut early = log_offsets::list(admin, &topics, OffsetSpec::Latest, Isolation::ReadUncommitted).await?;
        // Each step lists the topics again, because a topic or partition may have been created for what came before.
        for of_schemas in [false, true] {
            let mut topics = admin.list_topics().await?;
            cut.schema_topic = topics.iter().any(|topic| topic.name == schema_topic).then(|| schema_topic.clone());
            topics.retain(|topic| is_wanted(topic) && (topic.name == schema_topic) == of_schemas);
            cut.add_topics(admin, topics, &mut starts, &mut offsets).await?;
        }
        for of in &mut cut.topics {
            of.early_marks = early.remove(&of.topic.id).and_then(Result::ok).unwrap_or_default();
        }
        cut.topics.sort_unstable_by(|a, b| a.topic.name.cmp(&b.topic.name));
        Ok(cut)
    }

    /// Reads the high watermarks of `topics`, and adds them with their entries in `starts` and `offsets`.
    async fn add_topics(
        &mut self,
        admin: &Admin,
        mut topics: Vec<Topic>,
        starts: &mut LogOffsets,
        offsets: &mut OffsetsByTopic,
    ) -> Result<(), RequestError> {
        let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
        self.unfinished.extend(admin.list_unfinished_restores(&names).await?);
        topics.retain(|topic| !self.unfinished.contains(&topic.name));
        // A topic without a leader has cost a whole request timeout already.
        let readable = topics.iter().filter(|topic| starts.get(&topic.id).is_none_or(Result::is_ok));
        let readable: Vec<Topic> = readable.cloned().collect();
        let mut marks = log_offsets::list(admin, &readable, OffsetSpec::Latest, Isolation::ReadUncommitted).await?;
        for topic in topics {
            let take = |all: &mut LogOffsets| all.remove(&topic.id).unwrap_or(Ok(Vec::new()));
            match (take(starts), take(&mut marks)) {
                (Ok(mut starts), Ok(high_watermarks)) => {
                    starts.resize(high_watermarks.len(), Offset(0));
                    let mut offsets = offsets.remove(&topic.name).unwrap_or(Ok(Vec::new()));
                    let unstarted = fill_starts(offsets.as_deref_mut().unwrap_or_default(), &starts, &high_watermarks);
                    self.topics.push(TopicCut {
                        topic,
                        starts,
                        offsets,
                        unstarted,
                        early_marks: Vec::new(),
                        high_watermarks,
                    });
                }
                (Err(refusal), _) | (_, Err(refusal)) => self.failures.push((topic.name, refusal)),
            }
        }
        Ok(())
    }
}

/// Waits up to `time_limit` until no transaction is open below the high watermarks of `topics`. Returns for each topic
/// the offsets up to which its records are stable, at most the high watermarks.
pub async fn stable_ends(
    admin: &Admin,
    topics: &[&TopicCut],
    time_limit: Duration,
) -> Result<LogOffsets, RequestError> {
    let marks: HashMap<TopicId, &[Offset]> = topics.iter().map(|of| (of.topic.id, &of.high_watermarks[..])).collect();
    let mut open: Vec<Topic> = topics.iter().map(|of| of.topic.clone()).collect();
    let (deadline, mut ends) = (Instant::now() + time_limit, LogOffsets::new());
    loop {
        for (id, stable) in log_offsets::list(admin, &open, OffsetSpec::Latest, Isolation::ReadCommitted).await? {
            // A later record may have a schema that was registered after the cut.
            let cap = |stable: Vec<Offset>| stable.iter().zip(marks[&id]).map(|(end, mark)| *end.min(mark)).collect();
            ends.insert(id, stable.map(cap));
        }
        open.retain(|topic| ends[&topic.id].as_ref().is_ok_and(|ends| !has_reached(ends, marks[&topic.id])));
        if open.is_empty() || Instant::now() >= deadline {
            return Ok(ends);
        }
        sleep(STABLE_POLL).await;
    }
}

pub(crate) async fn schema_topic_name(admin: &Admin) -> Result<String, RequestError> {
    let mut configs = Vec::new();
    for broker in admin.describe_cluster().await?.brokers {
        match timeout(CONFIGS_WITHIN, admin.describe_configs(&ConfigResource::Broker(broker.id))).await {
            Ok(Ok(described)) => configs = described,
            // A backup of topics alone needs no permission on the cluster.
            Ok(Err(RequestError::Refused(_))) => {}
            _ => continue,
        }
        break;
    }
    let configured = configs.into_iter().find(|config| config.key == SCHEMA_TOPIC_KEY).and_then(|config| config.value);
    Ok(configured.unwrap_or_else(|| SCHEMA_TOPIC.to_owned()))
}
