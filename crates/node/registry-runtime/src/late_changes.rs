//! Refuses a change of the registry that arrives after another change of its subject (ADR 57).

use metadata::late_requests::RecentChanges;
use record::Offset;
use wire::{ErrorCode, KafkaError};

use crate::verdict::ClientRequest;

/// The name of the operation, as `Request::describe` returns it.
const REGISTER: &str = "RegisterSchema";

/// The latest changes of each subject during one tenure. The empty name stands for the global settings.
pub struct SubjectChanges {
    all: RecentChanges<String>,
    deletions_and_settings: RecentChanges<String>,
}

impl SubjectChanges {
    /// Begins to follow a topic that ends at `end`.
    pub fn new(end: Offset) -> SubjectChanges {
        SubjectChanges { all: RecentChanges::new(end), deletions_and_settings: RecentChanges::new(end) }
    }

    /// Notes that the change of `client` is stored at `offset`.
    pub fn note(&mut self, client: &ClientRequest, offset: Offset) {
        self.all.note([subject_of(client)], offset);
        if !is_registration(client) {
            self.deletions_and_settings.note([subject_of(client)], offset);
        }
    }

    /// Checks that the change of `client` undoes none that the client hasn't seen.
    ///
    /// # Errors
    /// OFFSET_NOT_AVAILABLE if it might.
    pub fn check(&self, client: &ClientRequest) -> Result<(), KafkaError> {
        // Registrations undo none of each other, so many can be under way for one subject.
        let conflicts = if is_registration(client) { &self.deletions_and_settings } else { &self.all };
        if client.seen.is_some_and(|seen| conflicts.has_changed_since(&subject_of(client), seen)) {
            return Err(KafkaError::new(ErrorCode::OFFSET_NOT_AVAILABLE, "others change the subject at the same time"));
        }
        Ok(())
    }
}

fn subject_of(client: &ClientRequest) -> String {
    client.request.describe().1.unwrap_or_default().to_owned()
}

fn is_registration(client: &ClientRequest) -> bool {
    client.request.describe().0 == REGISTER
}
