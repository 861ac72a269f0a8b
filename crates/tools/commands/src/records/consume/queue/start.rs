//! Checks before `ottla consume --queue` joins its share group.

use admin::config_keys::value_of;
use admin::dead_letters;
use admin::groups::{check_readable, new_queue};
use client::{Admin, AnyGroup, ConfigResource, ErrorCode, OffsetSpec, TopicPartition};

use super::member::warn;
use crate::command_error::CommandError;

/// The facts that a worker learns about its queue before it joins.
pub struct QueueAtStart {
    /// Warnings about records that the group is about to skip, and about jobs that it may lose or wrongly run.
    pub warnings: Vec<String>,
    /// The group's `share.delivery.count.limit`; `None` if the broker does not tell.
    pub delivery_limit: Option<i64>,
    /// `true` if the group is known to have no dead-letter topic.
    pub drops_jobs: bool,
}

/// Sets a new queue up. Fails if a topic does not exist, or the group is of another type.
pub async fn check(admin: &Admin, queue: &str, topics: &[&str]) -> Result<QueueAtStart, CommandError> {
    let mut partitions = Vec::new();
    // A group could wait for a topic, but a user has probably mistyped its name.
    for (topic, described) in admin.describe_topics(topics).await? {
        let indexes = described?.partitions.into_iter().map(|partition| partition.index);
        partitions.extend(indexes.map(|partition| TopicPartition { topic: topic.clone(), partition }));
    }

    let mut warnings = Vec::new();
    match admin.describe_any_groups(&[queue]).await?.pop().map(|(_, described)| described) {
        Some(Ok(AnyGroup::Share(_))) => match admin.share_group_lag(queue).await {
            Ok(known) => partitions.retain(|new| known.iter().all(|lag| lag.partition.topic != new.topic)),
            Err(_) => partitions.clear(),
        },
        Some(Ok(other)) => {
            let message = format!("group `{queue}` is a {} group, not a share group", other.type_name());
            let hint = "choose another name for --queue, or remove the group with `ottla group delete`";
            return Err(CommandError::failed(message).with_hint(Some(hint)));
        }
        Some(Err(refusal)) if refusal.code == ErrorCode::GROUP_ID_NOT_FOUND => {
            // A worker that can get no jobs must leave nothing behind. No broker tells the rights on a missing group.
            if check_readable(topics, admin).await.is_ok() {
                warnings.extend(new_queue::set_up(queue, admin).await.warning(queue));
            }
        }
        // The join reports other refusals.
        Some(Err(_)) | None => {}
    }
    for topic in admin.unfinished_restores(topics).await {
        warn(&format!("the restore of `{topic}` is unfinished; the queue gets no records of the topic before its end"));
    }

    // A worker needs no permission to read configs.
    let configs = admin.describe_configs(&ConfigResource::Group(queue.to_owned())).await.ok();
    warnings.extend(new_queue::risks(queue, configs.as_deref()));
    let drops_jobs = configs.as_deref().is_some_and(|configs| !new_queue::has_dead_letters(configs));
    let configs = configs.unwrap_or_default();
    if !partitions.is_empty() && value_of(&configs, "share.auto.offset.reset") == Some("latest") {
        warnings.extend(skipped_records_warning(admin, queue, partitions).await);
    }
    if let Some(topic) = value_of(&configs, dead_letters::TOPIC_KEY) {
        warnings.extend(dead_letters::topic_warning(topic, admin).await);
    }
    let delivery_limit = value_of(&configs, "share.delivery.count.limit").and_then(|limit| limit.parse().ok());
    Ok(QueueAtStart { warnings, delivery_limit, drops_jobs })
}

/// Returns a warning if one of the partitions, which are new to the group, has records.
async fn skipped_records_warning(admin: &Admin, queue: &str, partitions: Vec<TopicPartition>) -> Option<String> {
    let specs: Vec<_> = partitions.into_iter().map(|partition| (partition, OffsetSpec::Latest)).collect();
    let mut ends = admin.list_offsets(&specs).await.ok()?.into_iter();
    let topic = ends.find_map(|(partition, end)| (end.ok()?.offset?.0 > 0).then_some(partition.topic))?;
    Some(format!(
        "the queue `{queue}` begins at the end of `{topic}`; for the earlier records, stop its workers and run \
         `ottla group reset {} --topic {topic} --to-earliest --execute`",
        shell_word(queue)
    ))
}

/// Returns `text` as one word of a shell command.
fn shell_word(text: &str) -> String {
    let is_plain = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte));
    if is_plain { text.to_owned() } else { format!("'{}'", text.replace('\'', r"'\''")) }
}
