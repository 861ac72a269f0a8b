//! Lets the brokers validate the changes of a plan, and makes them.
//!
//! Kafka has no transaction over several changes. The execution ends with the first request that has a failure, and
//! undoes nothing: another run plans the rest. The exception is a rule for topics that refuses a change of the plan.
//! Only the new rule can validate that change, so the rule changes first, and returns if the validation then fails.

mod batch;

use std::cell::Cell;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::time::Duration;

use admin::access::users;
use admin::topics::rules;
use client::{Admin, ErrorCode, Operation, Password, Refusal, RequestError, ScramUser};
use tokio::time::{Instant, sleep};

use crate::change::{Action, Change};
use crate::plan::Phase;
use crate::wanted::Location;

/// The longest time for which `controller_mutation_rate` may prevent any progress.
const THROTTLED_MAX: Duration = Duration::from_secs(600);
/// The pause before a throttled change is sent again.
const THROTTLED_PAUSE: Duration = Duration::from_millis(250);

/// The outcome of a change so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// No request was sent, or the change waits for a quota.
    Planned,
    Done,
    Refused,
    /// The request was sent, and the change may have been made or may still be made.
    Unknown,
}

impl Status {
    pub fn name(self) -> &'static str {
        match self {
            Status::Planned => "planned",
            Status::Done => "done",
            Status::Refused => "refused",
            Status::Unknown => "unknown",
        }
    }

    fn after(error: &RequestError) -> Status {
        match error.code() {
            // A controller that times out or loses its leadership may have replicated the change.
            None | Some(ErrorCode::REQUEST_TIMED_OUT | ErrorCode::NOT_CONTROLLER | ErrorCode::UNKNOWN_SERVER_ERROR) => {
                Status::Unknown
            }
            Some(_) => Status::Refused,
        }
    }
}

/// The errors of changes, each with the entry that demands the change.
pub type Failures = Vec<(Location, RequestError)>;

/// The changes of a plan with all that their requests need.
pub struct Execution<'p> {
    admin: &'p Admin,
    changes: &'p [Change],
    /// The indexes of the changes in each request.
    batches: Vec<Vec<usize>>,
    /// The indexes of the changes of rules that go before all others.
    early_rules: BTreeSet<usize>,
    passwords: HashMap<String, Password>,
    /// The users with their credentials; empty unless one is to be deleted.
    users: HashMap<String, ScramUser>,
    is_stopped: Cell<bool>,
}

impl<'p> Execution<'p> {
    /// Prepares the requests. `passwords` must have each user who is created or gets a password.
    ///
    /// # Errors
    /// The client may not change users and ACLs, or the broker did not respond.
    pub async fn prepare(
        admin: &'p Admin,
        changes: &'p [Change],
        passwords: HashMap<String, Password>,
    ) -> Result<Execution<'p>, RequestError> {
        let actions = || changes.iter().map(|change| &change.action);
        let is_about_access = |action: &Action| {
            matches!(action, Action::CreateAcl(_) | Action::DeleteAcl(_)) || Phase::of(action) == Phase::Users
        };
        if actions().any(is_about_access) && admin.is_unauthorized_on_cluster(Operation::Alter).await? {
            let (subject, code) = ("users and ACLs".to_owned(), ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
            let message = Some("changing them needs the permission `alter` on the cluster".to_owned());
            return Err(Refusal { subject, code, message }.into());
        }
        let mut users = HashMap::new();
        if actions().any(|action| matches!(action, Action::DeleteUser(_))) {
            users.extend(admin.list_scram_users().await?.into_iter().map(|user| (user.name.clone(), user)));
        }
        // Only the attempt shows whether an ACL for the whole cluster allows a deletion that those of the topic don't.
        // Such topics go first, so that a denial costs no other topic.
        let (deleted, mut doubtful) = (deleted_topics(changes), HashSet::new());
        if !deleted.is_empty() {
            doubtful.extend(admin.unauthorized_topics(&deleted, Operation::Delete).await?);
        }
        let (first, rest): (Vec<usize>, _) = (0..changes.len()).partition(
            |index| matches!(&changes[*index].action, Action::DeleteTopic(name, _) if doubtful.contains(name)),
        );
        let batches = [batch::split(changes, first), batch::split(changes, rest)].concat();
        Ok(Execution {
            admin,
            changes,
            batches,
            early_rules: BTreeSet::new(),
            passwords,
            users,
            is_stopped: Cell::new(false),
        })
    }

