//! [`Selection`]: the topics and groups that a link copies.

use std::sync::Arc;

use client::Topic;
use client::links::DIVERGED_SUFFIX;
use regex::{Regex, RegexSet};
use wire::messages::commit_link::LinkSettings;

use crate::error::LinkError;

/// The largest size of all patterns of one kind in bytes. Each change of the link stores them again.
const PATTERN_BYTES_MAX: usize = 64 << 10;

/// The compiled patterns of a link.
pub struct Selection {
    topics: RegexSet,
    /// The patterns that begin with `_`. Topics with such names belong to the source's own services.
    service_topics: RegexSet,
    /// The patterns that name the topics which a resync has kept.
    kept_topics: RegexSet,
    excluded: RegexSet,
    groups: RegexSet,
    /// The name of the schema registry's topic.
    pub schema_topic: String,
    copies_schemas: bool,
}

impl Selection {
    /// Compiles the patterns in `settings`.
    pub fn new(settings: &LinkSettings, schema_topic: &str) -> Result<Selection, LinkError> {
        Ok(Selection {
            topics: compile(&settings.topics, |_| true)?,
            service_topics: compile(&settings.topics, |pattern| pattern.starts_with('_'))?,
            kept_topics: compile(&settings.topics, |pattern| pattern.contains(DIVERGED_SUFFIX))?,
            excluded: compile(&settings.excluded_topics, |_| true)?,
            groups: compile(&settings.groups, |_| true)?,
            schema_topic: schema_topic.to_owned(),
            copies_schemas: settings.copies_schemas,
        })
    }

    /// Returns whether `topic` should get a mirror.
    pub fn has_topic(&self, topic: &Topic) -> bool {
        let name = topic.name.as_str();
        let is_kept = name.trim_end_matches(|last: char| last.is_ascii_digit()).ends_with(DIVERGED_SUFFIX);
        let is_chosen = match name {
            _ if name == self.schema_topic => self.copies_schemas,
            _ if is_kept => self.kept_topics.is_match(name),
            _ if name.starts_with('_') => self.service_topics.is_match(name),
            _ => self.topics.is_match(name),
        };
        let is_internal = topic.is_internal || replica_runtime::internal_topics::is_internal(name);
        is_chosen && !is_internal && !topic.partitions.is_empty() && !self.excluded.is_match(name)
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
