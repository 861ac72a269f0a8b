//! [`Results`]: what an action or a check has done with each thing that it was asked for.
//!
//! Exit codes, receipts, JSON and pages follow from this one value. So none of them can report a success for a thing
//! that was missing, hidden or left as it was.

use std::fmt::{self, Display};

use client::{ErrorCode, Refusal};
use schemars::JsonSchema;
use serde::Serialize;

/// The result for each thing that was asked for, in the order in which they were added.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(transparent)]
pub struct Results(Vec<ItemResult>);

/// The result for one thing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ItemResult {
    /// The kind of the thing, such as `topic`, `group` or `key`.
    pub kind: &'static str,
    /// The name of the thing.
    pub name: String,
    /// The thing's state after the action.
    pub status: ItemStatus,
    /// The reason why the thing was not done, as a sentence that names it; null if it was done.
    pub reason: Option<String>,
    /// True if the action fails because of this thing.
    pub is_failure: bool,
}

/// The state of one thing after an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ItemStatus {
    /// The action has done all that was asked.
    Done,
    /// The thing doesn't exist.
    NotFound,
    /// ACLs keep the thing from the user.
    Hidden,
    /// The thing exists, and the action has not done all that was asked.
    Left,
}

impl ItemResult {
    /// Returns the result for a thing that was done.
    pub fn done(kind: &'static str, name: impl Display) -> ItemResult {
        ItemResult { kind, name: name.to_string(), status: ItemStatus::Done, reason: None, is_failure: false }
    }

    /// Returns the failure for a thing that doesn't exist.
    pub fn not_found(kind: &'static str, name: impl Display, reason: impl Display) -> ItemResult {
        ItemResult::failure(kind, name, ItemStatus::NotFound, reason)
    }

    /// Returns the failure for a thing that ACLs keep from the user.
    pub fn hidden(kind: &'static str, name: impl Display, reason: impl Display) -> ItemResult {
        ItemResult::failure(kind, name, ItemStatus::Hidden, reason)
    }

    /// Returns the failure for a thing that stays as it was, or was done only in part.
    pub fn left(kind: &'static str, name: impl Display, reason: impl Display) -> ItemResult {
        ItemResult::failure(kind, name, ItemStatus::Left, reason)
    }

    /// Returns the failure for a thing that a broker has refused.
    pub fn refused(kind: &'static str, name: impl Display, refusal: &Refusal) -> ItemResult {
        let status = match refusal.code {
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
            | ErrorCode::UNKNOWN_TOPIC_ID
            | ErrorCode::GROUP_ID_NOT_FOUND
            | ErrorCode::RESOURCE_NOT_FOUND => ItemStatus::NotFound,
            ErrorCode::TOPIC_AUTHORIZATION_FAILED | ErrorCode::GROUP_AUTHORIZATION_FAILED => ItemStatus::Hidden,
            _ => ItemStatus::Left,
        };
        ItemResult::failure(kind, name, status, refusal)
    }

    /// Keeps the status, but lets the action succeed all the same, as `--if-exists` does for a missing thing.
    #[must_use]
    pub fn tolerated(self) -> ItemResult {
        ItemResult { is_failure: false, ..self }
    }

    fn failure(kind: &'static str, name: impl Display, status: ItemStatus, reason: impl Display) -> ItemResult {
        ItemResult { kind, name: name.to_string(), status, reason: Some(reason.to_string()), is_failure: true }
    }
}

impl Display for ItemResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.reason {
            Some(reason) => f.write_str(reason),
            None => write!(f, "{} `{}` is done", self.kind, self.name),
        }
    }
}

impl Results {
    /// Adds the result for one thing.
    pub fn push(&mut self, item: ItemResult) {
        self.0.push(item);
    }

    /// Returns the results for all things.
    pub fn items(&self) -> &[ItemResult] {
        &self.0
    }

    /// Returns the result for the thing with this kind and name.
    pub fn find(&self, kind: &str, name: &str) -> Option<&ItemResult> {
        self.0.iter().find(|item| item.kind == kind && item.name == name)
    }

    /// Returns the things because of which the action fails.
    pub fn failures(&self) -> impl Iterator<Item = &ItemResult> {
        self.0.iter().filter(|item| item.is_failure)
    }

    /// Returns the things that were not done, and don't fail the action.
    pub fn warnings(&self) -> impl Iterator<Item = &ItemResult> {
        self.0.iter().filter(|item| item.status != ItemStatus::Done && !item.is_failure)
    }

    /// Returns the status that stands for all failures; `None` if the action has succeeded. A thing that exists and was
    /// left weighs most, and a missing one least.
    pub fn failure(&self) -> Option<ItemStatus> {
        [ItemStatus::Left, ItemStatus::Hidden, ItemStatus::NotFound]
            .into_iter()
            .find(|status| self.failures().any(|item| item.status == *status))
    }
}

impl FromIterator<ItemResult> for Results {
    fn from_iter<I: IntoIterator<Item = ItemResult>>(items: I) -> Results {
        Results(items.into_iter().collect())
    }
}

impl Extend<ItemResult> for Results {
    fn extend<I: IntoIterator<Item = ItemResult>>(&mut self, items: I) {
        self.0.extend(items);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_weightiest_failure_stands_for_all_and_a_tolerated_one_only_warns() {
        let mut results = Results::from_iter([ItemResult::done("topic", "a")]);
        results.push(ItemResult::left("topic", "b", "it stays").tolerated());
        assert_eq!((results.failure(), results.warnings().count()), (None, 1));

        results.push(ItemResult::not_found("topic", "c", "it is missing"));
        assert_eq!(results.failure(), Some(ItemStatus::NotFound));
        results.push(ItemResult::left("topic", "d", "it stays"));
        assert_eq!(results.failure(), Some(ItemStatus::Left));
    }
}
