//! Refuses the changes of the schema registry's topic that lose schemas, unless the user has asked for that loss.

use client::{Admin, RequestError};

/// The topic of a schema registry, unless `ottla.registry.topic` names another one. Other registries use it too.
const DEFAULT_TOPIC: &str = "_schemas";
const POLICY: &str = "cleanup.policy";

/// The reason why a change of a topic is not made.
#[derive(Debug, thiserror::Error)]
pub enum SchemaLossError {
    /// The topic with the name in the first field stores schemas, and the second field describes the change.
    #[error(
        "the schema registry stores its schemas in `{0}`: {1}, and the records that name them can't be decoded without \
         them"
    )]
    Refused(String, &'static str),
    /// The cluster did not tell which topic the registry has.
    #[error(transparent)]
    Request(#[from] RequestError),
}

/// A change that costs the registry schemas if it is made to the registry's topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SchemaLoss {
    /// The deletion of the topic.
    Deletion,
    /// The end of the keeping of the deleted topic.
    Discard,
    /// An undelete under another name, which uses the deleted topic up.
    Renaming,
    /// The deletion of the oldest records.
    DeletedRecords,
    /// A record that the registry has not written.
    Write,
    /// A config by which retention may delete records.
    Retention,
}

impl SchemaLoss {
    /// Returns the loss that the `changes` of a topic's configs may cause. Each is a key with its new value, or with
    /// `None` for the default.
    pub fn of_changes<'c>(changes: impl IntoIterator<Item = (&'c str, Option<&'c str>)>) -> Option<SchemaLoss> {
        let mut changes = changes.into_iter();
        // The default of a broker is `delete`, or may become that.
        let is_risky = changes.any(|(key, value)| key == POLICY && value.is_none_or(deletes));
        is_risky.then_some(SchemaLoss::Retention)
    }

    /// Returns the loss that a new topic with only these `configs` may cause.
    pub fn of_new_topic(configs: &[(String, String)]) -> Option<SchemaLoss> {
        let policy = configs.iter().rfind(|(key, _)| key == POLICY).map(|(_, value)| value.as_str());
        SchemaLoss::of_changes([(POLICY, policy)])
    }

    /// Fails if one of `topics` stores the schemas of a registry.
    pub async fn refuse(self, admin: &Admin, topics: &[&str]) -> Result<(), SchemaLossError> {
        let name = find_among(topics, admin).await?;
        name.map_or(Ok(()), |name| Err(SchemaLossError::Refused(name, self.consequence())))
    }

    fn consequence(self) -> &'static str {
        match self {
            SchemaLoss::Deletion => "deleting the topic deletes all schemas",
            SchemaLoss::Discard => "discarding the deleted topic loses all schemas permanently",
            SchemaLoss::Renaming => "an undelete under another name takes all schemas from the registry",
            SchemaLoss::DeletedRecords => "deleting its records loses schemas permanently",
            SchemaLoss::Write => "a record there may replace or delete a schema permanently",
            SchemaLoss::Retention => "unless the topic has cleanup.policy=compact, retention deletes schemas",
        }
    }
}

/// Returns the one of `topics` that stores the schemas of a registry.
///
/// # Errors
/// No broker has responded.
pub async fn find_among(topics: &[&str], admin: &Admin) -> Result<Option<String>, RequestError> {
    Ok(match topics.contains(&DEFAULT_TOPIC) {
        true => Some(DEFAULT_TOPIC.to_owned()),
        false => admin.schema_registry_topic().await?.filter(|name| topics.contains(&name.as_str())),
    })
}

fn deletes(policy: &str) -> bool {
    policy.split(',').any(|entry| entry.trim().eq_ignore_ascii_case("delete"))
}
