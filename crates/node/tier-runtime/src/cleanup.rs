//! Removes the objects of topics that are deleted for good, or no longer tiered. One broker of the cluster does that.

use deletion::Reason;
use host::Disk;
use metadata::Image;
use metadata::records::RemoteLogRecord;
use record::{BrokerId, PartitionIndex, TopicId, Uuid};
use tier::{PartitionObjects, Place, TierError, marker};

use crate::context::Tiering;
use crate::status::StoredLog;

/// The change of the metadata that the cleanup of the remote log with this id needs next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CleanupStep {
    /// The time for an undelete is over. The objects go once the controller has confirmed that.
    Expire(Uuid),
    /// A whole pass has found no object.
    Forget(Uuid),
}

impl Tiering {
    /// Returns whether the broker `this` is the one that writes the marker and cleans up.
    pub fn is_caretaker(&self, this: BrokerId) -> bool {
        self.published.load().image().brokers().filter(|one| one.is_active()).map(|one| one.id).min() == Some(this)
    }

    /// Makes one pass over the remote logs without a topic. Returns the changes for the controller.
    pub fn clean_up(&self) -> Vec<CleanupStep> {
        let (view, mut steps, mut failure) = (self.published.load_full(), Vec::new(), None);
        let unused = view.image().remote_logs().iter().filter(|log| view.image().topic_by_id(log.topic_id).is_none());
        for log in unused.filter(|_| self.has_current_metadata()) {
            match self.clean_up_log(view.image(), log) {
                Ok(step) => steps.extend(step),
                Err(error) => {
                    failure = Some(format!("the objects of the former topic {} stay: {error}", log.topic_name))
                }
            }
        }
        if view.is_rolled_back() {
            let forgotten = self.forgotten_topics(view.image()).unwrap_or_else(|error| {
                Some(format!(
                    "it is unknown whether the store has records that the metadata lacks: {error}; if a topic was ever \
                     tiered, check that the store is mounted and reachable"
                ))
            });
            failure = forgotten.into_iter().chain(failure).reduce(|first, second| format!("{first}; {second}"));
        }
        self.store.cleanup_problem.store(failure.map(Into::into));
        steps
    }

    /// Names the topics that were tiered after the time to which the metadata has gone back.
    fn forgotten_topics(&self, image: &Image) -> Result<Option<String>, TierError> {
        if self.store.settings().url.is_none() && !Disk::real().exists(&self.store.location)? {
            return Ok(None);
        }
        let (store, cluster, mut names) = (self.store.objects()?, self.store.cluster, Vec::new());
        marker::check_presence(store, cluster)?;
        let logs = store.ids_below(&format!("{cluster}/"))?.into_iter();
        for log in logs.filter(|log| image.remote_logs().by_id(*log).is_none()) {
            names.extend(StoredLog::read(store, (cluster, log))?.map(|stored| stored.name));
        }
        Ok(names.first().map(|first| {
            let more = if names.len() > 1 { format!(" and {} more", names.len() - 1) } else { String::new() };
            format!(
                "the store has records that the metadata lacks, so no consumer gets them: of the topic {first}{more}; \
                 `ottla tier list` shows them as unknown, and `ottla tier attach` brings them back"
            )
        }))
    }

    fn clean_up_log(&self, image: &Image, log: &RemoteLogRecord) -> Result<Option<CleanupStep>, TierError> {
        if let Some(kept) = image.deleted_topics().by_id(log.topic_id) {
            let has_expired = self.store.clock.trusted_ms().is_some_and(|now_ms| kept.is_expired(now_ms));
            return Ok(has_expired.then_some(CleanupStep::Expire(log.id)));
        }
        // Nothing is uploaded before the cluster has a store.
        if image.remote_logs().store.is_none() {
            return Ok(Some(CleanupStep::Forget(log.id)));
        }
        if !self.store.works() || !self.store.claim().allows_changes() {
            return Ok(None);
        }
        let reason = if log.topic_id == TopicId::ZERO { Reason::TieringDisabled } else { Reason::TopicDeleted };
        let (store, cluster, mut was_empty) = (self.store.checked_objects()?, self.store.cluster, true);
        let prefix = format!("{cluster}/{}/", log.id);
        for index in store.ids_below(&prefix)?.into_iter().map(PartitionIndex) {
            let objects = PartitionObjects { store, place: Place { cluster, log: log.id, index } };
            // Older metadata lacks the undelete, and the topic has been adopted from its strays.
            let user = image.topic_by_id(objects.read_manifest()?.manifest.topic_id);
            if let Some(topic) = user.filter(|_| reason == Reason::TopicDeleted) {
                return Err(TierError::Local(format!(
                    "they are the older records of {}; see `ottla tier attach`",
                    topic.name
                )));
            }
            was_empty &= objects.purge(&reason, &|holder| self.is_gone(holder))?;
        }
        if was_empty {
            store.discard_empty_folder(&prefix);
            let (topic, prefix) = (&*log.topic_name, store.name_of(&prefix));
            tracing::info!(topic, prefix, reason = reason.to_string(), "deleted the records in tiered storage");
        }
        Ok(was_empty.then_some(CleanupStep::Forget(log.id)))
    }
}