    /// Returns all changes that the brokers would refuse, as far as they can tell. Changes nothing. A refusal by a rule
    /// that the plan changes doesn't count: that rule then changes first.
    ///
    /// # Errors
    /// The broker did not respond.
    pub async fn validate(&mut self) -> Result<Failures, RequestError> {
        let mut failures = Failures::new();
        for (location, error) in self.refusals().await? {
            let refusing: Vec<usize> =
                (0..self.changes.len()).filter(|index| self.has_refused(*index, &error)).collect();
            if refusing.is_empty() {
                failures.push((location, error));
            }
            self.early_rules.extend(refusing);
        }
        Ok(failures)
    }

    /// Returns whether some changes can be validated only after a rule has changed.
    pub fn changes_rules_first(&self) -> bool {
        !self.early_rules.is_empty()
    }

    /// Returns whether the change at `index` is that of a rule which `error` names.
    fn has_refused(&self, index: usize, error: &RequestError) -> bool {
        matches!(&self.changes[index].action, Action::AlterRule(name, _) if rules::is_refusal_by(error, name))
    }

    /// Changes the early rules, and validates the plan under them. If that fails, puts the old rules back.
    async fn change_early_rules(&self, statuses: &mut [Status]) -> Failures {
        let Some(&first) = self.early_rules.first() else { return Failures::new() };
        let location = &self.changes[first].location;
        let old_rules = match rules::configs(self.admin).await {
            Ok(old_rules) => old_rules,
            Err(error) => return vec![(location.clone(), error)],
        };

        let mut failures = Failures::new();
        for &index in &self.early_rules {
            failures.extend(self.attempt(&[index], statuses, false).await);
        }
        if failures.is_empty() {
            failures = self.refusals().await.unwrap_or_else(|error| vec![(location.clone(), error)]);
        }
        if failures.is_empty() {
            return failures;
        }

        for &index in &self.early_rules {
            let Change { action: Action::AlterRule(_, configs), location, .. } = &self.changes[index] else { continue };
            let old: Vec<_> = configs.iter().map(|(key, _)| (key.clone(), old_rules.get(key).cloned())).collect();
            match self.admin.alter_configs(&client::ConfigResource::AllBrokers, &old).await {
                Ok(()) if statuses[index] == Status::Done => statuses[index] = Status::Planned,
                Ok(()) => {}
                Err(error) => failures.push((location.clone(), error)),
            }
        }
        failures
    }

    async fn refusals(&self) -> Result<Failures, RequestError> {
        let new_topics = self.changes.iter().filter(|change| matches!(change.action, Action::CreateTopic(_)));
        let new_topics: HashSet<String> = new_topics.map(|change| change.action.name()).collect();
        let mut failures = self.validate_users().await?;
        for batch in &self.batches {
            for (index, outcome) in batch.iter().zip(self.send(batch, true).await?) {
                let (change, Err(refusal)) = (&self.changes[*index], outcome) else { continue };
                match refusal.code {
                    // Apache Kafka counts even a validation for the quota, after it has checked the topic.
                    ErrorCode::THROTTLING_QUOTA_EXCEEDED => {}
                    ErrorCode::UNKNOWN_TOPIC_OR_PARTITION if new_topics.contains(&change.action.name()) => {}
                    _ => failures.push((change.location.clone(), refusal.into())),
                }
            }
            self.outwait_throttle(batch).await;
        }
        Ok(failures)
    }

    async fn validate_users(&self) -> Result<Failures, RequestError> {
        let (mut changes, mut locations) = (Vec::new(), HashMap::new());
        for Change { action, location, .. } in self.changes {
            if let Action::CreateUser(name, _) | Action::SetPassword(name, _) | Action::DeleteUser(name) = action {
                changes.push((name.as_str(), self.passwords.get(name)));
                locations.insert(name, location);
            }
        }
        let refusals = users::refusals_for_nodes(self.admin, &changes).await?.into_iter();
        Ok(refusals.filter_map(|(name, refusal)| Some(((*locations.get(&name)?).clone(), refusal.into()))).collect())
    }

    /// Returns the passwords that replace those of users who exist.
    pub fn replacing_passwords(&self) -> HashMap<String, Password> {
        let replaced = self.changes.iter().filter_map(|change| match &change.action {
            Action::SetPassword(name, _) => Some((name.clone(), self.passwords[name].clone())),
            _ => None,
        });
        replaced.collect()
    }

