//! Descriptions of groups whose type is not known before. Each type has an API of its own.

use super::describe::GroupDescription;
use super::streams::StreamsApplication;
use crate::boxed_future::BoxedFuture;
use crate::{Admin, CallError, ErrorCode, Outcomes, Refusal, RequestError};

/// A group of any type, as [`Admin::describe_any_groups`] returns it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AnyGroup {
    /// A group of the classic or the consumer protocol.
    Consumer(GroupDescription),
    /// A share group (KIP-932). Several members may have the same partition.
    Share(GroupDescription),
    /// A streams group (KIP-1071). The partitions of a member are the inputs of its active tasks.
    Streams(GroupDescription, StreamsApplication),
}

impl AnyGroup {
    /// Returns the state and the members, which groups of all types have.
    pub fn description(&self) -> &GroupDescription {
        let (AnyGroup::Consumer(group) | AnyGroup::Share(group) | AnyGroup::Streams(group, _)) = self;
        group
    }

    /// Returns Kafka's name for the type of the group: `classic`, `consumer`, `share` or `streams`.
    pub fn type_name(&self) -> &'static str {
        match self {
            AnyGroup::Consumer(group) if group.is_consumer_group => "consumer",
            AnyGroup::Consumer(_) => "classic",
            AnyGroup::Share(_) => "share",
            AnyGroup::Streams(..) => "streams",
        }
    }
}

/// A group with a bit for each authorized operation, or the refusal to describe the group.
type DescribedGroup = Result<(AnyGroup, i32), Refusal>;

impl Admin {
    /// Describes groups of all types. Each has a result of its own.
    ///
    /// # Errors
    /// A broker did not respond.
    pub async fn describe_any_groups(&self, groups: &[&str]) -> Result<Outcomes<String, AnyGroup>, RequestError> {
        let mut outcomes = Vec::new();
        for &group in groups {
            let described = self.describe_any_group(group, false).await?;
            outcomes.push((group.to_owned(), described.map(|(description, _)| description)));
        }
        Ok(outcomes)
    }

    /// Describes a group of any type. The authorized operations are known only `with_operations`.
    pub(in crate::admin) fn describe_any_group<'a>(
        &'a self,
        group: &'a str,
        with_operations: bool,
    ) -> BoxedFuture<'a, Result<DescribedGroup, RequestError>> {
        Box::pin(async move {
            let missing = match self.describe_group(group, with_operations).await? {
                Err(refusal) if refusal.code == ErrorCode::GROUP_ID_NOT_FOUND => refusal,
                found => return Ok(found.map(|(found, operations)| (AnyGroup::Consumer(found), operations))),
            };
            if let Some(found) = of_this_type(self.describe_share_group(group, with_operations).await)? {
                return Ok(found.map(|(found, operations)| (AnyGroup::Share(found), operations)));
            }
            let found =
                of_this_type(self.describe_streams_group(group, with_operations).await)?.unwrap_or(Err(missing));
            Ok(found.map(|(found, application, operations)| (AnyGroup::Streams(found, application), operations)))
        })
    }
}

/// Returns `None` if the group is not of the requested type, or the cluster has no groups of that type.
fn of_this_type<T>(described: Result<T, RequestError>) -> Result<Option<Result<T, Refusal>>, RequestError> {
    match described {
        Ok(described) => Ok(Some(Ok(described))),
        Err(RequestError::Refused(refusal)) => {
            let is_other = matches!(refusal.code, ErrorCode::GROUP_ID_NOT_FOUND | ErrorCode::UNSUPPORTED_VERSION);
            Ok((!is_other).then_some(Err(refusal)))
        }
        Err(RequestError::Call(CallError::Unsupported { .. })) => Ok(None),
        Err(error) => Err(error),
    }
}
