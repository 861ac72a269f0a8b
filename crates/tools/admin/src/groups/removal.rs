//! The removal of groups, of their offsets in a topic, and of members.

use client::{Admin, AnyGroup, ErrorCode, GroupMember, MemberToRemove, Offset, Operation, Refusal, TopicPartition};

use super::change_error::{GroupChangeError, group_refusal};
use super::stored_offsets::{OffsetKind, StoredOffsets};

/// Fails if one of `groups` is missing, has members, or is protected by ACLs. The cluster would refuse that one, and
/// delete the others.
///
/// # Errors
/// A group can't be deleted, or a broker did not respond.
pub async fn check_deletable(groups: &[&str], admin: &Admin) -> Result<(), GroupChangeError> {
    let obstacle = |(group, described): (String, Result<AnyGroup, Refusal>)| match described {
        Ok(described) if described.description().members.is_empty() => None,
        Ok(_) => Some(group_refusal(&group, ErrorCode::NON_EMPTY_GROUP, None)),
        // The message of the broker only repeats the name.
        Err(refusal) => Some(Refusal { message: None, ..refusal }),
    };
    GroupChangeError::of_all(admin.describe_any_groups(groups).await?.into_iter().filter_map(obstacle).collect())?;
    check_allowed(groups, Operation::Delete, admin).await
}

/// Fails if the ACLs don't allow `operation` on one of `groups`.
///
/// # Errors
/// A group is protected, or a broker did not respond.
pub async fn check_allowed(groups: &[&str], operation: Operation, admin: &Admin) -> Result<(), GroupChangeError> {
    let unauthorized = admin.unauthorized_groups(groups, operation).await?;
    let refusal = |group: &String| group_refusal(group, ErrorCode::GROUP_AUTHORIZATION_FAILED, None);
    GroupChangeError::of_all(unauthorized.iter().map(refusal).collect())
}

/// Returns the offsets that [`delete_offsets`] would delete.
///
/// # Errors
/// The group doesn't exist, has no offsets in `topic`, or has members that read the topic.
pub fn deletable_offsets(
    stored: &StoredOffsets,
    topic: &str,
) -> Result<Vec<(TopicPartition, Offset)>, GroupChangeError> {
    stored.check_exists()?;
    let of_topic = stored.offsets.iter().filter(|(partition, _)| partition.topic == topic);
    let offsets: Vec<_> = of_topic.map(|(partition, offset)| (partition.clone(), *offset)).collect();
    // A share group may know a topic and have no start offset in it yet.
    if offsets.is_empty() && !stored.topics.iter().any(|name| name == topic) {
        let message = Some(format!("it has no offsets in topic `{topic}`"));
        return Err(group_refusal(&stored.group, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, message).into());
    }
    let reads = |member: &GroupMember| {
        member.topics.iter().any(|name| name == topic)
            || member.assigned.iter().any(|partition| partition.topic == topic)
    };
    if stored.kind == OffsetKind::ShareStart {
        stored.check_no_members()?;
    } else if stored.members().iter().any(reads) {
        let message = Some(format!("its members read topic `{topic}`"));
        return Err(group_refusal(&stored.group, ErrorCode::GROUP_SUBSCRIBED_TO_TOPIC, message).into());
    }
    Ok(offsets)
}

/// Deletes the offsets of a group in `topic`.
///
/// # Errors
/// Those of [`deletable_offsets`], or the broker refused or did not respond.
pub async fn delete_offsets(stored: &StoredOffsets, topic: &str, admin: &Admin) -> Result<(), GroupChangeError> {
    let partitions: Vec<TopicPartition> =
        deletable_offsets(stored, topic)?.into_iter().map(|(partition, _)| partition).collect();
    let refusal = match stored.kind {
        OffsetKind::Committed => {
            admin.delete_group_offsets(&stored.group, &partitions).await?.into_iter().find_map(|(_, done)| done.err())
        }
        OffsetKind::ShareStart => admin
            .delete_share_group_offsets(&stored.group, &[topic])
            .await?
            .into_iter()
            .find_map(|(_, done)| done.err()),
    };
    refusal.map_or(Ok(()), |refusal| Err(refusal.into()))
}

/// The members of a group that are to be removed.
#[derive(Clone, Copy, Debug)]
pub enum MemberChoice<'a> {
    /// The static member with this `group.instance.id`.
    Instance(&'a str),
    /// The member with this member id.
    Member(&'a str),
    /// All members.
    All,
}

/// Returns the members of `group` that `choice` names.
///
/// # Errors
/// The group has no such member, its type knows no removal of members, or a broker did not respond.
pub async fn members(
    group: &str,
    choice: MemberChoice<'_>,
    admin: &Admin,
) -> Result<Vec<GroupMember>, GroupChangeError> {
    let members = match admin.describe_any_groups(&[group]).await?.remove(0).1? {
        AnyGroup::Consumer(description) => description.members,
        other => return Err(GroupChangeError::OtherType { group: group.to_owned(), type_name: other.type_name() }),
    };
    let (found, wanted) = match choice {
        MemberChoice::All => return Ok(members),
        MemberChoice::Member(id) => (members.into_iter().find(|one| one.member_id == id), format!("the id `{id}`")),
        MemberChoice::Instance(id) => {
            (members.into_iter().find(|one| one.instance_id.as_deref() == Some(id)), format!("the instance id `{id}`"))
        }
    };
    let message = Some(format!("it has no member with {wanted}"));
    Ok(vec![found.ok_or_else(|| group_refusal(group, ErrorCode::UNKNOWN_MEMBER_ID, message))?])
}

/// Removes `members` from `group` before their sessions end. One that has left meanwhile counts as removed.
///
/// # Errors
/// The broker refused or did not respond.
pub async fn remove_members(group: &str, members: &[GroupMember], admin: &Admin) -> Result<(), GroupChangeError> {
    let named = |one: &GroupMember| match &one.instance_id {
        Some(instance) => MemberToRemove::Instance(instance.clone()),
        None => MemberToRemove::Member(one.member_id.clone()),
    };
    if members.is_empty() {
        return Ok(());
    }
    let removed = admin.remove_members(group, &Vec::from_iter(members.iter().map(named)), "").await?;
    let mut refusals = removed.into_iter().filter_map(|(_, done)| done.err());
    refusals.find(|refusal| refusal.code != ErrorCode::UNKNOWN_MEMBER_ID).map_or(Ok(()), |refusal| Err(refusal.into()))
}