    /// Makes the changes. `statuses` has an entry for each, which is true at any time: the future may be dropped.
    /// Calls `on_throttle` whenever changes must wait for the quota `controller_mutation_rate` (KIP-599).
    pub async fn run(&self, statuses: &mut [Status], on_throttle: impl Fn()) -> Failures {
        let failures = self.change_early_rules(statuses).await;
        if !failures.is_empty() {
            return failures;
        }

        // Each rule has a batch of its own.
        for batch in self.batches.iter().filter(|batch| !self.early_rules.contains(&batch[0])) {
            let (mut waiting, mut last_progress) = (batch.clone(), Instant::now());
            while !waiting.is_empty() && !self.is_stopped() {
                let failures = self.attempt(&waiting, statuses, last_progress.elapsed() < THROTTLED_MAX).await;
                if !failures.is_empty() {
                    return failures;
                }
                if waiting.iter().any(|index| statuses[*index] == Status::Done) {
                    last_progress = Instant::now();
                }
                waiting.retain(|index| statuses[*index] == Status::Planned);
                if !waiting.is_empty() {
                    on_throttle();
                    sleep(THROTTLED_PAUSE).await;
                }
                self.outwait_throttle(batch).await;
            }
        }
        Failures::new()
    }

    /// Lets [`Execution::run`] finish the changes that it has begun, and begin no others.
    pub fn stop(&self) {
        self.is_stopped.set(true);
    }

    pub fn is_stopped(&self) -> bool {
        self.is_stopped.get()
    }

    /// Sends `batch` once. With `may_wait`, a throttled change is no failure and stays planned.
    async fn attempt(&self, batch: &[usize], statuses: &mut [Status], may_wait: bool) -> Failures {
        batch.iter().for_each(|index| statuses[*index] = Status::Unknown);
        let outcomes = match self.send(batch, false).await {
            Ok(outcomes) => outcomes,
            Err(error) => return vec![(self.changes[batch[0]].location.clone(), error)],
        };
        let mut failures = Failures::new();
        for (&index, outcome) in batch.iter().zip(outcomes) {
            match outcome.map_err(RequestError::from) {
                Ok(()) => statuses[index] = Status::Done,
                Err(error) if may_wait && error.code() == Some(ErrorCode::THROTTLING_QUOTA_EXCEEDED) => {
                    statuses[index] = Status::Planned;
                }
                Err(error) => {
                    statuses[index] = Status::after(&error);
                    failures.push((self.changes[index].location.clone(), error));
                }
            }
        }
        failures
    }

    /// Waits until the broker reads requests again after `batch` (KIP-219). That can take longer than the request
    /// timeout, which would leave the next change without a result. So a harmless request goes first: its timeout only
    /// replaces the connection.
    async fn outwait_throttle(&self, batch: &[usize]) {
        let phase = Phase::of(&self.changes[batch[0]].action);
        if matches!(phase, Phase::DeleteTopics | Phase::CreateTopics | Phase::AddPartitions) {
            let _ = self.admin.describe_cluster().await;
        }
    }

    async fn send(&self, batch: &[usize], validate_only: bool) -> Result<Vec<Result<(), Refusal>>, RequestError> {
        let actions: Vec<&Action> = batch.iter().map(|index| &self.changes[*index].action).collect();
        let sent = match actions[0] {
            Action::AlterQuota(owner, limits) => {
                let limits: Vec<_> = limits.iter().map(|(key, limit)| (key.as_str(), *limit)).collect();
                match validate_only {
                    true => self.admin.validate_quotas(owner, &limits).await,
                    false => self.admin.alter_quotas(owner, &limits).await,
                }
            }
            Action::AlterRule(_, configs) => match validate_only {
                true => self.admin.validate_configs(&client::ConfigResource::AllBrokers, configs).await,
                false => self.admin.alter_configs(&client::ConfigResource::AllBrokers, configs).await,
            },
            action if validate_only && Phase::of(action) == Phase::Users => Ok(()),
            Action::CreateUser(name, _) | Action::SetPassword(name, _) => {
                users::set_password(self.admin, name, &self.passwords[name]).await
            }
            Action::DeleteUser(name) => match self.users.get(name) {
                Some(user) => users::remove(self.admin, user).await,
                None => Ok(()),
            },
            _ => return batch::send(self.admin, &actions, validate_only).await,
        };
        match sent {
            Err(RequestError::Refused(refusal)) => Ok(vec![Err(refusal)]),
            sent => sent.map(|()| vec![Ok(())]),
        }
    }
}

/// Returns the names of the topics that `changes` delete.
pub fn deleted_topics(changes: &[Change]) -> Vec<&str> {
    let names = changes.iter().filter_map(|change| match &change.action {
        Action::DeleteTopic(name, _) => Some(name.as_str()),
        _ => None,
    });
    names.collect()
}
