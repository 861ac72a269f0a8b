//! [`Selection`]: the topics and groups that a link copies.

use std::sync::Arc;

use client::Topic;
use client::links::DIVERGED_SUFFIX;
use config::Config;
use regex::{Regex, RegexSet};
use replica_runtime::internal_topics::is_internal;
use wire::messages::commit_link::{LinkSettings, TopicNote};

use crate::error::LinkError;

/// The largest size of all patterns of one kind in bytes. Each change of the link stores them again.
const PATTERN_BYTES_MAX: usize = 64 << 10;
/// The topic in which Kafka's brokers list their tiered segments (KIP-405). They don't mark it as internal.
const REMOTE_LOG_METADATA: &str = "__remote_log_metadata";

/// The compiled patterns of a link.
pub struct Selection {
    topics: RegexSet,
    /// The patterns that name the topics which a resync has kept.
    kept_topics: RegexSet,
    excluded: RegexSet,
    groups: RegexSet,
    /// The name of the schema registry's topic.
    pub schema_topic: String,
    copies_schemas: bool,
    audit_topic: Option<String>,
}

impl Selection {
    /// Compiles the patterns in `settings`.
    pub fn new(settings: &LinkSettings, config: &Config) -> Result<Selection, LinkError> {
        Ok(Selection {
            topics: compile(&settings.topics, |_| true)?,
            kept_topics: compile(&settings.topics, |pattern| pattern.contains(DIVERGED_SUFFIX))?,
            excluded: compile(&settings.excluded_topics, |_| true)?,
            groups: compile(&settings.groups, |_| true)?,
            schema_topic: config.registry.topic.clone(),
            copies_schemas: settings.copies_schemas,
            audit_topic: config.audit.topic.clone(),
        })
    }

    /// Returns whether `topic` should get a mirror.
    pub fn has_topic(&self, topic: &Topic) -> bool {
        !topic.is_internal && !topic.partitions.is_empty() && self.has_topic_name(&topic.name)
    }

    /// Returns whether a topic of applications with this name should get a mirror.
    pub fn has_topic_name(&self, name: &str) -> bool {
        let is_chosen = name == self.schema_topic || self.topics.is_match(name);
        is_chosen && self.exception(name, false).is_none() && !self.excluded.is_match(name)
    }

    /// Returns the topics among `listed` that the patterns choose and that get no mirror, each with its kind.
    pub fn left_out<'t>(&self, listed: impl Iterator<Item = &'t Topic>) -> Vec<TopicNote> {
        let matching = listed.filter(|topic| self.topics.is_match(&topic.name) && !self.excluded.is_match(&topic.name));
        let note = |topic: &Topic| {
            Some(TopicNote {
                text: self.exception(&topic.name, topic.is_internal)?.into(),
                topic: topic.name.as_str().into(),
            })
        };
        matching.filter_map(note).collect()
    }

    /// Returns the kind of the topic `name` if it is not copied even when a pattern matches it.
    fn exception(&self, name: &str, is_marked_internal: bool) -> Option<&'static str> {
        let is_kept = name.trim_end_matches(|last: char| last.is_ascii_digit()).ends_with(DIVERGED_SUFFIX);
        if is_marked_internal || is_internal(name) || name == REMOTE_LOG_METADATA {
            Some("the brokers' internal topics")
        } else if self.audit_topic.as_deref() == Some(name) {
            // The brokers could not write to a mirror.
            Some("the topic of this cluster's audit log")
        } else if name == self.schema_topic {
            (!self.copies_schemas).then_some("the registry's topic, which needs `--schemas`")
        } else {
            let kind = "topics that a resync has kept, which need a pattern with `.diverged`";
            (is_kept && !self.kept_topics.is_match(name)).then_some(kind)
        }
    }

    /// Returns whether the offsets of `group` are copied.
    pub fn has_group(&self, group: &str) -> bool {
        self.groups.is_match(group)
    }
}

fn compile(patterns: &[Arc<str>], is_wanted: fn(&str) -> bool) -> Result<RegexSet, LinkError> {
    if patterns.iter().map(|pattern| pattern.len() + 1).sum::<usize>() > PATTERN_BYTES_MAX {
        return Err(LinkError::new(format!("the patterns have more than {PATTERN_BYTES_MAX} bytes")));
    }
    let mut whole = Vec::new();
    for pattern in patterns.iter().filter(|pattern| is_wanted(pattern)) {
        // Alone first: `a)(b` would be valid within the brackets.
        if let Err(error) = Regex::new(pattern) {
            let error = error.to_string();
            let reason = error.lines().last().unwrap_or_default().trim_start_matches("error: ");
            return Err(LinkError::new(format!("`{pattern}` is no regular expression: {reason}; `.*` matches all")));
        }
        whole.push(format!("^(?s:{pattern})$"));
    }
    RegexSet::new(whole).map_err(LinkError::new)
}
