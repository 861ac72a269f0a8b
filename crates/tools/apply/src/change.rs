//! One change of a cluster, and its descriptions for people and scripts.

use std::collections::BTreeSet;

use admin::access::quotas;
use admin::escape::on_one_line;
use admin::topics::configs::in_units;
use client::{Acl, NewTopic, QuotaOwner, TopicId};
use serde_json::{Value, json};

use crate::risk::Risk;
use crate::wanted::{Location, PasswordSource};

/// A change that a cluster makes or refuses as a whole.
#[derive(Debug, PartialEq)]
pub struct Change {
    /// The entry that demands the change.
    pub location: Location,
    pub action: Action,
    /// The values that change, for the descriptions.
    pub differences: Vec<Difference>,
    /// `true` if the change removes something only because the files own it and don't list it.
    pub is_pruning: bool,
}

/// The request for a change. A config or a limit of `None` is unset.
#[derive(Debug, PartialEq)]
pub enum Action {
    DeleteTopic(String, TopicId),
    CreateTopic(NewTopic),
    AlterTopic(String, Vec<(String, Option<String>)>),
    AddPartitions(String, i32),
    AlterGroup(String, Vec<(String, Option<String>)>),
    AlterRule(String, Vec<(String, Option<String>)>),
    CreateAcl(Acl),
    DeleteAcl(Acl),
    CreateUser(String, PasswordSource),
    SetPassword(String, PasswordSource),
    DeleteUser(String),
    AlterQuota(QuotaOwner, Vec<(String, Option<f64>)>),
}

/// The change of one effective value. A value of `None` is missing or unknown.
#[derive(Debug, Default, PartialEq)]
pub struct Difference {
    pub(crate) key: String,
    pub(crate) before: Option<String>,
    pub(crate) after: Option<String>,
    pub(crate) was_default: bool,
    pub(crate) is_unset: bool,
    pub(crate) risk: Option<Risk>,
}

impl Change {
    pub fn risks(&self) -> BTreeSet<Risk> {
        self.differences.iter().filter_map(|difference| difference.risk).chain(self.risk_of_removal()).collect()
    }

    fn risk_of_removal(&self) -> Option<Risk> {
        if self.is_pruning { Some(Risk::Prune) } else { self.action.is_deletion().then_some(Risk::Deletion) }
    }

    /// Returns the change in a few words, such as "create topic `orders`".
    pub fn title(&self) -> String {
        let (verb, kind, name) = self.action.words();
        let verb = match self.action {
            Action::AddPartitions(..) => "add partitions to",
            Action::SetPassword(..) => "set the password of",
            _ => verb,
        };
        let title = match self.action {
            Action::CreateAcl(_) | Action::DeleteAcl(_) => format!("{verb} ACL: {name}"),
            Action::AlterQuota(..) => format!("{verb} the quotas of {name}"),
            _ => format!("{verb} {kind} `{name}`"),
        };
        on_one_line(&title).into_owned()
    }

    /// Returns the title, and a line for each value that changes.
    pub fn text(&self) -> String {
        let title = self.title() + &risk_label(self.risk_of_removal());
        self.differences.iter().fold(title, |text, difference| text + "\n    " + &on_one_line(&difference.text()))
    }

    pub fn json(&self) -> Value {
        let (action, kind, name) = self.action.words();
        let value =
            |one: &Difference| json!({"key": one.key, "before": one.before, "after": one.after, "unset": one.is_unset});
        json!({
            "action": action,
            "kind": kind,
            "name": name,
            "location": self.location.to_string(),
            "values": self.differences.iter().map(value).collect::<Vec<_>>(),
            "needs": self.risks().into_iter().map(Risk::name).collect::<Vec<_>>(),
        })
    }
}

impl Action {
    /// Returns the name of the topic, group or user, or a phrase for an ACL or for the clients of a quota.
    pub fn name(&self) -> String {
        self.words().2
    }

    fn is_deletion(&self) -> bool {
        matches!(self, Action::DeleteTopic(..) | Action::DeleteAcl(_) | Action::DeleteUser(_))
    }

    /// Returns the verb, the kind of its object, and the object's name.
    fn words(&self) -> (&'static str, &'static str, String) {
        match self {
            Action::DeleteTopic(name, _) => ("delete", "topic", name.clone()),
            Action::CreateTopic(topic) => ("create", "topic", topic.name.clone()),
            Action::AlterTopic(name, _) => ("alter", "topic", name.clone()),
            Action::AddPartitions(name, _) => ("add-partitions", "topic", name.clone()),
            Action::AlterGroup(name, _) => ("alter", "group", name.clone()),
            Action::AlterRule(name, _) => ("alter", "rule", name.clone()),
            Action::CreateAcl(acl) => ("create", "acl", acl.to_string()),
            Action::DeleteAcl(acl) => ("delete", "acl", acl.to_string()),
            Action::CreateUser(name, _) => ("create", "user", name.clone()),
            Action::SetPassword(name, _) => ("set-password", "user", name.clone()),
            Action::DeleteUser(name) => ("delete", "user", name.clone()),
            Action::AlterQuota(owner, _) => ("alter", "quota", quotas::describe(owner)),
        }
    }
}

impl Difference {
    pub(crate) fn new<T: ToString>(key: &str, before: Option<T>, after: Option<T>) -> Difference {
        let [before, after] = [before, after].map(|value| value.map(|value| value.to_string()));
        Difference { key: key.to_owned(), before, is_unset: after.is_none(), after, ..Difference::default() }
    }

    fn text(&self) -> String {
        let shown = |value: &str, is_default: bool| {
            let notes = in_units(&self.key, value).into_iter().chain(is_default.then(|| "default".to_owned()));
            let (value, notes) = (if value.is_empty() { "\"\"" } else { value }, Vec::from_iter(notes).join(", "));
            if notes.is_empty() { value.to_owned() } else { format!("{value} ({notes})") }
        };
        let before = self.before.as_ref().map(|value| shown(value, self.was_default) + " -> ").unwrap_or_default();
        let after = self.after.as_ref().map_or("unset".to_owned(), |value| shown(value, self.is_unset));
        format!("{}: {before}{after}{}", self.key, risk_label(self.risk))
    }
}

fn risk_label(risk: Option<Risk>) -> String {
    risk.map(|risk| format!("  [{}]", risk.name())).unwrap_or_default()
}
