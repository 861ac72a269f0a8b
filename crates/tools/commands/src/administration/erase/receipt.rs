//! The receipt of `ottla erase`, for people and as JSON. It claims only what was checked.

use std::io;

use admin::formatting::{plural, time};
use admin::records::erasure::{Obstacle, Place, Remedy, ReplicaErasure, TOPIC, TopicSearch};
use admin::records::hex;
use admin::records::key_deletion::{StoredKey, WantedKey};
use admin::results::{ItemResult, ItemStatus, Results};
use client::Timestamp;
use serde_json::{Value, json};

use crate::output::OutputFormat;

/// The things that no receipt covers.
const LIMITS: &str = "Not checked: other keys and values that name the same person, JSON in an unusual layout in \
                      records that no consumer gets, topics that the user may not describe, standbys whose links are \
                      not connected, copies that consumers or other programs have made, \
                      and disk blocks that the filesystem has freed.";

/// All that the command has found and done.
pub struct Receipt<'a> {
    pub keys: &'a [WantedKey],
    pub searched: &'a [TopicSearch],
    pub erased: &'a [ReplicaErasure],
    /// The result for each topic and key; without an execution, only for the topics that could not be searched.
    pub results: &'a Results,
    /// The places that may still have the keys.
    pub places: Vec<Place>,
    /// `false` if the command has only searched.
    pub is_executed: bool,
    pub now: Timestamp,
}

impl Receipt<'_> {
    /// Prints the receipt: lines for people, or one object.
    pub fn print(&self, output: OutputFormat) -> io::Result<()> {
        if output.json {
            return output.line("", &self.json());
        }
        self.lines().iter().try_for_each(|line| output.line(line, &Value::Null))
    }

    fn erasure_of(&self, search: &TopicSearch) -> Option<&ReplicaErasure> {
        self.erased.iter().find(|erasure| erasure.topic.name == search.topic.name)
    }

    fn lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for search in self.searched {
            lines.push(format!("topic `{}`: {}", search.topic.name, self.verdict(search)));
            for stored in &search.found {
                let StoredKey { partition, offset, .. } = stored;
                let key = &self.keys[stored.matches[0]];
                let form = stored.other_form(self.keys).map(|form| format!(" ({form})")).unwrap_or_default();
                let last = if stored.is_deleted { "tombstone" } else { "record" };
                lines.push(format!(
                    "  key `{key}`{form} was found in partition {partition}, its last {last} at offset {offset}"
                ));
            }
            for Obstacle { node, partition, reason } in self.erasure_of(search).iter().flat_map(|one| one.obstacles()) {
                lines.push(format!("  partition {partition} on node {node}: {reason}"));
            }
        }
        for item in self.results.items().iter().filter(|item| !self.has_own_line(item)) {
            lines.push(item.to_string());
        }

        if !self.is_executed {
            return [lines, vec!["nothing was changed; --execute erases".to_owned()]].concat();
        }
        lines.push(format!("As of {}, these places may still have the key:", time(self.now)));
        for Place { name, ends, remedy, .. } in &self.places {
            let ends = ends.map(|ends| format!("retention ends it by {}, or: ", time(ends)));
            lines.push(format!("  {name}: {}{remedy}", ends.unwrap_or_default()));
        }
        lines.push(LIMITS.to_owned());
        lines
    }

    /// Returns whether the lines of the searched topics show `item`.
    fn has_own_line(&self, item: &ItemResult) -> bool {
        match item.kind {
            TOPIC => self.searched.iter().any(|search| search.topic.name == item.name),
            _ => item.status != ItemStatus::NotFound,
        }
    }

    fn result_of(&self, search: &TopicSearch) -> Option<&ItemResult> {
        self.results.find(TOPIC, &search.topic.name)
    }

    fn verdict(&self, search: &TopicSearch) -> String {
        let result = self.result_of(search);
        let Some(erasure) = self.erasure_of(search) else {
            return match (&search.remedy, result) {
                (Remedy::Delete(_) | Remedy::Compact, Some(failure)) => format!("NOT erased; {failure}"),
                _ if search.found.is_empty() => "no record that consumers can read has the key".to_owned(),
                (Remedy::None, _) => "the records stay, because the topic is not compacted, or is a mirror".to_owned(),
                _ => "can be erased".to_owned(),
            };
        };

        let (written, left) = (plural(erasure.tombstones as u64, "tombstone"), erasure.obstacles().len() as u64);
        let all = plural(erasure.topic.partitions.iter().map(|of| of.replicas.len() as u64).sum(), "replica");
        match (result.map(|result| result.status), &erasure.refusal) {
            (Some(ItemStatus::Done), _) => {
                format!("erased; wrote {written}, and no file of its {all} has a value of the key")
            }
            (Some(ItemStatus::NotFound), _) => format!("the key was not found in the logs of its {all}"),
            (_, Some(refusal)) => format!("NOT erased; wrote {written}, but another one was refused: {refusal}"),
            (_, None) => format!("NOT erased; wrote {written}, but {left} of its {all} may still have a value"),
        }
    }

    fn json(&self) -> Value {
        let place = |one: &Place| json!({"kind": one.kind, "place": one.name, "ends": one.ends.map(time), "remedy": one.remedy});
        json!({
            "time": time(self.now),
            "keys": Vec::from_iter(self.keys.iter().map(WantedKey::to_string)),
            "executed": self.is_executed,
            "results": self.results,
            "topics": Vec::from_iter(self.searched.iter().map(|search| self.topic_json(search))),
            "may_remain": self.is_executed.then(|| Vec::from_iter(self.places.iter().map(place))),
            "limits": LIMITS,
        })
    }

    fn topic_json(&self, search: &TopicSearch) -> Value {
        let found = search.found.iter().map(|stored| {
            let (partition, offset) = (stored.partition.0, stored.offset.0);
            let key_hex = hex::literal(&stored.bytes);
            json!({"partition": partition, "last_offset": offset, "is_tombstone": stored.is_deleted, "key_hex": key_hex})
        });
        let (erasure, obstacles) = (self.erasure_of(search), self.erasure_of(search).map(ReplicaErasure::obstacles));
        let checked = erasure.iter().flat_map(|one| &one.erased);
        let checked = checked.map(|(node, partition)| json!({"node": node.0, "partition": partition.0}));
        let obstacle = |one: &Obstacle| json!({"node": one.node.0, "partition": one.partition.0, "reason": one.reason});
        json!({
            "topic": search.topic.name,
            "found": Vec::from_iter(found),
            "erasable": !matches!(search.remedy, Remedy::None),
            "erased": self.result_of(search).is_some_and(|result| result.status == ItemStatus::Done),
            "tombstones_written": erasure.map_or(0, |one| one.tombstones),
            "checked_keys_hex": Vec::from_iter(erasure.iter().flat_map(|one| &one.forms).map(|form| hex::literal(&form.bytes))),
            "checked_replicas": Vec::from_iter(checked),
            "obstacles": Vec::from_iter(obstacles.iter().flatten().map(obstacle)),
        })
    }
}
