//! An event, and its sentence.

use std::collections::BTreeMap;
use std::fmt;

use record::TopicId;

/// The largest number of topics, partitions or users that the sentence of an event names.
pub(super) const NAMES_MAX: usize = 5;

/// The kinds of events. Programs rely on these names.
pub mod kind {
    /// A topic was created or deleted, or got partitions.
    pub const TOPIC: &str = "topic";
    /// A rule has refused the automatic creation of a topic.
    pub const RULE: &str = "rule";
    /// Partitions got another leader, or have none.
    pub const LEADER: &str = "leader";
    /// A replica has left or joined the in-sync replicas.
    pub const IN_SYNC: &str = "in-sync";
    /// A node has got replicas, or has given them up.
    pub const REPLICAS: &str = "replicas";
    /// Configs, quotas or features have changed.
    pub const CONFIG: &str = "config";
    /// ACLs or users have changed.
    pub const ACCESS: &str = "access";
    /// A client has deleted records.
    pub const RECORDS: &str = "records";
    /// A client has begun to erase keys from a topic.
    pub const ERASURE: &str = "erasure";
    /// A node has started, stopped, failed or lost its contact with others.
    pub const NODE: &str = "node";
    /// Another controller is the active one.
    pub const CONTROLLER: &str = "controller";
    /// A disk is slow, full or failed, or works again.
    pub const DISK: &str = "disk";
    /// A link to another cluster or one of its mirrors has changed.
    pub const LINK: &str = "link";
}

/// Something that has happened in a cluster. It displays as a sentence without the cause.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Event {
    /// One of the names in [`kind`].
    pub kind: String,
    /// The beginning of the sentence, which the names of the topics complete.
    pub text: String,
    /// The partitions that the event concerns, by topic. A topic without any is concerned as a whole.
    pub topics: BTreeMap<String, Vec<i32>>,
    /// The ids of the topics that were created or deleted, by name.
    pub topic_ids: BTreeMap<String, TopicId>,
    /// The group that the event concerns.
    pub group: Option<String>,
    /// The cause in words.
    pub cause: String,
    /// The principal whose request has caused the event.
    pub user: Option<String>,
}

impl Event {
    /// Creates an event that concerns no topic or group, and that no user has caused.
    pub fn new(kind: &str, text: impl Into<String>, cause: impl Into<String>) -> Event {
        Event { kind: kind.to_owned(), text: text.into(), cause: cause.into(), ..Event::default() }
    }

    /// Adds a topic that was created or deleted.
    pub fn add_with_id(&mut self, topic: &str, id: TopicId) {
        self.add(topic, None);
        self.topic_ids.insert(topic.to_owned(), id);
    }

    /// Adds a topic that the event concerns, or one of its partitions.
    pub fn add(&mut self, topic: &str, partition: Option<i32>) {
        match self.topics.get_mut(topic) {
            Some(partitions) => partitions.extend(partition),
            None => _ = self.topics.insert(topic.to_owned(), Vec::from_iter(partition)),
        }
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)?;
        let names = users_first(&self.topics).flat_map(|(topic, partitions)| {
            let whole = partitions.is_empty().then(|| topic.clone());
            whole.into_iter().chain(partitions.iter().map(move |index| format!("{topic}-{index}")))
        });
        for (place, name) in names.take(NAMES_MAX).enumerate() {
            write!(f, "{}{name}", if place == 0 { ": " } else { ", " })?;
        }
        let count: usize = self.topics.values().map(|partitions| partitions.len().max(1)).sum();
        if count > NAMES_MAX { write!(f, " and {} more", count - NAMES_MAX) } else { Ok(()) }
    }
}

/// Returns `topics` in the order in which a sentence names them. It has room for few, and the 50 partitions of an
/// internal topic would push out those of the users.
pub fn users_first<T>(topics: &BTreeMap<String, T>) -> impl Iterator<Item = (&String, &T)> {
    let of_kind = move |is_internal| topics.iter().filter(move |(name, _)| name.starts_with('_') == is_internal);
    of_kind(false).chain(of_kind(true))
}
