//! Random values for the messages about links to other clusters.

use std::sync::Arc;

use record::{BrokerId, Offset, PartitionIndex};
use wire::Deferred;
use wire::messages::alter_link::*;
use wire::messages::commit_link::*;
use wire::messages::describe_links::*;
use wire::messages::sync_link::*;

use super::{Generate, ValueSource};

macro_rules! wrappers {
    ($($name:ty = $wrap:expr, $inner:ty;)*) => {$(
        impl Generate for $name {
            fn generate(source: &mut ValueSource<'_>, version: i16) -> Self {
                $wrap(<$inner>::generate(source, version))
            }
        }
    )*};
}

wrappers! {
    Arc<str> = Arc::from, &str;
    BrokerId = BrokerId, i32;
    Offset = Offset, i64;
    PartitionIndex = PartitionIndex, i32;
}

impl Generate for LinkState {
    fn generate(source: &mut ValueSource<'_>, _version: i16) -> Self {
        source.random.pick(&LinkState::ALL)
    }
}

impl<T: Generate> Generate for Vec<T> {
    fn generate(source: &mut ValueSource<'_>, version: i16) -> Self {
        (0..source.random.index(3)).map(|_| T::generate(source, version)).collect()
    }
}

impl<T: Generate> Generate for Deferred<'static, T> {
    fn generate(source: &mut ValueSource<'_>, version: i16) -> Self {
        T::generate(source, version).into()
    }
}

structs! {
    AlterLinkRequest<'static> { alteration }
    LinkAlteration { name, action, settings, topics, gap }
    AlterLinkResponse<'static> { throttle_time_ms, error_code, error_message }
    CommitLinkRequest<'static> { change }
    CommitLinkResponse<'static> { error_code, error_message, outcome }
    LinkChange { link, deletes, mirrors, acls, skipped_schema_ids, user, group_configs, checkpoint_ends }
    CheckpointEndsRecord { topic_id, link_id, name, ends }
    GroupConfigs { group, configs }
    LinkChangeOutcome { epoch, refused }
    LinkRecord { name, id, epoch, source_cluster, state, settings, created_ms, checkpoint_ms, gap, narrowed_acls }
    NarrowedAcl { prefix, principal }
    LinkSettings {
        profile, topics, excluded_topics, groups, copies_acls, copies_schemas, rate, checkpoint_interval_ms,
        replication_factor, since_ms,
    }
    MirrorRecord {
        name, topic_id, link_id, source_id, begins, ends, stop, running_since_ms, tombstones_ms,
        chosen_begins, gaps, is_shorter, given_up,
    }
    GivenUpOffsets { index, first, last }
    SourceGap { index, first, last, covered_end }
    MirrorStop { kind, reason, is_acknowledged }
    MirrorChange { mirror, is_new, configs }
    MirrorConfig { name, value }
    LinkedAcl { id, resource_type, resource_name, pattern_type, principal, host, operation, permission_type }
    TopicNote { topic, text }
    DescribeLinksRequest<'static> { name }
    DescribeLinksResponse<'static> { throttle_time_ms, error_code, links }
    LinkStatus { link, now_ms, coordinator, is_known_to_all, schema_topic, report, mirrors, deleted_mirrors }
    LinkReport {
        has_listed_topics, checkpoint_age_ms, quiet_ms, problem, outdated, skipped, ignored_configs, source_groups,
        local_groups, denied_groups, repeating_groups, local_principals, uncopied_topics, uncopied_records,
        trailing_groups, differing_share_groups, leftover_share_groups, knows_share_configs, unstarted_share_groups,
        conflicting_groups, skipping_groups, left_out, uncopied_starts, hidden_topics, lists_all, unnamed_topics,
        unnamed_groups,
    }
    UncopiedStart { topic, partition, offset }
    MirrorStatus { mirror, partitions }
    MirrorPartition {
        topic_id, index, start, end, is_final, source_end, is_current, confirmed_age_ms, complete_age_ms,
        awaits_transaction, problem, unsynced_offsets, has_lost_records, is_damaged,
    }
    SyncLinkRequest<'static> { work }
    SyncLinkResponse<'static> { error_code, error_message, part }
    LinkWork {
        link_id, sender, hurries, wakes, lists_groups, groups, starts, leaves_gap, syncs, configured_groups,
    }
    LinkedGroup { group, is_share, only_missing, offsets }
    LinkedOffset { topic_id, index, offset, metadata }
    LinkPart {
        epoch, partitions, report, local_groups, linked_groups, trailing_groups, unused_share_groups,
        configurable_groups, conflicting_groups,
    }
}
