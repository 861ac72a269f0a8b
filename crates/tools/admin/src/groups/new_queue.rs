//! The settings that keep a queue from running aborted jobs, and from dropping failed ones. Kafka's defaults do both.

use client::links::MIRROR;
use client::{Admin, Config, ConfigOrigin, ConfigResource, ErrorCode, NewTopic, RequestError};
use record::topic_name::MAX_TOPIC_NAME_LEN;

use crate::config_keys::{ISOLATION_KEY, value_of};
use crate::dead_letters::{ENABLE_KEY, TOPIC_KEY, topic_prefix};

const READ_COMMITTED: &str = "read_committed";

/// The reason why a new queue has not got all its configs.
#[derive(Debug, thiserror::Error)]
enum Obstacle {
    #[error("the topic `{0}` is a mirror, which takes no dead letters")]
    Mirror(String),
    #[error("the topic `{0}` exists, and lacks {ENABLE_KEY}=true")]
    NotEnabled(String),
    #[error(transparent)]
    Request(#[from] RequestError),
}

/// The result of [`set_up`].
#[derive(Debug, Default)]
pub struct QueueSetup {
    /// The configs that the queue has got.
    configs: Vec<(String, String)>,
    /// The reason why the queue has not got all of them.
    obstacle: Option<Obstacle>,
}

impl QueueSetup {
    /// Returns the reason why `queue` has not got all configs, as a sentence; `None` if it has.
    pub fn warning(&self, queue: &str) -> Option<String> {
        self.obstacle.as_ref().map(|obstacle| format!("the new queue `{queue}` could not be set up: {obstacle}"))
    }

    /// Returns a sentence about the new configs of `queue`; `None` without any.
    pub fn summary(&self, queue: &str) -> Option<String> {
        let pairs: Vec<String> = self.configs.iter().map(|(key, value)| format!("{key}={value}")).collect();
        (!pairs.is_empty()).then(|| format!("the new queue `{queue}` has {}", pairs.join(" and ")))
    }
}

/// Gives `queue`, which doesn't exist yet, `read_committed` and a dead-letter topic, as far as the user may. Keeps
/// each config that somebody has set for the group.
pub async fn set_up(queue: &str, admin: &Admin) -> QueueSetup {
    match try_set_up(queue, admin).await {
        Ok(setup) => setup,
        Err(error) => QueueSetup { configs: Vec::new(), obstacle: Some(error.into()) },
    }
}

async fn try_set_up(queue: &str, admin: &Admin) -> Result<QueueSetup, RequestError> {
    let group = ConfigResource::Group(queue.to_owned());
    let present = admin.describe_configs(&group).await?;
    // Apache Kafka before 4.4 doesn't list the key of the dead-letter topic.
    let is_unset = |key: &str| present.iter().any(|config| config.key == key && config.origin != ConfigOrigin::Group);

    let mut setup = QueueSetup::default();
    if is_unset(ISOLATION_KEY) {
        setup.configs.push((ISOLATION_KEY.to_owned(), READ_COMMITTED.to_owned()));
    }
    if is_unset(TOPIC_KEY) {
        let topic = topic_name(&topic_prefix(admin).await, queue);
        // So that no topic is created for a queue that can't be given it.
        admin.validate_configs(&group, &[(TOPIC_KEY.to_owned(), Some(topic.clone()))]).await?;
        // The topic comes first, because failed jobs would hold up a queue whose topic is missing.
        match provide_topic(&topic, admin).await {
            Ok(()) => setup.configs.push((TOPIC_KEY.to_owned(), topic)),
            Err(obstacle) => setup.obstacle = Some(obstacle),
        }
    }

    if !setup.configs.is_empty() {
        let changes: Vec<_> = setup.configs.iter().map(|(key, value)| (key.clone(), Some(value.clone()))).collect();
        admin.alter_configs(&group, &changes).await?;
    }
    Ok(setup)
}

/// Creates the dead-letter topic `name`, or checks that the topic with this name takes dead letters.
async fn provide_topic(name: &str, admin: &Admin) -> Result<(), Obstacle> {
    let topic = NewTopic { configs: vec![(ENABLE_KEY.to_owned(), "true".to_owned())], ..NewTopic::new(name) };
    let created = admin.create_topics(&[topic]).await?;
    let Some(refusal) = created.into_iter().find_map(|(_, outcome)| outcome.err()) else { return Ok(()) };

    let configs = admin.describe_configs(&ConfigResource::Topic(name.to_owned())).await;
    match configs {
        Ok(configs) if value_of(&configs, MIRROR).is_some_and(|link| !link.is_empty()) => {
            Err(Obstacle::Mirror(name.to_owned()))
        }
        Ok(configs) if value_of(&configs, ENABLE_KEY) == Some("true") => Ok(()),
        Ok(_) => Err(Obstacle::NotEnabled(name.to_owned())),
        // Another worker has just created it, and the broker that was asked doesn't know it yet.
        Err(error)
            if refusal.code == ErrorCode::TOPIC_ALREADY_EXISTS
                && error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) =>
        {
            Ok(())
        }
        Err(_) => Err(RequestError::from(refusal).into()),
    }
}

/// Returns a legal name for the dead-letter topic of `queue`. Two queues may get the same one, which does no harm.
fn topic_name(prefix: &str, queue: &str) -> String {
    let legal = |letter: char| if letter.is_ascii_alphanumeric() || "._-".contains(letter) { letter } else { '-' };
    prefix.chars().chain(queue.chars().map(legal)).take(MAX_TOPIC_NAME_LEN).collect()
}

/// Returns whether a queue with these `configs` writes dead letters.
pub fn has_dead_letters(configs: &[Config]) -> bool {
    value_of(configs, TOPIC_KEY).is_some_and(|topic| !topic.is_empty())
}

/// Returns a warning for each way in which `queue` can lose or wrongly run jobs. `configs` are those of its group, or
/// `None` if they are hidden.
pub fn risks(queue: &str, configs: Option<&[Config]>) -> Vec<String> {
    let Some(configs) = configs else {
        return vec![format!(
            "the queue `{queue}` may deliver aborted jobs, and drop failed ones without a dead letter: this user may \
             not describe its configs"
        )];
    };

    let mut risks = Vec::new();
    if !value_of(configs, ISOLATION_KEY).is_some_and(|level| level.eq_ignore_ascii_case(READ_COMMITTED)) {
        risks.push(format!(
            "the queue `{queue}` delivers the jobs of aborted transactions, unless it has \
             {ISOLATION_KEY}={READ_COMMITTED}"
        ));
    }
    if !has_dead_letters(configs) {
        risks.push(format!(
            "the queue `{queue}` drops a job that runs out of deliveries, because it has no dead-letter topic \
             ({TOPIC_KEY})"
        ));
    }
    risks
}

#[cfg(test)]
mod tests {
    use record::topic_name::check_topic_name;

    use super::*;

    #[test]
    fn any_queue_gets_a_legal_topic_name() {
        assert_eq!(topic_name("dlq.", "mail.v2 é/x"), "dlq.mail.v2---x");
        assert_eq!(check_topic_name(&topic_name("dlq.", &"q".repeat(300))), Ok(()));
    }
}
