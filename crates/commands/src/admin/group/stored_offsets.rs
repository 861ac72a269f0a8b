//! The offsets that `ottla group reset` reads and replaces: committed offsets, or the start offsets of a share group.

use std::collections::{BTreeMap, HashMap};

use client::{Admin, AnyGroup, ErrorCode, Offset, Operation, Refusal, TopicPartition};

use crate::command_error::{CommandError, STOP_MEMBERS_HINT};

/// The types of groups that keep their offsets in different ways.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum GroupTypeArg {
    /// A group of consumers or a streams group, with committed offsets
    Consumer,
    /// A share group, which makes a queue of its topics
    Share,
}

/// The result of storing the new offset of each partition: success, or the broker's refusal.
pub type CommitResults = HashMap<TopicPartition, Result<(), Refusal>>;

/// The present offsets of a group.
pub struct StoredOffsets<'a> {
    group: &'a str,
    kind: GroupTypeArg,
    /// `true` if the group doesn't exist.
    pub is_new: bool,
    /// The offset of each partition that has one; none if the group doesn't exist.
    pub offsets: BTreeMap<TopicPartition, Offset>,
    /// The topics that `--all-topics` means, sorted.
    pub topics: Vec<String>,
}

impl<'a> StoredOffsets<'a> {
    /// Reads the offsets of `group`. `wanted` is the type that the group must have, or gets if it doesn't exist.
    pub async fn read(group: &'a str, wanted: Option<GroupTypeArg>, admin: &Admin) -> Result<Self, CommandError> {
        // The request for the offsets reports other refusals than a missing group.
        let described = admin.describe_any_groups(&[group]).await?.pop().and_then(|(_, described)| described.ok());
        let kind = match &described {
            Some(AnyGroup::Share(_)) => GroupTypeArg::Share,
            Some(_) => GroupTypeArg::Consumer,
            None => wanted.unwrap_or(GroupTypeArg::Consumer),
        };
        if let Some(other) = described.as_ref().filter(|_| wanted.is_some_and(|wanted| wanted != kind)) {
            let message = format!("group `{group}` is a {} group; nothing was changed", other.type_name());
            return Err(CommandError::failed(message).with_hint(Some("--type is needed only for a new group")));
        }
        let found = match kind {
            GroupTypeArg::Consumer => committed_offsets(group, admin).await?,
            GroupTypeArg::Share => start_offsets(group, admin).await?,
        };
        let mut topics: Vec<String> = found.keys().map(|partition| partition.topic.clone()).collect();
        topics.dedup();
        if let Some(AnyGroup::Streams(_, application)) = &described {
            // The application writes these again from its sources, so it would count their records twice.
            topics.retain(|topic| application.subtopologies.iter().all(|one| !one.repartition_topics.contains(topic)));
        }
        let offsets = found.into_iter().filter_map(|(partition, offset)| Some((partition, offset?))).collect();
        Ok(StoredOffsets { group, kind, is_new: described.is_none(), offsets, topics })
    }

    /// Stores new offsets for the group. Returns the broker's result for each partition.
    pub async fn replace(
        &self,
        offsets: BTreeMap<TopicPartition, Offset>,
        admin: &Admin,
    ) -> Result<CommitResults, CommandError> {
        check_authorized(&offsets, admin).await?;
        let group = self.group;
        let has_members = || {
            CommandError::failed(format!("group `{group}` has members; nothing was changed"))
                .with_hint(Some(STOP_MEMBERS_HINT))
        };
        let outcomes = match self.kind {
            GroupTypeArg::Consumer => {
                let offsets = offsets.into_iter().map(|(partition, offset)| (partition, offset.into())).collect();
                admin.alter_group_offsets(group, &offsets).await?
            }
            GroupTypeArg::Share => match admin.alter_share_group_offsets(group, &offsets).await {
                Err(error) if error.code() == Some(ErrorCode::NON_EMPTY_GROUP) => return Err(has_members()),
                altered => altered.map_err(|error| CommandError::of_share_group(&error))?,
            },
        };
        if outcomes.iter().any(|(_, outcome)| outcome.as_ref().is_err_and(|refusal| is_for_members(refusal.code))) {
            return Err(has_members());
        }
        Ok(outcomes.into_iter().collect())
    }
}

type FoundOffsets = BTreeMap<TopicPartition, Option<Offset>>;

async fn committed_offsets(group: &str, admin: &Admin) -> Result<FoundOffsets, CommandError> {
    match admin.group_offsets(group, None).await {
        Ok(offsets) => offsets.into_iter().map(|(of, committed)| Ok((of, Some(committed?.offset)))).collect(),
        Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => Ok(BTreeMap::new()),
        Err(error) => Err(error.into()),
    }
}

async fn start_offsets(group: &str, admin: &Admin) -> Result<FoundOffsets, CommandError> {
    match admin.share_group_lag(group).await {
        Ok(lags) => Ok(lags.into_iter().map(|lag| (lag.partition, lag.start)).collect()),
        Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => Ok(BTreeMap::new()),
        Err(error) => Err(CommandError::of_share_group(&error)),
    }
}

/// Fails if ACLs protect one of the topics. The broker would refuse that one, and change the others.
async fn check_authorized(offsets: &BTreeMap<TopicPartition, Offset>, admin: &Admin) -> Result<(), CommandError> {
    let mut topics: Vec<&str> = offsets.keys().map(|partition| partition.topic.as_str()).collect();
    topics.dedup();
    if topics.len() < 2 {
        return Ok(());
    }
    let code = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
    let refusal = |topic| Refusal { subject: format!("topic `{topic}`"), code, message: None }.into();
    CommandError::of_all(admin.unauthorized_topics(&topics, Operation::Read).await?.into_iter().map(refusal))
}

/// Returns whether an error code of a commit means that the group has members. Only they may commit offsets then.
fn is_for_members(code: ErrorCode) -> bool {
    matches!(code, ErrorCode::UNKNOWN_MEMBER_ID | ErrorCode::REBALANCE_IN_PROGRESS | ErrorCode::ILLEGAL_GENERATION)
}
