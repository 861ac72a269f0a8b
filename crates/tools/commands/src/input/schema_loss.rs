//! The option without which no command deletes the schemas of a registry.

use admin::topics::registry_topic::{SchemaLoss, SchemaLossError};
use client::Admin;

use crate::command_error::CommandError;

/// The user's consent to a loss of schemas. `--yes` doesn't give it, because scripts pass that for all topics.
#[derive(Clone, Debug, clap::Args)]
pub struct SchemaLossArgs {
    /// Continue although this is the topic of the schema registry, and schemas will be lost
    #[arg(long)]
    lose_schemas: bool,
}

impl SchemaLossArgs {
    /// Fails if there is a `loss`, one of `topics` stores schemas, and the user has not consented.
    pub async fn check(&self, loss: Option<SchemaLoss>, topics: &[&str], admin: &Admin) -> Result<(), CommandError> {
        let Some(loss) = loss.filter(|_| !self.lose_schemas) else { return Ok(()) };
        loss.refuse(admin, topics).await.map_err(|error| match error {
            SchemaLossError::Request(error) => error.into(),
            refused => {
                CommandError::failed(refused).with_hint(Some("nothing was changed; --lose-schemas does it anyway"))
            }
        })
    }

    /// Checks the `changes` of the configs of `topic` like [`SchemaLossArgs::check`].
    pub async fn check_changes(
        &self,
        changes: &[(String, Option<String>)],
        topic: &str,
        admin: &Admin,
    ) -> Result<(), CommandError> {
        let loss = SchemaLoss::of_changes(changes.iter().map(|(key, value)| (key.as_str(), value.as_deref())));
        self.check(loss, &[topic], admin).await
    }
}
