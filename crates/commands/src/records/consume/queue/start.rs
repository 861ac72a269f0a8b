//! Checks before `ottla consume --queue` joins its share group.

use client::{Admin, AnyGroup, ConfigResource, OffsetSpec, TopicPartition};

use crate::command_error::CommandError;

/// Fails if a topic does not exist, or the group is of another type. Returns a warning if the group is about to skip
/// the records that a topic has.
pub async fn check(admin: &Admin, queue: &str, topics: &[&str]) -> Result<Option<String>, CommandError> {
    let mut partitions = Vec::new();
    // A group could wait for a topic, but a user has probably mistyped its name.
    for (topic, described) in admin.describe_topics(topics).await? {
        let indexes = described?.partitions.into_iter().map(|partition| partition.index);
        partitions.extend(indexes.map(|partition| TopicPartition { topic: topic.clone(), partition }));
    }
    // The join reports other refusals.
    match admin.describe_any_groups(&[queue]).await?.pop().and_then(|(_, described)| described.ok()) {
        Some(AnyGroup::Share(_)) => Ok(None),
        Some(other) => {
            let message = format!("group `{queue}` is a {} group, not a share group", other.type_name());
            let hint = "choose another name for --queue, or remove the group with `ottla group delete`";
            Err(CommandError::failed(message).with_hint(Some(hint)))
        }
        None => Ok(skipped_topic(admin, queue, partitions).await.map(|topic| {
            format!(
                "the new queue `{queue}` begins at the end of `{topic}`; for the earlier records, stop its workers and \
                 run `ottla group reset {queue} --topic {topic} --to-earliest --execute`"
            )
        })),
    }
}

/// Returns a topic with records that a new group skips; `None` also if the user may not find that out.
async fn skipped_topic(admin: &Admin, queue: &str, partitions: Vec<TopicPartition>) -> Option<String> {
    let configs = admin.describe_configs(&ConfigResource::Group(queue.to_owned())).await.ok()?;
    let reset = configs.iter().find(|config| config.key == "share.auto.offset.reset")?;
    if reset.value.as_deref() != Some("latest") {
        return None;
    }
    let specs: Vec<_> = partitions.into_iter().map(|partition| (partition, OffsetSpec::Latest)).collect();
    let mut ends = admin.list_offsets(&specs).await.ok()?.into_iter();
    ends.find_map(|(partition, end)| (end.ok()?.offset?.0 > 0).then_some(partition.topic))
}
