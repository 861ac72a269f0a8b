//! The words for refused changes of groups, and for nodes whose groups are missing.

use admin::groups::GroupChangeError;
use client::{ErrorCode, SurveyGap};

use crate::web::{Problem, sentence};

const STOP_MEMBERS: &str = "Stop the members of the group first. A member that was killed stays until its session \
                            ends, 45 s by default.";

impl From<GroupChangeError> for Problem {
    fn from(error: GroupChangeError) -> Problem {
        match error {
            GroupChangeError::Request(error) | GroupChangeError::ShareRequest(error) => match error.code() {
                Some(ErrorCode::NON_EMPTY_GROUP | ErrorCode::GROUP_SUBSCRIBED_TO_TOPIC) => {
                    Problem::from(error).advice(STOP_MEMBERS)
                }
                _ => error.into(),
            },
            GroupChangeError::Refusals(mut refusals) => GroupChangeError::from(refusals.swap_remove(0)).into(),
            GroupChangeError::HasMembers(group) => {
                Problem::new(409, format!("Group `{group}` has members, and only they may change its offsets."))
                    .advice(STOP_MEMBERS)
            }
            GroupChangeError::OtherType { group, type_name } => {
                Problem::new(409, format!("Group `{group}` is a {type_name} group, which doesn't allow this change."))
            }
            GroupChangeError::TimeAsOffset(..) => {
                Problem::new(400, sentence(&error.to_string())).advice("Choose a time as the target, or the end.")
            }
            GroupChangeError::NoLeader(_) => Problem::new(503, sentence(&error.to_string()))
                .advice("Start the nodes that have its replicas, or name only the other partitions, as in orders:0,3."),
            GroupChangeError::NothingToShift(partition) => {
                Problem::new(409, format!("The group has no offset in {partition} that could be shifted."))
                    .advice("Choose only partitions with an offset, or another target.")
            }
        }
    }
}

/// Returns for each node that did not answer a survey what is missing because of it.
pub fn of_gaps(gaps: Vec<SurveyGap>) -> Vec<Problem> {
    let explain = |gap: SurveyGap| {
        let missing = match gap.is_coordinator {
            true => "The groups that one node coordinates are missing",
            false => "The lag in the partitions that one node leads is unknown",
        };
        Problem::new(503, format!("{missing}, because {gap}."))
            .advice("The overview shows what is wrong with the node.")
    };
    gaps.into_iter().map(explain).collect()
}
