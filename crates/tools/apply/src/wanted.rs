//! The state that the files demand of a cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use admin::access::names::{self, NameKind, Reach};
use admin::access::{acls, quotas, users};
use admin::invalid_input::InvalidInput;
use client::{Acl, QuotaOwner};

pub use crate::location::{FileError, Location};
use crate::ownership::Ownership;

/// The entries of all files, each with its location. A value of `None` or `false` demands a deletion.
#[derive(Clone, Debug, Default)]
pub struct Wanted {
    pub(crate) owns: Ownership,
    /// The configs of all brokers that hold each rule for topics, by the rule's name.
    pub(crate) topic_rules: BTreeMap<String, (Location, Settings<String>)>,
    pub(crate) topics: BTreeMap<String, (Location, Option<WantedTopic>)>,
    pub(crate) users: BTreeMap<String, (Location, Option<WantedUser>)>,
    pub(crate) acls: BTreeMap<Acl, (Location, bool)>,
    pub(crate) quotas: BTreeMap<QuotaOwner, (Location, Settings<f64>)>,
    pub(crate) groups: BTreeMap<String, (Location, Settings<String>)>,
    /// The rules of the entries with `verbatim: true`.
    pub(crate) verbatim: BTreeSet<Rule>,
}

/// The part of an entry with the names that a person can mistype.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rule {
    User(String),
    Acl(Acl),
    Quota(QuotaOwner),
    Group(String),
}

impl Wanted {
    /// Returns whether the files name any ACL.
    pub fn has_acls(&self) -> bool {
        !self.acls.is_empty()
    }

    /// Lowers the replication factor of each topic, and its `min.insync.replicas`, to at most `most`.
    pub fn limit_replicas(&mut self, most: i16) {
        for topic in self.topics.values_mut().filter_map(|(_, topic)| topic.as_mut()) {
            topic.replication_factor = topic.replication_factor.map(|factor| factor.min(most));
            let in_sync = topic.configs.get_mut("min.insync.replicas").and_then(Option::as_mut);
            if let Some(count) = in_sync.filter(|count| count.trim().parse().is_ok_and(|count: i16| count > most)) {
                *count = most.to_string();
            }
        }
    }

    /// Checks the names of a rule that the cluster doesn't have yet, unless its entry insists on them.
    pub(crate) fn check_new(&self, rule: &Rule) -> Result<(), InvalidInput> {
        if self.verbatim.contains(rule) { Ok(()) } else { rule.check() }
    }
}

impl Rule {
    pub fn check(&self) -> Result<(), InvalidInput> {
        match self {
            Rule::User(name) => users::check_new(name),
            Rule::Acl(acl) => acls::check_new(acl),
            Rule::Quota(owner) => quotas::check_new(owner),
            Rule::Group(name) => names::check(NameKind::Group, name, Reach::One),
        }
    }
}

/// Configs or limits by their keys. `None` unsets a key.
pub(crate) type Settings<T> = BTreeMap<String, Option<T>>;

#[derive(Clone, Debug)]
pub(crate) struct WantedTopic {
    pub partitions: Option<i32>,
    pub replication_factor: Option<i16>,
    pub configs: Settings<String>,
}

#[derive(Clone, Debug)]
pub(crate) struct WantedUser {
    pub password: Option<PasswordSource>,
}

/// The place from which a password is read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PasswordSource {
    File(PathBuf),
    Variable(String),
}
